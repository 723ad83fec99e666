//! Checks the record frames in RocksDB's files before RocksDB reads them, because one kind of damage makes it loop
//! forever.
//!
//! RocksDB's MANIFEST and write-ahead log consist of frames. Each frame begins with a checksum, a length and a kind.
//! Recycled files (`recycle_log_file_num`) use separate frame kinds. If RocksDB finds such a frame in a file that began
//! with ordinary frames, it rejects the frame before it verifies the checksum, and then reads the same frame again
//! endlessly. One flipped bit is enough for that: kind 1 (a full record) becomes kind 5. The node would neither start
//! nor exit.
//!
//! Quorate never recycles RocksDB's files, so every frame of these kinds is reported as damage. All other damage is
//! left for RocksDB to detect.
//!
//! The check adds little to the startup time, because RocksDB reads the same files right afterwards and does more work
//! on them.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::error::OpenError;

/// The block size of these files. A frame never crosses a block boundary.
const BLOCK_BYTES: usize = 32 << 10;

/// The size of a frame header: checksum (4 bytes), length (2), kind (1).
const HEADER_BYTES: usize = 7;
/// The offset of the kind in the header. The checksum covers the kind and the rest of the frame.
const KIND_OFFSET: usize = 6;

/// Fails if a file in the RocksDB directory `dir` would make RocksDB loop forever. A missing directory, or one without
/// such files, is not an error.
pub(crate) fn check(dir: &Path) -> Result<(), OpenError> {
    let entries = match std::fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        read => read.map_err(|error| OpenError::io(format!("read {}", dir.display()), error))?,
    };
    for entry in entries {
        let path = entry
            .map_err(|error| OpenError::io(format!("read {}", dir.display()), error))?
            .path();
        if !has_frames(&path) {
            continue;
        }
        let found = File::open(&path)
            .and_then(find_recycled_frame)
            .map_err(|error| OpenError::io(format!("read {}", path.display()), error))?;
        if let Some((at, kind)) = found {
            return Err(OpenError::corrupt(
                path.display().to_string(),
                format!("the record at byte {at} is of kind {kind}, and no such record is ever written"),
            ));
        }
    }
    Ok(())
}

fn has_frames(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    name.starts_with("MANIFEST-") || name.ends_with(".log")
}

/// Returns the offset and kind of the first frame whose kind is reserved for recycled files.
///
/// Reads only as far as RocksDB does. A header of zeros ends its block (a power loss may leave whole pages of zeros).
/// Any other defective frame ends the file for RocksDB, and the bytes after it could look like a frame by chance.
fn find_recycled_frame(mut file: impl Read) -> io::Result<Option<(usize, u8)>> {
    let mut block = Vec::with_capacity(BLOCK_BYTES);
    for begin in (0..).step_by(BLOCK_BYTES) {
        block.clear();
        if file.by_ref().take(BLOCK_BYTES as u64).read_to_end(&mut block)? == 0 {
            break;
        }
        let mut at = 0;
        while let Some(header) = block.get(at..at + HEADER_BYTES) {
            let (length, kind) = (u16::from_le_bytes([header[4], header[5]]), header[6]);
            if is_recycled_kind(kind) {
                return Ok(Some((begin + at, kind)));
            }
            if (length, kind) == (0, 0) {
                break;
            }
            let end = at + HEADER_BYTES + usize::from(length);
            let sum = u32::from_le_bytes([header[0], header[1], header[2], header[3]]);
            match block.get(at + KIND_OFFSET..end) {
                Some(summed) if masked(crc32c::crc32c(summed)) == sum => at = end,
                _ => return Ok(None),
            }
        }
    }
    Ok(None)
}

/// Masks a checksum as RocksDB does. The mask keeps checksums useful for data that itself contains checksums.
fn masked(sum: u32) -> u32 {
    sum.rotate_right(15).wrapping_add(0xa282_ead8)
}

/// Returns whether `kind` occurs only in recycled files: full, first, middle and last fragments (5 to 8), the timestamp
/// size (11), and information about the preceding log (131).
fn is_recycled_kind(kind: u8) -> bool {
    matches!(kind, 5..=8 | 11 | 131)
}

#[cfg(test)]
mod tests {
    use rocksdb::{DB, Options};

    use super::*;

    fn frame(kind: u8, length: usize) -> Vec<u8> {
        let mut frame = vec![5; HEADER_BYTES + length];
        frame[4..6].copy_from_slice(&u16::try_from(length).unwrap().to_le_bytes());
        frame[6] = kind;
        let sum = masked(crc32c::crc32c(&frame[KIND_OFFSET..]));
        frame[..4].copy_from_slice(&sum.to_le_bytes());
        frame
    }

    #[test]
    fn recycled_frames_are_found_in_every_block() {
        // These two frames end 3 bytes before the end of the block, which leaves no space for another header.
        let first = [frame(1, 100), frame(2, BLOCK_BYTES - 2 * HEADER_BYTES - 103)].concat();
        assert_eq!(first.len(), BLOCK_BYTES - 3);
        let bytes = [first, vec![5; 3], frame(4, 9), frame(1, 0)].concat();
        assert_eq!(find_recycled_frame(&bytes[..]).unwrap(), None);
        for at in [0, 107, BLOCK_BYTES, BLOCK_BYTES + 16] {
            for kind in [5, 6, 7, 8, 11, 131] {
                let mut bytes = bytes.clone();
                bytes[at + 6] = kind;
                assert_eq!(find_recycled_frame(&bytes[..]).unwrap(), Some((at, kind)));
            }
        }
        assert_eq!(
            find_recycled_frame(&bytes[..BLOCK_BYTES + 6]).unwrap(),
            None,
            "a torn header"
        );
    }

    /// The remains of unsynced writes after a power loss are left to RocksDB, whatever they look like.
    #[test]
    fn nothing_behind_zeros_or_a_torn_frame_is_taken_for_a_frame() {
        let whole = frame(1, 200);
        for cut in 0..whole.len() {
            let torn = [frame(1, 10), whole[..cut].to_vec(), vec![0; 100], vec![5; 300]].concat();
            let found = find_recycled_frame(&torn[..]).unwrap();
            assert_eq!(found, None, "cut after {cut} bytes");
        }
        let page_of_zeros = [vec![0; BLOCK_BYTES], frame(1, 10), frame(5, 10)].concat();
        assert_eq!(
            find_recycled_frame(&page_of_zeros[..]).unwrap(),
            Some((BLOCK_BYTES + 17, 5))
        );
    }

    /// All files that RocksDB writes pass the check, with records of any length and after reopening.
    #[test]
    fn healthy_files_have_no_recycled_frames() {
        let dir = tempfile::tempdir().unwrap();
        check(&dir.path().join("missing")).unwrap();
        let mut options = Options::default();
        options.create_if_missing(true);
        for generation in 0..3 {
            let db = DB::open(&options, dir.path()).unwrap();
            for length in (0..70_000).step_by(701) {
                db.put(format!("{generation} {length}"), vec![7; length]).unwrap();
            }
            drop(db);
            check(dir.path()).unwrap();
        }
    }
}
