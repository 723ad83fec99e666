//! The stream checker. It verifies that each connection to a room's stream delivers the room's changes once and in
//! order.
//!
//! A connection starts on any node, either after a seq (`?after=`) or after an event that another connection delivered
//! (`Last-Event-ID`). Its messages must have consecutive seqs and the right texts. Edits must arrive in rev order, with
//! none missing. A bookmark promises that all earlier changes were delivered, so none of them may be missing or arrive
//! later.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `stream.send` | room | `value`: text | `ok`: `seq`, `rev` |
//! | `stream.edit` | room | `value`: text, `seq` | `ok`: `rev` |
//! | `stream.redact` | room | `seq` | `ok` |
//! | `stream.read` | room | `value`: [`StreamStart`], `node` | `ok`: `value`: the [`Frame`]s until the connection ended |
//! | `stream.drain` | room | `node` | `ok`: `value`: the whole room as this node has it, `[[seq, text or null], …]` |

mod connection;
mod expected;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};

use self::connection::check_connection;
use self::expected::ExpectedChanges;
use super::operation::Outcome;
use super::pairs::{Pair, pairs};
use super::{Checker, Findings};
use crate::history::Event;

pub const SEND: &str = "stream.send";
pub const EDIT: &str = "stream.edit";
pub const REDACT: &str = "stream.redact";
pub const READ: &str = "stream.read";
pub const DRAIN: &str = "stream.drain";
/// The prefix of all operation names above.
pub const PREFIX: &str = "stream.";

/// The point at which a connection starts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "by")]
pub enum StreamStart {
    /// Replays the messages after this seq, then delivers live changes.
    Seq { after: u64 },
    /// Resumes after an event that was delivered earlier. `after` is the seq of the last message up to that event.
    /// `rev` is the event's rev, or `None` if the event was a message, in which case the rev of its send applies.
    Id { after: u64, rev: Option<u64> },
}

impl StreamStart {
    pub fn after(&self) -> u64 {
        match self {
            Self::Seq { after } | Self::Id { after, .. } => *after,
        }
    }
}

/// One item that a stream delivered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Frame {
    /// A message. `text` is `None` if the message was redacted before delivery.
    Message {
        seq: u64,
        text: Option<String>,
    },
    Edit {
        seq: u64,
        rev: u64,
        text: Option<String>,
    },
    Redact {
        seq: u64,
        rev: u64,
    },
    Bookmark {
        rev: u64,
    },
    /// Any other event.
    Other {
        name: String,
        rev: Option<u64>,
    },
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Streams;

/// The operations on one room.
#[derive(Debug, Default)]
struct Room<'a> {
    expected: ExpectedChanges,
    reads: Vec<Pair<'a>>,
    drains: Vec<(u64, Page)>,
}

/// A room's seqs and texts. The text is `None` for a redacted message.
type Page = Vec<(u64, Option<String>)>;

impl Checker for Streams {
    fn name(&self) -> &'static str {
        "streams"
    }

    fn description(&self) -> &'static str {
        "each connection delivers the room's messages in order and without gaps, and resumes at the right point"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["connections", "messages"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        for (name, room) in &rooms(events)? {
            ensure!(
                !room.drains.is_empty(),
                "room {name} was never drained (read in full at the end of the run)"
            );
            check_drains(name, room, &mut judgement);
            for read in &room.reads {
                let (begin, frames): (StreamStart, Vec<Frame>) = (read.request_value()?, read.answered()?);
                count(&mut judgement, &begin, &frames);
                check_connection(name, read.index(), &begin, &frames, &room.expected, &mut judgement);
            }
        }
        for what in ["connections", "resumptions by id", "messages", "edits", "bookmarks"] {
            judgement.counts.entry(what).or_default();
        }
        Ok(judgement)
    }
}

fn rooms(events: &[Event]) -> Result<BTreeMap<String, Room<'_>>> {
    let mut rooms: BTreeMap<String, Room> = BTreeMap::new();
    for pair in pairs(events, &[PREFIX])? {
        let room = rooms.entry(pair.key()?.to_owned()).or_default();
        let is_done = pair.outcome() == Outcome::Done;
        match pair.f() {
            SEND | EDIT | REDACT => room
                .expected
                .add(&pair)
                .with_context(|| format!("event {}", pair.index()))?,
            // Skip connections that never opened and final reads that failed.
            READ | DRAIN if !is_done => {}
            READ => room.reads.push(pair),
            DRAIN => {
                let node = pair
                    .start
                    .node
                    .with_context(|| format!("event {}: no node", pair.index()))?;
                room.drains.push((node, pair.answered()?));
            }
            other => bail!("event {}: unknown operation {other}", pair.index()),
        }
    }
    for room in rooms.values_mut() {
        // Differences between nodes are reported separately. All other checks use the longest copy.
        if let Some((_, page)) = room.drains.iter().max_by_key(|(_, page)| page.len()) {
            room.expected.add_final_contents(page);
        }
    }
    Ok(rooms)
}

fn count(judgement: &mut Findings, begin: &StreamStart, frames: &[Frame]) {
    let mut add = |what, more| *judgement.counts.entry(what).or_default() += more;
    add("connections", 1);
    add("resumptions by id", u64::from(matches!(begin, StreamStart::Id { .. })));
    for frame in frames {
        match frame {
            Frame::Message { .. } => add("messages", 1),
            Frame::Edit { .. } => add("edits", 1),
            Frame::Redact { .. } => add("redactions", 1),
            Frame::Bookmark { .. } => add("bookmarks", 1),
            Frame::Other { .. } => add("other events", 1),
        }
    }
}

/// Checks that all nodes have the same room, without gaps and with every acknowledged message.
fn check_drains(name: &str, room: &Room<'_>, judgement: &mut Findings) {
    let (first_node, first) = &room.drains[0];
    for (node, page) in &room.drains {
        if page != first {
            judgement.report_violation(format_args!(
                "diverged: nodes {first_node} and {node} have different contents for room {name}"
            ));
        }
        for (position, (seq, _)) in page.iter().enumerate() {
            if *seq != position as u64 + 1 {
                judgement.report_violation(format_args!(
                    "hole: room {name} on node {node} has seq {seq} where {} belongs",
                    position + 1
                ));
                break;
            }
        }
    }
    for (seq, index) in room.expected.acknowledged() {
        if seq > room.expected.last_seq() {
            judgement.report_violation(format_args!(
                "lost: event {index} was acknowledged at seq {seq} of {name}, but the room ends before that seq"
            ));
        }
    }
}
