//! The work that follows a command if it is too much for that command, as when a user is deleted, is suspended or
//! stops being an admin, or a file is deleted.
//!
//! The command that causes the work does the first step, which is usually the only one. Otherwise it stores a task, and
//! the leader proposes [`ContinueCleanup`] until no task is left. A new leader continues where the previous one stopped.

use bincode::{Decode, Encode};

use crate::accounts::{deletion, erasure, grants};
use crate::bus::eviction;
use crate::chat::{files, push};
use crate::engine::apply::{Applied, Context, Guests, Properties, Rules, Swept};
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::read::Reader;
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::Row;
use crate::engine::version::STEPWISE_DELETION;
use crate::engine::view::View;
use crate::ids::{Revision, SpaceId, UserId};
use crate::lists::audit::Audit;
use crate::moderation::suspensions;
use crate::policy::look_alikes;
use crate::{matrix, undo};

/// The maximum number of memberships that one of the leader's steps ends. It is small, so that other writes do not wait
/// long behind a step.
pub(super) const ROOMS_PER_STEP_MAX: usize = 500;

/// An unfinished cleanup. It ends the sessions that the user opened for others in the revisions `from..until`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct CleanupRow {
    from: Revision,
    until: Revision,
}

/// Does the next step of an unfinished cleanup. Root only: the leader proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct ContinueCleanup {}

impl Rules for ContinueCleanup {
    const PROPERTIES: Properties = Properties::new(STEPWISE_DELETION, Guests::Refused).long().frees_space();

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        suspensions::lift_expired(context)?;
        eviction::continue_next(context)?;
        files::continue_removal(context)?;
        look_alikes::continue_backfill(context)?;
        push::continue_backfill(context)?;
        matrix::continue_backfill(context)?;
        context.next_revision();
        undo::continue_work(context)?;
        if let Some((user, task)) = next_task(context.state, context.space)? {
            let is_deleting = context.read().user(user)?.is_deleting.0;
            step(context, user, task, is_deleting.then_some(ROOMS_PER_STEP_MAX))?;
        }
        let more = is_due(context.state, context.space)?
            || suspensions::is_expiry_due(context.state, context.space, context.now_ms())?;
        Ok(Applied::new(Swept { more }))
    }
}

/// Returns whether any cleanup is unfinished.
pub fn is_due<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let tasks = [
        KeyGroup::all::<at::Cleanup>(),
        KeyGroup::all::<at::Eviction>(),
        KeyGroup::all::<at::RemovedFile>(),
        KeyGroup::all::<at::LookAlikeBackfill>(),
        KeyGroup::all::<at::AddressBackfill>(),
        KeyGroup::all::<at::MatrixBackfill>(),
        KeyGroup::all::<at::RoomTask>(),
        KeyGroup::all::<at::UserTask>(),
    ];
    for group in tasks {
        if (Reader { view, space }).first(&group)?.is_some() {
            return Ok(true);
        }
    }
    Ok(undo::next_purge(&Reader { view, space })?.is_some())
}

/// Does the first step of a user's deletion, and returns whether the user is gone.
pub(super) fn after_deletion<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    rooms_max: usize,
) -> Result<bool, Stop> {
    let (from, until) = (Revision(0), context.rev);
    step(context, user, CleanupRow { from, until }, Some(rooms_max))
}

/// Does the first step for a user who is no longer an admin.
pub(super) fn after_demotion<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Stop> {
    let (from, until) = (Revision(0), context.rev);
    step(context, user, CleanupRow { from, until }, None).map(drop)
}

fn next_task<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Option<(UserId, CleanupRow)>, Fatal> {
    let Some((key, value)) = (Reader { view, space }).first(&KeyGroup::all::<at::Cleanup>())? else {
        return Ok(None);
    };
    Ok(Some((at::Cleanup::decode(&key)?.user, CleanupRow::from_bytes(&value)?)))
}

/// Does one step, and returns whether it was the last. `rooms_max` is `None` unless the user is being deleted.
fn step<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    task: CleanupRow,
    rooms_max: Option<usize>,
) -> Result<bool, Stop> {
    let from = grants::end_sessions(context, user, task.from..task.until)?;
    let mut is_done = from == task.until;
    if is_done && let Some(rooms_max) = rooms_max {
        let row = context.read().user(user)?;
        is_done = deletion::leave_rooms(context, user, &row.name, rooms_max)?;
        if is_done && !erasure::enqueue_if_requested(context, user)? {
            deletion::remove_account(context, user, &row)?;
        }
    }
    if !is_done {
        context.put_invisible(at::Cleanup { user }, &CleanupRow { from, ..task });
    } else if context.read().row(at::Cleanup { user })?.is_some() {
        context.delete_invisible(at::Cleanup { user });
    }
    Ok(is_done)
}
