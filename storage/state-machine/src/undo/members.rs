//! Retained memberships. A membership is retained when its room or its user is deleted, and returns once both exist
//! again. There can be too many for one command, so the leader's cleanup does the steps after the first.

use crate::access::levels;
use crate::access::stays::{Bound, History};
use crate::accounts::blocks;
use crate::chat::history::hidden;
use crate::chat::members;
use crate::chat::receipts::ReadState;
use crate::deletion::rooms;
use crate::engine::prelude::*;
use crate::engine::version::{SANCTIONS, UNDO};
use crate::entity::{Role, RoomKind};
use crate::lists::retained::{RetainedMemberRow, RetainedUserRoomRow};
use crate::policy;

/// The number of a user's memberships that return or are purged in one step, at up to 35 rows each.
const STEP_MEMBERSHIPS_MAX: usize = 50;
/// The number of a room's members who leave or return in one step, at about 10 and 25 rows each.
/// The store deletes so few rows without a range tombstone, which would empty its cache of rows.
pub(crate) const STEP_MEMBERS_MAX: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct RoomTaskRow {
    /// The id of the first user whose membership has yet to return.
    next: u64,
    had_owner: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserTaskRow {}

fn retain<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    mut member: MemberRow,
) -> Result<(), Fatal> {
    // The read position also depends on the room's list of recent senders, which may drop the user meanwhile.
    let state = ReadState::of(tail, &member);
    (member.read.0, member.read_count.0) = (state.read, tail.count.0 - state.unread);
    let (user, since) = (member.user, context.rev);
    let in_matrix = context.read().row(at::MatrixMember { user, room })?;
    context.put_invisible(
        at::RetainedMember { room, user },
        &RetainedMemberRow {
            member,
            in_matrix,
            since,
        },
    );
    Ok(())
}

/// Retains a membership that is about to end because its user is deleted.
pub(crate) fn retain_of_user<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Fatal> {
    let (member, tail) = (
        context.read().require(at::Member { room, user: name })?,
        context.read().tail(room)?,
    );
    list_for_user(context, room, member.user)?;
    retain(context, room, &tail, member)
}

/// Adds the room to those that a retained user returns to. Call it before the user's leave.
fn list_for_user<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let receipts = context.read().row(at::MatrixReceipts { room, user })?;
    context.put_invisible(at::RetainedUserRoom { user, room }, &RetainedUserRoomRow { receipts });
    Ok(())
}

/// Ends and retains up to `limit` memberships of a retained room. Returns whether more are left.
pub(crate) fn retain_of_room<V: View>(context: &mut Context<'_, V>, room: RoomId, limit: usize) -> Result<bool, Fatal> {
    let retained = context.read().require(at::RetainedRoom { room })?;
    let (name, range) = (
        &retained.room.name,
        KeyGroup::of::<at::Member>(room).range(context.space),
    );
    let mut rows = context.state.scan(&range.start, &range.end, false, limit + 1)?;
    let has_more = rows.len() > limit;
    rows.truncate(limit);
    for (_, value) in &rows {
        let member = MemberRow::from_bytes(value)?;
        retain(context, room, &retained.tail, member)?;
        // Since the first step, the user may have been deleted, or have joined a new room of this name.
        let listed = context.read().row(at::UserRoom {
            user: member.user,
            room: name,
        })?;
        if listed.is_some_and(|listed| listed.room == room) {
            rooms::unlist(context, room, name, member.user, member.is_known())?;
        }
    }
    if let Some((last, _)) = rows.last() {
        context.delete_rows_invisible(range.start..successor(last))?;
    }
    match has_more {
        true => context.put_invisible(at::RoomTask { room }, &RoomTaskRow::default()),
        false => context.delete_invisible(at::RoomTask { room }),
    }
    Ok(has_more)
}

/// Does one step for a room that was deleted or has come back.
pub(super) fn continue_room<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let Some(row) = context.read().row(at::Room { room })? else {
        if !retain_of_room(context, room, STEP_MEMBERS_MAX)? {
            // Each member now has an event of their own.
            context.delete_invisible(at::GoneRoom { room });
        }
        return Ok(());
    };
    let mut task = context.read().row(at::RoomTask { room })?.unwrap_or_default();
    let [from, to] = [task.next, u64::MAX].map(|user| at::RetainedMember {
        room,
        user: UserId(user),
    });
    let rows = context.read().rows(from..to, false, STEP_MEMBERS_MAX)?;
    for &(at::RetainedMember { user, .. }, retained) in &rows {
        task.next = user.0 + 1;
        task.had_owner |= retained.member.role == Role::Owner;
        match active_account(context, user)? {
            Some(_) if must_be_added(context, room, &retained)? => cancel_return(context, room, user)?,
            Some(account) => drop(restore(context, (room, &row.name), &account, retained)?),
            None => leave(context, room, user)?,
        }
    }
    if rows.len() == STEP_MEMBERS_MAX {
        context.put_invisible(at::RoomTask { room }, &task);
        return Ok(());
    }
    context.delete_invisible(at::RoomTask { room });
    if task.had_owner {
        ensure_owner(context, &row.name)?;
    }
    Ok(())
}

/// Appoints an owner in place of deleted ones, in a room that needs one.
fn ensure_owner<V: View>(context: &mut Context<'_, V>, name: &str) -> Result<(), Fatal> {
    let found = context.read().require(at::RoomName { name })?;
    if members::gets_new_owner(context.version, &found) && context.read().tail(found.room)?.owners == 0 {
        context.next_revision();
        members::appoint_owner(context, found.room, None)?;
    }
    Ok(())
}

/// Does one step for a user who has come back or was purged.
pub(super) fn continue_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let (account, range) = (
        active_account(context, user)?,
        KeyGroup::of::<at::RetainedUserRoom>(user).range(context.space),
    );
    let rows = match context.read().row(at::RetainedUser { user })? {
        // The user has been deleted again.
        Some(_) => Vec::new(),
        None => context
            .state
            .scan(&range.start, &range.end, false, STEP_MEMBERSHIPS_MAX)?,
    };
    for (key, value) in &rows {
        let room = at::RetainedUserRoom::decode(key)?.room;
        let retained = context.read().row(at::RetainedMember { room, user })?;
        let stays_out = retained.map_or(Ok(false), |retained| must_be_added(context, room, &retained))?;
        context.delete_invisible(at::RetainedUserRoom { user, room });
        let Some(retained) = retained else {
            continue;
        };
        let Some(account) = account.as_ref().filter(|_| !stays_out) else {
            discard(context, room, user)?;
            continue;
        };
        if let Some(receipts) = RetainedUserRoomRow::from_bytes(value)?.receipts {
            context.announce(Change::ReceiptsReturned(room, user, &receipts))?;
        }
        if let Some(row) = context.read().row(at::Room { room })? {
            let role = restore(context, (room, &row.name), account, retained)?;
            mark_changed(context, room)?;
            let (user, role) = (account.name.clone(), Some(role));
            context.emit_and_record(room, EventBody::Member { user, role })?;
            // A room that root has created needs no owner.
            if row.created_by != UserId::ROOT && context.read().tail(room)?.members == 1 {
                ensure_owner(context, &row.name)?;
            }
        }
    }
    match rows.len() == STEP_MEMBERSHIPS_MAX {
        true => context.put_invisible(at::UserTask { user }, &UserTaskRow {}),
        false => context.delete_invisible(at::UserTask { user }),
    }
    Ok(())
}

/// Brings a membership back before its step. First ends the one in a deleted room of the same name, if that still waits
/// for its step, so that a feed tells of that end before a join.
pub(crate) fn restore_now<V: View>(
    context: &mut Context<'_, V>,
    (room, name): (RoomId, &str),
    user: UserId,
) -> Result<(), Fatal> {
    if context.version >= UNDO
        && let Some(listed) = context.read().row(at::UserRoom { user, room: name })?
        && listed.room != room
    {
        // The member's row may be gone. A feed has never shown a hidden room, or has told of its end already.
        let is_known = !listed.is_hidden.0 || context.version < SANCTIONS;
        rooms::unlist(context, listed.room, name, user, is_known)?;
    }
    if let Some(retained) = context.read().row(at::RetainedMember { room, user })? {
        let account = context.read().user(user)?;
        match must_be_added(context, room, &retained)? {
            true => cancel_return(context, room, user)?,
            false => drop(restore(context, (room, name), &account, retained)?),
        }
        context.next_revision();
    }
    Ok(())
}

/// Returns whether an undeleted user stays out of a room until somebody adds them again. Under `strict_grants` that holds
/// for a closed group whose members have written since they saw the user leave.
fn must_be_added<V: View>(context: &Context<'_, V>, room: RoomId, retained: &RetainedMemberRow) -> Result<bool, Fatal> {
    let (read, user) = (context.read(), retained.member.user);
    if context.version < SANCTIONS || read.row(at::RetainedUserRoom { user, room })?.is_none() {
        return Ok(false);
    }
    let (found, tail) = match (read.row(at::Room { room })?, read.row(at::RetainedRoom { room })?) {
        (Some(row), _) => (read.require(at::RoomName { name: &row.name })?, read.tail(room)?),
        (None, Some(row)) => (row.named, row.tail),
        (None, None) => return Ok(false),
    };
    Ok(found.kind == RoomKind::Group && !found.is_open() && has_missed(context, room, &tail, retained.since)?)
}

/// Returns whether the room has messages that `strict_grants` keeps from a member who was deleted at the revision.
fn has_missed<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    since: Revision,
) -> Result<bool, Fatal> {
    if context.version < SANCTIONS || !policy::current(&context.read())?.strict_grants.0 {
        return Ok(false);
    }
    let last = context.message_unrestricted(room, tail.last_seq)?;
    Ok(last.is_some_and(|last| last.head.created_rev > since))
}

/// Makes the end of a retained user's membership final.
pub(crate) fn cancel_return<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    context.delete_invisible(at::RetainedUserRoom { user, room });
    discard(context, room, user)
}

fn active_account<V: View>(context: &Context<'_, V>, user: UserId) -> Result<Option<UserRow>, Fatal> {
    Ok(context.read().row(at::User { user })?.filter(|row| !row.is_deleting.0))
}

/// Gives the room a new revision, because its members have changed.
fn mark_changed<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let (tail, rev) = (context.read().tail(room)?, context.rev);
    context.put(at::RoomTail { room }, &RoomTailRow { rev, ..tail });
    context.touch(Touched::Retained { room, seq: Seq(0) });
    Ok(())
}

/// Brings a membership back, and returns its role.
fn restore<V: View>(
    context: &mut Context<'_, V>,
    (room, name): (RoomId, &str),
    account: &UserRow,
    RetainedMemberRow {
        mut member,
        in_matrix,
        since,
    }: RetainedMemberRow,
) -> Result<Role, Fatal> {
    let user = member.user;
    context.delete_invisible(at::RetainedMember { room, user });
    // The membership may return before the user's own step.
    if let Some(receipts) = context
        .read()
        .row(at::RetainedUserRoom { user, room })?
        .and_then(|row| row.receipts)
    {
        context.announce(Change::ReceiptsReturned(room, user, &receipts))?;
    }
    let read = context.read();
    let (found, mut tail) = (read.require(at::RoomName { name })?, read.tail(room)?);
    if found.is_matrix.0 {
        member.role = levels::role_set_since(&read, room, user, since)?.unwrap_or(member.role);
    }
    if account.is_guest.0 && found.kind != RoomKind::Direct {
        member.role = Role::Member;
    }
    if account.lost_name_rev.0 > since {
        members::delete_mentions(context, room, user)?;
    }
    // Nobody can add a member to a direct room, so the user returns without what they have missed.
    if found.kind == RoomKind::Direct && has_missed(context, room, &tail, since)? {
        hidden::hide_since(context, (name, found), user, since)?;
        (member.joined_seq, member.read.0, member.read_count) = (tail.last_seq, tail.last_seq, tail.count);
    }
    // The ignoring that has hidden the room may have ended meanwhile.
    let is_ignored = member
        .hidden_by
        .0
        .map(|by| blocks::is_blocked(&context.read(), by, user));
    let is_hidden = Since(member.is_hidden.0 && found.has_hidden.0 && is_ignored.transpose()? != Some(false));
    member.hidden_by.0 = member.hidden_by.0.filter(|_| is_hidden.0);
    member.first_joined_rev = Since(Some(member.member_since()));
    (member.joined_rev, member.is_hidden) = (Since(context.rev), is_hidden);
    members::count_new(context, name, found, &mut tail);
    tail.owners += u64::from(member.role == Role::Owner);
    tail.feed_rev = Since(context.rev);
    context.put(at::RoomTail { room }, &tail);
    context.put(
        at::Member {
            room,
            user: &account.name,
        },
        &member,
    );
    context.put(at::UserRoom { user, room: name }, &UserRoomRow { room, is_hidden });
    context.touch(match is_hidden.0 {
        true => Touched::Retained { room, seq: Seq(0) },
        false => Touched::Joined { room, user },
    });
    // The deletion of a user has ended their last stay. It goes on as if they had never left.
    if let Some(history) = History::stored(&context.read(), user, room)? {
        history.until(Bound::END).store(context, user, room);
    }
    context.announce(Change::MemberReturned(room, user, in_matrix))?;
    Ok(member.role)
}

/// Handles a deleted member of a room that has come back.
fn leave<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    if context.read().row(at::RetainedUserRoom { user, room })?.is_some() {
        // The user was deleted before the room, and left it then.
        return Ok(());
    }
    mark_changed(context, room)?;
    match context.read().row(at::RetainedUser { user })? {
        Some(_) => list_for_user(context, room, user)?,
        None => discard(context, room, user)?,
    }
    context.announce(Change::NotReturned(room, user))
}

fn discard<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    context.delete(at::RetainedMember { room, user });
    context.touch(Touched::DiskErasure);
    members::delete_mentions(context, room, user)?;
    members::delete_thread_positions(context, room, user)
}
