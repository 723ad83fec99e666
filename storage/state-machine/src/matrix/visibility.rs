//! History visibility. Each member has one point from which they may read: the invitation, the join, or the point since
//! which the history is shared. This may show less than the specification allows, but never more.

use serde_json::Value;

use super::ids::{Point, parse_room_id};
use super::kinds::{ENCRYPTION, JOIN_RULES};
use super::rows::MatrixRoomRow;
use super::timeline::{state_content, state_event};
use super::{content, messages};
use crate::engine::keys::at;
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::rejection::Fatal;
use crate::engine::rows::{RoomNameRow, RoomTailRow, UserRow};
use crate::engine::view::View;
use crate::entity::UserRole;
use crate::ids::{Revision, RoomId, Seq, SpaceId, UserId};

/// The maximum number of rooms in a restricted join rule that are searched for the user.
const ALLOWING_ROOMS_MAX: usize = 100;

/// Applies the `m.room.history_visibility` event at `point`. An unknown value counts as the strictest one.
pub(super) fn change(row: &mut MatrixRoomRow, point: Point, content: &Value) {
    let visibility = content["history_visibility"].as_str();
    let since = |before: Option<Point>, holds: bool| holds.then(|| before.unwrap_or(point));
    row.shared_from = since(row.shared_from, matches!(visibility, Some("shared" | "world_readable")));
    row.world_readable_from = since(row.world_readable_from, visibility == Some("world_readable"));
    row.shows_since_invitation = visibility == Some("invited");
}

/// The first message and the first revision of a room that a member may read.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Floor {
    pub(crate) seq: Seq,
    pub(crate) rev: Revision,
}

impl Floor {
    /// Returns the caller's floor. Admins and native rooms have none, and it costs them no read.
    pub(crate) fn of<V: View + ?Sized>(
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        room: &RoomNameRow,
    ) -> Result<Self, Fatal> {
        match room.is_matrix.0 && !who.is_admin() {
            true => Self::of_member(read, who.id, room.room),
            false => Ok(Self::default()),
        }
    }

    pub(crate) fn of_member<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, room: RoomId) -> Result<Self, Fatal> {
        let stay = read.row(at::MatrixMember { user, room })?.and_then(|row| row.stay);
        Ok(stay.map_or_else(Self::default, |stay| Self {
            seq: stay.first_seq,
            rev: stay.first.rev,
        }))
    }

    /// Like [`Floor::of`], where only the ids are known. It returns the first seq.
    pub(crate) fn seq_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, room: RoomId) -> Result<Seq, Fatal> {
        let seq = Self::of_member(read, user, room)?.seq;
        let is_admin = |row: UserRow| row.role.0 == UserRole::Admin;
        Ok(
            match seq > Seq(1) && read.row(at::User { user })?.is_some_and(is_admin) {
                true => Seq::default(),
                false => seq,
            },
        )
    }

    /// Returns the room's counters as if retention had removed the messages below the floor.
    pub(crate) fn apply_to(self, tail: RoomTailRow) -> RoomTailRow {
        let first_seq = tail.first_seq.max(self.seq);
        RoomTailRow { first_seq, ..tail }
    }
}

/// Returns whether some member may have a floor above this message. It reads no member.
pub(crate) fn may_hide<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, seq: Seq) -> Result<bool, Fatal> {
    let row = read.row(at::MatrixRoom { room })?.filter(|row| !row.is_native);
    Ok(match row.map(|row| row.shared_from) {
        None => false,
        Some(None) => true,
        Some(Some(point)) => seq < messages::first_seq_from(read, room, &read.tail(room)?, point)?,
    })
}

/// What keeps a room's messages from some of those who can enter it. A native room has neither.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protection {
    Encryption,
    HiddenHistory,
}

pub fn protection_of(view: &dyn View, room: RoomId) -> Result<Option<Protection>, Fatal> {
    let space = SpaceId::MAIN;
    let read = &Reader { view, space };
    if state_event(read, room, ENCRYPTION, "")?.is_some() {
        return Ok(Some(Protection::Encryption));
    }
    Ok(may_hide(read, room, read.tail(room)?.first_seq)?.then_some(Protection::HiddenHistory))
}

/// Returns whether the room's join rule is restricted to the members of other rooms, and the caller is one of them.
pub(crate) fn may_join_restricted<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<bool, Fatal> {
    let rules = match room.is_matrix.0 {
        true => state_content(read, room.room, JOIN_RULES)?,
        false => content::parse("{}"),
    };
    if !matches!(rules["join_rule"].as_str(), Some("restricted" | "knock_restricted")) {
        return Ok(false);
    }
    let server_name = super::server_name(read)?;
    for rule in rules["allow"].as_array().into_iter().flatten().take(ALLOWING_ROOMS_MAX) {
        if rule["type"] == "m.room_membership"
            && let Some(other) = rule["room_id"].as_str().and_then(|id| parse_room_id(id, &server_name))
            && read.member(other, who.id, &who.name)?.is_some()
            && read.has_room(other)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
