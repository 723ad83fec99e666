//! Allows web pages of other origins to call a node (CORS). Such pages need a token like any client; no cookie
//! identifies a caller.
//!
//! CORS is enabled only if the node requires authentication. Otherwise any page in a browser that can reach the node
//! could act as its administrator.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderName, HeaderValue, Method, header};
use quorate_client::wire::LIST_NODES;
use quorate_service::Service;
use tower_http::cors::{AllowHeaders, AllowOrigin, CorsLayer};

use crate::http::header_names::{
    IDEMPOTENCY_REPLAYED, X_LATE, X_LEADER, X_LEVEL, X_NODE, X_NODE_LIST, X_POSITION, X_REQUEST_ID, X_TERM,
};

/// How long a browser may cache a preflight response. This is Chromium's maximum.
const PREFLIGHT_MAX_AGE: Duration = Duration::from_secs(7200);

/// The response headers that pages may read.
const EXPOSED: [HeaderName; 19] = [
    header::ACCEPT_RANGES,
    header::CONTENT_DISPOSITION,
    header::CONTENT_RANGE,
    header::ETAG,
    header::LINK,
    header::LOCATION,
    header::RETRY_AFTER,
    header::WWW_AUTHENTICATE,
    HeaderName::from_static("ratelimit"),
    HeaderName::from_static("ratelimit-policy"),
    IDEMPOTENCY_REPLAYED,
    X_LATE,
    X_LEADER,
    X_LEVEL,
    X_NODE,
    X_NODE_LIST,
    X_POSITION,
    X_REQUEST_ID,
    X_TERM,
];

/// Returns the CORS layer, or `None` if cross-origin requests are not allowed.
pub(crate) fn layer(service: &Arc<Service>) -> Option<CorsLayer> {
    if !service.accounts.enforced {
        return None;
    }
    let service = Arc::clone(service);
    // The nodes' own origins are trusted, so that a page served by one node can fail over to another.
    let may_ask = move |origin: &HeaderValue, request: &http::request::Parts| {
        if crate::mcp::PATHS.contains(&request.uri.path()) {
            return crate::mcp::accepts_origin(&service, origin);
        }
        let is_allowed = |origin| service.trusts_origin(origin) || service.is_or_was_node(origin);
        // A page whose node is forgotten can still show its user where the cluster is now.
        request.uri.path() == LIST_NODES.path || origin.to_str().is_ok_and(is_allowed)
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
