//! Finds the event that is nearest to a time.

use super::{Event, RoomView};
use crate::access::event_ids::Point;
use crate::chat::history::times;
use crate::engine::prelude::*;

/// The maximum number of hidden events within the caller's stays that a search passes. It then goes by the messages.
const HIDDEN_MAX: usize = 256;

impl RoomView<'_> {
    /// Returns the earliest readable event from this time on, or if `backwards` the latest one up to it.
    #[doc(hidden)]
    pub fn event_near(&self, at_ms: u64, backwards: bool) -> Result<Option<Event>, Fatal> {
        let split_ms = at_ms.saturating_add(u64::from(backwards));
        let mut events = Vec::from_iter(self.other_event_near(split_ms, backwards)?);
        for seq in times::candidates(&self.content(), self.id, split_ms, backwards)? {
            if let Some(point) = self.point_of(seq)? {
                events.extend(self.event(point)?);
            }
        }
        events.retain(|event| (event.at_ms < split_ms) == backwards);
        events.sort_by_key(|event| (event.at_ms, event.id.point));
        Ok(if backwards {
            events.pop()
        } else {
            events.into_iter().next()
        })
    }

    /// Searches the events that are no messages. They have the leader's time, so they are in order.
    fn other_event_near(&self, split_ms: u64, backwards: bool) -> Result<Option<Event>, Fatal> {
        let key = |point| at::Timeline { room: self.id, point };
        let all = self.snapshot.read.unrestricted();
        let (mut low, mut high) = (0, self.row.event_rev.0 + 1);
        while low < high {
            let middle = low + (high - low) / 2;
            let keys = key(Point::before(Revision(middle)))..key(Point::END);
            match all.rows(keys, false, 1)?.pop() {
                Some((found, row)) if row.at_ms < split_ms => low = found.point.rev.0 + 1,
                _ => high = middle,
            }
        }
        let split = Point::before(Revision(low));
        let mut range = if backwards {
            Point::START..split
        } else {
            split..Point::END
        };
        for _ in 0..HIDDEN_MAX {
            let mut next = self.in_stays(range.clone(), backwards, 1, |part, limit| {
                self.content().scan(key(part.start)..key(part.end), backwards, limit)
            })?;
            let Some((found, _)) = next.pop() else { break };
            match self.event(found.point)? {
                Some(event) => return Ok(Some(event)),
                None if backwards => range.end = found.point,
                None => range.start = found.point.next(),
            }
        }
        Ok(None)
    }
}
