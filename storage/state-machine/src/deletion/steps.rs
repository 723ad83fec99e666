//! The steps that follow when a user is deleted, or stops being an admin.

use crate::accounts::grants;
use crate::deletion::{erasure, users};
use crate::engine::prelude::*;
use crate::engine::version::SMALL_STEPS;
use crate::limits::MEMBERSHIPS_ENDED_MAX;

/// The maximum number of memberships that a deletion with Matrix ends at once. With more, it goes on in steps.
pub(crate) const ROOMS_PER_STEP_MAX: usize = 500;

/// Returns how many memberships one of the leader's steps ends, at about 30 rows each.
pub(crate) fn rooms_per_step(version: u32) -> usize {
    if version >= SMALL_STEPS { 50 } else { ROOMS_PER_STEP_MAX }
}

/// Returns how many members a step reads in search of new owners before it takes no further room.
pub(super) fn members_per_step(version: u32, rooms_max: usize) -> usize {
    let is_small = version >= SMALL_STEPS && rooms_max <= rooms_per_step(version);
    if is_small { 1000 } else { MEMBERSHIPS_ENDED_MAX }
}

/// An unfinished cleanup. It ends the sessions that the user opened for others in the revisions `from..until`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct CleanupRow {
    from: Revision,
    until: Revision,
}

/// Does the first step of a user's deletion, and returns whether the user is gone.
pub(crate) fn after_deletion<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    rooms_max: usize,
) -> Result<bool, Stop> {
    let (from, until) = (Revision(0), context.rev);
    // A large first step is only worth its time if it is also the last.
    let rooms = context
        .read()
        .pairs(&KeyGroup::of::<at::UserRoom>(user), rooms_max + 1)?;
    let rooms_max = match context.version >= SMALL_STEPS && rooms.len() > rooms_max {
        true => rooms_per_step(context.version),
        false => rooms_max,
    };
    step(context, user, CleanupRow { from, until }, Some(rooms_max))
}

/// Does the first step for a user who is no longer an admin.
pub(crate) fn after_demotion<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Stop> {
    let (from, until) = (Revision(0), context.rev);
    step(context, user, CleanupRow { from, until }, None).map(drop)
}

pub(crate) fn next_task<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Option<(UserId, CleanupRow)>, Fatal> {
    let Some((key, value)) = (Reader { view, space }).first(&KeyGroup::all::<at::Cleanup>())? else {
        return Ok(None);
    };
    Ok(Some((at::Cleanup::decode(&key)?.user, CleanupRow::from_bytes(&value)?)))
}

/// Does one step, and returns whether it was the last. `rooms_max` is `None` unless the user is being deleted.
pub(crate) fn step<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    task: CleanupRow,
    rooms_max: Option<usize>,
) -> Result<bool, Stop> {
    let from = grants::end_sessions(context, user, task.from..task.until)?;
    let mut is_done = from == task.until;
    if is_done && let Some(rooms_max) = rooms_max {
        let row = context.read().user(user)?;
        is_done = users::leave_rooms(context, user, &row.name, rooms_max)?;
        if is_done && !erasure::enqueue_if_requested(context, user)? {
            users::remove_account(context, user, &row)?;
        }
    }
    if !is_done {
        context.put_invisible(at::Cleanup { user }, &CleanupRow { from, ..task });
    } else if context.read().row(at::Cleanup { user })?.is_some() {
        context.delete_invisible(at::Cleanup { user });
    }
    Ok(is_done)
}
