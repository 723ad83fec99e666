//! Decides who sees an invitation in a native room: the invited user, and those whom the power levels showed as
//! moderators when it was sent. Root sees all, because it reads for bridges and pushers.
//!
//! A sync cannot withdraw an event or add an earlier one. So a later role in the room must not change which events show.

use super::RoomView;
use crate::access::event_ids::Point;
use crate::access::event_kinds::{MEMBER, POWER_LEVELS};
use crate::access::levels;
use crate::access::room_state::{self, TimelineRow, state_event};
use crate::engine::prelude::*;
use crate::entity::Role;

/// The caller's role according to one event of the power levels.
pub(super) struct RoleSince {
    since: Point,
    previous: Option<Point>,
    role: Role,
}

impl RoomView<'_> {
    /// Returns whether the event is an invitation, or the end of one, that the caller must not learn of.
    pub(super) fn hides(&self, point: Point, event: &TimelineRow) -> Result<bool, Fatal> {
        let (room, me) = (self.id, self.snapshot.who.id);
        let is_about_other = event.kind == MEMBER && event.subject().is_some_and(|user| user != me);
        if !self.row.is_native || !is_about_other || self.snapshot.who.is_admin() {
            return Ok(false);
        }
        let has = |event: &TimelineRow, word: &str| room_state::parse(event.inline_content())["membership"] == word;
        let hides_invitation =
            |point, event: &TimelineRow| Ok(has(event, "invite") && self.role_at(point)? == Role::Member);
        match event.previous {
            Some(point) if has(event, "leave") => hides_invitation(
                point,
                &self
                    .snapshot
                    .read
                    .unrestricted()
                    .require(at::Timeline { room, point })?,
            ),
            _ => hides_invitation(point, event),
        }
    }

    /// Returns the role that the caller had at a point. A view reads each event of the power levels at most once.
    fn role_at(&self, wanted: Point) -> Result<Role, Fatal> {
        let (read, room, mut roles) = (&self.snapshot.read, self.id, self.roles.borrow_mut());
        while roles.last().is_none_or(|last| last.since > wanted) {
            let event = match roles.last().map(|last| last.previous) {
                None => state_event(read, room, POWER_LEVELS, "")?,
                Some(Some(point)) => Some((point, read.unrestricted().require(at::Timeline { room, point })?)),
                Some(None) => None,
            };
            let Some((since, event)) = event else {
                return Ok(Role::Member);
            };
            let own_id = self.snapshot.user_id(self.snapshot.who.id)?;
            roles.push(RoleSince {
                since,
                previous: event.previous,
                role: levels::role_of(&room_state::parse(event.inline_content())["users"][own_id]),
            });
        }
        Ok(roles[roles.partition_point(|it| it.since > wanted)].role)
    }
}
