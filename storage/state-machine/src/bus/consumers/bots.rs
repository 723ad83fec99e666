//! The consumer group of a bot. It has the bot's name, and delivers only what the bot may read as a member.

use super::{Queue, QueueKind, QueueRefusal, QueueRow, RetainedQueue, all, delete};
use crate::chat::rooms::retained::returning_member;
use crate::engine::prelude::*;
use crate::engine::version::BOTS;
use crate::feeds::changes::{ChangeKind, ChangeSelector};

/// The kinds of change that a bot's group can deliver.
pub(crate) const KINDS: [ChangeKind; 8] = [
    ChangeKind::Message,
    ChangeKind::Edit,
    ChangeKind::Redact,
    ChangeKind::Reaction,
    ChangeKind::Pin,
    ChangeKind::Member,
    ChangeKind::Room,
    ChangeKind::Press,
];

/// The cluster version from which a bot's group skips the journal while the bot's rooms are quiet.
const QUIET_BOTS: u32 = 6;
/// The maximum number of rooms that a bot's group watches one by one. With more, it reads the changes of all rooms.
const WATCHED_ROOMS_MAX: usize = 200;

/// Returns all rooms in which [`is_member`] can hold, if they are few and known.
pub(crate) fn rooms<V: View + ?Sized>(read: &Reader<'_, V>, bot: UserId) -> Result<Option<Vec<RoomId>>, Fatal> {
    // While a deleted room or bot comes back, the bot's list of rooms is incomplete.
    if read.version()? < QUIET_BOTS
        || !read.pairs(&KeyGroup::all::<at::RoomTask>(), 1)?.is_empty()
        || !read.pairs(&KeyGroup::of::<at::RetainedUserRoom>(bot), 1)?.is_empty()
    {
        return Ok(None);
    }
    let mut rooms = Vec::new();
    for (_, value) in read.pairs(&KeyGroup::of::<at::UserRoom>(bot), WATCHED_ROOMS_MAX + 1)? {
        rooms.push(UserRoomRow::from_bytes(&value)?.room);
    }
    Ok((rooms.len() <= WATCHED_ROOMS_MAX).then_some(rooms))
}

pub(crate) fn is_bot<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<bool, Fatal> {
    Ok(!who.is_guest && read.row(at::User { user: who.id })?.is_some_and(|row| row.is_bot.0))
}

/// Returns whether the bot is a member of the room, and has been one since the revision.
pub(crate) fn is_member<V: View + ?Sized>(
    read: &Reader<'_, V>,
    bot: UserId,
    room: RoomId,
    rev: Revision,
) -> Result<bool, Fatal> {
    let Some(user) = read.row(at::User { user: bot })? else {
        return Ok(false);
    };
    let member = match read.member(room, bot, &user.name)? {
        // The memberships of a deleted room end in steps.
        _ if !read.has_room(room)? => None,
        None => returning_member(read, room, bot)?,
        member => member,
    };
    Ok(member.is_some_and(|member| member.member_since() <= rev))
}

/// Returns whether the change is a message of the bot, or an edit of one.
pub(crate) fn is_own<V: View + ?Sized>(read: &Reader<'_, V>, bot: UserId, change: Touched) -> Result<bool, Fatal> {
    let (Touched::Messages { room, first: seq, .. } | Touched::Edited { room, seq }) = change else {
        return Ok(false);
    };
    Ok(read
        .unrestricted()
        .row(at::Message { room, seq })?
        .is_some_and(|row| row.sender == bot))
}

/// Returns why a caller who is neither an admin nor a service may not use the queue.
pub(super) fn refusal<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    queue: &Queue,
) -> Result<Stop, Fatal> {
    Ok(match queue.kind {
        QueueKind::Group if is_bot(read, who)? => QueueRefusal::NotTheBotsGroup.into(),
        QueueKind::Group if queue.name == who.name && read.version()? >= BOTS => QueueRefusal::NotABot.into(),
        _ => Refusal::BusForbidden.into(),
    })
}

/// Refuses events that a bot does not get, and a room that the caller may not know of.
pub(super) fn check_selector<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    selector: &ChangeSelector,
) -> Result<(), Stop> {
    if selector.events.iter().flatten().any(|kind| !KINDS.contains(kind)) {
        return Err(QueueRefusal::NotForBots.into());
    }
    if let Some(room) = &selector.room {
        read.require_room(who, room)?;
    }
    Ok(())
}

/// Returns the bot's group. It has an earlier name of the bot if the bot was renamed.
fn group_of<V: View + ?Sized>(read: &Reader<'_, V>, bot: UserId) -> Result<Option<(Queue, QueueRow)>, Fatal> {
    let mut groups = all(read, QueueKind::Group)?.into_iter();
    Ok(groups.find(|(_, row)| row.filter.bot.0 == Some(bot)))
}

pub(super) fn check_has_no_group<V: View + ?Sized>(read: &Reader<'_, V>, bot: UserId) -> Result<(), Stop> {
    match group_of(read, bot)? {
        Some((queue, _)) => Err(QueueRefusal::BotHasGroup { group: queue.name }.into()),
        None => Ok(()),
    }
}

/// Takes the group of a deleted bot out of use.
pub(crate) fn retain_group<V: View>(context: &mut Context<'_, V>, bot: UserId) -> Result<Option<RetainedQueue>, Fatal> {
    Ok(group_of(&context.read(), bot)?.map(|(queue, row)| RetainedQueue::take(context, queue, row)))
}

/// Brings the group of an undeleted bot back. It takes the bot's name if its own is no longer one of the bot's.
pub(crate) fn restore_group<V: View>(
    context: &mut Context<'_, V>,
    bot: UserId,
    mut group: RetainedQueue,
) -> Result<(), Fatal> {
    let read = context.read();
    if read.user_named(&group.queue.name)?.is_none_or(|named| named.id != bot) {
        group.queue.name = read.user(bot)?.name;
    }
    group.restore(context)
}

/// Deletes the group of a user who is no longer a bot.
pub(crate) fn delete_group<V: View>(context: &mut Context<'_, V>, bot: UserId) -> Result<(), Fatal> {
    group_of(&context.read(), bot)?.map_or(Ok(()), |(queue, row)| delete(context, &queue, &row))
}
