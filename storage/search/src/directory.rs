//! The index directory, as a tantivy `Directory`. Its files have checksums (see `blocks`) and are never memory-mapped
//! or synced.

use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;
use std::{fmt, fs};

use nix::errno::Errno;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    AntiCallToken, DirectoryLock, FileHandle, Lock, MmapDirectory, OwnedBytes, TerminatingWrite, WatchCallback,
    WatchHandle, WritePtr,
};
use tantivy::{Directory, HasLen};

use crate::blocks::{BlockReader, BlockWriter};
use crate::throttle::Throttle;

/// The file in which tantivy lists the files that it may delete. tantivy rewrites it for every new file. All files here
/// belong to tantivy, so the list is not stored but generated from the directory's contents.
const MANAGED_FILES: &str = ".managed.json";
/// The extensions of cached files: dictionaries and columns, which every search reads in full.
const CACHED_EXTENSIONS: [&str; 3] = ["term", "fast", "fieldnorm"];
/// The size of the cache. Evicted data is read from disk again.
const CACHE_BYTES_MAX: u64 = 128 << 20;
/// The estimated number of cache items. It is low so that the cache is not split into shards too small for a column.
const CACHE_ITEMS: usize = 32;
/// For reads up to this size, an open file keeps the blocks that it read, to serve the next read. This helps segment
/// merges, which read sequentially, a few bytes at a time.
const SMALL_READ_BYTES: usize = 8 << 10;

#[derive(Clone)]
pub(crate) struct IndexDirectory(Arc<Inner>);

struct Inner {
    dir: PathBuf,
    /// Used only to lock, find and delete files.
    mmap_directory: MmapDirectory,
    cache: Cache<CacheKey, OwnedBytes, ByLength>,
    throttle: Arc<Throttle>,
    is_closed: AtomicBool,
    ran_out_of_resources: AtomicBool,
}

type CacheKey = (PathBuf, Range<usize>);

#[derive(Clone)]
struct ByLength;

impl Weighter<CacheKey, OwnedBytes> for ByLength {
    fn weight(&self, _: &CacheKey, bytes: &OwnedBytes) -> u64 {
        (bytes.len() + SMALL_READ_BYTES) as u64
    }
}

impl IndexDirectory {
    pub(crate) fn open(dir: &Path, throttle: Arc<Throttle>) -> tantivy::Result<Self> {
        // Create only `dir` and not its parent directories, so that a deleted data directory is not created again.
        if !dir.is_dir() {
            fs::create_dir(dir)?;
        }
        Ok(Self(Arc::new(Inner {
            dir: dir.to_owned(),
            mmap_directory: MmapDirectory::open(dir)?,
            cache: Cache::with_weighter(CACHE_ITEMS, CACHE_BYTES_MAX, ByLength),
            throttle,
            is_closed: AtomicBool::new(false),
            ran_out_of_resources: AtomicBool::new(false),
        })))
    }

    /// Makes all further reads and writes fail. This stops running merges, so they cannot write into the next index in
    /// this directory.
    pub(crate) fn close(&self) {
        self.0.is_closed.store(true, Ordering::Relaxed);
    }

    /// Returns whether an operation failed for lack of disk space, memory or file descriptors. Such a failure does not
    /// mean that the index is damaged.
    pub(crate) fn ran_out_of_resources(&self) -> bool {
        self.0.ran_out_of_resources.load(Ordering::Relaxed)
    }

    pub(crate) fn throttle(&self) -> Arc<Throttle> {
        self.0.throttle.clone()
    }

    pub(crate) fn clear_cache(&self) {
        self.0.cache.clear();
    }

    pub(crate) fn bytes(&self) -> u64 {
        // A file may be deleted during the listing, so errors are ignored.
        let files = fs::read_dir(&self.0.dir).into_iter().flatten().flatten();
        files
            .filter_map(|file| file.metadata().ok())
            .map(|file| file.len())
            .sum()
    }

    pub(crate) fn written_at(&self, path: &Path) -> Option<SystemTime> {
        fs::metadata(self.0.dir.join(path)).ok()?.modified().ok()
    }

    fn run_io<T>(&self, work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        if self.0.is_closed.load(Ordering::Relaxed) {
            return Err(io::Error::other("the search index is closed"));
        }
        work().inspect_err(|error| self.record_error(error))
    }

    fn record_error(&self, error: &io::Error) {
        use Errno::{EDQUOT, EMFILE, ENFILE, ENOMEM, ENOSPC};
        if let Some(ENOSPC | EDQUOT | EMFILE | ENFILE | ENOMEM) = error.raw_os_error().map(Errno::from_raw) {
            self.0.ran_out_of_resources.store(true, Ordering::Relaxed);
        }
    }

    fn managed_files(&self) -> io::Result<Vec<u8>> {
        let mut names = Vec::new();
        for file in fs::read_dir(&self.0.dir)? {
            names.extend(
                file?
                    .file_name()
                    .into_string()
                    .ok()
                    .filter(|name| !name.starts_with('.')),
            );
        }
        Ok(serde_json::to_vec(&names)?)
    }
}

impl fmt::Debug for IndexDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.dir.fmt(f)
    }
}

impl Directory for IndexDirectory {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        let file = self.run_io(|| BlockReader::open(&self.0.dir.join(path)));
        Ok(Arc::new(FileReader {
            // Report a missing file as an IO error too. Otherwise tantivy would silently continue without some files.
            file: file.map_err(|error| OpenReadError::wrap_io_error(error, path.to_owned()))?,
            folder: self.clone(),
            path: path.to_owned(),
            last: Mutex::new((0, OwnedBytes::empty())),
        }))
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        match self.0.is_closed.load(Ordering::Relaxed) {
            true => Ok(()),
            false => self.0.mmap_directory.delete(path),
        }
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.0.mmap_directory.exists(path)
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        let file = self.run_io(|| BlockWriter::create(&self.0.dir.join(path)));
        Ok(BufWriter::new(Box::new(FileWriter {
            file: file.map_err(|error| OpenWriteError::wrap_io_error(error, path.to_owned()))?,
            folder: self.clone(),
        })))
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        let read = self.run_io(|| {
            if path == Path::new(MANAGED_FILES) {
                return self.managed_files();
            }
            let file = BlockReader::open(&self.0.dir.join(path))?;
            Ok(file.read_blocks(0..file.bytes)?.1)
        });
        read.map_err(|error| to_open_read_error(error, path))
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        if path == Path::new(MANAGED_FILES) {
            return Ok(());
        }
        self.run_io(|| {
            let path = self.0.dir.join(path);
            let new = path.with_extension("new");
            let mut file = BlockWriter::create(&new)?;
            file.append(data)?;
            file.finish()?;
            fs::rename(new, path)
        })
    }

    fn sync_directory(&self) -> io::Result<()> {
        Ok(())
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.0.mmap_directory.acquire_lock(lock).inspect_err(|error| {
            if let LockError::IoError(error) = error {
                self.record_error(error);
            }
        })
    }

    fn watch(&self, _: WatchCallback) -> tantivy::Result<WatchHandle> {
        Ok(WatchHandle::empty())
    }
}

fn to_open_read_error(error: io::Error, path: &Path) -> OpenReadError {
    match error.kind() {
        io::ErrorKind::NotFound => OpenReadError::FileDoesNotExist(path.to_owned()),
        _ => OpenReadError::wrap_io_error(error, path.to_owned()),
    }
}

#[derive(Debug)]
struct FileReader {
    file: BlockReader,
    folder: IndexDirectory,
    path: PathBuf,
    /// The offset and data of the blocks of the last small read. Locked for the duration of one such read.
    last: Mutex<(usize, OwnedBytes)>,
}

impl HasLen for FileReader {
    fn len(&self) -> usize {
        self.file.bytes
    }
}

impl FileHandle for FileReader {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let read = || {
            let blocks = self.folder.run_io(|| self.file.read_blocks(range.clone()));
            blocks.map(|(from, bytes)| (from, OwnedBytes::new(bytes)))
        };
        let cut = |(from, bytes): (usize, OwnedBytes)| bytes.slice(range.start - from..range.end - from);
        if range.len() <= SMALL_READ_BYTES {
            let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
            if range.start < last.0 || range.end > last.0 + last.1.len() {
                *last = read()?;
            }
            Ok(cut(last.clone()))
        } else if CACHED_EXTENSIONS
            .iter()
            .any(|end| self.path.extension() == Some(end.as_ref()))
        {
            let piece = (self.path.clone(), range.clone());
            self.folder.0.cache.get_or_insert_with(&piece, || read().map(cut))
        } else {
            read().map(cut)
        }
    }
}

struct FileWriter {
    file: BlockWriter,
    folder: IndexDirectory,
}

impl Write for FileWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // This throttles merges, and the writing of a new segment.
        self.folder.0.throttle.pause();
        self.folder.run_io(|| self.file.append(bytes))?;
        Ok(bytes.len())
    }

    /// Does nothing, because no file is read before it is finished.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl TerminatingWrite for FileWriter {
    fn terminate_ref(&mut self, _: AntiCallToken) -> io::Result<()> {
        self.folder.run_io(|| self.file.finish())
    }
}
