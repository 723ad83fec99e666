//! The consumer group of a bot. It has the bot's name, and delivers only what the bot may read as a member.

use super::{QueueKind, all, delete};
use crate::engine::apply::Context;
use crate::engine::keys::at;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::Fatal;
use crate::engine::view::View;
use crate::feeds::changes::ChangeKind;
use crate::feeds::journal::Touched;
use crate::ids::{Revision, RoomId, UserId};

/// The kinds of change that a bot's group can deliver.
pub(crate) const KINDS: [ChangeKind; 7] = [
    ChangeKind::Message,
    ChangeKind::Edit,
    ChangeKind::Redact,
    ChangeKind::Reaction,
    ChangeKind::Pin,
    ChangeKind::Member,
    ChangeKind::Room,
];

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
    let member = read.member(room, bot, &user.name)?;
    Ok(member.is_some_and(|member| member.joined_rev.0 <= rev))
}

/// Returns whether the change is a message of the bot, or an edit of one.
pub(crate) fn is_own<V: View + ?Sized>(read: &Reader<'_, V>, bot: UserId, change: Touched) -> Result<bool, Fatal> {
    let (Touched::Messages { room, first: seq, .. } | Touched::Edited { room, seq }) = change else {
        return Ok(false);
    };
    Ok(read
        .row(at::Message { room, seq })?
        .is_some_and(|row| row.sender == bot))
}

/// Deletes the groups of a user who is no longer a bot. A bot that was renamed can have several.
pub(crate) fn delete_groups<V: View>(context: &mut Context<'_, V>, bot: UserId) -> Result<(), Fatal> {
    let groups = all(&context.read(), QueueKind::Group)?;
    let mut own = groups.iter().filter(|(_, row)| row.filter.bot.0 == Some(bot));
    own.try_for_each(|(queue, row)| delete(context, queue, row))
}
