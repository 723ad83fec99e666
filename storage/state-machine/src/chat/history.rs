//! Reads a room's messages, singly or in pages. A page is a range of seqs, so it is found by arithmetic. Only a page
//! that starts at a given time needs a search.

mod page;
pub(crate) mod visibility;

pub(crate) use self::page::visit_messages;
pub use self::page::{PageBounds, PageSink, StoredPage};
use crate::access::history::Floor;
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

    fn may_take_long(&self) -> bool {
        is_long(self.limit.saturating_mul(self.sink.rows_per_message())) || matches!(self.from, Page::At(_))
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<PageBounds, Stop> {
        let found = read.accessible_room(who, &self.room)?;
        let tail = Floor::of(read, who, &found)?.apply_to(read.tail(found.room)?);
        let (first, end) = (tail.first_seq.0, tail.last_seq.0 + 1);
        let limit = u64::from(self.limit);
        // Compute the range of up to `limit` seqs from its start or from its end.
        let from_start = |start: u64| (start, start.saturating_add(limit).min(end));
        let from_end = |end: u64| (end.saturating_sub(limit).max(first), end);
        let (start, stop) = match self.from {
            Page::Newest => from_end(end),
            Page::After(seq) => from_start(seq.0.saturating_add(1).clamp(first, end)),
            Page::Before(seq) => from_end(seq.0.clamp(first, end)),
            Page::Around(seq) => {
                // Shift the page near either end of the history, so that it is still full.
                let (_, stop) = from_start(seq.0.clamp(first, end).saturating_sub(limit / 2).max(first));
                from_end(stop)
            }
            Page::At(time_ms) => from_start(search(read, found.room, &tail, |head| head.sent_at_max_ms >= time_ms)?.0),
        };

        let is_empty = start == stop;
        let ends = PageBounds {
            first_seq: Seq(if is_empty { 0 } else { start }),
            last_seq: Seq(if is_empty { 0 } else { stop - 1 }),
            more_before: start > first,
            more_after: stop < end,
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
            start,
            stop,
            ends,
        })?;
        Ok(ends)
    }
}

/// Returns up to `limit` messages, starting at `from`.
pub(crate) fn messages<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    name: &str,
    from: Seq,
    limit: usize,
) -> Result<Vec<(MessageHead, Message)>, Fatal> {
    let mut messages = Vec::new();
    visit_messages(&read.view, read.space, room, from, limit, &mut |seq, row| {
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
