//! The options and statistics of the on-disk state.

use crate::Resources;

/// The default of [`StateOptions::block_cache_bytes`].
pub const BLOCK_CACHE_BYTES: usize = 48 << 20;

/// The defaults suit a small machine. `quorate serve` chooses values for the cores and memory that it may use.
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

impl StateOptions {
    /// Returns the options for a node with these resources (docs/adr/0008-snapshots-and-purging.md).
    #[doc(hidden)]
    pub fn for_resources(resources: Resources) -> Self {
        let memory_bytes = usize::try_from(resources.memory_bytes).unwrap_or(usize::MAX);
        // More cores fill a memtable sooner. The upper bound keeps the restart after a crash short.
        let wanted_bytes = resources.cores.clamp(2, 4) * (14 << 20);
        Self {
            block_cache_bytes: (memory_bytes / 16).clamp(8 << 20, 1 << 40),
            write_buffer_bytes: (memory_bytes / 32).clamp(8 << 20, wanted_bytes),
            background_jobs: (resources.cores / 2).clamp(2, 16) as i32,
        }
    }

    /// See [`super::StateStore::row_cache_factor`].
    pub(super) fn row_cache_factor(&self) -> usize {
        (self.block_cache_bytes / BLOCK_CACHE_BYTES).clamp(1, 8)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_follow_cores_and_memory_within_bounds() {
        let sizes = |cores: usize, mib: u64| {
            let it = StateOptions::for_resources(Resources {
                cores,
                memory_bytes: mib << 20,
            });
            (
                it.block_cache_bytes >> 20,
                it.row_cache_factor(),
                it.write_buffer_bytes >> 20,
                it.background_jobs,
            )
        };
        assert_eq!(sizes(1, 100), (8, 1, 8, 2));
        assert_eq!(sizes(2, 2048), (128, 2, 28, 2));
        assert_eq!(sizes(12, 512), (32, 1, 16, 6));
        assert_eq!(sizes(64, 65_536), (4096, 8, 56, 16));
    }
}
