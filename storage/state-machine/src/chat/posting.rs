//! The gate for writing in a room (docs/adr/0040-the-gate-for-writing.md): blocks, read-only rooms and slow mode. The
//! room's name row, which a send reads anyway, holds the settings.

use crate::access::{event_kinds, levels};
use crate::accounts::blocks;
use crate::chat::refusal::ChatRefusal;
use crate::chat::rooms::{self, UpdateRoom};
use crate::engine::prelude::*;
use crate::engine::version::MODERATION_TOOLS;
use crate::entity::{Role, Room, Senders};
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::lists::refusals::restrictions::Restriction;

/// The longest wait of slow mode: a day.
pub const SLOW_MS_MAX: u64 = 24 * 3_600_000;

/// The time of the user's last message, on the replicated clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct LastSentRow(u64);

/// Like [`UpdateRoom`], and also changes who may write and how often. For owners and moderators.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct UpdatePosting {
    pub update: UpdateRoom,
    pub send: Option<Senders>,
    pub slow_ms: Option<u64>,
}

impl UpdatePosting {
    pub fn new(update: UpdateRoom, send: Option<Senders>, slow_ms: Option<u64>) -> Self {
        Self { update, send, slow_ms }
    }
}

impl Rules for UpdatePosting {
    const PROPERTIES: Properties = Properties::new(MODERATION_TOOLS, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.update
            .audit_with(self.send.is_some(), self.slow_ms.is_some(), false)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.slow_ms.is_some_and(|slow_ms| slow_ms > SLOW_MS_MAX) {
            let detail = format!("slow_ms: must be at most {SLOW_MS_MAX} (a day)");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.update.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        rooms::update(context, self.update, self.send, self.slow_ms, None)
    }
}

impl Idempotent for UpdatePosting {
    fn to_record(room: &Room, now_ms: u64) -> StoredResult {
        UpdateRoom::to_record(room, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        self.update.replay(stored, now)
    }
}

/// Refuses a caller who may read the room, but may not send or edit messages, signal, type or call in it.
pub(crate) fn check_message<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<(), Stop> {
    blocks::check_direct(read, who, room)?;
    check_sender(read, who, room, event_kinds::MESSAGE)
}

/// Like [`check_message`], for a Matrix event of any type. The level for that type is checked with the event.
pub(crate) fn check_event<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<(), Stop> {
    blocks::check_direct(read, who, room)?;
    check_read_only(read, who, room)
}

/// The part of [`check_message`] that does not hold for a repeated send. `kind` is the type of the Matrix event.
pub(crate) fn check_sender<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
    kind: &str,
) -> Result<(), Stop> {
    // The levels of an archived room would also refuse, but without naming the reason.
    check_not_archived(room)?;
    levels::check_send(read, who, room, kind)?;
    check_read_only(read, who, room)
}

/// Refuses everybody if the room is archived. It also holds for reactions, which a read-only room allows.
pub(crate) fn check_not_archived(room: &RoomNameRow) -> Result<(), Stop> {
    match room.is_archived.0 {
        true => Err(ChatRefusal::Archived.into()),
        false => Ok(()),
    }
}

fn check_read_only<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<(), Stop> {
    check_not_archived(room)?;
    let senders = room.posting.0.send;
    let needed = match senders {
        Senders::All => return Ok(()),
        Senders::Members => Role::Member,
        Senders::Moderators => Role::Moderator,
    };
    match read
        .role(who, room.room)?
        .is_some_and(|role| role.rank() >= needed.rank())
    {
        true => Ok(()),
        false => Err(ModerationRefusal::ReadOnly { senders }.into()),
    }
}

/// Refuses `count` new messages if slow mode forbids them at `now_ms`. Otherwise returns whether slow mode applies to
/// the caller. Owners, moderators and services are free of it.
pub(crate) fn check_slow_mode<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    found: &RoomNameRow,
    count: u64,
    now_ms: u64,
) -> Result<bool, Stop> {
    let (room, slow_ms) = (found.room, found.posting.0.slow_ms);
    if slow_ms == 0 || who.may_use_bus() || read.role(who, room)?.is_some_and(|role| role != Role::Member) {
        return Ok(false);
    }
    Restriction::SlowModeBatch.unless(count <= 1)?;
    let last = read.row(at::LastSent { room, user: who.id })?;
    match last.map_or(0, |LastSentRow(at_ms)| (at_ms + slow_ms).saturating_sub(now_ms)) {
        0 => Ok(true),
        wait_ms => Err(ModerationRefusal::SlowMode {
            wait_s: wait_ms.div_ceil(1000),
        }
        .into()),
    }
}

/// Counts `count` new messages of the caller against slow mode, or refuses them.
pub(crate) fn charge_slow_mode<V: View>(
    context: &mut Context<'_, V>,
    found: &RoomNameRow,
    count: u64,
) -> Result<(), Stop> {
    if check_slow_mode(&context.read(), &context.caller, found, count, context.now_ms())? {
        begin_wait(context, found.room);
    }
    Ok(())
}

/// Begins the caller's wait in a room with slow mode.
pub(crate) fn begin_wait<V: View>(context: &mut Context<'_, V>, room: RoomId) {
    let (user, now_ms) = (context.caller.id, context.now_ms());
    context.put_invisible(at::LastSent { room, user }, &LastSentRow(now_ms));
}
