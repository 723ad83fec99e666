//! Undoes the compression of a response. The bound counts unpacked bytes, so a small bomb stays cheap.

use std::io::Read;

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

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
pub(super) fn unpack(body: Vec<u8>, encodings: &str, bytes_max: usize) -> Option<Vec<u8>> {
    if encodings.split(',').count() > LAYERS_MAX {
        return None;
    }
    encodings.rsplit(',').try_fold(body, |packed, encoding| {
        let source = packed.as_slice();
        let decoder: Box<dyn Read + '_> = match (encoding.trim(), source) {
            ("gzip" | "x-gzip", _) => Box::new(MultiGzDecoder::new(source)),
            ("deflate", [method, flags, ..]) if is_zlib(*method, *flags) => Box::new(ZlibDecoder::new(source)),
            // Some servers leave out the zlib header.
            ("deflate", _) => Box::new(DeflateDecoder::new(source)),
            ("br", [first, ..]) if first & 0x7f == BROTLI_LARGE_WINDOW => return None,
            ("br", _) => Box::new(brotli_decompressor::Decompressor::new(source, 4096)),
            ("zstd", _) => return unpack_zstd(source, bytes_max),
            // Browsers also ignore unknown names, such as `none` and `utf-8`.
            _ => return Some(packed),
        };
        let mut unpacked = Vec::new();
        // The download may have been cut, so what comes before an error counts.
        let result = decoder.take(bytes_max as u64).read_to_end(&mut unpacked);
        (result.is_ok() || !unpacked.is_empty()).then_some(unpacked)
    })
}

/// The decoder holds back a whole window until its frame ends. So this ends the frame at the bound, or at an error.
fn unpack_zstd(mut source: &[u8], bytes_max: usize) -> Option<Vec<u8>> {
    let mut decoder = FrameDecoder::new();
    decoder.set_max_window_size(ZSTD_WINDOW_MAX);
    decoder.init(&mut source).ok()?;
    let result = decoder.decode_blocks(source, BlockDecodingStrategy::UptoBytes(bytes_max));
    if !result.is_ok_and(|is_finished| is_finished) {
        decoder
            .decode_blocks(ZSTD_END.as_slice(), BlockDecodingStrategy::All)
            .ok()?;
    }
    let mut unpacked = decoder.collect()?;
    unpacked.truncate(bytes_max);
    Some(unpacked)
}

fn is_zlib(method: u8, flags: u8) -> bool {
    method & 0x0f == 8 && u16::from_be_bytes([method, flags]).is_multiple_of(31)
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};

    use super::*;

    fn all(mut reader: impl Read) -> Vec<u8> {
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes).unwrap();
        bytes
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
                unpack(packed.clone(), encodings, 1 << 20).unwrap() == page,
                "{encodings}"
            );
            assert!(
                unpack(packed.clone(), encodings, 5000).unwrap() == page[..5000],
                "{encodings}"
            );
            let cut = unpack(packed[..packed.len() - 9].to_vec(), encodings, 1 << 20).unwrap();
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
        assert_eq!(unpack(zstd(13 << 3), "zstd", 3).unwrap(), b"aaa");
        assert_eq!(unpack(zstd(14 << 3), "zstd", 3), None);
        let brotli = hex::decode("9bd1c62df825c3a8cab2106d1e4b04365848d5b67f9e6f0b").unwrap();
        assert_eq!(unpack(brotli, "br", 20).unwrap(), b"<title>Tea</title>aa");
        assert_eq!(unpack(hex::decode("111e04000254656103").unwrap(), "br", 20), None);
        assert_eq!(unpack(b"<title>".to_vec(), "gzip", 20), None);
        assert_eq!(unpack(b"<title>".to_vec(), "none", 20).unwrap(), b"<title>");
    }
}
