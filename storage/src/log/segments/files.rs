//! Manages the segment files. A file is filled with zeros before it is needed, and is reused after its entries are
//! purged. A write therefore changes neither the file's size nor its blocks on disk, so its sync has no metadata to
//! wait for.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;

use crate::small_file;

/// The size of a write while a file is filled with zeros.
const FILL_BYTES: usize = 64 << 10;
/// The zeros written per sync. More would delay the log's own syncs. With fewer, a busy log would be full before its
/// next file is ready.
const FILL_SYNC_BYTES: u64 = 4 * FILL_BYTES as u64;
/// The size of a new log's first segment. Sizes double from there, because many logs stay small.
const FIRST_BYTES: u64 = 1 << 20;
/// Spare files (purged segments that are kept for reuse) may take up at most `1 / SPARE_SPACE_DIVISOR` of the free disk
/// space.
const SPARE_SPACE_DIVISOR: u64 = 4;
const SUFFIX: &str = "log";

/// The spare files: segments whose entries are purged and whose files can be reused.
#[derive(Debug)]
pub(in crate::log) struct Spares {
    dir: PathBuf,
    segment_bytes: u64,
    /// The numbers of the spare segments. Locked for look-ups and while files are deleted.
    numbers: Mutex<BTreeSet<u64>>,
    /// While this is set, new segments get new files.
    pub(in crate::log) is_reuse_paused: AtomicBool,
    /// Whether the next segment's file is being prepared. Beginning that segment would make the writer wait.
    pub(in crate::log) is_preparing: AtomicBool,
}

/// The origin of a new segment's file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Origin {
    New,
    Spare(u64),
    /// The file already exists. It was prepared before a restart, or a crash tore the segment's first write.
    Existing,
}

impl Spares {
    pub(super) fn new(dir: &Path, segment_bytes: u64, numbers: impl IntoIterator<Item = u64>) -> Self {
        let spares = Self {
            dir: dir.to_owned(),
            segment_bytes,
            numbers: Mutex::new(numbers.into_iter().collect()),
            is_reuse_paused: AtomicBool::new(false),
            is_preparing: AtomicBool::new(false),
        };
        spares.trim();
        spares
    }

    /// Adds spare segments. Their entries must be purged, and the purge must be on disk.
    pub(super) fn add(&self, numbers: impl IntoIterator<Item = u64>) {
        self.numbers().extend(numbers);
        self.trim();
    }

    /// Deletes spare files until they take up at most `1 / SPARE_SPACE_DIVISOR` of the free disk space.
    pub(super) fn trim(&self) {
        let free_bytes = nix::sys::statvfs::statvfs(&self.dir)
            .map(|stat| stat.blocks_available().saturating_mul(stat.fragment_size()))
            .unwrap_or_default();
        let mut numbers = self.numbers();
        while numbers.len() as u64 * self.segment_bytes > free_bytes / SPARE_SPACE_DIVISOR
            && let Some(number) = numbers.pop_last()
        {
            if let Err(error) = fs::remove_file(path_of(&self.dir, number)) {
                tracing::warn!(%error, "failed to remove a purged file of the log");
            }
        }
    }

    /// Durably deletes the files of all segments before `first`, which must not be needed. Reuse must be paused.
    pub(in crate::log) fn remove_before(&self, first: u64) -> io::Result<()> {
        for number in numbers(&self.dir)?.range(..first) {
            self.numbers().remove(number);
            match fs::remove_file(path_of(&self.dir, *number)) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
        }
        small_file::sync_dir(&self.dir)
    }

    fn take(&self, number: u64) -> Origin {
        let mut numbers = self.numbers();
        match numbers.remove(&number) {
            true => Origin::Existing,
            false if self.is_reuse_paused.load(Ordering::SeqCst) => Origin::New,
            false => numbers.pop_first().map_or(Origin::New, Origin::Spare),
        }
    }

    fn numbers(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.numbers.lock().expect("nothing panics while it holds the lock")
    }
}

#[derive(Debug)]
pub(super) struct Files {
    pub(super) spares: Arc<Spares>,
    /// The number of the next segment, and the thread that prepares its file.
    next: Option<(u64, JoinHandle<io::Result<File>>)>,
}

impl Files {
    pub(super) fn new(spares: Arc<Spares>) -> Self {
        Self { spares, next: None }
    }

    /// Returns the size of the file for segment `number`. The file grows if a single write is larger than that.
    pub(super) fn bytes_of(&self, number: u64) -> u64 {
        let doublings = u32::try_from(number.saturating_sub(1)).unwrap_or(u32::MAX);
        let grown = FIRST_BYTES.checked_shl(doublings).filter(|grown| *grown >= FIRST_BYTES);
        grown.unwrap_or(u64::MAX).min(self.spares.segment_bytes)
    }

    /// Returns the file for the new segment `number`, and starts preparing the next one.
    pub(super) fn take(&mut self, number: u64) -> io::Result<File> {
        let ready = match self.next.take() {
            Some((next, thread)) if next == number => thread.join().ok().and_then(Result::ok),
            _ => None,
        };
        // If the background attempt failed, try again: the cause may be gone.
        let ready = ready.map_or_else(|| self.prepare(number)(), Ok)?;
        self.prepare_in_background(number + 1)?;
        Ok(ready)
    }

    /// Starts a thread that prepares the file for segment `number`.
    pub(super) fn prepare_in_background(&mut self, number: u64) -> io::Result<()> {
        let prepare = self.prepare(number);
        let thread = std::thread::Builder::new()
            .name("log-files".to_owned())
            .spawn(prepare)?;
        self.next = Some((number, thread));
        Ok(())
    }

    fn prepare(&mut self, number: u64) -> impl FnOnce() -> io::Result<File> + Send + 'static {
        let (spares, bytes) = (self.spares.clone(), self.bytes_of(number));
        let from = spares.take(number);
        spares.is_preparing.store(true, Ordering::SeqCst);
        move || {
            let made = make(&spares.dir, number, bytes, from);
            spares.is_preparing.store(false, Ordering::SeqCst);
            made
        }
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        if let Some((_, thread)) = self.next.take() {
            // The file is not needed, so errors do not matter.
            let _ = thread.join();
        }
    }
}

pub(super) fn path_of(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("{number:012}.{SUFFIX}"))
}

/// Returns the numbers of the segment files in `dir`.
pub(super) fn numbers(dir: &Path) -> io::Result<BTreeSet<u64>> {
    let mut numbers = BTreeSet::new();
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        let number = name
            .to_str()
            .and_then(|name| name.strip_suffix(SUFFIX)?.strip_suffix('.'));
        numbers.extend(number.and_then(|number| number.parse::<u64>().ok()));
    }
    Ok(numbers)
}

/// Durably creates the file for segment `number`, `bytes` long. A reused spare file keeps its old contents. They cannot
/// be mistaken for new records, because their checksums include old record numbers.
fn make(dir: &Path, number: u64, bytes: u64, from: Origin) -> io::Result<File> {
    let path = path_of(dir, number);
    if let Origin::Spare(spare) = from {
        fs::rename(path_of(dir, spare), &path)?;
    }
    let file = File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(&path)?;
    let found = file.metadata()?.len();
    if found > bytes {
        file.set_len(bytes)?;
    }
    let zeros_from = match from {
        // Clear the whole file. It may hold records of a write that a crash interrupted, and those could be mistaken
        // for the continuation of the next write.
        Origin::Existing => 0,
        Origin::New | Origin::Spare(_) => found.min(bytes),
    };
    match fill(&file, zeros_from, bytes) {
        // Continue with a file that grows on each write. That is slower, but uses whatever space is left.
        Err(error) if error.kind() == io::ErrorKind::StorageFull => {
            tracing::warn!(%error, "failed to preallocate a file of the log");
            file.set_len(zeros_from)?;
        }
        filled => filled?,
    }
    file.sync_all()?;
    small_file::sync_dir(dir)?;
    Ok(file)
}

/// Writes the bytes `from..to` again. After a failed sync, the kernel may consider them written although they are not
/// on disk.
pub(super) fn rewrite(file: &File, from: u64, to: u64) -> io::Result<()> {
    let mut bytes = vec![0; usize::try_from(to - from).map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, from)?;
    file.write_all_at(&bytes, from)
}

/// Overwrites the file with zeros from offset `from` to its end.
pub(super) fn clear(file: &File, from: u64) -> io::Result<()> {
    fill(file, from, file.metadata()?.len())
}

fn fill(file: &File, from: u64, to: u64) -> io::Result<()> {
    let zeros = vec![0; FILL_BYTES];
    let mut at = from;
    while at < to {
        let length = usize::try_from(to - at).unwrap_or(FILL_BYTES).min(FILL_BYTES);
        file.write_all_at(&zeros[..length], at)?;
        at += length as u64;
        if at == to || (at - from).is_multiple_of(FILL_SYNC_BYTES) {
            file.sync_data()?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_grow_up_to_their_size_and_are_used_again() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = Files::new(Arc::new(Spares::new(dir.path(), 3 << 20, [])));
        let length = |number| fs::metadata(path_of(dir.path(), number)).map(|data| data.len());
        for (number, mib) in [(1, 1), (2, 2), (3, 3), (4, 3)] {
            let file = files.take(number).unwrap();
            assert_eq!(file.metadata().unwrap().len(), mib << 20);
            file.write_all_at(&[number as u8], 0).unwrap();
        }
        files.spares.add([1, 2]);
        // The file for segment 5 was prepared before any purged file was available for reuse. So segment 6 is the first
        // to reuse one.
        files.take(5).unwrap();
        let file = files.take(6).unwrap();
        let mut byte = [0];
        file.read_exact_at(&mut byte, 0).unwrap();
        assert_eq!((byte, file.metadata().unwrap().len()), ([1], 3 << 20));
        assert_eq!(length(1).unwrap_err().kind(), io::ErrorKind::NotFound);
        drop(files);
        assert_eq!(numbers(dir.path()).unwrap(), (3..=7).collect());
    }
}
