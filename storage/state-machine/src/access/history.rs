//! What Matrix events say about a room and its members: the history visibility, and each user's last membership.

use std::collections::BTreeMap;

use crate::access::event_ids::Point;
use crate::access::stays::Bound;
use crate::engine::prelude::*;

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
    /// The `events_default` that an archived Matrix room gets back, in two's complement.
    pub(crate) unarchived_level: Since<6, u64>,
}

impl MatrixRoomRow {
    /// Returns the row of a room without events, whose history is shared.
    pub(crate) fn new() -> Self {
        Self {
            shared_from: Some(Point::START),
            ..Self::default()
        }
    }

    /// Returns the first point that a user may read who joins now.
    pub(crate) fn start_of_stay(&self, invitation: Option<Point>, join: Point) -> Point {
        let invitation = invitation.filter(|_| self.shows_since_invitation);
        self.shared_from.or(invitation).unwrap_or(join)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Deletion {
    pub(crate) rev: Revision,
    pub(crate) at_ms: u64,
}

/// Where a room comes from, if an upgrade has created it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PredecessorRow {
    pub(crate) room: RoomId,
    /// The earlier rooms whose checks also apply to this one. There is at most one for each check.
    pub(crate) checked_as: Vec<RoomId>,
    /// Who wrote the copied events whose sender is somebody else. An erasure needs that.
    pub(crate) authors: BTreeMap<Point, UserId>,
}

/// A user's relation to a room. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Membership {
    Leave,
    Invite,
    Join,
    Ban,
    #[doc(hidden)]
    Knock,
}

impl Membership {
    /// Returns the value in a member event.
    pub fn word(self) -> &'static str {
        match self {
            Self::Leave => "leave",
            Self::Invite => "invite",
            Self::Join => "join",
            Self::Ban => "ban",
            Self::Knock => "knock",
        }
    }

    pub(crate) fn parse(word: &str) -> Option<Self> {
        let all = [Self::Leave, Self::Invite, Self::Join, Self::Ban, Self::Knock];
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
    /// Whether the user has never been told of this membership, or of the one that has ended last.
    pub(crate) is_hidden: Since<7, bool>,
    /// The revision in which a hidden membership or invitation was shown. No event records that.
    pub(crate) shown: Since<7, Option<Revision>>,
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

impl Stay {
    pub(crate) fn start(&self) -> Bound {
        Bound::new(self.first, self.first_seq)
    }
}
