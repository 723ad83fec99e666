//! The load and duration of a run.

use std::time::Duration;

use anyhow::{Result, ensure};

/// The maximum number of clients or operations in flight. Each needs a task and, over HTTP/1.1, a connection.
pub const CLIENTS_MAX: usize = 20_000;
/// The maximum rate, in operations per second. A higher rate would measure the generator itself.
pub const RATE_MAX: f64 = 1_000_000.0;
/// The maximum length of the warm-up and of the measurement. It is only a sanity check: the histograms and counters
/// could handle longer runs.
pub const DURATION_MAX: Duration = Duration::from_secs(24 * 3600);
/// The maximum number of acknowledged operations that are remembered, so that they can be read back and verified after
/// the run.
pub const SAMPLE_MAX: usize = 1_000_000;

/// How operations are scheduled.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Load {
    /// A fixed number of clients, each with one operation at a time.
    Closed { clients: usize },
    /// Operations are due at a constant rate, and at most `in_flight` run at once. Further operations start late, and
    /// their latency counts from when they were due. Those that have not started by the end are counted and reported.
    Open { per_second: f64, in_flight: usize },
}

impl Load {
    /// Returns the maximum number of operations in flight.
    pub fn clients(&self) -> usize {
        match *self {
            Load::Closed { clients } => clients,
            Load::Open { in_flight, .. } => in_flight,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Plan {
    pub load: Load,
    /// The time under full load before the measurement starts.
    pub warm_up: Duration,
    pub duration: Duration,
    /// The time-out of an operation. After it, the operation is dropped and counted as `no_answer`.
    pub answer_within: Duration,
    /// The number of acknowledged operations to read back, chosen uniformly at random.
    pub sample: usize,
}

impl Plan {
    /// # Errors
    /// Fails if a value is out of range. The message is meant for the user.
    pub fn check(&self) -> Result<()> {
        let clients = self.load.clients();
        ensure!(
            (1..=CLIENTS_MAX).contains(&clients),
            "the number of clients or operations in flight must be from 1 to {CLIENTS_MAX}"
        );
        if let Load::Open { per_second, .. } = self.load {
            ensure!(
                per_second > 0.0 && per_second <= RATE_MAX,
                "the rate must be more than 0 and at most {RATE_MAX} per second"
            );
        }
        ensure!(
            self.warm_up <= DURATION_MAX && !self.duration.is_zero() && self.duration <= DURATION_MAX,
            "the duration must be from 1 ms to a day, and the warm-up at most a day"
        );
        ensure!(!self.answer_within.is_zero(), "the request time-out must not be zero");
        ensure!(
            self.sample <= SAMPLE_MAX,
            "the sample size (the number of operations to verify after the run) must be at most {SAMPLE_MAX}"
        );
        Ok(())
    }
}
