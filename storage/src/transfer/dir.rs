//! Ownership and cleanup of a snapshot's directory.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::blocking::block_in_place;
use crate::small_file;

/// A quicker deletion has not used the disk.
const SLOW_FROM: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(20);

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

/// An old snapshot has the last links to many tables. Freeing all of them at once would hold up the log's syncs.
fn remove_with_pauses(dir: &Path) -> std::io::Result<()> {
    for file in std::fs::read_dir(dir).into_iter().flatten().flatten() {
        let began = Instant::now();
        if std::fs::remove_file(file.path()).is_ok() && began.elapsed() >= SLOW_FROM {
            std::thread::sleep(began.elapsed().min(PAUSE_MAX));
        }
    }
    small_file::remove_tree(dir)
}

impl Drop for SnapshotDir {
    fn drop(&mut self) {
        if let Err(error) = block_in_place(|| remove_with_pauses(&self.path)) {
            tracing::warn!(dir = %self.path.display(), %error, "failed to remove a snapshot; will retry at startup");
        }
    }
}
