//! Decides what a caller's rights allow. Every user or room that a request names passes
//! [`may_find`] or [`may_find_room`].

use crate::engine::prelude::*;
use crate::lists::refusals::restrictions::Restriction;
use crate::policy;
use crate::policy::UserSearch;
use crate::policy::erasure_and_logins::COMPANY_POLICY;

/// The number of each user's rooms in which a shared room is looked for. Two users who are both in more rooms may
/// wrongly count as sharing none.
pub(crate) const SHARED_ROOMS_SEARCHED_MAX: usize = 1000;
/// The number of users that one command may name if each needs such a search.
const SEARCHES_MAX: usize = 10;

/// Refuses to look up `count` users in one command if that would take too long.
pub(crate) fn check_lookups(who: &AuthenticatedCaller, count: usize) -> Result<(), Stop> {
    Restriction::ManyUsers.unless(who.rights.find_users != UserSearch::SharedRooms || count <= SEARCHES_MAX)
}

pub(crate) fn check_locks(who: &AuthenticatedCaller) -> Result<(), Stop> {
    Restriction::Locks.unless(who.rights.locks)
}

/// Refuses a new password for `user` if their rights forbid it.
pub(crate) fn check_password<V: View + ?Sized>(read: &Reader<'_, V>, user: &UserRow) -> Result<(), Stop> {
    Restriction::Password.unless(policy::rights_of(read, user.role.0, user.is_guest.0)?.passwords)
}

/// Returns whether the caller may learn that a user exists, given that user's name.
pub(crate) fn may_find<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
) -> Result<bool, Fatal> {
    Ok(who.rights.find_users != UserSearch::SharedRooms || shares_a_room(read, who, user)?)
}

/// Like [`may_find`], for a deleted user who can still come back. The rooms count that they were in at the deletion.
pub(crate) fn may_find_deleted<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
) -> Result<bool, Fatal> {
    if who.rights.find_users != UserSearch::SharedRooms {
        return Ok(true);
    }
    for (key, _) in read.pairs(&KeyGroup::of::<at::RetainedUserRoom>(user), SHARED_ROOMS_SEARCHED_MAX)? {
        let room = at::RetainedUserRoom::decode(&key)?.room;
        if who.reaches(room) && read.member(room, who.id, &who.name)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Like [`may_find`], given only the id. Ids are consecutive, so finding users by id is as good as listing them.
pub(crate) fn may_find_by_id<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
) -> Result<bool, Fatal> {
    Ok(who.rights.find_users == UserSearch::All || shares_a_room(read, who, user)?)
}

/// Returns whether the caller may learn that a room exists. A guest knows only the rooms that they are in or are invited
/// to, because the names of the others may tell of other guests.
pub(crate) fn may_find_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: RoomId,
    is_open_to_all: bool,
) -> Result<bool, Fatal> {
    Ok(!who.is_guest
        || (is_open_to_all && who.rights.public_rooms)
        || read.member(room, who.id, &who.name)?.is_some()
        || read.row(at::Invitation { room, user: who.id })?.is_some())
}

fn shares_a_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
) -> Result<bool, Fatal> {
    if user == who.id {
        return Ok(true);
    }
    let Some(other) = read.row(at::User { user })? else {
        return Ok(false);
    };
    for (one, (two, two_name)) in [(who.id, (user, &other.name)), (user, (who.id, &who.name))] {
        let rooms = read.pairs(&KeyGroup::of::<at::UserRoom>(one), SHARED_ROOMS_SEARCHED_MAX)?;
        for (_, value) in &rooms {
            let room = UserRoomRow::from_bytes(value)?.room;
            if who.reaches(room) && read.member(room, two, two_name)?.is_some() && read.has_room(room)? {
                return Ok(true);
            }
        }
        if rooms.len() < SHARED_ROOMS_SEARCHED_MAX {
            break;
        }
    }
    Ok(false)
}

impl<V: View + ?Sized> Reader<'_, V> {
    /// Returns the user that a request names, or refuses with 404.
    pub(crate) fn require_user(&self, who: &AuthenticatedCaller, name: &str) -> Result<ResolvedUser, Stop> {
        Ok(self
            .visible_user(who, name)?
            .ok_or_else(|| Refusal::NoUser { user: name.to_owned() })?)
    }

    /// Finds the user that a request names, unless the policy hides that user from the caller.
    pub(crate) fn visible_user(&self, who: &AuthenticatedCaller, name: &str) -> Result<Option<ResolvedUser>, Fatal> {
        Ok(match self.active_user(name)? {
            Some(user) if may_find(self, who, user.id)? => Some(user),
            _ => None,
        })
    }
}

/// Returns whether the earlier texts of edited messages are kept from most readers.
pub(crate) fn hides_earlier_texts<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<bool, Fatal> {
    Ok(has_strict_deletion(read)? && read.version()? >= COMPANY_POLICY)
}

/// Returns whether the policy has `strict_deletion`. It never has below cluster version 6.
pub(crate) fn has_strict_deletion<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<bool, Fatal> {
    Ok(read.row(at::Policy {})?.is_some_and(|policy| policy.strict_deletion.0))
}
