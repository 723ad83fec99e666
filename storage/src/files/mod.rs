//! The contents of users' files on one node's disk, each once, under its SHA-256.
//!
//! ```text
//! ab/ab12….file      the bytes as they came, then a checksum for each block of them
//! ab/ab12….damaged   the same after damage was found; its sound blocks are still read
//! incoming/          contents that are being written; emptied at each start
//! ```
//!
//! The checksums let a reader of a range find damage without reading the whole file. All calls here block.

#[cfg(test)]
mod tests;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use nix::errno::Errno;
use quorate_state_machine::contents::{Content, Digest};

pub use self::writer::ContentWriter;
use crate::small_file;

/// What is checked, read and sent to another node at once. Part of the stored format.
pub const BLOCK_BYTES: u64 = 256 << 10;
const SUM_BYTES: u64 = 4;
const WHOLE: &str = "file";
const DAMAGED: &str = "damaged";
/// Contents that wait for their removal. More are noticed when these are gone.
const UNNAMED_MAX: usize = 100_000;

/// How many blocks a content has.
pub fn blocks(content: Content) -> u64 {
    content.bytes.div_ceil(BLOCK_BYTES)
}

/// The folder of contents. Clones are the same folder.
#[derive(Debug, Clone)]
pub struct FileDir {
    dir: Arc<Path>,
    /// Since when the state has not named these. Held while one is removed, so that nobody is promised that one.
    unnamed: Arc<Mutex<BTreeMap<Digest, Instant>>>,
}

impl FileDir {
    /// Drops what was being written. The folder is made with the first content.
    pub fn open(dir: &Path) -> io::Result<Self> {
        let files = Self::at_rest(dir);
        small_file::remove_tree(&files.incoming())?;
        Ok(files)
    }

    /// Changes nothing.
    pub fn at_rest(dir: &Path) -> Self {
        Self {
            dir: dir.into(),
            unnamed: Arc::default(),
        }
    }

    pub fn begin(&self) -> io::Result<ContentWriter> {
        ContentWriter::begin(self.clone())
    }

    /// Whether it is there in its full length, and no damage is known.
    pub fn has(&self, content: Content) -> bool {
        let length = content.bytes + blocks(content) * SUM_BYTES;
        fs::metadata(self.path(content.digest, WHOLE)).is_ok_and(|file| file.len() == length)
    }

    /// Whether it is here, sound and durable: reads all of it. A removal that was due is called off.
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
        // The process that gave it its name may have died before it synced that.
        self.sync_name(content.digest)?;
        Ok(true)
    }

    /// One block, counted from 0. None: it is missing or damaged, and [`Self::has`] says no from now on.
    pub fn read(&self, content: Content, block: u64) -> io::Result<Option<Vec<u8>>> {
        if block >= blocks(content) {
            return Err(io::Error::new(ErrorKind::InvalidInput, "there is no such block"));
        }
        let (whole, damaged) = (self.path(content.digest, WHOLE), self.path(content.digest, DAMAGED));
        let read = |path| read_checked(&File::open(path)?, content, block);
        match read(&whole) {
            Err(error) if is_passing(&error) => Err(error),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(read(&damaged).ok()),
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) => {
                tracing::warn!(file = %whole.display(), block, %error, "a stored file is damaged");
                if_found(fs::rename(whole, damaged))?;
                Ok(None)
            }
        }
    }

    /// Takes a content from another folder, which stays as it is. False: that one lacks it.
    pub fn adopt(&self, from: &FileDir, content: Content) -> io::Result<bool> {
        if !from.has(content) {
            return Ok(false);
        }
        let (source, own) = (from.path(content.digest, WHOLE), self.path(content.digest, WHOLE));
        fs::create_dir_all(self.shelf(content.digest.0[0]))?;
        // It may be a link to the source, which a copy would empty.
        if_found(fs::remove_file(&own))?;
        if fs::hard_link(&source, &own).is_err() {
            fs::copy(&source, &own)?;
            File::open(&own)?.sync_all()?;
        }
        self.hold(content)
    }

    /// The contents whose digest begins with this byte, damaged ones too, and the bytes that they take.
    pub fn list(&self, first_byte: u8) -> io::Result<(BTreeSet<Digest>, u64)> {
        let (mut digests, mut bytes) = (BTreeSet::new(), 0);
        for entry in if_found(fs::read_dir(self.shelf(first_byte)))?.into_iter().flatten() {
            let entry = entry?;
            let path = entry.path();
            digests.extend(path.file_stem().and_then(|stem| stem.to_str()?.parse::<Digest>().ok()));
            bytes += entry.metadata().map_or(0, |file| file.len());
        }
        Ok((digests, bytes))
    }

    /// Notes that the state does not name a content. Removes it if `is_due` says so of the time at which that was first
    /// noted; an upload of the same bytes begins that time again.
    pub fn sweep(&self, digest: Digest, now: Instant, is_due: impl Fn(Instant) -> bool) -> io::Result<()> {
        let mut unnamed = self.unnamed();
        match unnamed.get(&digest) {
            Some(since) if is_due(*since) => {
                for ending in [WHOLE, DAMAGED] {
                    if_found(fs::remove_file(self.path(digest, ending)))?;
                }
                unnamed.remove(&digest);
            }
            None if unnamed.len() < UNNAMED_MAX => {
                unnamed.insert(digest, now);
            }
            _ => {}
        }
        Ok(())
    }

    /// Calls the removal of a content off.
    pub fn spare(&self, digest: Digest) {
        self.unnamed().remove(&digest);
    }

    /// Gives a synced file its name, in the place of an earlier copy.
    fn install(&self, from: &Path, digest: Digest) -> io::Result<()> {
        self.spare(digest);
        fs::create_dir_all(self.shelf(digest.0[0]))?;
        fs::rename(from, self.path(digest, WHOLE))?;
        if_found(fs::remove_file(self.path(digest, DAMAGED)))?;
        self.sync_name(digest)
    }

    /// The shelf and the whole folder may be new too.
    fn sync_name(&self, digest: Digest) -> io::Result<()> {
        [self.shelf(digest.0[0]), self.dir.to_path_buf(), self.dir.join("..")]
            .iter()
            .try_for_each(|dir| small_file::sync_dir(dir))
    }

    fn unnamed(&self) -> MutexGuard<'_, BTreeMap<Digest, Instant>> {
        self.unnamed.lock().expect("no panic while the lock is held")
    }

    fn incoming(&self) -> PathBuf {
        self.dir.join("incoming")
    }

    fn shelf(&self, first_byte: u8) -> PathBuf {
        self.dir.join(format!("{first_byte:02x}"))
    }

    fn path(&self, digest: Digest, ending: &str) -> PathBuf {
        self.shelf(digest.0[0]).join(format!("{digest}.{ending}"))
    }
}

fn read_checked(file: &File, content: Content, block: u64) -> io::Result<Vec<u8>> {
    let begin = block * BLOCK_BYTES;
    let mut bytes = vec![0; (content.bytes - begin).min(BLOCK_BYTES) as usize];
    let mut stored = [0; SUM_BYTES as usize];
    file.read_exact_at(&mut bytes, begin)?;
    file.read_exact_at(&mut stored, content.bytes + block * SUM_BYTES)?;
    match stored == stored_sum(crc32c::crc32c(&bytes), content.digest) {
        true => Ok(bytes),
        false => Err(io::Error::new(ErrorKind::InvalidData, "its checksum is wrong")),
    }
}

/// It covers the digest too, so that a sound file under another's name counts as damaged.
fn stored_sum(of_block: u32, digest: Digest) -> [u8; SUM_BYTES as usize] {
    crc32c::crc32c_append(of_block, &digest.0).to_be_bytes()
}

/// The process lacks something; the file may be sound.
fn is_passing(error: &io::Error) -> bool {
    let errno = error.raw_os_error().map(Errno::from_raw);
    matches!(errno, Some(Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM))
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
