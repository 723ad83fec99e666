//! Sends the delayed events whose timers have run out. The leader asks the checks, and proposes [`SendDelayed`].
//!
//! One command sends an event and takes it from the queue, so no failover repeats or loses it.

use super::{DELAYED_EVENTS, DelayedDueRow};
use crate::chat::receipts;
use crate::engine::command::Caller;
use crate::engine::prelude::*;
use crate::lists::events::Topic;
use crate::matrix::{NativeRoom, SendEvent};

/// The number of entries that one query reads.
const PAGE_MAX: usize = 1000;

/// An entry of the queue. It is void once its event is sent, cancelled, or restarted through the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct DelayedEntry {
    pub at_ms: u64,
    pub user: UserId,
    pub id: u64,
    pub restarts: u64,
}

impl DelayedEntry {
    fn queue_key(self) -> at::DelayedDue {
        let Self { at_ms, user, id, .. } = self;
        at::DelayedDue { at_ms, user, id }
    }

    fn key(self) -> at::Delayed {
        let Self { user, id, .. } = self;
        at::Delayed { user, id }
    }

    fn is_queued<V: View + ?Sized>(self, read: &Reader<'_, V>) -> Result<bool, Fatal> {
        Ok(read
            .row(self.queue_key())?
            .is_some_and(|it| it.restarts == self.restarts))
    }
}

/// Ends a delayed event, as its sender. Does nothing if the entry is void. Root only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SendDelayed {
    pub entry: DelayedEntry,
    /// The event as the checks have accepted it. A refusal of it refuses the command. `None` drops the event.
    pub checked: Option<Box<SendEvent>>,
}

impl Rules for SendDelayed {
    const PROPERTIES: Properties = Properties::new(DELAYED_EVENTS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.checked.as_deref_mut().map_or(Ok(()), SendEvent::check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        context.drop_conditions();
        let (read, entry) = (context.read(), self.entry);
        if !entry.is_queued(&read)? {
            return Ok(Applied::new(Changed));
        }
        // The erasure of a user leaves only the entry.
        let row = read.row(entry.key())?;
        let sender = row.map(|row| row.sender(&read, entry.user)).transpose()?.flatten();
        context.delete_invisible(entry.queue_key());
        context.delete_invisible(entry.key());
        context.wake(Topic::delayed_events());
        context.persist_clock();
        if let (Some(sender), Some(event)) = (sender, self.checked.map(|event| *event)) {
            let now_ms = context.now_ms();
            context.caller = AuthenticatedCaller { now_ms, ..sender };
            NativeRoom::find(&context.read(), event.room)?;
            receipts::keeping_unread(context, event.room, |context| context.run(event.into(), false))?;
        }
        Ok(Applied::new(Changed))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DelayTimer {
    pub entry: DelayedEntry,
    pub length_ms: u64,
    /// It orders the timers that end together.
    pub since_ms: u64,
}

/// Lists the timers that must run at this time of the wall clock. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListDelayTimers {
    pub wall_ms: u64,
    pub after: Option<DelayedEntry>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DelayTimers {
    pub page: Vec<DelayTimer>,
    /// The `after` of the next page.
    pub next: Option<DelayedEntry>,
    /// The time at which the first further timer begins.
    pub later_ms: Option<u64>,
}

impl TypedQuery for ListDelayTimers {
    type Answer = DelayTimers;

    fn may_take_long(&self) -> bool {
        self.after.is_some()
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Sweep.only_if(who.is_root())?;
        let from = match self.after {
            Some(entry) => successor(&entry.queue_key().encode(read.space)),
            None => KeyGroup::all::<at::DelayedDue>().range(read.space).start,
        };
        let to = KeyGroup::of::<at::DelayedDue>(self.wall_ms).range(read.space).end;
        let page = read.map_rows(from..to.clone(), false, PAGE_MAX, |key, row: DelayedDueRow| {
            let (at::DelayedDue { at_ms, user, id }, restarts) = (RowKey::decode(key)?, row.restarts);
            let entry = DelayedEntry {
                at_ms,
                user,
                id,
                restarts,
            };
            Ok(DelayTimer {
                entry,
                length_ms: row.wait_ms,
                since_ms: row.since_ms,
            })
        })?;
        let next = page.get(PAGE_MAX - 1).map(|timer| timer.entry);
        let later = to..KeyGroup::all::<at::DelayedDue>().range(read.space).end;
        let time_of = |key: &[u8], _: DelayedDueRow| Ok(at::DelayedDue::decode(key)?.at_ms);
        let later_ms = read.map_rows(later, false, 1, time_of)?.pop();
        Ok(DelayTimers { page, next, later_ms })
    }
}

/// Reads what an entry would send now, and as whom. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetDueEvent(pub DelayedEntry);

impl TypedQuery for GetDueEvent {
    /// `None` if nothing may be sent.
    type Answer = Option<(Caller, SendEvent)>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Sweep.only_if(who.is_root())?;
        let Some(row) = read.row(self.0.key())? else {
            return Ok(None);
        };
        let sender = row.sender(read, self.0.user)?;
        Ok(sender.map(|sender| (Caller::User(sender.name), row.event)))
    }
}
