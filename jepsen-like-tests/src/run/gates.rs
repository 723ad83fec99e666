//! Decides whether a run is meaningful. A *gate* is a minimum that the run must meet, such as enough operations or
//! faults. A run that misses one is inconclusive.

use std::collections::BTreeMap;

use serde::Serialize;

use super::measure::RunStats;
use super::periods::{Period, QUIET};

const NS: u64 = 1_000_000_000;
/// The number of times each selected kind of fault must occur, if the run is long enough.
pub const OCCURRENCES_MIN: u64 = 3;
/// The length of the windows before and after a fault in which writes are counted.
const WINDOW_NS: u64 = 10 * NS;
/// The minimum length of the "during" window, because even an instantaneous fault has effects such as an election.
const DURING_NS_MIN: u64 = 5 * NS;
/// The minimum number of acknowledged writes before, during and after faults. Each of these three counts is summed over
/// all faults of one kind.
const WRITES_MIN: u64 = 10;
/// The minimum number of successful operations in a run.
const OPERATIONS_MIN: u64 = 100;
/// The limit on unknown outcomes, in percent of all operations.
const UNKNOWN_PERCENT_LIMIT: u64 = 20;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Gate {
    pub name: String,
    pub met: bool,
    /// The measured and required figures, as text.
    pub why: String,
}

/// The settings of the run that determine the minimum requirements (gates) for a conclusive result.
#[derive(Debug, Clone)]
pub struct GateSettings<'a> {
    pub nodes: u64,
    /// The selected kinds of faults that this machine permits.
    pub kinds: &'a [String],
    pub seconds: u64,
    pub every_ms: u64,
}

/// For each checker, the kinds of operations that it needs and how many of each the history has.
pub type CheckerCounts<'a> = BTreeMap<&'a str, Vec<(&'static str, u64)>>;

/// Checks each minimum requirement (gate) for a conclusive run, using only data from the history.
pub fn gates(meant: &GateSettings, measures: &RunStats, periods: &[Period], judged: &CheckerCounts) -> Vec<Gate> {
    let mut gates = vec![enough_operations(measures), unknown(measures)];
    for kind in meant.kinds {
        let of_kind: Vec<&Period> = periods.iter().filter(|period| period.kind == *kind).collect();
        gates.push(times(meant, kind, of_kind.len() as u64));
        if !of_kind.is_empty() {
            gates.push(writes_around(meant, kind, &of_kind, measures));
        }
    }
    if !meant.kinds.is_empty() {
        gates.push(quiet(periods, measures));
    }
    gates.extend(
        judged
            .iter()
            .map(|(checker, counts)| checker_had_input(checker, counts)),
    );
    gates
}

fn checker_had_input(checker: &str, counts: &[(&str, u64)]) -> Gate {
    let reported: Vec<String> = counts.iter().map(|(what, count)| format!("{count} {what}")).collect();
    Gate {
        name: format!("checker {checker} had something to judge"),
        met: counts.iter().all(|(_, count)| *count > 0),
        why: reported.join(", "),
    }
}

fn enough_operations(measures: &RunStats) -> Gate {
    let ok = measures.total.ok;
    Gate {
        name: "enough operations".to_owned(),
        met: ok >= OPERATIONS_MIN,
        why: format!("{ok} succeeded, at least {OPERATIONS_MIN} are required"),
    }
}

fn unknown(measures: &RunStats) -> Gate {
    let (unknown, all) = (measures.total.unknown, measures.total.all());
    Gate {
        name: "few unknown outcomes".to_owned(),
        met: unknown * 100 < all.max(1) * UNKNOWN_PERCENT_LIMIT,
        why: format!("{unknown} of {all} operations, less than {UNKNOWN_PERCENT_LIMIT} % is required"),
    }
}

/// Returns how often each kind of fault must occur: three times, or less in a short run, but at least once. The
/// estimate reserves half of the run for the faults' duration and the fault-free periods.
fn times_required(meant: &GateSettings) -> u64 {
    let possible = meant.seconds * 1000 / meant.every_ms.max(1) / 2;
    (possible / meant.kinds.len().max(1) as u64).clamp(1, OCCURRENCES_MIN)
}

fn times(meant: &GateSettings, kind: &str, times: u64) -> Gate {
    let asked = times_required(meant);
    let short = match asked < OCCURRENCES_MIN {
        true => format!("; the time is too short for {OCCURRENCES_MIN}"),
        false => String::new(),
    };
    Gate {
        name: format!("{kind} came often enough"),
        met: times >= asked,
        why: format!("{times} times, {asked} are required in {} s{short}", meant.seconds),
    }
}

fn writes_around(meant: &GateSettings, kind: &str, periods: &[&Period], measures: &RunStats) -> Gate {
    let (mut before, mut during, mut after) = (0, 0, 0);
    for period in periods {
        let begun = period.begun_ns;
        let healed = period
            .healed_ns
            .unwrap_or(u64::MAX - WINDOW_NS)
            .max(begun + DURING_NS_MIN);
        before += measures.writes_between(begun.saturating_sub(WINDOW_NS), begun);
        during += measures.writes_between(begun, healed);
        after += measures.writes_between(healed, healed + WINDOW_NS);
    }
    // Require no writes during faults that affect a majority, because none can be acknowledged then.
    let majority = meant.nodes / 2 + 1;
    let can_work = periods.iter().any(|period| (period.nodes.len() as u64) < majority);
    Gate {
        name: format!("writes before, during and after {kind}"),
        met: before >= WRITES_MIN && after >= WRITES_MIN && (during >= WRITES_MIN || !can_work),
        why: format!("{before} before, {during} during, {after} after; at least {WRITES_MIN} are required"),
    }
}

fn quiet(periods: &[Period], measures: &RunStats) -> Gate {
    let times = periods.iter().filter(|period| period.kind == QUIET);
    let mut idle = 0;
    let mut all = 0;
    for period in times {
        all += 1;
        let until = period.healed_ns.unwrap_or(u64::MAX);
        idle += u64::from(measures.writes_between(period.begun_ns, until) == 0);
    }
    Gate {
        name: "progress in quiet times".to_owned(),
        met: all > 0 && idle == 0,
        why: format!("{all} quiet times, {idle} of them without an acknowledged write"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::measure::measure;
    use super::*;
    use crate::history::{Entry, History, Kind};

    /// Simulates a run of 100 seconds with a write every 100 ms. Each write is acknowledged unless `stalls` returns
    /// `true`.
    fn measures(stalls: impl Fn(u64) -> bool) -> RunStats {
        let clock = std::sync::Arc::new(std::sync::atomic::AtomicU64::new(0));
        let shown = clock.clone();
        let history = History::with_clock(Box::new(move || shown.load(std::sync::atomic::Ordering::Relaxed)));
        for tenth in 0..1000 {
            clock.store(tenth * NS / 10, std::sync::atomic::Ordering::Relaxed);
            let process = history.new_client();
            history.record(process, Kind::Invoke, "send", Entry::default());
            let kind = if stalls(tenth) { Kind::Info } else { Kind::Ok };
            history.record(process, kind, "send", Entry::default());
        }
        measure(&history.events()).expect("well-formed")
    }

    fn spell(id: u64, kind: &str, nodes: &[u64], from: u64, to: u64) -> Period {
        Period {
            id,
            kind: kind.to_owned(),
            what: String::new(),
            nodes: nodes.to_vec(),
            begun_ns: from * NS,
            healed_ns: Some(to * NS),
            index: id,
        }
    }

    /// Returns the names of the minimum requirements (gates) that the run did not meet.
    fn missed(kinds: &[&str], measures: &RunStats, periods: &[Period], judged: u64) -> Vec<String> {
        let kinds: Vec<String> = kinds.iter().map(|kind| (*kind).to_owned()).collect();
        let meant = GateSettings {
            nodes: 3,
            kinds: &kinds,
            seconds: 100,
            every_ms: 2000,
        };
        let judged = BTreeMap::from([("rooms", vec![("reads", 7), ("acknowledged messages", judged)])]);
        let gates = gates(&meant, measures, periods, &judged);
        gates
            .into_iter()
            .filter(|gate| !gate.met)
            .map(|gate| gate.name)
            .collect()
    }

    fn three_kills() -> Vec<Period> {
        let mut periods: Vec<Period> = [20, 40, 60].map(|at| spell(at, "kill", &[1], at, at + 5)).to_vec();
        periods.push(spell(0, QUIET, &[], 1, 4));
        periods
    }

    #[test]
    fn a_run_in_which_enough_happened_meets_all() {
        assert_eq!(missed(&["kill"], &measures(|_| false), &three_kills(), 5), [""; 0]);
    }

    #[test]
    fn a_fault_kind_that_occurs_too_rarely_is_reported() {
        let periods = three_kills();
        let missed = missed(&["kill", "pause"], &measures(|_| false), &periods, 5);
        assert_eq!(missed, ["pause came often enough"]);
        let meant = |seconds, kinds: &'static [String]| GateSettings {
            nodes: 3,
            kinds,
            seconds,
            every_ms: 2000,
        };
        assert_eq!(times_required(&meant(100, &[])), 3);
        assert_eq!(times_required(&meant(3, &[])), 1);
        assert!(times(&meant(3, &[]), "kill", 1).why.contains("too short for 3"));
        assert!(!times(&meant(100, &[]), "kill", 3).why.contains("too short"));
    }

    #[test]
    fn no_writes_during_a_minority_fault_is_reported() {
        let stalled = |tenth: u64| {
            [200..250, 400..450, 600..650]
                .iter()
                .any(|stall| stall.contains(&tenth))
        };
        let measures = measures(stalled);
        let reported = ["writes before, during and after kill"];
        assert_eq!(missed(&["kill"], &measures, &three_kills(), 5), reported);
        // The same periods without acknowledged writes are acceptable if the faults affect a majority of the nodes.
        let mut periods = three_kills();
        periods
            .iter_mut()
            .filter(|period| period.kind == "kill")
            .for_each(|period| period.nodes = vec![1, 2]);
        assert_eq!(missed(&["kill"], &measures, &periods, 5), [""; 0]);
    }

    #[test]
    fn too_many_unknown_outcomes_are_reported() {
        let reported = missed(&["kill"], &measures(|tenth| tenth % 4 == 0), &three_kills(), 5);
        assert_eq!(reported, ["few unknown outcomes"]);
    }

    #[test]
    fn a_missing_or_idle_quiet_period_is_reported() {
        let reported = missed(
            &["kill"],
            &measures(|tenth| (10..40).contains(&tenth)),
            &three_kills(),
            5,
        );
        assert_eq!(reported, ["progress in quiet times"]);
        let mut periods = three_kills();
        periods.retain(|period| period.kind != QUIET);
        let reported = missed(&["kill"], &measures(|_| false), &periods, 5);
        assert_eq!(reported, ["progress in quiet times"]);
    }

    #[test]
    fn an_idle_checker_and_a_run_without_operations_are_reported() {
        let reported = missed(&[], &RunStats::default(), &[], 0);
        assert_eq!(reported, ["enough operations", "checker rooms had something to judge"]);
    }
}
