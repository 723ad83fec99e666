//! Catching up after a long absence: reads only the user's changed rooms instead of the whole journal.

use std::collections::BTreeMap;

use super::{
    BYTES_MAX, EVENTS_MAX, FeedEvent, FeedEventBody, FeedPage, ReadRange, Recipients, SingleUser, check,
    events_of_caller, steps,
};
use crate::access::stays::History;
use crate::chat::messages::buttons::presses;
use crate::chat::receipts::first::unread_with_first;
use crate::chat::receipts::{MemberReceipts, RECEIPT_BROADCAST_MEMBERS_MAX};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::feeds::stream::{Item, feed_items, first_message, message_items};
use crate::ids::Position;

/// The number of items read from a room at a time. Most rooms have few new ones.
const ITEMS_PER_READ: usize = 16;
/// A bit added to the room id in a sort key, to put an event after all room events of the same change.
const AFTER_ROOMS: u64 = 1 << 63;

/// Like [`super::GetFeed`], but reads the given rooms, which have changed since `after`, instead of the journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetFeedByRooms<'a> {
    pub user: UserId,
    pub after: Position,
    /// The revision at which `rooms` was read.
    pub through: Revision,
    pub rooms: &'a [RoomId],
}

impl TypedQuery for GetFeedByRooms<'_> {
    type Answer = FeedPage;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<FeedPage, Stop> {
        let Self { after, through, .. } = *self;
        if let Some(nothing) = check(read, system, who, self.user, after)? {
            return Ok(nothing);
        }
        if journal::start(read.view, read.space)?.is_none_or(|start| after.revision < start) {
            return Err(Refusal::PositionGone { position: after }.into());
        }
        let now = Position::after(system.epoch, read.space, system.revision);
        let mut merge = Merge {
            events: BTreeMap::new(),
            bytes: 0,
            through,
            end: through,
        };
        merge.add_private(read, who, after)?;
        let event = FeedEvent {
            position: after,
            to: Recipients::User(who.id),
            body: FeedEventBody::AllProfiles,
        };
        merge.add((Revision(after.revision.0 + 1), 0, 0), event);
        for room in self.rooms {
            merge.add_room(read, who, *room, after, now)?;
        }
        // Check whether this page makes progress. Finishing a change that the client has partly seen also counts.
        let is_more = merge.through > after.revision || merge.through == through || after.index != Position::WHOLE;
        if merge.through >= after.revision && is_more {
            return Ok(merge.into_page(through, now));
        }
        // The next change alone exceeds a page. Read it from the journal, which can split it.
        let next = Revision(merge.through.0 + 1);
        let single_user = SingleUser {
            user: who.id,
            rooms: self.rooms,
        };
        let before = Position {
            revision: merge.through,
            ..now
        };
        let page = ReadRange {
            after: if after.revision < next { before } else { after },
            through: next,
            caller: Some(who),
            must_be_quick: false,
            only: None,
        };
        let found = steps(read, system, page, &single_user)?;
        let found = found.ok_or(Refusal::PositionGone { position: after })?;
        let next = found.next;
        Ok(FeedPage {
            news: events_of_caller(read, who, found)?,
            next,
            more: next.revision < through || next.index != Position::WHOLE,
        })
    }
}

/// Collects the earliest events of all rooms, in order.
struct Merge {
    /// Keyed by revision, room, and index within the change. Private events come last in their change.
    events: BTreeMap<(Revision, u64, u32), FeedEvent>,
    bytes: usize,
    /// The last revision whose events are all in `events`.
    through: Revision,
    /// The last revision that the query asks for.
    end: Revision,
}

impl Merge {
    /// Adds an event. While the page is over its limits, drops all events of the latest change.
    fn add(&mut self, key: (Revision, u64, u32), event: FeedEvent) {
        if key.0 > self.through {
            return;
        }
        self.bytes += event.bytes();
        self.events.insert(key, event);
        while self.events.len() > EVENTS_MAX || (self.bytes > BYTES_MAX && self.events.len() > 1) {
            let Some(((last, ..), _)) = self.events.last_key_value() else {
                return;
            };
            self.end_before(*last);
        }
    }

    /// Ends the page before this change, unless it ends earlier.
    fn end_before(&mut self, rev: Revision) {
        for (_, gone) in self.events.split_off(&(rev, 0, 0)) {
            self.bytes -= gone.bytes();
        }
        self.through = self.through.min(Revision(rev.0 - 1));
    }

    fn add_private<V: View + ?Sized>(
        &mut self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        after: Position,
    ) -> Result<(), Fatal> {
        let from = match after.index {
            Position::WHOLE => Revision(after.revision.0 + 1),
            _ => after.revision,
        };
        let rows = private_events::since(read, who.id, from, EVENTS_MAX + 1)?;
        // Presses that are gone give no event, so the page may not be full although further rows follow.
        if let Some((beyond, _)) = rows.get(EVENTS_MAX) {
            self.end_before(beyond.rev);
        }
        for (mark @ at::Own { rev, .. }, own) in rows {
            let body = match own {
                PrivateEvent::Pressed { room, seq } => match presses::find(read, at::Press { room, seq, rev })? {
                    Some(press) => FeedEventBody::Press(Box::new(press)),
                    None => continue,
                },
                own => FeedEventBody::Own(own),
            };
            let event = FeedEvent {
                position: after,
                to: Recipients::User(who.id),
                body,
            };
            self.add((rev, u64::MAX, mark.index), event);
        }
        Ok(())
    }

    fn add_room<V: View + ?Sized>(
        &mut self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        room: RoomId,
        after: Position,
        now: Position,
    ) -> Result<(), Fatal> {
        let Some(row) = read.row(at::Room { room })? else {
            if let Some(gone) = read.row(at::GoneRoom { room })?
                && gone.rev > after.revision
                && private_events::late(read, who.id, gone.rev)?.is_none()
            {
                let event = FeedEvent {
                    position: after,
                    to: Recipients::Members(room),
                    body: FeedEventBody::Own(PrivateEvent::Left { room: gone.name }),
                };
                self.add((gone.rev, room.0, 0), event);
            }
            return Ok(());
        };
        let Some(member) = read.following_member(room, who.id, &who.name)? else {
            return Ok(());
        };
        let joined = member.joined_rev.0;
        let mut after = after;
        if joined > after.revision {
            after = Position {
                revision: joined,
                ..now
            };
            if let Some(event) = FeedEvent::for_join(read, after, room, who.id)? {
                self.add((joined, room.0, 0), event);
            }
        }
        let tail = read.tail(room)?;
        if tail.feed_rev.0 > after.revision {
            self.add_receipts(read, (room, &row.name, &tail), &member, after)?;
        }
        let history = History::of_caller(read, who, room)?;
        let content = &read.within(&history);
        let mut seq = first_message(read, room, &tail, after)?;
        loop {
            let items = message_items(content, room, &row.name, &tail, seq, ITEMS_PER_READ)?;
            seq.0 += items.len() as u64;
            if !self.add_items(room, &row.name, items, after) {
                break;
            }
        }
        loop {
            let items = feed_items(content, room, &row.name, after, ITEMS_PER_READ)?;
            if let Some(last) = items.last() {
                after = Position {
                    revision: last.rev,
                    ..now
                };
            }
            if !self.add_items(room, &row.name, items, after) {
                return Ok(());
            }
        }
    }

    /// Adds the user's unread counts, and the members' receipts that have changed since `after`.
    fn add_receipts<V: View + ?Sized>(
        &mut self,
        read: &Reader<'_, V>,
        (room, name, tail): (RoomId, &str, &RoomTailRow),
        member: &MemberRow,
        after: Position,
    ) -> Result<(), Fatal> {
        let index = AFTER_ROOMS | room.0;
        let event_of = |to, body| FeedEvent {
            position: after,
            to,
            body,
        };
        let body = FeedEventBody::Unread {
            room: name.to_owned(),
            unread: unread_with_first(read, room, tail, member)?,
        };
        // The room's last change may lie after `end`, and may not concern this user. An earlier one still needs counts.
        let rev = tail.feed_rev.0.min(self.end).max(Revision(after.revision.0 + 1));
        self.add((rev, index, 0), event_of(Recipients::User(member.user), body));
        if tail.members > RECEIPT_BROADCAST_MEMBERS_MAX {
            return Ok(());
        }
        for (n, (user, row)) in (1..).zip(read.named_members(room, None, usize::MAX)?) {
            if row.receipt_rev.0 > after.revision {
                let body = FeedEventBody::Receipt {
                    room: name.to_owned(),
                    reading: MemberReceipts::of(user, tail, &row),
                };
                self.add((row.receipt_rev.0, index, n), event_of(Recipients::Members(room), body));
            }
        }
        Ok(())
    }

    /// Adds a room's items. Returns false if the room has no further items that would fit the page.
    fn add_items(&mut self, room: RoomId, name: &str, items: Vec<Item>, after: Position) -> bool {
        let is_last = items.len() < ITEMS_PER_READ;
        let mut has_more = !is_last;
        for Item { rev, index, body } in items {
            has_more &= rev <= self.through;
            self.add(
                (rev, room.0, index),
                FeedEvent::of_room(after, room, name.to_owned(), body),
            );
        }
        has_more
    }

    fn into_page(self, through: Revision, now: Position) -> FeedPage {
        let Self {
            events: kept,
            through: complete,
            ..
        } = self;
        let keys: Vec<_> = kept.keys().copied().collect();
        let positions = keys.iter().enumerate().map(|(n, (rev, room, index))| {
            let is_last = keys.get(n + 1).is_none_or(|(next, ..)| next != rev);
            let is_batch = keys.get(n + 1).is_some_and(|(_, next, _)| next == room);
            match (is_last, is_batch) {
                (true, _) => Position { revision: *rev, ..now },
                (false, true) if *room < AFTER_ROOMS => Position {
                    revision: *rev,
                    index: index + 1,
                    ..now
                },
                // This event is not the last of its change, so it gets the position before the change. A client that
                // resumes here gets the whole change again.
                _ => Position {
                    revision: Revision(rev.0 - 1),
                    ..now
                },
            }
        });
        let events = positions.collect::<Vec<_>>().into_iter().zip(kept.into_values());
        FeedPage {
            news: events
                .map(|(position, event)| FeedEvent { position, ..event })
                .collect(),
            next: Position {
                revision: complete,
                ..now
            },
            more: complete < through,
        }
    }
}
