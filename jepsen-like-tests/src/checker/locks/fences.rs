//! Checks the writes to a fenced external resource, which rejects tokens smaller than the largest it has seen.

use super::operations::{Action, Lock, UseOutcome};
use super::order::EarliestEnds;
use crate::checker::Findings;

pub(super) fn check(name: &str, lock: &Lock, ends: &EarliestEnds, judgement: &mut Findings) {
    let mut accepted: Vec<(u64, u64, u64)> = Vec::new();
    for used in &lock.uses {
        match (used.action, used.result) {
            (Action::Fence(Some(seq)), _) => accepted.push((seq, used.token, used.span.index)),
            // A rejection means that another client had a larger token. That must not happen while this token is held.
            (Action::Fence(None), UseOutcome::Lost)
                if ends.get(&used.token).is_some_and(|end| used.span.complete_ns < *end) =>
            {
                judgement.report_violation(format_args!(
                    "fenced off: the resource of {name} refused token {} of event {}, while it was held",
                    used.token, used.span.index
                ));
            }
            _ => {}
        }
    }
    accepted.sort_unstable();
    for pair in accepted.windows(2) {
        let ((_, before, earlier), (_, token, index)) = (pair[0], pair[1]);
        if token < before {
            judgement.report_violation(format_args!(
                "fence broken: the resource of {name} accepted token {token} of event {index} after token {before} of event \
                 {earlier}"
            ));
        }
    }
}
