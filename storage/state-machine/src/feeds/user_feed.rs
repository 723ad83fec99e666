//! The user feed: the events of all of a user's rooms, and the user's private events, in one order. Events carry the
//! contents of the queried state, so a late event never overwrites newer data in a client.
//!
//! A node runs one query for all of its connected readers ([`FollowJournal`]). A reader that is behind catches up with
//! its own queries. It reads the journal, which lists the changes of all users ([`GetFeed`]), or the revisions that its
//! node has selected ([`GetFeedAt`]). If the journal is too long, it reads only those of its rooms that have changed
//! ([`GetFeedByRooms`]). All lead to the same result.

mod by_rooms;
mod departures;
mod floors;
mod recounts;
mod selected;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use self::by_rooms::GetFeedByRooms;
pub use self::departures::{Departure, WithDepartures};
pub use self::floors::Floors;
use self::recounts::Recounts;
pub use self::selected::{GetFeedAt, may_concern};
use crate::accounts::authentication::check_has_feed;
use crate::attributes::Sketch;
use crate::chat::messages::buttons::presses::{self, Press};
use crate::chat::receipts::first::unread_with_first;
use crate::chat::receipts::{MemberReceipts, QUICK_COUNTS_MAX, RECEIPT_BROADCAST_MEMBERS_MAX, ReadState, Unread};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::rows::SystemRow;
use crate::entity::{Message, User};
use crate::feeds::overview::{Summary, summary};
use crate::feeds::stream::{RoomChangeBody, feed_event_at};
use crate::ids::Position;

/// The maximum number of journal changes that one query reads.
const CHANGES_MAX: usize = 4096;
/// [`TryFollowJournal`] gives up at this number of changes.
const QUICK_CHANGES_MAX: usize = 256;
/// The maximum number of events in a page. A page also ends with the event that brings its size to `BYTES_MAX`.
const EVENTS_MAX: usize = 256;
const BYTES_MAX: usize = 256 << 10;

/// The users for whom a query builds feed events.
pub trait Audience: Sync {
    /// Returns whether any of the users follows the room.
    fn has_room(&self, room: RoomId) -> bool;
    /// Returns whether this user is in the audience.
    fn has_user(&self, user: UserId) -> bool;
    /// Returns the users who follow the room.
    fn in_room(&self, room: RoomId) -> Vec<UserId>;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeedEvent {
    /// The position from which a client resumes after this event.
    pub position: Position,
    pub to: Recipients,
    pub body: FeedEventBody,
}

/// The recipients of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recipients {
    Members(RoomId),
    User(UserId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FeedEventBody {
    /// An event of a room, the same as in the room's own stream.
    Room {
        room: String,
        change: RoomChangeBody,
    },
    /// The user has joined a room.
    Joined {
        user: String,
        summary: Box<Summary>,
    },
    /// A member's delivery or read receipt has advanced.
    Receipt {
        room: String,
        reading: MemberReceipts,
    },
    /// The user's unread counts in a room.
    Unread {
        room: String,
        unread: Unread,
    },
    /// The user's own profile has changed, or that of somebody who shares a room with the user.
    Profile(Arc<User>),
    /// Any profile may have changed, because the reader was away for too long to list them.
    AllProfiles,
    Own(PrivateEvent),
    /// A button of the user's message was pressed.
    #[doc(hidden)]
    Press(Box<Press>),
}

/// One item of a journal change, with the feed events that it produces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalStep {
    pub rev: Revision,
    pub touched: Touched,
    pub news: Vec<FeedEvent>,
    /// If a deleted room comes back here, the revision of its last message.
    #[doc(hidden)]
    pub last_message: Option<Revision>,
    /// For [`Touched::Room`], the room's present attributes.
    #[doc(hidden)]
    pub attributes: Option<Sketch>,
}

/// Reads the feed events after a position for all of a node's readers. The answer is `None` if the journal does not
/// reach back that far. Root only.
pub struct FollowJournal<'a> {
    pub after: Position,
    pub audience: &'a dyn Audience,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalSteps {
    pub steps: Vec<JournalStep>,
    /// The users who leave a room in `steps`, or in later changes that this query has read. The node needs this list
    /// because events carry a room's current contents. Without it, a user could be sent contents from after they left.
    pub leaving: Vec<(RoomId, UserId)>,
    /// The members who must not get some of the changes of messages in `steps`.
    pub floors: Floors,
    pub next: Position,
    /// Whether more changes follow `next`.
    pub more: bool,
}

impl TypedQuery for FollowJournal<'_> {
    type Answer = Option<JournalSteps>;

    fn is_for_apps() -> bool {
        true
    }

    /// One change can make the query count the unread messages of each user in the audience.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<Option<JournalSteps>, Stop> {
        self.read(context, false)
    }
}

/// Like [`FollowJournal`], but the answer is also `None` if it would take long. So it can run on a thread that must not
/// block.
#[non_exhaustive]
pub struct TryFollowJournal<'a>(FollowJournal<'a>);

impl<'a> From<FollowJournal<'a>> for TryFollowJournal<'a> {
    fn from(question: FollowJournal<'a>) -> Self {
        Self(question)
    }
}

impl TypedQuery for TryFollowJournal<'_> {
    type Answer = Option<JournalSteps>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<Option<JournalSteps>, Stop> {
        self.0.read(context, true)
    }
}

impl FollowJournal<'_> {
    fn read(&self, context: &QueryContext<'_>, must_be_quick: bool) -> Result<Option<JournalSteps>, Stop> {
        let QueryContext { read, who, system } = context;
        PrivilegedAction::KeepPlace.only_if(who.is_root())?;
        // Do not end the page in the middle of a batch of messages, because the node shares these events among all of
        // its readers.
        let page = ReadRange {
            after: self.after,
            through: system.revision,
            caller: None,
            must_be_quick,
            only: None,
        };
        Ok(steps(read, system, page, self.audience)?)
    }
}

/// Reads the caller's feed after a position, from the journal. `rooms` holds the sorted ids of the caller's rooms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetFeed<'a> {
    /// The user that `rooms` belongs to. It is compared with the caller, because another user may have taken the name
    /// since.
    pub user: UserId,
    pub after: Position,
    /// The revision at which `rooms` was read.
    pub through: Revision,
    pub rooms: &'a [RoomId],
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeedPage {
    pub news: Vec<FeedEvent>,
    pub next: Position,
    pub more: bool,
}

struct SingleUser<'a> {
    user: UserId,
    rooms: &'a [RoomId],
}

impl Audience for SingleUser<'_> {
    fn has_room(&self, room: RoomId) -> bool {
        self.rooms.binary_search(&room).is_ok()
    }

    fn has_user(&self, user: UserId) -> bool {
        self.user == user
    }

    fn in_room(&self, room: RoomId) -> Vec<UserId> {
        self.has_room(room).then_some(self.user).into_iter().collect()
    }
}

impl TypedQuery for GetFeed<'_> {
    type Answer = FeedPage;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.through.0.saturating_sub(self.after.revision.0) > QUICK_COUNTS_MAX as u64
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<FeedPage, Stop> {
        self.read(context, None)
    }
}

impl GetFeed<'_> {
    fn read(&self, context: &QueryContext<'_>, only: Option<&[Revision]>) -> Result<FeedPage, Stop> {
        let QueryContext { read, who, system } = context;
        let Self { after, through, .. } = *self;
        if let Some(nothing) = check(read, system, who, self.user, after)? {
            return Ok(nothing);
        }
        let single_user = SingleUser {
            user: who.id,
            rooms: self.rooms,
        };
        let page = ReadRange {
            after,
            through,
            caller: Some(who),
            must_be_quick: false,
            only,
        };
        let found = steps(read, system, page, &single_user)?;
        let found = found.ok_or(Refusal::PositionGone { position: after })?;
        let (next, more) = (found.next, found.more);
        Ok(FeedPage {
            news: events_of_caller(read, who, found)?,
            next,
            more,
        })
    }
}

/// Refuses a caller without a feed, and a position from another epoch. Returns an empty page if the position is ahead
/// of this state.
fn check<V: View + ?Sized>(
    read: &Reader<'_, V>,
    system: &SystemRow,
    who: &AuthenticatedCaller,
    user: UserId,
    after: Position,
) -> Result<Option<FeedPage>, Stop> {
    check_has_feed(read, who)?;
    if who.id != user {
        return Err(Refusal::NoSession.into());
    }
    if (after.epoch, after.space) != (system.epoch, read.space) {
        return Err(Refusal::OtherEpoch { position: after }.into());
    }
    Ok((after.revision > system.revision).then_some(FeedPage {
        news: Vec::new(),
        next: after,
        more: false,
    }))
}

/// Returns the events of a page that was read for the caller alone. Drops those of rooms that the caller has left, and those
/// that show a hidden message. Also drops a room's events from before the caller joined, because the event for the join
/// already carries a summary of the room.
fn events_of_caller<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    JournalSteps { steps, floors, .. }: JournalSteps,
) -> Result<Vec<FeedEvent>, Fatal> {
    let events = steps.into_iter().flat_map(|step| step.news);
    let is_shown = |event: &FeedEvent| who.is_admin() || !floors.hides(event.changed_message(), who.id);
    let mut events: Vec<FeedEvent> = events.filter(is_shown).collect();
    let mut joined: BTreeMap<RoomId, Option<Revision>> = BTreeMap::new();
    for one in &events {
        if let Recipients::Members(room) = one.to
            && !joined.contains_key(&room)
        {
            let member = read.following_member(room, who.id, &who.name)?;
            joined.insert(room, member.map(|member| member.joined_rev.0));
        }
    }
    events.retain(|one| match (one.to, &one.body) {
        (Recipients::Members(room), FeedEventBody::Room { .. } | FeedEventBody::Receipt { .. }) => {
            joined[&room].is_some_and(|joined| one.position.revision > joined)
        }
        _ => true,
    });
    Ok(events)
}

/// The range of the journal that a query reads.
struct ReadRange<'a> {
    after: Position,
    through: Revision,
    /// The only reader, if the page is not shared. The page may then end in the middle of a batch of messages.
    caller: Option<&'a AuthenticatedCaller>,
    /// Whether to give up if the changes need much work.
    must_be_quick: bool,
    /// The only revisions in the range that need to be read, if they are known.
    only: Option<&'a [Revision]>,
}

fn steps<V: View + ?Sized>(
    read: &Reader<'_, V>,
    system: &SystemRow,
    page: ReadRange<'_>,
    audience: &dyn Audience,
) -> Result<Option<JournalSteps>, Fatal> {
    let ReadRange {
        after,
        through,
        caller,
        must_be_quick,
        only,
    } = page;
    // A position's index counts events, not journal items: a batch is one journal item but many events.
    let (from, seen) = match after.index {
        Position::WHOLE => (after, 0),
        seen => {
            let before = Revision(after.revision.0.saturating_sub(1));
            (Position::after(after.epoch, after.space, before), seen)
        }
    };
    let limit = if must_be_quick { QUICK_CHANGES_MAX } else { CHANGES_MAX };
    let changes = match only {
        None => journal::after(read.view, read.space, from, limit)?,
        Some(revisions) => journal::select(read.view, read.space, from, revisions)?,
    };
    let Some(changes) = changes else {
        return Ok(None);
    };
    let touched = changes.iter().flat_map(|change| &change.touched);
    if must_be_quick && (changes.len() >= limit || recounts::may_take_long(touched.clone(), audience)) {
        return Ok(None);
    }
    let leaving: Vec<(RoomId, UserId)> = touched
        .filter_map(|touched| match *touched {
            Touched::Left { room, user } => Some((room, user)),
            _ => None,
        })
        .collect();
    let now = Position::after(system.epoch, read.space, system.revision);
    let is_cut = only.is_none() && changes.len() >= CHANGES_MAX;
    let mut teller = FeedBuilder {
        read,
        names: BTreeMap::new(),
        joined: BTreeSet::new(),
        caller,
        joined_revs: BTreeMap::new(),
        event_count: 0,
        bytes: 0,
        stopped: None,
    };
    let recounts = Recounts::plan(read, &changes, through, audience)?;
    let (mut steps, mut next) = (Vec::new(), after);
    let finish = |steps: Vec<JournalStep>, next, more| {
        let floors = Floors::read(read, &steps, audience, must_be_quick)?;
        Ok(floors.map(|floors| JournalSteps {
            steps,
            leaving,
            floors,
            next,
            more,
        }))
    };
    for change in changes {
        let rev = change.rev;
        if rev > through {
            break;
        }
        if teller.is_full() {
            return finish(steps, next, true);
        }
        let seen = if rev == after.revision { seen } else { 0 };
        let all: u32 = change.touched.iter().map(index_count).sum();
        let mut first = 0;
        for (item, touched) in change.touched.into_iter().enumerate() {
            let end = first + index_count(&touched);
            if end > seen {
                let position_of = |index: u32| Position {
                    revision: rev,
                    index: if index == all { Position::WHOLE } else { index },
                    ..now
                };
                let (skip, recounted) = (seen.saturating_sub(first), recounts.recipients((rev, item)));
                let events = match recounts.is_superseded((rev, item)) {
                    true => Vec::new(),
                    false => teller.build(rev, touched, skip, audience, recounted, |unit| {
                        position_of(first + unit)
                    })?,
                };
                steps.push(JournalStep {
                    rev,
                    touched,
                    news: events,
                    last_message: match touched {
                        Touched::Room { room } => super::overview::of_undeleted(read, room, rev)?,
                        _ => None,
                    },
                    attributes: match touched {
                        Touched::Room { room } if caller.is_none() => super::overview::sketch(read, room)?,
                        _ => None,
                    },
                });
                if let Some(next) = teller.stopped {
                    return finish(steps, next, true);
                }
            }
            first = end;
        }
        next = Position { revision: rev, ..now };
    }
    let more = is_cut && next.revision < through;
    if !more {
        // All changes up to `through` have been read, so the next page starts after it.
        next = Position {
            revision: through,
            ..now
        };
    }
    finish(steps, next, more)
}

/// Returns how many values of a position's `index` a journal item uses. For example, a batch uses one per message.
pub(crate) fn index_count(touched: &Touched) -> u32 {
    match touched {
        Touched::Messages { first, last, .. } => u32::try_from(last.0 - first.0 + 1).expect("a batch is bounded"),
        // A read receipt produces two events: one for the room's members, and one with the user's own unread counts.
        Touched::Receipt { .. } => 2,
        _ => 1,
    }
}

impl FeedEvent {
    /// Returns the room and the seq of the message that this event changes, if there is one.
    pub fn changed_message(&self) -> Option<(RoomId, Seq)> {
        match (self.to, &self.body) {
            (Recipients::Members(room), FeedEventBody::Room { change, .. }) => Some((room, change.changed_seq()?)),
            _ => None,
        }
    }

    fn of_room(position: Position, room: RoomId, name: String, change: RoomChangeBody) -> Self {
        Self {
            position,
            to: Recipients::Members(room),
            body: FeedEventBody::Room { room: name, change },
        }
    }

    /// Builds the event for a user who has joined a room. `None` if the user is not a member any more.
    fn for_join<V: View + ?Sized>(
        read: &Reader<'_, V>,
        position: Position,
        room: RoomId,
        user: UserId,
    ) -> Result<Option<Self>, Fatal> {
        let Some(row) = read.row(at::User { user })? else {
            return Ok(None);
        };
        let member = AuthenticatedCaller::new(user, row.name.clone());
        let summary = summary(read, room, &member)?;
        Ok(summary.map(|summary| Self {
            position,
            to: Recipients::User(user),
            body: FeedEventBody::Joined {
                user: row.name,
                summary: Box::new(summary),
            },
        }))
    }

    /// Returns the approximate size in memory.
    fn bytes(&self) -> usize {
        let of_message = |message: &Message| {
            message.text.as_ref().map_or(0, String::len)
                + message.attributes.as_ref().map_or(0, String::len)
                + message.node_data.0.as_ref().map_or(0, String::len)
                + message.files.0.len()
                + message.buttons.0.len()
        };
        match &self.body {
            FeedEventBody::Room { change, .. } => match change {
                RoomChangeBody::Message(message)
                | RoomChangeBody::Edited(message)
                | RoomChangeBody::Redacted(message) => of_message(message),
                RoomChangeBody::Room(_) | RoomChangeBody::Event(_) => 0,
            },
            FeedEventBody::Joined { summary, .. } => summary.last_message.as_ref().map_or(0, of_message),
            FeedEventBody::Profile(user) => user.attributes.as_ref().map_or(0, String::len),
            FeedEventBody::Own(_)
            | FeedEventBody::Press(_)
            | FeedEventBody::Receipt { .. }
            | FeedEventBody::Unread { .. }
            | FeedEventBody::AllProfiles => 0,
        }
    }
}

/// The current state of a user's membership in a room.
struct Membership {
    room: String,
    user: String,
    tail: RoomTailRow,
    row: MemberRow,
}

impl Membership {
    /// Reads the membership. `None` if the user is not a member, or the room was deleted.
    fn of<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<Option<Self>, Fatal> {
        let (Some(room_row), Some(user_row)) = (read.row(at::Room { room })?, read.row(at::User { user })?) else {
            return Ok(None);
        };
        let Some(row) = read.member(room, user, &user_row.name)? else {
            return Ok(None);
        };
        Ok(Some(Self {
            room: room_row.name,
            user: user_row.name,
            tail: read.tail(room)?,
            row,
        }))
    }

    fn receipt(&self, position: Position, room: RoomId) -> FeedEvent {
        FeedEvent {
            position,
            to: Recipients::Members(room),
            body: FeedEventBody::Receipt {
                room: self.room.clone(),
                reading: MemberReceipts::of(self.user.clone(), &self.tail, &self.row),
            },
        }
    }

    fn unread<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        position: Position,
        room: RoomId,
    ) -> Result<FeedEvent, Fatal> {
        Ok(FeedEvent {
            position,
            to: Recipients::User(self.row.user),
            body: FeedEventBody::Unread {
                room: self.room.clone(),
                unread: unread_with_first(read, room, &self.tail, &self.row)?,
            },
        })
    }
}

struct FeedBuilder<'a, V: View + ?Sized> {
    read: &'a Reader<'a, V>,
    /// Cached room names. `None` for a deleted room.
    names: BTreeMap<RoomId, Option<String>>,
    /// Rooms that a user in the audience has joined within this page.
    joined: BTreeSet<RoomId>,
    caller: Option<&'a AuthenticatedCaller>,
    /// Cached revisions of the caller's last joins.
    joined_revs: BTreeMap<RoomId, Revision>,
    event_count: usize,
    bytes: usize,
    /// The position at which the page ends, if that is in the middle of a batch.
    stopped: Option<Position>,
}

impl<V: View + ?Sized> FeedBuilder<'_, V> {
    fn is_full(&self) -> bool {
        self.event_count >= EVENTS_MAX || self.bytes >= BYTES_MAX
    }

    fn add(&mut self, events: &mut Vec<FeedEvent>, one: FeedEvent) {
        self.event_count += 1;
        self.bytes += one.bytes();
        events.push(one);
    }

    fn name(&mut self, room: RoomId) -> Result<Option<String>, Fatal> {
        if let Some(known) = self.names.get(&room) {
            return Ok(known.clone());
        }
        let name = self.read.row(at::Room { room })?.map(|row| row.name);
        self.names.insert(room, name.clone());
        Ok(name)
    }

    /// Returns whether [`events_of_caller`] would drop the room's messages of this revision, so that they need not be read.
    fn is_before_join(&mut self, room: RoomId, rev: Revision) -> Result<bool, Fatal> {
        let Some(who) = self.caller else { return Ok(false) };
        if let Entry::Vacant(entry) = self.joined_revs.entry(room) {
            let member = self.read.member(room, who.id, &who.name)?;
            entry.insert(member.map(|member| member.joined_rev.0).unwrap_or_default());
        }
        Ok(rev < self.joined_revs[&room])
    }

    /// Returns the users in the audience who share a room with `user`, including `user`.
    fn sharing_a_room(&self, user: UserId, audience: &dyn Audience) -> Result<BTreeSet<UserId>, Fatal> {
        let mut found: BTreeSet<UserId> = audience.has_user(user).then_some(user).into_iter().collect();
        let range = KeyGroup::of::<at::UserRoom>(user).range(self.read.space);
        let rooms = self
            .read
            .map_rows(range, false, usize::MAX, |_, row: UserRoomRow| Ok(row.room))?;
        for room in rooms {
            let listeners = audience.in_room(room);
            // The memberships of a deleted room end in steps.
            if listeners.iter().any(|listener| !found.contains(listener)) && self.read.has_room(room)? {
                found.extend(listeners);
            }
        }
        Ok(found)
    }

    /// Returns whether members get each other's receipts as events. Large rooms would produce too many.
    fn shares_receipts(&self, room: RoomId) -> Result<bool, Fatal> {
        let tail = self.read.row(at::RoomTail { room })?;
        Ok(tail.is_some_and(|tail| tail.members <= RECEIPT_BROADCAST_MEMBERS_MAX))
    }

    /// Builds the audience's events for one journal item. An item uses one or more values of a position's `index`, and
    /// the first `skip` of those are left out. `position_of(n)` returns the position after `n` of them. `recounted`
    /// has the users who get their unread counts from this item, if it is a reply or a receipt. An item that
    /// gives an event here must pass [`may_concern`].
    fn build(
        &mut self,
        rev: Revision,
        touched: Touched,
        skip: u32,
        audience: &dyn Audience,
        recounted: &[UserId],
        position_of: impl Fn(u32) -> Position,
    ) -> Result<Vec<FeedEvent>, Fatal> {
        let mut events = Vec::new();
        let has_room = |room| audience.has_room(room) || self.joined.contains(&room);
        match touched {
            Touched::Messages { room, first, last } if has_room(room) => {
                if self.is_before_join(room, rev)? {
                    return Ok(events);
                }
                let Some(name) = self.name(room)? else {
                    return Ok(events);
                };
                for (unit, seq) in (skip..).zip(first.0 + u64::from(skip)..=last.0) {
                    if self.caller.is_some() && self.is_full() {
                        self.stopped = Some(position_of(unit));
                        break;
                    }
                    let seq = Seq(seq);
                    // A feed has only the messages since its user's last join, and none of them is hidden.
                    let Some(row) = self.read.unrestricted().row(at::Message { room, seq })? else {
                        continue;
                    };
                    let change = RoomChangeBody::Message(Box::new(row.entity(name.clone(), seq)));
                    let room_name = name.clone();
                    self.add(
                        &mut events,
                        FeedEvent::of_room(position_of(unit + 1), room, room_name, change),
                    );
                }
            }
            Touched::Edited { room, .. }
            | Touched::Redacted { room, .. }
            | Touched::InRoom { room }
            | Touched::Room { room }
                if has_room(room) =>
            {
                let Some(name) = self.name(room)? else {
                    return Ok(events);
                };
                // All members share the event. `Floors` names those who must not get it.
                if let Some(change) = feed_event_at(&self.read.unrestricted(), room, &name, rev)? {
                    self.add(&mut events, FeedEvent::of_room(position_of(1), room, name, change));
                }
            }
            // When a very large room is deleted, the journal has no `Left` item for each member. So send one event to
            // all members. A member whom the steps have reached since has a copy of it.
            Touched::RoomDeleted { room } => {
                let mut left = match self.caller {
                    Some(who) => private_events::late(self.read, who.id, rev)?,
                    None => None,
                };
                if left.is_none() && has_room(room) {
                    let gone = self.read.row(at::GoneRoom { room })?.filter(|gone| gone.rev == rev);
                    left = gone.map(|gone| PrivateEvent::Left { room: gone.name });
                }
                if let Some(left) = left {
                    let (position, to) = (position_of(1), Recipients::Members(room));
                    let body = FeedEventBody::Own(left);
                    self.add(&mut events, FeedEvent { position, to, body });
                }
            }
            Touched::Joined { room, user } if audience.has_user(user) => {
                // Skip this join if the user has left and joined again since. The later join has its own event.
                let is_present = |member: &Membership| member.row.joined_rev.0 == rev;
                if Membership::of(self.read, room, user)?.is_some_and(|member| is_present(&member))
                    && let Some(joined) = FeedEvent::for_join(self.read, position_of(1), room, user)?
                {
                    self.joined.insert(room);
                    self.add(&mut events, joined);
                }
            }
            Touched::Receipt { room, user } => {
                let hears = audience.has_user(user);
                let follows = has_room(room) && self.shares_receipts(room)?;
                if !hears && !follows {
                    return Ok(events);
                }
                let Some(member) = Membership::of(self.read, room, user)? else {
                    return Ok(events);
                };
                if follows && skip == 0 {
                    self.add(&mut events, member.receipt(position_of(1), room));
                }
                // Counting is cheap without threads, so each receipt then has its event.
                let is_due = recounted.contains(&user) || !member.tail.has_threads.0;
                // If the user has joined again since, the event for that join carries the unread counts.
                if hears && is_due && !member.row.is_hidden.0 && member.row.joined_rev.0 <= rev {
                    let unread = member.unread(self.read, position_of(2), room)?;
                    self.add(&mut events, unread);
                }
            }
            Touched::User { user } => {
                if let Some(row) = self.read.row(at::User { user })? {
                    let profile = User {
                        email: None,
                        ..row.entity(user)
                    };
                    let profile = Arc::new(profile);
                    for listener in self.sharing_a_room(user, audience)? {
                        let (position, to) = (position_of(1), Recipients::User(listener));
                        let body = FeedEventBody::Profile(Arc::clone(&profile));
                        self.add(&mut events, FeedEvent { position, to, body });
                    }
                }
            }
            Touched::Unread { room, .. } | Touched::Thread { room, .. } => {
                let users = match touched {
                    Touched::Thread { .. } => recounted.to_vec(),
                    _ => audience.in_room(room),
                };
                let is_affected = |member: &Membership| match touched {
                    Touched::Unread { seq, .. } => {
                        member.row.has_edit_mentions.0 || ReadState::of(&member.tail, &member.row).read < seq
                    }
                    _ => true,
                };
                for user in users {
                    if let Some(member) = Membership::of(self.read, room, user)?
                        && is_affected(&member)
                        && member.row.joined_rev.0 <= rev
                    {
                        let unread = member.unread(self.read, position_of(1), room)?;
                        self.add(&mut events, unread);
                    }
                }
            }
            Touched::Press { room, seq, author } if audience.has_user(author) => {
                if let Some(press) = presses::find(self.read, at::Press { room, seq, rev })? {
                    let (position, to) = (position_of(1), Recipients::User(author));
                    let body = FeedEventBody::Press(Box::new(press));
                    self.add(&mut events, FeedEvent { position, to, body });
                }
            }
            Touched::Left { user, .. }
            | Touched::Data { user }
            | Touched::Session { user }
            | Touched::Invitation { user }
                if audience.has_user(user) =>
            {
                let mine = |own: &PrivateEvent| match own {
                    PrivateEvent::Left { .. } => matches!(touched, Touched::Left { .. }),
                    PrivateEvent::Data { .. } | PrivateEvent::Blocked { .. } => {
                        matches!(touched, Touched::Data { .. })
                    }
                    PrivateEvent::Invitation { .. } => matches!(touched, Touched::Invitation { .. }),
                    PrivateEvent::SessionEnded { .. } => matches!(touched, Touched::Session { .. }),
                    PrivateEvent::Pressed { .. } => false,
                };
                for own in private_events::at_revision(self.read, user, rev)?
                    .into_iter()
                    .filter(mine)
                {
                    let (position, to) = (position_of(0), Recipients::User(user));
                    let body = FeedEventBody::Own(own);
                    self.add(&mut events, FeedEvent { position, to, body });
                }
                // Only the last of these events advances the position. A client that resumes before the last one gets
                // all of them again.
                if let Some(last) = events.last_mut() {
                    last.position = position_of(1);
                }
            }
            _ => {}
        }
        Ok(events)
    }
}
