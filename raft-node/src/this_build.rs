//! The version and the commit of the running program.
//!
//! The program sets the commit when it starts, so that a new commit does not recompile this library.

use std::sync::OnceLock;

use quorate_client::wire::Build;

static COMMIT: OnceLock<&str> = OnceLock::new();

/// Sets the commit. Only the first call has an effect.
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

pub fn get() -> Build {
    Build::new(env!("CARGO_PKG_VERSION"), COMMIT.get().copied().unwrap_or("unknown"))
}
