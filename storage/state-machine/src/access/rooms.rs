//! Finds the rooms and messages that a request names, if the caller may read them.

use crate::access::bans;
use crate::access::event_ids::parse_room_id;
use crate::access::event_kinds::JOIN_RULES;
use crate::access::history::Membership;
use crate::access::listing;
use crate::access::room_state::{self, state_content};
use crate::access::stays::History;
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX_ROOMS, OPAQUE_REFUSALS, STAYS};
use crate::entity::{Message, Role, RoomKind};
use crate::policy::enforce;

impl<V: View + ?Sized> Reader<'_, V> {
    /// Returns the room that a request names, or refuses with 404.
    pub(crate) fn require_room(&self, who: &AuthenticatedCaller, name: &str) -> Result<RoomNameRow, Stop> {
        Ok(self
            .find_room(who, name)?
            .ok_or_else(|| Refusal::NoRoom { room: name.to_owned() })?)
    }

    /// Finds the room that a request names. A direct room with a generated name does not exist for outsiders, because
    /// the name says whose room it is. Admins and services are no outsiders, since they can read every room.
    /// For an assistant, only the rooms exist that it was given.
    pub(crate) fn find_room(&self, who: &AuthenticatedCaller, name: &str) -> Result<Option<RoomNameRow>, Fatal> {
        let Some(room) = self.room_named(name)?.filter(|room| who.reaches(room.room)) else {
            return Ok(None);
        };
        let is_secret = room.kind == RoomKind::Direct
            && !who.may_use_bus()
            && is_direct_name(name)
            && self.member(room.room, who.id, &who.name)?.is_none()
            && self.version()? >= OPAQUE_REFUSALS;
        let is_open_to_all = room.kind == RoomKind::Public || room.is_open();
        Ok((!is_secret && enforce::may_find_room(self, who, room.room, is_open_to_all)?).then_some(room))
    }

    /// Returns the caller's role in the room, or `None` for a non-member. Root and admins count as owners, so they pass
    /// every check.
    pub(crate) fn role(&self, who: &AuthenticatedCaller, room: RoomId) -> Result<Option<Role>, Fatal> {
        if who.is_admin() {
            return Ok(Some(Role::Owner));
        }
        let member = self.member(room, who.id, &who.name)?;
        // A user who becomes a guest keeps the stored role in their direct rooms.
        Ok(member.map(|member| if who.is_guest { Role::Member } else { member.role }))
    }

    /// Finds a room, and applies [`Self::check_room_access`].
    pub(crate) fn accessible_room(&self, who: &AuthenticatedCaller, name: &str) -> Result<RoomNameRow, Stop> {
        let found = self.require_room(who, name)?;
        self.check_room_access(who, name, &found)?;
        Ok(found)
    }

    /// Like [`Self::accessible_room`], and also returns how much of the room the caller may read.
    pub(crate) fn readable_room(&self, who: &AuthenticatedCaller, name: &str) -> Result<(RoomNameRow, History), Stop> {
        let found = self.accessible_room(who, name)?;
        Ok((found, History::of(self, who, &found)?))
    }

    /// Refuses a caller who may not read the room or write to it: a banned user, or a non-member unless the room is
    /// public.
    pub(crate) fn check_room_access(
        &self,
        who: &AuthenticatedCaller,
        name: &str,
        room: &RoomNameRow,
    ) -> Result<(), Stop> {
        if !who.reaches(room.room) {
            return Err(Refusal::NoRoom { room: name.to_owned() }.into());
        }
        bans::check(self, who, name, room)?;
        if room.kind == RoomKind::Public && who.rights.public_rooms {
            return Ok(());
        }
        if who.is_admin() {
            let is_in = !who.is_root() && self.member(room.room, who.id, &who.name)?.is_some();
            who.used_admin_access.set(who.used_admin_access.get() || !is_in);
            return Ok(());
        }
        if self.role(who, room.room)?.is_some() {
            return Ok(());
        }
        Err(Refusal::NotAMember { room: name.to_owned() }.into())
    }

    /// Returns the message that a request names, or refuses with 404.
    pub(crate) fn require_message(
        &self,
        who: &AuthenticatedCaller,
        room: &RoomNameRow,
        name: &str,
        seq: Seq,
    ) -> Result<MessageRow, Stop> {
        let history = History::of(self, who, room)?;
        let row = self.within(&history).row(at::Message { room: room.room, seq })?;
        row.ok_or_else(|| {
            let missing = Refusal::NoMessage {
                room: name.to_owned(),
                seq,
            };
            self.refuse_about_contents(who, name, room, missing)
        })
    }

    /// Returns `refusal`, which says something about the inside of a room. A caller who may not read the room gets the
    /// refusal for that instead, and so cannot tell what is in the room from what is not.
    pub(crate) fn refuse_about_contents(
        &self,
        who: &AuthenticatedCaller,
        name: &str,
        room: &RoomNameRow,
        refusal: Refusal,
    ) -> Stop {
        match self.version() {
            Ok(version) if version < OPAQUE_REFUSALS => refusal.into(),
            Ok(_) => self.check_room_access(who, name, room).err().unwrap_or(refusal.into()),
            Err(fatal) => fatal.into(),
        }
    }

    /// Returns the current state of the message that had this room name and seq at revision `rev`, or `None` if it is
    /// gone or hidden. A room that was created or undeleted later under the same name does not match.
    pub(crate) fn message_named(
        &self,
        who: &AuthenticatedCaller,
        room_name: &str,
        seq: Seq,
        rev: Revision,
    ) -> Result<Option<Message>, Fatal> {
        let found = self
            .find_room(who, room_name)?
            .filter(|room| room.created_rev.max(room.undeleted_rev.0) <= rev);
        let Some(found) = found else {
            return Ok(None);
        };
        let history = match self.version()? >= STAYS {
            true => History::of(self, who, &found)?,
            false => History::UNRESTRICTED,
        };
        let row = self.within(&history).row(at::Message { room: found.room, seq })?;
        Ok(row.map(|row| row.entity(room_name.to_owned(), seq)))
    }
}

/// The prefix of the names that the server generates for direct rooms.
pub(crate) const DIRECT_NAME_PREFIX: &str = "direct:";

/// Returns whether a room name is reserved for the direct rooms that the server creates.
pub(crate) fn is_direct_name(name: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let parts = name
        .strip_prefix(DIRECT_NAME_PREFIX)
        .map(|rest| rest.split(':').all(is_number));
    parts == Some(true)
}

/// Returns whether the caller may see the name and avatar of a room: they are in it, are invited, or may join or knock.
/// `is_shown_to_all` says whether the room shows them to other users too.
pub(crate) fn may_preview<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
    found: &RoomNameRow,
    is_shown_to_all: bool,
) -> Result<bool, Fatal> {
    let (room, user) = (found.room, who.id);
    let own = read.row(at::MatrixMember { user, room })?.map(|own| own.membership);
    if matches!(own, Some(Membership::Join | Membership::Invite)) {
        return Ok(read.require(at::MatrixRoom { room })?.deleted.is_none());
    }
    if listing::hides_its_id(found) {
        return Ok(false);
    }
    let is_welcome = who.rights.public_rooms && (found.is_open() || is_shown_to_all || takes_knocks(read, room)?)
        || !who.is_guest && may_join_restricted(read, who, found)?;
    Ok(is_welcome && split_fatal(bans::check(read, who, name, found))?.is_ok())
}

/// Returns whether the room's join rule lets users ask for an invitation.
pub(crate) fn takes_knocks<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
    let rules = state_content(read, room, JOIN_RULES)?;
    Ok(matches!(rules["join_rule"].as_str(), Some("knock" | "knock_restricted")) && read.version()? >= MATRIX_ROOMS)
}

/// Finds the user whose membership the caller wants to change. The policy hides nobody from a room at which they knock.
pub(crate) fn visible_target<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: RoomId,
    name: &str,
) -> Result<Option<ResolvedUser>, Fatal> {
    if let Some(user) = read.visible_user(who, name)? {
        return Ok(Some(user));
    }
    let Some(user) = read.active_user(name)? else {
        return Ok(None);
    };
    let is_seen = read.row(at::Knock { room, user: user.id })?.is_some() && read.role(who, room)?.is_some();
    Ok(is_seen.then_some(user))
}

/// Returns the room with the Matrix id `id`, if it exists and an upgrade of `old` has made it.
pub(crate) fn successor<V: View + ?Sized>(
    read: &Reader<'_, V>,
    old: RoomId,
    id: Option<&str>,
) -> Result<Option<RoomId>, Fatal> {
    if let Some(id) = id
        && let Some(room) = parse_room_id(id, &room_state::server_name(read)?)
        && read.has_room(room)?
        && read.row(at::Predecessor { room })?.is_some_and(|row| row.room == old)
    {
        return Ok(Some(room));
    }
    Ok(None)
}

/// The maximum number of rooms in a restricted join rule that are searched for the user.
const ALLOWING_ROOMS_MAX: usize = 100;

/// Returns whether the room's join rule is restricted to the members of other rooms, and the caller is one of them.
pub(crate) fn may_join_restricted<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<bool, Fatal> {
    if room.is_matrix.0 {
        for other in allowing_rooms(read, room.room)? {
            if read.member(other, who.id, &who.name)?.is_some() && read.has_room(other)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns the rooms whose members may join this one, by its join rule.
pub(crate) fn allowing_rooms<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<RoomId>, Fatal> {
    let rules = state_content(read, room, JOIN_RULES)?;
    if !matches!(rules["join_rule"].as_str(), Some("restricted" | "knock_restricted")) {
        return Ok(Vec::new());
    }
    let server_name = room_state::server_name(read)?;
    let allowed = rules["allow"].as_array().into_iter().flatten().take(ALLOWING_ROOMS_MAX);
    Ok(allowed
        .filter(|rule| rule["type"] == "m.room_membership")
        .filter_map(|rule| parse_room_id(rule["room_id"].as_str()?, &server_name))
        .collect())
}
