//! An index of the journal by room, so that the group or hook of one room can skip the changes of other rooms.
//!
//! A room is indexed only for a while after one of its queues took deliveries. So writes in other rooms add no rows, and
//! deleting a queue needs no cleanup. A reader whose position is not covered reads the journal.

use std::collections::BTreeMap;

use super::{WAKE_INTERVAL_REVISIONS, room_of};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::view::Overlay;

/// The cluster version that brings the index.
pub(crate) const ROOM_INDEX: u32 = 6;
/// Keys begin with a block of this many revisions, so that one range deletion trims all rooms. Stored keys depend on it.
const BLOCK: u64 = 4096;
/// A take keeps its room indexed for at least half as many revisions.
const INDEXED_REVISIONS: u64 = 65_536;
const _: () = assert!(
    INDEXED_REVISIONS / 2 > WAKE_INTERVAL_REVISIONS,
    "a waiting queue takes in time"
);
/// A copy of the row that ends last. After its end, an entry need not look up its rooms.
const ANY_ROOM: at::IndexedRoom = at::IndexedRoom { room: RoomId(0) };

/// The index has all changes of the room between these revisions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct IndexedRoomRow {
    after: Revision,
    through: Revision,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomEntryRow {
    /// The first revision of the log entry.
    first: Revision,
}

fn key(room: RoomId, last: Revision) -> at::RoomEntry {
    let block = last.0 / BLOCK;
    at::RoomEntry { block, room, last }
}

/// Starts or extends the indexing of a room.
pub(crate) fn renew<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    if context.version < ROOM_INDEX {
        return Ok(());
    }
    let (read, now) = (context.read(), context.system.revision);
    let running = read.row(at::IndexedRoom { room })?.filter(|row| row.through >= now);
    let is_due = running.is_none_or(|row| row.through.0 - now.0 < INDEXED_REVISIONS / 2);
    if is_due && read.row(at::Room { room })?.is_some() {
        let row = IndexedRoomRow {
            after: running.map_or(now, |row| row.after),
            through: Revision(now.0 + INDEXED_REVISIONS),
        };
        context.put_invisible(at::IndexedRoom { room }, &row);
        context.put_invisible(ANY_ROOM, &row);
    }
    Ok(())
}

/// Adds the changes of the log entry that begins with the revision `first`. They are sorted by revision.
pub(crate) fn record<V: View>(
    state: &mut Overlay<V>,
    space: SpaceId,
    first: Revision,
    touched: &[(Revision, Touched)],
) -> Result<(), Fatal> {
    let is_indexed = |view: &Overlay<V>, key: at::IndexedRoom| -> Result<bool, Fatal> {
        Ok(Reader { view, space }.row(key)?.is_some_and(|row| row.through >= first))
    };
    if !is_indexed(state, ANY_ROOM)? {
        return Ok(());
    }
    let mut last_changes = BTreeMap::new();
    for &(rev, part) in touched {
        if let Some(room) = room_of(part) {
            last_changes.insert((rev.0 / BLOCK, room), rev);
        }
    }
    for ((_, room), last) in last_changes {
        if is_indexed(state, at::IndexedRoom { room })? {
            state.put(key(room, last).encode(space), RoomEntryRow { first }.to_bytes());
        }
    }
    Ok(())
}

/// The index of one room.
pub(super) struct RoomIndex {
    room: RoomId,
    row: IndexedRoomRow,
}

impl RoomIndex {
    pub(super) fn of<V: View + ?Sized>(read: &Reader<'_, V>, room: Option<RoomId>) -> Result<Option<Self>, Fatal> {
        let Some(room) = room else { return Ok(None) };
        Ok(read.row(at::IndexedRoom { room })?.map(|row| Self { room, row }))
    }

    /// Returns a revision to which a reader at `seen` can skip without missing a change of the room. It never passes the
    /// end of a block or of the journal.
    pub(super) fn skip<V: View + ?Sized>(&self, read: &Reader<'_, V>, seen: Revision) -> Result<Revision, Fatal> {
        if !(self.row.after..self.row.through).contains(&seen) {
            return Ok(seen);
        }
        let from = key(self.room, Revision(seen.0 + 1));
        let block_end = Revision((from.block + 1) * BLOCK - 1);
        let to = successor(&key(self.room, block_end).encode(read.space));
        let target = match read.view.scan(&from.encode(read.space), &to, false, 1)?.pop() {
            Some((_, value)) => Revision(RoomEntryRow::from_bytes(&value)?.first.0 - 1),
            None => block_end.min(journal::last(read.view, read.space)?.unwrap_or(seen)),
        };
        Ok(target.clamp(seen, self.row.through))
    }
}

/// Deletes the blocks that end before `kept_from`, after the journal was trimmed.
pub(super) fn trim<V: View>(context: &mut Context<'_, V>, kept_from: Revision) -> Result<(), Fatal> {
    let [from, to] = [Revision(0), kept_from].map(|rev| key(RoomId(0), rev).encode(context.space));
    if !context.state.scan(&from, &to, false, 1)?.is_empty() {
        context.state.delete_range(from, to);
    }
    Ok(())
}
