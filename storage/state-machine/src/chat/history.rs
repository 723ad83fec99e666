//! Reads a room's messages, singly or in pages. A page is a range of seqs, so it is found by arithmetic. Only a page
//! that starts at a given time needs a search. A page ends early where messages are hidden from its reader.

#[doc(hidden)]
pub mod hidden;
mod page;
pub(crate) mod periods;
pub(crate) mod times;
pub(crate) mod visibility;

pub use self::page::{PageBounds, PageSink, StoredPage};
use crate::access::content::ContentReader;
use crate::engine::prelude::*;
use crate::engine::rows::MessageHead;
use crate::entity::Message;
use crate::names;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetMessage {
    pub room: String,
    pub seq: Seq,
}

impl TypedQuery for GetMessage {
    type Answer = Message;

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

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Message, Stop> {
        let found = read.require_room(who, &self.room)?;
        let row = read.require_message(who, &found, &self.room, self.seq)?;
        read.check_room_access(who, &self.room, &found)?;
        Ok(row.entity(self.room.clone(), self.seq))
    }
}

/// Reads a page of a room's messages into `sink`. After an error, the sink may hold some or all of the page.
pub struct GetPage<'a> {
    pub room: String,
    pub from: Page,
    pub limit: u32,
    pub sink: &'a mut (dyn PageSink + Send),
}

/// Selects a page of a room's history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Page {
    Newest,
    After(Seq),
    Before(Seq),
    /// The page with the seq in its middle.
    Around(Seq),
    /// The page that starts at this time, in milliseconds. `sent_at` need not increase with the seq, so the page starts
    /// at the first message whose `sent_at` is at or after the time.
    At(u64),
}

impl TypedQuery for GetPage<'_> {
    type Answer = PageBounds;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        is_long(self.limit.saturating_mul(self.sink.rows_per_message())) || matches!(self.from, Page::At(_))
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<PageBounds, Stop> {
        let (found, history) = read.readable_room(who, &self.room)?;
        let tail = read.tail(found.room)?;
        let parts = history.seqs(tail.seqs());
        // The page begins at this seq, ends before it, or has it in its middle.
        let anchor = match self.from {
            Page::Newest => tail.seqs().end,
            Page::After(seq) => Seq(seq.0.saturating_add(1)),
            Page::Before(seq) | Page::Around(seq) => seq,
            Page::At(time_ms) => search(read, found.room, &tail, |head| head.sent_at_max_ms >= time_ms)?,
        };
        let part = match self.from {
            Page::Newest | Page::Before(_) => parts.iter().rfind(|part| part.start < anchor).or(parts.first()),
            _ => parts.iter().find(|part| anchor < part.end).or(parts.last()),
        };
        let (first, end) = part.map_or((0, 0), |part| (part.start.0, part.end.0));
        let anchor = anchor.0.clamp(first, end);
        let limit = u64::from(self.limit);
        // Compute the range of up to `limit` seqs from its start or from its end.
        let from_start = |start: u64| (start, start.saturating_add(limit).min(end));
        let from_end = |end: u64| (end.saturating_sub(limit).max(first), end);
        let (start, stop) = match self.from {
            Page::Newest | Page::Before(_) => from_end(anchor),
            Page::After(_) | Page::At(_) => from_start(anchor),
            // Shift the page near either end, so that it is still full.
            Page::Around(_) => from_end(from_start(anchor.saturating_sub(limit / 2).max(first)).1),
        };

        let is_empty = start == stop;
        let ends = PageBounds {
            first_seq: Seq(if is_empty { 0 } else { start }),
            last_seq: Seq(if is_empty { 0 } else { stop - 1 }),
            more_before: parts.first().is_some_and(|part| part.start.0 < start),
            more_after: parts.last().is_some_and(|part| stop < part.end.0),
        };
        self.sink.take(&StoredPage {
            view: read.view,
            space: read.space,
            epoch: system.epoch,
            revision: system.revision,
            room: found.room,
            room_name: &self.room,
            undeleted_rev: found.undeleted_rev.0,
            reader: who.id,
            history: &history,
            start,
            stop,
            ends,
        })?;
        Ok(ends)
    }
}

/// Returns up to `limit` messages, starting at `from`.
pub(crate) fn messages<V: View + ?Sized>(
    content: &ContentReader<'_, V>,
    room: RoomId,
    name: &str,
    from: Seq,
    limit: usize,
) -> Result<Vec<(MessageHead, Message)>, Fatal> {
    let mut messages = Vec::new();
    content.visit_messages(room, from, limit, &mut |seq, row| {
        messages.push((row.head, row.entity(name, seq).to_message()));
        Ok(())
    })?;
    Ok(messages)
}

/// Returns the seq of the first message for which `reached` is true, or the seq after the last message if there is
/// none. `reached` must also be true for all later messages.
///
/// The result is usually near the end, so the search starts there and doubles its steps. It reads about 2·log2(distance
/// from the end) rows.
pub(crate) fn search<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    reached: impl Fn(&MessageHead) -> bool,
) -> Result<Seq, Fatal> {
    let probe = |seq: u64| -> Result<bool, Fatal> {
        let key = at::Message { room, seq: Seq(seq) }.encode(read.space);
        let mut has_reached = false;
        let is_there = read.view.look(&key, &mut |value| {
            has_reached = reached(&MessageHead::decode(value)?);
            Ok(())
        })?;
        if !is_there {
            return Err(Fatal::Corrupt(format!("message {seq} of room {room} is missing")));
        }
        Ok(has_reached)
    };
    // The result is in `low..=high`.
    let (mut low, mut high) = (tail.first_seq.0, tail.last_seq.0 + 1);
    let mut step = 1;
    while low < high {
        let seq = high.saturating_sub(step).max(low);
        if !probe(seq)? {
            low = seq + 1;
            break;
        }
        high = seq;
        step *= 2;
    }
    while low < high {
        let middle = low + (high - low) / 2;
        if probe(middle)? {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    Ok(Seq(low))
}
