//! The request bodies of this API. `quorate_service::admission::body` reads them within the node's limits.

use std::sync::Arc;

use axum::body::Body;
use http::request::Parts;
use quorate_service::Service;
use quorate_service::admission::body::{self, BodyRules, Received};
use quorate_service::admission::budget::LARGE_BYTES;
use quorate_service::admission::offload::{HUGE_BYTES, block_in_place_if};
use quorate_service::config::Limits;

use crate::http::credentials;
use crate::http::json::scan;
use crate::http::problem::Problem;

/// A request extension for handlers that read the body themselves. The middleware deals with any unread remainder.
#[derive(Clone)]
pub(crate) struct Streamed {
    pub(crate) body: Arc<tokio::sync::Mutex<Body>>,
    pub(crate) declared_bytes: Option<u64>,
}

pub(crate) async fn read(
    body: &mut Body,
    declared_bytes: Option<u64>,
    bytes_max: usize,
    app: &Service,
    parts: &Parts,
) -> Result<Received, Problem> {
    let claimed = || credentials::claimed(app, &parts.headers);
    let bytes_max = bytes_max.min(app.limits.body_bytes_max);
    Ok(body::read(
        body,
        declared_bytes,
        app,
        parts,
        &claimed,
        BodyRules {
            bytes_max,
            expanded_bytes,
        },
    )
    .await?)
}

/// Returns the maximum length of the body after conversion to canonical JSON, which can make it longer. The added
/// length is counted only up to one caller's memory limit (a quarter of the budget), so that the conversion alone never
/// causes a body to be refused.
pub(crate) fn expanded_bytes(body: &[u8], limits: &Limits) -> usize {
    // Canonical JSON is less than four times as long as the original, so this body cannot exceed `LARGE_BYTES`.
    if body.len() <= LARGE_BYTES / 4 {
        return body.len();
    }
    let expanded = body.len() + block_in_place_if(body.len() > HUGE_BYTES, || scan::growth(body));
    expanded.min(limits.bodies_bytes_max / 4).max(body.len())
}
