//! Reads a room's timeline, by merging its messages with its other events.

use std::cell::Cell;
use std::ops::Range;

use super::{RoomView, Snapshot};
use crate::access::content::ContentKey;
use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::{MEMBER, MESSAGE, MESSAGES, REDACTION};
use crate::access::pinned;
use crate::access::room_state::{Relation, StoredContent, TimelineRow, Transaction, parse};
use crate::accounts::blocks;
use crate::chat::history::visibility;
use crate::chat::messages::buttons;
use crate::chat::messages::formatting::{Dialect, dialect_of};
use crate::chat::messages::forwards::reading::quotation;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::matrix::rows::OriginalRow;
use crate::matrix::timeline::related_key;
use crate::matrix::{content, messages};

/// The maximum number of rows that a page skips because of a filter. The page then ends early.
const SKIPPED_MAX: usize = 1000;
/// The maximum number of rows of each kind that are read at once.
const ROWS_AT_ONCE_MAX: usize = 64;
/// The most new messages that are kept for the count. With more, it reads them again.
const KEPT_MESSAGES_MAX: usize = 20;
/// So many of a room's last messages are read by their keys. All readers then share them in the store's cache of rows,
/// which a scan does not use.
const LOOKED_UP_MESSAGES_MAX: u64 = 16;

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Event {
    pub id: EventId,
    pub sender: String,
    pub sender_number: UserId,
    pub at_ms: u64,
    pub kind: String,
    pub state_key: Option<String>,
    /// A JSON object as text.
    pub content: String,
    /// Set if the body, or that of an edit's new content, is Markdown.
    #[doc(hidden)]
    pub dialect: Option<Dialect>,
    pub redacts: Option<EventId>,
    /// Only the device that sent the event gets its transaction id.
    pub transaction_id: Option<String>,
    pub(super) previous: Option<Point>,
    /// The redaction, or the revision in which the event's message was redacted.
    pub(super) redacted_by: Option<Point>,
    pub(super) may_have_edits: bool,
    /// The room's running count at a message that is in no thread, was not streamed and is not redacted.
    pub(super) plain_count: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventPage {
    /// The events, in the order of reading.
    pub events: Vec<Event>,
    /// The bound at which the next page begins. `None` if no event follows.
    pub next: Option<Point>,
}

impl Event {
    #[doc(hidden)]
    pub fn markdown_bytes(&self) -> usize {
        self.dialect.map_or(0, |_| self.content.len())
    }
}

impl EventPage {
    /// A page for a client ends after so much Markdown, because each byte is converted to HTML. The client pages on.
    #[doc(hidden)]
    pub const MARKDOWN_BYTES: usize = 1 << 20;

    #[doc(hidden)]
    pub fn markdown_bytes(&self) -> usize {
        self.events.iter().map(Event::markdown_bytes).sum()
    }
}

enum Stored {
    Message(Seq, Box<MessageRow>),
    Other(Box<TimelineRow>),
}

impl Snapshot<'_> {
    pub(super) fn new_event(&self, id: EventId, sender: UserId, at_ms: u64, kind: &str) -> Result<Event, Fatal> {
        Ok(Event {
            id,
            sender: self.user_id(sender)?,
            sender_number: sender,
            at_ms,
            kind: kind.to_owned(),
            state_key: None,
            content: "{}".to_owned(),
            dialect: None,
            redacts: None,
            transaction_id: None,
            previous: None,
            redacted_by: None,
            may_have_edits: false,
            plain_count: None,
        })
    }

    fn own_transaction(&self, sender: UserId, transaction: Option<Transaction>) -> Option<String> {
        transaction
            .filter(|it| sender == self.who.id && it.device == self.device_id)
            .map(|it| it.id)
    }

    /// Converts a row without looking for its content elsewhere.
    pub(super) fn inline_event(&self, room: RoomId, point: Point, row: TimelineRow) -> Result<Event, Fatal> {
        let member = row.subject();
        Ok(Event {
            content: row.inline_content().to_owned(),
            state_key: member.map(|user| self.user_id(user)).transpose()?.or(row.state_key),
            redacts: row.redacts.map(|target| EventId::new(room, target)),
            transaction_id: self.own_transaction(row.sender, row.transaction),
            previous: row.previous,
            redacted_by: row.redacted_by,
            ..self.new_event(EventId::new(room, point), row.sender, row.at_ms, &row.kind)?
        })
    }
}

impl RoomView<'_> {
    /// Returns an event, if the caller may read it.
    pub fn event(&self, point: Point) -> Result<Option<Event>, Fatal> {
        let (content, room) = (self.content(), self.id);
        let stored = match messages::at_point(&content, room, point)? {
            Some((seq, row)) => Some(Stored::Message(seq, Box::new(row))),
            None => content
                .row(at::Timeline { room, point })?
                .map(Box::new)
                .map(Stored::Other),
        };
        let events = self.render(point, stored)?;
        Ok(events.into_iter().find(|event| event.id.point == point))
    }

    /// Like [`Self::page`] backwards, but the page ends at the start of a stay. A sync needs that, because a client
    /// would take a state event of an earlier stay for the room's present state.
    #[doc(hidden)]
    pub fn latest_events(
        &self,
        range: Range<Point>,
        limit: usize,
        is_wanted: &dyn Fn(&Event) -> bool,
    ) -> Result<EventPage, Fatal> {
        let Some(last) = self.history.points(range.clone()).next_back() else {
            return Ok(EventPage::default());
        };
        let is_whole = Cell::new(last.end >= self.visible.end);
        let keeps = |event: &Event| {
            let is_kept = is_wanted(event);
            is_whole.set(is_whole.get() && is_kept);
            is_kept
        };
        let mut page = self.page(last.clone(), true, limit, &keeps)?;
        let whole_from = is_whole.get().then_some(page.next.unwrap_or(last.start));
        let has_earlier = range.start.max(self.visible.start) < last.start;
        page.next = page.next.or(has_earlier.then_some(last.start));
        let has_only_messages = page.next.is_none() && self.has_only_messages_from(range.start);
        if page.events.len() <= KEPT_MESSAGES_MAX && (whole_from.is_some() || has_only_messages) {
            self.latest_from.set(whole_from);
            self.latest.set(page.events.clone());
        }
        Ok(page)
    }

    /// Returns whether all events since the point's revision are messages. If so, no state has changed or was redacted.
    #[doc(hidden)]
    pub fn has_only_messages_from(&self, point: Point) -> bool {
        self.row.event_rev.max(self.row.state_rev) < point.rev
    }

    /// Returns false if [`Self::latest_events`] has just read all events from this point on, and none has a relation.
    pub(super) fn may_have_relations_from(&self, point: Point) -> bool {
        let latest = self.latest.take();
        let is_whole = self.latest_from.get().is_some_and(|start| start <= point);
        let has_none = is_whole && !latest.iter().any(|event| event.content.contains("rel_type"));
        self.latest.set(latest);
        !has_none
    }

    /// Returns the events from this point on, the newest first, if [`Self::latest_events`] has just read them all.
    /// The further parts of a message may be missing.
    #[doc(hidden)]
    pub fn take_latest_from(&self, from: Point) -> Result<Option<EventPage>, Fatal> {
        let mut events = self.latest.take();
        events.retain(|event| event.id.point >= from);
        if self.latest_from.take().is_some_and(|start| start <= from) {
            return Ok(Some(EventPage { events, next: None }));
        }
        let mut pairs = events.iter().zip((0..=self.tail.last_seq.0).rev());
        let is_whole = !events.is_empty()
            && self.has_only_messages_from(from)
            && pairs.all(|(event, seq)| event.id.point == Point::of_message(event.id.point.rev, Seq(seq), 0))
            && self.message_before_last(events.len() as u64)? < Some(from);
        Ok(is_whole.then_some(EventPage { events, next: None }))
    }

    /// Returns the first `limit` events in the range that `is_wanted` accepts, from its end if `backwards`.
    pub fn events(
        &self,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
        is_wanted: &dyn Fn(&Event) -> bool,
    ) -> Result<EventPage, Fatal> {
        self.read_events(range, backwards, limit, usize::MAX, is_wanted)
    }

    /// Like [`Self::events`], for a client. The page also ends after [`EventPage::MARKDOWN_BYTES`].
    #[doc(hidden)]
    pub fn page(
        &self,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
        is_wanted: &dyn Fn(&Event) -> bool,
    ) -> Result<EventPage, Fatal> {
        self.read_events(range, backwards, limit, EventPage::MARKDOWN_BYTES, is_wanted)
    }

    fn read_events(
        &self,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
        markdown_bytes_max: usize,
        is_wanted: &dyn Fn(&Event) -> bool,
    ) -> Result<EventPage, Fatal> {
        let mut range = range.start.max(self.visible.start)..range.end.min(self.visible.end);
        let (mut events, mut skipped, mut markdown_bytes) = (Vec::<Event>::new(), 0, 0);
        let bound = |range: &Range<Point>| if backwards { range.end } else { range.start };
        loop {
            // One row more shows whether the page is the last. Another may be a message at the edge of the range.
            let wanted = (limit - events.len() + 2 + skipped).min(ROWS_AT_ONCE_MAX);
            let rows = self.rows(&range, backwards, wanted)?;
            let is_last = rows.len() < wanted;
            for (point, stored) in rows {
                let (mut parts, count) = (self.render(point, stored)?, events.len());
                let row_end = point
                    .seq()
                    .map_or(point.next(), |seq| Point::of_message(point.rev, Seq(seq.0 + 1), 0));
                if backwards {
                    parts.reverse();
                }
                for event in parts
                    .into_iter()
                    .filter(|event| range.contains(&event.id.point) && is_wanted(event))
                {
                    if events.len() == limit || markdown_bytes >= markdown_bytes_max {
                        let last = events.last().map(|last| last.id.point);
                        let next = last.map(|last| if backwards { last } else { last.next() });
                        return Ok(EventPage {
                            events,
                            next: next.or(Some(bound(&range))),
                        });
                    }
                    markdown_bytes += event.markdown_bytes();
                    events.push(event);
                }
                skipped += usize::from(events.len() == count);
                match backwards {
                    true => range.end = range.end.min(point),
                    false => range.start = range.start.max(row_end),
                }
            }
            if is_last || skipped >= SKIPPED_MAX {
                return Ok(EventPage {
                    events,
                    next: (!is_last).then(|| bound(&range)),
                });
            }
        }
    }

    /// Reads a page for a client. Each item is the point of an event, and the bound of a page that begins after it.
    pub(super) fn page_of(
        &self,
        items: impl Iterator<Item = (Option<Point>, Option<Point>)>,
        limit: usize,
    ) -> Result<EventPage, Fatal> {
        let (mut events, mut next, mut markdown_bytes) = (Vec::new(), None, 0);
        for (count, (point, after)) in items.enumerate() {
            if count == limit || markdown_bytes >= EventPage::MARKDOWN_BYTES {
                return Ok(EventPage { events, next });
            }
            if let Some(point) = point
                && let Some(event) = self.event(point)?
            {
                markdown_bytes += event.markdown_bytes();
                events.push(event);
            }
            next = after;
        }
        Ok(EventPage { events, next: None })
    }

    /// Returns the first `limit` rows in the range, each with the point of its first event. A hidden row is `None`.
    fn rows(&self, range: &Range<Point>, backwards: bool, limit: usize) -> Result<Vec<(Point, Option<Stored>)>, Fatal> {
        let mut rows = self.in_stays(range.clone(), backwards, limit, |part, limit| {
            self.messages_of_stay(part, backwards, limit)
        })?;
        // The events between two stays may change readable messages.
        if self.row.event_rev >= range.start.rev {
            for part in self.history.with_changes().points(range.clone()) {
                let [from, to] = [part.start, part.end].map(|point| at::Timeline { room: self.id, point });
                let others = self.content().scan(from..to, backwards, limit)?.into_iter();
                rows.extend(others.map(|(key, row)| (key.point, row.map(Box::new).map(Stored::Other))));
            }
        }
        rows.sort_by_key(|(point, _)| *point);
        if backwards {
            rows.reverse();
        }
        rows.truncate(limit);
        Ok(rows)
    }

    /// Calls `find` for the readable parts of the range, until it has returned `limit` items. It gets the number that is
    /// still missing.
    pub(super) fn in_stays<T>(
        &self,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
        find: impl Fn(Range<Point>, usize) -> Result<Vec<T>, Fatal>,
    ) -> Result<Vec<T>, Fatal> {
        let (mut parts, mut items) = (self.history.points(range), Vec::new());
        while items.len() < limit
            && let Some(part) = if backwards { parts.next_back() } else { parts.next() }
        {
            items.extend(find(part, limit - items.len())?);
        }
        Ok(items)
    }

    /// The point of a message needs no search.
    fn first_seq_from(&self, point: Point) -> Result<Seq, Fatal> {
        let (read, tail) = (&self.snapshot.read, &self.tail);
        if let Some(seq) = point.seq().filter(|seq| (tail.first_seq..=tail.last_seq).contains(seq))
            && messages::point_of(read, self.id, seq)?.is_some_and(|own| own.rev == point.rev)
        {
            return Ok(seq);
        }
        visibility::first_seq_from(read, self.id, tail, point)
    }

    fn messages_of_stay(
        &self,
        range: Range<Point>,
        backwards: bool,
        limit: usize,
    ) -> Result<Vec<(Point, Option<Stored>)>, Fatal> {
        let mut rows = Vec::new();
        let first = self.first_seq_from(range.start)?;
        if first <= self.tail.last_seq {
            // The range may end among the parts of a message. Otherwise the last row is not in it.
            let end = Seq(self.first_seq_from(range.end)?.0 + 1);
            for (key, row) in self.messages(first..end, backwards, limit + 1)? {
                let point = Point::of_message(row.head.created_rev, key.seq, 0);
                if point < range.end {
                    rows.push((point, Some(Stored::Message(key.seq, Box::new(row)))));
                }
            }
        }
        rows.truncate(limit);
        Ok(rows)
    }

    /// Returns the readable ones among the first `limit` messages in the range.
    fn messages(
        &self,
        seqs: Range<Seq>,
        backwards: bool,
        limit: usize,
    ) -> Result<Vec<(at::Message, MessageRow)>, Fatal> {
        let (content, room, end) = (self.content(), self.id, self.tail.seqs().end);
        let key_of = |seq| at::Message { room, seq };
        if end.0 - seqs.start.0 > LOOKED_UP_MESSAGES_MAX {
            return content.rows(key_of(seqs.start)..key_of(seqs.end), backwards, limit);
        }
        let (mut seqs, mut rows) = (seqs.start.0..seqs.end.min(end).0, Vec::new());
        let in_order = std::iter::from_fn(|| if backwards { seqs.next_back() } else { seqs.next() });
        for key in in_order.take(limit).map(Seq).map(key_of) {
            rows.extend(content.row(key)?.map(|row| (key, row)));
        }
        Ok(rows)
    }

    fn render(&self, point: Point, stored: Option<Stored>) -> Result<Vec<Event>, Fatal> {
        let (content, room) = (self.content(), self.id);
        let row = match stored {
            None => return Ok(Vec::new()),
            Some(Stored::Message(seq, row)) => return self.render_message(seq, *row),
            Some(Stored::Other(row)) => *row,
        };
        let (seq, relation) = match row.content {
            StoredContent::Inline(_) if self.hides(point, &row)? || self.redacts_hidden_event(point, &row)? => {
                return Ok(Vec::new());
            }
            StoredContent::Inline(_) => return Ok(vec![self.inline_event(point, row)?]),
            StoredContent::Related(seq, relation) => (seq, relation),
        };
        let mut event = self.snapshot.inline_event(room, point, row)?;
        if let Some(related) = content.row(related_key(room, seq, relation, point))? {
            event.content = related.content;
            if relation == Relation::Edit
                && let Some(message) = content.row(at::Message { room, seq })?
            {
                event.dialect = dialect_of(&message);
                event.content = self.edit_content((seq, &message), point, event.content)?;
                let added = self.added_lines(seq, &message)?;
                if let Some(quoted) = added.or_else(|| message.assistant.0.as_ref().map(|_| String::new())) {
                    let mut edit = parse(&event.content);
                    if let Some(new_content) = edit.get_mut("m.new_content").filter(|it| it.is_object()) {
                        messages::add_lines(&message, new_content, &quoted);
                    }
                    event.content = edit.to_string();
                }
            }
        } else if let Some(message) = content.row(at::Message { room, seq })? {
            event.redacted_by.get_or_insert(Point::first_event(message.rev));
        } else {
            // Retention has removed the message.
            return Ok(Vec::new());
        }
        Ok(vec![event])
    }

    /// Returns what follows the text of a message: the quotation of a forward, and the labels of the present buttons.
    fn added_lines(&self, seq: Seq, row: &MessageRow) -> Result<Option<String>, Fatal> {
        let quoted = quotation(&self.snapshot.read, &self.snapshot.who, (self.id, seq), row)?;
        // A caller who has left may not read what was written since.
        let labels = buttons::matrix_line(row)?.filter(|_| self.history.reaches(Point::before(row.rev)));
        Ok(quoted.into_iter().chain(labels).reduce(|first, second| first + &second))
    }

    /// Converts a row that has its own content, and leaves out the parts that are not for the caller.
    pub(super) fn inline_event(&self, point: Point, row: TimelineRow) -> Result<Event, Fatal> {
        let Snapshot { read, who, .. } = self.snapshot;
        let mut row = pinned::without_hidden(row, self.id, &self.history);
        let has_reason = row.redacts.is_some() && row.inline_content() != "{}";
        if has_reason && blocks::is_blocked(read, row.sender, who.id)? {
            row.content = StoredContent::Inline("{}".to_owned());
        } else if self.is_for_moderators(point, &row)? {
            row.content = StoredContent::Inline(r#"{"membership":"leave"}"#.to_owned());
        } else if row.kind == MEMBER
            && row.inline_content().contains(r#""reason""#)
            && blocks::is_blocked(read, row.sender, who.id)?
        {
            // Anybody can knock, so the reason would be a way around a block.
            let mut kept = parse(row.inline_content());
            content::remove(&mut kept, &["reason"]);
            row.content = StoredContent::Inline(kept.to_string());
        }
        self.snapshot.inline_event(self.id, point, row)
    }

    /// Returns whether this is the redaction of a hidden event that is no message. The caller may have a state event from
    /// before their stay, and must learn of its redaction.
    fn redacts_hidden_event(&self, redaction: Point, row: &TimelineRow) -> Result<bool, Fatal> {
        let Some(point) = row
            .redacts
            .filter(|target| target.seq().is_none() && !self.history.is_whole())
        else {
            return Ok(false);
        };
        let key = at::Timeline { room: self.id, point };
        Ok(match self.snapshot.read.unrestricted().row(key)? {
            Some(target) if target.state_key.is_some() && self.history.has_point(redaction) => false,
            Some(target) => !key.is_in(&target, &self.history),
            None => !self.history.has_point(point),
        })
    }

    fn render_message(&self, seq: Seq, mut row: MessageRow) -> Result<Vec<Event>, Fatal> {
        // The event of a native message is made from its present row. The caller gets nothing that may have been
        // added to it after their last stay.
        let was_away = |rev| !self.history.reaches(Point::before(rev));
        let streaming = row.streaming.0;
        let has_grown = streaming != Streaming::Never && was_away(streaming.ended_rev().unwrap_or(row.rev));
        if was_away(row.rev) {
            row.mentions.0 = None;
            if row.has_edited_extras.0 {
                row.files.0.clear();
            }
        }
        let (read, room) = (&self.snapshot.read, self.id);
        let id_of = |part| EventId::new(room, Point::of_message(row.head.created_rev, seq, part));
        let mut event = self.snapshot.new_event(id_of(0), row.sender, row.sent_at_ms, MESSAGE)?;
        let Some(text) = &row.text else {
            event.redacted_by = Some(Point::first_event(row.rev));
            if MESSAGES.contains(&row.kind.as_str()) {
                event.kind = row.kind;
            }
            return Ok(vec![event]);
        };
        event.may_have_edits = self.row.event_rev > row.head.created_rev;
        event.plain_count = (streaming == Streaming::Never && row.thread.0.is_none()).then_some(row.count.0);
        let contents = match self.content().row(at::Original { room, seq })? {
            Some(OriginalRow::Event(sent)) => {
                event.transaction_id = self.snapshot.own_transaction(row.sender, sent.transaction);
                event.kind = sent.kind;
                event.content = self.first_content(&row, sent.content)?;
                return Ok(vec![event]);
            }
            original => {
                event.may_have_edits = original.is_some();
                event.dialect = dialect_of(&row);
                let text = match &original {
                    _ if has_grown => "",
                    Some(OriginalRow::Text(first)) => self.text_for_earlier_ones(&row)?.unwrap_or(first),
                    _ => text,
                };
                let quoted = self.added_lines(seq, &row)?;
                let with_quotation = quoted.map(|quoted| format!("{text}{quoted}"));
                let text = with_quotation.as_deref().unwrap_or(text);
                let with_assistant = messages::with_assistant(&row, text);
                let text = with_assistant.as_deref().unwrap_or(text);
                if let Some(content) = messages::bare_content(&row, text) {
                    event.content = content;
                    return Ok(vec![event]);
                }
                messages::native_contents(read, room, &row, text)?
            }
        };
        let part = |(part, content): (usize, serde_json::Value)| Event {
            id: id_of(part),
            content: content.to_string(),
            may_have_edits: event.may_have_edits && part == 0,
            ..event.clone()
        };
        Ok(contents.into_iter().enumerate().map(part).collect())
    }

    /// Returns the redaction of an event, or `None` if the event is not redacted.
    pub fn redaction_of(&self, event: &Event) -> Result<Option<Event>, Fatal> {
        let Some(point) = event.redacted_by else {
            return Ok(None);
        };
        let (snapshot, room) = (self.snapshot, self.id);
        let row = self.content().row(at::Timeline { room, point })?;
        let redaction = match row.filter(|row| row.kind == REDACTION) {
            Some(row) => self.inline_event(point, row)?,
            // Clients need a redaction even if it is from before Matrix was enabled, or they may not read it.
            None => snapshot.new_event(EventId::new(room, point), event.sender_number, event.at_ms, REDACTION)?,
        };
        Ok(Some(Event {
            redacts: Some(event.id),
            ..redaction
        }))
    }

    /// Returns the state event that this one replaced, unless that happened outside the caller's stays.
    pub fn replaced_by(&self, event: &Event) -> Result<Option<Event>, Fatal> {
        let previous = event.previous.filter(|_| self.history.has_point(event.id.point));
        previous.map_or(Ok(None), |point| self.follow_back(point, Point::END))
    }
}
