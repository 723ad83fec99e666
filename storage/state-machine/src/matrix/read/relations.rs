//! Reads the events that refer to another: edits, reactions, references and the replies in its thread.

use std::ops::Range;

use super::{Event, EventPage, RoomView};
use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::ENCRYPTED;
use crate::access::room_state::{Relation, parse};
use crate::accounts::blocks;
use crate::chat::history::visibility;
use crate::engine::prelude::*;
use crate::matrix::messages;
use crate::matrix::timeline::referrers::{self, List};
use crate::matrix::timeline::related_key;

/// The number of an event's newest edits among which a valid one is looked for, if the event is no plain message.
const EDITS_CHECKED_MAX: usize = 32;

impl Event {
    /// Returns the event as a redaction would leave it.
    #[doc(hidden)]
    pub fn without_content(self) -> Self {
        Self {
            content: "{}".to_owned(),
            may_have_edits: false,
            ..self
        }
    }

    /// Returns whether there was an earlier state event of the same type and key.
    #[doc(hidden)]
    pub fn replaces_state(&self) -> bool {
        self.previous.is_some()
    }

    fn has_relation(&self, rel_type: &str) -> bool {
        parse(&self.content)["m.relates_to"]["rel_type"] == rel_type
    }

    /// Returns whether an event that is no message comes with its last edit and its thread. State events do not, by the
    /// specification. Nor do events that have a relation themselves, so threads do not nest.
    pub(super) fn may_have_bundles(&self) -> bool {
        self.state_key.is_none()
            && self.redacts.is_none()
            && referrers::relation(self.id.room, &parse(&self.content)).is_none()
    }
}

impl RoomView<'_> {
    /// Returns a page of the events in the range that refer to the event. `rel_type` narrows the search, but the page
    /// may still have events of other types.
    pub fn related(
        &self,
        message: &Event,
        rel_type: Option<&str>,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
    ) -> Result<EventPage, Fatal> {
        let (target, mut points) = (message.id.point, Vec::new());
        let wants = |list: List| rel_type.is_none_or(|wanted| List::of(wanted) == list);
        for list in [List::Edits, List::Annotations, List::Replies, List::Others] {
            if wants(list) {
                points.extend(self.referrers(list, target, range.clone(), backwards, limit + 1)?);
            }
        }
        if let Some(seq) = target.seq() {
            for (relation, is_wanted) in [
                (Relation::Edit, wants(List::Edits)),
                (Relation::Annotation, wants(List::Annotations)),
                (Relation::Other, true),
            ] {
                if is_wanted {
                    points.extend(self.related_points(seq, relation, range.clone(), backwards, limit + 1)?);
                }
            }
            if wants(List::Replies) {
                points.extend(self.replies(seq, &range, backwards, limit + 1)?);
            }
        }
        points.sort();
        points.dedup();
        if backwards {
            points.reverse();
        }
        let after = |point: Point| if backwards { point } else { point.next() };
        self.page_of(points.into_iter().map(|point| (Some(point), Some(after(point)))), limit)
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

    /// Returns the first `limit` points in the range that a list has for the target.
    pub(super) fn referrers(
        &self,
        list: List,
        target: Point,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
    ) -> Result<Vec<Point>, Fatal> {
        self.in_stays(range, backwards, limit, |part, limit| {
            let rows = self
                .snapshot
                .read
                .rows(list.keys(self.id, target, part), backwards, limit)?;
            Ok(rows.into_iter().map(|(key, _)| key.point).collect())
        })
    }

    /// Returns an event's newest edit that the caller may read.
    pub fn last_edit(&self, message: &Event) -> Result<Option<Event>, Fatal> {
        let (target, range) = (message.id.point, self.visible.clone());
        let candidates = match target.seq() {
            // An encrypted edit changes no native message, so it is stored with the other relations.
            Some(seq) if message.may_have_edits && message.kind == ENCRYPTED => {
                self.related_points(seq, Relation::Other, range, true, EDITS_CHECKED_MAX)?
            }
            Some(seq) if message.may_have_edits => {
                let last = self.related_points(seq, Relation::Edit, range, true, 1)?.pop();
                return last.map_or(Ok(None), |point| self.event(point));
            }
            None if message.redacted_by.is_none() && message.may_have_bundles() => {
                self.referrers(List::Edits, target, range, true, EDITS_CHECKED_MAX)?
            }
            _ => return Ok(None),
        };
        for point in candidates {
            if let Some(edit) = self.event(point)?
                && (edit.sender_number, &edit.kind) == (message.sender_number, &message.kind)
                && edit.state_key.is_none()
                && edit.has_relation("m.replace")
            {
                return Ok(Some(edit));
            }
        }
        Ok(None)
    }

    /// Returns the events that refer to this one with `m.reference`, such as the answers to a poll.
    #[doc(hidden)]
    pub fn references(&self, target: &Event) -> Result<Vec<EventId>, Fatal> {
        let (point, limit) = (target.id.point, self.checks_left());
        // Most events of a sync are the last of their room, or only plain messages follow them. They need no read.
        let is_last = !self.may_have_events_from(Point::after(point.rev));
        if target.state_key.is_some() || is_last || !self.may_have_relations_from(point) {
            return Ok(Vec::new());
        }
        let mut points = match self.has_referrers(List::Others)? {
            true => self.referrers(List::Others, point, self.visible.clone(), false, limit)?,
            false => Vec::new(),
        };
        if let Some(seq) = point
            .seq()
            .filter(|_| self.row.event_rev > point.rev && point.is_first_part())
        {
            points.extend(self.related_points(seq, Relation::Other, self.visible.clone(), false, limit)?);
        }
        points.sort();
        self.checked_replies.set(self.checked_replies.get() + points.len());
        let mut found = Vec::new();
        for point in points {
            if let Some(event) = self.event(point)?.filter(|event| event.has_relation("m.reference"))
                && !blocks::is_blocked(&self.snapshot.read, event.sender_number, self.snapshot.who.id)?
            {
                found.push(event.id);
            }
        }
        Ok(found)
    }
}
