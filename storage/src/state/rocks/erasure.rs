//! Removes deleted and overwritten rows from the state's files, by rewriting tables and the MANIFEST.
//!
//! The other files have no keys or values: the write-ahead log is off, and RocksDB's text log has only warnings.

mod raw;
mod selective;

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::PoisonError;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use rocksdb::{BottommostLevelCompaction, CompactOptions, WriteBatch};

use super::{Generation, RocksState};
use crate::small_file;
use crate::state::pointer::is_generation;
use crate::state::rocks_options::{MANIFEST_BYTES, table_bytes};
use crate::state::{StateStore, stall};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The longest pause between two flushes that make RocksDB delete its obsolete files.
const FLUSH_PAUSE_MAX: Duration = Duration::from_secs(5);
/// About what the MANIFEST takes for a table.
const MANIFEST_BYTES_PER_TABLE: usize = 100;

impl RocksState {
    /// Removes from the state's files all rows that were deleted or overwritten before the call. Checkpoints keep their
    /// links to the old files. Reads and writes continue meanwhile. Blocks for as long as it takes to rewrite the state.
    ///
    /// Fails with `Interrupted` if a snapshot is installed meanwhile, or if `is_exiting` returns true. In the latter
    /// case the state can no longer be synced.
    pub fn erase_deleted(&self, is_exiting: &dyn Fn() -> bool) -> io::Result<()> {
        self.erase(None, is_exiting).map(drop)
    }

    /// Like [`Self::erase_deleted`], and returns the size of the tables that were rewritten. With `scratch`, it rewrites
    /// only what holds deleted data. That is a path for checkpoints, which the caller removes after a crash.
    #[doc(hidden)]
    pub fn erase(&self, scratch: Option<&Path>, is_exiting: &dyn Fn() -> bool) -> io::Result<u64> {
        self.erase_into(table_bytes(&self.shared.state_dir), scratch, is_exiting)
    }

    fn erase_into(&self, table_bytes: u64, scratch: Option<&Path>, is_exiting: &dyn Fn() -> bool) -> io::Result<u64> {
        let current = self.current();
        current.set_table_bytes(table_bytes).map_err(io::Error::other)?;
        let erasure = Erasure {
            state: self,
            current: &current,
            is_exiting,
            rewritten_bytes: Cell::new(0),
        };
        erasure.wait_for_readers()?;
        match scratch.map(|scratch| erasure.clean_tables(scratch, table_bytes)) {
            Some(Ok(())) => {}
            Some(Err(error)) => {
                erasure.check_interruption()?;
                tracing::info!(reason = %error, "this erasure rewrites the whole state");
                erasure.rewrite_tables()?;
            }
            None => erasure.rewrite_tables()?,
        }
        erasure.wait_for_readers()?;
        erasure.remove_old_files()?;
        Ok(erasure.rewritten_bytes.get())
    }

    /// Like [`Self::erase_deleted`], but the compaction does not pause for the node's requests.
    #[doc(hidden)]
    pub fn erase_deleted_unthrottled(&self, is_exiting: &dyn Fn() -> bool) -> io::Result<()> {
        let _unthrottled = self.shared.load.unthrottle();
        self.erase_deleted(is_exiting)
    }
}

struct Erasure<'a> {
    state: &'a RocksState,
    current: &'a Generation,
    is_exiting: &'a dyn Fn() -> bool,
    rewritten_bytes: Cell<u64>,
}

impl Erasure<'_> {
    /// Waits until the reads in progress have ended. A compaction keeps the rows that they see, and their files stay.
    fn wait_for_readers(&self) -> io::Result<()> {
        let db = &self.current.db;
        let now = db.latest_sequence_number();
        loop {
            // The value is 0 if there is no snapshot.
            let oldest = db.property_int_value("rocksdb.oldest-snapshot-sequence");
            match oldest.map_err(io::Error::other)? {
                Some(oldest) if (1..now).contains(&oldest) => self.pause(POLL_INTERVAL)?,
                _ => return Ok(()),
            }
        }
    }

    fn rewrite_tables(&self) -> io::Result<()> {
        self.state.sync().map_err(io::Error::other)?;
        loop {
            let (old, last_level) = self.tables()?;
            self.compact()?;
            let (new, last_level_now) = self.tables()?;
            // RocksDB's binding does not return the error of a compaction.
            if !old.is_disjoint(&new) {
                return Err(io::Error::other("RocksDB did not rewrite all tables of the state"));
            }
            // If a level was added meanwhile, rows may have moved there ahead of their tombstones.
            if last_level_now <= last_level.max(1) {
                return Ok(());
            }
        }
    }

    /// Compacts all levels into the last one, and rewrites that.
    fn compact(&self) -> io::Result<()> {
        let db = &self.current.db;
        self.compacting(|| {
            let mut options = CompactOptions::default();
            // An exclusive compaction would block the compactions that follow flushes, which would stall writes.
            options.set_exclusive_manual_compaction(false);
            options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
            db.compact_range_opt(None::<&[u8]>, None::<&[u8]>, &options);
            Ok(())
        })
    }

    /// Runs compactions on another thread, so that they can be interrupted. Counts the tables that go meanwhile.
    fn compacting<T: Send>(&self, work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
        let db = &self.current.db;
        let before = selective::list(db)?;
        let (sender, receiver) = mpsc::sync_channel::<io::Result<T>>(1);
        let result = thread::scope(|scope| -> io::Result<T> {
            let compaction = thread::Builder::new().name("state-erasure".to_owned());
            compaction.spawn_scoped(scope, move || {
                crate::lower_thread_priority();
                drop(sender.send(work()));
            })?;
            loop {
                self.check_interruption()
                    .inspect_err(|_| db.cancel_all_background_work(true))?;
                match receiver.recv_timeout(POLL_INTERVAL) {
                    Err(RecvTimeoutError::Timeout) => {}
                    ended => return ended.map_err(io::Error::other)?,
                }
            }
        })?;
        self.count_rewritten(&before)?;
        Ok(result)
    }

    /// Counts the tables of `before` that are gone.
    fn count_rewritten(&self, before: &[selective::Table]) -> io::Result<()> {
        let tables = selective::list(&self.current.db)?;
        let left: BTreeSet<u64> = tables.iter().map(|table| table.number).collect();
        let gone = before.iter().filter(|table| !left.contains(&table.number));
        let bytes: u64 = gone.map(|table| table.bytes).sum();
        self.rewritten_bytes.set(self.rewritten_bytes.get() + bytes);
        Ok(())
    }

    /// Waits until the current MANIFEST, the obsolete tables and the states that snapshots have replaced are deleted.
    fn remove_old_files(&self) -> io::Result<()> {
        let (dir, state_dir) = (&self.current.removal.dir, &self.state.shared.state_dir);
        let mut old = paths_in(dir)?;
        old.retain(|path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            name.starts_with("MANIFEST-") || name.ends_with(".sst")
        });
        old.extend(
            paths_in(state_dir)?
                .into_iter()
                .filter(|path| is_generation(path) && path != dir),
        );
        let mut pause = POLL_INTERVAL;
        loop {
            let (live, _) = self.tables()?;
            old.retain(|path| !live.contains(path) && path.exists());
            if old.is_empty() {
                return small_file::sync_dir(dir).and_then(|()| small_file::sync_dir(state_dir));
            }
            self.grow_manifest(live.len())?;
            self.pause(pause)?;
            pause = FLUSH_PAUSE_MAX.min(pause + POLL_INTERVAL);
        }
    }

    /// Flushes the tombstone of a long, reserved key, which the MANIFEST records as the first key of the new table.
    /// RocksDB's binding has no other way to start a new MANIFEST. A flush also deletes the obsolete files.
    fn grow_manifest(&self, tables: usize) -> io::Result<()> {
        let batch = || {
            let mut batch = WriteBatch::default();
            batch.delete(vec![0; MANIFEST_BYTES / 2 + tables * MANIFEST_BYTES_PER_TABLE]);
            batch
        };
        // Other writes must be able to predict their sequence numbers.
        let only_writer = self
            .state
            .shared
            .write_lock
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        stall::write(&self.current.db, batch).map_err(io::Error::other)?;
        drop(only_writer);
        self.state.sync().map_err(io::Error::other)
    }

    /// Returns the paths of the tables in use, and the last level that has any.
    fn tables(&self) -> io::Result<(BTreeSet<PathBuf>, i32)> {
        let tables = self.current.db.live_files().map_err(io::Error::other)?;
        let dir = &self.current.removal.dir;
        let paths = tables.iter().map(|table| dir.join(table.name.trim_start_matches('/')));
        Ok((
            paths.collect(),
            tables.iter().map(|table| table.level).max().unwrap_or(0),
        ))
    }

    fn pause(&self, time: Duration) -> io::Result<()> {
        for _ in 0..time.as_millis().div_ceil(POLL_INTERVAL.as_millis()) {
            self.check_interruption()?;
            thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    fn check_interruption(&self) -> io::Result<()> {
        if (self.is_exiting)() || self.current.removal.replaced.load(Ordering::Acquire) {
            return Err(io::ErrorKind::Interrupted.into());
        }
        Ok(())
    }
}

fn paths_in(dir: &Path) -> io::Result<Vec<PathBuf>> {
    std::fs::read_dir(dir)?.map(|entry| Ok(entry?.path())).collect()
}

#[cfg(test)]
mod tests;
