//! Chooses the error for a failed call: refused, outcome unknown, or unavailable.

use std::time::Duration;

use super::{Request, Retry};
use crate::error::Error;

/// Returns the final error for a refused attempt. If an earlier attempt may have been applied, the refusal is
/// conclusive only when the node looked up the idempotency key and so returned the original result. Refusals before
/// that lookup, and nearly all refusals of requests without a key, leave the outcome unknown.
pub(super) fn error_after_refusal(request: &Request, error: Error, uncertain: bool) -> Error {
    let Error::Refused(problem) = &error else {
        return error;
    };
    if !uncertain || request.is_conclusive(problem.status) {
        return error;
    }
    outcome_unknown(request, format!("a retry was refused: {error}"))
}

/// Returns the final error for a call that has no session for its next attempt.
pub(super) fn error_without_session(request: &Request, error: Error, uncertain: bool) -> Error {
    match uncertain {
        true => outcome_unknown(request, format!("a retry had no session: {error}")),
        false => error,
    }
}

/// Builds the error for a write that may have been applied. Without a key, the detail says whether to repeat it.
fn outcome_unknown(request: &Request, detail: String) -> Error {
    let key = request.key().cloned();
    let detail = match key {
        Some(_) => detail,
        None if request.is_repeatable() => format!("{detail} (safe to repeat)"),
        None => format!("{detail} (not safe to repeat: this request may still be applied after a later one)"),
    };
    Error::OutcomeUnknown { key, detail }
}

/// The last failure of each node. It has one entry per node, so it is bounded by the number of nodes that a client can
/// know.
#[derive(Default)]
pub(super) struct LastFailures(Vec<(usize, Retry)>);

impl LastFailures {
    pub(super) fn record(&mut self, node: usize, again: Retry) {
        let spoke_before = self.0.iter().any(|(other, _)| *other == node);
        // An attempt that the call's deadline cut short says nothing new about the node, so keep the node's earlier
        // failure.
        if again.cut_short && spoke_before {
            return;
        }
        self.0.retain(|(other, _)| *other != node);
        self.0.push((node, again));
    }

    /// Returns whether the certificates of all `nodes` nodes were rejected.
    pub(super) fn are_untrusted(&self, nodes: usize) -> bool {
        self.0.len() == nodes && self.0.iter().all(|(_, again)| again.untrusted)
    }

    /// Describes the last answer, if something other than a node has answered at each of the `nodes` URLs.
    pub(super) fn foreign_answer_of_all(&self, nodes: usize) -> Option<String> {
        let (_, last) = self.0.last()?;
        (self.0.len() == nodes && self.0.iter().all(|(_, again)| again.foreign)).then(|| last.detail.clone())
    }

    /// Returns the latest failure, preferring one with a response. The reason why a live node cannot serve is more
    /// useful than the fact that another node is down.
    fn best(mut self) -> Option<Retry> {
        let answered = self.0.iter().rposition(|(_, again)| again.problem.is_some());
        let best = answered.or(self.0.len().checked_sub(1))?;
        Some(self.0.swap_remove(best).1)
    }
}

pub(super) fn give_up(request: &Request, words: LastFailures, uncertain: bool, deadline: Duration) -> Error {
    let best = words.best();
    let untrusted = best.as_ref().is_some_and(|again| again.untrusted);
    let (detail, problem) = best.map_or((String::new(), None), |again| (again.detail, again.problem));
    let within = format!("no result in {}", seconds(deadline));
    let detail = if detail.is_empty() {
        within
    } else if untrusted {
        // Do not mention the time limit, because more time would not fix a rejected certificate.
        detail
    } else {
        format!("{within}: {detail}")
    };
    if uncertain {
        return outcome_unknown(request, detail);
    }
    Error::Unavailable { detail, problem }
}

/// Formats a duration in seconds, rounded to hundredths.
fn seconds(time: Duration) -> String {
    format!("{} s", (time.as_secs_f64() * 100.0).round() / 100.0)
}
