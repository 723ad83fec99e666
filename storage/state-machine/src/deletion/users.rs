//! Deleting a user. Other users cannot prevent it, whatever rooms they have put the user in.
//!
//! One command deletes a user who is in few rooms. Otherwise it locks the user out and leaves the rest to the leader,
//! which finishes it in steps (`lists/cleanup.rs`) while the request waits. The user's own rows are deleted last,
//! so no membership ever refers to a user who does not exist.

use crate::accounts::grants::dismissal;
use crate::accounts::grants::logins;
use crate::accounts::mail::addresses;
use crate::accounts::retained::is_retained;
use crate::accounts::sessions::{self, KeepSession};
use crate::accounts::{confirmation, former_accounts, identities, suspensions, users};
use crate::bus::consumers::bots;
use crate::chat::{files, invitations, invite_links, members, push};
use crate::deletion::erasure::requests;
use crate::deletion::steps;
use crate::engine::prelude::*;
use crate::engine::version::{LAST_OWNER_LISTS_ROOMS, SEPARATE_WORK, STEPWISE_DELETION, VERSION_FIRST};
use crate::entity::{RoomKind, UserRole};
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::lists::keys;
use crate::policy::look_alikes;
use crate::{names, undo};

/// The maximum number of rooms that a refusal names. It is bounded because an idempotency record stores the refusal for
/// a day.
const ROOMS_NAMED_MAX: usize = 20;

/// Deletes a user, with their memberships and sessions. For that user and for admins.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeleteUser {
    pub user: String,
}

impl Rules for DeleteUser {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteUser).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let (user, row) = users::authorize(context, &self.user)?;
        confirmation::check_removal(context, user)?;
        context.check_conditions(Some(row.rev))?;
        users::check_not_last_admin(context, &row)?;
        if context.version < STEPWISE_DELETION {
            leave_rooms_at_once(context, user, &row.name)?;
            remove_account(context, user, &row)?;
            return Ok(Applied::new(Deleted));
        }
        undo::users::retain(context, user, &row)?;
        let rooms_max = match context.version >= SEPARATE_WORK {
            true => steps::rooms_per_step(context.version),
            false => rooms_at_once_max(context)?,
        };
        if !steps::after_deletion(context, user, rooms_max)? {
            lock_out(context, user, row)?;
        }
        Ok(Applied::new(Deleted))
    }
}

/// With Matrix, each departure also writes an event, which takes several times as long.
fn rooms_at_once_max<V: View>(context: &Context<'_, V>) -> Result<usize, Fatal> {
    Ok(match context.read().row(at::Matrix {})? {
        Some(_) => steps::ROOMS_PER_STEP_MAX,
        None => MEMBERSHIPS_ENDED_MAX,
    })
}

/// Does the remaining steps of a user's deletion at once, unless they are too many. Root only: a node proposes it if the
/// request cannot wait any longer, so that the name is free when it is answered.
///
/// ```script
/// raise-version 7
/// create-user alice
/// @alice FinishDeletion alice
/// FinishDeletion alice
/// users
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @1 refused Forbidden: only root may remove expired data
/// 4 @1 changed
/// 5 user alice id=1 rev=1 created_at=0
/// 5 end
/// ```
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FinishDeletion {
    pub user: String,
}

impl Rules for FinishDeletion {
    const PROPERTIES: Properties = Properties::new(SEPARATE_WORK, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        if let Some(user) = unfinished(&context.read(), &self.user)? {
            steps::after_deletion(context, user, rooms_at_once_max(context)?)?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Returns the user with this name, if their deletion has steps left.
pub(crate) fn unfinished<V: View + ?Sized>(read: &Reader<'_, V>, name: &str) -> Result<Option<UserId>, Fatal> {
    let Some(ResolvedUser { id: user, .. }) = read.user_named(name)? else {
        return Ok(None);
    };
    Ok((read.user(user)?.is_deleting.0 && read.row(at::Cleanup { user })?.is_some()).then_some(user))
}

/// Keeps a user from acting while the leader finishes the deletion.
pub(crate) fn lock_out<V: View>(context: &mut Context<'_, V>, user: UserId, mut row: UserRow) -> Result<(), Stop> {
    if row.role.0 == UserRole::Admin {
        dismissal::begin_sweep(context)?;
    }
    (row.is_deleting, row.role, row.rev) = (Since(true), Since(UserRole::User), context.rev);
    context.delete(at::Admin { user });
    context.put(at::User { user }, &row);
    users::put_name(context, user, &row);
    context.touch(Touched::User { user });
    push::remove_of_user(context, user)?;
    sessions::end_all(context, user, KeepSession::None)
}

/// Ends up to `rooms_max` memberships of a user who is being deleted, and returns whether none is left. A room whose
/// last owner leaves gets a new one.
pub(crate) fn leave_rooms<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    name: &str,
    rooms_max: usize,
) -> Result<bool, Stop> {
    let range = KeyGroup::of::<at::UserRoom>(user).range(context.space);
    let index = context.state.scan(&range.start, &range.end, false, rooms_max + 1)?;
    let (mut rooms, mut taken, mut members_read) = (Vec::new(), 0, 0);
    for (key, value) in index.iter().take(rooms_max) {
        if members_read >= steps::members_per_step(context.version, rooms_max) {
            break;
        }
        taken += 1;
        let at::UserRoom { room: room_name, .. } = RowKey::decode(key)?;
        let UserRoomRow { room, .. } = UserRoomRow::from_bytes(value).map_err(Fatal::from)?;
        // A very large room that was deleted may have left this row behind.
        let Some(found) = context.read().room_named(room_name)?.filter(|found| found.room == room) else {
            continue;
        };
        members::renames::catch_up(context, room, name)?;
        if members::gets_new_owner(context.version, &found) {
            members_read += members::replace_last_owner(context, room, name)?;
        }
        rooms.push((room_name, room));
    }
    // A revision has at most one event per room, so new owners and departures cannot share one.
    if members_read > 0 {
        context.next_revision();
    }
    let is_retained = is_retained(&context.read(), user)?;
    for (room_name, room) in rooms {
        if is_retained {
            undo::members::retain_of_user(context, room, name)?;
        }
        members::end_membership(context, room, room_name, name, true)?;
        let (user, role) = (name.to_owned(), None);
        context.emit_and_record(room, EventBody::Member { user, role })?;
    }
    if let Some((last, _)) = index[..taken].last() {
        context.state.delete_range(range.start, successor(last));
    }
    Ok(taken == index.len())
}

/// Ends all memberships by the rule of cluster versions before [`STEPWISE_DELETION`]. Refuses (409) if the user is the
/// last owner of a room that is not direct, or is in more rooms than one command may write to.
fn leave_rooms_at_once<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) -> Result<(), Stop> {
    let mut owned = Vec::new();
    for (room_name, RoomNameRow { room, kind, .. }) in users::memberships(context, user, name)? {
        // A direct room remains with one member, even if the deleted user was its only owner.
        let may_be_last = kind == RoomKind::Direct;
        match members::end_membership(context, room, &room_name, name, may_be_last) {
            Err(Stop::Refused(Refusal::LastOwner { room, .. })) if context.version >= LAST_OWNER_LISTS_ROOMS => {
                owned.push(room);
                continue;
            }
            ended => ended?,
        }
        let (user, role) = (name.to_owned(), None);
        context.emit_and_record(room, EventBody::Member { user, role })?;
    }
    if !owned.is_empty() {
        let more = owned.len().saturating_sub(ROOMS_NAMED_MAX) as u64;
        owned.truncate(ROOMS_NAMED_MAX);
        let (user, rooms) = (name.to_owned(), owned);
        return Err(Refusal::LastOwnerOf { user, rooms, more }.into());
    }
    context.delete_group(&KeyGroup::of::<at::UserRoom>(user));
    Ok(())
}

/// Deletes the rows of a user who is no longer in any room.
pub(crate) fn remove_account<V: View>(context: &mut Context<'_, V>, user: UserId, row: &UserRow) -> Result<(), Stop> {
    if row.role.0 == UserRole::Admin {
        dismissal::begin_sweep(context)?;
    }
    for name in &users::all_names(context, user, row)? {
        look_alikes::remove(context, user, name);
        former_accounts::remember(context, user, name)?;
        context.delete(at::UserName { name });
    }
    push::remove_of_user(context, user)?;
    sessions::end_all(context, user, KeepSession::None)?;
    context.announce(Change::UserDeleted(user))?;
    files::change_avatar(context, row.avatar.0.as_deref(), None)?;
    invitations::end_for_user(context, user)?;
    release_address(context, user, row)?;
    requests::outlive_account(context, user, &row.name)?;
    identities::delete_for_user(context, user)?;
    logins::dequeue(context, user, row);
    suspensions::forget_reason(context, user)?;
    if !undo::users::retain_rows(context, user)? {
        if row.is_bot.0 {
            bots::delete_group(context, user)?;
        }
        delete_private_rows(context, user)?;
    }
    context.delete(at::User { user });
    context.touch(Touched::User { user });
    Ok(())
}

/// Deletes the rows that only the user's address leads to. Call it while `row` still has the address.
pub(super) fn release_address<V: View>(context: &mut Context<'_, V>, user: UserId, row: &UserRow) -> Result<(), Fatal> {
    invite_links::delete_for(context, user, row)?;
    addresses::remove(context, user, &row.email)
}

pub(crate) fn delete_private_rows<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    keys::of_user(user).try_for_each(|group| context.delete_if_any(&group))
}
