//! Converts the operations on registers and rooms into input for the general linearizability checker.

use std::collections::{BTreeMap, HashMap};

use anyhow::Result;

use super::model::{Op, State, Value};
use crate::checker::operation::{Outcome, RoomContents, by_room};
use crate::checker::register::{Register, registers};
use crate::history::Event;

/// An operation and the interval in which it can have taken effect.
#[derive(Debug, Clone, Copy)]
pub(super) struct TimedOp {
    pub(super) index: u64,
    pub(super) invoke_ns: u64,
    pub(super) complete_ns: u64,
    pub(super) op: Op,
}

pub(super) fn register_operations(events: &[Event]) -> Result<BTreeMap<String, Vec<TimedOp>>> {
    let registers = registers(events)?;
    Ok(registers
        .into_iter()
        .map(|(name, register)| (name, of_register(&register)))
        .collect())
}

/// Converts one register's operations. Omits writes that no read saw, and the refusals that those could explain.
fn of_register(register: &Register) -> Vec<TimedOp> {
    let mut numbers: HashMap<&str, Value> = HashMap::new();
    let mut number = |text| {
        let next = Value::try_from(numbers.len()).expect("no history has that many writes") + 1;
        *numbers.entry(text).or_insert(next)
    };
    let mut timed: Vec<TimedOp> = Vec::new();
    for write in &register.writes {
        let to = State {
            rev: write.rev,
            value: number(&write.value),
        };
        timed.push(TimedOp {
            index: write.index,
            invoke_ns: write.invoke_ns,
            complete_ns: write.complete_ns.unwrap_or(u64::MAX),
            op: Op::Write {
                after: 0,
                if_rev: write.if_rev,
                to,
            },
        });
    }
    for read in &register.reads {
        let seen = State {
            rev: read.rev,
            value: number(&read.value),
        };
        timed.push(TimedOp {
            index: read.index,
            invoke_ns: read.invoke_ns,
            complete_ns: read.complete_ns,
            op: Op::Read(seen),
        });
    }
    let judged = register
        .refused
        .iter()
        .filter(|refused| !register.may_be_due_to_unobserved(refused));
    timed.extend(judged.map(|refused| TimedOp {
        index: refused.index,
        invoke_ns: refused.invoke_ns,
        complete_ns: refused.complete_ns,
        op: Op::Refused { if_rev: refused.if_rev },
    }));
    narrow_by_rev(&mut timed);
    timed
}

/// Narrows each operation's time interval by using the order of revs.
///
/// Every valid order follows the revs, with a write before the reads that saw it. So no operation takes effect before
/// an earlier one starts, or after a later one ends. Without narrowing, one write with a late or missing response would
/// leave no moment at which to cut a window, and the search would try every order of the operations it overlaps.
fn narrow_by_rev(timed: &mut [TimedOp]) {
    let place_of = |op: &Op| match op {
        Op::Begin(state) | Op::Write { to: state, .. } => Some((state.rev, false)),
        Op::Read(state) => Some((state.rev, true)),
        Op::Refused { .. } => None,
    };
    let mut order: Vec<(_, usize)> = (0..timed.len())
        .filter_map(|index| Some((place_of(&timed[index].op)?, index)))
        .collect();
    order.sort_unstable();
    // Reads of the same rev do not constrain each other.
    let same: Vec<&[(_, usize)]> = order.chunk_by(|(one, _), (other, _)| one == other).collect();

    let mut narrowed: Vec<(u64, u64)> = timed.iter().map(|op| (op.invoke_ns, op.complete_ns)).collect();
    let (mut begun, mut written) = (0, 0);
    for ((rev, is_read), indexes) in same.iter().map(|same| (same[0].0, *same)) {
        for (_, index) in indexes {
            narrowed[*index].0 = begun.max(timed[*index].invoke_ns);
            if let Op::Write { after, .. } = &mut timed[*index].op {
                *after = written;
            }
        }
        let begins = indexes.iter().map(|(_, index)| timed[*index].invoke_ns);
        begun = begins.fold(begun, u64::max);
        written = if is_read { written } else { rev };
    }
    let mut answered = u64::MAX;
    for indexes in same.iter().rev() {
        for (_, index) in *indexes {
            narrowed[*index].1 = answered.min(timed[*index].complete_ns);
        }
        let ends = indexes.iter().map(|(_, index)| timed[*index].complete_ns);
        answered = ends.fold(answered, u64::min);
    }
    for (operation, (invoke_ns, complete_ns)) in timed.iter_mut().zip(narrowed) {
        // If the narrowed interval is empty, keep the original one. The search will then find no valid order.
        if invoke_ns <= complete_ns {
            (operation.invoke_ns, operation.complete_ns) = (invoke_ns, complete_ns);
        }
    }
}

pub(super) fn room_operations(events: &[Event]) -> Result<BTreeMap<String, Vec<TimedOp>>> {
    let mut rooms = BTreeMap::new();
    for (name, room) in by_room(events)? {
        let pages = room
            .drains
            .iter()
            .filter_map(|drain| match &drain.has {
                RoomContents::Page(page) => Some(page),
                RoomContents::SameAs { .. } => None,
            })
            .chain(room.reads.iter().map(|read| &read.page));
        let at: HashMap<&str, u64> = pages.flatten().map(|(seq, text)| (*text, *seq)).collect();
        let mut timed: Vec<TimedOp> = Vec::new();
        for send in &room.sends {
            let seq = match send.outcome {
                Outcome::Done => send.seq,
                Outcome::Refused => None,
                Outcome::Unknown => at.get(send.text).copied(),
            };
            timed.extend(seq.map(|seq| TimedOp {
                index: send.index,
                invoke_ns: send.invoke_ns,
                complete_ns: send.complete_ns.unwrap_or(u64::MAX),
                op: Op::Write {
                    after: 0,
                    if_rev: None,
                    to: of_seq(seq),
                },
            }));
        }
        timed.extend(room.reads.iter().map(|read| TimedOp {
            index: read.index,
            invoke_ns: read.invoke_ns,
            complete_ns: read.complete_ns,
            op: Op::Read(of_seq(read.last_seq)),
        }));
        narrow_by_rev(&mut timed);
        rooms.insert(name.to_owned(), timed);
    }
    Ok(rooms)
}

/// Returns the state of a room with this last seq. The value is unused, because the room checker verifies the texts.
fn of_seq(seq: u64) -> State {
    State { rev: seq, value: 0 }
}
