//! Finds and changes bytes in the files of a node.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// The reversed polynomial of CRC-32C.
const CASTAGNOLI: u32 = 0x82f6_3b78;

/// Returns the files below `dir` that are not empty. They are sorted, so that a seed alone decides which is picked.
pub fn files_below(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        match entry.metadata() {
            Ok(folder) if folder.is_dir() => found.extend(files_below(&entry.path())),
            Ok(file) if file.len() > 0 => found.push(entry.path()),
            _ => {}
        }
    }
    found.sort();
    found
}

/// Returns the last file below `dir` that has `text`, and the offset of the text.
pub fn find_text(dir: &Path, text: &str) -> Option<(PathBuf, usize)> {
    files_below(dir).into_iter().rev().find_map(|path| {
        let offset = memchr::memmem::find(&fs::read(&path).ok()?, text.as_bytes())?;
        Some((path, offset))
    })
}

/// Flips the bits of `mask` in one byte, and writes that to the disk.
pub fn flip_bits(path: &Path, offset: u64, mask: u8) -> io::Result<()> {
    let (file, mut byte) = (File::options().read(true).write(true).open(path)?, [0]);
    file.read_exact_at(&mut byte, offset)?;
    file.write_all_at(&[byte[0] ^ mask], offset)?;
    file.sync_all()
}

/// Flips the bits of `mask` in the first byte of `text` in the log of a killed node, and corrects the checksum. The
/// node applies the wrong entry at its start, unless its state had reached the disk.
pub fn falsify_log(data: &Path, text: &str, mask: u8) -> Result<()> {
    let (segment, offset) = find_text(&data.join("log/segments"), text).context("the log lacks the text")?;
    let mut bytes = fs::read(&segment)?;
    let number_at = |at: usize| u32::from_le_bytes(std::array::from_fn(|byte| bytes[at + byte]));
    // A record has a checksum, the length of its body, two more bytes, and the body.
    let mut record = 0..0;
    while record.end <= offset {
        record = record.end..record.end + 10 + number_at(record.end + 4) as usize;
    }
    // A CRC is linear, so it changes by the CRC of the difference.
    let shift = |sum: u32, _| (sum >> 1) ^ ((sum & 1) * CASTAGNOLI);
    let checksum = number_at(record.start) ^ (0..8 * (record.end - offset)).fold(mask.into(), shift);
    bytes[record.start..][..4].copy_from_slice(&checksum.to_le_bytes());
    bytes[offset] ^= mask;
    Ok(fs::write(segment, bytes)?)
}
