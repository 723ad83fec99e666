//! Handing changes out, and taking them back.
//!
//! These commands take no revision. Otherwise each delivery would be a change, which would have to be delivered.

use std::collections::BTreeSet;

use bincode::{Decode, Encode};

use super::window::{Delivery, DeliveryId, Lost, Nack, Runner, WindowRow};
use super::{Queue, QueueKind, QueueRefusal, QueueRow, VISIBILITY_MS, check_within, dead};
use crate::apply::{Changed, Context, Done, Rules, Traits};
use crate::changes::{self, Start, Walked};
use crate::ids::{Position, Revision};
use crate::keys::at;
use crate::query::{Ask, State};
use crate::read::{Reader, Who};
use crate::rejection::{Code, Fatal, Rejection, Stop};
use crate::version::BUS;
use crate::view::View;
use crate::{fields, hooks};

/// Of one take.
pub const DELIVERIES_MAX: u32 = 1000;
/// Of each list of one command that settles.
const SETTLED_MAX: usize = super::PENDING_MAX;
/// Revisions that a take looks through. It runs in apply, and holds up the writes behind it.
pub(crate) const TAKE_LOOKS_MAX: usize = 1024;
/// A look that finds nothing in so many revisions asks for a take, so that the next look can begin after them.
const PEEK_LOOKS_MAX: usize = 128;
/// The same after so many revisions that it could pass over without a look. It is less than what is written between two
/// wake-ups of a waiting queue, so that each of them moves the queue on.
const PASSED_OVER_MAX: u64 = changes::WAKE_EVERY / 2;
/// The same when unwanted changes are this old: else the journal would forget them, and the queue would report a loss.
const PASSED_OVER_MS_MAX: u64 = 60_000;

/// Leases the next changes of a queue.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct TakeDeliveries {
    pub queue: Queue,
    pub max: u32,
    /// Random, or made of an idempotency key. A take that is repeated with it gets what is still out with it, and no more.
    pub taker: u128,
    /// A hook needs one, and a group has none.
    pub runner: Option<Runner>,
}

/// It can be empty although [`Peek`] asked for it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Taken {
    /// In the order of the feed.
    pub deliveries: Vec<Delivery>,
    pub lost: Option<Lost>,
}

impl Rules for TakeDeliveries {
    const TRAITS: Traits = Traits {
        since: BUS,
        long: true,
        // Writes over what is there.
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        check_within("max", self.max, 1..=DELIVERIES_MAX)?;
        if self.runner.is_some() != (self.queue.kind == QueueKind::Hook) {
            return Err(Rejection::new(
                Code::BadRequest,
                "a hook has a runner, and a group none",
            ));
        }
        self.queue.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Taken>, Stop> {
        let (row, before) = open(&context.read(), &context.who, &self.queue)?;
        context.check_conditions(Some(row.rev))?;
        if before.runner.map(|old| old.term) > self.runner.map(|new| new.term) {
            return Err(QueueRefusal::NotTheRunner.into());
        }
        if !hooks::goes_on(context, &self.queue, &row)? {
            return Ok(Done::new(Taken::default()));
        }
        let (now_ms, mut window) = (context.now_ms(), before.clone());
        if window.runner != self.runner {
            window.change_runner(self.runner);
        }
        let failed = window.expire(now_ms, row.attempts_max);
        dead::bury(context, row.id, &mut window, failed)?;
        let until_ms = now_ms.saturating_add(row.visibility_ms);
        if !window.prolong(self.taker, until_ms) {
            let max = self.max as usize;
            if fill(&context.read(), &row, &mut window, (max, TAKE_LOOKS_MAX), now_ms)?.is_none() {
                let (from, to) = (window.cursor, Start::Oldest.position(&context.read(), &context.system)?);
                (window.cursor, window.lost) = (to, Some((Lost { from, to }, self.taker)));
                fill(&context.read(), &row, &mut window, (max, TAKE_LOOKS_MAX), now_ms)?;
            }
            window.lease(max, self.taker, now_ms, until_ms);
        }
        let deliveries = window.leased(row.id, self.taker);
        let lost = lost_of(&window, self.taker);
        if is_over(&context.read(), context.system.revision, &row, &window)? {
            super::delete(context, &self.queue, &row)?;
        } else if window != before {
            super::save_window(context, &self.queue, &row, &window);
        }
        context.keep_clock();
        Ok(Done::new(Taken { deliveries, lost }))
    }
}

/// Whether it is the hook of a deleted room, and has delivered all that there was.
fn is_over<V: View + ?Sized>(
    read: &Reader<'_, V>,
    now: Revision,
    row: &QueueRow,
    window: &WindowRow,
) -> Result<bool, Fatal> {
    let is_done =
        window.cursor.revision == now && window.cursor.index == Position::WHOLE && window.pending().next().is_none();
    match row.filter.room {
        Some(room) if is_done && row.hook.is_some() => Ok(read.row(at::Room { room })?.is_none()),
        _ => Ok(false),
    }
}

fn lost_of(window: &WindowRow, taker: u128) -> Option<Lost> {
    window.lost.filter(|(_, told)| *told == taker).map(|(lost, _)| lost)
}

/// The queue and its window, if the caller may take its deliveries.
fn open<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who, queue: &Queue) -> Result<(QueueRow, WindowRow), Stop> {
    let row = queue.find(read, who)?;
    if queue.kind == QueueKind::Hook && !who.is_root() {
        return Err(QueueRefusal::NotTheRunner.into());
    }
    let window = read.must(at::Window { queue: row.id })?;
    Ok((row, window))
}

/// Reads the feed into the window until `wanted` changes are ready. None: the journal does not reach back to the cursor.
fn fill<V: View + ?Sized>(
    read: &Reader<'_, V>,
    row: &QueueRow,
    window: &mut WindowRow,
    (wanted, looked_max): (usize, usize),
    now_ms: u64,
) -> Result<Option<Walked>, Fatal> {
    let (mut ready, mut space) = (window.ready(now_ms), window.space());
    if ready >= wanted || space == 0 {
        return Ok(Some(Walked {
            next: window.cursor,
            more: false,
            first_at_ms: None,
        }));
    }
    let walked = changes::walk(read, (window.cursor, &row.filter), looked_max, |item| {
        ready += usize::from(window.admit(item, now_ms));
        space -= 1;
        ready < wanted && space > 0
    })?;
    if let Some(walked) = walked {
        window.cursor = walked.next;
    }
    Ok(walked)
}

/// Ends deliveries. Those that are not out any more are ignored, so it is safe to repeat.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SettleDeliveries {
    pub queue: Queue,
    pub acks: Vec<DeliveryId>,
    pub nacks: Vec<Nack>,
    /// The node has taken them, but not passed them on. They count as no attempt.
    pub unsent: Vec<DeliveryId>,
}

impl Rules for SettleDeliveries {
    const TRAITS: Traits = Traits {
        since: BUS,
        long: false,
        frees_space: true,
    };

    fn check(&mut self) -> Result<(), Rejection> {
        let longest = self.acks.len().max(self.nacks.len()).max(self.unsent.len());
        check_within("the number of ids", longest, 0..=SETTLED_MAX)?;
        for nack in &self.nacks {
            check_within("delay_ms", nack.delay_ms, 0..=*VISIBILITY_MS.end())?;
            fields::optional(&nack.reason, fields::reason)?;
        }
        self.queue.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Done<Changed>, Stop> {
        let (row, before) = open(&context.read(), &context.who, &self.queue)?;
        context.check_conditions(Some(row.rev))?;
        let numbers = |ids: &[DeliveryId]| -> BTreeSet<u64> {
            let ours = ids.iter().filter(|id| id.queue == row.id);
            ours.map(|id| id.number).collect()
        };
        let nacks = self.nacks.iter().filter(|nack| nack.id.queue == row.id);
        let nacks = nacks.map(|nack| (nack.id.number, nack)).collect();
        let mut window = before.clone();
        window.ack(&numbers(&self.acks), row.hook.is_some());
        window.take_back(&numbers(&self.unsent));
        let failed = window.nack(&nacks, context.now_ms(), row.attempts_max);
        dead::bury(context, row.id, &mut window, failed)?;
        if window != before {
            super::save_window(context, &self.queue, &row, &window);
            context.keep_clock();
        }
        Ok(Done::new(Changed))
    }
}

/// Whether a take is worth proposing. [`changes::Follower`] says when to ask again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Peek {
    pub queue: Queue,
    /// As in the take.
    pub taker: u128,
    pub runner: Option<Runner>,
    /// The replicated clock as the node reckons it: the stored one stands still while nothing is written.
    pub now_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Peeked {
    Take,
    /// Until something is written, and at most so long.
    Wait {
        due_in_ms: Option<u64>,
    },
}

impl Ask for Peek {
    type Answer = Peeked;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        self.queue.check()
    }

    fn answer(&mut self, State { read, system, who }: &State<'_>) -> Result<Peeked, Stop> {
        let (row, mut window) = open(read, who, &self.queue)?;
        if row.hook.as_ref().is_some_and(|hook| hook.paused.is_some()) {
            return Ok(Peeked::Wait { due_in_ms: None });
        }
        if window.runner != self.runner {
            window.change_runner(self.runner);
        }
        let now_ms = self.now_ms.max(system.elapsed_ms);
        let due_ms = window.due_ms();
        let is_repeated = !window.leased(row.id, self.taker).is_empty() || lost_of(&window, self.taker).is_some();
        if is_repeated || due_ms.is_some_and(|due_ms| due_ms <= now_ms) {
            return Ok(Peeked::Take);
        }
        let cursor = window.cursor.revision;
        let Some(walked) = fill(read, &row, &mut window, (1, PEEK_LOOKS_MAX), now_ms)? else {
            return Ok(Peeked::Take);
        };
        let is_far = walked.next.revision.0 - cursor.0 >= PASSED_OVER_MAX;
        let is_over = is_over(read, system.revision, &row, &window)?;
        let stale_ms = walked.first_at_ms.map(|at_ms| at_ms.saturating_add(PASSED_OVER_MS_MAX));
        let due_ms = due_ms.into_iter().chain(stale_ms).min();
        Ok(
            match walked.more || is_far || is_over || due_ms.is_some_and(|due_ms| due_ms <= now_ms) {
                true => Peeked::Take,
                false => Peeked::Wait {
                    due_in_ms: due_ms.map(|due_ms| due_ms - now_ms),
                },
            },
        )
    }
}
