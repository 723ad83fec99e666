//! Where the `quorate` binary under test is.

use std::path::PathBuf;

use anyhow::{Result, bail};

/// `$QUORATE_BIN`, else the `quorate` of the build that made this executable. Cargo does not build
/// another crate's binary for a test or an example, so it must have been built before.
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
        // A test lies in <profile>/deps, a binary in <profile>.
        candidates.extend(own.ancestors().skip(1).take(2).map(|folder| folder.join("quorate")));
    }
    match candidates.iter().find(|path| path.is_file()) {
        Some(found) => Ok(found.clone()),
        None => {
            let looked: Vec<String> = candidates.iter().map(|path| path.display().to_string()).collect();
            bail!(
                "the binary `quorate` is missing: run `cargo build -p quorate` first, with `--release` if this program \
                 has it, or name the binary in QUORATE_BIN (looked for {})",
                looked.join(", ")
            )
        }
    }
}
