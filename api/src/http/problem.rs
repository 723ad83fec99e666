//! Error responses: RFC 9457 problem details, extended with `code`, `request_id`, `retryable` and `outcome`.

use axum::body::Body;
use axum::response::Response;
use http::StatusCode;
use http::header::{self, HeaderName, HeaderValue};
use quorate_client::wire::socket::SocketProblem;
use quorate_client::wire::{LockHolder, QueuedWaiter, SearchProblem};
use quorate_service::error::{Cause, Error, Kind};
use quorate_service::replica::ReplicaError;
use quorate_state_machine::{Code, Position, Rejection};
use serde_json::value::RawValue;

use crate::http::header_names::{IDEMPOTENCY_REPLAYED, X_POSITION, position_header};

/// How an error of this kind appears in a response.
pub(crate) trait KindExt {
    fn status(self) -> StatusCode;
    fn code(self) -> &'static str;
    fn title(self) -> &'static str;
}

impl KindExt for Kind {
    fn status(self) -> StatusCode {
        row(self).0
    }

    fn code(self) -> &'static str {
        row(self).1
    }

    fn title(self) -> &'static str {
        row(self).2
    }
}

/// Returns the status, the `code`, the title, and whether the same request may succeed later.
fn row(kind: Kind) -> (StatusCode, &'static str, &'static str, bool) {
    use StatusCode as S;
    match kind {
        Kind::NoRoute => (S::NOT_FOUND, "not_found", "Not found", false),
        Kind::MethodNotAllowed => (S::METHOD_NOT_ALLOWED, "method_not_allowed", "Method not allowed", false),
        Kind::UnsupportedMediaType => (
            S::UNSUPPORTED_MEDIA_TYPE,
            "unsupported_media_type",
            "Unsupported media type",
            false,
        ),
        Kind::TooLarge => (S::PAYLOAD_TOO_LARGE, "too_large", "Too large", false),
        Kind::BadRequest => (S::BAD_REQUEST, "bad_request", "Bad request", false),
        Kind::BodyTimeout => (
            S::REQUEST_TIMEOUT,
            "bad_request",
            "The body did not arrive in time",
            true,
        ),
        Kind::RangeNotSatisfiable => (
            S::RANGE_NOT_SATISFIABLE,
            "range_not_satisfiable",
            "Range not satisfiable",
            false,
        ),
        Kind::Overloaded => (S::TOO_MANY_REQUESTS, "overloaded", "Overloaded", true),
        Kind::NoLeader => (S::SERVICE_UNAVAILABLE, "no_leader", "No leader", true),
        Kind::NotReady => (S::SERVICE_UNAVAILABLE, "not_ready", "Not ready", true),
        Kind::ShuttingDown => (S::SERVICE_UNAVAILABLE, "shutting_down", "Shutting down", true),
        Kind::CommitUnknown => (S::GATEWAY_TIMEOUT, "commit_unknown", "The outcome is not known", true),
        Kind::DiskFull => (S::INSUFFICIENT_STORAGE, "disk_full", "Disk full", true),
        Kind::Internal => refusal(Code::Internal),
        Kind::Refused(code) => refusal(code),
    }
}

fn refusal(code: Code) -> (StatusCode, &'static str, &'static str, bool) {
    use StatusCode as S;
    match code {
        Code::Unauthenticated => (S::UNAUTHORIZED, "unauthenticated", "Unauthenticated", false),
        Code::IdempotencyMismatch => (
            S::UNPROCESSABLE_ENTITY,
            "idempotency_mismatch",
            "The idempotency key was used with another request",
            false,
        ),
        Code::NotFound => (S::NOT_FOUND, "not_found", "Not found", false),
        Code::Forbidden => (S::FORBIDDEN, "forbidden", "Forbidden", false),
        Code::NotAMember => (S::FORBIDDEN, "not_a_member", "Not a member", false),
        Code::Banned => (S::FORBIDDEN, "banned", "Banned", false),
        Code::PreconditionFailed => (
            S::PRECONDITION_FAILED,
            "precondition_failed",
            "Precondition failed",
            false,
        ),
        Code::LockLost => (S::PRECONDITION_FAILED, "lock_lost", "Lock lost", false),
        Code::AlreadyExists => (S::CONFLICT, "already_exists", "Already exists", false),
        Code::LockHeld => (S::CONFLICT, "lock_held", "Lock held", true),
        Code::Conflict => (S::CONFLICT, "conflict", "Conflict", false),
        Code::Invalid => (S::UNPROCESSABLE_ENTITY, "invalid", "Invalid", false),
        Code::BadRequest => (S::BAD_REQUEST, "bad_request", "Bad request", false),
        Code::TooLarge => (S::PAYLOAD_TOO_LARGE, "too_large", "Too large", false),
        Code::RateLimited => (S::TOO_MANY_REQUESTS, "rate_limited", "Rate limited", true),
        Code::PositionExpired => (S::GONE, "position_expired", "Position expired", false),
        Code::Internal => (S::INTERNAL_SERVER_ERROR, "internal", "Internal error", false),
    }
}

/// Returns the `code` string that error responses use for a refusal.
pub fn code_name(code: Code) -> &'static str {
    Kind::Refused(code).code()
}

/// An error response or a redirect. Large details are boxed, because errors are the rare case.
#[derive(Debug, Clone)]
pub(crate) struct Problem {
    kind: Kind,
    detail: String,
    /// Whether this is a 307 redirect, which has a `Location` header and no body.
    redirect: bool,
    outcome_unknown: bool,
    cause: Option<Cause>,
    headers: Vec<(HeaderName, HeaderValue)>,
    /// For 410, the node's current position, from which the client can start again.
    oldest: Option<String>,
    /// For 409 `lock_held`, the holders and waiters of the lock.
    held: Option<Box<HeldBy>>,
    search: Option<Box<SearchProblem>>,
}

/// Who holds a lock, and who waits for it.
#[derive(Debug, Clone, serde::Serialize, schemars::JsonSchema)]
pub(crate) struct HeldBy {
    #[schemars(with = "Vec<LockHolder>")]
    pub(crate) holders: Vec<Box<RawValue>>,
    pub(crate) queue: Vec<QueuedWaiter>,
}

/// Returns a caller-supplied field or parameter name if it is safe to quote, or else `…`. Text that does not look like
/// a name may be a misplaced secret.
pub(crate) fn quotable(name: &str) -> &str {
    let is_plain = name
        .bytes()
        .all(|byte| byte.is_ascii_alphabetic() || b"_-".contains(&byte));
    if is_plain && name.len() <= 24 { name } else { "…" }
}

/// The default `Retry-After` in seconds. A failover takes less than a second, and so does draining a queue.
const RETRY_AFTER_S: u64 = 1;

impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let status = error.kind.status();
        let mut headers = Vec::new();
        let is_temporary = matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE);
        if let Some(seconds) = error.retry_after_s.or(is_temporary.then_some(RETRY_AFTER_S)) {
            headers.push((header::RETRY_AFTER, HeaderValue::from(seconds)));
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.push((header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer")));
        }
        if let Some(location) = &error.redirect {
            let Ok(location) = HeaderValue::from_str(location) else {
                return Self::new(
                    Kind::NoLeader,
                    "cannot redirect to the leader: the leader's address is not a valid header value",
                );
            };
            headers.push((header::LOCATION, location));
        }
        if error.closes_connection {
            headers.push((header::CONNECTION, HeaderValue::from_static("close")));
        }
        if let Some(position) = error.position {
            headers.push((X_POSITION, position_header(position)));
        }
        if error.replayed {
            headers.push((IDEMPOTENCY_REPLAYED, HeaderValue::from_static("true")));
        }
        Self {
            kind: error.kind,
            detail: error.detail,
            redirect: error.redirect.is_some(),
            outcome_unknown: error.outcome_unknown,
            cause: error.cause,
            headers,
            oldest: error.oldest.map(|oldest| oldest.to_string()),
            held: None,
            search: None,
        }
    }
}

impl Problem {
    pub(crate) fn new(kind: Kind, detail: impl Into<String>) -> Self {
        Error::new(kind, detail).into()
    }

    pub(crate) fn internal(detail: impl Into<String>, outcome_unknown: bool) -> Self {
        Error::internal(detail, outcome_unknown).into()
    }

    pub(crate) fn from_replica(error: ReplicaError, is_read: bool, path_and_query: &str) -> Self {
        Error::from_replica(error, is_read, path_and_query).into()
    }

    pub(crate) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(Kind::BadRequest, detail)
    }

    pub(crate) fn too_large(detail: impl Into<String>) -> Self {
        Self::new(Kind::TooLarge, detail)
    }

    pub(crate) fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(Kind::Refused(Code::Forbidden), detail)
    }

    pub(crate) fn unauthenticated(detail: impl Into<String>) -> Self {
        Self::new(Kind::Refused(Code::Unauthenticated), detail)
    }

    pub(crate) fn refused(rejection: Rejection) -> Self {
        Error::refused(rejection).into()
    }

    pub(crate) fn with_header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers.push((name, value));
        self
    }

    /// Replaces the `WWW-Authenticate` header of a 401.
    pub(crate) fn with_challenge(mut self, challenge: HeaderValue) -> Self {
        self.headers.retain(|(name, _)| name != header::WWW_AUTHENTICATE);
        self.with_header(header::WWW_AUTHENTICATE, challenge)
    }

    /// Prefixes the detail with the part of the request that caused the error.
    pub(crate) fn with_prefix(mut self, part: &str) -> Self {
        self.detail = format!("{part}: {}", self.detail);
        self
    }

    pub(crate) fn has_prefix(&self, part: &str) -> bool {
        self.detail
            .strip_prefix(part)
            .is_some_and(|rest| rest.starts_with(": "))
    }

    pub(crate) fn with_oldest(mut self, oldest: String) -> Self {
        self.oldest = Some(oldest);
        self
    }

    pub(crate) fn with_held_by(mut self, held: HeldBy) -> Self {
        self.held = Some(Box::new(held));
        self
    }

    pub(crate) fn with_search(mut self, search: SearchProblem) -> Self {
        self.search = Some(Box::new(search));
        self
    }

    /// Marks the outcome as unknown. Use this if the write was proposed and this error is not its result.
    pub(crate) fn with_outcome_unknown(mut self) -> Self {
        self.outcome_unknown = true;
        self
    }

    /// Returns whether the write may have been applied.
    pub(crate) fn is_outcome_unknown(&self) -> bool {
        self.outcome_unknown
    }

    /// Returns the position at which the request was refused, if the headers include one.
    pub(crate) fn position(&self) -> Option<Position> {
        let header = self.headers.iter().find(|(name, _)| name == X_POSITION)?;
        header.1.to_str().ok()?.parse().ok()
    }

    /// Returns the code if the state machine or this node refused the request, or `None` for other errors.
    pub(crate) fn refusal_code(&self) -> Option<Code> {
        match self.kind {
            Kind::Refused(code) => Some(code),
            _ => None,
        }
    }

    /// Returns whether this is the stored answer to an earlier request with the same idempotency key.
    pub(crate) fn is_replayed(&self) -> bool {
        self.headers.iter().any(|(name, _)| name == IDEMPOTENCY_REPLAYED)
    }

    pub(crate) fn is_lock_held(&self) -> bool {
        self.kind == Kind::Refused(Code::LockHeld)
    }

    #[cfg(test)]
    pub(crate) fn code(&self) -> &'static str {
        row(self.kind).1
    }

    /// Returns whether the node could not provide data as fresh as the request demanded.
    pub(crate) fn is_not_fresh(&self) -> bool {
        matches!(self.kind, Kind::NoLeader | Kind::NotReady) && !self.redirect
    }

    pub(crate) fn is_unauthenticated(&self) -> bool {
        self.kind == Kind::Refused(Code::Unauthenticated)
    }

    pub(crate) fn is_position_expired(&self) -> bool {
        self.kind == Kind::Refused(Code::PositionExpired)
    }

    /// Returns the wire form that HTTP responses and WebSocket frames share.
    pub(crate) fn take_wire_form(&mut self, request_id: &str) -> quorate_client::wire::Problem {
        let (status, code, title, retryable) = row(self.kind);
        quorate_client::wire::Problem {
            type_: format!("urn:quorate:problem:{code}"),
            title: title.to_owned(),
            status: status.as_u16(),
            detail: std::mem::take(&mut self.detail),
            code: code.to_owned(),
            request_id: request_id.to_owned(),
            retryable,
            outcome: if self.outcome_unknown { "unknown" } else { "not_applied" }.to_owned(),
            cause: self.cause.map(|cause| cause.name().to_owned()),
        }
    }

    /// Converts the error for a WebSocket. Values that HTTP sends in headers become fields.
    pub(crate) fn into_socket_error(mut self, request_id: &str) -> SocketError {
        let header = |wanted: HeaderName| self.headers.iter().find(|(name, _)| *name == wanted);
        let retry_after_s: Option<u64> =
            header(header::RETRY_AFTER).and_then(|(_, value)| value.to_str().ok()?.parse().ok());
        SocketError {
            position: self.position().map(|position| position.to_string()),
            replayed: header(IDEMPOTENCY_REPLAYED).is_some(),
            problem: SocketProblem {
                problem: self.take_wire_form(request_id),
                retry_after_ms: retry_after_s.map(|seconds| seconds * 1000),
            },
        }
    }

    pub(crate) fn into_response(mut self, request_id: &str) -> Response {
        let status = self.kind.status();
        let mut response = if self.redirect {
            let mut response = Response::new(Body::empty());
            *response.status_mut() = StatusCode::TEMPORARY_REDIRECT;
            response
        } else {
            let body = Written {
                problem: self.take_wire_form(request_id),
                oldest: self.oldest,
                held: self.held,
                search: self.search,
            };
            let body = serde_json::to_vec(&body).expect("a problem holds only strings and numbers");
            let mut response = Response::new(Body::from(body));
            *response.status_mut() = status;
            response.headers_mut().insert(
                header::CONTENT_TYPE,
                HeaderValue::from_static("application/problem+json"),
            );
            response
        };
        if self.kind == Kind::BodyTimeout {
            // The rest of the body may still arrive, so the connection cannot be reused.
            response
                .headers_mut()
                .insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        if !self.redirect {
            response
                .headers_mut()
                .insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        }
        for (name, value) in self.headers {
            if !(self.redirect && name == header::RETRY_AFTER) {
                response.headers_mut().insert(name, value);
            }
        }
        response
    }
}

/// An error as it is reported on a WebSocket.
pub(crate) struct SocketError {
    pub(crate) problem: SocketProblem,
    /// The position at which the request was refused.
    pub(crate) position: Option<String>,
    pub(crate) replayed: bool,
}

/// The body of an error response (RFC 9457).
#[derive(serde::Serialize, schemars::JsonSchema)]
#[schemars(rename = "Problem")]
pub(crate) struct Written {
    #[serde(flatten)]
    problem: quorate_client::wire::Problem,
    #[serde(skip_serializing_if = "Option::is_none")]
    oldest: Option<String>,
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    held: Option<Box<HeldBy>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    search: Option<Box<SearchProblem>>,
}
