//! The overview that a client shows first: the caller's rooms, each with its last message. The queried node decides the
//! order of the rooms: see [`ListActivity`].

use crate::access::stays::History;
use crate::accounts::authentication::check_has_feed;
use crate::attributes::Sketch;
use crate::chat::push::rule;
use crate::chat::receipts::first::unread_with_first;
use crate::chat::receipts::{QUICK_COUNTS_MAX, Unread};
use crate::engine::prelude::*;
use crate::engine::rows::MessageHead;
use crate::entity::{Message, Role, Room};
use crate::names;

/// A room as seen by one of its members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    pub room: Room,
    pub role: Role,
    /// The room's last seq when the member joined.
    pub joined_seq: Seq,
    pub last_message: Option<Message>,
    pub unread: Unread,
    #[doc(hidden)]
    pub is_direct: bool,
}

/// Returns the room's summary for a user. `None` if the user is not a member or has hidden the room, or if the room
/// does not exist.
pub(crate) fn summary<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    who: &AuthenticatedCaller,
) -> Result<Option<Summary>, Fatal> {
    let (Some(row), Some(member)) = (
        read.row(at::Room { room })?.filter(|_| who.reaches(room)),
        read.following_member(room, who.id, &who.name)?,
    ) else {
        return Ok(None);
    };
    let tail = read.tail(room)?;
    let history = match member.joined_seq < tail.first_seq {
        true => History::UNRESTRICTED,
        false => History::of_caller(read, who, room)?,
    };
    let last_message = match history.seqs(tail.seqs()).pop() {
        None => None,
        Some(part) => {
            let seq = Seq(part.end.0 - 1);
            let message = read.within(&history).require(at::Message { room, seq })?;
            Some(message.entity(row.name.clone(), seq))
        }
    };
    let unread = unread_with_first(read, room, &tail, &member)?;
    Ok(Some(Summary {
        is_direct: rule::is_direct(read, &row, &tail)?,
        room: read.room_entity(row, room, &history.apply_to(tail))?,
        role: member.role,
        joined_seq: member.joined_seq,
        last_message,
        unread,
    }))
}

/// Reads the summaries of these rooms, in the given order. Skips rooms that the caller is not in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetSummaries {
    pub rooms: Vec<RoomId>,
}

impl TypedQuery for GetSummaries {
    type Answer = Vec<Summary>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.rooms.len() > QUICK_COUNTS_MAX
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Summary>, Stop> {
        check_has_feed(read, who)?;
        let summaries = self.rooms.iter().map(|room| summary(read, *room, who));
        Ok(summaries.filter_map(Result::transpose).collect::<Result<_, Fatal>>()?)
    }
}

/// Reads the summary of one room, by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetSummary {
    pub room: String,
}

impl TypedQuery for GetSummary {
    type Answer = Summary;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Summary, Stop> {
        check_has_feed(read, who)?;
        let found = read.require_room(who, &self.room)?;
        let room = || self.room.clone();
        Ok(summary(read, found.room, who)?.ok_or_else(|| Refusal::NotAMember { room: room() })?)
    }
}

/// Lists all of the caller's rooms, without paging. A node uses it to decide which rooms' events go into the caller's
/// feed. All sessions of a user share that answer, so it is closed to assistants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListMemberships;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Memberships {
    pub user: UserId,
    pub rooms: Vec<RoomId>,
}

impl TypedQuery for ListMemberships {
    type Answer = Memberships;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Memberships, Stop> {
        check_has_feed(read, who)?;
        let rooms = read.listed_rooms(who.id)?;
        Ok(Memberships { user: who.id, rooms })
    }
}

/// When something last happened in a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Activity {
    pub room: RoomId,
    /// The revision of the last message, or of the room's creation if it has no messages.
    pub message: Revision,
    /// The revision of the last change that appears in feeds.
    pub change: Revision,
    #[doc(hidden)]
    pub attributes: Option<Sketch>,
}

/// Returns `None` if the room has no attributes or does not exist.
pub(crate) fn sketch<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Option<Sketch>, Fatal> {
    let attributes = read.row(at::Room { room })?.and_then(|row| row.attributes);
    Ok(attributes.map(|text| Sketch::of(room, &text)))
}

fn last_message_rev<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
) -> Result<Revision, Fatal> {
    if tail.is_empty() {
        let name = &read.room(room)?.name;
        return Ok(read.require(at::RoomName { name })?.created_rev);
    }
    let (mut created, seq) = (tail.rev, tail.last_seq);
    read.view
        .look(&at::Message { room, seq }.encode(read.space), &mut |row| {
            created = MessageHead::decode(row)?.created_rev;
            Ok(())
        })?;
    Ok(created)
}

/// Returns [`Activity::message`] of a room that has come back in the revision `rev`, and `None` for any other.
pub(crate) fn of_undeleted<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    rev: Revision,
) -> Result<Option<Revision>, Fatal> {
    let Some(row) = read.row(at::Room { room })? else {
        return Ok(None);
    };
    let has_come_back = read.require(at::RoomName { name: &row.name })?.undeleted_rev.0 == rev;
    has_come_back
        .then(|| last_message_rev(read, room, &read.tail(room)?))
        .transpose()
}

/// Lists the activity of all rooms, ordered by id. Root only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListActivity {
    pub after: Option<RoomId>,
    pub limit: usize,
}

impl TypedQuery for ListActivity {
    type Answer = Vec<Activity>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Activity>, Stop> {
        PrivilegedAction::KeepPlace.only_if(who.is_root())?;
        let range = KeyGroup::all::<at::RoomTail>().range(read.space);
        let from = match self.after {
            Some(RoomId(last)) => at::RoomTail { room: RoomId(last + 1) }.encode(read.space),
            None => range.start,
        };
        let tails = read.view.scan(&from, &range.end, false, self.limit)?;
        let active = tails.iter().map(|(key, value)| {
            let (at::RoomTail { room }, tail) = (RowKey::decode(key)?, RoomTailRow::from_bytes(value)?);
            Ok(Activity {
                room,
                message: last_message_rev(read, room, &tail)?,
                change: tail.rev.max(tail.feed_rev.0),
                attributes: sketch(read, room)?,
            })
        });
        Ok(active.collect::<Result<_, Fatal>>()?)
    }
}
