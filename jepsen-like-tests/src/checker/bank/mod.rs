//! The bank checker. It verifies that transactions are atomic and that no read sees part of one.
//!
//! A transfer is one transaction. It changes two accounts and adds its name to a ledger.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `bank.open` | | `value`: the initial [`Balances`] | |
//! | `bank.transfer` | a unique name | `value`: [`Transfer`] | `fail` also if a condition did not hold |
//! | `bank.read` | | | `ok`: `value`: [`Balances`] |
//! | `bank.drain` | the node | | `ok`: `value`: [`Balances`] |
//! | `bank.ledger.drain` | | | `ok`: `value`: the names in the ledger |

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};

use super::operation::Outcome;
use super::pairs::{Pair, pairs};
use super::{Checker, Findings};
use crate::history::Event;

pub const OPEN: &str = "bank.open";
pub const TRANSFER: &str = "bank.transfer";
pub const READ: &str = "bank.read";
pub const DRAIN: &str = "bank.drain";
pub const LEDGER: &str = "bank.ledger.drain";

/// The balance of each account, by name.
pub type Balances = BTreeMap<String, i64>;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Transfer {
    pub from: String,
    pub to: String,
    pub amount: i64,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Bank;

impl Checker for Bank {
    fn name(&self) -> &'static str {
        "bank"
    }

    fn description(&self) -> &'static str {
        "every read shows the same total, and the final balances match the transfers that were applied"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["acknowledged transfers", "reads", "drained nodes"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        let all = pairs(events, &["bank."])?;
        if all.is_empty() {
            return Ok(judgement);
        }
        let (mut first, mut ledger) = (None, None);
        let (mut transfers, mut reads, mut drains) = (Vec::new(), Vec::new(), Vec::new());
        for pair in all {
            match pair.f() {
                TRANSFER => transfers.push(pair),
                _ if pair.outcome() != Outcome::Done => {}
                OPEN => first = Some(pair.request_value::<Balances>()?),
                READ => reads.push(pair),
                DRAIN => drains.push(pair),
                LEDGER => ledger = Some(pair.answered::<BTreeSet<String>>()?),
                other => bail!("event {}: unknown operation {other}", pair.index()),
            }
        }
        let first = first.context("the accounts were never opened")?;
        let total: i64 = first.values().sum();
        for read in reads.iter().chain(&drains) {
            let (index, seen) = (read.index(), read.answered::<Balances>()?);
            let sum: i64 = seen.values().sum();
            if sum != total || !seen.keys().eq(first.keys()) {
                judgement.report_violation(format_args!(
                    "wrong total: event {index} sees {sum} in {seen:?}, not {total} in {} accounts",
                    first.len()
                ));
            }
        }
        // If the history has no final read of the ledger, only the sums of the balances are checked, and no node's
        // final balances count as verified.
        let mut drained = 0;
        if let Some(ledger) = ledger {
            let last = apply_ledger(first, &transfers, ledger, &mut judgement)?;
            for drain in &drains {
                let (index, seen) = (drain.index(), drain.answered::<Balances>()?);
                if seen != last {
                    judgement.report_violation(format_args!(
                        "wrong balances: event {index} sees {seen:?}, but the ledger gives {last:?}"
                    ));
                }
                drained += 1;
            }
        }
        let count = |outcome| transfers.iter().filter(|pair| pair.outcome() == outcome).count() as u64;
        judgement.counts.extend([
            ("acknowledged transfers", count(Outcome::Done)),
            ("refused transfers", count(Outcome::Refused)),
            ("reads", reads.len() as u64),
            ("drained nodes", drained),
        ]);
        Ok(judgement)
    }
}

/// Applies the ledger's transfers and returns the resulting balances. Reports a violation where the ledger contradicts
/// the outcome that a client received.
fn apply_ledger(
    mut balances: Balances,
    transfers: &[Pair],
    mut ledger: BTreeSet<String>,
    judgement: &mut Findings,
) -> Result<Balances> {
    for pair in transfers {
        let (index, name) = (pair.index(), pair.key()?);
        let is_made = ledger.remove(name);
        match (pair.outcome(), is_made) {
            (Outcome::Done, false) => judgement.report_violation(format_args!(
                "lost: {name} of event {index} was acknowledged but is not in the ledger"
            )),
            (Outcome::Refused, true) => judgement.report_violation(format_args!(
                "refused but made: {name} of event {index} is in the ledger"
            )),
            _ => {}
        }
        if is_made {
            let Transfer { from, to, amount } = pair.request_value()?;
            *balances.entry(from).or_default() -= amount;
            *balances.entry(to).or_default() += amount;
        }
    }
    for name in ledger {
        judgement.report_violation(format_args!("never asked for: {name} is in the ledger"));
    }
    Ok(balances)
}
