//! A content on its way to the disk. It has no name until all of it is synced.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use quorate_state_machine::contents::{Content, Digest};
use sha2::{Digest as _, Sha256};

use super::{BLOCK_BYTES, FileDir, stored_sum};
use crate::aside;

/// A sync of the Raft log may have to wait for unsynced bytes of other files, so there are never many.
const UNSYNCED_BYTES_MAX: u64 = 4 << 20;

/// Dropped before [`ContentWriter::finish`], it leaves nothing.
#[derive(Debug)]
pub struct ContentWriter {
    dir: FileDir,
    path: PathBuf,
    file: File,
    hash: Sha256,
    bytes: u64,
    synced: u64,
    /// Of each block that has begun: 16 KiB for a GiB.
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

    /// What was written so far.
    pub fn content(&self) -> Content {
        Content {
            digest: Digest(self.hash.clone().finalize().into()),
            bytes: self.bytes,
        }
    }

    /// Returns when the content is durable under its digest.
    pub fn finish(mut self) -> io::Result<Content> {
        let content = self.content();
        let sums = self.sums.iter().flat_map(|sum| stored_sum(*sum, content.digest));
        self.file.write_all(&sums.collect::<Vec<u8>>())?;
        self.file.sync_all()?;
        self.dir.install(&self.path, content.digest)?;
        Ok(content)
    }
}

impl Drop for ContentWriter {
    fn drop(&mut self) {
        // A finished one has another name. What cannot be removed now goes at the next start.
        let _ = aside(|| fs::remove_file(&self.path));
    }
}
