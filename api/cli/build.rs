//! Sets `cfg(quick_build)` in unoptimised builds. `debug_assertions` is no sign of that, because a profile can turn it on
//! or off at any level of optimisation.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(quick_build)");
    if std::env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=quick_build");
    }
}
