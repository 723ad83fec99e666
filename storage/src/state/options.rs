//! The options and statistics of the on-disk state.

/// The default of [`StateOptions::block_cache_bytes`].
pub const BLOCK_CACHE_BYTES: usize = 48 << 20;

/// The defaults suit a node that shares a small machine. Together with the log's defaults, they stay below the memory
/// budget of 300 MB for a node with a million messages.
#[derive(Debug, Clone)]
pub struct StateOptions {
    /// The size of the cache of uncompressed blocks. It includes filters and indexes, so it bounds the memory used for
    /// reads. The default holds the recent pages of busy rooms, and other data comes from the kernel's page cache.
    pub block_cache_bytes: usize,
    /// The size of RocksDB's memtable, reduced at random by up to a quarter. One or two memtables are in memory, or
    /// four if the disk is behind. Smaller ones cause more compaction. Larger ones lengthen recovery after a crash,
    /// because unflushed writes are applied again from the Raft log.
    pub write_buffer_bytes: usize,
    /// The number of concurrent flushes and compactions. On two cores, more would take CPU time from the writers.
    pub background_jobs: i32,
}

impl Default for StateOptions {
    fn default() -> Self {
        Self {
            block_cache_bytes: BLOCK_CACHE_BYTES,
            write_buffer_bytes: 28 << 20,
            background_jobs: 2,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StateStats {
    /// The total size of the state's files.
    pub disk_bytes: u64,
    /// The number of keys, as estimated by RocksDB.
    pub keys: u64,
    /// Bytes in memory that were not yet flushed to a table.
    pub memtable_bytes: u64,
    pub block_cache_bytes: u64,
    /// The number of batches written since the state was opened.
    pub writes: u64,
}
