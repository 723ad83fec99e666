//! Allows web pages of other origins to call a node (CORS). Such pages need a token like any client; there are no
//! cookies.
//!
//! CORS is enabled only if the node requires authentication. Otherwise any page in a browser that can reach the node
//! could act as its administrator.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderName, HeaderValue, Method, header};
use quorate_service::Service;
use reqwest::Url;
use tower_http::cors::{AllowHeaders, AllowOrigin, CorsLayer};

use crate::http::header_names::{IDEMPOTENCY_REPLAYED, X_LEADER, X_LEVEL, X_NODE, X_POSITION, X_REQUEST_ID, X_TERM};

/// How long a browser may cache a preflight response. This is Chromium's maximum.
const PREFLIGHT_MAX_AGE: Duration = Duration::from_secs(7200);

/// The response headers that pages may read.
const EXPOSED: [HeaderName; 16] = [
    header::ACCEPT_RANGES,
    header::CONTENT_DISPOSITION,
    header::CONTENT_RANGE,
    header::ETAG,
    header::LINK,
    header::LOCATION,
    header::RETRY_AFTER,
    HeaderName::from_static("ratelimit"),
    HeaderName::from_static("ratelimit-policy"),
    IDEMPOTENCY_REPLAYED,
    X_LEADER,
    X_LEVEL,
    X_NODE,
    X_POSITION,
    X_REQUEST_ID,
    X_TERM,
];

/// Returns the CORS layer, or `None` if cross-origin requests are not allowed.
pub(crate) fn layer(service: &Service) -> Option<CorsLayer> {
    if !service.accounts.enforced {
        return None;
    }
    let given: BTreeSet<String> = service.accounts.cors_origins.iter().cloned().collect();
    let replica = Arc::clone(&service.replica);
    // Allow the nodes' own origins, so that a page served by one node can fail over to another.
    let may_ask = move |origin: &HeaderValue, _: &http::request::Parts| {
        let Ok(asks) = origin.to_str() else { return false };
        let is_node = || {
            let nodes = replica.client_urls();
            let mut origins = nodes.iter().filter_map(|url| origin_of(url).ok());
            origins.any(|origin| normalize_localhost(&origin) == normalize_localhost(asks))
        };
        given.contains(asks) || is_node()
    };
    let methods = [Method::GET, Method::POST, Method::PUT, Method::PATCH, Method::DELETE];
    let layer = CorsLayer::new()
        .allow_origin(AllowOrigin::predicate(may_ask))
        .allow_methods(methods)
        .allow_headers(AllowHeaders::mirror_request())
        .expose_headers(EXPOSED)
        .max_age(PREFLIGHT_MAX_AGE);
    Some(layer)
}

/// Treats `localhost` as 127.0.0.1, because people type the name while nodes advertise the address.
fn normalize_localhost(origin: &str) -> String {
    origin.replacen("//localhost:", "//127.0.0.1:", 1)
}

/// Returns the origin of a URL in the form that browsers send.
///
/// # Errors
/// Returns a message if the URL is not a valid origin.
pub fn origin_of(address: &str) -> Result<String, String> {
    let url = Url::parse(address).map_err(|error| error.to_string())?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err("an origin must begin with http:// or https://".to_owned());
    }
    if url.path() != "/" || url.query().is_some() || url.fragment().is_some() || !url.username().is_empty() {
        return Err("an origin must have only scheme, host and port, such as https://app.example.org".to_owned());
    }
    Ok(url.origin().ascii_serialization())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_those_of_browsers() {
        for (address, origin) in [
            ("https://app.example.org", "https://app.example.org"),
            ("https://App.Example.org:443/", "https://app.example.org"),
            ("http://127.0.0.1:3000", "http://127.0.0.1:3000"),
            ("https://bücher.example", "https://xn--bcher-kva.example"),
        ] {
            assert_eq!(origin_of(address).as_deref(), Ok(origin));
        }
        for address in [
            "*",
            "null",
            "app.example.org",
            "ftp://a",
            "https://a/b",
            "https://a?b",
            "https://a@b",
        ] {
            assert!(origin_of(address).is_err(), "{address}");
        }
    }
}
