//! Sets `cfg(quick_build)` in unoptimised builds. `debug_assertions` cannot be used for that, because it is on in every
//! profile.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(quick_build)");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=quick_build");
    }
}
