//! A second, independent check of registers and rooms. It splits the history into windows and passes each to a general
//! linearizability checker, which shares no logic with the sweeps of the register and room checkers.
//!
//! A window covers one register or room, and starts and ends at moments when none of its operations is in progress. So
//! only the state carries over from one window to the next. A room is treated as a register whose rev is its last seq.
//!
//! The search is slower than all sweeps together and may never finish, so it has limits. A long history is sampled
//! evenly, windows that are too long are skipped, and a window whose search times out is undecided. All these cases are
//! counted and reported. The history is inconclusive if more than half of the searched windows, or more than
//! `UNDECIDED_MAX`, are undecided.
//!
//! Reads the operations of [`super::register`], and `send`, `read` and `drain` of rooms.

mod model;
mod sources;

#[cfg(test)]
mod tests;

use std::fmt;
use std::time::Duration;

use anyhow::{Result, ensure};
use porcupine_rs::{CheckResult, Operation, check_operations_timeout};

use self::model::{Model, Op, State};
use self::sources::{TimedOp, register_operations, room_operations};
use super::{Checker, Findings};
use crate::history::Event;

/// The target number of operations in a window. A window is longer if it cannot be cut there. Each step of the search
/// stores a bit set as long as the window, so longer windows only cost memory and time.
const WINDOW_OPERATIONS: usize = 200;
/// The maximum number of operations in a window that is searched. Longer windows are checked only by the register and
/// room checkers.
const WINDOW_OPERATIONS_MAX: usize = 1000;
/// The time-out for searching one window. A window with few unknown outcomes takes well under a millisecond.
const WINDOW_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of windows to search, which takes a few seconds. Longer histories are sampled.
const SEARCHES_MAX: usize = 5000;
/// The maximum number of undecided windows. Beyond it the history is inconclusive, and continuing could take hours.
const UNDECIDED_MAX: u64 = 20;

#[derive(Debug, Clone, Copy, Default)]
pub struct Windows;

impl Checker for Windows {
    fn name(&self) -> &'static str {
        "windows"
    }

    fn description(&self) -> &'static str {
        "registers and rooms are linearizable, by a general search over windows of the history"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["windows"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut windows = Vec::new();
        for (name, operations) in register_operations(events)? {
            cut(&format!("register {name}"), operations, &mut windows);
        }
        for (name, operations) in room_operations(events)? {
            cut(&format!("room {name}"), operations, &mut windows);
        }
        let all = windows.len();
        windows.retain(|window| window.operations.len() <= WINDOW_OPERATIONS_MAX);
        let too_long = all - windows.len();
        let step = windows.len().div_ceil(SEARCHES_MAX).max(1);
        let mut judgement = Findings::default();
        let (mut searched, mut operations, mut undecided) = (0_u64, 0_u64, 0);
        for window in windows.iter().step_by(step) {
            searched += 1;
            operations += window.operations.len() as u64;
            match search(window) {
                CheckResult::Ok => {}
                CheckResult::Illegal => {
                    judgement.report_violation(format_args!("not linearizable: no order explains {window}"))
                }
                CheckResult::Unknown => undecided += 1,
            }
            ensure!(undecided <= UNDECIDED_MAX, "{}", too_few(undecided, searched));
        }
        ensure!(is_decided(undecided, searched), "{}", too_few(undecided, searched));
        judgement.counts.insert("windows", searched);
        judgement.counts.insert("operations", operations);
        judgement.counts.insert("undecided windows", undecided);
        judgement.counts.insert("windows too long to search", too_long as u64);
        judgement
            .counts
            .insert("windows left out", windows.len() as u64 - searched);
        Ok(judgement)
    }
}

/// Returns whether at least half of the searched windows were decided, which is required for a conclusive result.
fn is_decided(undecided: u64, searched: u64) -> bool {
    undecided * 2 <= searched
}

fn too_few(undecided: u64, searched: u64) -> String {
    format!("{undecided} windows of {searched} could not be decided within {WINDOW_TIMEOUT:?} each")
}

/// Consecutive operations on one register or room that overlap no operation outside the window.
struct Window {
    of: String,
    /// The state at the start of the window.
    state: State,
    operations: Vec<TimedOp>,
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { of, operations, .. } = self;
        let (first, last) = (operations[0].index, operations[operations.len() - 1].index);
        write!(
            f,
            "the {} operations of {of} from event {first} to event {last}",
            operations.len()
        )
    }
}

/// Splits the operations of one register or room into windows, and appends these to `windows`.
fn cut(of: &str, mut operations: Vec<TimedOp>, windows: &mut Vec<Window>) {
    operations.sort_by_key(|operation| (operation.invoke_ns, operation.index));
    let mut state = State::default();
    let mut rest = operations.as_slice();
    while !rest.is_empty() {
        let (window, after) = rest.split_at(window_end(rest));
        rest = after;
        windows.push(Window {
            of: of.to_owned(),
            state,
            operations: window.to_vec(),
        });
        // The write with the highest rev determines the next window's initial state, whichever order of operations the
        // search finds.
        let writes = window.iter().filter_map(|timed| timed.op.written());
        state = writes.chain([state]).max_by_key(|state| state.rev).unwrap_or(state);
    }
}

/// Returns how many of the operations, which are sorted by start time, form the next window.
fn window_end(operations: &[TimedOp]) -> usize {
    let mut open_until = 0;
    for (count, operation) in operations.iter().enumerate() {
        let is_quiet = operation.invoke_ns > open_until;
        if is_quiet && count >= WINDOW_OPERATIONS {
            return count;
        }
        open_until = open_until.max(operation.complete_ns);
    }
    operations.len()
}

fn search(window: &Window) -> CheckResult {
    let time = |ns: u64| i64::try_from(ns).unwrap_or(i64::MAX);
    let operation = |call: i64, ret: i64, op: Op| Operation::<Model> {
        client_id: None,
        call_time: call,
        return_time: ret,
        op,
        metadata: None,
    };
    // The model starts empty, so an extra first operation sets the window's initial state.
    let mut history = vec![operation(-2, -1, Op::Begin(window.state))];
    history.extend(
        window
            .operations
            .iter()
            .map(|timed| operation(time(timed.invoke_ns), time(timed.complete_ns), timed.op)),
    );
    check_operations_timeout(&history, WINDOW_TIMEOUT)
}
