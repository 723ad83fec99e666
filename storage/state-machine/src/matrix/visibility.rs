//! Follows the events that set the history visibility. [`crate::access::stays`] applies it.

use crate::access::event_ids::Point;
use crate::access::event_kinds::ENCRYPTION;
use crate::access::history::MatrixRoomRow;
use crate::access::room_state::state_event;
use crate::chat::history::visibility::may_hide;
use crate::engine::prelude::*;

/// Applies the `m.room.history_visibility` event at `point`. An unknown value counts as the strictest one.
pub(super) fn change(row: &mut MatrixRoomRow, point: Point, visibility: Option<&str>) {
    let since = |before: Option<Point>, holds: bool| holds.then(|| before.unwrap_or(point));
    // A native room keeps its stays itself, and the event only tells clients of its rule.
    let is_shared = row.is_native || matches!(visibility, Some("shared" | "world_readable"));
    row.shared_from = since(row.shared_from, is_shared);
    row.world_readable_from = since(row.world_readable_from, visibility == Some("world_readable"));
    row.shows_since_invitation = visibility == Some("invited");
}

/// What keeps a room's messages from some of those who can enter it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protection {
    Encryption,
    HiddenHistory,
}

pub fn protection_of(view: &dyn View, room: RoomId) -> Result<Option<Protection>, Fatal> {
    let space = SpaceId::MAIN;
    let read = &Reader { view, space };
    if state_event(read, room, ENCRYPTION, "")?.is_some() {
        return Ok(Some(Protection::Encryption));
    }
    Ok(may_hide(read, room, read.tail(room)?.first_seq)?.then_some(Protection::HiddenHistory))
}
