//! Builds successful responses.

use axum::body::Body;
use axum::response::Response;
use http::StatusCode;
use http::header::{self, HeaderName, HeaderValue};
use quorate_service::dispatch::Committed;
use quorate_state_machine::{MessageRef, Position};
use serde::Serialize;

use crate::http::header_names::{IDEMPOTENCY_REPLAYED, X_ACCEL_BUFFERING, X_POSITION, numbers_header, position_header};
use crate::http::json::Object;
use crate::http::problem::Problem;
use crate::render::message;

/// The initial buffer size, which is enough for most responses about a single entity.
const JSON_BYTES_TYPICAL: usize = 512;
/// The header capacity to reserve, including the headers that the middleware adds. It avoids rehashing as the map
/// grows.
const HEADERS_TYPICAL: usize = 12;

pub(crate) fn json(status: StatusCode, body: &impl Serialize) -> Result<Response, Problem> {
    let mut buffer = Vec::with_capacity(JSON_BYTES_TYPICAL);
    serde_json::to_writer(&mut buffer, body)
        .map_err(|error| Problem::internal(format!("failed to encode the response: {error}"), false))?;
    Ok(json_bytes(status, buffer))
}

pub(crate) fn object(status: StatusCode, object: Object) -> Response {
    json_bytes(status, object.finish())
}

/// Builds a response from JSON that is already encoded.
pub(crate) fn json_bytes(status: StatusCode, json: Vec<u8>) -> Response {
    let mut response = Response::new(Body::from(json));
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.reserve(HEADERS_TYPICAL);
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    // A cached response would be staler than the requested consistency level allows.
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// Builds a response with one message, encoded by [`message::write`].
pub(crate) fn message(message: &MessageRef<'_>) -> Response {
    let mut buffer = Vec::with_capacity(JSON_BYTES_TYPICAL + message.text.map_or(0, str::len));
    message::write(&mut buffer, message);
    json_bytes(StatusCode::OK, buffer)
}

pub(crate) fn plain(status: StatusCode, body: impl Into<Body>) -> Response {
    let mut response = Response::new(body.into());
    *response.status_mut() = status;
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("text/plain; charset=utf-8"),
    );
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// Builds a Server-Sent Events response.
pub(crate) fn events(body: Body) -> Response {
    plain(StatusCode::OK, body)
        .with(
            header::CONTENT_TYPE,
            HeaderValue::from_static("text/event-stream; charset=utf-8"),
        )
        // nginx would otherwise collect events until its buffer is full.
        .with(X_ACCEL_BUFFERING, HeaderValue::from_static("no"))
}

/// Builds a 304 response with the same `Cache-Control` as the corresponding 200.
pub(crate) fn not_modified() -> Response {
    empty(StatusCode::NOT_MODIFIED).with(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))
}

pub(crate) fn empty(status: StatusCode) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response
}

/// Methods that add common headers to a response.
pub(crate) trait ResponseExt: Sized {
    fn with(self, name: HeaderName, value: HeaderValue) -> Self;

    /// Forbids caches to keep the response, because it holds a secret.
    fn uncached(self) -> Self {
        self.with(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))
    }

    fn with_position(self, position: Position) -> Self {
        self.with(X_POSITION, position_header(position))
    }

    /// Adds a strong ETag made from the entity's revision.
    fn with_etag(self, rev: u64) -> Self {
        let tag = numbers_header(format_args!("\"{rev}\""));
        self.with(header::ETAG, tag)
    }

    fn with_location(self, location: &str) -> Self {
        match HeaderValue::try_from(location) {
            Ok(location) => self.with(header::LOCATION, location),
            Err(_) => self,
        }
    }

    /// Adds the headers that every committed write returns.
    fn with_commit<A>(self, committed: &Committed<A>) -> Self {
        let this = self.with_position(committed.position);
        if committed.replayed {
            this.with(IDEMPOTENCY_REPLAYED, HeaderValue::from_static("true"))
        } else {
            this
        }
    }
}

impl ResponseExt for Response {
    fn with(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers_mut().insert(name, value);
        self
    }
}
