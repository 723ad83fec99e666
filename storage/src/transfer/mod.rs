//! Transfers a checkpoint directory from one node to another: first a [`Manifest`], then [`Chunk`]s in order. The
//! receiver writes them into a durable directory that can be installed.
//!
//! The manifest has only names and sizes, and each chunk has its own checksum. Checksums of whole files in the manifest
//! would require reading the entire state before sending the first byte, and would detect nothing more. Chunks are
//! accepted only in order, without gaps, and up to exactly the declared size, so their checksums cover every byte of
//! every file. A chunk's checksum also covers the manifest, the file's number and the offset, so an intact chunk from
//! another snapshot or position is rejected.
//!
//! These checksums protect the data in transit. The data on the sender's disk is protected by RocksDB's own checksums,
//! which are part of the files and which both sides check before a snapshot is installed.
//!
//! This module does no network IO. The caller reads chunks from a [`SnapshotReader`] and passes them to a
//! [`SnapshotWriter`]. Both do blocking IO, so use them on a thread that may block.

mod dir;
mod manifest;
mod pieces;
mod reader;
#[cfg(test)]
mod tests;
mod writer;

use bincode::{Decode, Encode};

pub use dir::SnapshotDir;
pub use manifest::{FileEntry, Manifest};
pub use pieces::{PieceReader, PieceWriter, Pieces};
pub use reader::SnapshotReader;
pub use writer::SnapshotWriter;

/// The maximum size of a chunk. It is large enough for efficient sequential reads. It is small enough that a chunk's
/// frame does not delay other traffic for long, and that a few chunks in flight take little memory.
pub const CHUNK_BYTES: usize = 1 << 20;

/// The extension of the directory below `tmp/` that holds a partly received snapshot. It outlasts a restart.
#[doc(hidden)]
pub const RECEIVED_EXTENSION: &str = "received";

/// A piece of one file.
#[derive(Clone, PartialEq, Eq, Encode, Decode)]
pub struct Chunk {
    /// The index of the file in the manifest, from 0.
    pub file: u32,
    /// The offset of `bytes` in the file.
    pub offset: u64,
    pub bytes: Vec<u8>,
    /// The checksum over the manifest, `file`, `offset` and `bytes`.
    pub crc32: u32,
}

impl Chunk {
    /// Creates a chunk and computes its checksum. `manifest_sum` is [`Manifest::checksum`].
    fn seal(manifest_sum: u32, file: u32, offset: u64, bytes: Vec<u8>) -> Self {
        let crc32 = checksum(manifest_sum, file, offset, &bytes);
        Self {
            file,
            offset,
            bytes,
            crc32,
        }
    }

    fn is_intact(&self, manifest_sum: u32) -> bool {
        self.crc32 == checksum(manifest_sum, self.file, self.offset, &self.bytes)
    }
}

/// Prints the length of the data instead of the data.
impl std::fmt::Debug for Chunk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Chunk")
            .field("file", &self.file)
            .field("offset", &self.offset)
            .field("bytes", &self.bytes.len())
            .field("crc32", &self.crc32)
            .finish()
    }
}

fn checksum(manifest_sum: u32, file: u32, offset: u64, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&manifest_sum.to_be_bytes());
    hasher.update(&file.to_be_bytes());
    hasher.update(&offset.to_be_bytes());
    hasher.update(bytes);
    hasher.finalize()
}
