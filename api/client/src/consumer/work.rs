//! What a member of a group holds, what it may handle next, and what it owes the store. No IO; time is an argument.

use std::collections::{HashSet, VecDeque};
use std::time::{Duration, Instant};

use crate::calls::millis;
use crate::wire::{Delivery, Nack};

/// The contract's upper bound of a `reason`.
const REASON_BYTES_MAX: usize = 1024;

/// Changes outside rooms count as one more room.
type Room = Option<String>;

#[derive(Debug)]
pub(super) struct Work {
    delay: Duration,
    delay_max: Duration,
    /// In the order in which they came.
    waiting: VecDeque<Waiting>,
    /// The rooms that have a handler running.
    busy: HashSet<Room>,
    /// Answers so far.
    batches: u64,
    acks: Vec<String>,
    nacks: Vec<Nack>,
    abandoned: bool,
}

#[derive(Debug)]
struct Waiting {
    delivery: Delivery,
    batch: u64,
    /// After it, another member may have the room.
    until: Instant,
}

/// Stands for a delivery while it is handled.
#[derive(Debug)]
pub(super) struct Ticket {
    id: String,
    attempt: u32,
    room: Room,
    of_deleted_room: bool,
    batch: u64,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Receipts {
    pub(super) acks: Vec<String>,
    pub(super) nacks: Vec<Nack>,
}

impl Work {
    pub(super) fn new(delay: Duration, delay_max: Duration) -> Self {
        Self {
            delay,
            delay_max,
            waiting: VecDeque::new(),
            busy: HashSet::new(),
            batches: 0,
            acks: Vec::new(),
            nacks: Vec::new(),
            abandoned: false,
        }
    }

    /// Deliveries that are not handled yet, or whose receipts are not on their way.
    pub(super) fn held(&self) -> usize {
        self.waiting.len() + self.busy.len() + self.acks.len() + self.nacks.len()
    }

    pub(super) fn add(&mut self, deliveries: Vec<Delivery>, until: Instant) {
        if self.abandoned {
            return;
        }
        // The store repeats a change only when the earlier deliveries of its room are over.
        let repeated = deliveries
            .iter()
            .filter(|new| new.attempt > 1 && !is_of_deleted_room(new));
        let rooms: HashSet<&Room> = repeated.map(|new| &new.change.room).collect();
        self.waiting
            .retain(|old| is_of_deleted_room(&old.delivery) || !rooms.contains(&old.delivery.change.room));
        self.batches += 1;
        let batch = self.batches;
        let new = deliveries
            .into_iter()
            .map(|delivery| Waiting { delivery, batch, until });
        self.waiting.extend(new);
    }

    /// Forgets the deliveries whose time is over, and counts them. Handling them could overtake another member.
    pub(super) fn drop_overdue(&mut self, now: Instant) -> usize {
        let before = self.waiting.len();
        self.waiting.retain(|waiting| now < waiting.until);
        before - self.waiting.len()
    }

    /// The oldest delivery of a room that has no handler running.
    pub(super) fn begin(&mut self) -> Option<(Ticket, Delivery)> {
        let is_free = |waiting: &Waiting| !self.busy.contains(&waiting.delivery.change.room);
        let at = self.waiting.iter().position(is_free)?;
        let Waiting { delivery, batch, .. } = self.waiting.remove(at)?;
        let ticket = Ticket {
            id: delivery.id.clone(),
            attempt: delivery.attempt,
            room: delivery.change.room.clone(),
            of_deleted_room: is_of_deleted_room(&delivery),
            batch,
        };
        self.busy.insert(ticket.room.clone());
        Some((ticket, delivery))
    }

    pub(super) fn finish(&mut self, ticket: Ticket, done: Result<(), String>) {
        self.busy.remove(&ticket.room);
        if self.abandoned {
            return;
        }
        let Err(error) = done else {
            self.acks.push(ticket.id);
            return;
        };
        // The later ones of the room go back with it. A later batch begins with this change again, so it stays.
        self.waiting.retain(|Waiting { delivery, batch, .. }| {
            (*batch, &delivery.change.room, is_of_deleted_room(delivery))
                != (ticket.batch, &ticket.room, ticket.of_deleted_room)
        });
        let doublings = 2_u32.saturating_pow(ticket.attempt.saturating_sub(1));
        self.nacks.push(Nack {
            ids: vec![ticket.id],
            delay_ms: millis(self.delay.saturating_mul(doublings).min(self.delay_max)),
            reason: reason(&error),
        });
    }

    /// What to tell the store next, with at most `acks_max` acknowledgements.
    pub(super) fn take_receipts(&mut self, acks_max: usize) -> Option<Receipts> {
        let acks: Vec<String> = self.acks.drain(..self.acks.len().min(acks_max)).collect();
        let nacks = match self.acks.is_empty() {
            true => std::mem::take(&mut self.nacks),
            false => Vec::new(),
        };
        (!acks.is_empty() || !nacks.is_empty()).then_some(Receipts { acks, nacks })
    }

    /// Receipts that the store may not have got go first next time.
    pub(super) fn put_back(&mut self, Receipts { acks, nacks }: Receipts) {
        self.acks.splice(..0, acks);
        self.nacks.splice(..0, nacks);
    }

    /// Nothing more is handled or told. The store delivers it all again, in order.
    pub(super) fn abandon(&mut self) {
        self.abandoned = true;
        self.waiting.clear();
        self.acks.clear();
        self.nacks.clear();
    }
}

/// It names no room, but the store keeps it apart from the changes outside rooms.
fn is_of_deleted_room(delivery: &Delivery) -> bool {
    delivery.change.gone && delivery.change.room.is_none()
}

/// An error's words as the store takes them: whatever a handler says must not get the `nack` refused.
fn reason(error: &str) -> Option<String> {
    let line = error.replace(char::is_control, " ");
    let line = line.trim();
    Some(line[..line.floor_char_boundary(REASON_BYTES_MAX)].to_owned()).filter(|line| !line.is_empty())
}
