//! Checks each register, and the order of writes across registers, whose revs all come from one counter.

use std::collections::{BTreeMap, HashMap};

use super::operations::{Register, Registers, Write};
use crate::checker::Findings;

/// An operation with its position in the linearization order.
struct Ordered {
    /// The sort key: `2 * rev` for a write, and `2 * rev + 1` for a read.
    sort_key: u64,
    index: u64,
    invoke_ns: u64,
    complete_ns: u64,
}

impl Ordered {
    fn write(write: &Write) -> Self {
        Self {
            sort_key: 2 * write.rev,
            index: write.index,
            invoke_ns: write.invoke_ns,
            complete_ns: write.complete_ns.unwrap_or(u64::MAX),
        }
    }
}

pub(super) fn check_register(name: &str, register: &Register, judgement: &mut Findings) {
    check_values(name, register, judgement);
    check_conditions(name, register, judgement);
    let mut ordered: Vec<Ordered> = register.writes.iter().map(Ordered::write).collect();
    ordered.extend(register.reads.iter().map(|read| Ordered {
        sort_key: 2 * read.rev + 1,
        index: read.index,
        invoke_ns: read.invoke_ns,
        complete_ns: read.complete_ns,
    }));
    ordered.sort_by_key(|operation| (operation.sort_key, operation.invoke_ns));
    let earliest = sweep(&ordered, |index, before| {
        judgement.report_violation(format_args!(
            "not linearizable: in register {name}, event {index} ended before event {before} began, but must follow it"
        ));
    });
    check_refusals(name, register, &ordered, &earliest, judgement);
}

/// Checks that the revs of writes to different registers are unique and agree with real time.
pub(super) fn check_writes(registers: &Registers, judgement: &mut Findings) {
    let mut ordered: Vec<(Ordered, &str)> = Vec::new();
    for (name, register) in registers {
        ordered.extend(
            register
                .writes
                .iter()
                .map(|write| (Ordered::write(write), name.as_str())),
        );
    }
    ordered.sort_by_key(|(operation, _)| (operation.sort_key, operation.invoke_ns));
    for pair in ordered.windows(2) {
        if pair[0].0.sort_key == pair[1].0.sort_key {
            let (rev, a, b) = (pair[0].0.sort_key / 2, pair[0].0.index, pair[1].0.index);
            judgement.report_violation(format_args!("rev {rev} was given to the events {a} and {b}"));
        }
    }
    let names: HashMap<u64, &str> = ordered
        .iter()
        .map(|(operation, name)| (operation.index, *name))
        .collect();
    let ordered: Vec<Ordered> = ordered.into_iter().map(|(operation, _)| operation).collect();
    sweep(&ordered, |index, before| {
        // Violations within one register are reported by `check_register`.
        if names[&index] != names[&before] {
            judgement.report_violation(format_args!(
                "revs against time: event {index}, a write to {}, ended before event {before}, a write to {}, began, \
                 yet has the greater rev",
                names[&index], names[&before]
            ));
        }
    });
}

/// Returns the earliest moment at which each operation can take effect. For each operation that ended before that
/// moment, calls `too_late` with its event index and that of the operation that set the moment.
fn sweep(ordered: &[Ordered], mut too_late: impl FnMut(u64, u64)) -> Vec<u64> {
    let (mut moment, mut set_by) = (0, 0);
    let mut earliest = Vec::with_capacity(ordered.len());
    for operation in ordered {
        if operation.invoke_ns > moment {
            (moment, set_by) = (operation.invoke_ns, operation.index);
        }
        if moment > operation.complete_ns {
            too_late(operation.index, set_by);
        }
        earliest.push(moment);
    }
    earliest
}

/// Checks that each read returns the value that was written at the rev it reports.
fn check_values(name: &str, register: &Register, judgement: &mut Findings) {
    let by_rev: HashMap<u64, &Write> = register.writes.iter().map(|write| (write.rev, write)).collect();
    let by_value: HashMap<&str, &Write> = register
        .writes
        .iter()
        .map(|write| (write.value.as_str(), write))
        .collect();
    for read in &register.reads {
        let (index, rev, value) = (read.index, read.rev, &read.value);
        match (by_rev.get(&rev), by_value.get(value.as_str())) {
            (_, None) => judgement.report_violation(format_args!(
                "phantom: event {index} read {value:?} from register {name}, which nobody wrote, or whose write was refused"
            )),
            (Some(at), Some(_)) if at.value != *value => judgement.report_violation(format_args!(
                "wrong value: event {index} read {value:?} at rev {rev} of register {name}, where event {} wrote {:?}",
                at.index, at.value
            )),
            (_, Some(write)) if write.rev != rev => judgement.report_violation(format_args!(
                "wrong rev: event {index} read {value:?} at rev {rev} of register {name}; it was written at rev {}",
                write.rev
            )),
            _ => {}
        }
    }
}

/// Checks that each successful compare-and-set directly follows the write whose rev it expected.
fn check_conditions(name: &str, register: &Register, judgement: &mut Findings) {
    let mut before = None;
    for write in &register.writes {
        if let Some(if_rev) = write.if_rev
            && before.is_some_and(|before| before != if_rev)
        {
            judgement.report_violation(format_args!(
                "lost update: event {} succeeded on rev {if_rev} of register {name}, which was at rev {}",
                write.index,
                before.unwrap_or_default()
            ));
        }
        before = Some(write.rev);
    }
}

/// Checks that each refused compare-and-set can have run while the register was not at the expected rev: either before
/// the write of that rev, or after the next write.
fn check_refusals(name: &str, register: &Register, ordered: &[Ordered], earliest: &[u64], judgement: &mut Findings) {
    let mut explained_by_unseen = 0;
    // For each write's rev: the latest moment of that write, and the earliest moment of the next write.
    let mut around: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let (mut latest, mut next) = (u64::MAX, u64::MAX);
    for (operation, earliest) in ordered.iter().zip(earliest).rev() {
        latest = latest.min(operation.complete_ns);
        if operation.sort_key % 2 == 0 {
            around.insert(operation.sort_key / 2, (latest, next));
            next = *earliest;
        }
    }
    for refused in &register.refused {
        // Skip a refusal whose rev belongs to no known write.
        let Some((latest, next)) = around.get(&refused.if_rev) else {
            continue;
        };
        if *latest >= refused.invoke_ns || *next <= refused.complete_ns {
            continue;
        }
        if register.may_be_due_to_unobserved(refused) {
            explained_by_unseen += 1;
            continue;
        }
        judgement.report_violation(format_args!(
            "refused wrongly: event {} named rev {} of register {name}, which was at that rev all the time",
            refused.index, refused.if_rev
        ));
    }
    *judgement
        .counts
        .entry("refusals that an unknown write may explain")
        .or_default() += explained_by_unseen;
}
