//! Invitations. An invited user is not a member yet, but may join the room.
//!
//! The invitations of a [retained](crate::undo) user keep their rows, but nobody sees them.
//! An invitation that has ended with its inviter keeps its rows too.
//! So does one that is hidden from its user, who ignores the inviter. Everybody else sees it as usual.
//! If another member invites the user too, the user alone sees it as that member's.

use crate::access::bans;
use crate::access::roles::RoomAccess;
use crate::accounts::blocks;
use crate::accounts::blocks::BlockChange;
use crate::accounts::grants::GRANTS;
use crate::accounts::retained::{self, is_retained};
use crate::accounts::users;
use crate::chat::push::alerts::{self, Cause};
use crate::chat::{hiding, members};
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::version::{MODERATION, OPAQUE_REFUSALS, SANCTIONS};
use crate::entity::{Role, RoomKind};
use crate::lists::totals::{self, Total};
use crate::names;
use crate::policy::quota::{self, Quota};

/// The maximum number of invitations per room, and also per user. Each of these lists is read or deleted in one step.
pub const INVITATIONS_MAX: usize = 1000;
/// The cluster version from which there are [`InvitationCountRow`]s.
const COUNTS: u32 = 6;
/// Fewer invitations of a user or a room than this are counted by reading them.
const COUNT_STORED_MIN: usize = 8;

/// Saves a new invitation from reading all earlier ones of its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct InvitationCountRow(u32);

/// The same for a room. It includes ended invitations, so the rows are counted again when it reaches the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct InvitationBoundRow(u32);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct InvitationRow {
    pub(crate) by: String,
    pub(crate) at_ms: u64,
    pub(crate) rev: Revision,
    /// The inviter, whose name may be free or may have passed to another user.
    by_id: Since<7, Option<UserId>>,
    /// The role that the inviter has offered. `None` for the one with which the user would join anyway.
    role: Since<7, Option<Role>>,
    /// Another inviter, for a user who ignores the first.
    second_by: Since<7, Option<UserId>>,
}

impl InvitationRow {
    pub(crate) fn inviter<V: View + ?Sized>(&self, read: &Reader<'_, V>) -> Result<Option<UserId>, Fatal> {
        match self.by_id.0 {
            None => Ok(read.user_named(&self.by)?.map(|user| user.id)),
            known => Ok(known),
        }
    }

    /// Returns whether the user ignores the inviter.
    fn is_from_ignored<V: View + ?Sized>(&self, read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
        let inviter = self.inviter(read)?;
        inviter.map_or(Ok(false), |inviter| blocks::hides_rooms_of(read, inviter, user))
    }

    /// Returns the member whom the user sees as the inviter, if that is not the one whom everybody else sees.
    fn second_inviter<V: View + ?Sized>(&self, read: &Reader<'_, V>, user: UserId) -> Result<Option<UserId>, Fatal> {
        let Some(second) = self.second_by.0 else {
            return Ok(None);
        };
        Ok((self.is_from_ignored(read, user)? && blocks::may_show_rooms(read, second, user)?).then_some(second))
    }

    /// Returns the member whom the user sees as the inviter.
    pub(crate) fn shown_inviter<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        user: UserId,
    ) -> Result<Option<UserId>, Fatal> {
        Ok(self.second_inviter(read, user)?.or(self.inviter(read)?))
    }

    /// Returns whether the invitation admits nobody, because all access of its inviter has been ended since. Under
    /// `strict_grants`, the inviter's deletion is enough.
    pub(crate) fn has_ended<V: View + ?Sized>(&self, read: &Reader<'_, V>) -> Result<bool, Fatal> {
        if self.by == names::ROOT || read.version()? < GRANTS {
            return Ok(false);
        }
        let mut inviter = self.by_id.0;
        if inviter.is_none() {
            let holders = retained::holders(read, &self.by)?;
            inviter = match holders.iter().find(|holder| holder.revs.contains(&self.rev)) {
                Some(holder) => Some(holder.user),
                None => read.user_named(&self.by)?.map(|user| user.id),
            };
        }
        let (mut account, mut is_deleted) = (None, true);
        if let Some(user) = inviter {
            account = read.row(at::User { user })?;
            is_deleted = account.as_ref().is_none_or(|row| row.is_deleting.0);
            if account.is_none() {
                account = read.row(at::RetainedUser { user })?.map(|row| row.account);
            }
        }
        Ok(account.is_some_and(|row| self.rev < row.standing.0.ended_before)
            || (is_deleted && crate::policy::current(read)?.strict_grants.0))
    }
}

/// Returns whether the user has an invitation that admits them.
pub(crate) fn admits<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<bool, Fatal> {
    match read.row(at::Invitation { room, user })? {
        Some(row) => Ok(!row.has_ended(read)?),
        None => Ok(false),
    }
}

/// Returns whether the user has an invitation that they are not told of, because they ignore the inviter.
pub(crate) fn is_hidden<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<bool, Fatal> {
    if !blocks::has_any(read, user)? {
        return Ok(false);
    }
    let Some(row) = read.row(at::Invitation { room, user })? else {
        return Ok(false);
    };
    Ok(row.is_from_ignored(read, user)? && row.second_inviter(read, user)?.is_none())
}

/// Call it when the caller invites a user who is invited already. That shows a hidden invitation as the caller's.
/// The room's members see no change, as for any repeated invitation.
pub(super) fn repeat<V: View>(
    context: &mut Context<'_, V>,
    (room, room_name): (RoomId, &str),
    user: UserId,
) -> Result<(), Fatal> {
    let (read, key, by) = (context.read(), at::Invitation { room, user }, context.caller.id);
    if !is_hidden(&read, room, user)? || !blocks::may_show_rooms(&read, by, user)? {
        return Ok(());
    }
    let (row, second_by) = (read.require(key)?, Since(Some(by)));
    context.put(key, &InvitationRow { second_by, ..row });
    notify(context, user, room_name.to_owned(), true, false)?;
    alerts::raise(context, user, room, Cause::Invitation { by })?;
    context.announce(Change::Shown(room, user))
}

/// Indexes an invitation by user. The details are in the room's `InvitationRow`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct UserInvitationRow {}

/// Invites a user, or withdraws the invitation. For callers who may add members. The invited user may also use it to
/// decline.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Invite {
    pub room: String,
    pub user: String,
    pub invited: bool,
}

impl Rules for Invite {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let action = match self.invited {
            true => AuditAction::PutInvitation,
            false => AuditAction::RemoveInvitation,
        };
        Audit::of(action).room(&self.room).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let Self {
            room: room_name,
            user,
            invited,
        } = self;
        let (found, named) = members::find_target(context, &room_name, &user)?;
        let (read, room) = (context.read(), found.room);
        let now = read
            .row(at::Invitation { room, user: named.id })?
            .map(|invitation| invitation.rev);
        if !invited {
            // Only a caller who may withdraw an invitation learns whether there is one.
            if context.caller.id != named.id && (now.is_some() || context.version >= OPAQUE_REFUSALS) {
                let access = RoomAccess::of(&read, &context.caller, &room_name, &found)?;
                access.about(&read, &named)?.check_withdraw()?;
            }
            if now.is_none() {
                let user = named.name;
                return Err(Refusal::NotInvited { user, room: room_name }.into());
            }
            context.check_conditions(now)?;
            delete(context, (room, &room_name), named.id)?;
            return Ok(Applied::new(Changed));
        }
        RoomAccess::of(&read, &context.caller, &room_name, &found)?.check_set_role(false, None, Role::Member, false)?;
        blocks::check(&read, &context.caller, &named)?;
        let has_ended = now.is_some() && !admits(&read, room, named.id)?;
        let now = now.filter(|_| !has_ended);
        context.check_conditions(now)?;
        if found.kind == RoomKind::Direct {
            return Err(Refusal::FixedMembers { room: room_name }.into());
        }
        if read.member(room, named.id, &named.name)?.is_some() {
            hiding::show_as_added(context, (&room_name, &found), &named)?;
            return Ok(Applied::new(Changed));
        }
        if now.is_some() {
            repeat(context, (room, &room_name), named.id)?;
            return Ok(Applied::new(Changed));
        }
        bans::check_target(context, &room_name, &found, &named)?;
        match has_ended {
            true => replace(context, (room, room_name), named.id)?,
            false => create(context, (room, room_name), named.id)?,
        }
        Ok(Applied::new(Changed))
    }
}

/// Invites a user who is neither a member nor invited.
pub(crate) fn create<V: View>(
    context: &mut Context<'_, V>,
    (room, room_name): (RoomId, String),
    user: UserId,
) -> Result<(), Stop> {
    let key = at::InvitationBound { room };
    let stored = context.read().row(key)?.map(|row| row.0 as usize);
    let count = 1 + match stored {
        Some(bound) if bound < exact_from(context) => bound,
        _ => count_rows(context, &KeyGroup::of::<at::Invitation>(room))?,
    };
    if count > INVITATIONS_MAX {
        return Err(too_many());
    }
    let in_room = || {
        let rows = context
            .read()
            .map_group(&KeyGroup::of::<at::Invitation>(room), INVITATIONS_MAX, |_, row| Ok(row));
        count_own(context, rows?)
    };
    Total::RoomInvitations.check_share(context, count - 1, in_room)?;
    if stored.is_some() || (count >= COUNT_STORED_MIN && context.version >= COUNTS) {
        context.put(key, &InvitationBoundRow(count as u32));
    }
    create_within_limit(context, (room, room_name), user)
}

/// Like [`create`], for a new room, which has no [`InvitationBoundRow`] and cannot exceed the limit.
pub(super) fn create_within_limit<V: View>(
    context: &mut Context<'_, V>,
    (room, room_name): (RoomId, String),
    user: UserId,
) -> Result<(), Stop> {
    let before = count_of_user(context, user)?;
    if before < INVITATIONS_MAX {
        let of_user = || {
            let row = |room| context.read().row(at::Invitation { room, user }).transpose();
            count_own(
                context,
                rooms_of(context, user)?
                    .into_iter()
                    .filter_map(row)
                    .collect::<Result<_, _>>()?,
            )
        };
        Total::UserInvitations.check_share(context, before, of_user)?;
    }
    if !list_for_user(context, user, room, before) {
        return Err(too_many());
    }
    store(context, (room, room_name), user)
}

/// Replaces an ended invitation with one by the caller.
pub(super) fn replace<V: View>(context: &mut Context<'_, V>, room: (RoomId, String), user: UserId) -> Result<(), Stop> {
    let (id, was_hidden) = (room.0, is_hidden(&context.read(), room.0, user)?);
    store(context, room, user)?;
    if was_hidden && !is_hidden(&context.read(), id, user)? {
        context.announce(Change::Shown(id, user))?;
    }
    Ok(())
}

/// Stores an invitation by the caller that is counted and indexed already.
fn store<V: View>(context: &mut Context<'_, V>, (room, room_name): (RoomId, String), user: UserId) -> Result<(), Stop> {
    let row = InvitationRow {
        by: context.caller.name.clone(),
        at_ms: context.wall_ms,
        rev: context.rev,
        by_id: context.since(Some(context.caller.id)),
        role: Since(None),
        second_by: Since(None),
    };
    let by = context.caller.id;
    let is_hidden = blocks::hides_rooms_of(&context.read(), by, user)?;
    context.put(at::Invitation { room, user }, &row);
    notify(context, user, room_name, true, is_hidden)?;
    if !is_hidden {
        alerts::raise(context, user, room, Cause::Invitation { by })?;
    }
    context.announce(Change::MemberChanged(room, user))?;
    quota::charge(context, Quota::Invitations, 1)
}

/// Sets the role that an invitation offers. The caller has the right to give it, and becomes the inviter.
pub(super) fn offer_role<V: View>(
    context: &mut Context<'_, V>,
    key: at::Invitation,
    role: Option<Role>,
) -> Result<(), Fatal> {
    let (mut row, who) = (context.read().require(key)?, &context.caller);
    if context.version >= SANCTIONS && (row.role.0 != role || role.is_some() && row.by_id.0 != Some(who.id)) {
        // An ignored user must not hide the invitation of another.
        let read = context.read();
        if blocks::hides_rooms_of(&read, who.id, key.user)? && !row.is_from_ignored(&read, key.user)? {
            row.second_by.0 = row.inviter(&read)?;
        }
        (row.by, row.by_id.0, row.role.0, row.rev) = (who.name.clone(), Some(who.id), role, context.rev);
        context.put(key, &row);
        context.touch(Touched::Invitation { user: key.user });
        context.announce(Change::MemberChanged(key.room, key.user))?;
    }
    Ok(())
}

/// Returns the role that the user's invitation offers, if the inviter could still give it.
pub(super) fn offered_role<V: View>(
    context: &Context<'_, V>,
    (room_name, found): (&str, &RoomNameRow),
    named: &ResolvedUser,
) -> Result<Option<Role>, Fatal> {
    let (read, room) = (context.read(), found.room);
    let row = read.row(at::Invitation { room, user: named.id })?;
    let Some((role, by)) = row.and_then(|row| row.role.0.zip(row.by_id.0)) else {
        return Ok(None);
    };
    let Some(inviter) = read.caller_by_id(by, context.now_ms())?.filter(|_| !named.is_guest) else {
        return Ok(None);
    };
    let allowed = RoomAccess::of(&read, &inviter, room_name, found)
        .and_then(|access| access.about(&read, named)?.check_set_role(false, None, role, false));
    Ok(split_fatal(allowed)?.ok().map(|()| role))
}

/// Deletes an invitation that was accepted, declined or withdrawn. Returns false if the user was not invited.
pub(crate) fn delete<V: View>(
    context: &mut Context<'_, V>,
    (room, room_name): (RoomId, &str),
    user: UserId,
) -> Result<bool, Fatal> {
    let key = at::Invitation { room, user };
    if context.read().row(key)?.is_none() {
        return Ok(false);
    }
    let was_hidden = is_hidden(&context.read(), room, user)?;
    context.delete(key);
    // The user was told when the room was deleted.
    if context.retained_room.is_none() {
        unlist_for_user(context, user, room)?;
        notify(context, user, room_name.to_owned(), false, was_hidden)?;
    } else {
        context.touch(Touched::Invitation { user });
    }
    context.announce(Change::MemberChanged(room, user))?;
    Ok(true)
}

fn rooms_of<V: View>(context: &Context<'_, V>, user: UserId) -> Result<Vec<RoomId>, Fatal> {
    let range = KeyGroup::of::<at::UserInvitation>(user).range(context.space);
    let rows = context.state.scan(&range.start, &range.end, false, INVITATIONS_MAX)?;
    rows.iter()
        .map(|(key, _)| Ok(at::UserInvitation::decode(key)?.room))
        .collect()
}

fn invited_to<V: View>(context: &Context<'_, V>, room: RoomId) -> Result<Vec<UserId>, Fatal> {
    let range = KeyGroup::of::<at::Invitation>(room).range(context.space);
    let rows = context.state.scan(&range.start, &range.end, false, INVITATIONS_MAX)?;
    rows.iter()
        .map(|(key, _)| Ok(at::Invitation::decode(key)?.user))
        .collect()
}

/// Takes the invitations to a room that is being deleted from their users. The room's own rows of them stay.
pub(crate) fn end_for_room<V: View>(context: &mut Context<'_, V>, room: RoomId, room_name: &str) -> Result<(), Fatal> {
    for user in invited_to(context, room)? {
        unlist_for_user(context, user, room)?;
        // The invitation of a retained user has ended already.
        if !is_retained(&context.read(), user)? {
            let is_hidden = is_hidden(&context.read(), room, user)?;
            notify(context, user, room_name.to_owned(), false, is_hidden)?;
            context.announce(Change::MemberChanged(room, user))?;
        }
    }
    Ok(())
}

/// Undoes [`end_for_room`], except for users who by now are gone for good, have blocked the inviter, or have too many
/// invitations.
pub(crate) fn restore_for_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    room_name: &str,
) -> Result<(), Fatal> {
    for user in invited_to(context, room)? {
        let exists = context.read().row(at::User { user })?.is_some();
        let inviter = context
            .read()
            .require(at::Invitation { room, user })?
            .inviter(&context.read())?;
        let is_blocked = match inviter {
            Some(inviter) if context.version >= SANCTIONS => blocks::is_blocked_openly(&context.read(), inviter, user)?,
            _ => false,
        };
        let is_kept = (exists || is_retained(&context.read(), user)?)
            && !is_blocked
            && list_for_user(context, user, room, count_of_user(context, user)?);
        if !is_kept {
            context.delete(at::Invitation { room, user });
        }
        if is_kept && exists {
            let is_hidden = is_hidden(&context.read(), room, user)?;
            notify(context, user, room_name.to_owned(), true, is_hidden)?;
            context.announce(Change::InvitationReturned(room, user))?;
        } else {
            context.announce(Change::NotReturned(room, user))?;
        }
    }
    Ok(())
}

/// Returns the number from which a room's stored count is not good enough, because it includes ended invitations.
fn exact_from<V: View>(context: &Context<'_, V>) -> usize {
    let shares = Total::RoomInvitations.shares().filter(|_| totals::has_share(context));
    shares.map_or(INVITATIONS_MAX, |shares| shares.reserve_from as usize)
}

/// Counts the invitations that the caller has made, also under a former name.
fn count_own<V: View>(context: &Context<'_, V>, invitations: Vec<InvitationRow>) -> Result<usize, Fatal> {
    let (id, read) = (context.caller.id, context.read());
    let names = users::all_names(context, id, &read.user(id)?)?;
    Ok(invitations.iter().filter(|it| names.contains(&it.by)).count())
}

fn count_of_user<V: View>(context: &Context<'_, V>, user: UserId) -> Result<usize, Fatal> {
    match context.read().row(at::InvitationCount { user })? {
        Some(InvitationCountRow(count)) => Ok(count as usize),
        None => count_rows(context, &KeyGroup::of::<at::UserInvitation>(user)),
    }
}

/// Adds the room to the `before` invitations of the user. Returns false if those are too many.
fn list_for_user<V: View>(context: &mut Context<'_, V>, user: UserId, room: RoomId, before: usize) -> bool {
    let count = before + 1;
    if count > INVITATIONS_MAX {
        return false;
    }
    if count >= COUNT_STORED_MIN && context.version >= COUNTS {
        context.put(at::InvitationCount { user }, &InvitationCountRow(count as u32));
    }
    context.put(at::UserInvitation { user, room }, &UserInvitationRow {});
    true
}

fn unlist_for_user<V: View>(context: &mut Context<'_, V>, user: UserId, room: RoomId) -> Result<(), Fatal> {
    let key = at::InvitationCount { user };
    if let Some(InvitationCountRow(count)) = context.read().row(key)? {
        match count as usize > COUNT_STORED_MIN {
            true => context.put(key, &InvitationCountRow(count - 1)),
            false => context.delete(key),
        }
    }
    context.delete(at::UserInvitation { user, room });
    Ok(())
}

fn count_rows<V: View>(context: &Context<'_, V>, invitations: &KeyGroup) -> Result<usize, Fatal> {
    Ok(context.read().pairs(invitations, INVITATIONS_MAX)?.len())
}

fn too_many() -> Stop {
    let invitations_max = INVITATIONS_MAX as u64;
    Refusal::TooManyInvitations { invitations_max }.into()
}

/// Deletes the invitations that `user` got from those whom they have just blocked openly. Tells the user of those that
/// are now hidden or shown.
pub(crate) fn follow_blocks<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    changes: &[BlockChange],
) -> Result<(), Fatal> {
    if context.version < SANCTIONS && !changes.iter().any(|it| it.blocked) {
        return Ok(());
    }
    for room in rooms_of(context, user)? {
        let read = context.read();
        let row = read.require(at::Invitation { room, user })?;
        let sender = row.inviter(&read)?;
        // One list may end and begin a block of the same user, under two ids.
        let of_sender = changes.iter().filter(|it| Some(it.other) == sender);
        let change = of_sender.max_by_key(|it| it.blocked);
        if change.is_none() && !changes.iter().any(|it| Some(it.other) == row.second_by.0) {
            continue;
        }
        let name = read.room(room)?.name;
        if let Some(change) = change.filter(|it| it.blocked)
            && !blocks::is_blocked_secretly(&read, change.other, user)?
        {
            if !pass_to_second(context, at::Invitation { room, user }, row)? {
                delete(context, (room, &name), user)?;
            }
        } else if context.version >= SANCTIONS && admits(&read, room, user)? {
            let is_shown = !is_hidden(&read, room, user)?;
            notify(context, user, name, is_shown, false)?;
        }
    }
    Ok(())
}

/// Makes the second inviter the only one. Returns false if there is none whom the user would see.
fn pass_to_second<V: View>(
    context: &mut Context<'_, V>,
    key: at::Invitation,
    mut row: InvitationRow,
) -> Result<bool, Fatal> {
    let read = context.read();
    if let Some(second) = row.second_by.0.take()
        && blocks::may_show_rooms(&read, second, key.user)?
        && let Some(name) = read.name_of(second)?
    {
        (row.by, row.by_id.0, row.role.0, row.rev) = (name, Some(second), None, context.rev);
        context.put(key, &row);
        context.touch(Touched::Invitation { user: key.user });
        context.announce(Change::MemberChanged(key.room, key.user))?;
        return Ok(true);
    }
    Ok(false)
}

/// Ends the invitations of a user who is being deleted. Their rows stay if the user is retained.
pub(crate) fn end_for_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let is_final = !is_retained(&context.read(), user)?;
    for room in rooms_of(context, user)? {
        if is_final {
            context.delete(at::Invitation { room, user });
        }
        context.announce(Change::MemberChanged(room, user))?;
    }
    Ok(())
}

/// Undoes [`end_for_user`].
pub(crate) fn restore_for_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    for room in rooms_of(context, user)? {
        context.announce(Change::InvitationReturned(room, user))?;
    }
    Ok(())
}

/// Deletes the rooms' invitations for a retained user whose deletion has become final.
pub(crate) fn purge_for_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    for room in rooms_of(context, user)? {
        context.delete(at::Invitation { room, user });
    }
    Ok(())
}

fn notify<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    room: String,
    invited: bool,
    is_hidden: bool,
) -> Result<(), Fatal> {
    if !is_hidden && !is_retained(&context.read(), user)? {
        private_events::record(context, user, PrivateEvent::Invitation { room, invited })?;
    }
    context.touch(Touched::Invitation { user });
    Ok(())
}

/// Lists the users who are invited to a room. For callers who may invite.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListInvited {
    pub room: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invited {
    pub user: String,
    pub by: String,
    pub at_ms: u64,
    #[doc(hidden)]
    pub role: Option<Role>,
}

impl TypedQuery for ListInvited {
    type Answer = Vec<Invited>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Invited>, Stop> {
        let found = read.require_room(who, &self.room)?;
        RoomAccess::of(read, who, &self.room, &found)?.check_list_invited()?;
        let rows = read.pairs(&KeyGroup::of::<at::Invitation>(found.room), INVITATIONS_MAX)?;
        let invited = rows.iter().map(|(key, value)| {
            let user = read.row(at::User {
                user: at::Invitation::decode(key)?.user,
            })?;
            let invitation = InvitationRow::from_bytes(value)?;
            if invitation.has_ended(read)? {
                return Ok(None);
            }
            let InvitationRow { by, at_ms, role, .. } = invitation;
            Ok(user.map(|row| Invited {
                user: row.name,
                by,
                at_ms,
                role: role.0,
            }))
        });
        Ok(invited.filter_map(Result::transpose).collect::<Result<_, Fatal>>()?)
    }
}

/// Lists the caller's invitations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListInvitations;

/// An invitation as the invited user sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invitation {
    pub room: String,
    pub kind: RoomKind,
    pub title: Option<String>,
    pub by: String,
    pub at_ms: u64,
    #[doc(hidden)]
    pub role: Option<Role>,
}

impl TypedQuery for ListInvitations {
    type Answer = Vec<Invitation>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Invitation>, Stop> {
        Ok(of_user(read, who.id)?)
    }
}

fn of_user<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<Invitation>, Fatal> {
    let rows = read.pairs(&KeyGroup::of::<at::UserInvitation>(user), INVITATIONS_MAX)?;
    let has_blocks = !rows.is_empty() && blocks::has_any(read, user)?;
    let invitations = rows.iter().map(|(key, _)| {
        let at::UserInvitation { room, .. } = RowKey::decode(key)?;
        let invitation: InvitationRow = read.require(at::Invitation { room, user })?;
        if invitation.has_ended(read)? || (has_blocks && is_hidden(read, room, user)?) {
            return Ok(None);
        }
        let second = invitation
            .second_inviter(read, user)?
            .map(|second| read.name_of(second));
        let InvitationRow { by, at_ms, role, .. } = invitation;
        let (row, by) = (read.room(room)?, second.transpose()?.flatten().unwrap_or(by));
        Ok(Some(Invitation {
            room: row.name,
            kind: row.kind,
            title: row.title,
            by,
            at_ms,
            role: role.0,
        }))
    });
    invitations.filter_map(Result::transpose).collect()
}
