//! The on-disk log, which connects the queue and its writer thread to the files. The files are segments
//! ([`super::segments`]), or a RocksDB database ([`super::store`]) for a format 1 log.

use std::fs::{File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{JoinHandle, ThreadId};
use std::time::Duration;

use tokio::sync::watch;

use super::cache::Budget;
use super::convert::convert;
use super::erasure::LogErasure;
use super::mark::{Mark, MarkFile};
use super::marked::Marked;
use super::queue::{Queue, Recovered};
use super::rocks::RocksWriter;
use super::segments::{self, Segments};
use super::store::Store;
use super::writer::{self, Disk};
use super::{Done, LogId, LogOptions, LogState, LogStats, LogStore, Record, Vote};
use crate::error::{FatalHook, OpenError};
use crate::jitter::jittered;
use crate::small_file;

/// The subdirectory of the log's directory that holds the segments.
pub(super) const SEGMENTS: &str = "segments";
/// The file that points to RocksDB's current manifest. Without it, RocksDB would create a new database next to the
/// remains of the old one.
pub(super) const CURRENT: &str = "CURRENT";

/// A handle to the log. Dropping the last handle closes the log.
#[derive(Clone)]
pub struct DiskLog {
    handle: Arc<Handle>,
}

struct Handle {
    dir: PathBuf,
    queue: Arc<Queue>,
    files: Files,
    has_met_damage: AtomicBool,
    writer_id: ThreadId,
    /// The writer thread. `close` takes it out to join it.
    writer: Mutex<Option<JoinHandle<()>>>,
}

/// The files that hold the entries which are no longer in the queue's cache.
pub(super) enum Files {
    Segments(Arc<Segments>),
    Rocks(Arc<Store>),
}

impl Files {
    fn id_at(&self, index: u64) -> io::Result<LogId> {
        match self {
            Files::Segments(segments) => segments.id_at(index),
            Files::Rocks(store) => store.id_at(index),
        }
    }

    pub(super) fn read(&self, from: u64, to: u64, budget: &mut Budget) -> io::Result<Vec<Record>> {
        match self {
            Files::Segments(segments) => segments.read(from, to, budget),
            Files::Rocks(store) => store.read(from, to, budget),
        }
    }
}

impl DiskLog {
    /// Opens or creates the log in `dir`. Its mark, a file that records how far the log was synced, is stored next to
    /// `dir`. Fails with [`OpenError::LostAcknowledgedData`] if the log has lost data that it had confirmed. `on_fatal`
    /// is called at most once.
    ///
    /// A format 1 log is converted to segments, unless `options.format_1` is set or disk space is short.
    pub fn open(dir: &Path, options: LogOptions, on_fatal: FatalHook) -> Result<DiskLog, OpenError> {
        let failed = |error| OpenError::io(format!("open {}", dir.display()), error);
        std::fs::create_dir_all(dir).map_err(failed)?;
        let (mark_file, marked) = MarkFile::open(&MarkFile::path_of(dir))?;
        let lost = |marked: Mark, found: &str| OpenError::LostAcknowledgedData {
            log: dir.to_owned(),
            marked: marked.to_string(),
            found: found.to_owned(),
        };
        let options = LogOptions {
            write_buffer_bytes: jittered(options.write_buffer_bytes, &mut rand::rng()),
            ..options
        };
        let (in_segments, in_rocksdb) = (dir.join(SEGMENTS).exists(), dir.join(CURRENT).exists());
        if let Some(marked) = marked.filter(|marked| *marked != Mark::default())
            && !in_segments
            && !in_rocksdb
        {
            return Err(lost(marked, "no log"));
        }
        if !in_segments && (options.format_1 || in_rocksdb) {
            let store = Store::open(dir, &options)?;
            let recovered = store.recover(options.cache_bytes_max)?;
            let found = check_mark(dir, marked, &recovered)?;
            if options.format_1 || !convert(dir, &store, &recovered, &options)? {
                let store = Arc::new(store);
                let disk = Marked::new(RocksWriter::new(store.clone()), mark_file, found).map_err(failed)?;
                return Self::start(dir, options, recovered, Files::Rocks(store), disk, on_fatal);
            }
        }
        let lock = lock(dir)?;
        let segments_dir = dir.join(SEGMENTS);
        let log = segments::replay(&segments_dir, &options)?;
        let found = check_mark(dir, marked, &log.recovered)?;
        if let Some(beyond) = &log.unreachable_segments {
            return Err(OpenError::LostAcknowledgedData {
                log: dir.to_owned(),
                marked: beyond.clone(),
                found: format!("only {found}"),
            });
        }
        remove_format_1(dir).map_err(failed)?;
        let (segments, writer, recovered) =
            Segments::start(&segments_dir, &options, log, Some(lock)).map_err(failed)?;
        let disk = Marked::new(writer, mark_file, found).map_err(failed)?;
        Self::start(dir, options, recovered, Files::Segments(segments), disk, on_fatal)
    }

    fn start(
        dir: &Path,
        options: LogOptions,
        recovered: Recovered,
        files: Files,
        disk: impl Disk,
        on_fatal: FatalHook,
    ) -> Result<DiskLog, OpenError> {
        let queue = Arc::new(Queue::new(recovered, &options));
        let writer = std::thread::Builder::new()
            .name("log-writer".to_owned())
            .spawn({
                let queue = queue.clone();
                move || writer::run(&queue, disk, options.on_sync, &on_fatal)
            })
            .map_err(|error| OpenError::io("start the log's writer", error))?;
        let writer_id = writer.thread().id();
        Ok(DiskLog {
            handle: Arc::new(Handle {
                dir: dir.to_owned(),
                queue,
                files,
                has_met_damage: AtomicBool::new(false),
                writer_id,
                writer: Mutex::new(Some(writer)),
            }),
        })
    }

    /// Writes the queued changes, then stops the writer. Later changes fail, but reads still work.
    pub fn close(&self) {
        self.handle.close();
    }

    /// Starts to erase the current entries from the disk. The caller then purges them, and calls
    /// [`LogErasure::finish`]. Blocks, but does not delay other writes. Fails for a format 1 log.
    pub fn start_erasure(&self) -> io::Result<LogErasure> {
        match &self.handle.files {
            Files::Segments(segments) => LogErasure::start(self.handle.queue.clone(), segments.clone()),
            Files::Rocks(_) => Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "the log still has its old format: restart the node to convert it",
            )),
        }
    }

    /// Starts to check the log on the disk. Returns `None` for a format 1 log.
    #[doc(hidden)]
    pub fn start_scrub(&self) -> Option<segments::LogScrub> {
        match &self.handle.files {
            Files::Segments(segments) => Some(segments::LogScrub::begin(segments.clone())),
            Files::Rocks(_) => None,
        }
    }

    /// Returns whether a read has failed because the files are damaged.
    #[doc(hidden)]
    pub fn has_met_damage(&self) -> bool {
        self.handle.has_met_damage.load(Ordering::Relaxed)
    }

    /// Returns [`LogStats::oldest_unsynced`]. Unlike [`Self::stats`], it never touches the disk, so it returns even
    /// while the disk hangs.
    pub fn oldest_unsynced(&self) -> Option<Duration> {
        self.handle.queue.stats().oldest_unsynced
    }

    pub fn stats(&self) -> LogStats {
        LogStats {
            disk_bytes: small_file::tree_bytes(&self.handle.dir),
            ..self.handle.queue.stats()
        }
    }
}

/// Takes the file lock that is held while a segmented log is open. RocksDB has its own lock.
fn lock(dir: &Path) -> Result<File, OpenError> {
    let path = dir.join("IN-USE");
    let opened = File::options().create(true).truncate(false).write(true).open(&path);
    let file = opened.map_err(|error| OpenError::io(format!("open {}", path.display()), error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(OpenError::Locked { dir: dir.to_owned() }),
        Err(TryLockError::Error(error)) => Err(OpenError::io(format!("lock {}", path.display()), error)),
    }
}

/// Deletes the files of the old log after a conversion.
fn remove_format_1(dir: &Path) -> io::Result<()> {
    if !dir.join(SEGMENTS).exists() {
        return Ok(());
    }
    // Make the rename of the new log durable before deleting the old files.
    small_file::sync_dir(dir)?;
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_file() && entry.file_name() != "IN-USE" {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

impl Handle {
    fn close(&self) {
        self.queue.close();
        let writer = self
            .writer
            .lock()
            .expect("no one panics while holding the writer's handle")
            .take();
        // A `done` callback may drop the last handle. The writer cannot join itself then, and exits after the callback.
        if let Some(writer) = writer
            && std::thread::current().id() != self.writer_id
            && writer.join().is_err()
        {
            tracing::error!("the log's writer panicked");
        }
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.close();
    }
}

impl LogStore for DiskLog {
    fn state(&self) -> LogState {
        self.handle.queue.state()
    }

    fn append(&self, records: Vec<Record>, done: Done) {
        self.handle.queue.append(records, done, Some(self.handle.writer_id));
    }

    fn save_vote(&self, vote: Vote, done: Done) {
        self.handle.queue.save_vote(vote, done);
    }

    fn save_committed(&self, committed: Option<LogId>) {
        self.handle.queue.save_committed(committed);
    }

    fn truncate_after(&self, last: Option<u64>, done: Done) {
        self.handle
            .queue
            .truncate_after(last, done, |index| self.handle.files.id_at(index));
    }

    fn purge(&self, upto: LogId, done: Done) {
        self.handle.queue.purge(upto, done);
    }

    fn read(&self, from: u64, to: u64, bytes_max: usize) -> io::Result<Vec<Record>> {
        let read = self.handle.queue.read(from, to, bytes_max, |from, to, budget| {
            self.handle.files.read(from, to, budget)
        });
        if read.as_ref().is_err_and(small_file::is_damage) {
            self.handle.has_met_damage.store(true, Ordering::Relaxed);
        }
        read
    }

    fn is_preparing_file(&self) -> bool {
        matches!(&self.handle.files, Files::Segments(segments) if segments.spares.is_preparing.load(Ordering::SeqCst))
    }

    fn reclaim(&self) {
        if let Files::Segments(segments) = &self.handle.files {
            segments.reclaim();
        }
    }

    fn index_to_keep_bytes(&self, bytes: u64) -> Option<u64> {
        self.handle.queue.index_to_keep_bytes(bytes)
    }

    fn index_older_than(&self, age: Duration) -> Option<u64> {
        self.handle.queue.index_older_than(age)
    }

    fn flushed(&self) -> watch::Receiver<Option<LogId>> {
        self.handle.queue.flushed()
    }
}

pub(super) fn mark_of(state: &LogState) -> Mark {
    Mark {
        last: state.last,
        vote: state.vote,
    }
}

/// Fails if the log has less than its mark file recorded as synced. Otherwise returns the value to write to the mark
/// file.
fn check_mark(dir: &Path, marked: Option<Mark>, recovered: &Recovered) -> Result<Mark, OpenError> {
    let found = mark_of(&recovered.state);
    match marked {
        None => {
            if found != Mark::default() {
                tracing::warn!(log = %dir.display(), %found, "the Raft log has no mark file (the record of what was synced), so earlier data loss cannot be \
                 detected; writing one");
            }
            Ok(found)
        }
        Some(marked) if found.covers(&marked) => Ok(found),
        Some(marked) => Err(OpenError::LostAcknowledgedData {
            log: dir.to_owned(),
            marked: marked.to_string(),
            found: found.to_string(),
        }),
    }
}
