//! The register checker. It verifies that each register (an entity with a `rev`) is linearizable.
//!
//! Every acknowledged write returns its rev, and every read returns the rev that it saw, so the order is known without
//! a search. Writes are ordered by rev, and a read comes right after the write that it saw. In that order, each
//! operation must take effect between its own start and end, and no earlier than the previous operation. The earliest
//! such moment is `max(previous moment, own start)`, so a single sweep decides. A write of unknown outcome is included,
//! without an end time, if some read saw it. Otherwise it is dropped.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `register.read` | register | | `ok`: `value` and `rev` seen |
//! | `register.write` | register | `value`: a unique text | `ok`: `rev` |
//! | `register.cas` | register | `value`: `{"if_rev": N, "value": text}` | `ok`: `rev`; `fail` with `rev`: refused, the register was not at that rev; `fail` without `rev`: failed before the comparison |

mod operations;
mod sweep;

#[cfg(test)]
mod tests;

use anyhow::Result;

pub use self::operations::{Read, Refused, Register, Registers, Write, registers};
use self::sweep::{check_register, check_writes};
use super::{Checker, Findings};
use crate::history::Event;

pub const READ: &str = "register.read";
pub const WRITE: &str = "register.write";
pub const CAS: &str = "register.cas";
/// The prefix of all operation names above.
pub const PREFIX: &str = "register.";

#[derive(Debug, Clone, Copy, Default)]
pub struct RegisterChecker;

impl Checker for RegisterChecker {
    fn name(&self) -> &'static str {
        "registers"
    }

    fn description(&self) -> &'static str {
        "registers are linearizable in the order of their revs, and a compare-and-set succeeds only on the rev it names"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["registers", "reads", "acknowledged writes"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let registers = registers(events)?;
        let mut judgement = Findings::default();
        for (name, register) in &registers {
            check_register(name, register, &mut judgement);
        }
        check_writes(&registers, &mut judgement);
        let sum = |count: fn(&Register) -> usize| registers.values().map(|register| count(register) as u64).sum();
        judgement.counts.insert("registers", registers.len() as u64);
        judgement.counts.insert("reads", sum(|register| register.reads.len()));
        judgement.counts.insert(
            "acknowledged writes",
            sum(|register| register.writes.iter().filter(|write| write.is_acknowledged()).count()),
        );
        judgement.counts.insert(
            "unknown writes that were seen",
            sum(|register| register.writes.iter().filter(|write| !write.is_acknowledged()).count()),
        );
        judgement.counts.insert(
            "unknown writes that nobody saw",
            sum(|register| register.unobserved.len()),
        );
        judgement
            .counts
            .insert("refused compare-and-sets", sum(|register| register.refused.len()));
        Ok(judgement)
    }
}
