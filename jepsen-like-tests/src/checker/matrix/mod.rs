//! Checks that each acknowledged Matrix event appears once, and in one order, at every client.
//!
//! Each send has a unique text. A client's timeline of a room is everything that its syncs have delivered, in order.

pub mod keys;
#[cfg(test)]
mod tests;
pub mod to_device;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use serde::{Deserialize, Serialize};

use super::operation::Outcome;
use super::pairs::{Pair, pairs};
use super::{Checker, Findings};
use crate::history::Event;

const PREFIX: &str = "matrix.";
/// Sends an event. `key` is the room. `value` is the text in the invocation, and the event id in the completion. A send
/// through `/v1` learns no event id.
pub const SEND: &str = "matrix.send";
/// One `/sync`, with the pages that fill its gaps. `key` is the client, and `value` is a [`Delivery`].
pub const SYNC: &str = "matrix.sync";
/// A client's last sync, after all sends have ended.
pub const DRAIN: &str = "matrix.drain";

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Delivery {
    /// The new events of each room, oldest first.
    pub rooms: BTreeMap<String, Vec<RoomEvent>>,
    /// How many of these events came from `/messages`.
    pub paged: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomEvent {
    pub id: String,
    pub text: String,
}

/// The sends to one room, by text.
type Sends<'a> = BTreeMap<String, Pair<'a>>;

#[derive(Default)]
struct Room<'a> {
    sends: Sends<'a>,
    /// The timeline of each client.
    timelines: BTreeMap<&'a str, Vec<RoomEvent>>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Matrix;

impl Checker for Matrix {
    fn name(&self) -> &'static str {
        "matrix"
    }

    fn description(&self) -> &'static str {
        "every Matrix client gets each acknowledged event once and in the same order, and no refused or invented event"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &["acknowledged sends", "refused sends", "syncs", "events from gaps"]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut findings = Findings::default();
        let mut rooms: BTreeMap<String, Room> = BTreeMap::new();
        let mut is_drained: BTreeMap<&str, bool> = BTreeMap::new();
        for pair in pairs(events, &[PREFIX])? {
            let key = pair.key()?;
            let counted = match (pair.f(), pair.outcome()) {
                (SEND, outcome) => {
                    let sends = &mut rooms.entry(key.to_owned()).or_default().sends;
                    let earlier = sends.insert(pair.request_value()?, pair);
                    ensure!(earlier.is_none(), "event {}: the text is not unique", pair.index());
                    match outcome {
                        Outcome::Done => "acknowledged sends",
                        Outcome::Refused => "refused sends",
                        Outcome::Unknown => "sends of unknown outcome",
                    }
                }
                (SYNC | DRAIN, Outcome::Done) => {
                    let delivery: Delivery = pair.answered()?;
                    for (room, new) in delivery.rooms {
                        let timelines = &mut rooms.entry(room).or_default().timelines;
                        timelines.entry(key).or_default().extend(new);
                    }
                    is_drained.insert(key, pair.f() == DRAIN);
                    if pair.f() == SYNC {
                        *findings.counts.entry("events from gaps").or_default() += delivery.paged;
                    }
                    "syncs"
                }
                (SYNC | DRAIN, _) => continue,
                (other, _) => bail!("event {}: unknown operation {other}", pair.index()),
            };
            *findings.counts.entry(counted).or_default() += 1;
        }
        ensure!(rooms.is_empty() || !is_drained.is_empty(), "no client has synced");
        for (client, is_drained) in &is_drained {
            ensure!(*is_drained, "{client} has no last sync");
        }
        for (name, mut room) in rooms {
            let mut timelines = Vec::new();
            for client in is_drained.keys() {
                let label = format!("{name} at {client}");
                let timeline = room.timelines.remove(*client).unwrap_or_default();
                let timeline = check_against_sends(&mut findings, &label, timeline, &room.sends)?;
                timelines.push((label, timeline));
            }
            compare(&mut findings, &timelines);
        }
        Ok(findings)
    }
}

/// Checks one timeline. Returns it without the events that must not be there.
fn check_against_sends(
    findings: &mut Findings,
    label: &str,
    timeline: Vec<RoomEvent>,
    sends: &Sends<'_>,
) -> Result<Vec<RoomEvent>> {
    let (mut ids, mut texts, mut valid) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    let mut latest_invoke_ns = 0_u64;
    for event in timeline {
        let RoomEvent { id, text } = &event;
        let Some(send) = sends.get(text) else {
            findings.report_violation(format_args!("invented: {label} has {text:?}, which nobody sent there"));
            continue;
        };
        let mut report = |kind: &str, what: &str| {
            findings.report_violation(format_args!(
                "{kind}: {label} has {text:?} (event {}) {what}",
                send.index()
            ));
        };
        if !texts.insert(text.clone()) || !ids.insert(id.clone()) {
            report("duplicated", &format!("as {id}, and had that text or id before"));
            continue;
        }
        match send.outcome() {
            Outcome::Refused => {
                report("refused", "although the send was refused");
                continue;
            }
            Outcome::Done => {
                let acknowledged: Option<String> = send.answered()?;
                if acknowledged.is_some_and(|acknowledged| acknowledged != *id) {
                    report("wrong id", &format!("as {id}, but the sender got another id"));
                }
                if send.complete_ns() < latest_invoke_ns {
                    report("reordered", "after an event that was sent after its acknowledgement");
                }
            }
            Outcome::Unknown => {}
        }
        latest_invoke_ns = latest_invoke_ns.max(send.invoke_ns());
        valid.push(event);
    }
    for (text, send) in sends {
        if send.outcome() == Outcome::Done && !texts.contains(text) {
            findings.report_violation(format_args!("lost: {label} lacks {text:?} (event {})", send.index()));
        }
    }
    Ok(valid)
}

/// Checks that each timeline of a room is a prefix of the longest. They need not be equal, because a send of unknown
/// outcome may take effect between the last syncs of two clients.
fn compare(findings: &mut Findings, timelines: &[(String, Vec<RoomEvent>)]) {
    let Some((other, longest)) = timelines.iter().max_by_key(|(_, timeline)| timeline.len()) else {
        return;
    };
    for (label, timeline) in timelines {
        let Some((own, expected)) = timeline.iter().zip(longest).find(|(own, expected)| own != expected) else {
            continue;
        };
        let kind = if own.text == expected.text {
            "wrong id"
        } else if timeline.iter().any(|event| event.text == expected.text) {
            "reordered"
        } else {
            "lost"
        };
        findings.report_violation(format_args!(
            "{kind}: {label} has {own:?} where {other} has {expected:?}"
        ));
    }
}
