//! Builds the response headers for a download, and handles conditional and range requests (RFC 9110, sections 13 and
//! 14).

use std::ops::Range;

use axum::body::Body;
use axum::response::Response;
use http::header::{self, HeaderValue};
use http::request::Parts;
use http::{Method, StatusCode};
use http_range_header::parse_range_header;
use quorate_service::error::Kind;
use quorate_service::files::link::Link;
use quorate_service::files::sniff;
use quorate_service::names::invisible;

use crate::http::percent;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};

/// The content security policy. If a browser does treat a file as a document, it gets no origin and runs no scripts.
const POLICY: &str = "sandbox; default-src 'none'; img-src 'self'; media-src 'self'";

/// A file or thumbnail to be served.
pub(crate) struct Served<'a> {
    /// The entity tag, which identifies exactly these bytes.
    pub(crate) tag: String,
    pub(crate) bytes: u64,
    pub(crate) media_type: &'a str,
    pub(crate) name: Option<&'a str>,
    pub(crate) link: Option<&'a Link>,
}

impl Served<'_> {
    /// Returns the response without its body, and the byte range to send.
    pub(crate) fn response(&self, request: &Parts) -> Result<(Response, Range<u64>), Problem> {
        let tag = format!("\"{}\"", self.tag);
        let caching = match self.link {
            Some(link) => format!("private, max-age={}", link.left_s()),
            // The file never changes, but access to it can be revoked, so the browser must revalidate each time.
            None => "private, no-cache".to_owned(),
        };
        let begun = |status| {
            reply::empty(status)
                .with(header::ETAG, value(&tag))
                .with(header::CACHE_CONTROL, value(&caching))
        };
        if matches_if_none_match(request, &tag) {
            // Use a body of unknown length, so that no `Content-Length: 0` is added, which a cache might store.
            let nothing = Body::from_stream(futures::stream::empty::<std::io::Result<Vec<u8>>>());
            return Ok((begun(StatusCode::NOT_MODIFIED).map(|_| nothing), 0..0));
        }
        let (response, range) = match self.requested_range(request, &tag)? {
            None => (begun(StatusCode::OK), 0..self.bytes),
            Some(range) => {
                let part = value(&format!("bytes {}-{}/{}", range.start, range.end - 1, self.bytes));
                (
                    begun(StatusCode::PARTIAL_CONTENT).with(header::CONTENT_RANGE, part),
                    range,
                )
            }
        };
        let media_type = match self.media_type {
            sniff::TEXT => "text/plain; charset=utf-8",
            other => other,
        };
        let response = response
            .with(header::CONTENT_LENGTH, HeaderValue::from(range.end - range.start))
            .with(header::CONTENT_TYPE, value(media_type))
            .with(header::CONTENT_DISPOSITION, value(&self.disposition()))
            .with(header::ACCEPT_RANGES, value("bytes"))
            .with(header::X_CONTENT_TYPE_OPTIONS, value("nosniff"))
            .with(header::CONTENT_SECURITY_POLICY, value(POLICY))
            .with(header::REFERRER_POLICY, value("no-referrer"));
        Ok((response, if request.method == Method::HEAD { 0..0 } else { range }))
    }

    /// Returns the requested range, or `None` for the whole file. Multiple ranges and a malformed header also give
    /// `None`.
    fn requested_range(&self, request: &Parts, tag: &str) -> Result<Option<Range<u64>>, Problem> {
        let is_same = request.headers.get(header::IF_RANGE).is_none_or(|known| known == tag);
        let asked = request
            .headers
            .get(header::RANGE)
            .filter(|_| is_same && request.method == Method::GET);
        let ranges = asked.and_then(|asked| parse_range_header(asked.to_str().ok()?).ok());
        let Some(ranges) = ranges.filter(|ranges| ranges.len() == 1) else {
            return Ok(None);
        };
        let ranges = ranges.validate(self.bytes).map_err(|_| {
            Problem::new(
                Kind::RangeNotSatisfiable,
                format!(
                    "the requested range cannot be served: the file has only {} bytes",
                    self.bytes
                ),
            )
            .with_header(header::CONTENT_RANGE, value(&format!("bytes */{}", self.bytes)))
        })?;
        Ok(ranges.first().map(|range| *range.start()..*range.end() + 1))
    }

    /// Returns the `Content-Disposition` (RFC 6266). Invisible characters are replaced, as they could disguise the
    /// extension.
    fn disposition(&self) -> String {
        let how = if sniff::is_media(self.media_type) {
            "inline"
        } else {
            "attachment"
        };
        let Some(name) = self.name else { return how.to_owned() };
        let name: String = invisible::characters(name)
            .map(|(letter, is_unseen)| if is_unseen { '_' } else { letter })
            .collect();
        let plain = name.replace(
            |letter: char| !letter.is_ascii_alphanumeric() && !" .-()".contains(letter),
            "_",
        );
        format!(
            "{how}; filename=\"{plain}\"; filename*=UTF-8''{}",
            percent::encode(&name)
        )
    }
}

fn matches_if_none_match(request: &Parts, tag: &str) -> bool {
    let lists = request.headers.get_all(header::IF_NONE_MATCH).iter();
    let mut tags = lists
        .filter_map(|list| list.to_str().ok())
        .flat_map(|list| list.split(','))
        .map(str::trim);
    tags.any(|known| known == "*" || known.strip_prefix("W/").unwrap_or(known) == tag)
}

fn value(text: &str) -> HeaderValue {
    HeaderValue::from_str(text).expect("the value has no control characters")
}
