//! Adds to a user's history what a change of their membership in a Matrix room lets them read.

use super::Timeline;
use crate::access::event_ids::Point;
use crate::access::event_kinds::HISTORY_VISIBILITY;
use crate::access::history::Stay;
use crate::access::room_state::state_event;
use crate::access::stays::{Bound, History};
use crate::chat::history::visibility::bound_at;
use crate::engine::prelude::*;
use crate::engine::version::STAYS;

impl<V: View> Timeline<'_, '_, V> {
    fn keeps_stays(&self) -> bool {
        !self.row.is_native && self.context.version >= STAYS
    }

    /// Returns the point from which the present visibility shows the room to a user with this invitation.
    pub(super) fn shown_from(&self, invitation: Option<Point>) -> Result<Option<Point>, Fatal> {
        let invitation = invitation.filter(|_| self.row.shows_since_invitation);
        if invitation.is_none() || !self.keeps_stays() {
            return Ok(invitation);
        }
        let visibility = state_event(&self.context.read(), self.room, HISTORY_VISIBILITY, "")?;
        Ok(invitation.max(visibility.map(|(point, _)| point)))
    }

    /// Adds what the room has shown to invited users between an invitation and the event that has just replaced it.
    pub(super) fn record_invitation(&mut self, user: UserId, invitation: Point, event: Point) -> Result<(), Fatal> {
        if !self.keeps_stays() {
            return Ok(());
        }
        let (read, room) = (self.context.read(), self.room);
        let mut periods = read.row(at::Periods { room })?.unwrap_or_default().invited;
        periods.retain(|period| invitation < period.end.point);
        // A deleted room has no tail, and an invitation that ends with it shows nothing.
        let Some(tail) = read.row(at::RoomTail { room })? else {
            return Ok(());
        };
        if let Some(first) = periods.first_mut().filter(|first| first.start.point < invitation) {
            first.start = bound_at(&read, room, &tail, invitation)?;
        }
        if let Some(from) = self.shown_from(Some(invitation))? {
            periods.push(bound_at(&read, room, &tail, from)?..Bound::after_messages(event.next(), &tail));
        }
        if !periods.is_empty() {
            let earlier = History::stored(&read, user, room)?.unwrap_or(History::NONE);
            periods
                .into_iter()
                .fold(earlier, History::with)
                .store(self.context, user, room);
        }
        Ok(())
    }

    /// Adds a stay that has just begun or ended. A join also opens all that was shared before it.
    pub(super) fn record_stay(&mut self, user: UserId, stay: Stay) -> Result<(), Fatal> {
        if !self.keeps_stays() {
            return Ok(());
        }
        let (read, room) = (self.context.read(), self.room);
        let stored = History::stored(&read, user, room)?;
        let history = if let Some(left) = stay.left {
            let end = Bound::after_messages(left.next(), &read.tail(room)?);
            stored.unwrap_or_else(|| History::since(stay)).until(end)
        } else {
            let shared = read.row(at::Periods { room })?.unwrap_or_default().shared;
            if stored.is_none() && shared.is_empty() {
                return Ok(());
            }
            let own = stored.unwrap_or(History::NONE).with(stay.start()..Bound::END);
            shared.into_iter().fold(own, History::with)
        };
        history.store(self.context, user, room);
        Ok(())
    }
}
