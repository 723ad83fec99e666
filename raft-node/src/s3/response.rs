//! Checks a bucket's response before `object_store` reads it. That library treats any page with status 200 as an empty
//! listing, and rejects a whole listing if it cannot represent one key.

use object_store::client::{HttpError, HttpErrorKind};
use object_store::path::Path;
use quick_xml::events::Event;
use reqwest::{Method, StatusCode};
use serde::{Deserialize, Serialize};

/// S3 error codes of transient failures. They are retried regardless of the HTTP status.
const TRANSIENT_CODES: [&str; 7] = [
    "InternalError",
    "OperationAborted",
    "RequestTimeout",
    "ServiceUnavailable",
    "SlowDown",
    "Throttling",
    "ThrottlingException",
];

/// The kind of an S3 request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RequestKind {
    Listing,
    /// A download. The response body is a stored file, so it may contain anything.
    Content,
    Change,
}

impl RequestKind {
    pub(super) fn of(method: &Method, query: Option<&str>) -> Self {
        match query.is_some_and(|query| query.split('&').any(|pair| pair == "list-type=2")) {
            true => Self::Listing,
            false if method == Method::GET => Self::Content,
            false => Self::Change,
        }
    }
}

/// Returns the body to pass on to `object_store`. An error of the kind `Request` is transient.
pub(super) fn check_response(asked: RequestKind, status: StatusCode, body: Vec<u8>) -> Result<Vec<u8>, HttpError> {
    if status.is_success() && asked == RequestKind::Content {
        return Ok(body);
    }
    let text = String::from_utf8_lossy(&body);
    let said = || s3_error_message(&text).unwrap_or_else(|| format!("status {status}"));
    let is_busy = matches!(status.as_u16(), 408 | 429 | 500 | 502..=504 | 520..=599);
    if is_busy || element(&text, "Code").is_some_and(|code| TRANSIENT_CODES.contains(&code)) {
        return Err(HttpError::new_boxed(HttpErrorKind::Request, said().into()));
    }
    if !status.is_success() {
        return Ok(body);
    }
    let root = root(&text).unwrap_or_default();
    let checked = match asked {
        _ if root == "Error" => Err(said()),
        RequestKind::Listing if root.starts_with("ListBucket") || root.starts_with("ListObjects") => listing(&text),
        RequestKind::Change if !root.eq_ignore_ascii_case("html") => return Ok(body),
        _ => Err("the response is not from an S3 store: check AWS_ENDPOINT_URL and any proxy".to_owned()),
    };
    checked.map_err(|why| HttpError::new_boxed(HttpErrorKind::Decode, why.into()))
}

/// Extracts the message and the code from an S3 error. The other parts are omitted, because they may contain the
/// session token.
pub(super) fn s3_error_message(text: &str) -> Option<String> {
    let code = element(text, "Code")?;
    Some(match element(text, "Message").filter(|message| !message.is_empty()) {
        Some(message) => format!("{message} ({code})"),
        None => code.to_owned(),
    })
}

fn element<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0)
}

/// Returns the name of the XML root element.
fn root(text: &str) -> Option<String> {
    let mut reader = quick_xml::Reader::from_str(text);
    loop {
        match reader.read_event().ok()? {
            Event::Start(tag) | Event::Empty(tag) => return String::from_utf8(tag.local_name().as_ref().to_vec()).ok(),
            Event::Eof => return None,
            _ => {}
        }
    }
}

/// One page of a listing, with only the fields that `object_store` reads.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ListBucketResult {
    #[serde(default)]
    contents: Vec<Object>,
    #[serde(default)]
    common_prefixes: Vec<Folder>,
    #[serde(default, skip_serializing)]
    is_truncated: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    next_continuation_token: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Object {
    key: String,
    size: u64,
    last_modified: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Folder {
    prefix: String,
}

/// Returns the page without keys that `object_store` cannot parse, such as `chat//notes.txt`. No backup has such a key.
fn listing(text: &str) -> Result<Vec<u8>, String> {
    let page = quick_xml::de::from_str::<ListBucketResult>(text);
    let mut page = page.map_err(|error| format!("the bucket listing cannot be read: {error}"))?;
    if page.is_truncated == "true" && page.next_continuation_token.is_empty() {
        return Err("the listing is incomplete: the store does not support ListObjectsV2".to_owned());
    }
    page.contents.retain(|object| Path::parse(&object.key).is_ok());
    page.common_prefixes
        .retain(|folder| Path::parse(&folder.prefix).is_ok());
    let text = quick_xml::se::to_string(&page).map_err(|error| error.to_string())?;
    Ok(text.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(asked: RequestKind, status: u16, body: &str) -> Result<String, HttpErrorKind> {
        let body = check_response(asked, StatusCode::from_u16(status).expect("a status"), body.into());
        Ok(String::from_utf8(body.map_err(|error| error.kind())?).expect("UTF-8"))
    }

    #[test]
    fn errors_are_detected_regardless_of_status() {
        let error = |code: &str| format!("<?xml version=\"1.0\"?>\n<Error><Code>{code}</Code></Error>");
        let (passes, stays) = (Some(HttpErrorKind::Request), Some(HttpErrorKind::Decode));
        let page = "<!DOCTYPE html><html><body>Sign in<br></body></html>";
        let cut = "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>";
        for (asked, status, body, kind) in [
            (RequestKind::Change, 400, error("RequestTimeout").as_str(), passes),
            (RequestKind::Change, 409, &error("OperationAborted"), passes),
            (RequestKind::Change, 200, &error("InternalError"), passes),
            (RequestKind::Listing, 200, &error("SlowDown"), passes),
            (RequestKind::Content, 429, "", passes),
            (RequestKind::Content, 500, "", passes),
            (RequestKind::Content, 503, page, passes),
            (RequestKind::Listing, 200, &error("AccessDenied"), stays),
            (RequestKind::Listing, 200, page, stays),
            (RequestKind::Listing, 200, "", stays),
            (RequestKind::Listing, 200, "<ListAllMyBucketsResult/>", stays),
            (RequestKind::Listing, 200, "<ListBucketResult><Contents>", stays),
            (RequestKind::Listing, 200, cut, stays),
            (RequestKind::Change, 200, page, stays),
            // These responses are passed on to `object_store`.
            (RequestKind::Listing, 200, "<ListBucketResult/>", None),
            (RequestKind::Change, 204, "", None),
            (RequestKind::Change, 501, &error("NotImplemented"), None),
            (RequestKind::Content, 403, &error("InvalidObjectState"), None),
            (RequestKind::Content, 200, &error("InternalError"), None),
        ] {
            assert_eq!(check(asked, status, body).err(), kind, "{asked:?} {status} {body}");
        }
    }

    #[test]
    fn a_listing_loses_only_its_stray_keys() {
        let object = |key| format!("<Contents><Key>{key}</Key><Size>1</Size><LastModified>t</LastModified></Contents>");
        let folder = |key| format!("<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>");
        let page = |entries: &[String]| {
            let next = "<NextContinuationToken>n</NextContinuationToken>";
            format!("<ListBucketResult>{}{next}</ListBucketResult>", entries.concat())
        };
        let good = [object("chat/a&amp;b"), folder("chat/b/")];
        let stray = [folder("chat//"), object("chat/a&#1;"), folder("chat/../")];
        let all = page(&[&stray[..], &good].concat());
        assert_eq!(check(RequestKind::Listing, 200, &all), Ok(page(&good)));
    }
}
