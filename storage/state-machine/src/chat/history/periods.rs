//! The periods in which a Matrix room showed its events to more users than its members. An event keeps the visibility
//! that the room had when it was sent.
//!
//! Periods that ended below cluster version 6 are not known. Their owners were promised that the change hides them.

use std::ops::Range;

use super::visibility::bound_at;
use crate::access::event_ids::Point;
use crate::access::history::MatrixRoomRow;
use crate::access::stays::Bound;
use crate::engine::prelude::*;
use crate::engine::version::STAYS;

/// The maximum number of ended periods of each kind. Beyond it, the oldest is hidden from those who come later.
const PERIODS_MAX: usize = 32;

/// Each period includes the events that began and ended it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct PeriodsRow {
    /// These include the world-readable ones.
    pub(crate) shared: Vec<Range<Bound>>,
    pub(crate) world_readable: Vec<Range<Bound>>,
    pub(crate) invited: Vec<Range<Bound>>,
}

/// Records the periods that end with the room's newest event, which has replaced the visibility of `previous`.
pub(crate) fn record<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    (before, previous): (MatrixRoomRow, Option<Point>),
    (after, event): (MatrixRoomRow, Point),
) -> Result<(), Fatal> {
    let starts = [
        before.shared_from.filter(|_| after.shared_from.is_none()),
        before
            .world_readable_from
            .filter(|_| after.world_readable_from.is_none()),
        previous.filter(|_| before.shows_since_invitation),
    ];
    if context.version < STAYS || after.is_native || starts.iter().all(Option::is_none) {
        return Ok(());
    }
    let read = context.read();
    let (tail, mut row) = (read.tail(room)?, read.row(at::Periods { room })?.unwrap_or_default());
    let lists = [&mut row.shared, &mut row.world_readable, &mut row.invited];
    for (periods, start) in lists.into_iter().zip(starts) {
        let Some(start) = start else { continue };
        if periods.len() == PERIODS_MAX {
            periods.remove(0);
        }
        periods.push(bound_at(&read, room, &tail, start)?..Bound::after_messages(event.next(), &tail));
    }
    context.put_invisible(at::Periods { room }, &row);
    Ok(())
}
