//! The options and statistics of the on-disk log.

use std::sync::Arc;
use std::time::Duration;

/// Called on the writer thread after each synced write, with its duration and the number of entries that it made
/// durable. Intended for a histogram.
pub type OnSync = Arc<dyn Fn(Duration, usize) + Send + Sync>;

#[derive(Clone)]
pub struct LogOptions {
    /// The Raft group that the log belongs to. It is part of every key.
    pub group: u32,
    /// The size of the in-memory cache of recent entries, for replication and apply. Entries that are not yet durable
    /// may exceed it. 64 MiB is about two seconds of full load, which covers the reads for a healthy follower.
    pub cache_bytes_max: usize,
    /// The maximum size of the changes that wait for the disk. The default is four times the largest append (16 MiB).
    /// openraft keeps less than that in flight. If the queue does fill up, `append` blocks until the disk has caught
    /// up. That is acceptable, because a node whose disk is so far behind should lose its leadership.
    pub queue_bytes_max: usize,
    /// The maximum size of one synced write, which limits how long an acknowledgement waits for one write.
    pub batch_bytes_max: usize,
    /// The size of a segment file. Purging frees disk space only in whole files.
    pub segment_bytes: u64,
    /// Whether to keep the log in RocksDB (format 1). Builds that support at most cluster version 3 can read no other
    /// format.
    pub format_1: bool,
    /// The size of RocksDB's memtable in format 1, reduced at random by up to a quarter. Entries are read from the
    /// cache, so this only determines how often the memtable is flushed. One or two memtables are in memory, or four if
    /// the disk is behind.
    pub write_buffer_bytes: usize,
    pub on_sync: Option<OnSync>,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            group: 0,
            cache_bytes_max: 64 << 20,
            queue_bytes_max: 64 << 20,
            batch_bytes_max: 16 << 20,
            segment_bytes: 16 << 20,
            format_1: false,
            write_buffer_bytes: 16 << 20,
            on_sync: None,
        }
    }
}

impl std::fmt::Debug for LogOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LogOptions")
            .field("group", &self.group)
            .field("cache_bytes_max", &self.cache_bytes_max)
            .field("queue_bytes_max", &self.queue_bytes_max)
            .field("batch_bytes_max", &self.batch_bytes_max)
            .field("segment_bytes", &self.segment_bytes)
            .field("format_1", &self.format_1)
            .field("write_buffer_bytes", &self.write_buffer_bytes)
            .finish_non_exhaustive()
    }
}

/// Statistics of the log. Counters start at zero when the log is opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LogStats {
    /// The number of synced writes. `sync_nanos` is their total duration.
    pub syncs: u64,
    pub sync_nanos: u64,
    /// The number of changes (appends, votes, truncations, purges) made durable. `entries` counts their entries.
    pub changes: u64,
    pub entries: u64,
    /// The bytes currently waiting for the disk, including the write in progress.
    pub queued_bytes: u64,
    /// The bytes currently in the cache of recent entries.
    pub cache_bytes: u64,
    /// How long the oldest change that is not yet durable has been waiting. If this exceeds the maximum election
    /// time-out on a leader, its disk is considered to hang.
    pub oldest_unsynced: Option<Duration>,
    /// How often `append` had to wait because the queue was full.
    pub queue_full: u64,
    /// The index of the first entry in the log. `None` if the log is empty.
    pub first_index: Option<u64>,
    /// The number of entries currently in the log.
    pub retained_entries: u64,
    /// The size of the log's entries (see [`super::Record::cost_bytes`]), including queued ones. Truncations and purges
    /// are accounted for to within about 1 MiB. The size of entries that existed at startup and are not cached is
    /// estimated from the files.
    pub retained_bytes: u64,
    /// The total size of the log's files.
    pub disk_bytes: u64,
}
