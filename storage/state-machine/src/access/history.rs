//! History visibility. Each member has one point from which they may read: the invitation, the join, or the point since
//! which the history is shared. This may show less than the specification allows, but never more.

use crate::access::event_ids::Point;
use crate::engine::prelude::*;
use crate::entity::UserRole;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct MatrixRoomRow {
    pub(crate) is_native: bool,
    /// The revisions of the last `Timeline` row, state event, receipt and change of a member's keys.
    pub(crate) event_rev: Revision,
    pub(crate) state_rev: Revision,
    pub(crate) receipt_rev: Revision,
    pub(crate) keys_rev: Revision,
    pub(crate) invited: u64,
    /// The size of the current state, without the members.
    pub(crate) state_bytes: u64,
    /// The point since which new members may read the history. `None` if they may not.
    pub(crate) shared_from: Option<Point>,
    /// The point since which non-members may read the history. `None` if they may not.
    pub(crate) world_readable_from: Option<Point>,
    /// Whether a new member may read what was sent since their invitation.
    pub(crate) shows_since_invitation: bool,
    /// Retention has removed the events before this point, except the state.
    pub(crate) trimmed_to: Point,
    pub(crate) deleted: Option<Deletion>,
    /// When the history of a room that has come back was last extended. Clients that have read it earlier lack events.
    pub(crate) backfilled: Since<6, Option<Revision>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Deletion {
    pub(crate) rev: Revision,
    pub(crate) at_ms: u64,
}

/// A user's relation to a room. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Membership {
    Leave,
    Invite,
    Join,
    Ban,
}

impl Membership {
    /// Returns the value in a member event.
    pub fn word(self) -> &'static str {
        match self {
            Self::Leave => "leave",
            Self::Invite => "invite",
            Self::Join => "join",
            Self::Ban => "ban",
        }
    }

    pub(crate) fn parse(word: &str) -> Option<Self> {
        let all = [Self::Leave, Self::Invite, Self::Join, Self::Ban];
        all.into_iter().find(|membership| membership.word() == word)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MatrixMemberRow {
    pub(crate) membership: Membership,
    /// The user's current member event.
    pub(crate) event: Point,
    /// The user's last time as a member.
    pub(crate) stay: Option<Stay>,
    /// The event that last ended a membership or an invitation.
    pub(crate) departed: Option<Point>,
    pub(crate) is_forgotten: bool,
    /// Whether this is a native direct room.
    pub(crate) is_direct: bool,
    /// The revision in which the membership or invitation last came back with its room. No event records that.
    pub(crate) returned: Since<6, Option<Revision>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Stay {
    pub(crate) joined: Point,
    pub(crate) left: Option<Point>,
    /// The first event that the user may read, and the first message.
    pub(crate) first: Point,
    pub(crate) first_seq: Seq,
    /// The original join, if `joined` is the return of a deleted user.
    pub(crate) began: Since<6, Option<Point>>,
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
