//! Checks that the order of tokens agrees with real time, and that each hold lasted as long as promised.

use std::collections::{BTreeMap, HashMap};

use super::operations::{Action, Lock, Span, UseOutcome};
use crate::checker::Findings;

/// The tolerance for rounding. The store counts whole milliseconds, both at the grant and at the expiry.
const ROUNDING_NS: u64 = 2_000_000;
const MS: u64 = 1_000_000;
const READ_OF_HELD_LOCK: &str = "a read of the held lock";

/// The earliest time at which each token's hold can have ended.
pub(super) type EarliestEnds = HashMap<u64, u64>;

/// The phases of a token's life, in the order in which its operations take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Grant,
    Held,
    Release,
    Free,
}

struct Ordered {
    token: u64,
    phase: Phase,
    span: Span,
    what: &'static str,
    /// Whether the operation is a read.
    is_read: bool,
}

/// The known facts about the hold under one token.
#[derive(Default)]
struct Hold {
    ttl_ns: Option<u64>,
    /// For each renewal: its request time, its ttl, and whether it was acknowledged.
    renewals: Vec<(u64, u64, bool)>,
    /// The time of the first release request that may have been applied.
    release_ns: Option<u64>,
}

impl Hold {
    /// Describes the inputs from which the hold's end is computed, for violation messages.
    fn terms(&self) -> String {
        let ms = |ns: u64| ns / MS;
        let mut terms = format!("ttl {} ms", ms(self.ttl_ns.unwrap_or_default()));
        if let Some((asked_ns, ttl_ns, is_done)) = self.renewals.last() {
            let outcome = if *is_done { "done" } else { "unknown" };
            terms += &format!(
                ", last renewal ({outcome}) for {} ms asked for at {asked_ns} ns",
                ms(*ttl_ns)
            );
        }
        if let Some(release_ns) = self.release_ns {
            terms += &format!(", release asked for at {release_ns} ns");
        }
        terms
    }

    /// Returns the earliest time at which the hold can have ended, given that it began no earlier than `granted_ns`.
    fn end(&self, granted_ns: u64) -> u64 {
        let Some(ttl_ns) = self.ttl_ns else { return granted_ns };
        let from = |asked_ns: u64, ttl_ns: u64| asked_ns.max(granted_ns).saturating_add(ttl_ns);
        let done = self.renewals.iter().rposition(|(_, _, is_done)| *is_done);
        let last = done.map(|index| from(self.renewals[index].0, self.renewals[index].1));
        let mut end = last.unwrap_or(granted_ns.saturating_add(ttl_ns));
        // A renewal of unknown outcome may have shortened the hold. This includes one that was requested before the
        // last acknowledged renewal, because it may have been applied later.
        let done_ns = done.map_or(0, |index| self.renewals[index].0);
        for (asked_ns, ttl_ns, _) in self.renewals.iter().filter(|(_, _, is_done)| !is_done) {
            end = end.min(from(done_ns.max(*asked_ns), *ttl_ns));
        }
        end = end.saturating_sub(ROUNDING_NS).max(granted_ns);
        self.release_ns
            .map_or(end, |release_ns| end.min(release_ns.max(granted_ns)))
    }
}

/// Checks one lock. Returns the earliest possible end of each hold.
pub(super) fn check(name: &str, lock: &Lock, judgement: &mut Findings) -> EarliestEnds {
    let holds = holds(lock);
    let mut ends = EarliestEnds::new();
    // The earliest time at which the next operation can take effect, and the reason.
    let (mut moment, mut because) = (0, String::new());
    // The earliest time at which the next change can have been proposed, which is when its ttl starts. Earlier changes
    // raise this bound. Earlier reads do not, because they see only committed changes.
    let (mut proposed, mut proposed_because) = (0, String::new());
    let mut last: Option<(u64, Phase)> = None;
    // The earliest time of the last grant, and the reason.
    let (mut granted_ns, mut granted_because) = (0, String::new());
    for Ordered {
        token,
        phase,
        span,
        what,
        is_read,
    } in ordered(lock)
    {
        let new_token = last.is_none_or(|(before, _)| before != token);
        if let Some((before, _)) = last
            && (new_token || phase == Phase::Free)
            && let Some(hold) = holds.get(&before)
        {
            let end = hold.end(granted_ns);
            let why = || {
                format!(
                    "token {before} was held until {end} ns at least: {} (granted at {granted_ns} ns at the earliest: \
                     {granted_because})",
                    hold.terms()
                )
            };
            if end > moment {
                (moment, because) = (end, why());
            }
            if end > proposed {
                (proposed, proposed_because) = (end, why());
            }
        }
        let why = || format!("event {}, which must precede it, had not started", span.index);
        if span.invoke_ns > moment {
            (moment, because) = (span.invoke_ns, why());
        }
        if span.invoke_ns > proposed && !is_read {
            (proposed, proposed_because) = (span.invoke_ns, why());
        }
        if new_token {
            (granted_ns, granted_because) = (proposed, proposed_because.clone());
        }
        if moment > span.complete_ns {
            let kind = match phase {
                Phase::Grant => "granted too early",
                Phase::Held => "used too early",
                Phase::Release => "released too early",
                Phase::Free => "seen free too early",
            };
            judgement.report_violation(format_args!(
                "{kind}: {what} of {name} under token {token}, event {}, ended {} ms too early: {because}",
                span.index,
                (moment - span.complete_ns).div_ceil(MS)
            ));
            // Continue from the observed time, so that one violation is reported only once.
            moment = span.complete_ns;
            proposed = proposed.min(moment);
            because = format!("event {}, which must precede it, ended then", span.index);
            granted_ns = granted_ns.min(moment);
        }
        last = Some((token, phase));
        if new_token && let Some(hold) = holds.get(&token) {
            ends.insert(token, hold.end(granted_ns));
        }
    }
    check_lost(name, lock, &ends, judgement);
    check_revs(name, lock, judgement);
    for index in &lock.stuck {
        judgement.report_violation(format_args!(
            "stuck: event {index} could not acquire {name} after all faults were healed"
        ));
    }
    ends
}

/// Returns the lock's successful operations, sorted by token, phase and start time.
fn ordered(lock: &Lock) -> Vec<Ordered> {
    let mut ordered = Vec::new();
    let mut add_ordered = |token, phase, span, what| {
        ordered.push(Ordered {
            token,
            phase,
            span,
            what,
            is_read: matches!(phase, Phase::Free) || what == READ_OF_HELD_LOCK,
        });
    };
    for attempt in &lock.attempts {
        if let Some(granted) = attempt.granted {
            add_ordered(granted.token, Phase::Grant, attempt.span, "the grant");
        }
    }
    for used in lock.uses.iter().filter(|used| used.result == UseOutcome::Done) {
        match used.action {
            Action::Renew(_) => add_ordered(used.token, Phase::Held, used.span, "a renewal"),
            Action::Write(_) => add_ordered(used.token, Phase::Held, used.span, "a guarded write"),
            Action::Release => add_ordered(used.token, Phase::Release, used.span, "the release"),
            // An external resource does not know who holds the lock, so its writes are not part of the order.
            Action::Fence(_) => {}
        }
    }
    for (span, seen) in &lock.reads {
        match &seen.holder {
            Some(holder) => add_ordered(holder.token, Phase::Held, *span, READ_OF_HELD_LOCK),
            None => add_ordered(seen.last_token, Phase::Free, *span, "a read of the free lock"),
        }
    }
    ordered.sort_by_key(|operation| (operation.token, operation.phase, operation.span.invoke_ns));
    ordered
}

fn holds(lock: &Lock) -> HashMap<u64, Hold> {
    let mut holds: HashMap<u64, Hold> = HashMap::new();
    for attempt in &lock.attempts {
        // If the lock may already have expired when the response arrived, no minimum time of holding it is guaranteed.
        if let Some(granted) = attempt.granted.filter(|granted| granted.expires_in_ms > 0) {
            holds.entry(granted.token).or_default().ttl_ns = Some(attempt.request.ttl_ms * MS);
        }
    }
    for used in &lock.uses {
        let Some(hold) = holds.get_mut(&used.token) else {
            continue;
        };
        let (is_done, may_be_done) = (
            used.result == UseOutcome::Done,
            matches!(used.result, UseOutcome::Done | UseOutcome::Unknown),
        );
        match used.action {
            Action::Renew(ttl_ms) if may_be_done => {
                let before = hold.ttl_ns.unwrap_or_default();
                hold.renewals.push((
                    used.span.invoke_ns,
                    ttl_ms.map_or(before, |ttl_ms| ttl_ms * MS),
                    is_done,
                ));
            }
            Action::Release if may_be_done => {
                let first = hold.release_ns.unwrap_or(u64::MAX);
                hold.release_ns = Some(first.min(used.span.invoke_ns));
            }
            _ => {}
        }
    }
    holds
}

/// Checks that no holder is told that its lock is lost before the lock can have expired or been released.
fn check_lost(name: &str, lock: &Lock, ends: &EarliestEnds, judgement: &mut Findings) {
    let lost = lock
        .uses
        .iter()
        .filter(|used| used.result == UseOutcome::Lost && !matches!(used.action, Action::Fence(_)));
    for used in lost {
        let Some(end) = ends.get(&used.token) else { continue };
        if used.span.complete_ns < *end {
            judgement.report_violation(format_args!(
                "lost too early: event {} was told that token {} of {name} is lost, {} ms before it could be",
                used.span.index,
                used.token,
                (end - used.span.complete_ns).div_ceil(MS)
            ));
        }
    }
}

/// Checks that the tokens of guarded writes never decrease in revision order.
fn check_revs(name: &str, lock: &Lock, judgement: &mut Findings) {
    let mut writes: Vec<(u64, u64, u64)> = Vec::new();
    for used in &lock.uses {
        if let Action::Write(Some(rev)) = used.action {
            writes.push((rev, used.token, used.span.index));
        }
    }
    writes.sort_unstable();
    for pair in writes.windows(2) {
        let ((_, before, earlier), (rev, token, index)) = (pair[0], pair[1]);
        if token < before {
            judgement.report_violation(format_args!(
                "written behind a greater token: event {index}, under token {token} of {name}, has rev {rev}, after \
                 event {earlier} under token {before}"
            ));
        }
    }
}

/// Checks that tokens grow with every grant, across all locks. Two locks that are granted in the same log entry may get
/// the same token, which is only counted.
pub(super) fn check_tokens(locks: &BTreeMap<String, Lock>, judgement: &mut Findings) {
    let mut grants: Vec<(u64, Span, &str)> = Vec::new();
    for (name, lock) in locks {
        for attempt in &lock.attempts {
            grants.extend(
                attempt
                    .granted
                    .map(|granted| (granted.token, attempt.span, name.as_str())),
            );
        }
    }
    grants.sort_by_key(|(token, span, name)| (*token, *name, span.invoke_ns));
    let mut latest: Option<(Span, &str)> = None;
    let mut before: Option<(u64, &str)> = None;
    let mut shared = 0;
    for (token, span, name) in grants {
        match before {
            Some((other, of)) if other == token && of == name => judgement.report_violation(format_args!(
                "given twice: event {} got token {token} of {name}, which was already granted",
                span.index
            )),
            Some((other, _)) if other == token => shared += 1,
            _ => {}
        }
        before = Some((token, name));
        // The order of tokens within one lock is checked by `check`.
        if let Some((later, other)) = latest
            && later.invoke_ns > span.complete_ns
            && other != name
        {
            judgement.report_violation(format_args!(
                "tokens against time: event {} had token {token} of {name} before event {} asked for {other} and got a \
                 smaller one",
                span.index, later.index
            ));
        }
        if latest.is_none_or(|(later, _)| span.invoke_ns > later.invoke_ns) {
            latest = Some((span, name));
        }
    }
    judgement
        .counts
        .insert("grants with a token that another lock has too", shared);
}
