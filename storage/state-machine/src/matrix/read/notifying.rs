//! What the nodes need to count a member's notifications: how far the member has read, and what an event is about.

use super::{Event, RoomView, read_once};
use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::MESSAGE;
use crate::access::room_state::{self, Relation};
use crate::chat::mentions::MENTIONS_COUNTED_MAX;
use crate::chat::receipts::ReadState;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::matrix::messages;
use crate::matrix::receipts::{MAIN, MEMBER_RECEIPTS_MAX};
use crate::matrix::rows::{OriginalRow, Receipt};
use crate::matrix::timeline::related_key;

/// An event that is more relations away from a thread than this is in no thread.
const RELATIONS_MAX: usize = 4;

impl Event {
    /// Returns whether this is a message that is in no thread, was not streamed and is not redacted.
    #[doc(hidden)]
    pub fn is_plain(&self) -> bool {
        self.plain_count.is_some()
    }
}

impl RoomView<'_> {
    /// Returns whether the event before a plain message shows, without a read, that it is no import or system message.
    #[doc(hidden)]
    pub fn has_raised_count(&self, event: &Event, before: &Event) -> bool {
        let point = event.id.point;
        point.is_first_part()
            && before.id.point.seq().map(|seq| Seq(seq.0 + 1)) == point.seq()
            && before
                .plain_count
                .is_some_and(|count| Some(count.max(self.tail.removed_count.0)) < event.plain_count)
    }

    /// Returns the point of the message that is this far before the last.
    #[doc(hidden)]
    pub fn message_before_last(&self, distance: u64) -> Result<Option<Point>, Fatal> {
        messages::point_of(
            &self.snapshot.read,
            self.id,
            Seq(self.tail.last_seq.0.saturating_sub(distance)),
        )
    }

    fn own_receipts(&self) -> Result<Vec<Receipt>, Fatal> {
        let (room, user) = (self.id, self.snapshot.who.id);
        Ok(self
            .snapshot
            .read
            .row(at::MatrixReceipts { room, user })?
            .unwrap_or_default()
            .0)
    }

    pub(super) fn own_member_row(&self) -> Result<Option<MemberRow>, Fatal> {
        let (read, who) = (&self.snapshot.read, &self.snapshot.who);
        read_once(&self.native_member, (), || read.member(self.id, who.id, &who.name))
    }

    /// Returns whether the caller has muted the room in `/v1`, and the level that they have set there.
    #[doc(hidden)]
    pub fn native_settings(&self) -> Result<(bool, Option<bool>), Fatal> {
        Ok(self
            .own_member_row()?
            .map_or((false, None), |member| (member.muted.0, member.wants_all.0)))
    }

    /// Returns whether an event may have been sent at this point or later.
    #[doc(hidden)]
    pub fn may_have_events_from(&self, point: Point) -> bool {
        self.tail.rev.max(self.row.event_rev) >= point.rev
    }

    /// Returns a point up to which the caller has read the room and all its threads.
    #[doc(hidden)]
    pub fn all_read_through(&self) -> Result<Point, Fatal> {
        let mut through = match self.tail.has_threads.0 {
            true => last_of(&self.own_receipts()?, None),
            false => self.read_through(None)?,
        };
        if self.tail.first_seq > Seq(1) {
            // What retention has removed counts as read.
            let first = messages::point_of(&self.snapshot.read, self.id, self.tail.first_seq)?;
            let end = first.map_or(Point::after(self.tail.rev), |first| Point {
                index: first.index - 1,
                ..first
            });
            through = through.max(end);
        }
        Ok(through)
    }

    /// Returns the point up to which the caller has read the thread with this root, or else the events outside threads.
    #[doc(hidden)]
    pub fn read_through(&self, root: Option<Point>) -> Result<Point, Fatal> {
        match (root, self.main_read.get()) {
            (None, Some(known)) => Ok(known),
            (None, None) => self
                .find_read_mark(None)
                .inspect(|mark| self.main_read.set(Some(*mark))),
            (Some(_), _) => self.find_read_mark(root),
        }
    }

    fn find_read_mark(&self, root: Option<Point>) -> Result<Point, Fatal> {
        let (room, user, own) = (self.id, self.snapshot.who.id, self.own_receipts()?);
        let name = root.map_or_else(|| MAIN.to_owned(), |root| EventId::new(room, root).to_string());
        let in_thread = last_of(&own, Some(name.as_str()));
        let mut through = in_thread.max(last_of(&own, None));
        // Newer receipts may have replaced that of the thread. Only a public one has left a native position.
        let may_be_replaced = root.is_some() && in_thread == Point::START && own.len() >= MEMBER_RECEIPTS_MAX;
        if root.is_some() && own.len() >= MEMBER_RECEIPTS_MAX {
            let replaced = self
                .snapshot
                .read
                .row(at::ReplacedReceipts { room, user })?
                .unwrap_or_default();
            let in_thread = replaced.0.into_iter().filter(|(other, _)| Some(*other) == root);
            through = in_thread.map(|(_, event)| event).fold(through, Point::max);
        }
        let native = self.native_position(root)?;
        let Some(seq) = native.filter(|_| native > through.seq()) else {
            return Ok(through);
        };
        let Some(message) = self.content().row(at::Message { room, seq })? else {
            return Ok(through);
        };
        // Each send moves the native position. Among Matrix clients, only a receipt marks anything as read.
        if message.sender == user && !self.row.is_native && !may_be_replaced {
            let original = self.content().row(at::Original { room, seq })?;
            if message.text.is_none() || matches!(original, Some(OriginalRow::Event(_))) {
                return Ok(through);
            }
        }
        Ok(through.max(Point::of_message(message.head.created_rev, seq, 0)))
    }

    fn native_position(&self, root: Option<Point>) -> Result<Option<Seq>, Fatal> {
        let (read, room, user) = (&self.snapshot.read, self.id, self.snapshot.who.id);
        Ok(match root.map(Point::seq) {
            None => self
                .own_member_row()?
                .map(|member| ReadState::of(&self.tail, &member).read),
            Some(Some(thread)) => read.row(at::ThreadRead { room, user, thread })?.map(|row| row.seq),
            Some(None) => None,
        })
    }

    /// Returns whether the caller has sent this event through `/v1`, and so has read its thread up to it.
    /// [`Self::read_through`] no longer sees that once the caller has sent a later one through Matrix.
    #[doc(hidden)]
    pub fn is_read_by_sending(&self, event: &Event, root: Option<Point>) -> Result<bool, Fatal> {
        let is_own = event.sender_number == self.snapshot.who.id && event.redacted_by.is_none();
        let Some(seq) = event.id.point.seq().filter(|_| is_own) else {
            return Ok(false);
        };
        let original = self.content().row(at::Original { room: self.id, seq })?;
        Ok(!matches!(original, Some(OriginalRow::Event(_))) && self.native_position(root)? >= Some(seq))
    }

    /// Returns the root of the thread that an event is in. An edit or a reaction is in the thread of its target.
    #[doc(hidden)]
    pub fn root_of(&self, event: &Event) -> Result<Option<Point>, Fatal> {
        let mut relation = relation_of(event);
        for _ in 0..RELATIONS_MAX {
            match relation {
                Some((kind, root)) if kind == "m.thread" => return Ok(Some(root)),
                Some((_, target)) => relation = self.event(target)?.as_ref().and_then(relation_of),
                None => break,
            }
        }
        Ok(None)
    }

    /// Returns whether a receipt for the event may name this thread. A root, and what refers to it, may name both.
    #[doc(hidden)]
    pub fn may_be_in_thread(&self, point: Point, thread: &str) -> Result<bool, Fatal> {
        let Some(event) = self.event(point)?.filter(|event| event.redacted_by.is_none()) else {
            return Ok(true);
        };
        Ok(match (self.root_of(&event)?, EventId::parse_in(self.id, thread)) {
            (Some(root), named) => named == Some(root),
            (None, Some(named)) => named == point || relation_of(&event).is_some_and(|(_, target)| target == named),
            (None, None) => thread == MAIN,
        })
    }

    /// Returns the event that a notification for this one is about. A streaming message notifies when it ends: its
    /// beginning gives `None`, and the edit that ends it gives the message with its whole text.
    #[doc(hidden)]
    pub fn announced_by(&self, event: Event) -> Result<Option<Event>, Fatal> {
        let (room, point) = (self.id, event.id.point);
        let target = match point.seq() {
            _ if event.is_plain() || event.kind != MESSAGE => None,
            Some(_) => Some(point),
            None => relation_of(&event)
                .filter(|(kind, _)| kind == "m.replace")
                .map(|(_, target)| target),
        };
        let Some(target) = target else { return Ok(Some(event)) };
        let Some((seq, row)) = messages::at_point(&self.content(), room, target)? else {
            return Ok(Some(event));
        };
        let streaming = row.streaming.0;
        if target == point {
            return Ok((streaming == Streaming::Never).then_some(event));
        }
        // An interrupted message can be finished later. Only its first end notifies.
        let [from, to] = [Point::START, point].map(|point| related_key(room, seq, Relation::Edit, point));
        if streaming.ended_rev() < Some(point.rev) || !self.content().rows(from..to, false, 1)?.is_empty() {
            return Ok(Some(event));
        }
        Ok(self.event(target)?.map(|mut message| {
            let mut content = room_state::parse(&message.content);
            content["body"] = room_state::parse(&event.content)["m.new_content"]["body"].clone();
            message.content = content.to_string();
            message
        }))
    }

    /// Returns the latest messages that mention the caller or the room.
    #[doc(hidden)]
    pub fn latest_mentions(&self) -> Result<Vec<Point>, Fatal> {
        let (read, room, mut points) = (&self.snapshot.read, self.id, Vec::new());
        for user in [UserId::ROOT, self.snapshot.who.id] {
            let [from, to] = [Seq(0), Seq(u64::MAX)].map(|seq| at::Mention { room, user, seq });
            for (key, _) in read.rows(from..to, true, MENTIONS_COUNTED_MAX)? {
                points.extend(self.point_of(key.seq)?);
            }
        }
        Ok(points)
    }
}

/// Returns the later of the public and the private receipt with this thread id.
fn last_of(receipts: &[Receipt], thread: Option<&str>) -> Point {
    let own = receipts.iter().filter(|receipt| receipt.thread.as_deref() == thread);
    own.map(|receipt| receipt.event).max().unwrap_or(Point::START)
}

/// Returns the type and the target of an event's relation.
fn relation_of(event: &Event) -> Option<(String, Point)> {
    if !event.content.contains("rel_type") {
        return None;
    }
    let content = room_state::parse(&event.content);
    let relation = &content["m.relates_to"];
    let target = EventId::parse_in(event.id.room, relation["event_id"].as_str()?)?;
    Some((relation["rel_type"].as_str()?.to_owned(), target))
}
