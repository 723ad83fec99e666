//! The result of a simulation.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Counts {
    pub simulated: Duration,
    /// The number of leaders elected.
    pub elections: u64,
    /// The number of those elections that began because the previous leader's process was found to be dead.
    pub failovers: u64,
    pub snapshots_installed: u64,
    /// The number of operations that got a response.
    pub operations: u64,
    /// The number of faults of each kind.
    pub faults: BTreeMap<&'static str, u64>,
}

impl Counts {
    pub fn add(&mut self, other: &Self) {
        self.simulated += other.simulated;
        self.elections += other.elections;
        self.failovers += other.failovers;
        self.snapshots_installed += other.snapshots_installed;
        self.operations += other.operations;
        for (kind, count) in &other.faults {
            *self.faults.entry(kind).or_default() += count;
        }
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            simulated,
            elections,
            failovers,
            snapshots_installed,
            operations,
            faults,
        } = self;
        write!(
            f,
            "{} simulated seconds, {operations} operations, {elections} elections ({failovers} without a time-out), \
             {snapshots_installed} snapshots installed",
            simulated.as_secs()
        )?;
        faults
            .iter()
            .try_for_each(|(kind, count)| write!(f, ", {count} × {kind}"))
    }
}

#[derive(Debug, Clone)]
pub struct Outcome {
    pub seed: u64,
    pub counts: Counts,
    /// The first violation: the name of the checker or invariant that found it, and a description.
    pub violation: Option<(String, String)>,
    /// A text log of the whole run. The same seed produces the same trace.
    pub trace: String,
}
