//! The work that follows a command if it is too much for that command, as when a user is deleted, is suspended or
//! stops being an admin, or a file is deleted.
//!
//! The command that causes the work does the first step, which is usually the only one. Otherwise it stores a task, and
//! the leader proposes [`ContinueCleanup`] until no task is left. A new leader continues where the previous one stopped.

use crate::accounts::grants::dismissal;
use crate::accounts::suspensions;
use crate::bus::eviction;
use crate::chat::members::renames;
use crate::chat::{files, push};
pub use crate::deletion::steps::CleanupRow;
use crate::deletion::steps::{next_task, rooms_per_step, step};
use crate::engine::prelude::*;
use crate::engine::version::STEPWISE_DELETION;
use crate::lists::migration;
use crate::policy::look_alikes;
use crate::{matrix, undo};

/// Does the next step of an unfinished cleanup. Root only: the leader proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct ContinueCleanup {}

impl Rules for ContinueCleanup {
    const PROPERTIES: Properties = Properties::new(STEPWISE_DELETION, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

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
        files::events::continue_release(context)?;
        look_alikes::continue_backfill(context)?;
        push::continue_backfill(context)?;
        matrix::continue_backfill(context)?;
        matrix::earlier_stays::continue_backfill(context)?;
        matrix::app_services::sessions::continue_ending(context)?;
        dismissal::continue_sweep(context)?;
        migration::step(context)?;
        matrix::continue_erasing_former(context)?;
        context.next_revision();
        renames::continue_next(context)?;
        matrix::mirror::spreading::continue_next(context)?;
        undo::continue_work(context)?;
        if let Some((user, task)) = next_task(context.state, context.space)? {
            let is_deleting = context.read().user(user)?.is_deleting.0;
            let rooms_max = is_deleting.then_some(rooms_per_step(context.version));
            step(context, user, task, rooms_max)?;
        }
        let more = is_due(context.state, context.space)?
            || suspensions::is_expiry_due(context.state, context.space, context.now_ms())?;
        Ok(Applied::new(Swept { more }))
    }
}

/// Returns whether any cleanup is unfinished.
pub fn is_due<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let read = Reader { view, space };
    Ok(!read.renames()?.is_empty()
        || read.first(&KeyGroup::all::<at::Spreading>())?.is_some()
        || may_delete(view, space)?)
}

/// Like [`is_due`], without the work after a new name, profile or key. An erasure of the disks waits for this, and a user
/// must not be able to put that off.
pub(crate) fn may_delete<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let tasks = [
        KeyGroup::all::<at::Cleanup>(),
        KeyGroup::all::<at::Eviction>(),
        KeyGroup::all::<at::EndedService>(),
        KeyGroup::all::<at::GrantSweep>(),
        KeyGroup::all::<at::RemovedFile>(),
        KeyGroup::all::<at::EventRelease>(),
        KeyGroup::all::<at::LookAlikeBackfill>(),
        KeyGroup::all::<at::AddressBackfill>(),
        KeyGroup::all::<at::MatrixBackfill>(),
        KeyGroup::all::<at::StaysBackfill>(),
        KeyGroup::all::<at::Migration>(),
        KeyGroup::all::<at::RoomTask>(),
        KeyGroup::all::<at::UserTask>(),
        KeyGroup::all::<at::Renaming>(),
        KeyGroup::all::<at::FormerState>(),
    ];
    for group in tasks {
        if (Reader { view, space }).first(&group)?.is_some() {
            return Ok(true);
        }
    }
    Ok(undo::next_purge(&Reader { view, space })?.is_some())
}
