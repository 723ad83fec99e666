//! Checks when a consumer group may deliver which messages. Each rule holds for any order of overlapping requests.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::{ACK, DELIVER, Delivery, NACK};
use crate::checker::Findings;
use crate::checker::operation::Outcome;
use crate::checker::pairs::Pair;

const NS_PER_MS: u64 = 1_000_000;
/// The tolerance for rounding, because the store counts whole milliseconds.
const ROUNDING_MS: u64 = 2;
const NEVER: u64 = u64::MAX;

/// The deliveries for one room in one response to `next`.
struct Batch<'a> {
    asked: Pair<'a>,
    /// The earliest time at which the batch's visibility time-out can expire.
    visible_until_ns: u64,
    deliveries: Vec<Delivery>,
}

/// The first ack request and the first nack request for each delivery id.
#[derive(Default)]
struct Replies<'a> {
    acks: BTreeMap<String, Pair<'a>>,
    nacks: BTreeMap<String, Pair<'a>>,
}

/// Checks all batches. Returns the number of redeliveries (deliveries with an attempt above 1).
pub(super) fn check(all: &[Pair], judgement: &mut Findings) -> Result<u64> {
    let mut rooms: BTreeMap<String, Vec<Batch>> = BTreeMap::new();
    let mut replies = Replies::default();
    let (mut ids, mut redeliveries) = (BTreeSet::new(), 0);
    for pair in all {
        match pair.f() {
            DELIVER if pair.outcome() == Outcome::Done => {
                let visibility_ns = pair.request_value::<u64>()?.saturating_sub(ROUNDING_MS) * NS_PER_MS;
                let mut by_room: BTreeMap<String, Vec<Delivery>> = BTreeMap::new();
                for delivery in pair.answered::<Vec<Delivery>>()? {
                    if !ids.insert(delivery.id.clone()) {
                        let (index, id) = (pair.index(), &delivery.id);
                        judgement.report_violation(format_args!("id used twice: event {index} gets {id} again"));
                    }
                    redeliveries += u64::from(delivery.attempt > 1);
                    by_room.entry(delivery.room.clone()).or_default().push(delivery);
                }
                for (room, deliveries) in by_room {
                    rooms.entry(room).or_default().push(Batch {
                        asked: *pair,
                        visible_until_ns: pair.invoke_ns() + visibility_ns,
                        deliveries,
                    });
                }
            }
            f @ (ACK | NACK) => {
                let first = if f == ACK {
                    &mut replies.acks
                } else {
                    &mut replies.nacks
                };
                for id in pair.request_value::<Vec<String>>()? {
                    first.entry(id).or_insert(*pair);
                }
            }
            _ => {}
        }
    }
    for (room, batches) in &rooms {
        check_holders(room, batches, &replies, judgement);
        check_messages(room, batches, &replies, judgement);
    }
    Ok(redeliveries)
}

/// Checks that only one member at a time holds a batch of the room. `batches` is ordered by request time.
fn check_holders(room: &str, batches: &[Batch], replies: &Replies, judgement: &mut Findings) {
    for (index, batch) in batches.iter().enumerate() {
        let ids = || batch.deliveries.iter().map(|delivery| &delivery.id);
        let all_acked = ids().map(|id| begun_ns(replies.acks.get(id))).max();
        let any_nacked = ids().map(|id| begun_ns(replies.nacks.get(id))).min();
        let ends = all_acked.into_iter().chain(any_nacked);
        let held_until = ends.fold(batch.visible_until_ns, u64::min);
        let later = batches[index + 1..].iter().map(|other| other.asked);
        for other in later.take_while(|other| other.invoke_ns() < held_until) {
            if other.invoke_ns() > batch.asked.complete_ns() && other.complete_ns() < held_until {
                judgement.report_violation(format_args!(
                    "two holders: event {} gets a batch of {room} while event {} still holds one",
                    other.index(),
                    batch.asked.index()
                ));
            }
        }
    }
}

/// Checks that each batch continues after an acknowledged message. Also checks that a message is redelivered only with
/// a higher attempt, and never after it was acknowledged.
fn check_messages(room: &str, batches: &[Batch], replies: &Replies, judgement: &mut Findings) {
    let mut by_seq: BTreeMap<u64, Vec<(&Batch, &Delivery)>> = BTreeMap::new();
    for batch in batches {
        for delivery in &batch.deliveries {
            by_seq.entry(delivery.seq).or_default().push((batch, delivery));
        }
    }
    let deliveries_of = |seq: u64| by_seq.get(&seq).into_iter().flatten();
    for batch in batches {
        let (index, first) = (batch.asked.index(), batch.deliveries[0].seq);
        let acks_before = deliveries_of(first.saturating_sub(1)).map(|(_, before)| replies.acks.get(&before.id));
        let follows = first == 1 || acks_before.map(begun_ns).any(|ns| ns <= batch.asked.complete_ns());
        if !follows || !batch.deliveries.windows(2).all(|two| two[0].seq + 1 == two[1].seq) {
            let seqs: Vec<u64> = batch.deliveries.iter().map(|delivery| delivery.seq).collect();
            judgement.report_violation(format_args!(
                "skipped: event {index} gets {seqs:?} of {room}, which do not follow what was acknowledged"
            ));
        }
        for delivery in &batch.deliveries {
            let seq = delivery.seq;
            let is_earlier = |other: &Batch| other.asked.complete_ns() < batch.asked.invoke_ns();
            for (earlier, before) in deliveries_of(seq).filter(|(other, _)| is_earlier(other)) {
                let earlier_index = earlier.asked.index();
                if delivery.attempt <= before.attempt {
                    judgement.report_violation(format_args!(
                        "wrong attempt: event {index} gets {seq} of {room} as attempt {}, after event {earlier_index} got it as {}",
                        delivery.attempt, before.attempt
                    ));
                }
                // The group ignores an ack that arrives after the visibility time-out.
                let in_time = earlier.visible_until_ns.min(batch.asked.invoke_ns());
                let ack = replies.acks.get(&before.id);
                if ack.is_some_and(|ack| ack.outcome() == Outcome::Done && ack.complete_ns() < in_time) {
                    judgement.report_violation(format_args!(
                        "acknowledgement lost: event {index} gets {seq} of {room}, which was acknowledged after event {earlier_index}"
                    ));
                }
            }
        }
    }
}

fn begun_ns(request: Option<&Pair>) -> u64 {
    request.map_or(NEVER, Pair::invoke_ns)
}
