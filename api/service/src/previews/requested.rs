//! Previews that a reader asks for, as Matrix clients do.

use bytes::Bytes;
use futures::StreamExt;
use quick_cache::sync::Cache;
use quorate_state_machine::chat::files::File;
use quorate_state_machine::chat::previews::{LINK_BYTES_MAX, LinkPreview};
use quorate_state_machine::matrix::TextPlace;
use quorate_state_machine::{Code, Conditions, UserId};

use crate::Service;
use crate::checks::fetch_preview;
use crate::context::Context;
use crate::dispatch::WriteTerms;
use crate::error::{Error, Kind};
use crate::files::upload;

/// The number of previews that a node remembers. The least used one is forgotten.
pub(super) const RECENT_MAX: usize = 2000;

/// A preview and its picture. That is a file of the reader to which nothing refers, so it is removed after a day.
pub type Requested = (LinkPreview, Option<File>);
/// By reader, link and hour. Readers share nothing, or a quick answer would tell what others have read.
pub(super) type Recent = Cache<(UserId, String, u64), Requested>;

/// Returns `None` if the link gets no preview, for whatever reason. `context` must act as `user`.
pub async fn get(
    service: &Service,
    context: Context<'_>,
    user: UserId,
    link: &str,
) -> Result<Option<Requested>, Error> {
    if link.len() > LINK_BYTES_MAX {
        return Err(Error::bad_request("the link is too long"));
    }
    let fetcher = &service.previews;
    let key = (user, link.to_owned(), fetcher.started.elapsed().as_secs() / 3600);
    if let Some(known) = fetcher.requested.get(&key) {
        return Ok(Some(known));
    }
    if !fetcher.admit(user) {
        let error = Error::new(Kind::Refused(Code::RateLimited), "you have asked for too many previews");
        return Err(error.with_retry_after_s(60));
    }
    // The reader has not written the link, so a check must not hold its words against them.
    let fetched = Box::pin(fetch_preview(service, link, TextPlace::Anonymous)).await;
    let Ok(mut preview) = fetched.inspect_err(|why| tracing::debug!(%why, "a link gets no preview")) else {
        return Ok(None);
    };
    let picture = match preview.jpeg.take() {
        Some(jpeg) => Box::pin(store(service, context, jpeg)).await.ok(),
        None => None,
    };
    fetcher.requested.insert(key, (preview.clone(), picture.clone()));
    Ok(Some((preview, picture)))
}

async fn store(service: &Service, mut context: Context<'_>, jpeg: Vec<u8>) -> Result<File, Error> {
    // The site may have used up the request's time.
    context.deadline = std::time::Instant::now() + service.limits.request_timeout;
    let bytes = jpeg.len() as u64;
    let body = futures::stream::iter([std::io::Result::Ok(Bytes::from(jpeg))]).boxed();
    let received = upload::receive(service, &context, bytes, None, body).await?;
    let terms = WriteTerms {
        conditions: Conditions::default(),
        idempotency: None,
        redirect: false,
    };
    Ok(upload::record(service, &context, terms, received, None).await?.result)
}
