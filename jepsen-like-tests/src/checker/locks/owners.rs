//! Checks that each attempt to acquire a lock passes through its stages in order: waiting, holding, and finished. Also
//! checks that waiters are served in order.

use std::collections::{HashMap, HashSet};

use super::LockState;
use super::operations::{Action, Lock, Span, UseOutcome};
use crate::checker::Findings;
use crate::checker::operation::Outcome;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Waits,
    Holds,
    Gone,
}

/// A fact about the lock's owners, known once an operation has ended.
enum Fact<'a> {
    Of(&'a str, Stage),
    Look(&'a LockState),
}

pub(super) fn check(name: &str, lock: &Lock, judgement: &mut Findings) {
    let mut facts = facts(lock);
    facts.sort_by_key(|(known_ns, _)| *known_ns);
    let mut looks: Vec<&(Span, LockState)> = lock.reads.iter().collect();
    looks.sort_by_key(|(span, _)| span.invoke_ns);
    let tokens = tokens(lock);

    let mut known: HashMap<&str, Stage> = HashMap::new();
    let mut present: HashSet<&str> = HashSet::new();
    let mut before: Option<&LockState> = None;
    let mut facts = facts.into_iter().peekable();
    for (span, seen) in looks {
        while let Some((_, fact)) = facts.next_if(|(known_ns, _)| *known_ns < span.invoke_ns) {
            match fact {
                Fact::Of(owner, stage) => advance(&mut known, owner, stage),
                Fact::Look(seen) => {
                    let now: HashSet<&str> = owners(seen).map(|(owner, _)| owner).collect();
                    for owner in present.difference(&now) {
                        advance(&mut known, owner, Stage::Gone);
                    }
                    for (owner, stage) in owners(seen) {
                        advance(&mut known, owner, stage);
                    }
                    present = now;
                    before = Some(seen);
                }
            }
        }
        for (owner, stage) in owners(seen) {
            if known.get(owner).is_some_and(|known| *known > stage) {
                let (was, is) = (known[owner], stage);
                judgement.report_violation(format_args!(
                    "back again: event {} sees that {owner} {} {name}, after it {}",
                    span.index,
                    if is == Stage::Holds { "holds" } else { "waits for" },
                    if was == Stage::Gone {
                        "was gone"
                    } else {
                        "held the lock"
                    }
                ));
            }
        }
        if let Some(holder) = &seen.holder {
            if let Some(token) = tokens.get(holder.owner.as_str())
                && *token != holder.token
            {
                judgement.report_violation(format_args!(
                    "two tokens: event {} sees that {} holds {name} with token {}; its grant had {token}",
                    span.index, holder.owner, holder.token
                ));
            }
            if let Some(before) = before {
                check_queue_order(name, span, before, seen, &holder.owner, judgement);
            }
        }
    }
}

/// Checks that the holder did not overtake a waiter that was ahead of it and is still waiting.
fn check_queue_order(
    name: &str,
    span: &Span,
    before: &LockState,
    now: &LockState,
    owner: &str,
    judgement: &mut Findings,
) {
    let Some(index) = before.queue.iter().position(|waiter| waiter == owner) else {
        return;
    };
    let still: HashSet<&String> = now.queue.iter().collect();
    if let Some(passed) = before.queue[..index].iter().find(|waiter| still.contains(waiter)) {
        judgement.report_violation(format_args!(
            "out of turn: event {} sees that {owner} holds {name}, but {passed} queued earlier and still waits",
            span.index
        ));
    }
}

fn advance<'a>(known: &mut HashMap<&'a str, Stage>, owner: &'a str, stage: Stage) {
    let at = known.entry(owner).or_insert(stage);
    *at = stage.max(*at);
}

fn owners(seen: &LockState) -> impl Iterator<Item = (&str, Stage)> {
    let holder = seen.holder.iter().map(|holder| (holder.owner.as_str(), Stage::Holds));
    holder.chain(seen.queue.iter().map(|owner| (owner.as_str(), Stage::Waits)))
}

/// Returns the token that each owner received with its grant.
fn tokens(lock: &Lock) -> HashMap<&str, u64> {
    let granted = lock
        .attempts
        .iter()
        .filter_map(|attempt| Some((attempt.request.owner.as_str(), attempt.granted?.token)));
    granted.collect()
}

fn facts(lock: &Lock) -> Vec<(u64, Fact<'_>)> {
    let mut facts = Vec::new();
    let mut owner_of: HashMap<u64, &str> = HashMap::new();
    for attempt in &lock.attempts {
        let owner = attempt.request.owner.as_str();
        match (attempt.outcome, attempt.granted) {
            (Outcome::Done, Some(granted)) => {
                owner_of.insert(granted.token, owner);
                facts.push((attempt.span.complete_ns, Fact::Of(owner, Stage::Holds)));
            }
            (Outcome::Refused, _) => facts.push((attempt.span.complete_ns, Fact::Of(owner, Stage::Gone))),
            _ => {}
        }
    }
    for used in &lock.uses {
        let is_over = used.action == Action::Release && used.result == UseOutcome::Done;
        if let (true, Some(owner)) = (is_over, owner_of.get(&used.token)) {
            facts.push((used.span.complete_ns, Fact::Of(owner, Stage::Gone)));
        }
    }
    facts.extend(
        lock.reads
            .iter()
            .map(|(span, seen)| (span.complete_ns, Fact::Look(seen))),
    );
    facts
}
