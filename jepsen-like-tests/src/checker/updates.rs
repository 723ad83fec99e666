//! The update checker. It verifies that a counter includes every acknowledged addition.
//!
//! An addition reads the counter and writes that value plus one, under a lock. If the write is guarded by the lock's
//! token, no addition may be lost. If it is not guarded, and the client is paused past the ttl between the read and the
//! write, some additions must be lost. An unguarded control run that loses none shows that the guarded run proved
//! nothing.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `counter.add` | counter | `value`: [`Addition`] | `ok`: `value`: `{"from": N}`, the value read; the counter was set to N + 1 |
//! | `counter.drain` | counter | | `ok`: `value`: the counter's final value |

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use serde::{Deserialize, Serialize};

use super::operation::Outcome;
use super::pairs::pairs;
use super::{Checker, Findings};
use crate::history::Event;

pub const ADD: &str = "counter.add";
pub const DRAIN: &str = "counter.drain";
/// The prefix of all operation names above.
pub const PREFIX: &str = "counter.";

/// The lock and token under which an addition runs, and whether its write is guarded by `If-Lock`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    pub lock: String,
    pub token: u64,
    pub is_fenced: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Added {
    pub from: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Updates;

#[derive(Debug, Default)]
struct Counter {
    /// The event indexes of acknowledged increments, by the value that the counter had before each one.
    by_from: BTreeMap<u64, Vec<u64>>,
    acknowledged: u64,
    unknown: u64,
    end: Option<u64>,
}

impl Checker for Updates {
    fn name(&self) -> &'static str {
        "updates"
    }

    fn description(&self) -> &'static str {
        "a counter updated under a lock loses no addition (a control run without fencing must lose some)"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["acknowledged additions"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut counters: BTreeMap<&str, Counter> = BTreeMap::new();
        for pair in pairs(events, &[PREFIX])? {
            let counter = counters.entry(pair.key()?).or_default();
            match (pair.f(), pair.outcome()) {
                (ADD, Outcome::Done) => {
                    let Added { from } = pair.answered()?;
                    counter.by_from.entry(from).or_default().push(pair.index());
                    counter.acknowledged += 1;
                }
                (ADD, Outcome::Unknown) => counter.unknown += 1,
                (DRAIN, Outcome::Done) => counter.end = counter.end.max(Some(pair.answered()?)),
                (ADD | DRAIN, _) => {}
                (other, _) => bail!("event {}: unknown operation {other}", pair.index()),
            }
        }
        let mut judgement = Findings::default();
        for (name, counter) in &counters {
            check_counter(name, counter, &mut judgement)?;
        }
        let sum = |count: fn(&Counter) -> u64| counters.values().map(count).sum();
        judgement.counts.insert("counters", counters.len() as u64);
        judgement
            .counts
            .insert("acknowledged additions", sum(|counter| counter.acknowledged));
        judgement
            .counts
            .insert("unknown additions", sum(|counter| counter.unknown));
        judgement.counts.insert("lost updates", sum(Counter::lost));
        Ok(judgement)
    }
}

impl Counter {
    /// Returns the number of lost updates: additions that read the same value as another addition.
    fn lost(&self) -> u64 {
        self.by_from.values().map(|events| events.len() as u64 - 1).sum()
    }
}

fn check_counter(name: &str, counter: &Counter, judgement: &mut Findings) -> Result<()> {
    let Counter {
        acknowledged, unknown, ..
    } = counter;
    for (from, events) in counter.by_from.iter().filter(|(_, events)| events.len() > 1) {
        judgement.report_violation(format_args!(
            "lost update: the events {events:?} all set {name} from {from} to {}",
            from + 1
        ));
    }
    ensure!(
        counter.end.is_some(),
        "counter {name} was never drained (read at the end of the run)"
    );
    let end = counter.end.unwrap_or_default();
    // Add the lost updates that were reported above, so that they are not reported a second time.
    if end + counter.lost() < *acknowledged {
        judgement.report_violation(format_args!(
            "counted too little: {name} ends at {end}, and {acknowledged} additions were acknowledged"
        ));
    }
    if end > acknowledged + unknown {
        judgement.report_violation(format_args!(
            "counted too much: {name} ends at {end}, after {acknowledged} acknowledged and {unknown} unknown additions"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::checker::testing::HistoryBuilder;
    use crate::history::Kind;

    /// Returns a history with one acknowledged addition for each value in `froms`, one of unknown outcome, one that
    /// failed, and the final value `end`.
    fn script(froms: &[u64], end: Option<u64>) -> Vec<Event> {
        let mut script = HistoryBuilder::default();
        let addition = json!(Addition {
            lock: "l".to_owned(),
            token: 1,
            is_fenced: true
        });
        for (process, from) in froms.iter().enumerate() {
            let (process, time) = (process as u64, process as u64);
            script
                .begin(process, time, ADD, "c")
                .value(addition.clone())
                .end(process, time, Kind::Ok);
            script.value(json!({ "from": from }));
        }
        script
            .begin(100, 100, ADD, "c")
            .value(addition.clone())
            .end(100, 100, Kind::Info);
        script
            .begin(101, 100, ADD, "c")
            .value(addition)
            .end(101, 100, Kind::Fail);
        if let Some(end) = end {
            script.begin(102, 101, DRAIN, "c").end(102, 101, Kind::Ok).value(end);
        }
        script.events()
    }

    fn violations(froms: &[u64], end: u64) -> Vec<String> {
        let judgement = Updates
            .check(&script(froms, Some(end)))
            .expect("the history is well-formed");
        let kind = |violation: &String| violation.split(':').next().unwrap_or_default().to_owned();
        judgement.violations.iter().map(kind).collect()
    }

    #[test]
    fn a_correct_counter_passes_with_or_without_the_unknown_addition() {
        for end in [3, 4] {
            assert_eq!(violations(&[0, 1, 2], end), Vec::<String>::new());
        }
    }

    #[test]
    fn a_lost_update_is_found_and_counted() {
        assert_eq!(violations(&[0, 1, 1, 2], 3), ["lost update"]);
        let judgement = Updates
            .check(&script(&[0, 1, 1, 1], Some(2)))
            .expect("the history is well-formed");
        assert_eq!((judgement.counts["lost updates"], judgement.violations_total), (2, 1));
    }

    #[test]
    fn an_addition_that_is_gone_or_was_made_twice_is_found() {
        assert_eq!(violations(&[0, 1, 2], 2), ["counted too little"]);
        assert_eq!(violations(&[0, 1, 2], 5), ["counted too much"]);
    }

    #[test]
    fn a_counter_that_was_never_drained_cannot_be_judged() {
        assert!(Updates.check(&script(&[0], None)).is_err());
    }
}
