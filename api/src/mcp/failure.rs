//! The error of a tool. It says what a language model can do about it.

use quorate_client::wire;
use serde_json::json;

use crate::http::problem::Problem;

/// A `detail` can quote an argument, or the reason that a check of messages gave.
const DETAIL_BYTES_MAX: usize = 1000;

pub(super) struct Failure {
    problem: Box<wire::Problem>,
    is_replayed: bool,
}

impl From<Problem> for Failure {
    fn from(mut problem: Problem) -> Self {
        Self {
            is_replayed: problem.is_replayed(),
            problem: Box::new(problem.take_wire_form("")),
        }
    }
}

impl From<serde_json::Error> for Failure {
    fn from(_: serde_json::Error) -> Self {
        Problem::internal("a tool could not convert its answer: this is a bug", false).into()
    }
}

impl Failure {
    pub(super) fn arguments(detail: impl Into<String>) -> Self {
        Problem::bad_request(detail).into()
    }

    pub(super) fn read_only() -> Self {
        Problem::forbidden("this connection may only read: the user can connect again and allow writing").into()
    }

    pub(super) fn code(&self) -> &str {
        &self.problem.code
    }

    /// Returns whether the caller may not see the thing, or it does not exist.
    pub(super) fn is_hidden(&self) -> bool {
        matches!(self.code(), "not_found" | "forbidden" | "not_a_member" | "banned")
    }

    pub(super) fn to_json(&self) -> String {
        let detail = &self.problem.detail[..self.problem.detail.floor_char_boundary(DETAIL_BYTES_MAX)];
        json!({"error": self.code(), "detail": detail, "advice": self.advice()}).to_string()
    }

    fn advice(&self) -> &'static str {
        match self.code() {
            _ if self.problem.outcome == "unknown" => {
                "It may have worked. Repeat the call with exactly the same arguments: it then takes effect once."
            }
            _ if self.is_replayed => {
                "This is the refusal of an earlier try. If its cause is gone, use a new `idempotency_key`."
            }
            "disk_full" => "Nothing was changed. Tell the user that an admin must free space on the server.",
            _ if self.problem.retryable => "Nothing was changed. Wait a few seconds, then repeat the same call.",
            "not_found" => {
                "Use `room` exactly as list_rooms gives it, `user` as find_people gives it, and the `seq` of a message \
                 in that room. A room that the user has not allowed for this connection is not found either."
            }
            "not_a_member" => "The user is not in this room, and no tool joins rooms. Tell the user.",
            "bad_request" | "invalid" => "Correct the arguments as the tool's description says, and call it again.",
            "too_large" => "Shorten the text, or send it as several messages.",
            "idempotency_mismatch" => "This message was tried before. See with read_room whether it has arrived.",
            "unauthenticated" => "The connection has ended. The user must connect again.",
            _ => "Repeating the call will not help. Tell the user why it was refused.",
        }
    }
}
