//! Pairs the start and end events of a history, for all checkers except that of rooms. A history that cannot be paired
//! is an error, which makes the run inconclusive.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use serde::de::DeserializeOwned;

use super::operation::Outcome;
use crate::history::{Event, Kind, Process};

/// One operation: its start event, and its end event if there is one.
#[derive(Debug, Clone, Copy)]
pub struct Pair<'a> {
    pub start: &'a Event,
    pub end: Option<&'a Event>,
}

impl<'a> Pair<'a> {
    /// Returns the index of the start event, which identifies the operation in reports.
    pub fn index(&self) -> u64 {
        self.start.index
    }

    pub fn f(&self) -> &'a str {
        &self.start.f
    }

    pub fn invoke_ns(&self) -> u64 {
        self.start.time_ns
    }

    /// Returns the time of the end event, whatever the outcome, or `u64::MAX` if there is none.
    pub fn complete_ns(&self) -> u64 {
        self.end.map_or(u64::MAX, |end| end.time_ns)
    }

    pub fn outcome(&self) -> Outcome {
        match self.end.map(|end| end.kind) {
            Some(Kind::Ok) => Outcome::Done,
            Some(Kind::Fail) => Outcome::Refused,
            _ => Outcome::Unknown,
        }
    }

    pub fn key(&self) -> Result<&'a str> {
        let key = self.start.key.as_deref();
        key.with_context(|| format!("event {} names no key", self.start.index))
    }

    /// Deserializes the `value` of the start event.
    pub fn request_value<T: DeserializeOwned>(&self) -> Result<T> {
        value(self.start)
    }

    /// Deserializes the `value` of the end event.
    pub fn answered<T: DeserializeOwned>(&self) -> Result<T> {
        let end = self
            .end
            .with_context(|| format!("event {} has no end", self.start.index))?;
        value(end)
    }

    /// Returns the rev of the end event.
    pub fn rev(&self) -> Result<u64> {
        let rev = self.end.and_then(|end| end.rev);
        rev.with_context(|| format!("the end of event {} has no rev", self.start.index))
    }
}

fn value<T: DeserializeOwned>(event: &Event) -> Result<T> {
    let value = event.value.clone().unwrap_or_default();
    serde_json::from_value(value).with_context(|| format!("invalid value in event {}", event.index))
}

/// Returns the client operations whose `f` starts with one of the prefixes, ordered by start.
pub fn pairs<'a>(events: &'a [Event], prefixes: &[&str]) -> Result<Vec<Pair<'a>>> {
    let is_selected = |event: &&Event| prefixes.iter().any(|prefix| event.f.starts_with(prefix));
    let mut open: BTreeMap<Process, &Event> = BTreeMap::new();
    let mut retired: BTreeSet<Process> = BTreeSet::new();
    let mut ends: Vec<Pair> = Vec::new();
    let mut before = 0;
    for event in events.iter().filter(is_selected) {
        ensure!(
            event.time_ns >= before,
            "event {}: its time is before that of the previous event",
            event.index
        );
        before = event.time_ns;
        let process = event.process;
        match (process, event.kind) {
            (Process::Fault(_), _) => {}
            (_, Kind::Invoke) => {
                ensure!(
                    !retired.contains(&process),
                    "event {}: {process:?} was used again after an unknown outcome",
                    event.index
                );
                if let Some(other) = open.insert(process, event) {
                    bail!(
                        "event {}: {process:?} begins an operation while its operation from event {} has not ended",
                        event.index,
                        other.index
                    );
                }
            }
            (_, kind) => {
                let begun = open.remove(&process);
                let begun =
                    begun.with_context(|| format!("event {} ends an operation that never began", event.index))?;
                let is_same = begun.f == event.f && begun.key == event.key;
                ensure!(
                    is_same,
                    "event {} does not match the open operation from event {}: the operation name or the key differs",
                    event.index,
                    begun.index
                );
                if kind == Kind::Info {
                    retired.insert(process);
                }
                ends.push(Pair {
                    start: begun,
                    end: Some(event),
                });
            }
        }
    }
    // Keep operations without an end event, because they may have taken effect.
    ends.extend(open.into_values().map(|begun| Pair {
        start: begun,
        end: None,
    }));
    ends.sort_by_key(|pair| pair.start.index);
    Ok(ends)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::testing::HistoryBuilder;

    #[test]
    fn only_operations_with_the_prefix_are_paired() {
        let mut script = HistoryBuilder::default();
        script
            .begin(1, 0, "a.read", "k")
            .begin(2, 1, "b.read", "k")
            .end(1, 2, Kind::Ok);
        let events = script.events();
        let found = pairs(&events, &["a."]).expect("it is well-formed");
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].index(), found[0].complete_ns()), (0, 2));
        let open = pairs(&events, &["b."]).expect("it is well-formed");
        assert_eq!((open[0].outcome(), open[0].complete_ns()), (Outcome::Unknown, u64::MAX));
    }

    #[test]
    fn a_malformed_history_is_an_error() {
        let mut twice = HistoryBuilder::default();
        twice.begin(1, 0, "a.read", "k").begin(1, 1, "a.read", "k");
        let mut after_unknown = HistoryBuilder::default();
        after_unknown
            .begin(1, 0, "a.write", "k")
            .end(1, 1, Kind::Info)
            .begin(1, 2, "a.read", "k");
        let mut back = HistoryBuilder::default();
        back.begin(1, 5, "a.write", "k").end(1, 1, Kind::Ok);
        for script in [twice, after_unknown, back] {
            assert!(pairs(&script.events(), &["a."]).is_err());
        }
        let mut no_beginning = HistoryBuilder::default();
        no_beginning.begin(1, 0, "a.write", "k").end(1, 1, Kind::Ok);
        assert!(pairs(&no_beginning.events()[1..], &["a."]).is_err());
    }
}
