//! Estimates, before decoding, the memory that a decoder allocates besides the pixels. This is needed because the JPEG
//! and WebP decoders ignore their memory limit. Each estimate errs on the high side, even for a crafted file.

use super::{Size, lossless};

/// The bytes per pixel column of a JPEG, for rows of coefficients and upsampled colour.
const JPEG_COLUMN_BYTES: u64 = 512;
/// The prefixes of segments that the decoder copies. It also keeps a small record for each.
const JPEG_COPIED: [&[u8]; 2] = [b"ICC_PROFILE\0", b"http://ns.adobe.com/xmp/extension/"];
const JPEG_RECORD_BYTES: u64 = 128;
/// The size of the five tables of one prefix code group in lossless WebP.
const WEBP_GROUP_BYTES: u64 = 24 << 10;
/// The maximum number of lossless streams to examine. A valid file has only one in the chunks that the decoder reads.
const WEBP_STREAMS_MAX: usize = 2;

/// Estimates the JPEG decoder's memory. For a progressive JPEG, or one with a scan per component, the decoder keeps two
/// bytes per sample until the last scan.
///
/// Every possible marker is examined, so it does not matter how the decoder skips damaged parts.
pub(super) fn of_jpeg(jpeg: &[u8], (width, height): Size) -> u64 {
    let (mut samples, mut components, mut is_progressive) = (0, 0, false);
    let (mut scan_components_min, mut copied) = (u8::MAX, 0);
    let number = |high, low| u32::from(u16::from_be_bytes([high, low]));
    for at in (0..jpeg.len()).filter(|at| jpeg[*at] == 0xff) {
        match jpeg[at + 1..] {
            [kind @ 0xc0..=0xc2, _, _, _, h0, h1, w0, w1, count, ref rest @ ..]
                if (number(w0, w1), number(h0, h1)) == (width, height) =>
            {
                let factors = || rest.chunks_exact(3).take(count.min(4).into()).map(|it| it[1]);
                let across = factors().map(|both| both >> 4).max().unwrap_or(1).max(1);
                let down = factors().map(|both| both & 15).max().unwrap_or(1).max(1);
                let blocks = |side: u32, factor: u8| u64::from(side.div_ceil(8 * u32::from(factor)));
                let blocks_of_unit: u64 = factors().map(|both| u64::from((both >> 4) * (both & 15))).sum();
                samples = samples.max(blocks(width, across) * blocks(height, down) * blocks_of_unit * 64);
                components = components.max(count);
                is_progressive |= kind == 0xc2;
            }
            [0xda, 0, length, count @ 1..=4, ..] if length == 6 + 2 * count => {
                scan_components_min = scan_components_min.min(count);
            }
            [0xe1 | 0xe2, high, low, ref rest @ ..] if JPEG_COPIED.iter().any(|name| rest.starts_with(name)) => {
                copied += u64::from(number(high, low)) + JPEG_RECORD_BYTES;
            }
            _ => {}
        }
    }
    // The number of components in the first scan decides whether the decoder keeps all samples. Other scans in the file
    // can mislead, because phones append a second JPEG with one component, such as a depth map.
    let keeps_samples = is_progressive || first_scan_components(jpeg).unwrap_or(scan_components_min) < components;
    u64::from(keeps_samples) * 2 * samples + u64::from(width) * JPEG_COLUMN_BYTES + copied
}

/// Returns the number of components in the first scan, or `None` if an unusual or malformed segment precedes it.
fn first_scan_components(jpeg: &[u8]) -> Option<u8> {
    let mut rest = jpeg.strip_prefix(&[0xff, 0xd8])?;
    loop {
        match *rest {
            [0xff, 0xda, _, _, count, ..] => return Some(count),
            [
                0xff,
                0xc0..=0xc2 | 0xc4 | 0xdb | 0xdd | 0xe0..=0xef | 0xfe,
                high,
                low,
                ..,
            ] => {
                rest = rest.get(2 + usize::from(u16::from_be_bytes([high, low]))..)?;
            }
            _ => return None,
        }
    }
}

/// Estimates the WebP decoder's memory. Returns `None` if the file is damaged.
pub(super) fn of_webp(webp: &[u8], canvas: Size, has_alpha: bool) -> Option<u64> {
    let top = || chunks(webp.get(12..).unwrap_or_default());
    let is_animated = top()
        .next()
        .is_some_and(|(name, data, _)| name == b"VP8X" && data.first().is_some_and(|flags| flags & 2 != 0));
    // Only the first frame of an animation is decoded. Its chunks follow its offset, size and duration.
    let frame = top().find(|(name, ..)| *name == b"ANMF").map(|(_, data, _)| data);
    let (head, inner) = frame.and_then(|data| data.split_at_checked(16)).unwrap_or_default();
    let side = |at: usize| Some(u32::from_le_bytes([*head.get(at)?, head[at + 1], head[at + 2], 0]) + 1);
    let size = if is_animated { (side(6)?, side(9)?) } else { canvas };

    let (mut bytes, mut streams) = (0, 0);
    for (name, data, length) in top().chain(chunks(inner).take(2)) {
        let mut tables = |stream: &[u8], size| {
            streams += 1;
            let groups = (streams <= WEBP_STREAMS_MAX).then(|| lossless::groups(stream, size))??;
            // Add one byte per pixel for the transforms and the map of prefix code groups. Each is stored as an image
            // with a sixteenth as many pixels.
            Some(groups * WEBP_GROUP_BYTES + pixels(size))
        };
        bytes += match (name, data) {
            // An image without alpha is first decoded into a buffer with alpha.
            (b"VP8L", _) => tables(data.get(5..)?, size)? + u64::from(!has_alpha) * 4 * pixels(size),
            (b"ALPH", [method, stream @ ..]) if method & 3 == 1 => tables(stream, size)? + 5 * pixels(size),
            (b"ALPH", _) => pixels(size),
            // A lossy frame, under any chunk name. It declares its own size, which the decoder checks only after
            // decoding.
            (_, &[_, _, _, 0x9d, 0x01, 0x2a, w0, w1, h0, h1, ..]) => {
                let side = |low, high| u32::from(u16::from_le_bytes([low, high]) & 0x3fff).next_multiple_of(16);
                pixels((side(w0, w1), side(h0, h1))) * 7 / 4 + length.min(data.len()) as u64
            }
            _ => 0,
        };
    }
    Some(bytes + u64::from(is_animated) * 4 * (pixels(size) + pixels(canvas)))
}

/// Yields each chunk's name, all bytes after its header, and its declared length.
fn chunks(mut rest: &[u8]) -> impl Iterator<Item = (&[u8], &[u8], usize)> {
    std::iter::from_fn(move || {
        let (head, data) = rest.split_at_checked(8)?;
        let bytes = u32::from_le_bytes([head[4], head[5], head[6], head[7]]) as usize;
        rest = data.get(bytes.saturating_add(bytes % 2)..).unwrap_or_default();
        Some((&head[..4], data, bytes))
    })
}

pub(super) fn pixels((width, height): Size) -> u64 {
    u64::from(width) * u64::from(height)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pixels of a 50-megapixel photo take 143 of the allowed 160 MiB.
    #[test]
    fn the_photo_of_a_phone_needs_little_beside_its_pixels() {
        let frame = |kind| {
            [
                0xff, kind, 0, 17, 8, 0x17, 0xe8, 0x1f, 0xe0, 3, 1, 0x22, 0, 2, 0x11, 1, 3, 0x11, 1,
            ]
        };
        let cost = |kind| of_jpeg(&[&frame(kind)[..], &[0xff, 0xda, 0, 12, 3]].concat(), (8160, 6120)) >> 20;
        assert_eq!((cost(0xc0), cost(0xc2)), (3, 147));
        let scans = [0xff, 0xda, 0, 12, 3, 0xff, 0xd9, 0xff, 0xd8, 0xff, 0xda, 0, 8, 1];
        let with_depth_map = [&[0xff, 0xd8], &frame(0xc0)[..], &scans].concat();
        assert_eq!(of_jpeg(&with_depth_map, (8160, 6120)) >> 20, 3);
    }
}
