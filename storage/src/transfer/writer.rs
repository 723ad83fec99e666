//! The receiving side of a snapshot transfer.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::thread::{Builder, JoinHandle};

use super::manifest::refused;
use super::{CHUNK_BYTES, Chunk, Manifest, SnapshotDir};
use crate::small_file;

/// The amount of data after which a file is synced. The Raft log is usually on the same disk, and a single sync of
/// hundreds of MiB at the end would delay its small syncs for seconds.
const UNSYNCED_BYTES_MAX: u64 = 4 << 20;

/// Writes the chunks of a snapshot in order. If dropped before [`Self::finish`], it deletes its directory.
#[derive(Debug)]
pub struct SnapshotWriter {
    dir: PathBuf,
    /// `None` if the directory stays for a later [`Self::resume`].
    removal: Option<SnapshotDir>,
    manifest: Manifest,
    manifest_sum: u32,
    /// The index of the file that is being written. The next byte goes to `offset` in that file. `opened` is `None`
    /// until the file's first byte arrives.
    file: usize,
    offset: u64,
    opened: Option<File>,
    unsynced_bytes: u64,
    /// The running sync of `opened` or of the file before it. The next chunks are written meanwhile.
    syncing: Option<JoinHandle<io::Result<()>>>,
    received_bytes: u64,
    /// Set after an error. The contents on disk are then unknown, so no more chunks are accepted.
    failed: bool,
}

impl SnapshotWriter {
    /// Validates `manifest` and creates `dir`, which must not exist.
    pub fn begin(dir: &Path, manifest: Manifest) -> io::Result<SnapshotWriter> {
        manifest.check()?;
        fs::create_dir(dir).map_err(|error| failed("create", dir, error))?;
        Self::open(dir, Some(SnapshotDir::adopt(dir)), manifest)
    }

    /// Like [`Self::begin`], but continues after the [`Self::received_bytes`] that `dir` already has, and leaves `dir`
    /// in place if dropped. A power loss may have damaged those bytes, so the caller must check the finished snapshot.
    #[doc(hidden)]
    pub fn resume(dir: &Path, manifest: Manifest) -> io::Result<SnapshotWriter> {
        manifest.check()?;
        fs::create_dir_all(dir).map_err(|error| failed("create", dir, error))?;
        Self::open(dir, None, manifest)
    }

    fn open(dir: &Path, removal: Option<SnapshotDir>, manifest: Manifest) -> io::Result<SnapshotWriter> {
        let stored = |name: &str| fs::metadata(dir.join(name)).ok().map(|file| file.len());
        let complete = manifest
            .files
            .iter()
            .take_while(|entry| stored(&entry.name) == Some(entry.bytes));
        let (file, complete_bytes) = (complete.clone().count(), complete.map(|entry| entry.bytes).sum::<u64>());
        let begun = manifest.files.get(file);
        let offset = begun.and_then(|entry| stored(&entry.name).filter(|bytes| *bytes < entry.bytes));
        let offset = offset.unwrap_or(0);
        let mut writer = SnapshotWriter {
            dir: dir.to_owned(),
            removal,
            manifest_sum: manifest.checksum(),
            manifest,
            file,
            offset,
            opened: None,
            unsynced_bytes: 0,
            syncing: None,
            received_bytes: complete_bytes + offset,
            failed: false,
        };
        writer.pass_complete_files()?;
        Ok(writer)
    }

    /// Writes the next chunk. Fails with `InvalidData` if the chunk is damaged, out of order, or exceeds its file.
    /// After any error the transfer must be aborted.
    pub fn write(&mut self, chunk: &Chunk) -> io::Result<()> {
        if self.failed {
            return Err(refused("the snapshot was abandoned after an error".to_owned()));
        }
        let written = self.check(chunk).and_then(|()| self.store(&chunk.bytes));
        self.failed = written.is_err();
        written
    }

    pub fn received_bytes(&self) -> u64 {
        self.received_bytes
    }

    /// Checks that every file is complete, and makes the directory and its name durable.
    pub fn finish(mut self) -> io::Result<SnapshotDir> {
        if self.failed {
            return Err(refused("the snapshot was abandoned after an error".to_owned()));
        }
        if let Some(entry) = self.manifest.files.get(self.file) {
            return Err(refused(format!(
                "the snapshot ends at byte {} of {} in {}, {} of {} bytes are missing",
                self.offset,
                entry.bytes,
                entry.name,
                self.manifest.total_bytes() - self.received_bytes,
                self.manifest.total_bytes()
            )));
        }
        self.finish_sync()?;
        let path = &self.dir;
        small_file::sync_dir(path).map_err(|error| failed("sync", path, error))?;
        let parent = parent(path);
        small_file::sync_dir(parent).map_err(|error| failed("sync", parent, error))?;
        Ok(self.removal.unwrap_or_else(|| SnapshotDir::adopt(path)))
    }

    fn check(&self, chunk: &Chunk) -> io::Result<()> {
        if !chunk.is_intact(self.manifest_sum) {
            return Err(refused(format!(
                "the checksum of the chunk at byte {} of file {} is wrong",
                chunk.offset, chunk.file
            )));
        }
        let Some(entry) = self.manifest.files.get(self.file) else {
            return Err(refused("a chunk arrived after the snapshot's last byte".to_owned()));
        };
        if (chunk.file as usize, chunk.offset) != (self.file, self.offset) {
            return Err(refused(format!(
                "received a chunk at byte {} of file {}, expected byte {} of file {} ({})",
                chunk.offset, chunk.file, self.offset, self.file, entry.name
            )));
        }
        let bytes = chunk.bytes.len();
        if bytes == 0 || bytes > CHUNK_BYTES {
            return Err(refused(format!(
                "received a chunk of {bytes} bytes, expected 1 to {CHUNK_BYTES}"
            )));
        }
        if bytes as u64 > entry.bytes - self.offset {
            return Err(refused(format!(
                "the snapshot file {} has {} bytes, but a chunk ends at byte {}",
                entry.name,
                entry.bytes,
                self.offset + bytes as u64
            )));
        }
        Ok(())
    }

    fn store(&mut self, bytes: &[u8]) -> io::Result<()> {
        let path = self.path();
        let opened = match &mut self.opened {
            Some(opened) => opened,
            none => none.insert(append_at(&path, self.offset)?),
        };
        opened.write_all(bytes).map_err(|error| failed("write", &path, error))?;
        self.offset += bytes.len() as u64;
        self.received_bytes += bytes.len() as u64;
        self.unsynced_bytes += bytes.len() as u64;
        if self.unsynced_bytes >= UNSYNCED_BYTES_MAX {
            let file = opened.try_clone()?;
            self.finish_sync()?;
            self.syncing = Some(Builder::new().spawn(move || file.sync_data())?);
            self.unsynced_bytes = 0;
        }
        self.pass_complete_files()
    }

    fn finish_sync(&mut self) -> io::Result<()> {
        let Some(thread) = self.syncing.take() else {
            return Ok(());
        };
        let synced = thread.join().expect("a sync does not panic");
        synced.map_err(|error| failed("sync a file in", &self.dir, error))
    }

    /// Syncs completed files and advances to the next incomplete one. Empty files are created here, because they get no
    /// chunk.
    fn pass_complete_files(&mut self) -> io::Result<()> {
        while self
            .manifest
            .files
            .get(self.file)
            .is_some_and(|entry| entry.bytes == self.offset)
        {
            let path = self.path();
            let complete = match self.opened.take() {
                Some(opened) => opened,
                None => append_at(&path, self.offset)?,
            };
            self.finish_sync()?;
            self.syncing = Some(Builder::new().spawn(move || complete.sync_all())?);
            self.file += 1;
            self.offset = 0;
            self.unsynced_bytes = 0;
        }
        Ok(())
    }

    /// Returns the path of the current file.
    fn path(&self) -> PathBuf {
        self.dir.join(&self.manifest.files[self.file].name)
    }
}

/// Opens or creates a file for writing after its first `offset` bytes.
fn append_at(path: &Path, offset: u64) -> io::Result<File> {
    let file = File::options().create(true).append(true).open(path);
    let file = file.and_then(|file| file.set_len(offset).map(|()| file));
    file.map_err(|error| failed("create", path, error))
}

fn parent(path: &Path) -> &Path {
    // The parent of a bare name is the empty path, which cannot be opened.
    match path.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    }
}

fn failed(what: &str, path: &Path, error: io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("failed to {what} {}: {error}", path.display()))
}
