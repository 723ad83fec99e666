//! The state and retry rules of an unfinished send. It does no IO and takes the time as an argument.

use std::time::{Duration, Instant};

use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio_tungstenite::tungstenite::Utf8Bytes;

use crate::attempt::{DISK_FULL_MAX, needs_upgrade};
use crate::error::Error;
use crate::route::backoff;
use crate::wire::socket::SocketProblem;
use crate::wire::{Problem, Sent};

/// A send, as passed to the socket's task.
#[derive(Debug)]
pub(super) struct QueuedSend {
    pub(super) id: u64,
    pub(super) client_id: String,
    /// The encoded frame, which is the same for every attempt.
    pub(super) frame: Utf8Bytes,
    pub(super) deadline: Instant,
    pub(super) answer: oneshot::Sender<Result<Sent, Error>>,
    /// The permit that counts this send as in flight.
    pub(super) _permit: OwnedSemaphorePermit,
}

#[derive(Debug)]
pub(super) struct Pending {
    send: QueuedSend,
    /// The time at which the current attempt was written. `None` if no attempt is in flight.
    sent_at: Option<Instant>,
    /// The earliest time for the next attempt.
    not_before: Option<Instant>,
    /// Whether an earlier attempt may have been applied.
    uncertain: bool,
    failures: u32,
    /// The time at which the current series of "disk full" errors began.
    full_since: Option<Instant>,
    last_problem: Option<Box<Problem>>,
    last_error: String,
}

/// The action to take after an error response.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The refusal is final.
    Final,
    /// Retry on this connection.
    Retry,
    /// Retry at another node, because this one cannot serve.
    SwitchNode,
}

impl Pending {
    pub(super) fn new(order: QueuedSend) -> Self {
        Self {
            send: order,
            sent_at: None,
            not_before: None,
            uncertain: false,
            failures: 0,
            full_since: None,
            last_problem: None,
            last_error: String::new(),
        }
    }

    /// Returns the frame if it is due to be written, and marks it as sent.
    pub(super) fn frame_due(&mut self, now: Instant) -> Option<Utf8Bytes> {
        if self.sent_at.is_some() || self.not_before.is_some_and(|at| at > now) {
            return None;
        }
        (self.sent_at, self.not_before) = (Some(now), None);
        Some(self.send.frame.clone())
    }

    /// Returns when this send next needs attention: its deadline, its next attempt, or the time-out of its current
    /// attempt.
    pub(super) fn due(&self, timeout: Duration) -> Instant {
        let next = self.not_before.or(self.sent_at.map(|at| at + timeout));
        next.map_or(self.send.deadline, |next| next.min(self.send.deadline))
    }

    pub(super) fn deadline(&self) -> Instant {
        self.send.deadline
    }

    pub(super) fn is_overdue(&self, now: Instant, timeout: Duration) -> bool {
        self.sent_at.is_some_and(|at| now >= at + timeout)
    }

    pub(super) fn has_expired(&self, now: Instant) -> bool {
        now >= self.send.deadline
    }

    /// Records that the node has refused the attempt in flight, so that it is sent again on the next connection.
    pub(super) fn on_ended_session(&mut self) {
        self.sent_at = None;
    }

    /// Records that the connection was lost. If an attempt was in flight, its outcome is unknown.
    pub(super) fn on_disconnect(&mut self, words: &str) {
        if self.sent_at.take().is_some() {
            self.uncertain = true;
        }
        words.clone_into(&mut self.last_error);
    }

    pub(super) fn answer(self, answer: Result<Sent, Error>) {
        // The caller may have dropped its future.
        let _ = self.send.answer.send(answer);
    }

    /// Fails the send because its deadline has passed.
    pub(super) fn give_up(self) {
        let detail = match self.last_error.as_str() {
            "" => "timed out".to_owned(),
            words => format!("timed out: {words}"),
        };
        let error = if self.uncertain || self.sent_at.is_some() {
            self.unknown(detail)
        } else {
            Error::Unavailable {
                detail,
                problem: self.last_problem.clone(),
            }
        };
        self.answer(Err(error));
    }

    /// Fails the send after a final refusal.
    ///
    /// If an earlier attempt may have been applied, the outcome stays unknown unless the status is 422. A 422 is
    /// conclusive, because the node sends it only after looking up the `client_id`. It means that the id was used with
    /// a different text, or that the message to reply to is missing.
    pub(super) fn refuse(self, problem: Problem) {
        let error = if self.uncertain && problem.status != 422 {
            self.unknown(format!("a retry was refused: {}", problem.detail))
        } else {
            Error::Refused(Box::new(problem))
        };
        self.answer(Err(error));
    }

    fn unknown(&self, detail: String) -> Error {
        super::outcome_unknown(&detail, &self.send.client_id)
    }

    /// Records an error response, and decides whether and where to retry.
    pub(super) fn on_problem(&mut self, said: &SocketProblem, now: Instant, jitter: f64) -> Verdict {
        let SocketProblem {
            problem,
            retry_after_ms,
        } = said;
        if is_final(problem) || (!self.uncertain && needs_upgrade(problem)) {
            return Verdict::Final;
        }
        self.sent_at = None;
        self.uncertain |= problem.outcome != "not_applied";
        self.last_error = format!("{} ({} {})", problem.detail, problem.status, problem.code);
        self.last_problem = Some(Box::new(problem.clone()));
        if problem.status != 507 {
            self.full_since = None;
        } else if now >= *self.full_since.get_or_insert(now) + DISK_FULL_MAX {
            self.send.deadline = now;
        }
        if problem.status == 503 {
            return Verdict::SwitchNode;
        }
        let asked = Duration::from_millis(retry_after_ms.unwrap_or_default());
        self.not_before = Some(now + asked.max(backoff(self.failures, jitter)));
        self.failures = self.failures.saturating_add(1);
        Verdict::Retry
    }
}

/// Returns whether a retry would get the same refusal.
fn is_final(problem: &Problem) -> bool {
    match problem.status {
        408 | 429 => false,
        507 => !problem.retryable,
        status => status < 500,
    }
}
