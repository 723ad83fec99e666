//! Locates the `quorate` binary under test.

use std::path::PathBuf;

use anyhow::{Result, bail};

/// Returns `$QUORATE_BIN` if set, otherwise the `quorate` binary from the same build as this executable. It must
/// already be built, because Cargo does not build another crate's binary for a test or an example.
pub fn find() -> Result<PathBuf> {
    if let Some(named) = std::env::var_os("QUORATE_BIN") {
        let named = PathBuf::from(named);
        if !named.is_file() {
            bail!("QUORATE_BIN names {}, which is not a file", named.display());
        }
        return Ok(named);
    }
    let mut candidates = Vec::new();
    if let Ok(own) = std::env::current_exe() {
        // Test executables are in <profile>/deps, and binaries are in <profile>.
        candidates.extend(own.ancestors().skip(1).take(2).map(|folder| folder.join("quorate")));
    }
    match candidates.iter().find(|path| path.is_file()) {
        Some(found) => Ok(found.clone()),
        None => {
            let looked: Vec<String> = candidates.iter().map(|path| path.display().to_string()).collect();
            bail!(
                "the binary `quorate` is missing: run `cargo build -p quorate` first (with `--release` for a release \
                 build), or set QUORATE_BIN to its path (looked for {})",
                looked.join(", ")
            )
        }
    }
}
