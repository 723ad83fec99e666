//! The on-disk state, stored in RocksDB.
//!
//! Writes stay in memory until a memtable is full and is flushed to a table. RocksDB's write-ahead log is disabled,
//! because the Raft log is synced before anything is applied. A crash loses the writes that were only in memory.
//!
//! Each write is contained in one memtable, memtables are flushed in the order in which they were filled, and a table
//! only counts once it is synced. So after a crash, the state is as it was after some earlier write. The Raft log has
//! the later entries, because it is purged only after [`StateStore::sync`].
//!
//! RocksDB verifies the checksum of every block that it reads (`verify_checksums`), so damage causes an error and never
//! a wrong result. See [`super::rocks_options`] for the layout of the tables.

mod erasure;
mod hashing;

use std::collections::BTreeSet;
use std::fs::DirEntry;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};
use std::time::Duration;

use quorate_state_machine::{Change, Fatal, View};
use rocksdb::checkpoint::Checkpoint;
use rocksdb::{BottommostLevelCompaction, Cache, CompactOptions, DB, Range, WriteBatch};

use super::damage::{DamageAlarm, is_missing_table};
use super::deleted::{DeletedRanges, KeyRange, WORTHWHILE_BYTES};
use super::empty_ranges::EmptyRangeSearch;
use super::gaps::Gaps;
use super::pointer::Pointer;
use super::read_cache::ReadCache;
use super::rocks_options::{TABLE_BYTES_MIN, db_options, table_bytes};
use super::snapshot_view::SnapshotView;
use super::throttle::{Load, PENDING_BYTES_PER_TABLE, write_pause};
use super::{
    Applied, DeferredHash, StateOptions, StateStats, StateStore, applied, inspect_checkpoint, refuse_reserved,
    small_ranges, stall,
};
use crate::blocking::block_in_place;
use crate::error::{FatalHook, OpenError};
use crate::framing;
use crate::jitter::jittered;
use crate::log::LogId;
use crate::priority::batch_rocksdb_threads;
use crate::small_file;

/// A handle to the state. Dropping the last handle closes it.
#[derive(Clone)]
pub struct RocksState {
    shared: Arc<Shared>,
}

struct Shared {
    state_dir: PathBuf,
    options: StateOptions,
    /// RocksDB's block cache. It is shared by the current database and by those that installed snapshots replace or
    /// create.
    block_cache: Cache,
    /// The load that determines how much compactions are throttled.
    load: Arc<Load>,
    /// The current database, which is replaced when a Raft snapshot is installed. The read lock is held only to clone
    /// the `Arc`.
    current: RwLock<Arc<Generation>>,
    /// Held during writes and while a Raft snapshot is installed, so that no write goes to a database that is being
    /// replaced. Only one task applies entries, so the lock is contended only during an installation.
    write_lock: Mutex<()>,
    failed: AtomicBool,
    on_fatal: FatalHook,
    alarm: DamageAlarm,
    writes: AtomicU64,
}

/// One RocksDB database. It is dropped when its last reader has finished.
struct Generation {
    /// Must be declared before `removal`, because fields are dropped in order.
    db: DB,
    pointer: Pointer,
    /// The cache of this database's rows.
    read_cache: ReadCache,
    gaps: Gaps,
    /// The last log id whose changes are known to be flushed to tables. Locked only for an assignment.
    durable: Mutex<Option<LogId>>,
    /// The ranges deleted since the database was opened. Locked only to copy a few ranges.
    deleted: Mutex<DeletedRanges>,
    /// The search for the ranges that were deleted earlier. Only `reclaim` locks it.
    deleted_earlier: Mutex<EmptyRangeSearch>,
    /// The numbers of the tables that need not be examined again. Only an erasure locks it.
    clean_tables: Mutex<BTreeSet<u64>>,
    /// RocksDB's size for new tables is at least this.
    table_bytes: AtomicU64,
    removal: Removal,
}

/// Removes a database's directory after an installed snapshot has replaced that database.
struct Removal {
    dir: PathBuf,
    replaced: AtomicBool,
}

impl Drop for Generation {
    fn drop(&mut self) {
        if self.removal.replaced.load(Ordering::Acquire) {
            // Closing is slow, because RocksDB flushes its memtables and stops its compactions. Run it as blocking
            // work, so that it does not stall the async runtime.
            block_in_place(|| self.db.cancel_all_background_work(true));
        }
    }
}

impl Drop for Removal {
    fn drop(&mut self) {
        if self.replaced.load(Ordering::Acquire)
            && let Err(error) = block_in_place(|| small_file::remove_tree(&self.dir))
        {
            tracing::warn!(dir = %self.dir.display(), %error, "failed to remove an old state; will retry at startup");
        }
    }
}

impl RocksState {
    /// Opens or creates the state in `dir`, and removes the remains of an interrupted installation. `on_fatal` is
    /// called at most once, when a write or a sync fails.
    pub fn open(dir: &Path, options: StateOptions, on_fatal: FatalHook) -> Result<RocksState, OpenError> {
        let during = |what: &str| {
            let what = format!("{what} {}", dir.display());
            move |error| OpenError::io(what, error)
        };
        std::fs::create_dir_all(dir).map_err(during("create"))?;
        let block_cache = Cache::new_lru_cache(options.block_cache_bytes);
        let found = Pointer::load(dir)?;
        let pointer = found.unwrap_or(Pointer::FIRST);
        if found.is_none() && Pointer::must_have_existed(dir).map_err(during("read"))? {
            return Err(OpenError::corrupt(
                dir.display().to_string(),
                "it has state directories, but the file `POINTER`, which names the current one, is missing",
            ));
        }
        let options = StateOptions {
            write_buffer_bytes: jittered(options.write_buffer_bytes, &mut rand::rng()),
            ..options
        };
        let load = Load::new();
        let mut db_options = db_options(&options, &block_cache, &load, dir);
        // If there is a POINTER file, the database directory that it names must exist. A missing directory then means
        // damage, not a fresh start.
        db_options.create_if_missing(found.is_none());
        let generation_dir = pointer.dir(dir);
        if found.is_some() {
            framing::check(&generation_dir)?;
        }
        let db = DB::open(&db_options, &generation_dir).map_err(|error| OpenError::rocks(&generation_dir, error))?;
        if found.is_none() {
            initialize(&db).map_err(|error| OpenError::rocks(&generation_dir, error))?;
            small_file::sync_tree(dir).map_err(during("sync"))?;
            pointer.save(dir).map_err(during("write the file `POINTER` in"))?;
        }
        batch_rocksdb_threads();
        pointer.clean(dir).map_err(during("clean"))?;
        let applied = read_applied(&db).map_err(|error| super::offline::unreadable(&generation_dir, error))?;
        let generation = Arc::new(Generation::new(db, pointer, applied.last, generation_dir, &options));
        Ok(RocksState {
            shared: Arc::new(Shared {
                state_dir: dir.to_owned(),
                options,
                block_cache,
                load,
                current: RwLock::new(generation),
                write_lock: Mutex::new(()),
                failed: AtomicBool::new(false),
                on_fatal,
                alarm: DamageAlarm::new(),
                writes: AtomicU64::new(0),
            }),
        })
    }

    pub fn stats(&self) -> StateStats {
        let current = self.current();
        let property = |name: &str| current.db.property_int_value(name).ok().flatten().unwrap_or(0);
        StateStats {
            disk_bytes: small_file::tree_bytes(&self.shared.state_dir),
            keys: property("rocksdb.estimate-num-keys"),
            memtable_bytes: property("rocksdb.cur-size-all-mem-tables"),
            block_cache_bytes: self.shared.block_cache.get_usage() as u64,
            writes: self.shared.writes.load(Ordering::Relaxed),
        }
    }

    /// Returns the size of the tables on levels 0 and 1, which compactions rewrite often.
    #[doc(hidden)]
    pub fn recent_table_bytes(&self) -> u64 {
        let tables = self.current().db.live_files().unwrap_or_default().into_iter();
        tables
            .filter(|table| table.level < 2)
            .map(|table| table.size as u64)
            .sum()
    }

    /// Sets a hook that is called once, when a read, a compaction or a check first finds the files damaged.
    #[doc(hidden)]
    pub fn on_damage(&self, hook: FatalHook) {
        self.shared.alarm.set_hook(hook);
    }

    /// Checks the two files that name the current database, which a checkpoint does not copy. Also makes the next
    /// checkpoint read RocksDB's MANIFEST from the disk.
    #[doc(hidden)]
    pub fn check_pointers(&self) -> io::Result<()> {
        let current = self.current();
        let (state_dir, dir) = (&self.shared.state_dir, &current.removal.dir);
        let named = || small_file::read_uncached(&dir.join("CURRENT"));
        let read_manifest = |name: &[u8]| {
            let name = std::str::from_utf8(name).ok().and_then(|name| name.strip_suffix('\n'));
            small_file::read_uncached(&dir.join(name.ok_or(io::ErrorKind::InvalidData)?))
        };
        // RocksDB may begin a new MANIFEST between the two reads, so a failure counts only the second time.
        let check = || read_manifest(&named()?).and_then(|_| Pointer::check(state_dir));
        match check().or_else(|_| check()) {
            Err(error) if small_file::is_damage(&error) => {
                self.report_damage(&format!("POINTER or CURRENT in {}: {error}", state_dir.display()));
                Err(error)
            }
            checked => checked,
        }
    }

    fn view<'a>(&'a self, current: &'a Generation, cache: Option<&'a ReadCache>) -> SnapshotView<'a> {
        SnapshotView::new(&current.db, &current.gaps, cache).reporting_to(&self.shared.alarm)
    }

    fn current(&self) -> Arc<Generation> {
        // Only an assignment happens under this lock, so its value is valid even if it is poisoned.
        self.shared
            .current
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Handles a failed write or sync. Durability can no longer be guaranteed, so all later writes and syncs fail.
    fn fail(&self, what: &str, error: &rocksdb::Error) -> Fatal {
        let reason = format!("failed to {what} the state: {error}");
        // A compaction that has met damage makes the next write fail.
        if error.kind() == rocksdb::ErrorKind::Corruption {
            self.report_damage(error.as_ref());
        }
        if !self.shared.failed.swap(true, Ordering::AcqRel) {
            tracing::error!(reason, "writing to the state database failed, so this node stops");
            (self.shared.on_fatal)(reason.clone());
        }
        Fatal::Io(reason)
    }

    fn refuse_after_failure(&self) -> Result<(), Fatal> {
        match self.shared.failed.load(Ordering::Acquire) {
            true => Err(Fatal::Io(
                "an earlier write or sync of the state database failed".to_owned(),
            )),
            false => Ok(()),
        }
    }
}

impl StateStore for RocksState {
    fn read<R>(&self, f: impl FnOnce(&dyn View) -> R) -> R {
        let current = self.current();
        self.shared.load.record_read(|| current.level0_tables());
        f(&self.view(&current, Some(&current.read_cache)))
    }

    fn read_once<R>(&self, f: impl FnOnce(&dyn View) -> R) -> R {
        let current = self.current();
        self.shared.load.record_read(|| current.level0_tables());
        f(&self.view(&current, None))
    }

    fn read_reporting_waits<R>(&self, on_wait: &dyn Fn(Duration), f: impl FnOnce(&dyn View) -> R) -> R {
        let current = self.current();
        self.shared.load.record_read(|| current.level0_tables());
        f(&self.view(&current, None).reporting_waits(on_wait))
    }

    fn applied(&self) -> Result<Applied, Fatal> {
        self.current().applied()
    }

    fn installed(&self) -> Option<LogId> {
        self.current().pointer.installed
    }

    fn write(&self, mut changes: Vec<Change>, applied: &Applied) -> Result<(), Fatal> {
        self.refuse_after_failure()?;
        refuse_reserved(&changes)?;
        let changing = self.shared.write_lock.lock().unwrap_or_else(PoisonError::into_inner);
        let current = self.current();
        let ranges = deleted_ranges(&changes);
        if !ranges.is_empty() {
            let state = self.view(&current, None);
            changes = block_in_place(|| small_ranges::replace(&state, changes))?;
        }
        // A RocksDB snapshot has the sequence number of the last write before it. So every snapshot that contains this
        // write has a number of at least `next`.
        let next = current.db.latest_sequence_number() + 1;
        current.read_cache.invalidate(&changes, next);
        current.gaps.before_write(&changes, next);
        stall::write(&current.db, || batch_of(&changes, applied)).map_err(|error| self.fail("write", &error))?;
        current.remember_deleted(ranges);
        drop(changing);
        self.shared.load.record_use(|| current.level0_tables());
        self.shared.writes.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    fn sync(&self) -> Result<(), Fatal> {
        self.refuse_after_failure()?;
        let current = self.current();
        let applied = current.applied()?.last;
        current.db.flush().map_err(|error| self.fail("sync", &error))?;
        current.raise_durable(applied);
        Ok(())
    }

    fn durable(&self) -> Option<LogId> {
        *self.current().durable.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn checkpoint(&self, dir: &Path) -> Result<Applied, Fatal> {
        let failed = |error: &dyn std::fmt::Display| {
            Fatal::Io(format!("failed to write a checkpoint to {}: {error}", dir.display()))
        };
        if dir.exists() {
            return Err(failed(&"it already exists"));
        }
        let partial = small_file::with_suffix(dir, ".partial");
        small_file::remove_tree(&partial).map_err(|error| failed(&error))?;
        // A checkpoint that fails halfway, for example on a full disk, must not keep its hard links.
        let _cleanup = RemoveOnDrop(&partial);
        let current = self.current();
        // The state cannot grow much without a checkpoint, because each purge of the log needs one.
        let wanted_bytes = table_bytes(&self.shared.state_dir);
        if wanted_bytes > current.table_bytes.load(Ordering::Relaxed) {
            current.set_table_bytes(wanted_bytes).map_err(|error| failed(&error))?;
        }
        let checkpoint = Checkpoint::new(&current.db).map_err(|error| failed(&error))?;
        // This flushes first (because the crate passes a `log_size_for_flush` of 0), so the checkpoint contains at
        // least all writes so far.
        checkpoint.create_checkpoint(&partial).map_err(|error| {
            if error.kind() == rocksdb::ErrorKind::Corruption || is_missing_table(error.as_ref()) {
                self.report_damage(error.as_ref());
            }
            failed(&error)
        })?;
        // The checkpoint may also contain later writes, so read from it how far it is applied.
        let applied = read_checkpoint_applied(&partial).map_err(|error| {
            if let Fatal::Corrupt(reason) = &error {
                self.report_damage(reason);
            }
            failed(&error)
        })?;
        small_file::sync_tree_except(&partial, is_table_in_use).map_err(|error| failed(&error))?;
        std::fs::rename(&partial, dir).map_err(|error| failed(&error))?;
        small_file::sync_dir(dir.parent().unwrap_or(Path::new("."))).map_err(|error| failed(&error))?;
        // The checkpoint's tables are also the state's tables, so the state is durable up to the same point.
        current.raise_durable(applied.last);
        Ok(applied)
    }

    fn install(&self, dir: &Path) -> Result<Applied, Fatal> {
        self.refuse_after_failure()?;
        let failed = |error: &dyn std::fmt::Display| Fatal::Io(format!("install {}: {error}", dir.display()));
        let state_dir = &self.shared.state_dir;
        // Validate the checkpoint first, so that an invalid directory is left untouched.
        let applied = read_checkpoint_applied(dir).map_err(|error| failed(&error))?;
        small_file::sync_tree(dir).map_err(|error| failed(&error))?;

        let _changing = self.shared.write_lock.lock().unwrap_or_else(PoisonError::into_inner);
        let old = self.current();
        let pointer = Pointer {
            generation: old.pointer.generation + 1,
            installed: applied.last,
        };
        let generation_dir = pointer.dir(state_dir);
        small_file::remove_tree(&generation_dir).map_err(|error| failed(&error))?;
        std::fs::rename(dir, &generation_dir).map_err(|error| failed(&error))?;
        small_file::sync_dir(state_dir).map_err(|error| failed(&error))?;
        let mut db_options = db_options(
            &self.shared.options,
            &self.shared.block_cache,
            &self.shared.load,
            state_dir,
        );
        db_options.create_if_missing(false);
        let db = DB::open(&db_options, &generation_dir).map_err(|error| failed(&error))?;
        pointer.save(state_dir).map_err(|error| failed(&error))?;

        let new = Arc::new(Generation::new(
            db,
            pointer,
            applied.last,
            generation_dir,
            &self.shared.options,
        ));
        *self.shared.current.write().unwrap_or_else(PoisonError::into_inner) = new;
        old.removal.replaced.store(true, Ordering::Release);
        Ok(applied)
    }

    fn hash_later(&self) -> DeferredHash {
        self.hash_on_thread(None)
    }

    fn hash_in_background(&self, is_cancelled: Arc<AtomicBool>) -> DeferredHash {
        self.hash_on_thread(Some(is_cancelled))
    }

    fn row_cache_factor(&self) -> usize {
        self.shared.options.row_cache_factor()
    }

    fn write_pause(&self) -> Duration {
        let current = self.current();
        let (tables, pending_bytes) = current.backlog();
        write_pause(tables, pending_bytes, current.number("rocksdb.num-immutable-mem-table"))
    }

    fn has_tables(&self) -> bool {
        true
    }

    fn report_damage(&self, reason: &str) {
        self.shared.alarm.report(reason);
    }

    fn reclaim(&self) -> Result<(), Fatal> {
        self.refuse_after_failure()?;
        let _hurry = self.shared.load.unthrottle();
        self.current().reclaim();
        self.refuse_after_failure()
    }
}

/// Returns whether `file` is a hard link to one of the state's tables. RocksDB synced those before it started using
/// them. A large state has many, and syncing them all again would delay the log's fsyncs.
fn is_table_in_use(file: &DirEntry) -> io::Result<bool> {
    let is_table = Path::new(&file.file_name())
        .extension()
        .is_some_and(|extension| extension == "sst");
    Ok(is_table && file.metadata()?.nlink() > 1)
}

/// Removes a directory when dropped, unless it was renamed in the meantime.
struct RemoveOnDrop<'a>(&'a Path);

impl Drop for RemoveOnDrop<'_> {
    fn drop(&mut self) {
        if let Err(error) = small_file::remove_tree(self.0) {
            tracing::warn!(dir = %self.0.display(), %error, "failed to remove an unfinished checkpoint");
        }
    }
}

impl Generation {
    /// Wraps a database that was just opened, so all of its data is in tables.
    fn new(db: DB, pointer: Pointer, durable: Option<LogId>, dir: PathBuf, options: &StateOptions) -> Self {
        Self {
            db,
            pointer,
            read_cache: ReadCache::new(options.row_cache_factor()),
            gaps: Gaps::default(),
            durable: Mutex::new(durable),
            deleted: Mutex::default(),
            deleted_earlier: Mutex::new(EmptyRangeSearch::new()),
            clean_tables: Mutex::default(),
            table_bytes: AtomicU64::new(TABLE_BYTES_MIN),
            removal: Removal {
                dir,
                replaced: AtomicBool::new(false),
            },
        }
    }

    fn applied(&self) -> Result<Applied, Fatal> {
        read_applied(&self.db)
    }

    fn set_table_bytes(&self, bytes: u64) -> Result<(), rocksdb::Error> {
        let size = bytes.to_string();
        self.db.set_options(&[("target_file_size_base", size.as_str())])?;
        self.table_bytes.store(bytes, Ordering::Relaxed);
        Ok(())
    }

    fn raise_durable(&self, upto: Option<LogId>) {
        let mut durable = self.durable.lock().unwrap_or_else(PoisonError::into_inner);
        *durable = upto.max(*durable);
    }

    /// Returns how far compactions are behind, counted in tables of level 0.
    fn level0_tables(&self) -> u64 {
        let (tables, pending_bytes) = self.backlog();
        tables + pending_bytes / PENDING_BYTES_PER_TABLE
    }

    /// Returns the number of tables on level 0, and the bytes that compactions have yet to rewrite.
    fn backlog(&self) -> (u64, u64) {
        (
            self.number("rocksdb.num-files-at-level0"),
            self.number("rocksdb.estimate-pending-compaction-bytes"),
        )
    }

    fn number(&self, property: &str) -> u64 {
        let found = self.db.property_value(property).ok().flatten();
        found.and_then(|number| number.parse().ok()).unwrap_or(0)
    }

    fn remember_deleted(&self, ranges: Vec<KeyRange>) {
        let mut deleted = self.deleted.lock().unwrap_or_else(PoisonError::into_inner);
        deleted.extend(ranges);
    }

    /// Compacts the deleted ranges that use significant disk space. Files that are entirely inside a range could be
    /// unlinked instead (`delete_file_in_range`), but that would also remove the rows from open snapshots. A hash or a
    /// page of history would then silently lack them.
    fn reclaim(&self) {
        let ranges = self.deleted.lock().unwrap_or_else(PoisonError::into_inner).take();
        self.compact_deleted(ranges);
        let mut search = self.deleted_earlier.lock().unwrap_or_else(PoisonError::into_inner);
        match search.advance(&self.db) {
            Ok(ranges) => self.compact_deleted(ranges),
            Err(error) => tracing::warn!(%error, "failed to look for deleted ranges of the state"),
        }
    }

    fn compact_deleted(&self, ranges: Vec<KeyRange>) {
        let mut options = CompactOptions::default();
        // An exclusive compaction would block the compactions that follow flushes, which would stall writes.
        options.set_exclusive_manual_compaction(false);
        // Skip the bottom level, where the deleted rows have already been dropped. By default RocksDB would rewrite
        // that level, because a compaction filter is set.
        options.set_bottommost_level_compaction(BottommostLevelCompaction::Skip);
        for (from, to) in ranges {
            // The whole range is deleted, so its size is the space that can be freed.
            let bytes = self.db.get_approximate_sizes(&[Range::new(&from, &to)])[0];
            if bytes >= WORTHWHILE_BYTES {
                // This flushes the range from the memtables, first waiting until the flush would not stall writes. It
                // then compacts level by level until the tombstone reaches the rows.
                self.db.compact_range_opt(Some(&from), Some(&to), &options);
                tracing::debug!(bytes, "compacted a deleted range of the state");
            }
        }
    }
}

/// Initializes a new state with an empty `Applied`, so that a state without one can be recognized as damaged.
fn initialize(db: &DB) -> Result<(), rocksdb::Error> {
    if db.get(applied::KEY)?.is_none() {
        stall::write(db, || batch_of(&[], &Applied::default()))?;
    }
    db.flush()
}

fn deleted_ranges(changes: &[Change]) -> Vec<KeyRange> {
    let range = |change: &Change| match change {
        Change::DeleteRange { from, to } if from < to => Some((from.clone(), to.clone())),
        _ => None,
    };
    changes.iter().filter_map(range).collect()
}

/// Builds one atomic batch from the changes and `applied`.
fn batch_of(changes: &[Change], applied: &Applied) -> WriteBatch {
    // The bytes that a change needs besides its key and value: a tag and two lengths. The batch is sized in advance,
    // because growing would copy it several times.
    const OVERHEAD_BYTES: usize = 16;
    let bytes_of = |change: &Change| match change {
        Change::Put { key, value } => key.len() + value.len() + OVERHEAD_BYTES,
        Change::Delete { key } => key.len() + OVERHEAD_BYTES,
        Change::DeleteRange { from, to } => from.len() + to.len() + OVERHEAD_BYTES,
    };
    let bytes = changes.iter().map(bytes_of).sum::<usize>() + applied.membership.len() + 4 * OVERHEAD_BYTES;
    let mut batch = WriteBatch::with_capacity_bytes(bytes);
    for change in changes {
        match change {
            Change::Put { key, value } => batch.put(key, value),
            Change::Delete { key } => batch.delete(key),
            // RocksDB rejects a range that ends before it begins. Treat it as empty.
            Change::DeleteRange { from, to } if from < to => batch.delete_range(from, to),
            Change::DeleteRange { .. } => {}
        }
    }
    batch.put(applied::KEY, applied::encode(applied));
    batch
}

/// Returns how far the checkpoint in `dir` is applied. A checkpoint keeps all its data in tables, so it is opened
/// read-only and not modified.
fn read_checkpoint_applied(dir: &Path) -> Result<Applied, Fatal> {
    Ok(inspect_checkpoint(dir, |_, applied| applied.clone())?)
}

pub(super) fn read_applied(db: &DB) -> Result<Applied, Fatal> {
    match db.get(applied::KEY).map_err(|error| fatal(&error))? {
        Some(value) => applied::decode(&value),
        None => Err(Fatal::Corrupt(
            "the state has no record of its last applied entry".to_owned(),
        )),
    }
}

pub(super) fn fatal(error: &rocksdb::Error) -> Fatal {
    match error.kind() {
        rocksdb::ErrorKind::Corruption => Fatal::Corrupt(error.to_string()),
        _ => Fatal::Io(error.to_string()),
    }
}

#[cfg(test)]
mod tests;
