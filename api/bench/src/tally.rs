//! The counters and histograms of a run.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::sample::Sample;
use crate::target::{Done, Fault};
use crate::times::Times;

/// The maximum number of distinct error codes. Further codes count as `other`, so a server cannot exhaust memory.
const CODES_MAX: usize = 100;
/// The maximum number of wrong responses that are described. All of them are counted.
pub(crate) const WRONG_DETAILS_MAX: usize = 10;
/// The error code for a wrong response.
pub(crate) const WRONG: &str = "wrong_answer";
/// The error code for an operation that timed out.
pub(crate) const NO_ANSWER: &str = "no_answer";
/// In the open loop, the delay above which a start counts as late. It allows for the timers' millisecond resolution and
/// for a busy machine.
pub(crate) const LATE_AFTER: Duration = Duration::from_millis(10);

/// The measurement period.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Window {
    pub(crate) begin: Instant,
    pub(crate) end: Instant,
}

impl Window {
    fn has(&self, at: Instant) -> bool {
        self.begin <= at && at < self.end
    }
}

#[derive(Debug)]
pub(crate) struct Tally<R> {
    window: Window,
    /// For each kind of operation, the latencies of those that started during the measurement period.
    pub(crate) times: Vec<Times>,
    /// The number of operations that succeeded during the measurement period, whenever they started. This gives the
    /// true rate, because as many operations are in flight at the start of the period as at its end.
    pub(crate) operations: u64,
    pub(crate) units: u64,
    /// The errors of the operations that started during the measurement period, by error code.
    pub(crate) errors: ErrorCounts,
    /// Descriptions of wrong responses. These include the warm-up, because any wrong response fails the run.
    pub(crate) wrong: Vec<String>,
    pub(crate) wrong_count: u64,
    pub(crate) sample: Sample<R>,
    /// In the open loop (constant request rate), the number of operations in the measurement period that started late.
    pub(crate) late: u64,
}

impl<R> Tally<R> {
    pub(crate) fn new(window: Window, kinds: usize, sample: usize) -> Self {
        Self {
            window,
            times: vec![Times::default(); kinds],
            operations: 0,
            units: 0,
            errors: ErrorCounts::default(),
            wrong: Vec::new(),
            wrong_count: 0,
            sample: Sample::new(sample),
            late: 0,
        }
    }

    /// Records an operation that was due at `since` and ended at `until`.
    pub(crate) fn ended(&mut self, since: Instant, until: Instant, ending: Result<Done<R>, Fault>) {
        let counts = self.window.has(since);
        if counts && let Err(fault) = &ending {
            self.errors.add(fault);
        }
        match ending {
            Ok(done) => {
                if self.window.has(until) {
                    self.operations += 1;
                    self.units += done.units;
                }
                if counts {
                    self.times[done.kind].record(done.took.unwrap_or(until - since));
                }
                if let Some(receipt) = done.receipt {
                    self.sample.offer(receipt);
                }
            }
            Err(Fault::Code(_)) => {}
            Err(Fault::Wrong(what)) => {
                self.wrong_count += 1;
                if self.wrong.len() < WRONG_DETAILS_MAX {
                    self.wrong.push(what);
                }
            }
        }
    }

    /// Records that an open-loop operation, due at `due`, starts at `now`.
    pub(crate) fn started(&mut self, due: Instant, now: Instant) {
        if self.window.has(due) && now.saturating_duration_since(due) > LATE_AFTER {
            self.late += 1;
        }
    }
}

/// The number of failed operations by error code, for at most [`CODES_MAX`] codes.
#[derive(Debug, Default)]
pub(crate) struct ErrorCounts(BTreeMap<String, u64>);

impl ErrorCounts {
    pub(crate) fn add(&mut self, fault: &Fault) {
        let code = match fault {
            Fault::Code(code) if self.0.len() < CODES_MAX || self.0.contains_key(&**code) => code,
            Fault::Code(_) => "other",
            Fault::Wrong(_) => WRONG,
        };
        *self.0.entry(code.to_owned()).or_default() += 1;
    }

    pub(crate) fn by_code(&self) -> &BTreeMap<String, u64> {
        &self.0
    }
}
