//! The checker of suspensions and erasures. It verifies that they lock a user out on every node, that nothing else
//! does, and that an erasure removes that user's texts and name and nothing else.
//!
//! The `key` of an operation is the user's name, except in a drain. One client suspends, lifts and erases a user, one
//! operation at a time, and stops after an unknown outcome. A user's requests are never retried.
//!
//! | `f` | beginning | end |
//! |---|---|---|
//! | `moderation.send` | `value`: a unique text | `ok`: `seq`; `fail`: `value` is a [`Refusal`], if it was one |
//! | `moderation.read` | | `ok`; `fail`: the same |
//! | `moderation.suspend`, `moderation.lift` | | `ok` |
//! | `moderation.erase` | `value`: the user's id | `ok` |
//! | `moderation.drain` | `node` | `ok`: `value` is a [`FinalState`] |

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use serde::{Deserialize, Serialize};

use super::operation::Outcome;
use super::pairs::{Pair, pairs};
use super::{Checker, Findings};
use crate::history::Event;

pub const SEND: &str = "moderation.send";
pub const READ: &str = "moderation.read";
pub const SUSPEND: &str = "moderation.suspend";
pub const LIFT: &str = "moderation.lift";
pub const ERASE: &str = "moderation.erase";
pub const DRAIN: &str = "moderation.drain";
const PREFIX: &str = "moderation.";

const WHILE_SUSPENDED: &str = "refusals of suspended users";
const AFTER_ERASURE: &str = "refusals of erased users";
const AFTER_LIFT: &str = "sends after a lift";
const ERASED: &str = "erased messages";
const KEPT: &str = "kept messages";

/// Why a node refused a user's request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    Suspended,
    SignedOut,
}

/// What one node has at the end of a run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct FinalState {
    /// The ids of the users whose erasure is done.
    pub erased: BTreeSet<u64>,
    /// The seq of each text that is not redacted.
    pub texts: BTreeMap<String, u64>,
    /// The names of the workload's users that occur anywhere in the node's answers.
    pub names: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Moderation;

/// The operations that concern one user.
#[derive(Default)]
struct User<'a> {
    requests: Vec<Pair<'a>>,
    /// Each suspension, with the lift that followed it.
    suspensions: Vec<(Pair<'a>, Option<Pair<'a>>)>,
    erasure: Option<Pair<'a>>,
}

impl Checker for Moderation {
    fn name(&self) -> &'static str {
        "moderation"
    }

    fn description(&self) -> &'static str {
        "only suspended and erased users are locked out, on every node, and an erasure removes only its user"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &[WHILE_SUSPENDED, AFTER_ERASURE, AFTER_LIFT, ERASED, KEPT]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let (mut users, mut drains) = (BTreeMap::<&str, User>::new(), Vec::new());
        for pair in pairs(events, &[PREFIX])? {
            match pair.f() {
                DRAIN => drains.push((pair.index(), pair.answered::<FinalState>()?)),
                _ => users.entry(pair.key()?).or_default().add(pair)?,
            }
        }
        ensure!(users.is_empty() || !drains.is_empty(), "no final state was read");
        let mut findings = Findings::default();
        for (name, user) in users {
            for request in &user.requests {
                user.check_request(name, request, &mut findings)?;
            }
            for (drain, state) in &drains {
                user.check_final_state(name, *drain, state, &mut findings)?;
            }
        }
        Ok(findings)
    }
}

impl<'a> User<'a> {
    fn add(&mut self, pair: Pair<'a>) -> Result<()> {
        match (pair.f(), self.suspensions.last_mut()) {
            (SEND | READ, _) => self.requests.push(pair),
            (SUSPEND, _) => self.suspensions.push((pair, None)),
            (LIFT, Some((_, lift @ None))) => *lift = Some(pair),
            (ERASE, _) => self.erasure = Some(pair),
            (other, _) => bail!("event {}: unexpected operation {other}", pair.index()),
        }
        Ok(())
    }

    fn check_request(&self, name: &str, request: &Pair, findings: &mut Findings) -> Result<()> {
        let is_done_before =
            |other: &Pair| other.outcome() == Outcome::Done && other.complete_ns() < request.invoke_ns();
        let may_precede = |other: &Pair| other.invoke_ns() <= request.complete_ns();
        // The erasure and the suspension that were certainly in force during the whole request.
        let erasure = self.erasure.filter(is_done_before);
        let mut suspensions = self.suspensions.iter();
        let suspension = suspensions.find(|(began, lift)| is_done_before(began) && !lift.iter().any(may_precede));
        let suspension = suspension.map(|(began, _)| *began);
        let index = request.index();
        match request.outcome() {
            Outcome::Done => {
                if let Some(cause) = erasure.or(suspension) {
                    let (f, cause) = (cause.f(), cause.index());
                    findings.report_violation(format_args!(
                        "not locked out: event {index} of {name} succeeded after the {f} of event {cause}"
                    ));
                }
                let is_after_lift = self
                    .suspensions
                    .iter()
                    .filter_map(|(_, lift)| *lift)
                    .any(|lift| is_done_before(&lift));
                count(findings, AFTER_LIFT, is_after_lift && request.f() == SEND);
            }
            Outcome::Refused => {
                let Some(refusal) = request.answered::<Option<Refusal>>()? else {
                    return Ok(());
                };
                let has_cause = match refusal {
                    Refusal::SignedOut => self.erasure.iter().any(may_precede),
                    Refusal::Suspended => (self.suspensions.iter())
                        .any(|(began, lift)| may_precede(began) && !lift.iter().any(is_done_before)),
                };
                if !has_cause {
                    findings.report_violation(format_args!(
                        "locked out without a cause: event {index} of {name} was refused as {refusal:?}"
                    ));
                }
                count(findings, AFTER_ERASURE, erasure.is_some());
                count(findings, WHILE_SUSPENDED, erasure.is_none() && suspension.is_some());
            }
            Outcome::Unknown => {}
        }
        Ok(())
    }

    fn check_final_state(&self, name: &str, drain: u64, state: &FinalState, findings: &mut Findings) -> Result<()> {
        let mut report =
            |kind: &str, what: String| findings.report_violation(format_args!("{kind}: {what}, in event {drain}"));
        if let Some(erasure) = self.erasure {
            // An erasure with an unknown outcome may be at any stage.
            if erasure.outcome() != Outcome::Done {
                return Ok(());
            }
            if !state.erased.contains(&erasure.request_value()?) {
                report("unfinished", format!("the erasure of event {}", erasure.index()));
            }
            if state.names.contains(name) {
                report("name left", format!("{name} was erased by event {}", erasure.index()));
            }
        }
        let (is_erased, mut acknowledged) = (self.erasure.is_some(), 0);
        for send in self.requests.iter().filter(|request| request.f() == SEND) {
            let stored = state.texts.get(&send.request_value::<String>()?).copied();
            let kind = match send.outcome() {
                _ if is_erased => stored.map(|_| "text left"),
                Outcome::Done => (stored.is_none() || stored != send.end.and_then(|end| end.seq)).then_some("lost"),
                Outcome::Refused => stored.map(|_| "refused but stored"),
                Outcome::Unknown => None,
            };
            if let Some(kind) = kind {
                report(kind, format!("the message of {name} from event {}", send.index()));
            }
            acknowledged += u64::from(send.outcome() == Outcome::Done);
        }
        *findings
            .counts
            .entry(if is_erased { ERASED } else { KEPT })
            .or_default() += acknowledged;
        Ok(())
    }
}

fn count(findings: &mut Findings, what: &'static str, applies: bool) {
    *findings.counts.entry(what).or_default() += u64::from(applies);
}
