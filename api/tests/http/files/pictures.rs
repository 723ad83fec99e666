//! Tests resizing pictures.

use std::io::Cursor;

use image::{DynamicImage, ImageFormat, Rgb, RgbImage};
use serde_json::json;

use super::upload;
use crate::harness::Node;

/// Returns a picture of 80 by 40 pixels, white on the left and black on the right.
fn picture(format: ImageFormat) -> Vec<u8> {
    let pixels = RgbImage::from_fn(80, 40, |x, _| Rgb([if x < 40 { 255 } else { 0 }; 3]));
    let mut out = Cursor::new(Vec::new());
    DynamicImage::from(pixels).write_to(&mut out, format).unwrap();
    out.into_inner()
}

async fn smaller(node: &Node, path: &str, query: &str) -> RgbImage {
    let reply = node.get(&format!("{path}?{query}")).await.expect(200);
    let format = image::guess_format(&reply.body).unwrap();
    assert_eq!(reply.header("content-type"), format.to_mime_type());
    image::load_from_memory(&reply.body).unwrap().into_rgb8()
}

#[tokio::test]
async fn each_format_is_resized_once_and_never_enlarged() {
    for format in [ImageFormat::Jpeg, ImageFormat::Png, ImageFormat::WebP, ImageFormat::Gif] {
        let node = Node::with_fixtures().await;
        let (path, file) = upload(&node, picture(format)).await;
        assert_eq!(
            json!([file["type"], file["width"], file["height"]]),
            json!([format.to_mime_type(), 80, 40])
        );
        for (query, size) in [
            ("width=20", (20, 10)),
            ("width=20", (20, 10)),
            ("width=20&height=4", (8, 4)),
        ] {
            assert_eq!(smaller(&node, &path, query).await.dimensions(), size);
        }
        assert_eq!(node.replica.files.requested_ranges.lock().unwrap().len(), 2);
        assert_eq!(node.get(&format!("{path}?width=500")).await.body, picture(format));
    }
}

#[tokio::test]
async fn a_photo_is_rotated_by_its_exif_orientation() {
    let node = Node::with_fixtures().await;
    let jpeg = picture(ImageFormat::Jpeg);
    let quarter_turn = b"\xff\xe1\0\x22Exif\0\0MM\0\x2a\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0";
    let (path, file) = upload(&node, [&jpeg[..2], quarter_turn, &jpeg[2..]].concat()).await;
    assert_eq!(json!([file["width"], file["height"]]), json!([40, 80]));
    let small = smaller(&node, &path, "width=10").await;
    assert_eq!(small.dimensions(), (10, 20));
    assert!(small[(8, 1)][0] > 200 && small[(1, 18)][0] < 50);
}

#[tokio::test]
async fn huge_and_damaged_pictures_are_only_served_as_they_are() {
    let node = Node::with_fixtures().await;
    let mut huge = picture(ImageFormat::Gif);
    huge[6..10].fill(0x7f);
    let huge_inside =
        b"RIFF\x28\0\0\0WEBPVP8X\x0a\0\0\0\0\0\0\0\x63\0\0\x63\0\0VP8 \x0a\0\0\0\0\0\0\x9d\x01\x2a\xff\x3f\xff\x3f";
    let cut = picture(ImageFormat::Png)[..60].to_vec();
    for (bytes, why) in [
        (huge, "too large"),
        (huge_inside.to_vec(), "too large"),
        (cut, "damaged"),
    ] {
        let (path, _) = upload(&node, bytes).await;
        let problem = node.get(&format!("{path}?width=10")).await.problem(422, "invalid");
        assert!(problem["detail"].as_str().unwrap().contains(why), "{problem}");
        node.get(&path).await.expect(200);
    }
}

/// Returns the start of a JPEG of 6,000 by 8,000 pixels with three full-resolution components, up to its first scan.
fn large_jpeg(frame_marker: u8, scan: &[u8]) -> Vec<u8> {
    let mut jpeg = picture(ImageFormat::Jpeg);
    let find = |jpeg: &[u8], marker| jpeg.windows(2).position(|pair| pair == [0xff, marker]).unwrap();
    let frame = find(&jpeg, 0xc0);
    jpeg[frame + 1] = frame_marker;
    jpeg[frame + 5..frame + 9].copy_from_slice(&[0x17, 0x70, 0x1f, 0x40]);
    jpeg.truncate(find(&jpeg, 0xda) + 2);
    [&jpeg, scan, &[0; 64]].concat()
}

/// Returns a single-colour lossless WebP without alpha. All its blocks use the prefix code group number `group`.
fn lossless_webp(side: u32, group: u32) -> Vec<u8> {
    let only = |symbol| [(1, 1), (0, 1), (1, 1), (symbol, 8)];
    let mut fields = vec![(0x2f, 8), (side - 1, 14), (side - 1, 14), (0, 4)];
    // These bits declare no transform and no colour cache. They then declare the map from blocks to prefix code groups,
    // with the largest block size and no colour cache of its own.
    fields.extend([(0, 2), (1, 1), (7, 3), (0, 1)]);
    fields.extend([group & 0xff, group >> 8, 0, 0, 0].into_iter().flat_map(only));
    fields.extend((0..5 * (group + 1)).flat_map(|_| only(0)));
    let bits_of = |(value, count): (u32, u32)| (0..count).map(move |shift| (value >> shift & 1) as u8);
    let bits: Vec<u8> = fields.into_iter().flat_map(bits_of).collect();
    let byte_of = |bits: &[u8]| bits.iter().rfold(0, |byte, bit| byte << 1 | bit);
    let mut stream: Vec<u8> = bits.chunks(8).map(byte_of).collect();
    stream.resize(stream.len().next_multiple_of(2) + 16, 0);
    let length = |more: usize| ((stream.len() + more) as u32).to_le_bytes();
    [b"RIFF", &length(12)[..], b"WEBPVP8L", &length(0), &stream].concat()
}

/// Each picture's pixels fit the memory limit, but not together with the decoder's working memory.
#[tokio::test]
async fn a_picture_is_refused_for_the_memory_of_its_decoder() {
    let node = Node::with_fixtures().await;
    let (path, _) = upload(&node, lossless_webp(64, 300)).await;
    assert_eq!(smaller(&node, &path, "width=8").await.dimensions(), (8, 8));
    for (what, bytes) in [
        (
            "progressive",
            large_jpeg(0xc2, &[0, 12, 3, 1, 0, 2, 0x11, 3, 0x11, 0, 0, 0]),
        ),
        (
            "a scan for each component",
            large_jpeg(0xc0, &[0, 8, 1, 1, 0, 0, 63, 0]),
        ),
        ("decoded with alpha first", lossless_webp(6000, 0)),
        ("many prefix codes", lossless_webp(64, 9000)),
    ] {
        let (path, _) = upload(&node, bytes).await;
        let problem = node.get(&format!("{path}?width=8")).await.problem(422, "invalid");
        assert!(
            problem["detail"].as_str().unwrap().contains("too large"),
            "{what}: {problem}"
        );
    }
}
