//! RocksDB's options for the state: memory use, table layout and compaction.
//!
//! Tables from level 2 on hold nearly all of the data and are compressed with zstd. Levels 0 and 1 are rewritten too
//! often for that.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use nix::sys::resource::{Resource, getrlimit};
use rocksdb::{BlockBasedIndexType, BlockBasedOptions, Cache, DBCompressionType, LogLevel, Options, ReadOptions};

use super::StateOptions;
use super::throttle::{self, Load, ThrottleFactory};
use crate::small_file;

/// A memtable with this many range tombstones is flushed early, because each new one makes the next read sort all of
/// them.
pub(super) const RANGES_IN_MEMORY_MAX: usize = 500;

/// RocksDB starts a new MANIFEST once the current one has this size and twice its initial size. The limit is low because
/// an erasure has to reach it: the MANIFEST has the first and last key of each table, also of deleted tables.
pub(super) const MANIFEST_BYTES: usize = 128 << 10;

pub(super) const BLOCK_BYTES: usize = 16 << 10;

/// With more tables, an erasure rewrites the whole state, which joins the small ones.
pub(super) const TABLES_MAX: u64 = 16_384;

pub(super) const TABLE_BYTES_MIN: u64 = 2 << 20;

/// Returns the size of new tables. They are small, because an erasure rewrites a whole table for one deleted row, and
/// deleting a large file holds up the log's syncs. They grow with the state, so that there are not too many.
pub(super) fn table_bytes(state_dir: &Path) -> u64 {
    let share = small_file::tree_bytes(state_dir) / (TABLES_MAX / 4);
    share.next_multiple_of(1 << 20).max(TABLE_BYTES_MIN)
}

pub(super) fn read_options() -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_verify_checksums(true);
    options
}

/// Returns the options for a database below `state_dir`.
pub(super) fn db_options(options: &StateOptions, block_cache: &Cache, load: &Arc<Load>, state_dir: &Path) -> Options {
    let mut tables = BlockBasedOptions::default();
    tables.set_block_cache(block_cache);
    // Indexes and filters count towards the cache. Those of level 0 are pinned in it.
    tables.set_cache_index_and_filter_blocks(true);
    tables.set_pin_l0_filter_and_index_blocks_in_cache(true);
    // Most lookups during apply (is this name taken, was this key used) are for missing keys, and each asks a dozen
    // tables. With 14 bits per key, 2% of them read a block unnecessarily. With the usual 10 bits, 11% would.
    tables.set_bloom_filter(14.0, false);
    // Partition indexes and filters. The cache's shards are smaller than 1 MiB, and the filter or index of a table with
    // a few hundred thousand keys is larger. Unpartitioned, it would be read from its file for each lookup.
    tables.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    tables.set_partition_filters(true);
    tables.set_metadata_block_size(16 << 10);
    tables.set_pin_top_level_index_and_filter(true);
    // With this block size, one page of a room's message history fits into one or two blocks, and zstd has enough data
    // to compress well.
    tables.set_block_size(BLOCK_BYTES);

    // The `rocksdb` crate has no setter for these options, so they are passed as a string.
    let mut db = base_options()
        .get_options_from_string(format!(
            "memtable_max_range_deletions={RANGES_IN_MEMORY_MAX};max_manifest_space_amp_pct=100"
        ))
        .expect("RocksDB knows the options");
    db.set_max_manifest_file_size(MANIFEST_BYTES);
    db.create_if_missing(true);
    db.set_block_based_table_factory(&tables);
    db.set_write_buffer_size(options.write_buffer_bytes);
    // The memtables have a filter too, with about 10 bits for a row of 64 bytes.
    db.set_memtable_prefix_bloom_ratio(0.02);
    db.set_memtable_whole_key_filtering(true);
    // Copying each table into the page cache costs more CPU time than building it. Most of a table is never read during
    // its lifetime, and the rest enters the page cache when it is read.
    db.set_use_direct_io_for_flush_and_compaction(small_file::supports_direct_io(state_dir));
    // Otherwise the last reader of an old table or memtable deletes it, on a thread that serves requests.
    db.set_avoid_unnecessary_blocking_io(true);
    db.set_target_file_size_base(table_bytes(state_dir));
    // One memtable being filled, one being flushed, and two for a slow disk.
    db.set_max_write_buffer_number(4);
    db.set_max_background_jobs(options.background_jobs);
    // Level 0 has only one compaction at a time, so more cores help only if they share it.
    db.set_max_subcompactions((options.background_jobs.unsigned_abs() / 2).max(1));
    let files = |number: u64| i32::try_from(number).expect("a small number");
    db.set_level_zero_file_num_compaction_trigger(files(throttle::COMPACT_FROM));
    db.set_level_zero_slowdown_writes_trigger(files(throttle::SLOW_DOWN_FROM));
    db.set_level_zero_stop_writes_trigger(files(throttle::STOP_AT));
    db.set_compaction_filter_factory(ThrottleFactory(load.clone()));
    db.set_max_open_files(open_tables_max());
    // Erasures drop the deleted rows. Moving tables down by their age would rewrite the history of every active room.
    db.set_ttl(0);
    // Disable periodic compactions. When a compaction filter is set, RocksDB passes all rows through it once a month,
    // so that it can drop old ones. Our filter drops none.
    db.set_periodic_compaction_seconds(0);
    db
}

/// Returns how many tables may be open: at most a quarter of the process's limit of open files, so that enough remain
/// for the log and the peers. Spare files come on top.
fn open_tables_max() -> i32 {
    let limit = getrlimit(Resource::RLIMIT_NOFILE).map_or(u64::MAX, |(soft, _)| soft);
    i32::try_from((limit / 4).min(512) + SPARE_FILES.load(Ordering::Relaxed)).expect("a small number")
}

/// It is shared by the whole process, like the limit of open files.
static SPARE_FILES: AtomicU64 = AtomicU64::new(0);

/// Lets the states that are opened later keep more tables open, because nothing else needs `files` of the limit.
#[doc(hidden)]
pub fn use_spare_files(files: u64) {
    // Two databases are open while a snapshot is installed.
    SPARE_FILES.store(files.min(TABLES_MAX) / 2, Ordering::Relaxed);
}

/// Returns the options for a copy that is opened once to inspect its contents.
pub(super) fn copy_options() -> Options {
    let mut db = base_options();
    db.create_if_missing(false);
    db.set_max_open_files(16);
    db
}

/// The number of levels (RocksDB's default). Each holds ten times as much as the one before, and the last has no limit.
const LEVELS: i32 = 7;
/// Half of RocksDB's default, because each erasure rewrites this level. Level 0 is also compacted at this size.
const LEVEL_1_BYTES: u64 = 128 << 20;

/// Leaves levels 0 and 1 uncompressed. Their rows are rewritten several times, and compression takes most of a
/// compaction's time. These levels hold about 250 MiB, or more while compactions are behind. The other levels are
/// written once or twice.
fn compression_of_levels() -> [DBCompressionType; LEVELS as usize] {
    const YOUNG: usize = 2;
    std::array::from_fn(|level| match level < YOUNG {
        true => DBCompressionType::None,
        false => DBCompressionType::Zstd,
    })
}

/// Returns the options that determine the on-disk layout, which all databases of the state share.
fn base_options() -> Options {
    let mut db = Options::default();
    db.set_paranoid_checks(true);
    db.set_num_levels(LEVELS);
    // Use fixed level sizes. With dynamic sizes, RocksDB starts with only the last level, and each compaction would
    // rewrite and compress all of it until it reaches `max_bytes_for_level_base`. For text that compresses well, that
    // means rewriting up to a gigabyte again and again.
    db.set_level_compaction_dynamic_level_bytes(false);
    db.set_max_bytes_for_level_base(LEVEL_1_BYTES);
    db.set_compression_per_level(&compression_of_levels());
    // Use zstd level 1. The default, 3, is much slower and saves few bytes. The other numbers are RocksDB's defaults.
    db.set_compression_options(-14, 1, 0, 0);
    // If tables are written through the page cache, write them back steadily, so that the log's syncs do not wait for a
    // large flush.
    db.set_bytes_per_sync(1 << 20);
    db.set_log_level(LogLevel::Warn);
    db.set_keep_log_file_num(2);
    db.set_max_log_file_size(1 << 20);
    db.set_stats_dump_period_sec(0);
    db
}
