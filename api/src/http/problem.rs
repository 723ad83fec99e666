//! Error responses: RFC 9457 problem details, extended with `code`, `request_id`, `retryable` and `outcome`.

use std::fmt::{self, Write};

use axum::body::Body;
use axum::response::Response;
use http::StatusCode;
use http::header::{self, HeaderName, HeaderValue};
use quorate_client::wire::socket::SocketProblem;
use quorate_client::wire::{LockHolder, QueuedWaiter};
use quorate_state_machine::{Code, Position, Rejection};
use serde_json::value::RawValue;

use crate::http::header_names::{IDEMPOTENCY_REPLAYED, X_POSITION};
use crate::replica::{AdminError, ReplicaError};

/// The kind of an error, which determines its status and code. The variants are in the order in which the API checks
/// for them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    NoRoute,
    MethodNotAllowed,
    UnsupportedMediaType,
    TooLarge,
    BadRequest,
    /// 408: the body did not arrive in time.
    BodyTimeout,
    /// The state machine refused a command or a query.
    Refused(Code),
    /// 416: the range starts after the end of the file.
    RangeNotSatisfiable,
    Overloaded,
    NoLeader,
    NotReady,
    ShuttingDown,
    CommitUnknown,
    DiskFull,
    /// A bug or fault in this node.
    Internal,
}

impl Kind {
    /// All kinds, in declaration order.
    pub(crate) const ALL: [Kind; 30] = [
        Kind::NoRoute,
        Kind::MethodNotAllowed,
        Kind::UnsupportedMediaType,
        Kind::TooLarge,
        Kind::BadRequest,
        Kind::BodyTimeout,
        Kind::Refused(Code::Unauthenticated),
        Kind::Refused(Code::IdempotencyMismatch),
        Kind::Refused(Code::NotFound),
        Kind::Refused(Code::Forbidden),
        Kind::Refused(Code::NotAMember),
        Kind::Refused(Code::Banned),
        Kind::Refused(Code::PreconditionFailed),
        Kind::Refused(Code::LockLost),
        Kind::Refused(Code::AlreadyExists),
        Kind::Refused(Code::LockHeld),
        Kind::Refused(Code::Conflict),
        Kind::Refused(Code::Invalid),
        Kind::Refused(Code::BadRequest),
        Kind::Refused(Code::TooLarge),
        Kind::Refused(Code::RateLimited),
        Kind::Refused(Code::PositionExpired),
        Kind::RangeNotSatisfiable,
        Kind::Overloaded,
        Kind::NoLeader,
        Kind::NotReady,
        Kind::ShuttingDown,
        Kind::CommitUnknown,
        Kind::DiskFull,
        Kind::Internal,
    ];

    pub(crate) fn status(self) -> StatusCode {
        self.row().0
    }

    pub(crate) fn code(self) -> &'static str {
        self.row().1
    }

    pub(crate) fn title(self) -> &'static str {
        self.row().2
    }

    /// Returns the status, the `code`, the title, and whether the same request may succeed later.
    fn row(self) -> (StatusCode, &'static str, &'static str, bool) {
        use StatusCode as S;
        match self {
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
            Kind::Internal => (S::INTERNAL_SERVER_ERROR, "internal", "Internal error", false),
            Kind::Refused(code) => refusal(code),
        }
    }
}

impl From<Code> for Kind {
    fn from(code: Code) -> Self {
        Kind::Refused(code)
    }
}

fn refusal(code: Code) -> (StatusCode, &'static str, &'static str, bool) {
    use StatusCode as S;
    match code {
        Code::Unauthenticated => (S::UNAUTHORIZED, "unauthenticated", "Unauthenticated", false),
        Code::IdempotencyMismatch => (
            S::UNPROCESSABLE_ENTITY,
            "idempotency_mismatch",
            "The key was used with another request",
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
    headers: Vec<(HeaderName, HeaderValue)>,
    /// For 410, the oldest position from which this node can resume.
    oldest: Option<String>,
    /// For 409 `lock_held`, the holders and waiters of the lock.
    held: Option<Box<HeldBy>>,
}

/// Who holds a lock, and who waits for it.
#[derive(Debug, Clone, serde::Serialize, schemars::JsonSchema)]
pub(crate) struct HeldBy {
    #[schemars(with = "Vec<LockHolder>")]
    pub(crate) holders: Vec<Box<RawValue>>,
    pub(crate) queue: Vec<QueuedWaiter>,
}

/// The maximum length of a detail. A detail may quote the caller's input, so it is truncated to keep errors small.
const DETAIL_BYTES_MAX: usize = 512;

/// Formats a detail and stops at the maximum length. Once escaped, a string from a body can be six times as long as the
/// body.
pub(crate) fn truncate_detail(detail: impl fmt::Display) -> String {
    struct Cut(String);

    impl Write for Cut {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            let fitting = text.floor_char_boundary(DETAIL_BYTES_MAX - self.0.len());
            self.0.push_str(&text[..fitting]);
            if fitting < text.len() { Err(fmt::Error) } else { Ok(()) }
        }
    }

    let mut out = Cut(String::new());
    if write!(out, "{detail}").is_err() {
        out.0.push('…');
    }
    out.0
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

impl Problem {
    pub(crate) fn new(kind: Kind, detail: impl Into<String>) -> Self {
        let mut detail: String = detail.into();
        if detail.len() > DETAIL_BYTES_MAX {
            detail = truncate_detail(detail);
        }
        let status = kind.row().0;
        let mut headers = Vec::new();
        if matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE) {
            headers.push((header::RETRY_AFTER, HeaderValue::from(RETRY_AFTER_S)));
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.push((header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer")));
        }
        let outcome_unknown = kind == Kind::CommitUnknown;
        Self {
            kind,
            detail,
            redirect: false,
            outcome_unknown,
            headers,
            oldest: None,
            held: None,
        }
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
        Self::new(Kind::Refused(rejection.code), rejection.detail)
    }

    /// Creates an internal error. `outcome_unknown` says whether a write may already have been applied.
    pub(crate) fn internal(detail: impl Into<String>, outcome_unknown: bool) -> Self {
        Self {
            outcome_unknown,
            ..Self::new(Kind::Internal, detail)
        }
    }

    /// Converts a replica error. A read has no outcome that could be unknown, so it gets a retryable 503 instead.
    pub(crate) fn from_replica(error: ReplicaError, is_read: bool, path_and_query: &str) -> Self {
        let detail = error.to_string();
        match error {
            ReplicaError::Redirect { client_url } => {
                let location = format!("{}{path_and_query}", client_url.trim_end_matches('/'));
                match HeaderValue::try_from(location) {
                    Ok(location) => Self {
                        redirect: true,
                        ..Self::new(Kind::NotReady, detail)
                    }
                    .with_header(header::LOCATION, location),
                    Err(_) => Self::new(Kind::NoLeader, "the leader's address is not a valid header value"),
                }
            }
            ReplicaError::NoLeader => Self::new(Kind::NoLeader, detail),
            ReplicaError::NotReady(_) => Self::new(Kind::NotReady, detail),
            ReplicaError::ShuttingDown => Self::new(Kind::ShuttingDown, detail),
            ReplicaError::Overloaded(_) => Self::new(Kind::Overloaded, detail),
            ReplicaError::DiskFull => Self::new(Kind::DiskFull, detail),
            ReplicaError::PositionExpired => Self::new(Kind::Refused(Code::PositionExpired), detail),
            ReplicaError::CommitUnknown(_) if is_read => Self::new(Kind::NotReady, detail),
            ReplicaError::CommitUnknown(_) => Self::new(Kind::CommitUnknown, detail),
        }
    }

    /// Converts the error of a cluster change or a cluster query.
    pub(crate) fn from_admin(error: AdminError, is_read: bool, path_and_query: &str) -> Self {
        let (code, detail) = match error {
            AdminError::NotFound(detail) => (Code::NotFound, detail),
            AdminError::AlreadyExists(detail) => (Code::AlreadyExists, detail),
            AdminError::Conflict(detail) => (Code::Conflict, detail),
            AdminError::Invalid(detail) => (Code::Invalid, detail),
            AdminError::Replica(error) => return Self::from_replica(error, is_read, path_and_query),
        };
        Self::new(Kind::Refused(code), detail)
    }

    pub(crate) fn with_header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers.push((name, value));
        self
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

    pub(crate) fn is_lock_held(&self) -> bool {
        self.kind == Kind::Refused(Code::LockHeld)
    }

    #[cfg(test)]
    pub(crate) fn code(&self) -> &'static str {
        self.kind.row().1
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
    fn to_wire(&mut self, request_id: &str) -> quorate_client::wire::Problem {
        let (status, code, title, retryable) = self.kind.row();
        quorate_client::wire::Problem {
            type_: format!("urn:quorate:problem:{code}"),
            title: title.to_owned(),
            status: status.as_u16(),
            detail: std::mem::take(&mut self.detail),
            code: code.to_owned(),
            request_id: request_id.to_owned(),
            retryable,
            outcome: if self.outcome_unknown { "unknown" } else { "not_applied" }.to_owned(),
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
                problem: self.to_wire(request_id),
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
                problem: self.to_wire(request_id),
                oldest: self.oldest,
                held: self.held,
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
}
