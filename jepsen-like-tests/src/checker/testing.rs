//! A builder of handwritten histories for the checkers' tests.

use serde_json::Value;

use super::Checker;
use crate::history::{Event, Kind, Process};

/// A history under construction. Events are kept in the order in which they are added.
#[derive(Debug, Default, Clone)]
pub(crate) struct HistoryBuilder {
    events: Vec<Event>,
}

impl HistoryBuilder {
    pub(crate) fn begin(&mut self, process: u64, time_ns: u64, f: &str, key: &str) -> &mut Self {
        self.events.push(Event {
            index: self.events.len() as u64,
            process: Process::Client(process),
            kind: Kind::Invoke,
            f: f.to_owned(),
            key: Some(key.to_owned()),
            value: None,
            seq: None,
            rev: None,
            time_ns,
            node: None,
            error: None,
        });
        self
    }

    /// Ends the process's most recent operation.
    pub(crate) fn end(&mut self, process: u64, time_ns: u64, kind: Kind) -> &mut Self {
        let of_process = |event: &&Event| event.process == Process::Client(process);
        let begun = self
            .events
            .iter()
            .rev()
            .find(of_process)
            .expect("the process has begun something");
        let end = Event {
            index: self.events.len() as u64,
            kind,
            value: None,
            time_ns,
            ..begun.clone()
        };
        self.events.push(end);
        self
    }

    /// Sets the value of the last added event.
    pub(crate) fn value(&mut self, value: impl Into<Value>) -> &mut Self {
        self.last().value = Some(value.into());
        self
    }

    pub(crate) fn rev(&mut self, rev: u64) -> &mut Self {
        self.last().rev = Some(rev);
        self
    }

    pub(crate) fn seq(&mut self, seq: u64) -> &mut Self {
        self.last().seq = Some(seq);
        self
    }

    pub(crate) fn node(&mut self, node: u64) -> &mut Self {
        self.last().node = Some(node);
        self
    }

    /// Returns the events in the order in which they were added.
    pub(crate) fn events(&self) -> Vec<Event> {
        self.events.clone()
    }

    /// Returns the events sorted by time, for histories that are built one operation at a time.
    pub(crate) fn sorted(&self) -> Vec<Event> {
        let mut events = self.events.clone();
        events.sort_by_key(|event| (event.time_ns, event.index));
        for (index, event) in events.iter_mut().enumerate() {
            event.index = index as u64;
        }
        events
    }

    /// Runs the checker and returns the kind of each violation: the text before the colon.
    pub(crate) fn violation_kinds(&self, checker: &dyn Checker) -> Vec<String> {
        let judgement = checker.check(&self.events).expect("the history is well-formed");
        let kind = |violation: &String| violation.split(':').next().unwrap_or_default().to_owned();
        judgement.violations.iter().map(kind).collect()
    }

    fn last(&mut self) -> &mut Event {
        self.events.last_mut().expect("an event was added")
    }
}
