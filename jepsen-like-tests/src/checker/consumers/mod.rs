//! The consumer checker. It verifies that consumer groups and hooks receive every message, in order within each room.
//!
//! A message may be redelivered, even after later ones. "In order" means that no message is handled before its
//! predecessor has been handled.
//!
//! | `f` | `key` | beginning | end |
//! |---|---|---|---|
//! | `consumer.send` | the room | `value`: a unique text | `ok`: `seq` |
//! | `consumer.deliver` | the group | `value`: its `visibility_ms` | `ok`: `value`: a list of [`Delivery`] |
//! | `consumer.process` | the group | `value`: the deliveries that a member has processed | |
//! | `consumer.ack`, `consumer.nack` | the group | `value`: ids | |
//! | `consumer.drain` | the group | | `ok`: `value`: [`Counters`] |
//! | `hook.deliver` | the room | `value`: a [`Delivery`] with the `webhook-id` | `ok` or `fail`, depending on the receiver's response |

mod batches;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};

use super::operation::Outcome;
use super::pairs::{Pair, pairs};
use super::{Checker, Findings};
use crate::history::Event;

pub const SEND: &str = "consumer.send";
pub const DELIVER: &str = "consumer.deliver";
pub const PROCESS: &str = "consumer.process";
pub const ACK: &str = "consumer.ack";
pub const NACK: &str = "consumer.nack";
pub const DRAIN: &str = "consumer.drain";
pub const HOOK: &str = "hook.deliver";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Delivery {
    pub id: String,
    /// The attempt number, from 1. Always 0 for a hook, whose requests do not include it.
    pub attempt: u64,
    pub room: String,
    pub seq: u64,
    pub text: String,
}

impl Delivery {
    fn message(&self) -> Message {
        (self.room.clone(), self.seq)
    }
}

/// The counters that the group reports at the end of the run.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Counters {
    pub redelivered: u64,
    pub dead: u64,
}

/// A message, identified by room and seq.
type Message = (String, u64);

#[derive(Debug, Clone, Copy, Default)]
pub struct Consumers;

impl Checker for Consumers {
    fn name(&self) -> &'static str {
        "consumers"
    }

    fn description(&self) -> &'static str {
        "a group and a hook get every acknowledged message, in order for each room, and redeliveries are counted"
    }

    fn required_counts(&self) -> &'static [&'static str] {
        &[
            "acknowledged sends",
            "redeliveries",
            "refused hook requests",
            "drained groups",
        ]
    }

    fn check(&self, events: &[Event]) -> Result<Findings> {
        let mut judgement = Findings::default();
        let all = pairs(events, &["consumer.", "hook."])?;
        let mut sends = Sends::default();
        let (mut group, mut hook) = (Handled::by("the group"), Handled::by("the hook"));
        let (mut refused, mut counters) = (0, None);
        let mut webhook_ids: BTreeMap<Message, String> = BTreeMap::new();
        let mut webhook_messages: BTreeMap<String, Message> = BTreeMap::new();
        for pair in &all {
            let (index, is_done) = (pair.index(), pair.outcome() == Outcome::Done);
            match pair.f() {
                SEND => sends.add(pair)?,
                PROCESS => {
                    for delivery in pair.request_value::<Vec<Delivery>>()? {
                        group.check_delivery(index, &delivery, &mut sends, &mut judgement);
                        group.add(delivery);
                    }
                }
                HOOK => {
                    let delivery: Delivery = pair.request_value()?;
                    hook.check_delivery(index, &delivery, &mut sends, &mut judgement);
                    let (id, message) = (&delivery.id, delivery.message());
                    if webhook_ids.entry(message.clone()).or_insert_with(|| id.clone()) != id
                        || *webhook_messages.entry(id.clone()).or_insert_with(|| message.clone()) != message
                    {
                        judgement.report_violation(format_args!(
                            "wrong webhook-id: event {index} has {id} for {message:?}, unlike an earlier request"
                        ));
                    }
                    match is_done {
                        true => hook.add(delivery),
                        false => refused += 1,
                    }
                }
                DRAIN if is_done => counters = Some(pair.answered::<Counters>()?),
                DELIVER | ACK | NACK | DRAIN => {}
                other => bail!("event {index}: unknown operation {other}"),
            }
        }
        let redeliveries = batches::check(&all, &mut judgement)?;
        // Check for completeness only after the final read. Before it, messages may still be in flight.
        if let Some(Counters { redelivered, dead }) = counters {
            group.check_complete(&sends, &mut judgement);
            hook.check_complete(&sends, &mut judgement);
            // The group's count may be higher, because it includes deliveries whose response was lost.
            if redelivered < redeliveries {
                judgement.report_violation(format_args!(
                    "not counted: members got {redeliveries} redeliveries, and the group counts {redelivered}"
                ));
            }
            if dead > 0 {
                judgement.report_violation(format_args!(
                    "dead letters: {dead}, although no change reached the attempt limit"
                ));
            }
        }
        judgement.counts.extend([
            ("acknowledged sends", sends.acknowledged.len() as u64),
            ("redeliveries", redeliveries),
            ("messages processed again", group.repeated),
            ("refused hook requests", refused),
            ("hook requests accepted again", hook.repeated),
            ("drained groups", u64::from(counters.is_some())),
        ]);
        Ok(judgement)
    }
}

/// The sends that have started so far.
#[derive(Default)]
struct Sends {
    /// The sends that may have been applied, by room and text. The value is the seq, once it is known.
    seqs: BTreeMap<(String, String), Option<u64>>,
    /// The acknowledged messages, each with the event index of its send.
    acknowledged: Vec<(u64, Message)>,
}

impl Sends {
    fn add(&mut self, send: &Pair) -> Result<()> {
        let room = send.key()?.to_owned();
        let seq = match send.outcome() {
            Outcome::Refused => return Ok(()),
            Outcome::Unknown => None,
            Outcome::Done => {
                let seq = send.end.and_then(|end| end.seq);
                Some(seq.with_context(|| format!("the end of event {} has no seq", send.index()))?)
            }
        };
        self.acknowledged
            .extend(seq.map(|seq| (send.index(), (room.clone(), seq))));
        self.seqs.insert((room, send.request_value()?), seq);
        Ok(())
    }

    /// Returns whether the delivery matches a send. For a send of unknown outcome, the first delivery fixes its seq.
    fn matches_send(&mut self, delivery: &Delivery) -> bool {
        let seq = self.seqs.get_mut(&(delivery.room.clone(), delivery.text.clone()));
        seq.is_some_and(|seq| *seq.get_or_insert(delivery.seq) == delivery.seq)
    }
}

/// The messages that the group has processed, or the hook's receiver has accepted.
struct Handled {
    who: &'static str,
    messages: BTreeSet<Message>,
    repeated: u64,
}

impl Handled {
    fn by(who: &'static str) -> Self {
        Self {
            who,
            messages: BTreeSet::new(),
            repeated: 0,
        }
    }

    fn check_delivery(&self, index: u64, delivery: &Delivery, sends: &mut Sends, judgement: &mut Findings) {
        let (who, Delivery { room, seq, text, .. }) = (self.who, delivery);
        if !sends.matches_send(delivery) {
            judgement.report_violation(format_args!(
                "not sent: {who} gets {text:?} as {seq} of {room} in event {index}"
            ));
        }
        if *seq > 1 && !self.messages.contains(&(room.clone(), seq - 1)) {
            judgement.report_violation(format_args!(
                "out of order: {who} gets {seq} of {room} in event {index}, before handling the previous message"
            ));
        }
    }

    fn add(&mut self, delivery: Delivery) {
        self.repeated += u64::from(!self.messages.insert((delivery.room, delivery.seq)));
    }

    fn check_complete(&self, sends: &Sends, judgement: &mut Findings) {
        for (index, message) in &sends.acknowledged {
            if !self.messages.contains(message) {
                let (who, (room, seq)) = (self.who, message);
                judgement.report_violation(format_args!(
                    "never handled: {who} lacks {seq} of {room}, which event {index} sent"
                ));
            }
        }
    }
}
