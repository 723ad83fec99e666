//! The error type of all calls.

use crate::wire::Problem;

/// The reason why a call failed. Each variant says whether a write may have been applied.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// The store refused the request and applied nothing. Retrying the same request will not help, unless a quota
    /// was used up and its period has ended.
    #[error("{}", refusal(.0))]
    Refused(Box<Problem>),
    /// A write may or may not have been applied. It is safe to retry with the idempotency key `key`: the write is
    /// applied only once, and the retry gets the original response. `key` is `None` for writes that are sent without
    /// one, and `detail` then says whether and how they can be repeated. Most of those, such as cluster changes, are
    /// safe to repeat as they are. A WebSocket send needs the same `client_id`.
    #[error("the outcome is not known: {detail}{}", key_hint(key.as_deref()))]
    OutcomeUnknown { key: Option<String>, detail: String },
    /// No node could serve the call within the deadline. Nothing was applied.
    #[error("no node could serve the request: {detail}")]
    Unavailable {
        detail: String,
        /// The most recent error response from a node, if there was one.
        problem: Option<Box<Problem>>,
    },
    /// The response does not follow the API. The endpoint may not be a Quorate node.
    #[error("not a valid response from a Quorate node: {detail}")]
    BadResponse {
        detail: String,
        /// Whether the request was a write, which may then have been applied.
        write: bool,
    },
    /// An argument or option was invalid, and nothing was sent.
    #[error("{0}")]
    Invalid(String),
}

impl Error {
    /// Returns whether a write that failed with this error may still have been applied.
    pub fn outcome_unknown(&self) -> bool {
        match self {
            Error::OutcomeUnknown { .. } => true,
            Error::BadResponse { write, .. } => *write,
            Error::Refused(_) | Error::Unavailable { .. } | Error::Invalid(_) => false,
        }
    }

    /// Returns the `code` of a refusal, such as `not_found`, or `None` for other errors.
    pub fn code(&self) -> Option<&str> {
        match self {
            Error::Refused(problem) => Some(&problem.code),
            _ => None,
        }
    }
}

fn key_hint(key: Option<&str>) -> String {
    key.map(|key| format!(" (safe to repeat with the idempotency key {key})"))
        .unwrap_or_default()
}

/// Formats a refusal from its detail, or from its title if it has no detail.
fn refusal(problem: &Problem) -> String {
    let what = if problem.detail.is_empty() {
        &problem.title
    } else {
        &problem.detail
    };
    format!("{what} ({} {})", problem.status, problem.code)
}
