//! Overwrites the GPS coordinates in a photo while it is uploaded. The file keeps its length and all other bytes.
//!
//! Libraries for metadata need the whole file in memory, and a parser for each container. This filter instead looks for
//! the signatures of Exif and XMP data, which are the same in all containers. It thereby also finds the metadata of the
//! further pictures that phones append to a JPEG.

use std::ops::Range;

use bytes::{Bytes, BytesMut};
use memchr::memmem;

/// Each block is searched once the next one has arrived, so metadata of this size is always seen whole. Exif data in a
/// JPEG has at most 64 KiB.
const BLOCK_BYTES: usize = 128 << 10;
/// How often one signature is followed in a block. This and the next two limits bound the work for a crafted file.
const MATCHES_MAX: usize = 16;
/// The entries that are read of an Exif directory.
const ENTRIES_MAX: usize = 256;
const VALUE_BYTES_MAX: usize = 1024;

/// The Exif tag that points to the directory of GPS data.
const GPS_TAG: usize = 0x8825;
const GPS_ENTRY_TAG_MAX: usize = 0x1f;
const HEADER_BYTES: usize = 8;
const ENTRY_BYTES: usize = 12;
/// The ends of the names of XMP properties that hold coordinates. Some drones write the last three.
const XMP_NAMES: [&[u8]; 5] = [b"Latitude", b"Longitude", b"Longtitude", b"TargetLat", b"TargetLon"];
/// The longest keyword of a text chunk in a PNG.
const KEYWORD_BYTES_MAX: usize = 79;
/// The type of a chunk that was emptied. The case of its letters marks it as private and optional, so viewers skip it.
const EMPTIED_CHUNK_TYPE: &[u8; 4] = b"noNe";

#[derive(Default)]
pub(super) struct LocationFilter {
    pending: BytesMut,
    /// The media type, once enough bytes have arrived to tell it.
    media_type: Option<&'static str>,
}

impl LocationFilter {
    /// Takes the next piece of the file, and returns the bytes that are final.
    pub(super) fn push(&mut self, piece: &[u8]) -> Bytes {
        self.pending.extend_from_slice(piece);
        self.release(2 * BLOCK_BYTES)
    }

    /// Returns the rest of the file.
    pub(super) fn finish(&mut self) -> Bytes {
        self.release(1)
    }

    /// Cleans and returns blocks for as long as `bytes_min` are pending. Blocks begin at fixed offsets, so the result
    /// does not depend on how the file was cut into pieces.
    fn release(&mut self, bytes_min: usize) -> Bytes {
        let mut done = 0;
        while self.pending.len() - done >= bytes_min {
            let end = self.pending.len().min(done + 2 * BLOCK_BYTES);
            let window = &mut self.pending[done..end];
            let sniff = || infer::get(window).map_or("", |kind| kind.mime_type());
            match *self.media_type.get_or_insert_with(sniff) {
                "image/png" => clean_png(window),
                "image/jpeg" | "image/webp" | "image/heif" | "image/avif" => clean(window),
                _ => {}
            }
            done = end.min(done + BLOCK_BYTES);
        }
        self.pending.split_to(done).freeze()
    }
}

/// Returns the places in the window's first block at which `signature` begins.
fn find(window: &[u8], signature: &[u8]) -> Vec<usize> {
    let block = &window[..window.len().min(BLOCK_BYTES + signature.len() - 1)];
    memmem::find_iter(block, signature).take(MATCHES_MAX).collect()
}

fn clean(window: &mut [u8]) {
    for signature in [b"II*\0", b"MM\0*"] {
        for at in find(window, signature) {
            // In a JPEG, the length of the segment says where the Exif data ends.
            let end = match window[..at] {
                [.., 0xff, 0xe1, high, low, b'E', b'x', b'i', b'f', 0, 0] => {
                    (at - 8 + usize::from(u16::from_be_bytes([high, low]))).clamp(at, window.len())
                }
                _ => window.len(),
            };
            clean_exif(&mut window[at..end]);
        }
    }
    for name in XMP_NAMES {
        for at in find(window, name) {
            clean_xmp_value(&mut window[at + name.len()..]);
        }
    }
}

/// Cleans the chunks that hold metadata.
fn clean_png(window: &mut [u8]) {
    for chunk_type in [b"tEXt", b"zTXt", b"iTXt"] {
        // ImageMagick writes a chunk for each Exif tag, so only those with a location count against the limit.
        let block = &window[..window.len().min(BLOCK_BYTES + 7)];
        let chunks = memmem::find_iter(block, chunk_type).filter(|at| *at >= 4 && may_hide_location(&window[*at..]));
        for at in chunks.take(MATCHES_MAX).collect::<Vec<_>>() {
            change_chunk(&mut window[at - 4..], |covered| {
                covered.fill(0);
                covered[..4].copy_from_slice(EMPTIED_CHUNK_TYPE);
            });
        }
    }
    for chunk_type in [b"eXIf", b"iTXt"] {
        for at in find(window.get(4..).unwrap_or_default(), chunk_type) {
            change_chunk(&mut window[at..], |covered| clean(&mut covered[4..]));
        }
    }
}

/// Returns whether a text chunk is a coordinate, or is Exif or XMP data in an encoding that cannot be changed in place.
/// `chunk` begins with its type, and its keyword follows.
fn may_hide_location(chunk: &[u8]) -> bool {
    let (chunk_type, data) = chunk[..chunk.len().min(4 + KEYWORD_BYTES_MAX + 2)].split_at(4);
    let (keyword, rest) = data.split_at(memchr::memchr(0, data).unwrap_or(0));
    match keyword {
        b"Raw profile type exif" | b"Raw profile type APP1" | b"Raw profile type xmp" => true,
        b"XML:com.adobe.xmp" => chunk_type != b"iTXt" || !rest.starts_with(&[0, 0]),
        _ => XMP_NAMES.iter().any(|name| keyword.ends_with(name)),
    }
}

/// Passes the type and data of the chunk at the start of `bytes` to `change`, unless the chunk is damaged. A chunk is
/// its length, its type, its data and a checksum of type and data.
fn change_chunk(bytes: &mut [u8], change: impl FnOnce(&mut [u8])) {
    if let Some((length, rest)) = bytes.split_first_chunk_mut()
        && let Some((covered, rest)) =
            rest.split_at_mut_checked((u32::from_be_bytes(*length) as usize).saturating_add(4))
        && let Some(checksum) = rest.first_chunk_mut()
        && *checksum == crc32fast::hash(covered).to_be_bytes()
    {
        change(covered);
        *checksum = crc32fast::hash(covered).to_be_bytes();
    }
}

/// Empties the GPS directory of the Exif data at the start of `exif`. Returns `None` if there is none.
fn clean_exif(exif: &mut [u8]) -> Option<()> {
    let entries = |directory: usize| {
        let count = number(exif, directory, 2)?.min(ENTRIES_MAX);
        Some((0..count).map(move |index| directory + 2 + index * ENTRY_BYTES))
    };
    // An entry has a tag and a type of two bytes each, then a count and a value (or its offset) of four bytes each.
    let is_pointer = |entry: &usize| number(exif, *entry, 2) == Some(GPS_TAG) && number(exif, entry + 4, 4) == Some(1);
    let pointer = entries(number(exif, 4, 4)?)?.find(is_pointer)?;
    let directory = number(exif, pointer + 8, 4).filter(|at| *at >= HEADER_BYTES)?;
    let mut erased: Vec<Range<usize>> = Vec::new();
    // Some cameras write a pointer that leads to other data, which must stay.
    let is_gps = |entry: &usize| {
        let (tag, value_type) = (number(exif, *entry, 2), number(exif, entry + 2, 2));
        matches!((tag, value_type), (Some(0..=GPS_ENTRY_TAG_MAX), Some(1..=12 | 129)))
    };
    for entry in entries(directory)?.take_while(is_gps) {
        let type_bytes = match number(exif, entry + 2, 2)? {
            3 | 8 => 2,
            4 | 9 | 11 => 4,
            5 | 10 | 12 => 8,
            _ => 1,
        };
        let bytes = number(exif, entry + 4, 4)?
            .saturating_mul(type_bytes)
            .min(VALUE_BYTES_MAX);
        let offset = number(exif, entry + 8, 4)?;
        erased.extend((bytes > 4 && offset >= HEADER_BYTES).then(|| offset..offset.saturating_add(bytes)));
        erased.push(entry..entry + ENTRY_BYTES);
    }
    erased.extend((!erased.is_empty()).then_some(directory..directory + 2));
    for range in erased {
        exif.get_mut(range).unwrap_or_default().fill(0);
    }
    Some(())
}

/// Reads an unsigned number in the byte order that the Exif data's first byte names.
fn number(exif: &[u8], at: usize, bytes: usize) -> Option<usize> {
    let digits = exif.get(at..at.checked_add(bytes)?)?.iter();
    let append = |number: usize, digit: &u8| number << 8 | usize::from(*digit);
    Some(match exif[0] {
        b'I' => digits.rev().fold(0, append),
        _ => digits.fold(0, append),
    })
}

/// Replaces the value after a property's name with spaces. The value is an attribute or the text of an element.
fn clean_xmp_value(rest: &mut [u8]) {
    let (end, value) = match rest {
        [b'=', quote @ (b'"' | b'\''), value @ ..] => (*quote, value),
        [b'>', value @ ..] => (b'<', value),
        _ => return,
    };
    // Other bytes than printable ones may be the start of the next JPEG segment.
    let is_text = |byte: &&u8| (b' '..=b'~').contains(*byte) && **byte != end;
    let bytes = value.iter().take(VALUE_BYTES_MAX).take_while(is_text).count();
    if value.get(bytes) == Some(&end) {
        value[..bytes].fill(b' ');
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const JPEG: &[u8] = b"\xff\xd8\xff\xe1";
    const PNG: &[u8] = b"\x89PNG\r\n\x1a\n";
    const GPS_DIRECTORY_AT: usize = 38;

    /// Returns Exif data with an orientation and a latitude, before and after cleaning.
    fn exif(is_little_endian: bool) -> (Vec<u8>, Vec<u8>) {
        let mut data = if is_little_endian {
            b"II".to_vec()
        } else {
            b"MM".to_vec()
        };
        let header = [(42, 2), (8, 4)];
        let main = [
            (2, 2),
            (0x112, 2),
            (3, 2),
            (1, 4),
            (6, 2),
            (0, 2),
            (0x8825, 2),
            (4, 2),
            (1, 4),
            (38, 4),
            (0, 4),
        ];
        let gps = [(1, 2), (2, 2), (5, 2), (3, 4), (56, 4), (0, 4)];
        let latitude = [(48, 4), (1, 4), (51, 4), (1, 4), (2999, 4), (100, 4)];
        for (value, bytes) in [&header[..], &main, &gps, &latitude].concat() {
            match is_little_endian {
                true => data.extend(&u32::to_le_bytes(value)[..bytes]),
                false => data.extend(&u32::to_be_bytes(value)[4 - bytes..]),
            }
        }
        let mut cleaned = data.clone();
        cleaned[GPS_DIRECTORY_AT..].fill(0);
        (data, cleaned)
    }

    fn filtered(file: &[u8], piece_bytes: usize) -> Vec<u8> {
        let mut filter = LocationFilter::default();
        let mut pieces: Vec<Bytes> = file.chunks(piece_bytes).map(|piece| filter.push(piece)).collect();
        pieces.push(filter.finish());
        pieces.concat()
    }

    fn chunk(chunk_type: &[u8], data: &[u8]) -> Vec<u8> {
        let covered = [chunk_type, data].concat();
        let (length, checksum) = (data.len() as u32, crc32fast::hash(&covered));
        [&length.to_be_bytes()[..], &covered, &checksum.to_be_bytes()].concat()
    }

    #[test]
    fn only_the_gps_data_changes_wherever_it_lies() {
        for (gap, is_little_endian) in [
            (0, true),
            (BLOCK_BYTES - 6, false),
            (BLOCK_BYTES - 14, true),
            (5 * BLOCK_BYTES, false),
        ] {
            let (before, after) = exif(is_little_endian);
            let (gap, tail) = (vec![7; gap], vec![9; 2 * BLOCK_BYTES]);
            let jpeg = |exif: &[u8]| [JPEG, &gap, exif, &tail, exif].concat();
            let png = |exif: &[u8]| [PNG, &gap, &chunk(b"eXIf", exif), &tail].concat();
            for piece_bytes in [1000, usize::MAX] {
                assert!(filtered(&jpeg(&before), piece_bytes) == jpeg(&after), "{}", gap.len());
                assert!(filtered(&png(&before), piece_bytes) == png(&after), "{}", gap.len());
            }
        }
    }

    #[test]
    fn coordinates_in_xmp_become_spaces() {
        let before = br#"<d e:GPSLatitude="48,51N" e:Make="A"><e:GPSLongitude>2,17E</e:GPSLongitude></d>"#;
        let after = br#"<d e:GPSLatitude="      " e:Make="A"><e:GPSLongitude>     </e:GPSLongitude></d>"#;
        assert_eq!(filtered(&[JPEG, before].concat(), 7), [JPEG, after].concat());
    }

    #[test]
    fn text_chunks_with_coordinates_or_encoded_metadata_are_emptied() {
        let kept = [
            chunk(b"tEXt", b"exif:Make\0A").repeat(2 * MATCHES_MAX),
            chunk(b"iTXt", b"XML:com.adobe.xmp\0\0\0\0\0<d/>"),
        ]
        .concat();
        for (chunk_type, data) in [
            (b"tEXt", &b"exif:GPSLatitude\x0048/1,51/1"[..]),
            (b"tEXt", b"Raw profile type exif\0\nexif\n2\n4949"),
            (b"zTXt", b"Raw profile type xmp\0\0packed"),
            (b"iTXt", b"XML:com.adobe.xmp\0\x01\0\0\0packed"),
        ] {
            let file = [PNG, &kept, &chunk(chunk_type, data)].concat();
            let emptied = [PNG, &kept, &chunk(b"noNe", &vec![0; data.len()])].concat();
            assert_eq!(filtered(&file, 50), emptied);
        }
    }

    #[test]
    fn a_wrong_pointer_erases_nothing() {
        for pointer in [0, 8, 60] {
            let mut data = exif(true).0;
            data[GPS_DIRECTORY_AT - 8] = pointer;
            let file = [JPEG, &data, &[1; 4000]].concat();
            assert!(filtered(&file, 100) == file, "{pointer}");
        }
    }

    #[test]
    fn a_file_that_is_no_photo_is_unchanged() {
        let archive = [b"PK\x03\x04", &exif(true).0[..]].concat();
        assert_eq!(filtered(&archive, 10), archive);
    }

    proptest! {
        #[test]
        fn damaged_metadata_changes_nothing_after_it(changes in vec((4..80_usize, any::<u8>()), 0..4), end in 0..=80_usize) {
            let mut data = exif(true).0;
            changes.into_iter().for_each(|(at, byte)| data[at] = byte);
            let (data, picture) = (&data[..end], [1; 4000]);
            let jpeg = [JPEG, &[0, end as u8 + 8], b"Exif\0\0", data, &picture].concat();
            for file in [jpeg, [PNG, &chunk(b"eXIf", data), &picture].concat()] {
                let stored = filtered(&file, 9);
                prop_assert!(stored.len() == file.len() && stored.ends_with(&picture));
            }
        }
    }
}
