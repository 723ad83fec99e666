//! Decides which part of a room the caller may read.
//!
//! | caller | Matrix room | native room |
//! |---|---|---|
//! | member | their stays | all, or their stays if the room hides its history |
//! | former member | the same, until they forget the room | nothing |
//! | other user | since the room is `world_readable` | all, if it is `public` |

use std::cell::{Cell, RefCell};
use std::cmp::Reverse;
use std::ops::Range;

use serde_json::json;

use super::invitations::RoleSince;
use super::memberships::MembershipSince;
use super::{Event, Snapshot};
use crate::access::content::ContentReader;
use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::{AVATAR, CANONICAL_ALIAS, CREATE, ENCRYPTION, JOIN_RULES, MEMBER, NAME, TOPIC};
use crate::access::history::{MatrixMemberRow, MatrixRoomRow, Membership};
use crate::access::room_state::{parse, state_event};
use crate::access::rooms::takes_knocks;
use crate::access::stays::History;
use crate::access::{bans, listing};
use crate::accounts::blocks;
use crate::chat::history::visibility::of_outsider;
use crate::chat::invitations;
use crate::engine::prelude::*;
use crate::entity::Role;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::timeline::referrers::List;
use crate::matrix::{NativeRoom, directory, messages};

/// A room, as far as the caller may read it.
pub struct RoomView<'a> {
    pub(super) snapshot: &'a Snapshot<'a>,
    pub id: RoomId,
    /// From the first event that the caller may read to the last. Most events between two stays are hidden.
    pub visible: Range<Point>,
    pub(super) history: History,
    pub(super) row: MatrixRoomRow,
    pub(super) tail: RoomTailRow,
    /// The caller's roles that have been read so far, the newest first.
    pub(super) roles: RefCell<Vec<RoleSince>>,
    /// The same for the caller's memberships.
    pub(super) memberships: RefCell<Vec<MembershipSince>>,
    /// The number of events that have been read to sum up threads and references.
    pub(super) checked_replies: Cell<usize>,
    /// Whether each list of referrers has entries, once that has been read.
    pub(super) has_referrers: [Cell<Option<bool>>; List::Others as usize + 1],
    /// The few new events that a sync has just read, the newest first. Its count needs them again.
    pub(super) latest: Cell<Vec<Event>>,
    /// The point from which `latest` is known to lack no event.
    pub(super) latest_from: Cell<Option<Point>>,
    /// How far the caller has read the events outside threads, once that is known.
    pub(super) main_read: Cell<Option<Point>>,
    /// The caller's membership in `/v1`, once that has been read.
    pub(super) native_member: Cell<Option<((), Option<MemberRow>)>>,
    /// Whether the caller may not learn of a Matrix room's bans, once that is known.
    pub(super) hides_bans: Cell<Option<((), bool)>>,
}

/// The caller's relation to a room. The deletion of a room counts as a leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct OwnMembership {
    pub membership: Membership,
    /// The caller's current member event.
    pub event: Point,
    /// The caller's last join, or the return of their membership.
    pub joined: Option<Point>,
    /// The last join that was not a return after a deletion.
    #[doc(hidden)]
    pub member_since: Option<Point>,
    /// The last return of the caller's membership or invitation with its room. It has no event.
    #[doc(hidden)]
    pub returned: Option<Point>,
    /// The point from which a membership or an invitation that was hidden from the caller is shown. It has no event.
    #[doc(hidden)]
    pub shown: Option<Point>,
    /// The event that last ended the caller's membership or invitation. A ban of an outsider is no such event.
    pub departed: Option<Point>,
    pub is_forgotten: bool,
    /// Whether this is a native direct room.
    pub is_direct: bool,
}

impl OwnMembership {
    /// Returns whether the caller is invited or has knocked, and so sees only a part of the room's state.
    #[doc(hidden)]
    pub fn is_waiting(&self) -> bool {
        matches!(self.membership, Membership::Invite | Membership::Knock)
    }
}

impl Snapshot<'_> {
    /// In place of a membership or an invitation that is hidden from the caller, returns what they had before.
    pub fn membership(&self, room: RoomId) -> Result<Option<OwnMembership>, Fatal> {
        let Some(row) = self.member_row(room)? else {
            return Ok(None);
        };
        let is_present = matches!(row.membership, Membership::Join | Membership::Invite);
        let missing = || Fatal::Corrupt(format!("room {room} has a Matrix member, but no Matrix row"));
        let of_room = self.room_row(room)?.ok_or_else(missing)?;
        let (membership, event) = match of_room.deleted {
            Some(deletion) if is_present => (Membership::Leave, Point::first_event(deletion.rev)),
            _ => (row.membership, row.event),
        };
        let is_invited = membership == Membership::Invite;
        if row.is_hidden.0 || (is_invited && invitations::is_hidden(&self.read, room, self.who.id)?) {
            return self.earlier_departure(room, &row);
        }
        let stay = row.stay.filter(|_| !row.is_forgotten);
        let returned = row.returned.0.max(of_room.backfilled.0);
        let [returned, shown] = [returned, row.shown.0].map(|rev| rev.filter(|_| is_present).map(Point::before));
        Ok(Some(OwnMembership {
            membership,
            event,
            departed: if membership == row.membership {
                row.departed
            } else {
                Some(event)
            },
            joined: stay.and_then(|stay| returned.max(shown).max(Some(stay.joined))),
            returned: returned.max(shown.filter(|_| is_invited)),
            shown,
            member_since: stay.map(|stay| stay.began.0.unwrap_or(stay.joined)),
            is_forgotten: row.is_forgotten,
            is_direct: row.is_direct,
        }))
    }

    /// Returns the caller's last departure from the room. A client that has missed it still shows the room.
    fn earlier_departure(&self, room: RoomId, row: &MatrixMemberRow) -> Result<Option<OwnMembership>, Fatal> {
        let Some(point) = row.departed else { return Ok(None) };
        // Pruning may have removed the event.
        let stored = self.read.unrestricted().row(at::Timeline { room, point })?;
        Ok(stored.map(|_| OwnMembership {
            membership: Membership::Leave,
            event: point,
            departed: Some(point),
            joined: None,
            returned: None,
            shown: None,
            member_since: None,
            is_forgotten: true,
            is_direct: false,
        }))
    }

    /// Returns the caller's invitation to the room and its member event, unless it is hidden.
    #[doc(hidden)]
    pub fn invitation(&self, room: RoomId) -> Result<Option<(OwnMembership, Event)>, Fatal> {
        let own = self
            .membership(room)?
            .filter(|own| own.membership == Membership::Invite);
        own.map(|own| Ok((own, self.own_member_event(room, &own)?))).transpose()
    }

    /// Returns the caller's current member event, which the caller may always read.
    pub fn own_member_event(&self, room: RoomId, own: &OwnMembership) -> Result<Event, Fatal> {
        let Some(deletion) = self.read.require(at::MatrixRoom { room })?.deleted else {
            let mut row = self
                .read
                .unrestricted()
                .require(at::Timeline { room, point: own.event })?;
            let second_inviter = self.second_inviter(room, own, row.sender)?;
            row.sender = second_inviter.unwrap_or(row.sender);
            // Anybody can ban anybody from a room, so the reason would be a way around a block.
            let is_removal = matches!(own.membership, Membership::Leave | Membership::Ban);
            let hides_reason = is_removal && blocks::is_blocked(&self.read, row.sender, self.who.id)?;
            let mut event = self.inline_event(room, own.event, row)?;
            if hides_reason || second_inviter.is_some() {
                event.content = json!({ "membership": own.membership.word() }).to_string();
            }
            return Ok(event);
        };
        let content = json!({ "membership": own.membership.word(), "reason": "The room was deleted" });
        let mut event = self.new_event(EventId::new(room, own.event), self.who.id, deletion.at_ms, MEMBER)?;
        (event.state_key, event.content) = (Some(event.sender.clone()), content.to_string());
        Ok(event)
    }

    /// Returns who has also invited the caller, if the caller ignores the sender of the invitation's event.
    fn second_inviter(&self, room: RoomId, own: &OwnMembership, sender: UserId) -> Result<Option<UserId>, Fatal> {
        let (read, user) = (&self.read, self.who.id);
        if own.membership != Membership::Invite || own.shown.is_none() || blocks::may_show_rooms(read, sender, user)? {
            return Ok(None);
        }
        let invitation = read.row(at::Invitation { room, user })?;
        invitation.map_or(Ok(None), |row| row.shown_inviter(read, user))
    }

    /// Returns the state that tells an invited or knocking caller about the room, and nothing for other callers.
    pub fn invite_state(&self, room: RoomId, own: &OwnMembership) -> Result<Vec<Event>, Fatal> {
        if !own.is_waiting() {
            return Ok(Vec::new());
        }
        let invitation = self.own_member_event(room, own)?;
        let inviter = invitation.sender_number.to_string();
        let kinds = [CREATE, NAME, AVATAR, TOPIC, JOIN_RULES, CANONICAL_ALIAS, ENCRYPTION].map(|kind| (kind, ""));
        // Nobody has agreed to a knock, so it shows no later changes of a room that has closed.
        let sees_changes = own.membership == Membership::Invite || takes_knocks(&self.read, room)?;
        let mut events = Vec::new();
        for (kind, key) in kinds.into_iter().chain([(MEMBER, inviter.as_str())]) {
            let mut next = state_event(&self.read, room, kind, key)?.filter(|(point, _)| *point != own.event);
            while let Some((point, row)) = next.take() {
                // The inviter may have been banned since.
                let is_ban = kind == MEMBER && parse(row.inline_content())["membership"] == Membership::Ban.word();
                let is_private = is_ban && bans::are_private(&self.read, true)?;
                if (sees_changes || point < own.event) && !is_private {
                    events.push(self.inline_event(room, point, row)?);
                } else if let Some(point) = row.previous {
                    next = Some((point, self.read.unrestricted().require(at::Timeline { room, point })?));
                }
            }
        }
        events.push(invitation);
        Ok(events)
    }

    /// Returns the room, or refuses if the caller may read nothing of it.
    pub fn room(&self, room: RoomId) -> Result<RoomView<'_>, Stop> {
        Ok(self.find_room(room)?.ok_or(MatrixRefusal::NotInRoom)?)
    }

    /// Like [`Self::room`], but only for a member.
    pub fn joined_room(&self, room: RoomId) -> Result<RoomView<'_>, Stop> {
        NativeRoom::joined(&self.read, &self.who, room)?;
        self.room(room)
    }

    /// Returns the room, or `None` if the caller may read nothing of it.
    pub fn find_room(&self, id: RoomId) -> Result<Option<RoomView<'_>>, Fatal> {
        let (read, who) = (&self.read, &self.who);
        let row = self.room_row(id)?;
        let Some(row) = row.filter(|row| row.deleted.is_none() && !who.is_root()) else {
            return Ok(None);
        };
        let stay = self.member_row(id)?.and_then(|own| own.stay);
        let history = match stay {
            Some(stay) if stay.left.is_none() => {
                Some(History::stored(read, who.id, id)?.unwrap_or_else(|| History::since(stay)))
            }
            _ => match split_fatal(NativeRoom::find(read, id))? {
                Ok(NativeRoom { found, .. }) if listing::hides_its_id(&found) => None,
                Ok(NativeRoom { name, found }) => of_outsider(read, who, &name, &found)?,
                Err(_) => None,
            },
        };
        history.map(|history| RoomView::new(self, id, history, row)).transpose()
    }

    /// Returns the rooms that the caller is in or is invited to, the most recently changed first. Each has a revision
    /// that is not before its last event, and that does not decrease.
    pub fn rooms_by_recency(&self) -> Result<Vec<(Revision, RoomId)>, Fatal> {
        let mut rooms = Vec::new();
        for (room, own) in self.member_rows()? {
            rooms.extend(self.listing(room, &own)?.map(|listed| (listed.rev, room)));
        }
        rooms.sort_unstable_by_key(|room| Reverse(*room));
        Ok(rooms)
    }
}

impl<'a> RoomView<'a> {
    pub(super) fn new(
        snapshot: &'a Snapshot<'a>,
        id: RoomId,
        history: History,
        row: MatrixRoomRow,
    ) -> Result<Self, Fatal> {
        let (tail, now) = (snapshot.read.tail(id)?, Point::after(snapshot.position.revision));
        let visible = history
            .points(Point::START..now)
            .reduce(|first, last| first.start..last.end);
        Ok(Self {
            snapshot,
            id,
            visible: visible.unwrap_or(now..now),
            history,
            row,
            tail,
            roles: RefCell::default(),
            memberships: RefCell::default(),
            checked_replies: Cell::default(),
            has_referrers: Default::default(),
            latest: Cell::default(),
            latest_from: Cell::default(),
            main_read: Cell::default(),
            native_member: Cell::default(),
            hides_bans: Cell::default(),
        })
    }

    pub(super) fn content(&self) -> ContentReader<'_, dyn View + 'a> {
        self.snapshot.read.within(&self.history)
    }

    /// Returns whether the point is in one of the caller's stays.
    #[doc(hidden)]
    pub fn is_in_stay(&self, point: Point) -> bool {
        self.history.has_point(point)
    }

    #[doc(hidden)]
    pub fn is_world_readable(&self) -> bool {
        self.row.world_readable_from.is_some()
    }

    /// Returns the numbers of joined and of invited users. In a native room, only present moderators get the second.
    pub fn member_counts(&self) -> Result<(u64, u64), Fatal> {
        let Snapshot { read, who, .. } = self.snapshot;
        let is_plain = || Ok::<_, Fatal>(read.role(who, self.id)?.is_none_or(|role| role == Role::Member));
        let is_hidden = self.row.invited == 0 || (self.row.is_native && is_plain()?);
        Ok((self.tail.members, if is_hidden { 0 } else { self.row.invited }))
    }

    /// Returns the point of a message's event, or `None` if the caller may not read the message.
    pub fn point_of(&self, seq: Seq) -> Result<Option<Point>, Fatal> {
        let point = messages::point_of(&self.snapshot.read, self.id, seq)?;
        Ok(point.filter(|_| self.history.has_message(seq)))
    }

    pub fn last_message(&self) -> Result<Option<Point>, Fatal> {
        let last = self.history.seqs(self.tail.seqs()).pop();
        last.map_or(Ok(None), |part| self.point_of(Seq(part.end.0 - 1)))
    }

    /// Returns the room's name in `/v1`.
    pub fn native_name(&self) -> Result<String, Fatal> {
        Ok(self.snapshot.read.room(self.id)?.name)
    }

    /// Returns the part of each alias between `#` and the server name.
    pub fn aliases(&self) -> Result<Vec<String>, Fatal> {
        directory::aliases_of(&self.snapshot.read, self.id)
    }
}
