//! Files with a checksum after each block. tantivy trusts the bytes that it reads, so damage would cause wrong results
//! or a panic on one of its threads, which aborts the process. A memory-mapped file that is truncated or unreadable
//! would also kill the process.
//!
//! The last block is always shorter than the others, and may be empty, so a truncated file is detected when it is
//! opened.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

const STORED_BYTES: usize = 4096;
const CHECKSUM_BYTES: usize = 4;
const DATA_BYTES: usize = STORED_BYTES - CHECKSUM_BYTES;
const BUFFER_BYTES: usize = 64 << 10;

pub(crate) struct BlockWriter {
    file: BufWriter<File>,
    block: Vec<u8>,
    number: usize,
}

impl BlockWriter {
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        Ok(Self {
            file: BufWriter::with_capacity(BUFFER_BYTES, File::create(path)?),
            block: Vec::new(),
            number: 0,
        })
    }

    pub(crate) fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while let Some((head, rest)) = bytes.split_at_checked(DATA_BYTES - self.block.len()) {
            self.block.extend_from_slice(head);
            self.end_block()?;
            bytes = rest;
        }
        self.block.extend_from_slice(bytes);
        Ok(())
    }

    /// Writes the last block. Does not sync, because that would delay the syncs of the Raft log.
    pub(crate) fn finish(&mut self) -> io::Result<()> {
        self.end_block()?;
        self.file.flush()
    }

    fn end_block(&mut self) -> io::Result<()> {
        self.file.write_all(&self.block)?;
        self.file.write_all(&checksum(self.number, &self.block))?;
        self.block.clear();
        self.number += 1;
        Ok(())
    }
}

#[derive(Debug)]
pub(crate) struct BlockReader {
    file: File,
    stored_bytes: usize,
    /// The length of the data, without the checksums.
    pub(crate) bytes: usize,
}

impl BlockReader {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let stored_bytes = usize::try_from(file.metadata()?.len()).map_err(io::Error::other)?;
        let last = (stored_bytes % STORED_BYTES)
            .checked_sub(CHECKSUM_BYTES)
            .ok_or_else(damaged)?;
        let bytes = stored_bytes / STORED_BYTES * DATA_BYTES + last;
        let reader = Self {
            file,
            stored_bytes,
            bytes,
        };
        reader.read_blocks(bytes..bytes)?;
        Ok(reader)
    }

    /// Reads and verifies the blocks that contain `range`. Returns the offset of the first block and the data of all of
    /// them.
    pub(crate) fn read_blocks(&self, range: Range<usize>) -> io::Result<(usize, Vec<u8>)> {
        if range.start > range.end || range.end > self.bytes {
            return Err(damaged());
        }
        let (first, last) = (range.start / DATA_BYTES, range.end / DATA_BYTES);
        let (from, to) = (first * STORED_BYTES, self.stored_bytes.min((last + 1) * STORED_BYTES));
        let mut bytes = vec![0; to - from];
        self.file.read_exact_at(&mut bytes, from as u64)?;
        let mut kept = 0;
        for number in first..=last {
            let start = (number - first) * STORED_BYTES;
            let end = bytes.len().min(start + STORED_BYTES) - CHECKSUM_BYTES;
            if bytes[end..end + CHECKSUM_BYTES] != checksum(number, &bytes[start..end]) {
                return Err(damaged());
            }
            bytes.copy_within(start..end, kept);
            kept += end - start;
        }
        bytes.truncate(kept);
        Ok((first * DATA_BYTES, bytes))
    }
}

fn checksum(number: usize, block: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&(number as u64).to_le_bytes());
    hasher.update(block);
    hasher.finalize().to_le_bytes()
}

fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a file of the search index is damaged")
}
