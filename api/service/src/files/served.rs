//! Builds the response to a download, and handles conditional and range requests (RFC 9110, sections 13 and
//! 14).

use std::ops::Range;

use crate::error::{Error, Kind};
use crate::files::download::Download;
use crate::files::link::Link;
use crate::files::sniff;
use crate::names::invisible;
use axum::body::Body;
use axum::response::Response;
use http::header::{self, HeaderValue};
use http::request::Parts;
use http::{Method, StatusCode};
use http_range_header::parse_range_header;
use xxhash_rust::xxh3::xxh3_128;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The content security policy. If a browser does treat a file as a document, it gets no origin and runs no scripts.
const POLICY: &str = "sandbox; default-src 'none'; img-src 'self'; media-src 'self'";

/// Everything but the unreserved characters of RFC 3986.
pub const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A file or thumbnail to be served.
struct Served<'a> {
    /// The entity tag, which identifies exactly these bytes.
    tag: String,
    bytes: u64,
    media_type: &'a str,
    name: Option<&'a str>,
    link: Option<&'a Link>,
}

/// Returns the response to a download through `link`, or to one by a signed-in user.
pub async fn respond(opened: Download, request: &Parts, link: Option<&Link>) -> Result<Response, Error> {
    let file = &opened.file;
    let mut served = Served {
        tag: file.content.digest.to_string(),
        bytes: file.content.bytes,
        media_type: &file.media_type,
        name: file.name.as_deref(),
        link,
    };
    if let Some(smaller) = &opened.thumbnail {
        // Derive the ETag from the scaled bytes, because another build may scale the picture differently.
        served.tag = format!("{:032x}", xxh3_128(&smaller.bytes));
        served.bytes = smaller.bytes.len() as u64;
        (served.media_type, served.name) = (smaller.media_type, None);
    }
    let (mut response, range) = served.response(request)?;
    match &opened.thumbnail {
        _ if range.is_empty() => {}
        Some(_) if request.method == Method::HEAD => {}
        Some(smaller) => *response.body_mut() = smaller.bytes.slice(range.start as usize..range.end as usize).into(),
        // The status must say whether the bytes can be had.
        None if request.method == Method::HEAD => drop(opened.read(0..1).await?),
        None => *response.body_mut() = Body::from_stream(opened.read(range).await?),
    }
    Ok(response)
}

impl Served<'_> {
    /// Returns the response without its body, and the byte range that it announces.
    fn response(&self, request: &Parts) -> Result<(Response, Range<u64>), Error> {
        let tag = format!("\"{}\"", self.tag);
        let caching = match self.link {
            Some(link) => format!("private, max-age={}", link.left_s()),
            // The file never changes, but access to it can be revoked, so the browser must revalidate each time.
            None => "private, no-cache".to_owned(),
        };
        let mut response = Response::new(Body::empty());
        response
            .headers_mut()
            .extend([(header::ETAG, value(&tag)), (header::CACHE_CONTROL, value(&caching))]);
        if matches_if_none_match(request, &tag) {
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            // Use a body of unknown length, so that no `Content-Length: 0` is added, which a cache might store.
            *response.body_mut() = Body::from_stream(futures::stream::empty::<std::io::Result<Vec<u8>>>());
            return Ok((response, 0..0));
        }
        let requested = self.requested_range(request, &tag)?;
        if let Some(range) = &requested {
            let part = value(&format!("bytes {}-{}/{}", range.start, range.end - 1, self.bytes));
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            response.headers_mut().insert(header::CONTENT_RANGE, part);
        }
        let range = requested.unwrap_or(0..self.bytes);
        let media_type = match self.media_type {
            sniff::TEXT => "text/plain; charset=utf-8",
            other => other,
        };
        response.headers_mut().extend([
            (header::CONTENT_LENGTH, HeaderValue::from(range.end - range.start)),
            (header::CONTENT_TYPE, value(media_type)),
            (header::CONTENT_DISPOSITION, value(&self.disposition())),
            (header::ACCEPT_RANGES, value("bytes")),
            (header::X_CONTENT_TYPE_OPTIONS, value("nosniff")),
            (header::CONTENT_SECURITY_POLICY, value(POLICY)),
            (header::REFERRER_POLICY, value("no-referrer")),
        ]);
        Ok((response, range))
    }

    /// Returns the requested range, or `None` for the whole file. Multiple ranges and a malformed header also give
    /// `None`.
    fn requested_range(&self, request: &Parts, tag: &str) -> Result<Option<Range<u64>>, Error> {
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
            Error::new(
                Kind::RangeNotSatisfiable,
                format!(
                    "the requested range cannot be served: the file has only {} bytes",
                    self.bytes
                ),
            )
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
            utf8_percent_encode(&name, RESERVED)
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
