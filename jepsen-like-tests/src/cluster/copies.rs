//! Copies of a node's data directory.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::Cluster;

impl Cluster {
    /// Copies a stopped node's data directory into the cluster's folder, and returns the path of the copy.
    pub fn copy_data(&self, id: u64) -> Result<PathBuf> {
        let node = self.node(id);
        ensure!(
            !node.process.is_running(),
            "node {id} still runs: stop it before copying its data"
        );
        let copy = tempfile::tempdir_in(self.folder())?.keep();
        copy_folder(&node.data, &copy)?;
        Ok(copy)
    }

    /// Replaces a stopped node's data directory with a copy.
    pub fn restore_data(&self, id: u64, copy: &Path) -> Result<()> {
        self.wipe(id)?;
        copy_folder(copy, self.node(id).data())
    }

    /// Returns the last log index that `peer` has confirmed, according to the `PEERS` file of node `id`.
    pub fn confirmed_index(&self, id: u64, peer: u64) -> Option<u64> {
        let value = |id, file: &str, name: &str| {
            let text = std::fs::read_to_string(self.find(id)?.data.join(file)).ok()?;
            text.lines().find_map(|line| line.strip_prefix(name)).map(str::to_owned)
        };
        let store = value(peer, "IDENTITY", "store ")?;
        let progress = value(id, "PEERS", &format!("confirmed={store} "))?;
        progress.split('-').nth(4)?.parse().ok()
    }
}

/// Copies the contents of `from` into `to` recursively, preserving the files' modification times.
pub(super) fn copy_folder(from: &Path, to: &Path) -> Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from).with_context(|| format!("failed to read {}", from.display()))? {
        let from = entry?.path();
        let to = to.join(from.file_name().context("an entry of a folder has a name")?);
        match from.is_dir() {
            true => copy_folder(&from, &to)?,
            false => {
                std::fs::copy(&from, &to)?;
                std::fs::File::open(&to)?.set_modified(from.metadata()?.modified()?)?;
            }
        }
    }
    Ok(())
}
