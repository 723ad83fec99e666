//! Groups the operations of a history by lock.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use serde_json::Value;

use super::{ACQUIRE, Acquire, DRAIN, FENCE, Granted, LOST, LockState, READ, RELEASE, RENEW, TokenRequest};
use crate::checker::Findings;
use crate::checker::operation::Outcome;
use crate::checker::pairs::{Pair, pairs};
use crate::checker::updates::{ADD, Addition};
use crate::history::Event;

/// An operation's event index, start time and end time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Span {
    pub(super) index: u64,
    pub(super) invoke_ns: u64,
    pub(super) complete_ns: u64,
}

impl Span {
    fn of(pair: &Pair<'_>) -> Self {
        Self {
            index: pair.index(),
            invoke_ns: pair.invoke_ns(),
            complete_ns: pair.complete_ns(),
        }
    }
}

#[derive(Debug)]
pub(super) struct Attempt {
    pub(super) span: Span,
    pub(super) request: Acquire,
    pub(super) outcome: Outcome,
    pub(super) granted: Option<Granted>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    /// A renewal, with the requested ttl. `None` keeps the previous ttl.
    Renew(Option<u64>),
    Release,
    /// A guarded write to the store, with its rev if known.
    Write(Option<u64>),
    /// A write to an external resource, with its sequence number if it was accepted.
    Fence(Option<u64>),
}

/// The outcome of an operation under a token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UseOutcome {
    Done,
    /// Rejected because the token is stale.
    Lost,
    NotDone,
    Unknown,
}

/// An operation performed under a token.
#[derive(Debug, Clone, Copy)]
pub(super) struct TokenUse {
    pub(super) span: Span,
    pub(super) token: u64,
    pub(super) action: Action,
    pub(super) result: UseOutcome,
}

#[derive(Debug, Default)]
pub(super) struct Lock {
    pub(super) attempts: Vec<Attempt>,
    pub(super) uses: Vec<TokenUse>,
    pub(super) reads: Vec<(Span, LockState)>,
    /// The event indexes of failed attempts to acquire the lock at the end of the run.
    pub(super) stuck: Vec<u64>,
}

pub(super) fn locks(events: &[Event]) -> Result<BTreeMap<String, Lock>> {
    let mut locks: BTreeMap<String, Lock> = BTreeMap::new();
    for pair in pairs(events, &["lock.", "fence.", ADD])? {
        add(&mut locks, &pair).with_context(|| format!("event {}", pair.index()))?;
    }
    Ok(locks)
}

fn add(locks: &mut BTreeMap<String, Lock>, pair: &Pair<'_>) -> Result<()> {
    let (span, outcome) = (Span::of(pair), pair.outcome());
    let is_lost = || pair.end.and_then(|end| end.value.as_ref()).and_then(Value::as_str) == Some(LOST);
    let result = match outcome {
        Outcome::Done => UseOutcome::Done,
        Outcome::Refused if is_lost() => UseOutcome::Lost,
        Outcome::Refused => UseOutcome::NotDone,
        Outcome::Unknown => UseOutcome::Unknown,
    };
    let (name, under, action) = match pair.f() {
        ADD => {
            let Addition { lock, token, is_fenced } = pair.request_value()?;
            if !is_fenced {
                return Ok(());
            }
            let rev = pair.end.and_then(|end| end.rev);
            (lock, TokenRequest { token, ttl_ms: None }, Action::Write(rev))
        }
        RENEW => {
            let under: TokenRequest = pair.request_value()?;
            (pair.key()?.to_owned(), under, Action::Renew(under.ttl_ms))
        }
        RELEASE => (pair.key()?.to_owned(), pair.request_value()?, Action::Release),
        FENCE => {
            let seq = pair.end.and_then(|end| end.seq);
            let seq = (outcome == Outcome::Done)
                .then(|| seq.context("an accepted fence write has no seq"))
                .transpose()?;
            let action = Action::Fence(seq);
            // The resource rejects a write only if its token is stale.
            let result = if outcome == Outcome::Refused {
                UseOutcome::Lost
            } else {
                result
            };
            let under: TokenRequest = pair.request_value()?;
            let lock = locks.entry(pair.key()?.to_owned()).or_default();
            lock.uses.push(TokenUse {
                span,
                token: under.token,
                action,
                result,
            });
            return Ok(());
        }
        ACQUIRE => {
            let granted = (outcome == Outcome::Done).then(|| pair.answered()).transpose()?;
            let lock = locks.entry(pair.key()?.to_owned()).or_default();
            lock.attempts.push(Attempt {
                span,
                request: pair.request_value()?,
                outcome,
                granted,
            });
            return Ok(());
        }
        READ => {
            let lock = locks.entry(pair.key()?.to_owned()).or_default();
            if outcome == Outcome::Done {
                lock.reads.push((span, pair.answered()?));
            }
            return Ok(());
        }
        DRAIN => {
            let lock = locks.entry(pair.key()?.to_owned()).or_default();
            if outcome != Outcome::Done {
                lock.stuck.push(span.index);
            }
            return Ok(());
        }
        other => bail!("unknown operation {other}"),
    };
    let lock = locks.entry(name).or_default();
    lock.uses.push(TokenUse {
        span,
        token: under.token,
        action,
        result,
    });
    Ok(())
}

pub(super) fn count(locks: &BTreeMap<String, Lock>, judgement: &mut Findings) {
    let mut add = |what, more: usize| *judgement.counts.entry(what).or_default() += more as u64;
    add("locks", locks.len());
    // Report this count even if it is zero, which shows that there was nothing to check.
    add("grants", 0);
    for lock in locks.values() {
        let attempts = |outcome| {
            lock.attempts
                .iter()
                .filter(|attempt| attempt.outcome == outcome)
                .count()
        };
        let uses = |which: fn(&Action) -> bool, result| {
            lock.uses
                .iter()
                .filter(|used| which(&used.action) && used.result == result)
                .count()
        };
        add("grants", attempts(Outcome::Done));
        add("attempts that came to nothing", attempts(Outcome::Refused));
        add("attempts unknown or cancelled", attempts(Outcome::Unknown));
        add(
            "renewals",
            uses(|action| matches!(action, Action::Renew(_)), UseOutcome::Done),
        );
        add(
            "releases",
            uses(|action| matches!(action, Action::Release), UseOutcome::Done),
        );
        add(
            "guarded writes",
            uses(|action| matches!(action, Action::Write(_)), UseOutcome::Done),
        );
        add(
            "guarded writes that were too late",
            uses(|action| matches!(action, Action::Write(_)), UseOutcome::Lost),
        );
        add(
            "writes that a fence accepted",
            uses(|action| matches!(action, Action::Fence(_)), UseOutcome::Done),
        );
        add(
            "writes that a fence refused",
            uses(|action| matches!(action, Action::Fence(_)), UseOutcome::Lost),
        );
        add("looks", lock.reads.len());
    }
}
