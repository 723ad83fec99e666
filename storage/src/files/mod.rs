//! Stores the contents of users' files on one node's disk. Each content is stored once, named by its SHA-256.
//!
//! ```text
//! ab/ab12….file      the bytes as they came, then a checksum for each block of them
//! ab/ab12….damaged   the same after damage was found; its sound blocks are still read
//! incoming/          contents that are being written; emptied at each start
//! ```
//!
//! The block checksums let a range read detect damage without reading the whole file. All calls in this module block.

#[cfg(test)]
mod tests;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Instant, SystemTime};

use nix::errno::Errno;
use quorate_state_machine::chat::contents::{Content, Digest};

pub use self::writer::ContentWriter;
use crate::small_file;

/// The size of a block, the unit that is verified, read and sent to other nodes. Part of the stored format.
pub const BLOCK_BYTES: u64 = 256 << 10;
pub const SUM_BYTES: u64 = 4;
const INTACT_EXTENSION: &str = "file";
const DAMAGED: &str = "damaged";
/// The maximum number of unreferenced file contents that are tracked for deletion. Further ones are tracked after these
/// have been deleted.
const UNREFERENCED_MAX: usize = 100_000;

/// Returns the number of blocks in `content`, the bytes of an uploaded file.
pub fn blocks(content: Content) -> u64 {
    content.bytes.div_ceil(BLOCK_BYTES)
}

/// The directory of file contents. Clones refer to the same directory.
#[derive(Debug, Clone)]
pub struct FileDir {
    dir: Arc<Path>,
    /// The file contents that the state does not refer to, each with the time when that was first noticed. The lock is
    /// held while a content is deleted, so that the same content cannot be reported as stored at that moment.
    unreferenced: Arc<Mutex<BTreeMap<Digest, Instant>>>,
}

impl FileDir {
    /// Opens the directory and deletes unfinished writes. The directory is created when the first content is stored.
    pub fn open(dir: &Path) -> io::Result<Self> {
        let files = Self::at_rest(dir);
        small_file::remove_tree(&files.incoming())?;
        Ok(files)
    }

    /// Opens the directory without changing anything in it.
    pub fn at_rest(dir: &Path) -> Self {
        Self {
            dir: dir.into(),
            unreferenced: Arc::default(),
        }
    }

    pub fn begin(&self) -> io::Result<ContentWriter> {
        ContentWriter::begin(self.clone())
    }

    /// Returns whether the content is stored at its full length and is not known to be damaged.
    pub fn has(&self, content: Content) -> bool {
        let length = content.bytes + blocks(content) * SUM_BYTES;
        fs::metadata(self.path(content.digest, INTACT_EXTENSION)).is_ok_and(|file| file.len() == length)
    }

    /// Returns whether the content is stored, intact and durable. Reads all of it, and cancels its pending deletion.
    pub fn hold(&self, content: Content) -> io::Result<bool> {
        self.spare(content.digest);
        if !self.has(content) {
            return Ok(false);
        }
        for block in 0..blocks(content) {
            if self.read(content, block)?.is_none() {
                return Ok(false);
            }
        }
        // Sync the directory, because the process that gave the file its final name may have died before it did so.
        self.sync_name(content.digest)?;
        Ok(true)
    }

    /// Reads one block, counted from 0. Returns `None` if it is missing or damaged, after which [`Self::has`] returns
    /// `false`.
    pub fn read(&self, content: Content, block: u64) -> io::Result<Option<Vec<u8>>> {
        if block >= blocks(content) {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                "the requested block is beyond the end of the file",
            ));
        }
        let (whole, damaged) = (
            self.path(content.digest, INTACT_EXTENSION),
            self.path(content.digest, DAMAGED),
        );
        let read = |path| read_checked(&File::open(path)?, content, block);
        match read(&whole) {
            Err(error) if is_transient(&error) => Err(error),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(read(&damaged).ok()),
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) => {
                tracing::warn!(file = %whole.display(), block, %error, "a stored file is damaged");
                if_found(fs::rename(whole, damaged))?;
                Ok(None)
            }
        }
    }

    /// Hard-links or copies an uploaded file's content from the directory `from`, which is not changed. Returns `false`
    /// if `from` has no intact copy.
    pub fn adopt(&self, from: &FileDir, content: Content) -> io::Result<bool> {
        if !from.has(content) {
            return Ok(false);
        }
        let (source, own) = (
            from.path(content.digest, INTACT_EXTENSION),
            self.path(content.digest, INTACT_EXTENSION),
        );
        fs::create_dir_all(self.shard_dir(content.digest.0[0]))?;
        // Remove an existing file first. It may be a hard link to the source, and copying onto it would truncate the
        // source.
        if_found(fs::remove_file(&own))?;
        if fs::hard_link(&source, &own).is_err() {
            fs::copy(&source, &own)?;
            File::open(&own)?.sync_all()?;
        }
        self.hold(content)
    }

    /// Returns the contents whose digest begins with `first_byte`, including damaged ones, and their total size on
    /// disk.
    pub fn list(&self, first_byte: u8) -> io::Result<(BTreeSet<Digest>, u64)> {
        let (mut digests, mut bytes) = (BTreeSet::new(), 0);
        for entry in if_found(fs::read_dir(self.shard_dir(first_byte)))?
            .into_iter()
            .flatten()
        {
            let entry = entry?;
            let path = entry.path();
            digests.extend(path.file_stem().and_then(|stem| stem.to_str()?.parse::<Digest>().ok()));
            bytes += entry.metadata().map_or(0, |file| file.len());
        }
        Ok((digests, bytes))
    }

    /// Returns when the content was stored or last [used](Self::touch), and its size on disk.
    pub fn last_use(&self, digest: Digest) -> io::Result<(SystemTime, u64)> {
        let file =
            fs::metadata(self.path(digest, INTACT_EXTENSION)).or_else(|_| fs::metadata(self.path(digest, DAMAGED)))?;
        Ok((file.modified()?, file.len()))
    }

    /// Records a use of the content. Returns whether it is stored.
    pub fn touch(&self, content: Content) -> bool {
        let file = File::open(self.path(content.digest, INTACT_EXTENSION));
        file.and_then(|file| file.set_modified(SystemTime::now())).is_ok() && self.has(content)
    }

    /// Deletes this node's copy of a content that is safe elsewhere.
    pub fn evict(&self, digest: Digest) -> io::Result<()> {
        let remove = |ending| if_found(fs::remove_file(self.path(digest, ending))).map(drop);
        [INTACT_EXTENSION, DAMAGED].into_iter().try_for_each(remove)
    }

    /// Records that the state does not refer to the uploaded file with this digest. Deletes the file if `is_due`
    /// returns `true` for the time when that was first recorded. An upload of the same bytes resets that time.
    pub fn sweep(&self, digest: Digest, now: Instant, is_due: impl Fn(Instant) -> bool) -> io::Result<()> {
        let mut unnamed = self.unreferenced();
        match unnamed.get(&digest) {
            Some(since) if is_due(*since) => {
                self.evict(digest)?;
                unnamed.remove(&digest);
            }
            None if unnamed.len() < UNREFERENCED_MAX => {
                unnamed.insert(digest, now);
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns whether no copy of this content is stored, not even a damaged one. If so, its deletion is durable.
    pub fn is_gone(&self, digest: Digest) -> io::Result<bool> {
        if fs::exists(self.path(digest, INTACT_EXTENSION))? || fs::exists(self.path(digest, DAMAGED))? {
            return Ok(false);
        }
        if_found(small_file::sync_dir(&self.shard_dir(digest.0[0]))).map(|_| true)
    }

    /// Cancels the pending deletion of the uploaded file with this digest.
    pub fn spare(&self, digest: Digest) {
        self.unreferenced().remove(&digest);
    }

    /// Renames a synced file to its final name, replacing any earlier copy.
    fn install(&self, from: &Path, digest: Digest) -> io::Result<()> {
        self.spare(digest);
        fs::create_dir_all(self.shard_dir(digest.0[0]))?;
        fs::rename(from, self.path(digest, INTACT_EXTENSION))?;
        if_found(fs::remove_file(self.path(digest, DAMAGED)))?;
        self.sync_name(digest)
    }

    /// Makes the file's name durable. Also syncs the two directories above, because the subdirectory and the root may
    /// be new.
    fn sync_name(&self, digest: Digest) -> io::Result<()> {
        [self.shard_dir(digest.0[0]), self.dir.to_path_buf(), self.dir.join("..")]
            .iter()
            .try_for_each(|dir| small_file::sync_dir(dir))
    }

    fn unreferenced(&self) -> MutexGuard<'_, BTreeMap<Digest, Instant>> {
        self.unreferenced.lock().expect("no panic while the lock is held")
    }

    fn incoming(&self) -> PathBuf {
        self.dir.join("incoming")
    }

    fn shard_dir(&self, first_byte: u8) -> PathBuf {
        self.dir.join(format!("{first_byte:02x}"))
    }

    fn path(&self, digest: Digest, ending: &str) -> PathBuf {
        self.shard_dir(digest.0[0]).join(format!("{digest}.{ending}"))
    }
}

fn read_checked(file: &File, content: Content, block: u64) -> io::Result<Vec<u8>> {
    let begin = block * BLOCK_BYTES;
    let mut bytes = vec![0; (content.bytes - begin).min(BLOCK_BYTES) as usize];
    let mut stored = [0; SUM_BYTES as usize];
    file.read_exact_at(&mut bytes, begin)?;
    file.read_exact_at(&mut stored, content.bytes + block * SUM_BYTES)?;
    match stored == block_checksum(&bytes, content.digest) {
        true => Ok(bytes),
        false => Err(io::Error::new(ErrorKind::InvalidData, "the block's checksum is wrong")),
    }
}

/// Returns the checksum that is stored with a block of the content with this digest.
pub fn block_checksum(block: &[u8], digest: Digest) -> [u8; SUM_BYTES as usize] {
    stored_checksum(crc32c::crc32c(block), digest)
}

/// Returns the checksum to store for a block. It includes the digest, so that an intact file under the wrong name
/// counts as damaged.
fn stored_checksum(of_block: u32, digest: Digest) -> [u8; SUM_BYTES as usize] {
    crc32c::crc32c_append(of_block, &digest.0).to_be_bytes()
}

/// Returns whether the process ran out of file descriptors or memory. The file itself may be intact.
fn is_transient(error: &io::Error) -> bool {
    let errno = error.raw_os_error().map(Errno::from_raw);
    matches!(errno, Some(Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM))
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
