//! Computes throughput and latency from a history.

use std::collections::BTreeMap;

use anyhow::Result;
use serde::Serialize;

use super::periods::Period;
use crate::checker::operation::{Outcome, operations};
use crate::history::{Event, is_drain, is_write};

const NS: u64 = 1_000_000_000;
/// For this long after a fault is healed, a period without acknowledged writes is still attributed to that fault.
const AFTER_NS: u64 = 10 * NS;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    pub ok: u64,
    pub failed: u64,
    pub unknown: u64,
}

impl Counts {
    pub fn all(&self) -> u64 {
        self.ok + self.failed + self.unknown
    }

    fn add(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Done => self.ok += 1,
            Outcome::Refused => self.failed += 1,
            Outcome::Unknown => self.unknown += 1,
        }
    }
}

/// The latency of successful operations, in microseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Latency {
    pub p50_us: u32,
    pub p99_us: u32,
    pub max_us: u32,
}

/// The statistics of one kind of operation.
#[derive(Debug, Clone, Default, Serialize)]
pub struct OperationStats {
    pub counts: Counts,
    pub latency: Latency,
    /// The latency of the operations that completed in each second. `None` for a second in which none succeeded.
    #[serde(skip)]
    pub by_second: Vec<Option<Latency>>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct RunStats {
    pub total: Counts,
    pub by_second: Vec<Counts>,
    /// The statistics for each operation name.
    pub operations: BTreeMap<String, OperationStats>,
    /// The times at which writes were acknowledged, sorted.
    #[serde(skip)]
    written_ns: Vec<u64>,
}

/// Computes the statistics of a history. Drains (the final reads) are not counted.
pub fn measure(events: &[Event]) -> Result<RunStats> {
    let mut measures = RunStats::default();
    let mut took: BTreeMap<&str, Vec<(usize, u32)>> = BTreeMap::new();
    for operation in operations(events)? {
        let name = operation.start.f.as_str();
        if is_drain(name) {
            continue;
        }
        let outcome = operation.outcome();
        let measured = entry(&mut measures.operations, name);
        measured.counts.add(outcome);
        measures.total.add(outcome);
        // An operation that never completed is counted in the second in which it began.
        let end_ns = operation.end.unwrap_or(operation.start).time_ns;
        let second = usize::try_from(end_ns / NS).expect("a run has few seconds");
        if measures.by_second.len() <= second {
            measures.by_second.resize(second + 1, Counts::default());
        }
        measures.by_second[second].add(outcome);
        if outcome == Outcome::Done {
            let us = (end_ns - operation.start.time_ns) / 1000;
            let of_name = took.entry(name).or_default();
            of_name.push((second, u32::try_from(us).unwrap_or(u32::MAX)));
            if is_write(name) {
                measures.written_ns.push(end_ns);
            }
        }
    }
    measures.written_ns.sort_unstable();
    let seconds = measures.by_second.len();
    for (name, mut took) in took {
        took.sort_unstable();
        let measured = entry(&mut measures.operations, name);
        measured.by_second = vec![None; seconds];
        for same in took.chunk_by(|one, other| one.0 == other.0) {
            measured.by_second[same[0].0] = latency(same.iter().map(|(_, us)| *us).collect());
        }
        measured.latency = latency(took.into_iter().map(|(_, us)| us).collect()).unwrap_or_default();
    }
    Ok(measures)
}

fn entry<'a>(of: &'a mut BTreeMap<String, OperationStats>, name: &str) -> &'a mut OperationStats {
    if !of.contains_key(name) {
        of.insert(name.to_owned(), OperationStats::default());
    }
    of.get_mut(name).expect("it was just put in")
}

fn latency(mut us: Vec<u32>) -> Option<Latency> {
    us.sort_unstable();
    let at = |share: f64| us[((us.len() - 1) as f64 * share).round() as usize];
    let max_us = *us.last()?;
    Some(Latency {
        p50_us: at(0.5),
        p99_us: at(0.99),
        max_us,
    })
}

impl RunStats {
    /// Returns the longest time without an acknowledged write, from the start of the fault until `AFTER_NS` after its
    /// end.
    pub fn gap_ns(&self, period: &Period) -> u64 {
        let until = period.healed_ns.unwrap_or(period.begun_ns).saturating_add(AFTER_NS);
        let from = self.written_ns.partition_point(|time| *time < period.begun_ns);
        let upto = self.written_ns.partition_point(|time| *time <= until);
        let mut before = period.begun_ns;
        let mut longest = 0;
        for time in &self.written_ns[from..upto] {
            longest = longest.max(time - before);
            before = *time;
        }
        longest
    }

    /// Returns the number of writes acknowledged in `from_ns..to_ns`.
    pub fn writes_between(&self, from_ns: u64, to_ns: u64) -> u64 {
        let from = self.written_ns.partition_point(|time| *time < from_ns);
        let upto = self.written_ns.partition_point(|time| *time < to_ns);
        (upto.saturating_sub(from)) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history;

    #[test]
    fn operations_are_counted_by_the_second_in_which_they_ended() {
        let lines = [
            r#"{"index":0,"process":0,"type":"invoke","f":"send","time_ns":0}"#,
            r#"{"index":1,"process":1,"type":"invoke","f":"send","time_ns":0}"#,
            r#"{"index":2,"process":2,"type":"invoke","f":"read","time_ns":0}"#,
            r#"{"index":3,"process":3,"type":"invoke","f":"send","time_ns":0}"#,
            r#"{"index":4,"process":0,"type":"ok","f":"send","time_ns":500000000}"#,
            r#"{"index":5,"process":1,"type":"fail","f":"send","time_ns":1500000000}"#,
            r#"{"index":6,"process":2,"type":"ok","f":"read","time_ns":1600000000}"#,
            r#"{"index":7,"process":0,"type":"invoke","f":"send","time_ns":1700000000}"#,
            r#"{"index":8,"process":0,"type":"ok","f":"send","time_ns":1900000000}"#,
            r#"{"index":9,"process":0,"type":"invoke","f":"send","time_ns":1900000000}"#,
            r#"{"index":10,"process":0,"type":"ok","f":"send","time_ns":2000000000}"#,
            r#"{"index":11,"process":4,"type":"invoke","f":"drain","time_ns":2000000000}"#,
        ];
        let events = history::read(&lines.join("\n")).expect("well-formed");
        let measures = measure(&events).expect("it can be paired");
        let counts = |ok, failed, unknown| Counts { ok, failed, unknown };
        assert_eq!(measures.total, counts(4, 1, 1));
        assert_eq!(measures.by_second, [counts(1, 0, 1), counts(2, 1, 0), counts(1, 0, 0)]);
        let sends = &measures.operations["send"];
        assert_eq!(sends.by_second[0].expect("one ended").max_us, 500_000);
        assert_eq!(sends.by_second[1].expect("one ended").p50_us, 200_000);
        assert_eq!(measures.operations["read"].by_second[0], None);
        let period = Period {
            id: 0,
            kind: "kill".to_owned(),
            what: String::new(),
            nodes: vec![1],
            begun_ns: 600_000_000,
            healed_ns: Some(700_000_000),
            index: 0,
        };
        // The longest period without acknowledged writes ends with the write at 1.9 s. The read at 1.6 s does not end
        // it, and the next such period is shorter.
        assert_eq!(measures.gap_ns(&period), 1_300_000_000);
        assert_eq!(measures.writes_between(0, NS), 1);
    }
}
