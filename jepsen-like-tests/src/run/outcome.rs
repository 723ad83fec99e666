//! The result of a run, which is printed, saved and turned into an exit code.

use std::collections::BTreeMap;

use serde::Serialize;

use super::gates::Gate;
use super::measure::RunStats;
use super::periods::Period;
use super::settings::Settings;
use crate::checker::Verdict;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Conclusion {
    Passed,
    Failed,
    Inconclusive,
}

impl Conclusion {
    /// Returns the conclusion. Any failure makes it `Failed`, regardless of doubts.
    pub fn of(failures: usize, doubts: usize) -> Self {
        match (failures, doubts) {
            (0, 0) => Self::Passed,
            (0, _) => Self::Inconclusive,
            _ => Self::Failed,
        }
    }

    /// Returns the exit code. Code 2 is reserved for usage errors.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Passed => 0,
            Self::Failed => 1,
            Self::Inconclusive => 3,
        }
    }
}

/// The statistics of all faults of one kind.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct FaultStats {
    pub times: u64,
    /// How often each node was affected.
    pub nodes: BTreeMap<u64, u64>,
    /// The longest time without an acknowledged write during or shortly after one of these faults.
    pub longest_without_write_ms: u64,
}

#[derive(Debug, Serialize)]
pub struct Outcome {
    pub conclusion: Conclusion,
    /// A one-line summary.
    pub headline: String,
    /// The violated guarantees. Each one fails the run.
    pub failures: Vec<String>,
    /// The reasons why the run is inconclusive.
    pub doubts: Vec<String>,
    /// The requested kinds of faults that this machine does not permit, with the reasons.
    pub skipped: BTreeMap<String, String>,
    pub faults: BTreeMap<String, FaultStats>,
    /// How often each kind of fault could not be injected at the chosen moment.
    pub declined: BTreeMap<&'static str, u64>,
    /// The time from the end of the faults until all nodes had the same state, or `None` if they never did.
    pub converged_ms: Option<u64>,
    pub verdicts: Vec<Verdict>,
    pub gates: Vec<Gate>,
    pub measures: RunStats,
    pub settings: Settings,
    pub replay: String,
    /// The versions of `torture` and `quorate`.
    pub versions: BTreeMap<&'static str, String>,
}

/// Returns the one-line summary. It states how much was tested, and never claims a proof.
pub fn headline(
    conclusion: Conclusion,
    failures: &[String],
    doubts: &[String],
    operations: u64,
    periods: &[Period],
) -> String {
    let kinds: std::collections::BTreeSet<&str> = periods.iter().map(|period| period.kind.as_str()).collect();
    let extent = format!(
        "{operations} operations and {} faults of {} kinds",
        periods.len(),
        kinds.len()
    );
    match conclusion {
        Conclusion::Passed => format!("no violation in {extent}"),
        Conclusion::Failed => format!("failed, in {extent}: {}", failures.first().map_or("", String::as_str)),
        Conclusion::Inconclusive => format!(
            "inconclusive, no violation in {extent}: {}",
            doubts.first().map_or("", String::as_str)
        ),
    }
}

/// Summarises the faults by kind.
pub fn by_kind(periods: &[Period], measures: &RunStats) -> BTreeMap<String, FaultStats> {
    let mut kinds: BTreeMap<String, FaultStats> = BTreeMap::new();
    for period in periods {
        let kind = kinds.entry(period.kind.clone()).or_default();
        kind.times += 1;
        for node in &period.nodes {
            *kind.nodes.entry(*node).or_default() += 1;
        }
        let gap_ms = measures.gap_ns(period) / 1_000_000;
        kind.longest_without_write_ms = kind.longest_without_write_ms.max(gap_ms);
    }
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_outweighs_doubts_and_a_doubt_is_inconclusive() {
        assert_eq!(Conclusion::of(0, 0).exit_code(), 0);
        assert_eq!(Conclusion::of(1, 0).exit_code(), 1);
        assert_eq!(Conclusion::of(1, 1).exit_code(), 1);
        assert_eq!(Conclusion::of(0, 1).exit_code(), 3);
    }

    #[test]
    fn the_headline_says_how_much_was_tried() {
        let period = Period {
            id: 0,
            kind: "kill".to_owned(),
            what: String::new(),
            nodes: vec![],
            begun_ns: 0,
            healed_ns: None,
            index: 0,
        };
        let of = |conclusion| {
            headline(
                conclusion,
                &["lost".to_owned()],
                &["skipped".to_owned()],
                7,
                std::slice::from_ref(&period),
            )
        };
        assert_eq!(
            of(Conclusion::Passed),
            "no violation in 7 operations and 1 faults of 1 kinds"
        );
        assert_eq!(
            of(Conclusion::Failed),
            "failed, in 7 operations and 1 faults of 1 kinds: lost"
        );
    }
}
