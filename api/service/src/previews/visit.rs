//! The requests for one preview. Each goes through `Outgoing`, which checks its address.

use std::sync::Arc;

use http::{HeaderMap, HeaderName, HeaderValue, header};
use jiff::Timestamp;
use reqwest::Url;
use tokio::sync::Semaphore;

use super::budget::Budget;
use super::cookies::Jar;
use super::{decode, unpack};
use crate::outgoing::{Outgoing, SendError};

/// For a page with its oEmbed data, and again for its picture. Redirects of all kinds count.
const REDIRECTS_MAX: usize = 5;

pub(super) struct Visit<'a> {
    outgoing: &'a Outgoing,
    jar: Jar,
    redirects: usize,
    budget: Budget,
}

/// What a request asks for.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    pub(super) accept: &'static str,
    /// The rest of the body is not read. This bounds it both packed and unpacked.
    pub(super) bytes_max: usize,
    /// The permits for unpacking it.
    pub(super) decoders: &'a Arc<Semaphore>,
}

pub(super) struct Download {
    /// The URL after all redirects.
    pub(super) url: Url,
    /// In lower case.
    pub(super) content_type: String,
    /// The header `Refresh`.
    pub(super) refresh: Option<String>,
    /// Whether the response has changed the cookies, so that its URL may now give another one.
    pub(super) has_new_cookies: bool,
    pub(super) body: Vec<u8>,
}

impl<'a> Visit<'a> {
    pub(super) fn new(outgoing: &'a Outgoing) -> Self {
        Self {
            outgoing,
            jar: Jar::default(),
            redirects: 0,
            budget: Budget::default(),
        }
    }

    /// Keeps the cookies, and counts redirects and work anew.
    pub(super) fn for_picture(self) -> Self {
        Self {
            jar: self.jar,
            ..Self::new(self.outgoing)
        }
    }

    pub(super) fn count_redirect(&mut self) -> Result<(), String> {
        self.redirects += 1;
        match self.redirects <= REDIRECTS_MAX {
            true => Ok(()),
            false => Err("too many redirects".to_owned()),
        }
    }

    /// Follows the redirects that have the header `Location`.
    pub(super) async fn download(&mut self, mut url: Url, wanted: Wanted<'_>) -> Result<Download, String> {
        loop {
            url.set_fragment(None);
            let mut headers = HeaderMap::new();
            headers.insert(header::ACCEPT, HeaderValue::from_static(wanted.accept));
            headers.insert(header::ACCEPT_ENCODING, HeaderValue::from_static(unpack::ACCEPTED));
            headers.extend(self.jar.header_for(&url).map(|cookies| (header::COOKIE, cookies)));
            let answer = Box::pin(self.outgoing.get_beginning(url.as_str(), headers, wanted.bytes_max)).await;
            let (head, body) = answer.map_err(|error| match error {
                SendError::Forbidden => "the address is neither public nor in --preview-allow".to_owned(),
                other => other.to_string(),
            })?;
            let cookies = self.jar.header_for(&url);
            self.jar.store(&url, &head.headers, Timestamp::now());
            if head.status.is_success() {
                let content_type = text_of(&head.headers, header::CONTENT_TYPE);
                return Ok(Download {
                    content_type: content_type.as_deref().unwrap_or("text/html").to_ascii_lowercase(),
                    refresh: text_of(&head.headers, header::REFRESH),
                    has_new_cookies: self.jar.header_for(&url) != cookies,
                    body: self.unpacked(body, &head.headers, wanted).await?,
                    url,
                });
            }
            let location = text_of(&head.headers, header::LOCATION).filter(|_| head.status.is_redirection());
            let next = location.and_then(|it| url.join(&it).ok());
            url = next.ok_or_else(|| format!("the site answered {}", head.status))?;
            self.count_redirect()?;
        }
    }

    async fn unpacked(&mut self, body: Vec<u8>, headers: &HeaderMap, wanted: Wanted<'_>) -> Result<Vec<u8>, String> {
        let all = headers.get_all(header::CONTENT_ENCODING).into_iter();
        let encodings = all.filter_map(|it| it.to_str().ok()).collect::<Vec<_>>().join(",");
        if encodings.is_empty() || body.is_empty() {
            return Ok(body);
        }
        let (bytes_max, mut budget) = (wanted.bytes_max, self.budget);
        let work = move || {
            let body = unpack::unpack(body, &encodings.to_ascii_lowercase(), bytes_max, &mut budget);
            (body, budget)
        };
        let (body, left) = decode(wanted.decoders, work).await.ok_or("the decoder failed")?;
        self.budget = left;
        body.ok_or_else(|| "failed to unpack the response".to_owned())
    }
}

fn text_of(headers: &HeaderMap, name: HeaderName) -> Option<String> {
    Some(String::from_utf8_lossy(headers.get(name)?.as_bytes()).into_owned())
}
