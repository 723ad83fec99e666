//! Hidden rooms. Such a room keeps its members, and the member for whom it is hidden may still read it. It is only left
//! out of that member's lists and feed.
//!
//! A member leaves a direct room by hiding it, until a new message arrives or the member opens it again. A member who
//! wants no more messages also blocks the sender.
//!
//! Any room begins hidden for a member who secretly ignores the one who has added them. It is then hidden from their
//! Matrix clients too, and never notifies. Everybody else sees a usual member.

use std::collections::{BTreeMap, BTreeSet};

use crate::accounts::blocks;
use crate::chat::mentions::Mentions;
use crate::chat::messages::NewMessage;
use crate::chat::push::alerts;
use crate::chat::receipts::ReadState;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::entity::RoomKind;
use crate::limits::DIRECT_MEMBERS_MAX;

/// The end of an ignoring shows at most this many rooms. Others wait until the user or somebody else shows them.
const NOTED_ROOMS_MAX: usize = 1000;

/// The rooms that began hidden for a user, each with the ignored user who has added them. The latest comes last.
/// The room may have been shown, left or deleted since.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct HiddenRoomsRow(Vec<(UserId, RoomId)>);

/// Hides the room from a member whom the caller is adding.
pub(super) fn begin_hidden<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    member: &mut MemberRow,
) -> Result<(), Fatal> {
    let (by, key) = (context.caller.id, at::HiddenRooms { user: member.user });
    (member.is_hidden, member.hidden_by) = (Since(true), Since(Some(by)));
    let HiddenRoomsRow(mut noted) = context.read().row(key)?.unwrap_or_default();
    noted.retain(|(_, other)| *other != room);
    if noted.len() >= NOTED_ROOMS_MAX {
        // The user with the most rooms loses their oldest, so that nobody displaces those of the others.
        let mut counts = BTreeMap::<UserId, usize>::new();
        for (other, _) in &noted {
            *counts.entry(*other).or_default() += 1;
        }
        let oldest = (0..noted.len()).rev().max_by_key(|index| counts[&noted[*index].0]);
        noted.remove(oldest.unwrap_or(0));
    }
    noted.push((by, room));
    context.put_invisible(key, &HiddenRoomsRow(noted));
    Ok(())
}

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
    let was_unknown = member.hidden_by.0.take().is_some();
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
    if was_unknown {
        context.announce(Change::Shown(room, user))?;
    }
    Ok(())
}

/// Shows a room that began hidden to its member, because the caller adds, invites or mentions them. Returns false if
/// there is nothing to show, or if the member ignores or blocks the caller.
fn show_to<V: View>(
    context: &mut Context<'_, V>,
    (room_name, found): (&str, &RoomNameRow),
    named: &ResolvedUser,
) -> Result<bool, Fatal> {
    let read = context.read();
    let member = read.member(found.room, named.id, &named.name)?;
    let is_shown =
        member.is_some_and(|member| !member.is_known()) && blocks::may_show_rooms(&read, context.caller.id, named.id)?;
    if is_shown {
        set_hidden(context, room_name, &named.name, false)?;
    }
    Ok(is_shown)
}

/// Call it when the caller adds or invites a user who may be a member without knowing it.
pub(super) fn show_as_added<V: View>(
    context: &mut Context<'_, V>,
    room: (&str, &RoomNameRow),
    named: &ResolvedUser,
) -> Result<(), Fatal> {
    if room.1.has_hidden.0 && show_to(context, room, named)? {
        alerts::raise_added(context, named.id, room.1.room)?;
    }
    Ok(())
}

/// Shows a room before new messages. A direct room is shown to all members, and another one to the sender and to those
/// whom the messages mention. That ends the revision, because a feed has only the events that follow a join.
pub(super) fn show_before<V: View>(
    context: &mut Context<'_, V>,
    (room_name, found): (&str, RoomNameRow),
    messages: &[NewMessage],
) -> Result<(), Fatal> {
    if found.kind == RoomKind::Direct {
        return show_to_all(context, room_name, found);
    }
    let (mut names, mut has_shown) = (BTreeSet::from([context.caller.name.clone()]), false);
    for message in messages.iter().filter(|message| message.sent_at_ms.is_none()) {
        if let Mentions::Users(users) = &message.mentions.0 {
            names.extend(users.iter().cloned());
        }
    }
    for name in names {
        if let Some(named) = context.read().user_named(&name)? {
            has_shown |= show_to(context, (room_name, &found), &named)?;
        }
    }
    if has_shown {
        context.next_revision();
    }
    Ok(())
}

/// The room stays hidden for those who have blocked the sender.
fn show_to_all<V: View>(context: &mut Context<'_, V>, room_name: &str, found: RoomNameRow) -> Result<(), Fatal> {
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

/// Shows the rooms that began hidden because of users whom `user` no longer ignores or blocks.
pub(crate) fn show_after_ignoring<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let (read, key) = (context.read(), at::HiddenRooms { user });
    let Some(HiddenRoomsRow(mut noted)) = read.row(key)? else {
        return Ok(());
    };
    let mut freed = BTreeSet::new();
    for by in noted.iter().map(|(by, _)| *by).collect::<BTreeSet<_>>() {
        freed.extend((!blocks::is_blocked(&read, by, user)?).then_some(by));
    }
    let due: Vec<_> = noted.extract_if(.., |(by, _)| freed.contains(by)).collect();
    let user_name = read.user(user)?.name;
    match noted.is_empty() {
        true => context.delete_invisible(key),
        false => context.put_invisible(key, &HiddenRoomsRow(noted)),
    }
    for (by, room) in due {
        let read = context.read();
        if let Some(row) = read.row(at::Room { room })?
            && let Some(member) = read.member(room, user, &user_name)?
            && member.hidden_by.0 == Some(by)
        {
            set_hidden(context, &row.name, &user_name, false)?;
        }
    }
    Ok(())
}
