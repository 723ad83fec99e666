//! The Raft log and the vote. Both must be on disk before the node acknowledges them.
//!
//! [`LogStore`] is the contract. [`DiskLog`] implements it on disk. [`MemoryLog`] implements it for fast tests and the
//! simulation, and loses unflushed changes in a simulated crash.
//!
//! Both follow these rules:
//! - All changes pass through one queue and reach the disk in the order in which they were made. After a crash, the log
//!   reflects a prefix of the changes, with no gaps.
//! - A change is readable when its call returns, and durable when its `done` callback is called.
//! - `done` callbacks are called in order, each at most once, after the synced write.
//! - A failed write is never retried, and all later changes fail.
//! - The log has no holes: its entries are consecutive, and begin after the last purged entry.

mod cache;
mod convert;
mod disk_log;
mod erasure;
mod mark;
mod marked;
mod memory;
mod offline;
mod options;
mod queue;
mod record;
mod retained;
mod rocks;
mod segments;
mod store;
#[cfg(test)]
pub(crate) mod tests;
mod writer;

use std::io;
use std::time::Duration;

use bincode::{Decode, Encode};
use bytes::Bytes;
use tokio::sync::watch;

#[doc(hidden)]
pub use crate::released::log_names::*;
pub use disk_log::DiskLog;
pub use erasure::LogErasure;
pub use memory::MemoryLog;
pub use offline::{OfflineLog, inspect_log};
pub use options::{LogOptions, LogStats, OnSync};
#[doc(hidden)]
pub use segments::LogScrub;

/// An alias for code that was written against earlier releases.
pub type RocksLog = DiskLog;

/// The index of an entry, with the term and leader that wrote it (Raft, section 5.3). Of two logs, the one with the
/// greater last id is more up to date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Encode, Decode)]
pub struct LogId {
    pub term: u64,
    pub leader: u64,
    pub index: u64,
}

impl std::fmt::Display for LogId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}-{}-{}", self.term, self.leader, self.index)
    }
}

/// The node that this node voted for, and the term. `committed` is set once that node is known to be elected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Vote {
    pub term: u64,
    pub leader: u64,
    pub committed: bool,
}

impl Vote {
    /// Returns a key for ordering votes. A later vote is always greater.
    fn rank(&self) -> (u64, u64, bool) {
        (self.term, self.leader, self.committed)
    }
}

/// One entry. The payload is opaque here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    pub id: LogId,
    pub payload: Bytes,
}

impl Record {
    /// Returns the size that the record counts as in limits and budgets. This is its payload plus an estimate for its
    /// id, key and bookkeeping, so that empty entries are not free.
    pub fn cost_bytes(&self) -> usize {
        self.payload.len() + 64
    }
}

/// The readable state of the log, including changes that are not yet durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LogState {
    /// The last purged entry.
    pub purged: Option<LogId>,
    /// The last entry, or `purged` if there is none.
    pub last: Option<LogId>,
    /// The value last passed to [`LogStore::save_committed`].
    pub committed: Option<LogId>,
    pub vote: Option<Vote>,
}

/// A callback that receives the result of a change. It runs on the log's writer thread, so it must be short and must
/// not block.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// The Raft log and the vote. See the module documentation for the rules.
pub trait LogStore: Clone + Send + Sync + 'static {
    fn state(&self) -> LogState;

    /// Appends entries, which must directly follow the last one. An empty log may start at any index. Otherwise `done`
    /// receives `InvalidInput` and the log is unchanged.
    fn append(&self, records: Vec<Record>, done: Done);

    /// Stores a vote. The caller must not act on the vote before `done` is called.
    fn save_vote(&self, vote: Vote, done: Done);

    /// Stores the last log id known to be committed. This causes no sync: the value is written together with a later
    /// change, and never before the entries that it covers.
    fn save_committed(&self, committed: Option<LogId>);

    /// Deletes the entries with an index above `last`, or all entries if `last` is `None`.
    fn truncate_after(&self, last: Option<u64>, done: Done);

    /// Deletes the entries with an index up to `upto.index`, which may be beyond the last entry.
    fn purge(&self, upto: LogId, done: Done);

    /// Returns the readable entries with `from <= index < to`, in order. Stops before `bytes_max` would be exceeded
    /// (see [`Record::cost_bytes`]), but returns at least one entry if there is any. Fails with `InvalidData` if an
    /// entry that should exist is missing or damaged.
    fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<Record>>;

    /// Frees disk space that is reserved for reuse. Called when the disk is nearly full.
    fn reclaim(&self) {}

    /// Returns whether the log's next file is not ready yet. A purge needs that file, so appends would wait behind it.
    #[doc(hidden)]
    fn is_preparing_file(&self) -> bool {
        false
    }

    /// Returns the smallest known index after which the entries total at most `bytes` (see [`Record::cost_bytes`]), or
    /// `None` if the whole log fits. Used to purge by size. The result may be too high by about 1 MiB of entries.
    fn index_to_keep_bytes(&self, bytes: u64) -> Option<u64>;

    /// Returns the largest index known to have been appended more than `age` ago. Used to purge by age. Entries from
    /// before a restart count as appended at the restart.
    fn index_older_than(&self, age: Duration) -> Option<u64>;

    /// Subscribes to the last log id known to be durable. The value decreases when the log is truncated.
    fn flushed(&self) -> watch::Receiver<Option<LogId>>;
}
