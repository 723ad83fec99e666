//! Hiding a direct room, which is how a member leaves one.
//!
//! The room keeps its members, and the member who hid it may still read it. It is only left out of that member's lists
//! and feed, until a new message arrives or the member opens it again. A member who wants no more messages also blocks
//! the sender.
//!
//! A new direct room begins hidden for a member who secretly ignores its creator.

use std::collections::BTreeMap;

use crate::accounts::blocks;
use crate::chat::receipts::ReadState;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::limits::DIRECT_MEMBERS_MAX;

/// Hides the room from the member `user_name`, or shows it again. To that member's feed, it is like leaving or joining.
pub(super) fn set_hidden<V: View>(
    context: &mut Context<'_, V>,
    room_name: &str,
    user_name: &str,
    hidden: bool,
) -> Result<(), Fatal> {
    let found = context.read().require(at::RoomName { name: room_name })?;
    let room = found.room;
    let member = context.read().member_named(room, user_name)?;
    let mut member = member.ok_or_else(|| Fatal::Corrupt(format!("a member of room {room} is missing")))?;
    if member.is_hidden.0 == hidden {
        return Ok(());
    }
    let user = member.user;
    member.is_hidden = Since(hidden);
    if hidden {
        let has_hidden = Since(true);
        context.put(at::RoomName { name: room_name }, &RoomNameRow { has_hidden, ..found });
        let left = PrivateEvent::Left {
            room: room_name.to_owned(),
        };
        private_events::record(context, user, left)?;
        context.touch(Touched::Left { room, user });
    } else {
        let mut tail = context.read().tail(room)?;
        // The read position of a member from before cluster version 4 depends on `joined_rev` being 0.
        member.read = Since(ReadState::stored_read(&tail, &member));
        member.joined_rev = Since(context.rev);
        tail.feed_rev = Since(context.rev);
        context.put(at::RoomTail { room }, &tail);
        context.touch(Touched::Joined { room, user });
    }
    context.update_member(room, user_name, &member)?;
    let is_hidden = member.is_hidden;
    context.put(at::UserRoom { user, room: room_name }, &UserRoomRow { room, is_hidden });
    Ok(())
}

/// Shows a room to all of its members again, before a new message. It ends the revision, because a feed has only the
/// events that follow a join. It stays hidden for those who have blocked the sender.
pub(super) fn show_to_all<V: View>(
    context: &mut Context<'_, V>,
    room_name: &str,
    found: RoomNameRow,
) -> Result<(), Fatal> {
    let members = context.read().named_members(found.room, None, DIRECT_MEMBERS_MAX)?;
    let (is_group_chat, mut has_hidden) = (members.len() > 2, Since(false));
    for (name, member) in members.into_iter().filter(|(_, member)| member.is_hidden.0) {
        let (read, sender) = (context.read(), context.caller.id);
        let stays_hidden = match is_group_chat {
            true => blocks::is_blocked(&read, sender, member.user)?,
            false => blocks::hides_rooms_of(&read, sender, member.user)?,
        };
        match stays_hidden {
            true => has_hidden.0 = true,
            false => set_hidden(context, room_name, &name, false)?,
        }
    }
    context.put_invisible(at::RoomName { name: room_name }, &RoomNameRow { has_hidden, ..found });
    context.next_revision();
    Ok(())
}

/// Shows the direct room of `user` with each of these users, if it began hidden after the given revision.
///
/// Group chats and named rooms show with their next message. Finding them would read all of the user's rooms.
pub(crate) fn show_after_ignoring<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    ignored_since: &BTreeMap<UserId, Revision>,
) -> Result<(), Fatal> {
    for (&other, &since) in ignored_since {
        let (read, one, two) = (context.read(), user.min(other), user.max(other));
        // Showing a room changes `joined_rev`. So a room that the user has hidden again stays hidden.
        if let Some(direct) = read.row(at::Direct { one, two })?
            && let Some(row) = read.row(at::Room { room: direct.room })?
            && let Some(found) = read.room_named(&row.name)?
            && (found.room == direct.room && row.created_by == other && found.created_rev >= since)
            && let Some(user_name) = read.name_of(user)?
            && let Some(member) = read.member_named(found.room, &user_name)?
            && member.joined_rev.0 == found.created_rev
        {
            set_hidden(context, &row.name, &user_name, false)?;
        }
    }
    Ok(())
}
