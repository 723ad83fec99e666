//! Lists the memberships of a room's call, so that they can be ended, and so that they cannot fill the room's state.

use serde_json::{Value, json};

use super::{CallHolder, MATRIX_CALLS};
use crate::access::event_ids::Point;
use crate::access::event_kinds::CALL_MEMBER;
use crate::access::room_state::{self, TimelineRow};
use crate::chat::rooms::{listing, retained};
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::timeline::Timeline;

/// The devices in one call. A further one is refused.
pub(crate) const DEVICES_MAX: usize = 256;
/// The devices of one user in one call. A further one replaces the oldest.
pub const USER_DEVICES_MAX: usize = 4;
/// The calls of one user. A further one is refused, so that nobody can make the leader's rounds long.
pub(crate) const USER_CALLS_MAX: usize = 8;
/// The ended memberships that stay in a room's state, and those of one user. Beyond that, the oldest leaves the state. A
/// client that has missed its end lets it expire.
const ENDED_MAX: usize = DEVICES_MAX;
const USER_ENDED_MAX: usize = 2 * USER_DEVICES_MAX;
/// Element Call sends about 500 bytes.
pub(super) const CONTENT_BYTES_MAX: usize = 2 << 10;
/// What clients assume for a membership without `expires`.
const TTL_DEFAULT_MS: u64 = 4 * 3_600_000;
/// A membership that is not renewed ends after this time, whatever it says.
const TTL_MAX_MS: u64 = 24 * 3_600_000;
/// One command ends the memberships of this many users.
const STEP_USERS_MAX: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
struct Membership {
    holder: CallHolder,
    event: Point,
    /// On the wall clock, which clients use too.
    expires_ms: u64,
}

/// The least recently renewed comes first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct CallMembersRow(Vec<Membership>);

/// The empty events that are still in the state, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct CallLeavesRow(Vec<(UserId, Point)>);

/// The rooms in whose calls a user has been. The user may have left some of them.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct UserCallsRow(Vec<RoomId>);

fn count_call<V: View>(context: &mut Context<'_, V>, user: UserId, new: RoomId) -> Result<(), Stop> {
    let (read, mut rooms) = (context.read(), vec![new]);
    for room in read.row(at::UserCalls { user })?.unwrap_or_default().0 {
        let members = read.row(at::CallMembers { room })?.unwrap_or_default().0;
        if room != new && members.iter().any(|it| it.holder.user == user) {
            rooms.push(room);
        }
    }
    MatrixRefusal::MatrixCallFull.unless(rooms.len() <= USER_CALLS_MAX)?;
    context.put_invisible(at::UserCalls { user }, &UserCallsRow(rooms));
    Ok(())
}

/// The time on the replicated clock, which ends sessions, and on the wall clock.
#[derive(Clone, Copy)]
pub(crate) struct Clocks {
    pub(crate) now_ms: u64,
    pub(crate) wall_ms: u64,
}

/// Returns the event if it is part of the current state. An erasure or pruning may have removed it.
fn current<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, point: Point) -> Result<Option<TimelineRow>, Fatal> {
    Ok(match read.unrestricted().row(at::Timeline { room, point })? {
        Some(event) if room_state::is_current(read, room, point, &event)? => Some(event),
        _ => None,
    })
}

impl Membership {
    fn is_over<V: View + ?Sized>(&self, read: &Reader<'_, V>, room: RoomId, clocks: Clocks) -> Result<bool, Fatal> {
        Ok(self.expires_ms <= clocks.wall_ms
            || !self.holder.may_stay(read, room, clocks.now_ms)?
            || current(read, room, self.event)?.is_none_or(|event| event.inline_content() == "{}"))
    }
}

impl CallMembersRow {
    /// Returns the command that ends the next memberships that are over.
    pub(crate) fn next_end<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        room: RoomId,
        clocks: Clocks,
    ) -> Result<Option<EndCallMembers>, Fatal> {
        let mut users = Vec::new();
        for membership in &self.0 {
            let user = membership.holder.user;
            if users.len() < STEP_USERS_MAX && !users.contains(&user) && membership.is_over(read, room, clocks)? {
                users.push(user);
            }
        }
        Ok((!users.is_empty()).then_some(EndCallMembers { room, users }))
    }
}

/// Both rows of a room, while a command changes them.
pub(super) struct Members {
    room: RoomId,
    joined: Vec<Membership>,
    left: Vec<(UserId, Point)>,
}

impl Members {
    pub(super) fn read<V: View>(read: &Reader<'_, V>, room: RoomId) -> Result<Self, Fatal> {
        Ok(Self {
            room,
            joined: read.row(at::CallMembers { room })?.unwrap_or_default().0,
            left: read.row(at::CallLeaves { room })?.unwrap_or_default().0,
        })
    }

    /// Call it for an event that is about to be replaced.
    pub(super) fn forget(&mut self, event: Point) {
        self.joined.retain(|it| it.event != event);
        self.left.retain(|(_, point)| *point != event);
    }

    pub(super) fn add_join<V: View>(
        &mut self,
        context: &mut Context<'_, V>,
        holder: CallHolder,
        key: &str,
        content: &Value,
    ) -> Result<Point, Stop> {
        let own = Vec::from_iter(self.joined.iter().filter(|it| it.holder.user == holder.user).copied());
        count_call(context, holder.user, self.room)?;
        if own.len() >= USER_DEVICES_MAX {
            self.end(context, own[0])?;
        }
        MatrixRefusal::MatrixCallFull.unless(self.joined.len() < DEVICES_MAX)?;
        let event = self.write(context, holder.user, key, content)?;
        // An event that is sent again keeps its time.
        let (room, point) = (self.room, event);
        let sent_ms = context
            .read()
            .unrestricted()
            .require(at::Timeline { room, point })?
            .at_ms;
        let created_ms = content["created_ts"].as_u64().unwrap_or(sent_ms);
        let expires_ms = created_ms.saturating_add(content["expires"].as_u64().unwrap_or(TTL_DEFAULT_MS));
        self.joined.push(Membership {
            holder,
            event,
            expires_ms: expires_ms.min(context.wall_ms.saturating_add(TTL_MAX_MS)),
        });
        Ok(event)
    }

    pub(super) fn add_leave<V: View>(
        &mut self,
        context: &mut Context<'_, V>,
        user: UserId,
        key: &str,
    ) -> Result<Point, Fatal> {
        let own = Vec::from_iter((0..self.left.len()).filter(|index| self.left[*index].0 == user));
        if own.len() >= USER_ENDED_MAX || self.left.len() >= ENDED_MAX {
            let (_, point) = self.left.remove(if own.len() >= USER_ENDED_MAX { own[0] } else { 0 });
            if let Some(event) = current(&context.read(), self.room, point)? {
                Timeline::require(context, self.room)?.drop_state(point, &event);
            }
        }
        let event = self.write(context, user, key, &json!({}))?;
        self.left.push((user, event));
        Ok(event)
    }

    fn end<V: View>(&mut self, context: &mut Context<'_, V>, membership: Membership) -> Result<(), Fatal> {
        self.forget(membership.event);
        if let Some(key) = current(&context.read(), self.room, membership.event)?.and_then(|event| event.state_key) {
            self.add_leave(context, membership.holder.user, &key)?;
        }
        Ok(())
    }

    fn write<V: View>(
        &self,
        context: &mut Context<'_, V>,
        sender: UserId,
        key: &str,
        content: &Value,
    ) -> Result<Point, Fatal> {
        context.next_revision();
        let mut timeline = Timeline::require(context, self.room)?;
        timeline.sender = sender;
        timeline.put_state(CALL_MEMBER, key, content)
    }

    pub(super) fn store<V: View>(self, context: &mut Context<'_, V>) -> Result<(), Fatal> {
        let (room, has_call) = (self.room, !self.joined.is_empty());
        match has_call {
            true => context.put_invisible(at::CallMembers { room }, &CallMembersRow(self.joined)),
            false => context.delete_invisible(at::CallMembers { room }),
        }
        context.put_invisible(at::CallLeaves { room }, &CallLeavesRow(self.left));
        listing::set_matrix_call(context, room, has_call)
    }
}

/// Ends the call memberships of these users that have expired, or that they may no longer have. Root only: the leader
/// proposes it.
///
/// ```script
/// raise-version 7
/// create-user ada
/// @ada EndCallMembers 1 1 1
/// EndCallMembers 1 1 1
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @1 refused Forbidden: only root may remove expired data
/// 4 @1 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndCallMembers {
    room: RoomId,
    users: Vec<UserId>,
}

impl Rules for EndCallMembers {
    const PROPERTIES: Properties = Properties::new(MATRIX_CALLS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.users.truncate(STEP_USERS_MAX);
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        let (read, room, mut over) = (context.read(), self.room, Vec::new());
        let (now_ms, wall_ms) = (context.now_ms(), context.wall_ms);
        let mut members = Members::read(&read, room)?;
        for membership in members.joined.iter().filter(|it| self.users.contains(&it.holder.user)) {
            if membership.is_over(&read, room, Clocks { now_ms, wall_ms })? {
                over.push(*membership);
            }
        }
        if over.is_empty() {
            return Ok(Applied::new(Changed));
        }
        if retained::find(&read, room)?.is_none() {
            context.delete_invisible(at::CallMembers { room });
            return Ok(Applied::new(Changed));
        }
        // A room that comes back must not show its last call as running.
        retained::open(context, room, |context| {
            over.into_iter().try_for_each(|it| members.end(context, it))?;
            members.store(context)
        })?;
        Ok(Applied::new(Changed))
    }
}
