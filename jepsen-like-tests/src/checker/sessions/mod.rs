//! The session checker. It verifies monotonic reads and read-your-writes for a client that passes its position from
//! node to node.
//!
//! A session is one process of the history. A read of a key must return a rev at least as high as the session's earlier
//! reads and writes of that key, on any node and at any consistency level.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `session.read` | the key read | | `ok`: `value` and `rev` seen, `node` |
//! | `session.write` | the key written | `value`: a unique text | `ok`: `rev` |

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{Result, bail};

use super::operation::Outcome;
use super::pairs::pairs;
use super::{Checker, Findings};
use crate::history::{Event, Process};

pub const READ: &str = "session.read";
pub const WRITE: &str = "session.write";
/// The prefix of all operation names above.
pub const PREFIX: &str = "session.";

#[derive(Debug, Clone, Copy, Default)]
pub struct Sessions;

/// The highest rev that a session has seen for one key, and the operation that saw it.
struct LatestSeen {
    rev: u64,
    index: u64,
    is_own_write: bool,
}

impl Checker for Sessions {
    fn name(&self) -> &'static str {
        "sessions"
    }

    fn description(&self) -> &'static str {
        "a client that passes its position to any node reads its own writes, and its reads never go back in time"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["sessions", "reads", "acknowledged writes"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        let (mut reads, mut writes, mut hops) = (0, 0, 0);
        let mut known: BTreeMap<(Process, &str), LatestSeen> = BTreeMap::new();
        let mut last_node: BTreeMap<Process, u64> = BTreeMap::new();
        let mut sessions = BTreeSet::new();
        let mut texts: HashMap<(&str, u64), String> = HashMap::new();
        for pair in pairs(events, &[PREFIX])? {
            let (key, index, process) = (pair.key()?, pair.index(), pair.start.process);
            sessions.insert(process);
            let is_own_write = match pair.f() {
                READ => false,
                WRITE => true,
                other => bail!("event {index}: unknown operation {other}"),
            };
            if pair.outcome() != Outcome::Done {
                continue;
            }
            let rev = pair.rev()?;
            let text: String = if is_own_write {
                pair.request_value()?
            } else {
                pair.answered()?
            };
            if is_own_write {
                writes += 1;
            } else {
                reads += 1;
            }
            if let Some(node) = pair.end.and_then(|end| end.node)
                && last_node.insert(process, node).is_some_and(|before| before != node)
            {
                hops += 1;
            }
            let before = texts.entry((key, rev)).or_insert_with(|| text.clone());
            if *before != text {
                judgement.report_violation(format_args!(
                    "two values: {key} was {before:?} at rev {rev}, but event {index} has {text:?} at that rev"
                ));
            }
            if let Some(known) = known.get(&(process, key))
                && rev < known.rev
            {
                let what = if known.is_own_write {
                    "own write not read"
                } else {
                    "time goes back"
                };
                judgement.report_violation(format_args!(
                    "{what}: event {index} is at rev {rev} of {key}, after event {} of the same session was at rev {}",
                    known.index, known.rev
                ));
            }
            let now = LatestSeen {
                rev,
                index,
                is_own_write,
            };
            let at = known.entry((process, key)).or_insert_with(|| LatestSeen { ..now });
            if now.rev >= at.rev {
                *at = now;
            }
        }
        judgement.counts.insert("sessions", sessions.len() as u64);
        judgement.counts.insert("reads", reads);
        judgement.counts.insert("acknowledged writes", writes);
        judgement.counts.insert("hops to another node", hops);
        Ok(judgement)
    }
}
