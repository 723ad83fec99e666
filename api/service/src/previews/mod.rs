//! Previews of links. [`Fetcher`] makes one for any protocol, and [`leader`] adds them to new messages.

mod budget;
mod cookies;
mod html;
pub mod leader;
mod refresh;
pub mod requested;
mod summary;
#[cfg(test)]
mod tests;
mod unpack;
mod visit;
mod written;

use std::io::Cursor;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use image::{DynamicImage, ImageFormat, Rgba, RgbaImage, imageops};
use ipnet::IpNet;
use quick_cache::sync::Cache;
use quorate_state_machine::UserId;
use quorate_state_machine::chat::previews::LinkPreview;
use reqwest::Url;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};

use self::html::{Page, Worth};
use self::summary::Summary;
use self::visit::{Download, Visit, Wanted};
use crate::admission::background;
use crate::config::Limits;
use crate::files::thumbnails;
use crate::outgoing::{Outgoing, Proxy};

/// The time limit for a page with its redirects and oEmbed data. Its picture, and the wait for a permit, each have the same limit.
const TIME_MAX: Duration = Duration::from_secs(10);
/// The rest of a page is not read. The pages that redirect to it count too.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// Longer oEmbed data is ignored.
const OEMBED_BYTES_MAX: usize = 128 << 10;
/// A picture is left out if its download, or the stored copy, is larger.
const PICTURE_BYTES_MAX: usize = 4 << 20;
const JPEG_BYTES_MAX: usize = 32 << 10;
const PICTURE_FRAME: thumbnails::Size = (240, 240);
/// Further fetches wait. One user's share is smaller, so that slow sites of one user do not hold up the others.
const AT_ONCE_MAX: usize = 32;
/// A user's further links in a minute get no preview.
const USER_PER_MINUTE_MAX: u32 = 10;
/// The number of counters of users. The least used one is forgotten.
const COUNTERS_MAX: usize = 50_000;

pub struct Fetcher {
    outgoing: Outgoing,
    permits: Semaphore,
    /// One page and one picture are decoded at a time, so that a costly picture holds up no page.
    pages: Arc<Semaphore>,
    pictures: Arc<Semaphore>,
    started: Instant,
    /// By user and minute.
    counters: Cache<(UserId, u64), Arc<AtomicU32>>,
    requested: requested::Recent,
}

impl Fetcher {
    /// Creates a fetcher that reaches only public addresses and the `allowed` networks.
    pub(crate) fn new(allowed: &[IpNet], mut proxy: Option<Proxy>) -> Self {
        // A proxy that resolves a name could get another address than the node has checked.
        if let Some(proxy) = &mut proxy {
            proxy.resolves_names = false;
        }
        Self {
            // One site gets a 32nd of these connections. That must be more than one user's links of a minute.
            outgoing: Outgoing::new(allowed, proxy, &Limits::for_connections(16 * AT_ONCE_MAX)),
            permits: Semaphore::new(AT_ONCE_MAX),
            pages: Arc::new(Semaphore::new(1)),
            pictures: Arc::new(Semaphore::new(1)),
            started: Instant::now(),
            counters: Cache::new(COUNTERS_MAX),
            requested: Cache::new(requested::RECENT_MAX),
        }
    }

    /// Counts a fetch, and returns whether it is within the user's rate. Call it before [`Self::fetch`].
    pub fn admit(&self, user: UserId) -> bool {
        let key = (user, self.started.elapsed().as_secs() / 60);
        let counter = self.counters.get_or_insert_with(&key, || Ok::<_, ()>(Arc::default()));
        counter.is_ok_and(|counter| counter.fetch_add(1, Ordering::Relaxed) < USER_PER_MINUTE_MAX)
    }

    /// Makes a preview. The error is for the operator: it would tell a user which private names exist.
    pub async fn fetch(&self, link: &str) -> Result<LinkPreview, String> {
        let _permit = timeout(TIME_MAX, self.permits.acquire())
            .await
            .map_err(|_| "too many fetches")?;
        let url = Url::parse(link).map_err(|_| "not a URL")?;
        let mut visit = Visit::new(&self.outgoing);
        let page = Box::pin(self.summarize(&mut visit, url)).await?;
        let title = page.title.ok_or("the page has no title")?;
        let jpeg = match page.picture {
            Some(url) => timeout(TIME_MAX, Box::pin(self.picture(visit.for_picture(), url)))
                .await
                .ok()
                .flatten(),
            None => None,
        };
        Ok(LinkPreview {
            url: link.to_owned(),
            title,
            description: page.description,
            site: page.site,
            jpeg,
        })
    }

    /// Prefers the page's card to its oEmbed data, and that to its title, which may be the same for a whole site.
    async fn summarize(&self, visit: &mut Visit<'_>, url: Url) -> Result<Summary, String> {
        let deadline = Instant::now() + TIME_MAX;
        let page = self.best_page(visit, url, deadline).await?;
        let is_complete = page.card.title.is_some() && page.card.picture.is_some();
        let oembed = match page.oembed.filter(|_| !is_complete) {
            Some(url) => timeout_at(deadline, self.oembed(visit, url)).await.ok().flatten(),
            None => None,
        };
        let (oembed, author) = oembed.unwrap_or_default();
        Ok(page.card.or(oembed).or(page.plain).or(author))
    }

    /// Follows the redirects in pages. One may fail or lead to a login, so this returns the last of the best pages.
    async fn best_page(&self, visit: &mut Visit<'_>, mut url: Url, deadline: Instant) -> Result<Page, String> {
        let (mut bytes_left, mut best) = (PAGE_BYTES_MAX, Page::default());
        let why = loop {
            let mut page = match timeout_at(deadline, self.page(visit, url, &mut bytes_left)).await {
                Ok(Ok(page)) => page,
                Ok(Err(why)) => break why,
                Err(_) => break "the site is too slow".to_owned(),
            };
            let next = page.refresh.take();
            if page.worth() >= best.worth() {
                best = page;
            }
            let Some(next) = next else {
                return Ok(best);
            };
            url = next;
            if let Err(why) = visit.count_redirect() {
                break why;
            }
        };
        (best.worth() > Worth::Nothing).then_some(best).ok_or(why)
    }

    async fn page(&self, visit: &mut Visit<'_>, url: Url, bytes_left: &mut usize) -> Result<Page, String> {
        let wanted = Wanted {
            accept: "text/html, */*;q=0.5",
            bytes_max: *bytes_left,
            decoders: &self.pages,
        };
        let download = visit.download(url, wanted).await?;
        *bytes_left = bytes_left.saturating_sub(download.body.len());
        let page = decode(&self.pages, move || page_of(download)).await;
        page.flatten().ok_or_else(|| "neither a page nor a picture".to_owned())
    }

    async fn oembed(&self, visit: &mut Visit<'_>, url: Url) -> Option<(Summary, Summary)> {
        let wanted = Wanted {
            accept: "application/json",
            bytes_max: OEMBED_BYTES_MAX,
            decoders: &self.pages,
        };
        let Download { url, body, .. } = visit.download(url, wanted).await.ok()?;
        decode(&self.pages, move || Summary::of_oembed(&body, &url)).await?
    }

    async fn picture(&self, mut visit: Visit<'_>, url: Url) -> Option<Vec<u8>> {
        let wanted = Wanted {
            accept: "image/jpeg, image/png, image/webp, image/gif",
            bytes_max: PICTURE_BYTES_MAX + 1,
            decoders: &self.pictures,
        };
        let body = visit.download(url, wanted).await.ok()?.body;
        if body.len() > PICTURE_BYTES_MAX {
            return None;
        }
        decode(&self.pictures, move || small_jpeg(body)).await?
    }
}

/// Returns `None` unless the response is a page, a picture or a redirect.
fn page_of(download: Download) -> Option<Page> {
    let Download { url, content_type, .. } = &download;
    // A page that only reloads itself is no redirect.
    let leads_on = |to: &Url| to != url || download.has_new_cookies;
    let in_header = download.refresh.as_ref().and_then(|it| refresh::target(it, url, url));
    let in_header = in_header.filter(leads_on);
    let mut page = Page::default();
    if content_type.starts_with("image/") {
        page.plain = Summary::of_picture(url.clone());
    } else if content_type.contains("html") {
        page = Page::read(&download.body, content_type, url);
    } else if in_header.is_none() {
        return None;
    }
    page.refresh = in_header.or(page.refresh.filter(leads_on));
    Some(page)
}

async fn decode<T: Send + 'static>(permits: &Arc<Semaphore>, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let permit = Arc::clone(permits).acquire_owned().await;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        background::run(work)
    });
    task.await.ok()
}

/// Encodes the picture anew, on white. So readers get none of the site's bytes.
fn small_jpeg(original: Vec<u8>) -> Option<Vec<u8>> {
    let format = image::guess_format(&original).ok()?;
    let small = thumbnails::shrink(original, format, thumbnails::Frame::around(PICTURE_FRAME)).ok()?;
    let small = image::load_from_memory(&small.bytes).ok()?.into_rgba8();
    let mut flat = RgbaImage::from_pixel(small.width(), small.height(), Rgba([255; 4]));
    imageops::overlay(&mut flat, &small, 0, 0);
    let mut out = Cursor::new(Vec::new());
    DynamicImage::ImageRgba8(flat)
        .into_rgb8()
        .write_to(&mut out, ImageFormat::Jpeg)
        .ok()?;
    let jpeg = out.into_inner();
    (jpeg.len() <= JPEG_BYTES_MAX).then_some(jpeg)
}
