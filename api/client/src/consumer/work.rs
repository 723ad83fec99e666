//! A consumer's bookkeeping: the deliveries that it holds, which to handle next, and the acks and nacks to send. It
//! does no IO and takes the time as an argument.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::{Duration, Instant};

use crate::calls::millis;
use crate::wire::{Delivery, Nack};

/// The API's limit on the size of a `reason`.
const REASON_BYTES_MAX: usize = 1024;

/// A room's name, or `None` for changes outside rooms, which are ordered as if they were one room.
type Room = Option<String>;

#[derive(Debug)]
pub(super) struct Work {
    delay: Duration,
    delay_max: Duration,
    /// The deliveries that have not been started, in order of arrival.
    waiting: VecDeque<Waiting>,
    /// The rooms that have a handler running.
    busy: HashMap<Room, Job>,
    /// The number of batches received so far.
    batches: u64,
    acks: Vec<String>,
    nacks: Vec<Nack>,
    abandoned: bool,
}

#[derive(Debug)]
struct Waiting {
    delivery: Delivery,
    batch: u64,
    /// The time after which the store may give this room's changes to another member.
    until: Instant,
}

/// A delivery whose handler is running.
#[derive(Debug)]
struct Job {
    id: String,
    batch: u64,
    /// The time at which the delivery expired at first, and at which it expires after its extensions.
    first_until: Instant,
    until: Instant,
    /// Whether the store has said that the delivery is no longer in flight.
    is_late: bool,
}

/// A handle for a delivery whose handler is running.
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
            busy: HashMap::new(),
            batches: 0,
            acks: Vec::new(),
            nacks: Vec::new(),
            abandoned: false,
        }
    }

    /// Returns the number of deliveries that are waiting, running, or have an unsent ack or nack.
    pub(super) fn held(&self) -> usize {
        self.waiting.len() + self.busy.len() + self.acks.len() + self.nacks.len()
    }

    pub(super) fn add(&mut self, deliveries: Vec<Delivery>, until: Instant) {
        if self.abandoned {
            return;
        }
        // If a change is redelivered, the store has already cancelled all earlier deliveries from its room. Drop any of
        // those that are still waiting here.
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

    /// Drops the expired deliveries and returns their number. Another member may have them by now, so handling them
    /// could break the order.
    pub(super) fn drop_overdue(&mut self, now: Instant) -> usize {
        let before = self.waiting.len();
        self.waiting.retain(|waiting| now < waiting.until);
        before - self.waiting.len()
    }

    /// Takes the oldest delivery whose room has no handler running, and marks that room as busy.
    pub(super) fn begin(&mut self) -> Option<(Ticket, Delivery)> {
        let is_free = |waiting: &Waiting| !self.busy.contains_key(&waiting.delivery.change.room);
        let at = self.waiting.iter().position(is_free)?;
        let Waiting { delivery, batch, until } = self.waiting.remove(at)?;
        let ticket = Ticket {
            id: delivery.id.clone(),
            attempt: delivery.attempt,
            room: delivery.change.room.clone(),
            of_deleted_room: is_of_deleted_room(&delivery),
            batch,
        };
        let job = Job {
            id: ticket.id.clone(),
            batch,
            first_until: until,
            until,
            is_late: false,
        };
        self.busy.insert(ticket.room.clone(), job);
        Some((ticket, delivery))
    }

    /// Returns the ids of the running deliveries that have been extended by less than `longest`, each with its expiry.
    pub(super) fn extendable(&self, longest: Duration) -> impl Iterator<Item = (&String, Instant)> {
        let jobs = self.busy.values();
        let wanted =
            jobs.filter(move |job| !job.is_late && job.until.saturating_duration_since(job.first_until) < longest);
        wanted.map(|job| (&job.id, job.until))
    }

    /// Records an extension of `ids`, which also holds for the deliveries that came with them from the same rooms.
    /// Returns the number of running deliveries that were `late`.
    pub(super) fn extended(&mut self, ids: &[String], late: &[String], until: Instant) -> usize {
        let mut count = 0;
        for (room, job) in self.busy.iter_mut().filter(|(_, job)| ids.contains(&job.id)) {
            job.is_late = late.contains(&job.id);
            if job.is_late {
                count += 1;
                continue;
            }
            job.until = until;
            let later = self.waiting.iter_mut();
            later
                .filter(|it| (it.batch, &it.delivery.change.room) == (job.batch, room))
                .for_each(|it| it.until = until);
        }
        count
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
        // A nack makes the store redeliver the room's later changes too, so drop that room's remaining deliveries of
        // this batch. Keep later batches, because they start again from the failed change.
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

    /// Takes the acks and nacks to send next, with at most `acks_max` acks.
    pub(super) fn take_receipts(&mut self, acks_max: usize) -> Option<Receipts> {
        let acks: Vec<String> = self.acks.drain(..self.acks.len().min(acks_max)).collect();
        let nacks = match self.acks.is_empty() {
            true => std::mem::take(&mut self.nacks),
            false => Vec::new(),
        };
        (!acks.is_empty() || !nacks.is_empty()).then_some(Receipts { acks, nacks })
    }

    /// Puts acks and nacks back at the front of the queue, because the store may not have received them.
    pub(super) fn put_back(&mut self, Receipts { acks, nacks }: Receipts) {
        self.acks.splice(..0, acks);
        self.nacks.splice(..0, nacks);
    }

    /// Drops all waiting deliveries and all unsent acks and nacks, and accepts no more. The store will redeliver the
    /// changes in order.
    pub(super) fn abandon(&mut self) {
        self.abandoned = true;
        self.waiting.clear();
        self.acks.clear();
        self.nacks.clear();
    }
}

/// Returns whether the change is from a deleted room. Such a change has no room name, but the store orders it
/// separately from the changes outside rooms.
fn is_of_deleted_room(delivery: &Delivery) -> bool {
    delivery.change.gone && delivery.change.room.is_none()
}

/// Turns a handler's error message into a valid `reason`, so that its content cannot get the `nack` refused.
fn reason(error: &str) -> Option<String> {
    let line = error.replace(char::is_control, " ");
    let line = line.trim();
    Some(line[..line.floor_char_boundary(REASON_BYTES_MAX)].to_owned()).filter(|line| !line.is_empty())
}
