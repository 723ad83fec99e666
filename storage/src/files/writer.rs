//! Writes the content of one uploaded file to disk. The file gets its final name only after all of it is synced.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use quorate_state_machine::chat::contents::{Content, Digest};
use sha2::{Digest as _, Sha256};

use super::{BLOCK_BYTES, FileDir, stored_checksum};
use crate::block_in_place;

/// The amount of data after which the file is synced. It is small because a sync of the Raft log may have to wait for
/// the unsynced data of other files.
const UNSYNCED_BYTES_MAX: u64 = 4 << 20;

/// Writes the content of an upload to a temporary file, which is deleted if the writer is dropped before
/// [`ContentWriter::finish`].
#[derive(Debug)]
pub struct ContentWriter {
    dir: FileDir,
    path: PathBuf,
    file: File,
    hash: Sha256,
    bytes: u64,
    synced: u64,
    /// The checksum of each block so far, including the last, partial one. Takes 16 KiB per GiB.
    sums: Vec<u32>,
}

impl ContentWriter {
    pub(super) fn begin(dir: FileDir) -> io::Result<Self> {
        fs::create_dir_all(dir.incoming())?;
        let path = dir.incoming().join(format!("{:032x}", rand::random::<u128>()));
        Ok(Self {
            file: File::create_new(&path)?,
            dir,
            path,
            hash: Sha256::new(),
            bytes: 0,
            synced: 0,
            sums: Vec::new(),
        })
    }

    pub fn write(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)?;
        self.hash.update(bytes);
        while !bytes.is_empty() {
            let filled = self.bytes % BLOCK_BYTES;
            if filled == 0 {
                self.sums.push(0);
            }
            let (part, rest) = bytes.split_at(bytes.len().min((BLOCK_BYTES - filled) as usize));
            let sum = self.sums.last_mut().expect("a block has begun");
            *sum = crc32c::crc32c_append(*sum, part);
            self.bytes += part.len() as u64;
            bytes = rest;
        }
        if self.bytes - self.synced >= UNSYNCED_BYTES_MAX {
            self.file.sync_data()?;
            self.synced = self.bytes;
        }
        Ok(())
    }

    /// Returns the digest and size of the data written so far.
    pub fn content(&self) -> Content {
        Content {
            digest: Digest(self.hash.clone().finalize().into()),
            bytes: self.bytes,
        }
    }

    /// Stores the content under its digest, and returns once it is durable.
    pub fn finish(mut self) -> io::Result<Content> {
        let content = self.content();
        let sums = self.sums.iter().flat_map(|sum| stored_checksum(*sum, content.digest));
        self.file.write_all(&sums.collect::<Vec<u8>>())?;
        self.file.sync_all()?;
        self.dir.install(&self.path, content.digest)?;
        Ok(content)
    }
}

impl Drop for ContentWriter {
    fn drop(&mut self) {
        // A finished file has been renamed, so this does not delete it. If the deletion fails, the next start cleans
        // up.
        let _ = block_in_place(|| fs::remove_file(&self.path));
    }
}
