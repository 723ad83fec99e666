//! The sending side of a snapshot transfer.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use super::{CHUNK_BYTES, Chunk, Manifest, SnapshotDir};

/// Reads the chunks of a checkpoint in order, and keeps its directory from being removed.
#[derive(Debug)]
pub struct SnapshotReader {
    dir: Arc<SnapshotDir>,
    manifest: Manifest,
    manifest_sum: u32,
    /// The index of the file being read. Empty files produce no chunks.
    file: usize,
    opened: Option<File>,
    offset: u64,
}

impl SnapshotReader {
    pub fn open(dir: Arc<SnapshotDir>) -> io::Result<SnapshotReader> {
        let manifest = Manifest::of(dir.path())?;
        Ok(SnapshotReader {
            manifest_sum: manifest.checksum(),
            dir,
            manifest,
            file: 0,
            opened: None,
            offset: 0,
        })
    }

    /// Returns the manifest, which must be sent before the first chunk.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Continues after the first `bytes` of the snapshot, which the receiver already has.
    #[doc(hidden)]
    pub fn seek(&mut self, bytes: u64) {
        (self.file, self.offset, self.opened) = (0, bytes, None);
        while let Some(entry) = self
            .manifest
            .files
            .get(self.file)
            .filter(|entry| entry.bytes <= self.offset)
        {
            self.offset -= entry.bytes;
            self.file += 1;
        }
    }

    /// Returns the next chunk, or `None` after the last one. After an error the transfer must be aborted: a checkpoint
    /// never changes, so a missing or shortened file means damage.
    pub fn next_chunk(&mut self) -> io::Result<Option<Chunk>> {
        self.next_chunk_within(CHUNK_BYTES)
    }

    #[doc(hidden)]
    pub fn next_chunk_within(&mut self, bytes_max: usize) -> io::Result<Option<Chunk>> {
        loop {
            let Some(entry) = self.manifest.files.get(self.file) else {
                return Ok(None);
            };
            if self.offset == entry.bytes {
                self.file += 1;
                self.offset = 0;
                self.opened = None;
                continue;
            }
            let path = self.dir.path().join(&entry.name);
            let failed =
                |error: io::Error| io::Error::new(error.kind(), format!("failed to read {}: {error}", path.display()));
            let opened = match &mut self.opened {
                Some(opened) => opened,
                none => none.insert(File::open(&path).map_err(failed)?),
            };
            let left = entry.bytes - self.offset;
            let mut bytes = vec![0; usize::try_from(left).unwrap_or(usize::MAX).min(bytes_max)];
            opened.read_exact_at(&mut bytes, self.offset).map_err(failed)?;
            let file = u32::try_from(self.file).expect("a checked manifest names fewer files");
            let chunk = Chunk::seal(self.manifest_sum, file, self.offset, bytes);
            self.offset += chunk.bytes.len() as u64;
            return Ok(Some(chunk));
        }
    }
}
