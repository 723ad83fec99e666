//! Finds and changes bytes in the files of a node or a backup.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::Deserialize;
use sha2::{Digest, Sha256};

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

/// Returns the largest of RocksDB's tables below `dir`, and its size.
pub fn largest_table(dir: &Path) -> Option<(PathBuf, u64)> {
    let tables = files_below(dir).into_iter().filter(|path| is_table(path));
    let sized = tables.filter_map(|path| path.metadata().ok().map(|file| (path, file.len())));
    sized.max_by_key(|(_, bytes)| *bytes)
}

fn is_table(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "sst")
}

/// Returns where a table's filter begins. No walk over the rows reads it, so only a check of the table finds damage
/// there.
fn filter_offset(table: &[u8]) -> Option<u64> {
    // The filter follows the rows. This property of the table has their size, with seven bits in each byte.
    const PROPERTY: &[u8] = b"tail.start.offset";
    let value = &table[memchr::memmem::rfind(table, PROPERTY)? + PROPERTY.len()..];
    let size = value.split_inclusive(|byte| *byte < 0x80).next()?;
    Some(size.iter().rfold(0, |size, byte| size << 7 | u64::from(byte & 0x7f)))
}

/// Damages the filter of the largest table below `dir`.
pub fn damage_filter(dir: &Path) -> Result<()> {
    let (table, _) = largest_table(dir).context("there is no table")?;
    let offset = filter_offset(&fs::read(&table)?).context("the table is unfinished")?;
    Ok(flip_bits(&table, offset, 1)?)
}

/// Damages the filter of a backup's largest table, and corrects the digests. An older node gave such backups.
pub fn falsify_backup(backup: &Path) -> Result<()> {
    #[derive(Deserialize)]
    struct Manifest {
        files: Vec<Entry>,
        piece_bytes: usize,
        pieces: Vec<String>,
    }
    #[derive(Deserialize)]
    struct Entry {
        name: PathBuf,
        bytes: usize,
    }
    let text = fs::read_to_string(backup.join("manifest.json"))?;
    let manifest: Manifest = serde_json::from_str(&text)?;
    let path_of = |index: usize, digest: &str| backup.join(format!("piece-{:06}-{digest}", index + 1));
    let pieces = manifest
        .pieces
        .iter()
        .enumerate()
        .map(|(index, digest)| fs::read(path_of(index, digest)));
    let bytes = pieces.collect::<io::Result<Vec<_>>>()?.concat();
    let tables = manifest.files.iter().scan(0..0, |range, file| {
        *range = range.end..range.end + file.bytes;
        Some(is_table(&file.name).then(|| range.clone()))
    });
    let table = tables
        .flatten()
        .max_by_key(|range| range.len())
        .context("the backup has no table")?;
    let offset = table.start + filter_offset(&bytes[table]).context("the table has no filter")? as usize;

    let digest = |bytes: &[u8]| hex::encode(Sha256::digest(bytes));
    let index = offset / manifest.piece_bytes;
    let old = &manifest.pieces[index];
    flip_bits(&path_of(index, old), (offset % manifest.piece_bytes) as u64, 1)?;
    let new = digest(&fs::read(path_of(index, old))?);
    fs::rename(path_of(index, old), path_of(index, &new))?;
    let (body, _) = text
        .rsplit_once(",\n  \"checksum\"")
        .context("the manifest has no checksum")?;
    let sums = [body.to_owned(), body.replace(old, &new)].map(|body| digest(body.as_bytes()));
    Ok(fs::write(
        backup.join("manifest.json"),
        text.replace(old, &new).replace(&sums[0], &sums[1]),
    )?)
}
