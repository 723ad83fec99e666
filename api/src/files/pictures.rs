//! Smaller pictures, made when they are asked for and kept in memory. A small file may hold a huge picture, so every step
//! has a bound.

use std::io::Cursor;
use std::num::NonZero;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt;
use image::metadata::Orientation;
use image::{DynamicImage, ImageDecoder, ImageFormat, ImageReader, ImageResult};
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
/// Of the original: its file, its pixels (a phone's 50 megapixels fit), and their memory. More is 422.
const FILE_BYTES_MAX: u64 = 32 << 20;
const PIXELS_MAX: u64 = 52_000_000;
const DECODED_BYTES_MAX: u64 = 160 << 20;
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
            let made = shrink(&original, format, frame);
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
    let (decoder, orientation) = open(head, format, HEADER_BYTES_MAX).ok()?;
    Some(turned(decoder.dimensions(), orientation))
}

/// Of an animation, the first frame. Nothing but the pixels is taken over.
fn shrink(original: &[u8], format: ImageFormat, frame: Size) -> Made {
    let (decoder, orientation) = open(original, format, DECODED_BYTES_MAX).map_err(|_| DAMAGED)?;
    let size = decoder.dimensions();
    let hides_more = format == ImageFormat::WebP && has_huge_frame(original);
    if is_huge(size) || hides_more || decoder.total_bytes() > DECODED_BYTES_MAX {
        return Err(TOO_LARGE);
    }
    let mut picture = DynamicImage::from_decoder(decoder).map_err(|_| DAMAGED)?;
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

fn open(bytes: &[u8], format: ImageFormat, memory_bytes_max: u64) -> ImageResult<(impl ImageDecoder, Orientation)> {
    let mut limits = image::Limits::default();
    limits.max_alloc = Some(memory_bytes_max);
    let mut reader = ImageReader::with_format(Cursor::new(bytes), format);
    reader.limits(limits);
    let mut decoder = reader.into_decoder()?;
    // The decoder of WebP would allocate for EXIF whatever the file claims.
    let orientation = (format == ImageFormat::Jpeg)
        .then(|| decoder.orientation().ok())
        .flatten();
    Ok((decoder, orientation.unwrap_or(Orientation::NoTransforms)))
}

/// A lossy frame of WebP has a size of its own, which the decoder compares with the picture's only after all the work.
fn has_huge_frame(webp: &[u8]) -> bool {
    let mut rest = webp.get(12..).unwrap_or_default();
    while let Some((&[name @ .., a, b, c, d], data)) = rest.split_first_chunk::<8>() {
        let side = |low, high| u32::from(u16::from_le_bytes([low, high]) & 0x3fff);
        if let [_, _, _, 0x9d, 0x01, 0x2a, w0, w1, h0, h1, ..] = *data
            && is_huge((side(w0, w1), side(h0, h1)))
        {
            return true;
        }
        // A frame of an animation has chunks inside, behind its place and time.
        let bytes = if &name == b"ANMF" {
            16
        } else {
            u32::from_le_bytes([a, b, c, d]) as usize
        };
        rest = data.get(bytes.saturating_add(bytes % 2)..).unwrap_or_default();
    }
    false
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

fn is_huge((width, height): Size) -> bool {
    u64::from(width) * u64::from(height) > PIXELS_MAX
}
