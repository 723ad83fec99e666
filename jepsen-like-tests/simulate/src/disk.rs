//! A node's simulated disk. Synced data survives a crash of the node.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use quorate_storage::check_consistency;
use quorate_storage::log::{LogStore, MemoryLog};
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{MemoryState, StateStore};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

#[derive(Clone)]
pub(crate) struct Disk {
    pub(crate) log: MemoryLog,
    pub(crate) state: MemoryState,
}

impl Disk {
    pub(crate) fn empty() -> Self {
        Self {
            log: MemoryLog::new_manual(),
            state: MemoryState::new(),
        }
    }

    /// Returns the disk as a restarted process finds it: all synced writes, and a random prefix of the unsynced ones.
    pub(crate) fn after_crash(&self, rng: &mut ChaCha8Rng) -> Self {
        let kept = |all: usize, rng: &mut ChaCha8Rng| match rng.random_bool(0.5) {
            true => 0,
            false => rng.random_range(0..=all),
        };
        let log_kept = kept(self.log.waiting(), rng);
        let state_kept = kept(self.state.unsynced(), rng);
        Self {
            log: self.log.crash_keeping(log_kept),
            state: self.state.crash_keeping(state_kept),
        }
    }

    /// Returns a copy of the synced contents. The node must be down.
    pub(crate) fn copy(&self) -> Self {
        Self {
            log: self.log.crash(),
            state: self.state.crash(),
        }
    }

    /// Runs the checks that a real node makes at startup (see `quorate_storage::check_consistency`).
    pub(crate) fn check(&self, dir: &NodeDir) -> Result<(), String> {
        let applied = self.state.applied().map_err(|error| error.to_string())?.last;
        check_consistency(dir, &self.log.state(), applied, self.state.installed()).map_err(|error| error.to_string())
    }
}

/// How long a disk takes to sync. The slow-disk fault changes this.
#[derive(Debug)]
pub(crate) struct DiskSpeed {
    sync_ms_max: AtomicU64,
}

/// The longest sync of a healthy disk.
pub(crate) const SYNC_MS_MAX: u64 = 3;

impl Default for DiskSpeed {
    fn default() -> Self {
        Self {
            sync_ms_max: AtomicU64::new(SYNC_MS_MAX),
        }
    }
}

impl DiskSpeed {
    pub(crate) fn set(&self, sync_ms_max: u64) {
        self.sync_ms_max.store(sync_ms_max, Ordering::Relaxed);
    }
}

/// Syncs the log at random intervals for as long as the node runs.
pub(crate) async fn sync_loop(log: MemoryLog, speed: Arc<DiskSpeed>, mut rng: ChaCha8Rng) {
    loop {
        let max = speed.sync_ms_max.load(Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(rng.random_range(1..=max))).await;
        if log.waiting() > 0 {
            log.flush();
        }
    }
}

/// A node's persistent data besides its log and state. Changes are durable immediately.
#[derive(Default)]
pub(crate) struct Identity {
    pub(crate) cluster_id: Mutex<Option<String>>,
}

/// Returns the directory for a node's snapshot files.
pub(crate) fn snapshot_dir(dir: &NodeDir) -> PathBuf {
    dir.tmp_dir().join("snapshot")
}
