//! The applied state: the result of applying the log's entries, up to `last`.
//!
//! [`StateStore`] is the contract. [`RocksState`] implements it on disk, and [`MemoryState`] in memory. A write is
//! atomic but not synced, because the Raft log provides the durability. After a crash, the state is as it was after
//! some earlier write, and [`Applied`] records which one.

pub(crate) mod applied;
#[cfg(test)]
mod costs;
mod damage;
mod deleted;
mod empty_ranges;
mod gaps;
mod hash;
mod memory;
mod offline;
mod options;
mod pointer;
mod read_cache;
mod rocks;
mod rocks_options;
mod small_ranges;
mod snapshot_view;
mod stall;
mod tables;
#[cfg(test)]
mod tests;
mod throttle;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use bincode::{Decode, Encode};
use quorate_state_machine::{Change, Fatal, View};

#[doc(hidden)]
pub use crate::released::state_names::*;
pub use hash::DeferredHash;
pub use memory::MemoryState;
pub use offline::{copy_state, create_from_checkpoint, inspect_checkpoint, inspect_state};
pub use options::{BLOCK_CACHE_BYTES, StateOptions, StateStats};
pub use rocks::RocksState;
#[doc(hidden)]
pub use rocks_options::use_spare_files;
#[doc(hidden)]
pub use {offline::copy_checkpoint, tables::check_tables};

use crate::log::LogId;

/// How far the log has been applied. It is written in the same batch as the changes of those entries.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct Applied {
    pub last: Option<LogId>,
    /// The encoded Raft membership, opaque to this crate.
    pub membership: Vec<u8>,
}

/// The key prefix that is reserved for the store itself. Every key of the state machine begins with its four-byte
/// space, and spaces count from 1. Keys in space 0 are hidden from views, excluded from the hash, and cannot be
/// changed.
const RESERVED_SPACE: [u8; 4] = [0, 0, 0, 0];

/// The name prefixes of files that RocksDB recreates whenever it opens a directory: its lock and its text logs.
const RECREATED_FILES: [&str; 2] = ["LOCK", "LOG"];

/// The smallest key that is visible in a view.
const USER_KEYS_FROM: &[u8] = &[0, 0, 0, 1];

pub trait StateStore: Clone + Send + Sync + 'static {
    /// Runs `f` on one consistent snapshot. `f` may be slow, as writes continue meanwhile, but it must not call back
    /// into this store.
    fn read<R>(&self, f: impl FnOnce(&dyn View) -> R) -> R;

    /// Like `read`, but bypasses the row cache, so that it does not evict frequently read rows. Use it for rows that
    /// are rarely read again or that the caller caches itself.
    fn read_once<R>(&self, f: impl FnOnce(&dyn View) -> R) -> R {
        self.read(f)
    }

    /// Like `read_once`, but calls `on_wait` with the duration of each read that needed a file.
    #[doc(hidden)]
    fn read_reporting_waits<R>(&self, _on_wait: &dyn Fn(Duration), f: impl FnOnce(&dyn View) -> R) -> R {
        self.read_once(f)
    }

    fn applied(&self) -> Result<Applied, Fatal>;

    /// Returns the last log id of the most recently installed snapshot. Only an installed snapshot can put the state
    /// ahead of the log's end. If the state is ahead for any other reason, the log has lost data.
    fn installed(&self) -> Option<LogId>;

    /// Atomically writes the changes, in order, together with `applied`. The write is not durable: a crash may lose the
    /// latest writes.
    fn write(&self, changes: Vec<Change>, applied: &Applied) -> Result<(), Fatal>;

    /// Makes all earlier writes durable. Takes a few tenths of a second, or longer if flushes and compactions are
    /// behind, so call it from a thread that may block.
    fn sync(&self) -> Result<(), Fatal>;

    /// Returns the last log id whose changes are certain to survive a crash. Later changes may survive too. Does not
    /// block.
    fn durable(&self) -> Option<LogId>;

    /// Makes all earlier writes durable, and creates a complete, durable copy of the state in `dir`. `dir` must not
    /// exist and must be on the same file system. Returns how far the copy is applied, which may be later than at the
    /// start of the call, because writes continue meanwhile. This is slow: call it outside the apply path, from a
    /// thread that may block.
    fn checkpoint(&self, dir: &Path) -> Result<Applied, Fatal>;

    /// Atomically and durably replaces the state with the checkpoint in `dir`, consuming `dir`. Reads in progress
    /// finish on the old state. After an error the old state remains in place.
    fn install(&self, dir: &Path) -> Result<Applied, Fatal>;

    /// Returns a hash of all keys and values. It does not depend on how they were written or on their layout on disk.
    fn state_hash(&self) -> Result<u128, Fatal> {
        self.hash_later()()
    }

    /// Takes a snapshot, which is cheap, and returns a function that hashes it and may run on any thread. Writes and
    /// installations continue meanwhile. The snapshot's data, including deleted rows and a replaced state, is retained
    /// until the function is called or dropped.
    fn hash_later(&self) -> DeferredHash;

    /// Like [`Self::hash_later`], but the hashing pauses often while the state is in use. It fails soon after
    /// `is_cancelled` is set.
    #[doc(hidden)]
    fn hash_in_background(&self, _is_cancelled: Arc<AtomicBool>) -> DeferredHash {
        self.hash_later()
    }

    /// Returns by how much the caches of rows may exceed their size on a small machine. It follows the block cache.
    #[doc(hidden)]
    fn row_cache_factor(&self) -> usize {
        1
    }

    /// Returns how long large writes should pause after each MiB, so that the store catches up before it stalls all writes.
    #[doc(hidden)]
    fn write_pause(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns whether the checkpoints of this store consist of tables, which [`check_tables`] can check.
    #[doc(hidden)]
    fn has_tables(&self) -> bool {
        false
    }

    /// Reports that a check has found this store's files damaged.
    #[doc(hidden)]
    fn report_damage(&self, _reason: &str) {}

    /// Frees the disk space of deleted ranges without waiting for the store's own schedule. This is slow: call it
    /// occasionally, from a thread that may block. Writes continue meanwhile.
    fn reclaim(&self) -> Result<(), Fatal>;
}

/// Rejects changes to the store's reserved keys, which could destroy the store's own metadata.
fn refuse_reserved(changes: &[Change]) -> Result<(), Fatal> {
    let mut keys = changes.iter().map(|change| match change {
        Change::Put { key, .. } | Change::Delete { key } | Change::DeleteRange { from: key, .. } => key,
    });
    match keys.find(|key| key.as_slice() < USER_KEYS_FROM) {
        Some(key) => Err(Fatal::Corrupt(format!(
            "a write tried to change the reserved key {key:02x?}"
        ))),
        None => Ok(()),
    }
}
