//! The newest changes of one room, encoded once for all its readers. This module does no IO; [`super::tails`] and
//! [`super`] decide which reader queries the state, and when.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use quorate_state_machine::accounts::erasure::ERASED_NAME;
use quorate_state_machine::{EventBody, Position, Revision, RoomChange, RoomChangeBody, RoomChanges, Seq};

use super::{CHUNK_BYTES, FIRST_ITEMS, ITEMS_MAX, QUERY_BYTES};
use crate::streams::sse;

/// The maximum bytes cached per room, equal to the result of one query. The newest chunk is kept even if it is larger.
/// This is enough for all readers that are woken by the same change; a reader further behind queries the state itself.
pub(super) const ROOM_BYTES_MAX: usize = QUERY_BYTES;

/// Encoded events (frames) that share one allocation of about [`CHUNK_BYTES`]. A reader that holds any part of a chunk
/// keeps the whole allocation alive.
#[derive(Debug)]
pub(super) struct Chunk {
    frames: Bytes,
    /// For each frame, the position after it and its end offset in `frames`.
    ends: Vec<(Position, usize)>,
    /// The memory that the chunk uses.
    bytes: usize,
    /// The oldest message that an edit or a redaction in the chunk shows again.
    oldest_changed: Option<Seq>,
    /// Whether the chunk ends with the event for the room's deletion, which ends the stream.
    is_last: bool,
}

/// A part of a chunk that is being sent to a reader.
#[derive(Debug, PartialEq)]
pub(super) struct Piece {
    pub(super) frames: Bytes,
    pub(super) events: usize,
    /// The reader's position once it has received the last frame of this piece.
    pub(super) position: Position,
    /// No edit or redaction in the piece shows an older message than this. `None` if there is neither.
    pub(super) oldest_changed: Option<Seq>,
    /// Whether the piece ends with the event for the room's deletion, which ends the stream.
    pub(super) is_last: bool,
}

impl Chunk {
    fn end(&self) -> Position {
        let (end, _) = self.ends.last().expect("a chunk has a frame");
        *end
    }

    /// Returns the part of the chunk that a reader at `position` has not received yet.
    fn after(&self, position: Position) -> Option<Piece> {
        let seen = self
            .ends
            .partition_point(|(end, _)| sort_key(*end) <= sort_key(position));
        let start = match seen.checked_sub(1) {
            Some(last_seen) => self.ends[last_seen].1,
            None => 0,
        };
        (seen < self.ends.len()).then(|| Piece {
            frames: self.frames.slice(start..),
            events: self.ends.len() - seen,
            position: self.end(),
            oldest_changed: self.oldest_changed,
            is_last: self.is_last,
        })
    }

    pub(super) fn whole(self) -> Piece {
        Piece {
            position: self.end(),
            events: self.ends.len(),
            frames: self.frames,
            oldest_changed: self.oldest_changed,
            is_last: self.is_last,
        }
    }
}

/// The changes from one query, encoded as frames.
#[derive(Debug, Default)]
pub(super) struct EncodedChanges {
    pub(super) chunks: Vec<Chunk>,
    pub(super) events: usize,
    /// The item limit for the next query, estimated from the encoded size of these changes.
    pub(super) items_next: Option<u32>,
    /// Whether a message was edited or redacted, or the room has changed, as it does when retention removes messages.
    /// Each may make previously encoded frames stale. So may a reaction whose key is erased.
    rewrites: bool,
}

/// The encoded changes that one query returned, and the position at which the next query continues.
pub(super) struct Page {
    pub(super) encoded: EncodedChanges,
    /// The position up to which all of the room's changes are included.
    pub(super) next: Position,
    pub(super) more: bool,
}

/// Encodes the changes that one query returned. Stops after the change that brings the encoded size to [`QUERY_BYTES`].
pub(super) fn page(room: &str, changes: RoomChanges) -> Page {
    let RoomChanges { items, next, more, .. } = changes;
    let count = items.len();
    let written = encode_up_to(room, items, QUERY_BYTES);
    let cut = written.chunks.last().filter(|_| written.events < count).map(Chunk::end);
    Page {
        encoded: written,
        next: cut.unwrap_or(next),
        more: more || cut.is_some(),
    }
}

#[cfg(test)]
pub(super) fn encode(room: &str, changes: Vec<RoomChange>) -> EncodedChanges {
    encode_up_to(room, changes, usize::MAX)
}

fn encode_up_to(room: &str, changes: Vec<RoomChange>, bytes_max: usize) -> EncodedChanges {
    let mut written = EncodedChanges::default();
    let (mut frames, mut ends) = (BytesMut::new(), Vec::new());
    let (mut bytes, mut oldest_changed) = (0, None);
    for change in changes {
        let position = change.position;
        oldest_changed = oldest_changed.into_iter().chain(change.body.changed_seq()).min();
        written.rewrites |= match &change.body {
            RoomChangeBody::Event(event) => {
                matches!(&event.body, EventBody::Reaction { key, .. } if key == ERASED_NAME)
            }
            body => matches!(
                body,
                RoomChangeBody::Edited(_) | RoomChangeBody::Redacted(_) | RoomChangeBody::Room(_)
            ),
        };
        let is_last = sse::change(&mut frames, room, change);
        ends.push((position, frames.len()));
        written.events += 1;
        if frames.len() >= CHUNK_BYTES || is_last {
            bytes += frames.len();
            let (frames, ends) = (std::mem::take(&mut frames), std::mem::take(&mut ends));
            written.chunks.push(chunk(frames, ends, oldest_changed.take(), is_last));
        }
        if is_last || bytes >= bytes_max {
            break;
        }
    }
    if !ends.is_empty() {
        bytes += frames.len();
        written.chunks.push(chunk(frames, ends, oldest_changed, false));
    }
    written.items_next = bytes.checked_div(written.events).map(|average| {
        let fit = QUERY_BYTES / average.max(1);
        u32::try_from(fit).unwrap_or(ITEMS_MAX).clamp(1, ITEMS_MAX)
    });
    written
}

fn chunk(frames: BytesMut, mut ends: Vec<(Position, usize)>, oldest_changed: Option<Seq>, is_last: bool) -> Chunk {
    ends.shrink_to_fit();
    Chunk {
        bytes: frames.capacity() + std::mem::size_of_val(ends.as_slice()),
        frames: frames.freeze(),
        ends,
        oldest_changed,
        is_last,
    }
}

/// Returns a key for ordering positions. Only positions of the same epoch can be compared; restoring a backup begins a
/// new epoch.
fn sort_key(position: Position) -> (Revision, u32) {
    (position.revision, position.index)
}

/// Returns whether all changes of `revision` are at or before `position`.
fn covers(position: Position, revision: Revision) -> bool {
    sort_key(position) >= (revision, Position::WHOLE)
}

/// The result of looking up a reader's position in the room's cache of recent changes.
#[derive(Debug, PartialEq)]
pub(super) enum Lookup {
    /// The reader has every change that this node knows of.
    UpToDate,
    /// These pieces are all the changes up to `next`.
    Pieces { pieces: Vec<Piece>, next: Position },
    /// The cache is out of date, and newer changes must be read from the state.
    Stale,
    /// The cache does not cover the reader's position, so the reader must query the state itself.
    OutOfRange,
}

#[derive(Debug)]
pub(super) struct Ring {
    /// The range of positions that `chunks` covers completely. `None` before the first query.
    span: Option<(Position, Position)>,
    /// The encoded changes. Each message in them has the content that it had when the newest chunk was read.
    chunks: VecDeque<Chunk>,
    bytes: usize,
    /// Whether the last query was truncated, so that more changes are waiting.
    more: bool,
    /// The number of items for the next query.
    items: u32,
}

impl Default for Ring {
    fn default() -> Self {
        Self {
            span: None,
            chunks: VecDeque::new(),
            bytes: 0,
            more: false,
            items: FIRST_ITEMS,
        }
    }
}

impl Ring {
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the cached changes for a reader that has everything up to `position`. `notified` is the room's latest
    /// revision that this node was notified of. Cached changes are returned only while no newer change is known,
    /// because that change could have redacted a cached text.
    pub(super) fn lookup(&self, position: Position, notified: Revision) -> Lookup {
        let Some((from, to)) = self.span else {
            return Lookup::Stale;
        };
        if (position.epoch, position.space) != (to.epoch, to.space) || sort_key(position) < sort_key(from) {
            return Lookup::OutOfRange;
        }
        if sort_key(position) > sort_key(to) && covers(position, notified) {
            return Lookup::UpToDate;
        }
        if self.more || !covers(to, notified) {
            return Lookup::Stale;
        }
        if sort_key(position) >= sort_key(to) {
            return Lookup::UpToDate;
        }
        Lookup::Pieces {
            pieces: self.after(position),
            next: to,
        }
    }

    /// Returns the cached events after `position`, which must be within `self.span`.
    fn after(&self, position: Position) -> Vec<Piece> {
        let seen = self
            .chunks
            .partition_point(|chunk| sort_key(chunk.end()) <= sort_key(position));
        self.chunks
            .range(seen..)
            .filter_map(|chunk| chunk.after(position))
            .collect()
    }

    /// Returns the start position and item limit of the next query that fills the cache. The reader at `position` runs
    /// it for all readers.
    pub(super) fn next_query(&self, position: Position) -> (Position, u32) {
        (self.span.map_or(position, |(_, to)| to), self.items)
    }

    /// Appends the result of a query that started at `after`, and returns the events for the reader at `position`.
    ///
    /// Returns `None` if the reader must look up its position again. That happens in two cases. If the result ends
    /// before the reader's position, the cache restarts at that position. If an edit or redaction made the cache start
    /// after the reader's position, the reader must query the state.
    pub(super) fn extend(
        &mut self,
        after: Position,
        written: EncodedChanges,
        next: Position,
        more: bool,
        position: Position,
    ) -> Option<(Vec<Piece>, Position)> {
        let continues = self.span.is_some_and(|(_, to)| to == after);
        if !continues || written.rewrites {
            self.clear(after);
        }
        let (from, _) = self.span.unwrap_or((after, after));
        self.items = written.items_next.unwrap_or(self.items);
        self.bytes += written.chunks.iter().map(|chunk| chunk.bytes).sum::<usize>();
        self.chunks.extend(written.chunks);
        self.span = Some((from, next));
        self.more = more;
        let mine = (sort_key(from)..=sort_key(next)).contains(&sort_key(position));
        let mine = mine.then(|| (self.after(position), next));
        if sort_key(position) > sort_key(next) {
            self.clear(position);
            self.more = false;
        }
        while self.bytes > ROOM_BYTES_MAX
            && self.chunks.len() > 1
            && let Some(oldest) = self.chunks.pop_front()
        {
            self.bytes -= oldest.bytes;
            self.span = Some((oldest.end(), next));
        }
        mine
    }

    /// Empties the cache, so that it next fills with the changes after `position`.
    fn clear(&mut self, position: Position) {
        self.chunks.clear();
        self.bytes = 0;
        self.span = Some((position, position));
    }

    /// Frees the cached chunks. Readers that have not yet received all cached changes must then query the state
    /// themselves.
    pub(super) fn evict(&mut self) {
        if let Some((_, to)) = self.span {
            self.clear(to);
        }
        self.chunks.shrink_to_fit();
    }
}

#[cfg(test)]
pub(super) mod testing {
    use std::ops::RangeInclusive;

    use quorate_state_machine::{Epoch, Event, EventBody, RoomId, SpaceId};

    use super::*;

    pub(in super::super) fn at(revision: u64) -> Position {
        Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(revision))
    }

    pub(in super::super) fn change(position: Position) -> RoomChange {
        let body = RoomChangeBody::Event(Event {
            space: SpaceId::MAIN,
            room: RoomId(1),
            rev: position.revision,
            body: EventBody::Room,
        });
        RoomChange { position, body }
    }

    /// Returns one change per revision.
    pub(in super::super) fn room_changes(revisions: RangeInclusive<u64>) -> Vec<RoomChange> {
        revisions.map(|revision| change(at(revision))).collect()
    }
}

#[cfg(test)]
mod tests;
