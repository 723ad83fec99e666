//! Undoes the compression of a response. Both the unpacked bytes and the work are bounded, so a bomb stays cheap.

use std::io::{self, Read};

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

use super::budget::{Budget, Source};

pub(super) const ACCEPTED: &str = "gzip, deflate, br, zstd";
/// A proxy may compress a response again. More layers are refused.
const LAYERS_MAX: usize = 2;
/// The largest window that RFC 9659 allows in HTTP.
const ZSTD_WINDOW_MAX: u64 = 8 << 20;
/// An empty last block, and room for a checksum.
const ZSTD_END: [u8; 7] = [1, 0, 0, 0, 0, 0, 0];
/// A stream that begins with these seven bits may have a window of 1 GiB. Those of RFC 7932 have at most 16 MiB.
const BROTLI_LARGE_WINDOW: u8 = 0x11;

/// Returns the first `bytes_max` unpacked bytes. `encodings` is the header `Content-Encoding`, in lower case.
pub(super) fn unpack(body: Vec<u8>, encodings: &str, bytes_max: usize, budget: &mut Budget) -> Option<Vec<u8>> {
    if encodings.split(',').count() > LAYERS_MAX {
        return None;
    }
    encodings.rsplit(',').try_fold(body, |packed, encoding| {
        let decoder: fn(Source<'_>, usize) -> Option<Vec<u8>> = match (encoding.trim(), packed.as_slice()) {
            ("gzip" | "x-gzip", _) => |source, max| beginning(MultiGzDecoder::new(source), max),
            ("deflate", [method, flags, ..]) if is_zlib(*method, *flags) => {
                |source, max| beginning(ZlibDecoder::new(source), max)
            }
            // Some servers leave out the zlib header.
            ("deflate", _) => |source, max| beginning(DeflateDecoder::new(source), max),
            ("br", [first, ..]) if first & 0x7f == BROTLI_LARGE_WINDOW => return None,
            ("br", _) => |source, max| beginning(brotli_decompressor::Decompressor::new(source, 4096), max),
            ("zstd", _) => unpack_zstd,
            // Browsers also ignore unknown names, such as `none` and `utf-8`.
            _ => return Some(packed),
        };
        budget.spend(&packed, |source| decoder(source, bytes_max))
    })
}

fn beginning(decoder: impl Read, bytes_max: usize) -> Option<Vec<u8>> {
    let mut unpacked = Vec::new();
    // The download may have been cut, so what comes before an error counts.
    let result = decoder.take(bytes_max as u64).read_to_end(&mut unpacked);
    (result.is_ok() || !unpacked.is_empty()).then_some(unpacked)
}

/// Reads one frame after the other, up to the bound, an error or the end.
fn unpack_zstd(mut source: Source<'_>, bytes_max: usize) -> Option<Vec<u8>> {
    let mut unpacked = Vec::new();
    while unpacked.len() < bytes_max {
        let mut decoder = FrameDecoder::new();
        decoder.set_max_window_size(ZSTD_WINDOW_MAX);
        match decoder.init(&mut source) {
            Ok(()) => {}
            Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                io::copy(&mut source.by_ref().take(length.into()), &mut io::sink()).ok()?;
                continue;
            }
            Err(_) => break,
        }
        let up_to_bound = BlockDecodingStrategy::UptoBytes(bytes_max - unpacked.len());
        let is_whole = matches!(decoder.decode_blocks(&mut source, up_to_bound), Ok(true));
        if !is_whole {
            // The decoder holds back a whole window until its frame ends.
            decoder
                .decode_blocks(ZSTD_END.as_slice(), BlockDecodingStrategy::All)
                .ok()?;
        }
        unpacked.append(&mut decoder.collect()?);
        if !is_whole {
            break;
        }
    }
    unpacked.truncate(bytes_max);
    (!unpacked.is_empty()).then_some(unpacked)
}

fn is_zlib(method: u8, flags: u8) -> bool {
    method & 0x0f == 8 && u16::from_be_bytes([method, flags]).is_multiple_of(31)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use flate2::Compression;
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn all(mut reader: impl Read) -> Vec<u8> {
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).unwrap();
        bytes
    }

    fn unpacked(body: Vec<u8>, encodings: &str, bytes_max: usize) -> Option<Vec<u8>> {
        unpack(body, encodings, bytes_max, &mut Budget::default())
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        all(GzEncoder::new(bytes, Compression::fast()))
    }

    fn zstd(bytes: &[u8]) -> Vec<u8> {
        compress_to_vec(bytes, CompressionLevel::Fastest)
    }

    const ZSTD_SKIPPABLE: &[u8] = b"\x5a\x2a\x4d\x18\x02\0\0\0no";

    #[test]
    fn all_frames_and_members_are_read() {
        let skipped = ZSTD_SKIPPABLE.to_vec();
        for (encodings, parts) in [
            (
                "gzip",
                [gzip(b""), gzip(b"Tea"), gzip(b""), gzip(b"pot"), b"junk".to_vec()],
            ),
            (
                "zstd",
                [zstd(b""), zstd(b"Tea"), zstd(b""), zstd(b"pot"), b"junk".to_vec()],
            ),
            (
                "zstd",
                [
                    skipped.clone(),
                    zstd(b"Tea"),
                    skipped.clone(),
                    zstd(b"pot"),
                    skipped[..9].to_vec(),
                ],
            ),
        ] {
            assert_eq!(unpacked(parts.concat(), encodings, 20).unwrap(), b"Teapot");
            assert_eq!(unpacked(parts.concat(), encodings, 4).unwrap(), b"Teap");
        }
    }

    #[test]
    fn each_decoder_stops_when_the_budget_is_used_up() {
        // Each stream has some 20 KiB that unpack to nothing, and then the text.
        let padded =
            |start: &[u8], empty: &[u8], end: &[u8]| [start, &empty.repeat(20_000 / empty.len()), end].concat();
        let deflate = padded(b"", &[2, 8, 0x20, 0x80, 0], b"\x01\x03\0\xfc\xffTea");
        for (encodings, packed) in [
            ("deflate, gzip", gzip(&deflate)),
            ("deflate", [b"\x78\x01", deflate.as_slice()].concat()),
            ("deflate", deflate),
            ("gzip", padded(b"", &gzip(b""), &gzip(b"Tea"))),
            ("br", padded(b"\x0c", b"\x06", b"\x10\0\x08Tea\x03")),
            ("zstd", padded(b"\x28\xb5\x2f\xfd\0\0", &[0; 3], b"\x19\0\0Tea")),
            ("zstd", padded(b"", &zstd(b""), &zstd(b"Tea"))),
            ("zstd", padded(b"", ZSTD_SKIPPABLE, &zstd(b"Tea"))),
        ] {
            assert_eq!(
                unpacked(packed.clone(), encodings, 1 << 20).unwrap(),
                b"Tea",
                "{encodings}"
            );
            let mut budget = Budget(Duration::from_millis(10));
            let cut = unpack(packed, encodings, 1 << 20, &mut budget).unwrap_or_default();
            assert!(cut.is_empty() && budget.0.is_zero(), "{encodings}");
        }
    }

    #[test]
    fn a_whole_a_long_and_a_cut_response_give_their_beginning() {
        let page = "<title>Tea</title>".repeat(10_000).into_bytes();
        let (source, level) = (page.as_slice(), Compression::fast());
        let gzip = all(GzEncoder::new(source, level));
        for (encodings, packed) in [
            ("deflate", all(ZlibEncoder::new(source, level))),
            ("deflate", all(DeflateEncoder::new(source, level))),
            ("zstd", compress_to_vec(source, CompressionLevel::Fastest)),
            ("gzip, deflate", all(ZlibEncoder::new(gzip.as_slice(), level))),
            ("gzip", gzip),
        ] {
            assert!(
                unpacked(packed.clone(), encodings, 1 << 20).unwrap() == page,
                "{encodings}"
            );
            assert!(
                unpacked(packed.clone(), encodings, 5000).unwrap() == page[..5000],
                "{encodings}"
            );
            let cut = unpacked(packed[..packed.len() - 9].to_vec(), encodings, 1 << 20).unwrap();
            assert!(cut.len() > 5000 && page.starts_with(&cut), "{encodings}");
        }
    }

    #[test]
    fn a_bomb_is_cut_and_a_huge_window_is_refused() {
        // Each block of four bytes stands for 128 KiB, and all of them for 12 GiB.
        let zstd = |window: u8| {
            [
                vec![0x28, 0xb5, 0x2f, 0xfd, 0, window],
                [2, 0, 0x10, b'a'].repeat(100_000),
            ]
            .concat()
        };
        assert_eq!(unpacked(zstd(13 << 3), "zstd", 3).unwrap(), b"aaa");
        assert_eq!(unpacked(zstd(14 << 3), "zstd", 3), None);
        let brotli = hex::decode("9bd1c62df825c3a8cab2106d1e4b04365848d5b67f9e6f0b").unwrap();
        assert_eq!(unpacked(brotli, "br", 20).unwrap(), b"<title>Tea</title>aa");
        assert_eq!(unpacked(hex::decode("111e04000254656103").unwrap(), "br", 20), None);
        assert_eq!(unpacked(b"<title>".to_vec(), "gzip", 20), None);
        assert_eq!(unpacked(b"<title>".to_vec(), "none", 20).unwrap(), b"<title>");
    }
}
