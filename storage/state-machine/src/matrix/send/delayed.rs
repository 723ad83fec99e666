//! Events that a Matrix client has asked to be sent after a delay, unless it restarts the delay or cancels them
//! (docs/adr/0067-delayed-events.md). Until then they are the user's private data, and take no revision.
//!
//! The rules store the events and their queue. The timers that frequent restarts reset are in the nodes' memory. [`due`]
//! sends an event when the leader says that its timer has run out.

pub(crate) mod due;

use super::{SendEvent, find_transaction, remember_transaction};
use crate::access::event_ids::Point;
use crate::access::event_kinds::CALL_MEMBER;
use crate::accounts::grants::{Delegation, Grant, Kind};
use crate::engine::prelude::*;
use crate::ids::Epoch;
use crate::lists::events::Topic;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::{self, NativeRoom, users};
use crate::policy::quota;

/// The cluster version that brought delayed events.
pub const DELAYED_EVENTS: u32 = 7;
pub const DELAY_MS_MAX: u64 = 24 * 3_600_000;
/// The number and the size of one user's delayed events. More are refused.
pub const USER_DELAYED_MAX: usize = 100;
const USER_BYTES_MAX: usize = 256 << 10;
/// Only leaves of calls may go beyond those limits, by this much. So a user's other events keep them from no call.
const LEAVES_RESERVE: usize = 16;
const LEAVES_RESERVE_BYTES: usize = 16 << 10;
/// A delay up to this length runs wholly in the nodes' memory.
const SHORT_MS_MAX: u64 = 60_000;
/// A restart of a longer delay stores this much more time, so that the restarts within that time need no write.
const SPARE_MS: u64 = 20_000;
/// The time that a client gets to reach a new leader. Clients in a call restart their delay every five seconds.
pub const GRACE_MS: u64 = 6000;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DelayedRow {
    event: SendEvent,
    delay_ms: u64,
    /// When the event was scheduled, or last restarted through the log, on the wall clock.
    since_ms: u64,
    /// The number of restarts through the log.
    restarts: u64,
    /// The session, or the `as_token` of the application service, that has scheduled the event.
    session: Option<Revision>,
    service: Option<TokenHash>,
    epoch: Epoch,
}

/// An entry in the queue of all users' delayed events. That of a deleted user stays until it is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DelayedDueRow {
    wait_ms: u64,
    since_ms: u64,
    restarts: u64,
}

/// A delayed event as its sender sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Delayed {
    pub user: UserId,
    pub id: u64,
    pub room: RoomId,
    pub state_key: Option<String>,
    pub event: SendEvent,
    pub delay_ms: u64,
    /// The time of the scheduling, or of the last restart through the log.
    pub since_ms: u64,
    /// A restart until this time changes nothing. `None` if the delay runs in the nodes' memory.
    pub restarted_until_ms: Option<u64>,
}

impl DelayedRow {
    /// Returns the time from which the nodes run a timer for the event, and the length of that timer.
    fn timer(&self) -> (u64, u64) {
        let ends_ms = self.since_ms.saturating_add(self.delay_ms);
        match (self.delay_ms, self.restarts) {
            (..=SHORT_MS_MAX, _) => (0, self.delay_ms),
            (_, 0) => (ends_ms, 0),
            // The timer stops during an outage, in which the client cannot restart the delay.
            _ => (ends_ms.saturating_add(SPARE_MS - GRACE_MS), GRACE_MS),
        }
    }

    fn queue_key(&self, at::Delayed { user, id }: at::Delayed) -> at::DelayedDue {
        let at_ms = self.timer().0;
        at::DelayedDue { at_ms, user, id }
    }

    pub(crate) fn view(self, at::Delayed { user, id }: at::Delayed) -> Delayed {
        let (from_ms, wait_ms) = self.timer();
        Delayed {
            user,
            id,
            room: self.event.room,
            state_key: self.event.state_key.clone(),
            delay_ms: self.delay_ms,
            since_ms: self.since_ms,
            restarted_until_ms: (self.delay_ms > SHORT_MS_MAX).then(|| from_ms.saturating_add(wait_ms) - self.delay_ms),
            event: self.event,
        }
    }

    /// Returns the event's texts that may name users.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        let SendEvent { content, state_key, .. } = &self.event;
        [content].into_iter().chain(state_key).map(String::as_str)
    }

    pub(crate) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let event = &mut self.event;
        let optional = event.state_key.iter_mut().chain(&mut event.text);
        optional.chain([&mut event.content])
    }

    /// Returns the caller who would send the event now, if its grant stands. An event from before a restore has none,
    /// because it may have been sent or cancelled after the backup.
    fn sender<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        user: UserId,
    ) -> Result<Option<AuthenticatedCaller>, Fatal> {
        if let Some(token) = self.service {
            let services = read.row(at::AppServices {})?.unwrap_or_default().0;
            if !services.iter().any(|service| service.registration.as_token == token) {
                return Ok(None);
            }
        }
        let delegation = Delegation::new(Kind::DelayedEvent, user, &Grant::of_session(self.session));
        let (actor, epoch) = (delegation.standing(read, 0)?.actor(), read.system()?.epoch);
        match (actor.filter(|_| self.epoch == epoch), self.session) {
            // A session may have fewer rights than its account.
            (Some(actor), Some(began)) => {
                let token = read.require(at::UserSession { user, began })?.token;
                Ok(split_fatal(read.authenticate_session(token, actor.now_ms, false))?.ok())
            }
            (actor, _) => Ok(actor),
        }
    }

    pub(crate) fn stands<V: View + ?Sized>(&self, read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
        Ok(self.sender(read, user)?.is_some())
    }
}

pub(crate) fn of_user<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
) -> Result<Vec<(at::Delayed, DelayedRow)>, Fatal> {
    let with_key = |key: &[u8], row| Ok((at::Delayed::decode(key)?, row));
    let limit = USER_DELAYED_MAX + LEAVES_RESERVE;
    read.map_group(&KeyGroup::of::<at::Delayed>(user), limit, with_key)
}

/// Finds an event whose grant stands.
pub(crate) fn find<V: View + ?Sized>(read: &Reader<'_, V>, key: at::Delayed) -> Result<DelayedRow, Stop> {
    match read.row(key)? {
        Some(row) if row.stands(read, key.user)? => Ok(row),
        _ => Err(MatrixRefusal::NotDelayed.into()),
    }
}

fn store<V: View>(context: &mut Context<'_, V>, key: at::Delayed, row: &DelayedRow) {
    let due = DelayedDueRow {
        wait_ms: row.timer().1,
        since_ms: row.since_ms,
        restarts: row.restarts,
    };
    context.put_invisible(key, row);
    context.put_invisible(row.queue_key(key), &due);
    context.wake(Topic::delayed_events());
}

fn remove<V: View>(context: &mut Context<'_, V>, key: at::Delayed, row: &DelayedRow) {
    context.delete_invisible(key);
    context.delete_invisible(row.queue_key(key));
    context.wake(Topic::delayed_events());
}

/// Schedules an event of the caller. A repeated id changes nothing, for as long as a transaction id is remembered.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DelayEvent {
    pub id: u64,
    pub delay_ms: u64,
    /// The id of the application service that acts as the caller.
    pub service: Option<String>,
    pub event: Box<SendEvent>,
}

impl Rules for DelayEvent {
    const PROPERTIES: Properties = Properties::new(DELAYED_EVENTS, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if !(1..=DELAY_MS_MAX).contains(&self.delay_ms) {
            let detail = format!("a delay must be from 1 to {DELAY_MS_MAX} milliseconds");
            return Err(Rejection::new(Code::Invalid, detail));
        }
        self.event.transaction_id = None;
        self.event.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        matrix::begin(context)?;
        let (read, user, id) = (context.read(), context.caller.id, self.id);
        let (key, hash) = (at::Delayed { user, id }, users::hash(&format!("delayed\0{user}\0{id}")));
        if read.row(key)?.is_some() || find_transaction(&read, context.now_ms(), hash)?.is_some() {
            let (answer, replayed) = (Changed, true);
            return Ok(Applied { answer, replayed });
        }
        NativeRoom::joined(&read, &context.caller, self.event.room)?;
        let service = self.service.map(|id| token_of(&read, &id)).transpose()?;
        let row = DelayedRow {
            event: *self.event,
            delay_ms: self.delay_ms,
            since_ms: context.wall_ms,
            restarts: 0,
            session: context.caller.session.map(|(_, began)| began),
            service,
            epoch: context.system.epoch,
        };
        make_space(context, user, &row)?;
        quota::charge_messages(context, 1, row.event.content.len())?;
        store(context, key, &row);
        remember_transaction(context, hash, Point::START)?;
        context.persist_clock();
        Ok(Applied::new(Changed))
    }
}

fn token_of<V: View + ?Sized>(read: &Reader<'_, V>, id: &str) -> Result<TokenHash, Stop> {
    let services = read.row(at::AppServices {})?.unwrap_or_default().0;
    let service = services.iter().find(|service| service.id == id);
    Ok(service.ok_or(MatrixRefusal::NoService)?.registration.as_token)
}

/// Refuses a further event if the user has too many. The events of ended sessions go first, because the
/// user can no longer cancel them.
fn make_space<V: View>(context: &mut Context<'_, V>, user: UserId, new: &DelayedRow) -> Result<(), Stop> {
    let all = of_user(&context.read(), user)?;
    let size = |row: &DelayedRow| row.to_bytes().len();
    let mut used = (all.len(), all.iter().map(|(_, row)| size(row)).sum::<usize>());
    let (count_max, bytes_max) = match is_call_leave(&new.event) {
        true => (USER_DELAYED_MAX + LEAVES_RESERVE, USER_BYTES_MAX + LEAVES_RESERVE_BYTES),
        false => (USER_DELAYED_MAX, USER_BYTES_MAX),
    };
    let bytes = size(new);
    let fits = |used: (usize, usize)| used.0 < count_max && used.1 + bytes <= bytes_max;
    for (key, row) in &all {
        if !fits(used) && !row.stands(&context.read(), user)? {
            remove(context, *key, row);
            used = (used.0 - 1, used.1 - size(row));
        }
    }
    MatrixRefusal::TooManyDelayed.unless(fits(used))
}

/// Tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum DelayedAction {
    Restart,
    Cancel,
    /// Sends the event now, as the checks have accepted it. If that is refused, the event stays scheduled.
    Send(Box<SendEvent>),
}

impl DelayedAction {
    /// Returns whether the action needs no space but that for leaving a call.
    pub(crate) fn only_ends(&self) -> bool {
        match self {
            Self::Restart => false,
            Self::Cancel => true,
            Self::Send(event) => is_call_leave(event),
        }
    }
}

pub(crate) fn is_call_leave(event: &SendEvent) -> bool {
    event.kind == CALL_MEMBER && event.state_key.is_some() && event.content == "{}"
}

/// Restarts, cancels or sends a delayed event of the caller.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct UpdateDelayed {
    pub id: u64,
    pub action: DelayedAction,
}

impl Rules for UpdateDelayed {
    const PROPERTIES: Properties = Properties::new(DELAYED_EVENTS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        match &mut self.action {
            DelayedAction::Send(event) => event.check(),
            DelayedAction::Restart | DelayedAction::Cancel => Ok(()),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        matrix::begin(context)?;
        let (user, id) = (context.caller.id, self.id);
        let key = at::Delayed { user, id };
        let mut row = find(&context.read(), key)?;
        remove(context, key, &row);
        context.persist_clock();
        match self.action {
            DelayedAction::Restart => {
                (row.since_ms, row.restarts) = (row.since_ms.max(context.wall_ms), row.restarts + 1);
                store(context, key, &row);
            }
            DelayedAction::Cancel => {}
            DelayedAction::Send(event) => drop(super::store(context, *event, None)?),
        }
        Ok(Applied::new(Changed))
    }
}
