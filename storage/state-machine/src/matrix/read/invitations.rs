//! Decides who sees an invitation in a native room: the invited user, and those whom the power levels showed as
//! moderators when it was sent. Root sees all, because it reads for bridges and pushers.
//! The policy can extend that to bans. The others then see a banned member leave.
//!
//! A sync cannot withdraw an event or add an earlier one. So a later role in the room must not change which events show.
//!
//! A Matrix room shows its invitations to all members. Its bans go by the present power levels instead, because a new
//! moderator must find the earlier bans in a Matrix client to lift them.

use super::{RoomView, read_once};
use crate::access::event_ids::Point;
use crate::access::event_kinds::{MEMBER, POWER_LEVELS};
use crate::access::history::Membership;
use crate::access::room_state::{self, TimelineRow, state_event};
use crate::access::{bans, levels};
use crate::engine::prelude::*;
use crate::entity::Role;

/// The caller's role according to one event of the power levels.
pub(super) struct RoleSince {
    since: Point,
    previous: Option<Point>,
    role: Role,
}

fn membership(event: &TimelineRow) -> Option<Membership> {
    Membership::parse(room_state::parse(event.inline_content())["membership"].as_str()?)
}

impl RoomView<'_> {
    /// Returns whether the event is an invitation or a ban, or the end of one, that the caller must not learn of.
    pub(super) fn hides(&self, point: Point, event: &TimelineRow) -> Result<bool, Fatal> {
        let is_ban = match self.guarded_membership(event)? {
            Some(Membership::Invite) => return self.is_for_moderators(point, event),
            Some(Membership::Ban) if self.is_for_moderators(point, event)? => true,
            Some(Membership::Leave) => false,
            _ => return Ok(false),
        };
        // The event shows only if it ends something that the caller has seen.
        let (room, Some(point)) = (self.id, event.previous) else {
            return Ok(is_ban);
        };
        let previous = self
            .snapshot
            .read
            .unrestricted()
            .require(at::Timeline { room, point })?;
        Ok(is_ban && membership(&previous) == Some(Membership::Leave) || self.is_for_moderators(point, &previous)?)
    }

    /// Returns whether only moderators get the event's content, and the caller was none at its time.
    pub(super) fn is_for_moderators(&self, point: Point, event: &TimelineRow) -> Result<bool, Fatal> {
        let is_private = match self.guarded_membership(event)? {
            membership if !self.row.is_native => return Ok(membership == Some(Membership::Ban)),
            Some(Membership::Invite) => true,
            Some(Membership::Ban) => bans::are_private(&self.snapshot.read, false)?,
            _ => false,
        };
        Ok(is_private && self.role_at(point)? == Role::Member)
    }

    /// Returns the membership that the event sets, if these rules apply to the event and the caller.
    fn guarded_membership(&self, event: &TimelineRow) -> Result<Option<Membership>, Fatal> {
        let who = &self.snapshot.who;
        let is_about_other = event.kind == MEMBER && event.subject().is_some_and(|user| user != who.id);
        // Most member events of a Matrix room are no ban and end none, and so need neither a read nor parsing.
        let may_be_guarded = || {
            ["\"ban\"", "\"leave\""]
                .iter()
                .any(|word| event.inline_content().contains(word))
        };
        let is_guarded = is_about_other
            && !who.is_admin()
            && (self.row.is_native || may_be_guarded() && self.hides_bans_by_level()?);
        Ok(is_guarded.then(|| membership(event)).flatten())
    }

    /// Returns whether the caller may not learn of the bans of this Matrix room. A view decides that once.
    fn hides_bans_by_level(&self) -> Result<bool, Fatal> {
        let (read, who) = (&self.snapshot.read, &self.snapshot.who);
        read_once(&self.hides_bans, (), || {
            if !bans::are_private(read, true)? {
                return Ok(false);
            }
            let name = &read.room(self.id)?.name;
            // A power level outlives the membership.
            Ok(
                self.history.has_ended()
                    || bans::are_hidden_by_level(read, who, &read.require(at::RoomName { name })?)?,
            )
        })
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
                // Pruning may have removed earlier levels.
                return Ok(roles.last().map_or(Role::Member, |oldest| oldest.role));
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
