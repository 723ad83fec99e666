//! Reads the events that refer to a message: edits, reactions, references and the replies in its thread.

use std::ops::Range;

use super::{Event, EventPage, RoomView};
use crate::access::event_ids::Point;
use crate::access::room_state::Relation;
use crate::accounts::blocks;
use crate::chat::history::visibility;
use crate::chat::threads::{self, readable_replies};
use crate::engine::prelude::*;
use crate::matrix::messages;
use crate::matrix::timeline::related_key;

/// A thread whose newest replies are all redacted, more than this many, has no summary.
const REDACTED_REPLIES_MAX: usize = 32;

impl RoomView<'_> {
    /// Returns a page of the events in the range that refer to the message. `rel_type` narrows the search, but the page
    /// may still have events of other types.
    pub fn related(
        &self,
        message: &Event,
        rel_type: Option<&str>,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
    ) -> Result<EventPage, Fatal> {
        let Some(seq) = message.id.point.seq() else {
            return Ok(EventPage::default());
        };
        let mut points = Vec::new();
        for (relation, name) in [
            (Relation::Edit, "m.replace"),
            (Relation::Annotation, "m.annotation"),
            (Relation::Other, ""),
        ] {
            if rel_type.is_none_or(|wanted| wanted == name || relation == Relation::Other) {
                points.extend(self.related_points(seq, relation, range.clone(), backwards, limit + 1)?);
            }
        }
        if rel_type.is_none_or(|wanted| wanted == "m.thread") {
            points.extend(self.replies(seq, &range, backwards, limit + 1)?);
        }
        points.sort();
        if backwards {
            points.reverse();
        }
        let last = points.get(limit.saturating_sub(1)).filter(|_| points.len() > limit);
        let next = last.map(|last| if backwards { *last } else { last.next() });
        let events = points
            .into_iter()
            .take(limit)
            .filter_map(|point| self.event(point).transpose());
        Ok(EventPage {
            events: events.collect::<Result<_, _>>()?,
            next,
        })
    }

    /// Returns the points of the first `limit` events in the range that have this relation to the message.
    fn related_points(
        &self,
        seq: Seq,
        relation: Relation,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
    ) -> Result<Vec<Point>, Fatal> {
        let find = |part: Range<Point>, limit| {
            let [from, to] = [part.start, part.end].map(|point| related_key(self.id, seq, relation, point));
            let rows = self.content().rows(from..to, backwards, limit)?;
            Ok(rows.into_iter().map(|(key, _)| key.point).collect())
        };
        match relation {
            Relation::Other => self.in_stays(range, backwards, limit, find),
            Relation::Edit | Relation::Annotation => find(range.start..range.end.min(self.visible.end), limit),
        }
    }

    /// Returns the points of the first `limit` replies in the range.
    fn replies(&self, thread: Seq, range: &Range<Point>, backwards: bool, limit: usize) -> Result<Vec<Point>, Fatal> {
        let (read, room) = (&self.snapshot.read, self.id);
        let key_of = |point| {
            Ok::<_, Fatal>(at::Answer {
                room,
                thread,
                seq: visibility::first_seq_from(read, room, &self.tail, point)?,
            })
        };
        self.in_stays(range.clone(), backwards, limit, |range, limit| {
            let mut points = Vec::new();
            // The first message may begin before the range.
            for (key, _) in read.rows(key_of(range.start)?..key_of(range.end)?, backwards, limit + 1)? {
                points.extend(messages::point_of(read, room, key.seq)?.filter(|point| range.contains(point)));
            }
            Ok(points)
        })
    }

    /// Returns a message's newest edit that the caller may read.
    pub fn last_edit(&self, message: &Event) -> Result<Option<Event>, Fatal> {
        let Some(seq) = message.id.point.seq().filter(|_| message.may_have_edits) else {
            return Ok(None);
        };
        let last = self
            .related_points(seq, Relation::Edit, self.visible.clone(), true, 1)?
            .pop();
        last.map_or(Ok(None), |point| self.event(point))
    }

    /// Returns the number of replies in a message's thread, the last of them, and whether the caller follows the thread.
    /// Redacted replies at the thread's end are left out, and so are those of blocked users. Earlier ones still count.
    pub fn thread_of(&self, message: &Event) -> Result<Option<(u64, Event, bool)>, Fatal> {
        let (read, room, user) = (&self.snapshot.read, self.id, self.snapshot.who.id);
        let point = message.id.point;
        let Some(thread) = point
            .seq()
            .filter(|seq| *seq < self.tail.last_seq && Point::of_message(point.rev, *seq, 0) == point)
        else {
            return Ok(None);
        };
        let Some(row) = read.row(at::Thread { room, seq: thread })? else {
            return Ok(None);
        };
        let (mut count, is_followed) = (
            readable_replies(&self.content(), (room, thread), &row)?.0,
            read.row(at::Follow { room, user, thread })?.is_some(),
        );
        let mut range = self.visible.clone();
        for _ in 0..=REDACTED_REPLIES_MAX {
            let Some(&point) = self.replies(thread, &range, true, 1)?.first() else {
                break;
            };
            if let Some(last) = self.event(point)?.filter(|reply| reply.redacted_by.is_none())
                && !blocks::is_blocked(read, last.sender_number, user)?
            {
                return Ok(Some((count, last, is_followed)));
            }
            (count, range.end) = (count.saturating_sub(1), point);
        }
        Ok(None)
    }

    /// Returns the roots of the threads whose last readable reply is before the point, the newest reply first.
    pub fn threads(&self, before: Point, limit: usize) -> Result<EventPage, Fatal> {
        let (read, room) = (&self.snapshot.read, self.id);
        let before = visibility::first_seq_from(read, room, &self.tail, before)?;
        let rows = threads::latest(&self.content(), room, before, limit + 1)?;
        let mut page = EventPage::default();
        for (last, thread) in rows.iter().take(limit) {
            if let Some(root) = messages::point_of(read, room, *thread)? {
                page.events.extend(self.event(root)?);
            }
            if rows.len() > limit {
                page.next = messages::point_of(read, room, *last)?;
            }
        }
        Ok(page)
    }
}
