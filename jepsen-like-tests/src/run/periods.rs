//! Records faults in the history and reads them back. Each fault has a begin event and a heal event. Both belong to the
//! process `nemesis`, have the fault's kind as `f`, and have the fault's id in their value.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::history::{Entry, Event, History, Process};

/// The operation name (`f`) in the history for a deliberate fault-free period. The event's value has the same format as
/// a fault's.
pub const QUIET: &str = "quiet";
/// The operation name (`f`) of the history event that records the run's settings.
pub const SETTINGS: &str = "settings";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Step {
    Begin,
    Heal,
}

/// The `value` of a begin or heal event.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Note {
    fault: u64,
    step: Step,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    what: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<u64>,
    /// The time at which the injection started. The event is recorded later, once the affected nodes are known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    since_ns: Option<u64>,
}

/// One fault or fault-free period, from its start to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Period {
    /// A number counted from 0, shared between faults and fault-free periods.
    pub id: u64,
    pub kind: String,
    pub what: String,
    pub nodes: Vec<u64>,
    pub begun_ns: u64,
    /// The time of healing, or `None` if the run ended first.
    pub healed_ns: Option<u64>,
    /// The index of the begin event.
    pub index: u64,
}

/// Records that a fault or fault-free period began at `since_ns` on the history's clock.
pub fn begin(history: &History, kind: &str, id: u64, what: &str, nodes: &[u64], since_ns: u64) {
    let note = Note {
        fault: id,
        step: Step::Begin,
        what: what.to_owned(),
        nodes: nodes.to_vec(),
        since_ns: Some(since_ns),
    };
    write(history, kind, &note, None);
}

/// Records that a fault or fault-free period is over, with the error if healing failed.
pub fn heal(history: &History, kind: &str, id: u64, error: Option<String>) {
    let note = Note {
        fault: id,
        step: Step::Heal,
        what: String::new(),
        nodes: Vec::new(),
        since_ns: None,
    };
    write(history, kind, &note, error);
}

fn write(history: &History, kind: &str, note: &Note, error: Option<String>) {
    let node = match note.nodes.as_slice() {
        [node] => Some(*node),
        _ => None,
    };
    let entry = Entry {
        value: Some(json!(note)),
        node,
        error,
        ..Entry::default()
    };
    history.nemesis(kind, entry);
}

/// Returns all faults and fault-free periods of a history, in order of their start. Skips other nemesis events.
pub fn periods(events: &[Event]) -> Vec<Period> {
    let mut periods: BTreeMap<u64, Period> = BTreeMap::new();
    for event in events {
        let (Process::Fault(_), Some(value)) = (event.process, &event.value) else {
            continue;
        };
        let Ok(note) = serde_json::from_value::<Note>(value.clone()) else {
            continue;
        };
        match note.step {
            Step::Begin => {
                let period = Period {
                    id: note.fault,
                    kind: event.f.clone(),
                    what: note.what,
                    nodes: note.nodes,
                    begun_ns: note.since_ns.unwrap_or(event.time_ns),
                    healed_ns: None,
                    index: event.index,
                };
                periods.insert(note.fault, period);
            }
            Step::Heal => {
                if let Some(period) = periods.get_mut(&note.fault) {
                    period.healed_ns = Some(event.time_ns);
                }
            }
        }
    }
    periods.into_values().collect()
}

/// Returns the faults of a history, without the fault-free periods.
pub fn faults(events: &[Event]) -> Vec<Period> {
    let mut fault_periods = periods(events);
    fault_periods.retain(|period| period.kind != QUIET);
    fault_periods
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_faults_are_read_back() {
        let history = History::in_memory();
        begin(&history, "kill", 0, "node 2, which leads", &[2], 5);
        begin(&history, "partition", 1, "1 2 | 3", &[1, 2, 3], 6);
        history.fault("kill", Some(3));
        heal(&history, "kill", 0, None);
        let events = history.events();
        let fault_periods = periods(&events);
        assert_eq!(fault_periods.len(), 2);
        assert_eq!(
            (fault_periods[0].kind.as_str(), fault_periods[0].nodes.as_slice()),
            ("kill", &[2][..])
        );
        assert_eq!((fault_periods[0].begun_ns, fault_periods[1].begun_ns), (5, 6));
        assert_eq!(fault_periods[0].what, "node 2, which leads");
        assert_eq!(fault_periods[0].healed_ns, Some(events[3].time_ns));
        assert_eq!(fault_periods[1].healed_ns, None);
    }
}
