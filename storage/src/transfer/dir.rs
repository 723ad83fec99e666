//! Ownership and cleanup of a snapshot's directory.

use std::path::{Path, PathBuf};

use crate::blocking::block_in_place;
use crate::small_file;

/// Owns the directory of a checkpoint and removes it when dropped. Readers share it through an `Arc`. The directory may
/// already be gone by then, because an installation renames it.
#[derive(Debug)]
pub struct SnapshotDir {
    path: PathBuf,
}

impl SnapshotDir {
    pub fn adopt(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for SnapshotDir {
    fn drop(&mut self) {
        if let Err(error) = block_in_place(|| small_file::remove_tree(&self.path)) {
            tracing::warn!(dir = %self.path.display(), %error, "failed to remove a snapshot; will retry at startup");
        }
    }
}
