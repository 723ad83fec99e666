//! Configures and reads the RocksDB database of a format 1 log.
//!
//! RocksDB's write-ahead log (WAL) is recovered up to the first damage (`PointInTime`), and the result is checked
//! against the mark (see [`super::mark`]). WAL files are not recycled, because old bytes after a torn tail could be
//! mistaken for new ones.
//!
//! The single values have their own column family, `meta`. If these frequently changing values were mixed with the
//! append-only entries, the tables would overlap, and compactions would merge them repeatedly instead of moving them
//! down unchanged. Both families are flushed together, so that the few values in `meta` do not keep old WAL files
//! alive.

use std::io;
use std::path::{Path, PathBuf};

use rocksdb::{
    BlockBasedOptions, Cache as BlockCache, ColumnFamily, ColumnFamilyDescriptor, DB, DBCompressionType,
    DBRecoveryMode, IteratorMode, LogLevel, Options, Range, ReadOptions,
};

use super::cache::{Budget, Cache};
use super::queue::Recovered;
use super::record::{self, Meta};
use super::{LogId, LogOptions, LogState, Record};
use crate::error::OpenError;
use crate::framing;
use crate::small_file;

const META: &str = "meta";

/// The size of RocksDB's block cache. Recent entries come from the log's own cache, so this serves only restarts and
/// followers that are far behind.
const BLOCK_CACHE_BYTES: usize = 8 << 20;

/// The maximum number of memtables: one being filled, one being flushed, and two more for a slow disk. Beyond that,
/// RocksDB stalls writes.
const MEMTABLES_MAX: i32 = 4;

/// Old entries are not read at startup, so their size is estimated. This is the number of index ranges that get a
/// separate estimate.
const ESTIMATED_RUNS: u64 = 64;

/// The database, and the Raft group whose keys are used.
pub(super) struct Store {
    pub(super) db: DB,
    pub(super) dir: PathBuf,
    pub(super) group: u32,
}

impl Store {
    pub(super) fn open(dir: &Path, options: &LogOptions) -> Result<Store, OpenError> {
        let (mut db_options, records, meta) = db_options(options);
        // Bypass the page cache when writing the log's tables. They are rarely read, and would only evict the state's
        // pages.
        db_options.set_use_direct_io_for_flush_and_compaction(small_file::supports_direct_io(dir));
        let families = [
            ColumnFamilyDescriptor::new(rocksdb::DEFAULT_COLUMN_FAMILY_NAME, records),
            ColumnFamilyDescriptor::new(META, meta),
        ];
        framing::check(dir)?;
        let db = DB::open_cf_descriptors(&db_options, dir, families).map_err(|error| OpenError::rocks(dir, error))?;
        Ok(Store {
            db,
            dir: dir.to_owned(),
            group: options.group,
        })
    }

    pub(super) fn meta(&self) -> &ColumnFamily {
        self.db.cf_handle(META).expect("opened with this family")
    }

    /// Reads and checks the log's state, and fills the cache with the newest entries.
    pub(super) fn recover(&self, cache_bytes_max: usize) -> Result<Recovered, OpenError> {
        let corrupt = |reason: String| OpenError::corrupt(format!("the log in {}", self.dir.display()), reason);
        let get = |meta: Meta| {
            let key = record::meta_key(self.group, meta);
            let value = self
                .db
                .get_cf(self.meta(), key)
                .map_err(|error| OpenError::rocks(&self.dir, error))?;
            Ok::<_, OpenError>(value.map(|value| (key, value)))
        };
        let log_id = |meta: Meta| {
            get(meta)?
                .map(|(key, value)| record::decode_log_id(&key, &value).map_err(corrupt))
                .transpose()
        };
        let vote = get(Meta::Vote)?
            .map(|(key, value)| record::decode_vote(&key, &value).map_err(corrupt))
            .transpose()?;
        let (purged, committed) = (log_id(Meta::Purged)?, log_id(Meta::Committed)?);

        let first_possible = purged.map_or(0, |purged| purged.index + 1);
        let first = self.first_index(first_possible).map_err(corrupt)?;
        let mut newest_first: Vec<Record> = Vec::new();
        let mut bytes = 0;
        let from_end = self
            .db
            .iterator_opt(IteratorMode::End, self.records_between(first_possible, u64::MAX));
        for item in from_end {
            let (key, value) = item.map_err(|error| corrupt(error.to_string()))?;
            let record = record::decode_record(&key, &value).map_err(corrupt)?;
            if let Some(above) = newest_first.last()
                && above.id.index != record.id.index + 1
            {
                return Err(corrupt(format!(
                    "entries between {} and {} are missing",
                    record.id, above.id
                )));
            }
            bytes += record.cost_bytes();
            if bytes > cache_bytes_max && !newest_first.is_empty() {
                break;
            }
            newest_first.push(record);
        }
        if let (Some(first), Some(purged)) = (first, purged)
            && first != first_possible
        {
            return Err(corrupt(format!(
                "entries between {purged} and index {first} are missing"
            )));
        }
        let last = newest_first.first().map(|record| record.id).or(purged);
        let mut cache = Cache::new(cache_bytes_max);
        newest_first.into_iter().rev().for_each(|record| cache.push(record));
        let first = first.unwrap_or(first_possible);
        let next = last.map_or(first, |last| last.index + 1);
        let uncached = self.estimate(first, cache.first().unwrap_or(next));
        Ok(Recovered {
            state: LogState {
                purged,
                last,
                committed,
                vote,
            },
            first,
            next,
            cache,
            uncached,
        })
    }

    /// Estimates the size of the entries `first <= index < next` from their tables. Returns runs of equal length, each
    /// as the index after the run and its size in bytes.
    fn estimate(&self, first: u64, next: u64) -> Vec<(u64, u64)> {
        let step = (next - first).div_ceil(ESTIMATED_RUNS).max(1);
        let begins = (first..next).step_by(usize::try_from(step).unwrap_or(usize::MAX));
        begins
            .map(|from| {
                let to = (from + step).min(next);
                let keys = (record::record_key(self.group, from), record::record_key(self.group, to));
                let bytes = self.db.get_approximate_sizes(&[Range::new(&keys.0, &keys.1)])[0];
                (to, bytes)
            })
            .collect()
    }

    /// Returns the first stored index at or above `from`. The error describes the damage.
    fn first_index(&self, from: u64) -> Result<Option<u64>, String> {
        let mut entries = self
            .db
            .iterator_opt(IteratorMode::Start, self.records_between(from, u64::MAX));
        match entries.next() {
            None => Ok(None),
            Some(Err(error)) => Err(error.to_string()),
            Some(Ok((key, _))) => record::record_index(&key).map(Some),
        }
    }

    /// Returns the id of the entry at `index`, which must exist.
    pub(super) fn id_at(&self, index: u64) -> io::Result<LogId> {
        let key = record::record_key(self.group, index);
        let value = self.db.get(key).map_err(|error| self.damaged(error))?;
        let value = value.ok_or_else(|| self.damaged(format!("entry {index} is missing")))?;
        Ok(record::decode_record(&key, &value)
            .map_err(|error| self.damaged(error))?
            .id)
    }

    /// Returns the entries with `from <= index < to`, as far as the budget allows. All of them must exist.
    pub(super) fn read(&self, from: u64, to: u64, budget: &mut Budget) -> io::Result<Vec<Record>> {
        let mut records = Vec::new();
        let mut expected = from;
        for item in self
            .db
            .iterator_opt(IteratorMode::Start, self.records_between(from, to))
        {
            let (key, value) = item.map_err(|error| self.damaged(error))?;
            let record = record::decode_record(&key, &value).map_err(|error| self.damaged(error))?;
            if record.id.index != expected {
                return Err(self.damaged(format!("entries {expected} to {} are missing", record.id.index - 1)));
            }
            if !budget.take(record.cost_bytes()) {
                return Ok(records);
            }
            expected += 1;
            records.push(record);
        }
        if expected < to {
            return Err(self.damaged(format!("entries {expected} to {} are missing", to - 1)));
        }
        Ok(records)
    }

    fn damaged(&self, reason: impl std::fmt::Display) -> io::Error {
        let dir = self.dir.display();
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("the log in {dir} is damaged: {reason}"),
        )
    }

    /// Returns options that limit an iterator to `from <= index < to`. A `to` of `u64::MAX` means no upper limit.
    fn records_between(&self, from: u64, to: u64) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(record::record_key(self.group, from));
        match to {
            u64::MAX => options.set_iterate_upper_bound(record::records_end(self.group)),
            to => options.set_iterate_upper_bound(record::record_key(self.group, to)),
        }
        options.set_verify_checksums(true);
        // A single pass over old entries should not evict other blocks.
        options.fill_cache(false);
        options
    }
}

/// Returns the options for the database, the entries' column family and the `meta` column family.
fn db_options(options: &LogOptions) -> (Options, Options, Options) {
    let mut db = Options::default();
    db.create_if_missing(true);
    db.create_missing_column_families(true);
    db.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
    db.set_recycle_log_file_num(0);
    // Without this, a missing WAL file between two others would go unnoticed. If it held a truncation, the log would
    // continue with entries that had been replaced.
    db.set_track_and_verify_wals_in_manifest(true);
    db.set_atomic_flush(true);
    db.set_paranoid_checks(true);
    db.set_max_background_jobs(2);
    // If tables are written through the page cache, write them back steadily, so that no sync waits for a whole table.
    db.set_bytes_per_sync(1 << 20);
    // Old files are rarely read, so do not keep a table reader for each of them in memory.
    db.set_max_open_files(256);
    db.set_log_level(LogLevel::Warn);
    db.set_keep_log_file_num(2);
    db.set_max_log_file_size(1 << 20);
    db.set_stats_dump_period_sec(0);

    let mut tables = BlockBasedOptions::default();
    tables.set_block_cache(&BlockCache::new_lru_cache(BLOCK_CACHE_BYTES));
    tables.set_cache_index_and_filter_blocks(true);
    // Entries are short-lived and read in long runs: larger blocks, no filter, no compression.
    tables.set_block_size(64 << 10);
    let mut records = Options::default();
    records.set_block_based_table_factory(&tables);
    records.set_compression_type(DBCompressionType::None);
    records.set_write_buffer_size(options.write_buffer_bytes);
    records.set_max_write_buffer_number(MEMTABLES_MAX);
    records.set_target_file_size_base(options.write_buffer_bytes as u64);

    let mut meta = Options::default();
    meta.set_block_based_table_factory(&tables);
    meta.set_compression_type(DBCompressionType::None);
    meta.set_write_buffer_size(1 << 20);
    (db, records, meta)
}

#[cfg(test)]
mod tests {
    use super::super::tests::suite::record;
    use super::*;

    /// All writes were synced, so only a faulty disk can have lost the file.
    #[test]
    fn a_file_of_rocksdb_s_log_that_is_missing_in_the_middle_is_noticed() {
        let tmp = tempfile::tempdir().unwrap();
        let dir = tmp.path().join("log");
        let options = LogOptions {
            write_buffer_bytes: 64 << 10,
            ..LogOptions::default()
        };
        // Keep several WAL files in use by never flushing a memtable alone.
        let (mut db_options, mut records, meta) = db_options(&options);
        db_options.set_atomic_flush(false);
        records.set_min_write_buffer_number_to_merge(4);
        let families = [
            ColumnFamilyDescriptor::new(rocksdb::DEFAULT_COLUMN_FAMILY_NAME, records),
            ColumnFamilyDescriptor::new(META, meta),
        ];
        let db = DB::open_cf_descriptors(&db_options, &dir, families).unwrap();
        let mut synced = rocksdb::WriteOptions::default();
        synced.set_sync(true);
        for index in 0..100 {
            let mut record = record(1, index);
            record.payload = vec![7; 1500].into();
            let key = record::record_key(0, index);
            let mut value = Vec::new();
            record::encode_record(&key, &record, &mut value);
            db.put_opt(key, value, &synced).unwrap();
        }
        drop(db);
        let mut logs: Vec<PathBuf> = std::fs::read_dir(&dir)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
            .filter(|path| std::fs::metadata(path).unwrap().len() > 0)
            .collect();
        logs.sort();
        assert!(logs.len() > 1, "{logs:?}");
        std::fs::remove_file(&logs[0]).unwrap();
        let error = Store::open(&dir, &options).err().expect("refused");
        assert!(matches!(error, OpenError::Corrupt { .. }), "{error}");
        assert!(error.to_string().contains("/log is damaged"), "{error}");
    }
}
