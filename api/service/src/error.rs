//! Why the service did not do what it was asked. Each protocol renders an [`Error`] in its own format.

use std::fmt::{self, Write};

pub use quorate_state_machine::engine::rejection::Cause;
use quorate_state_machine::{Code, Position, Rejection};

use crate::replica::{AdminError, ReplicaError};

/// The kind of an error, from which a protocol derives its status and code. The variants are in the order in
/// which a request is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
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
    pub const ALL: [Kind; 30] = [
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
}

impl From<Code> for Kind {
    fn from(code: Code) -> Self {
        Kind::Refused(code)
    }
}

/// A refusal, a failure or a redirect. Large details are boxed, because errors are the rare case.
#[derive(Debug, Clone)]
pub struct Error {
    pub kind: Kind,
    pub detail: String,
    /// Whether a write may have been applied.
    pub outcome_unknown: bool,
    /// The URL on the leader at which the client should repeat the request.
    pub redirect: Option<Box<str>>,
    /// The seconds to wait before a retry, if the limit that was reached determines them.
    pub retry_after_s: Option<u64>,
    pub cause: Option<Cause>,
    /// Whether the client's connection should be closed.
    pub closes_connection: bool,
    /// The position at which the state machine refused the request.
    pub position: Option<Position>,
    /// Whether the refusal is the stored result of an earlier request with the same idempotency key.
    pub replayed: bool,
    /// For an expired position, the node's current position, from which the client can start again.
    pub oldest: Option<Box<Position>>,
}

impl Error {
    pub fn new(kind: Kind, detail: impl Into<String>) -> Self {
        let mut detail: String = detail.into();
        if detail.len() > DETAIL_BYTES_MAX {
            detail = truncate_detail(detail);
        }
        Self {
            kind,
            detail,
            outcome_unknown: kind == Kind::CommitUnknown,
            redirect: None,
            retry_after_s: None,
            cause: None,
            closes_connection: false,
            position: None,
            replayed: false,
            oldest: None,
        }
    }

    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(Kind::BadRequest, detail)
    }

    pub fn too_large(detail: impl Into<String>) -> Self {
        Self::new(Kind::TooLarge, detail)
    }

    pub fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(Kind::Refused(Code::Forbidden), detail)
    }

    pub fn unauthenticated(detail: impl Into<String>) -> Self {
        Self::new(Kind::Refused(Code::Unauthenticated), detail)
    }

    pub fn refused(rejection: Rejection) -> Self {
        if rejection.code == Code::Internal {
            return Self::internal(rejection.detail, false);
        }
        Self {
            retry_after_s: rejection.wait_s.0,
            cause: rejection.cause.0,
            ..Self::new(Kind::Refused(rejection.code), rejection.detail)
        }
    }

    /// Creates an internal error. `outcome_unknown` says whether a write may already have been applied.
    pub fn internal(detail: impl Into<String>, outcome_unknown: bool) -> Self {
        Self {
            outcome_unknown,
            ..Self::new(Kind::Internal, detail)
        }
    }

    /// Converts a replica error. A read has no outcome that could be unknown, so it gets a retryable error instead. A
    /// redirect points to `path_and_query` on the leader.
    pub fn from_replica(error: ReplicaError, is_read: bool, path_and_query: &str) -> Self {
        let detail = error.to_string();
        match error {
            ReplicaError::Redirect { client_url } => Self {
                redirect: Some(format!("{}{path_and_query}", client_url.trim_end_matches('/')).into()),
                ..Self::new(Kind::NotReady, detail)
            },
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
    pub fn from_admin(error: AdminError, is_read: bool, path_and_query: &str) -> Self {
        let (code, detail) = match error {
            AdminError::NotFound(detail) => (Code::NotFound, detail),
            AdminError::AlreadyExists(detail) => (Code::AlreadyExists, detail),
            AdminError::Conflict(detail) => (Code::Conflict, detail),
            AdminError::Invalid(detail) => (Code::Invalid, detail),
            AdminError::Replica(error) => return Self::from_replica(error, is_read, path_and_query),
        };
        Self::new(Kind::Refused(code), detail)
    }

    pub(crate) fn with_retry_after_s(mut self, seconds: u64) -> Self {
        self.retry_after_s = Some(seconds);
        self
    }

    /// Returns the code if the state machine or this node refused the request, or `None` for other errors.
    pub fn refusal_code(&self) -> Option<Code> {
        match self.kind {
            Kind::Refused(code) => Some(code),
            _ => None,
        }
    }
}

/// The maximum length of a detail. A detail may quote the caller's input, so it is truncated to keep errors small.
const DETAIL_BYTES_MAX: usize = 512;

/// Formats a detail and stops at the maximum length. Once escaped, a string from a body can be six times as long as the
/// body.
pub fn truncate_detail(detail: impl fmt::Display) -> String {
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
