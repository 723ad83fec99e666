//! Smaller pictures, made when they are asked for and kept in memory. A small file may hold a huge picture, so every step
//! has a bound.

mod cost;
mod lossless;

use std::io::Cursor;
use std::num::NonZero;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder, ImageError, ImageFormat, ImageReader, ImageResult};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use quorate_state_machine::files::File;
use quorate_state_machine::{Code, FileId};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::shares::Share;
use crate::file_store::FileStore;
use crate::problem::{Kind, Problem};

/// The longest side that is made.
pub(crate) const SIDE_MAX: u32 = 2048;
/// Of the original: its file, its pixels (a phone's 50 megapixels fit), and their memory with what the decoder needs.
/// More is 422. The smaller picture takes the place of the file.
const FILE_BYTES_MAX: u64 = 32 << 20;
const PIXELS_MAX: u64 = 52_000_000;
const DECODED_BYTES_MAX: u64 = 160 << 20;
/// What the decoder of PNG may take for a row, and for profiles and texts, which are compressed.
const PNG_EXTRA_BYTES_MAX: u64 = 8 << 20;
/// What a decoder may take only to tell a picture's size.
const HEADER_BYTES_MAX: u64 = 4 << 20;
/// Pictures at work: one for each four cores, and at most so many. Others wait, each with a place among the downloads.
const AT_ONCE_MAX: usize = 4;
/// To wait for a turn, fetch the original and make it smaller; then 429. A decoder cannot be interrupted: it keeps its turn
/// until it ends, and its result is there for the next request.
const TIME_MAX: Duration = Duration::from_secs(20);
/// The least used go.
const KEPT_BYTES_MAX: u64 = 32 << 20;

const TOO_LARGE: &str = "the picture is too large to be made smaller";
const DAMAGED: &str = "the picture is damaged, or of a kind that cannot be made smaller";

/// Width and height.
pub(crate) type Size = (u32, u32);
/// Refusals are kept too: they may have cost as much.
type Made = Result<Smaller, &'static str>;

#[derive(Clone)]
pub(crate) struct Smaller {
    pub(crate) bytes: Bytes,
    pub(crate) media_type: &'static str,
}

pub(crate) struct Pictures {
    turns: Arc<Semaphore>,
    kept: Arc<Cache<(FileId, Size), Made, ByBytes>>,
}

#[derive(Clone)]
struct ByBytes;

impl Weighter<(FileId, Size), Made> for ByBytes {
    fn weight(&self, _: &(FileId, Size), made: &Made) -> u64 {
        256 + made.as_ref().map_or(0, |smaller| smaller.bytes.len() as u64)
    }
}

impl Pictures {
    pub(super) fn new() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self {
            turns: Arc::new(Semaphore::new((cores / 4).clamp(1, AT_ONCE_MAX))),
            kept: Arc::new(Cache::with_weighter(128, KEPT_BYTES_MAX, ByBytes)),
        }
    }

    /// None: the original fits.
    pub(crate) async fn smaller(
        &self,
        store: &dyn FileStore,
        file: &File,
        frame: Size,
        share: &Share,
    ) -> Result<Option<Smaller>, Problem> {
        let invalid = |why: &str| Problem::new(Kind::Refused(Code::Invalid), why);
        let format =
            format_of(&file.media_type).ok_or_else(|| invalid("only JPEG, PNG, WebP and GIF are made smaller"))?;
        if file.pixels.is_some_and(|size| fits(size, frame)) {
            return Ok(None);
        }
        if file.content.bytes > FILE_BYTES_MAX || file.pixels.is_some_and(is_huge) {
            return Err(invalid(TOO_LARGE));
        }
        let made = match self.kept.get(&(file.id, frame)) {
            Some(made) => made,
            None => timeout(TIME_MAX, self.make(store, file, format, frame, share))
                .await
                .map_err(|_| Problem::new(Kind::Overloaded, "the smaller picture was not ready in time"))??,
        };
        made.map(Some).map_err(invalid)
    }

    async fn make(
        &self,
        store: &dyn FileStore,
        file: &File,
        format: ImageFormat,
        frame: Size,
        share: &Share,
    ) -> Result<Made, Problem> {
        let _first_of_the_user = share.line.lock().await;
        let turn = Arc::clone(&self.turns)
            .acquire_owned()
            .await
            .expect("it is never closed");
        let (kept, key) = (Arc::clone(&self.kept), (file.id, frame));
        // A whole room asks for a new picture at once.
        if let Some(made) = kept.get(&key) {
            return Ok(made);
        }
        let pieces = store.get(file.content, 0..file.content.bytes).await;
        let mut pieces = pieces.map_err(|error| Problem::from_replica(error, true, ""))?;
        let unread = |error| Problem::new(Kind::NotReady, format!("failed to read the picture: {error}"));
        let mut original = Vec::with_capacity(file.content.bytes as usize);
        while let Some(piece) = pieces.try_next().await.map_err(unread)? {
            original.extend_from_slice(&piece);
        }
        let work = tokio::task::spawn_blocking(move || {
            let made = shrink(original, format, frame);
            kept.insert(key, made.clone());
            drop(turn);
            made
        });
        Ok(work.await.unwrap_or(Err(DAMAGED)))
    }
}

/// As it is shown, if the beginning of the file tells.
pub(crate) fn size_of(head: &[u8], media_type: &str) -> Option<Size> {
    let format = format_of(media_type)?;
    // The decoder of an extended WebP wants to see the end of the file.
    if format == ImageFormat::WebP && head.get(12..16)? == b"VP8X" {
        let side = |bytes: &[u8]| u32::from_le_bytes([bytes[0], bytes[1], bytes[2], 0]) + 1;
        return Some((side(head.get(24..27)?), side(head.get(27..30)?)));
    }
    let (decoder, orientation) = open(Bytes::copy_from_slice(head), format, HEADER_BYTES_MAX).ok()?;
    Some(turned(decoder.dimensions(), orientation))
}

/// Of an animation, the first frame. Nothing but the pixels is taken over.
fn shrink(original: Vec<u8>, format: ImageFormat, frame: Size) -> Made {
    let opening_bytes_max = match format {
        ImageFormat::Png => PNG_EXTRA_BYTES_MAX,
        _ => DECODED_BYTES_MAX,
    };
    // The decoder of JPEG makes a copy of the file, so no other one must stay.
    let original = Bytes::from(original);
    let (mut decoder, orientation) = open(original.clone(), format, opening_bytes_max).map_err(why_not)?;
    let size = decoder.dimensions();
    if is_huge(size) {
        return Err(TOO_LARGE);
    }
    let needed = decoder.total_bytes() + extra_bytes(&original, format, &decoder).ok_or(DAMAGED)?;
    let left = DECODED_BYTES_MAX.checked_sub(needed).ok_or(TOO_LARGE)?;
    drop(original);
    if format == ImageFormat::Gif {
        // A frame may have another size than the picture. It then takes a buffer of its own, and a quarter more for indexes.
        decoder.set_limits(limits(left / 5 * 4)).map_err(why_not)?;
    }
    let mut picture = DynamicImage::from_decoder(decoder).map_err(why_not)?;
    // Turned afterwards, when it is small.
    let frame = turned(frame, orientation);
    if !fits(size, frame) {
        picture = picture.thumbnail(frame.0, frame.1);
    }
    picture.apply_orientation(orientation);
    let format = match format == ImageFormat::Png || picture.color().has_alpha() {
        true => ImageFormat::Png,
        false => ImageFormat::Jpeg,
    };
    let mut out = Cursor::new(Vec::new());
    picture.write_to(&mut out, format).map_err(|_| DAMAGED)?;
    Ok(Smaller {
        bytes: out.into_inner().into_boxed_slice().into(),
        media_type: format.to_mime_type(),
    })
}

/// What the decoder needs beside the pixels. None if the file is damaged.
fn extra_bytes(original: &[u8], format: ImageFormat, decoder: &impl ImageDecoder) -> Option<u64> {
    let size = decoder.dimensions();
    // A JPEG without a height says it only behind its pixels.
    let row_bytes = decoder.total_bytes().checked_div(size.1.into())?;
    match format {
        ImageFormat::Jpeg => Some(cost::of_jpeg(original, size)),
        ImageFormat::WebP => cost::of_webp(original, size, decoder.color_type().has_alpha()),
        // Rows as they are inflated, unfiltered and expanded.
        ImageFormat::Png => Some(8 * row_bytes + PNG_EXTRA_BYTES_MAX),
        // An index for each pixel.
        _ => Some(cost::pixels(size)),
    }
}

fn why_not(error: ImageError) -> &'static str {
    match error {
        ImageError::Limits(_) => TOO_LARGE,
        _ => DAMAGED,
    }
}

fn limits(memory_bytes_max: u64) -> image::Limits {
    let mut limits = image::Limits::default();
    limits.max_alloc = Some(memory_bytes_max);
    limits
}

fn open(bytes: Bytes, format: ImageFormat, memory_bytes_max: u64) -> ImageResult<(impl ImageDecoder, Orientation)> {
    let mut reader = ImageReader::with_format(Cursor::new(bytes), format);
    reader.limits(limits(memory_bytes_max));
    let mut decoder = reader.into_decoder()?;
    // The decoder of WebP would allocate for EXIF whatever the file claims.
    let orientation = (format == ImageFormat::Jpeg)
        .then(|| decoder.orientation().ok())
        .flatten();
    Ok((decoder, orientation.unwrap_or(Orientation::NoTransforms)))
}

fn format_of(media_type: &str) -> Option<ImageFormat> {
    use ImageFormat::{Gif, Jpeg, Png, WebP};
    [Jpeg, Png, WebP, Gif]
        .into_iter()
        .find(|format| format.to_mime_type() == media_type)
}

fn turned((width, height): Size, orientation: Orientation) -> Size {
    use Orientation::{Rotate90, Rotate90FlipH, Rotate270, Rotate270FlipH};
    match orientation {
        Rotate90 | Rotate270 | Rotate90FlipH | Rotate270FlipH => (height, width),
        _ => (width, height),
    }
}

fn fits(size: Size, frame: Size) -> bool {
    size.0 <= frame.0 && size.1 <= frame.1
}

fn is_huge(size: Size) -> bool {
    cost::pixels(size) > PIXELS_MAX
}
