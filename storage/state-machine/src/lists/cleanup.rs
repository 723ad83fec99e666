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
use crate::engine::version::{SMALL_STEPS, STEPWISE_DELETION};
use crate::lists::migration;
use crate::policy::look_alikes;
use crate::{matrix, undo};

/// One command continues this many kinds of work. If more are pending, they take turns.
const KINDS_PER_STEP_MAX: usize = 2;

/// The number of a [`Work`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct CleanupTurnRow(u32);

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
        let postponed = take_turns(context)?;
        for work in Work::ALL.into_iter().filter(|work| !postponed.contains(work)) {
            work.step(context)?;
        }
        let more = is_due(context.state, context.space)?
            || suspensions::is_expiry_due(context.state, context.space, context.now_ms())?;
        Ok(Applied::new(Swept { more }))
    }
}

/// Asks whether some rooms still lack the event of this user's new name or profile. Root only.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IsProfileSpreading(pub String);

impl TypedQuery for IsProfileSpreading {
    type Answer = bool;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<bool, Stop> {
        let Some(user) = read.user_named(&self.0)?.filter(|_| who.is_root()) else {
            return Ok(false);
        };
        Ok(read.renames()?.iter().any(|rename| rename.user == user.id)
            || matrix::mirror::spreading::has_profile_task(read, user.id)?)
    }
}

/// The kinds of work, named after the rows of their tasks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Work {
    Eviction,
    RemovedFile,
    EventRelease,
    LookAlikeBackfill,
    AddressBackfill,
    MatrixBackfill,
    StaysBackfill,
    EndedService,
    GrantSweep,
    Migration,
    FormerState,
    Renames,
    Spreading,
    Undo,
    Cleanup,
}

impl Work {
    const ALL: [Self; 15] = [
        Self::Eviction,
        Self::RemovedFile,
        Self::EventRelease,
        Self::LookAlikeBackfill,
        Self::AddressBackfill,
        Self::MatrixBackfill,
        Self::StaysBackfill,
        Self::EndedService,
        Self::GrantSweep,
        Self::Migration,
        Self::FormerState,
        Self::Renames,
        Self::Spreading,
        Self::Undo,
        Self::Cleanup,
    ];

    fn is_pending<V: View + ?Sized>(self, read: &Reader<'_, V>) -> Result<bool, Fatal> {
        let has = |tasks: KeyGroup| read.first(&tasks).map(|task| task.is_some());
        match self {
            Self::Eviction => has(KeyGroup::all::<at::Eviction>()),
            Self::RemovedFile => has(KeyGroup::all::<at::RemovedFile>()),
            Self::EventRelease => has(KeyGroup::all::<at::EventRelease>()),
            Self::LookAlikeBackfill => has(KeyGroup::all::<at::LookAlikeBackfill>()),
            Self::AddressBackfill => has(KeyGroup::all::<at::AddressBackfill>()),
            Self::MatrixBackfill => has(KeyGroup::all::<at::MatrixBackfill>()),
            Self::StaysBackfill => has(KeyGroup::all::<at::StaysBackfill>()),
            Self::EndedService => has(KeyGroup::all::<at::EndedService>()),
            Self::GrantSweep => has(KeyGroup::all::<at::GrantSweep>()),
            Self::Migration => has(KeyGroup::all::<at::Migration>()),
            Self::FormerState => has(KeyGroup::all::<at::FormerState>()),
            Self::Spreading => has(KeyGroup::all::<at::Spreading>()),
            Self::Cleanup => has(KeyGroup::all::<at::Cleanup>()),
            Self::Renames => Ok(!read.renames()?.is_empty()),
            Self::Undo => Ok(has(KeyGroup::all::<at::RoomTask>())?
                || has(KeyGroup::all::<at::UserTask>())?
                || has(KeyGroup::all::<at::Renaming>())?
                || undo::next_purge(read)?.is_some()),
        }
    }

    /// Does nothing if there is no task.
    fn step<V: View>(self, context: &mut Context<'_, V>) -> Result<(), Stop> {
        // Below `SMALL_STEPS`, the kinds before `Renames` share a revision.
        if self == Self::Renames || context.version >= SMALL_STEPS {
            context.next_revision();
        }
        match self {
            Self::Eviction => eviction::continue_next(context)?,
            Self::RemovedFile => files::continue_removal(context)?,
            Self::EventRelease => files::events::continue_release(context)?,
            Self::LookAlikeBackfill => look_alikes::continue_backfill(context)?,
            Self::AddressBackfill => push::continue_backfill(context)?,
            Self::MatrixBackfill => matrix::continue_backfill(context)?,
            Self::StaysBackfill => matrix::earlier_stays::continue_backfill(context)?,
            Self::EndedService => matrix::app_services::sessions::continue_ending(context)?,
            Self::GrantSweep => dismissal::continue_sweep(context)?,
            Self::Migration => migration::step(context)?,
            Self::FormerState => matrix::continue_erasing_former(context)?,
            Self::Renames => renames::continue_next(context)?,
            Self::Spreading => matrix::mirror::spreading::continue_next(context)?,
            Self::Undo => undo::continue_work(context)?,
            Self::Cleanup => continue_user(context)?,
        }
        Ok(())
    }
}

fn continue_user<V: View>(context: &mut Context<'_, V>) -> Result<(), Stop> {
    if let Some((user, task)) = next_task(context.state, context.space)? {
        let is_deleting = context.read().user(user)?.is_deleting.0;
        let rooms_max = is_deleting.then_some(rooms_per_step(context.version));
        step(context, user, task, rooms_max)?;
    }
    Ok(())
}

fn pending<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Vec<Work>, Fatal> {
    let mut kinds = Vec::new();
    for work in Work::ALL {
        kinds.extend(work.is_pending(read)?.then_some(work));
    }
    Ok(kinds)
}

/// Returns the kinds that wait for a later command.
fn take_turns<V: View>(context: &mut Context<'_, V>) -> Result<Vec<Work>, Fatal> {
    if context.version < SMALL_STEPS {
        return Ok(Vec::new());
    }
    let mut kinds = pending(&context.read())?;
    if let Some(CleanupTurnRow(first)) = context.read().row(at::CleanupTurn {})? {
        kinds.sort_by_key(|work| first > *work as u32);
        context.delete_invisible(at::CleanupTurn {});
    }
    let postponed: Vec<Work> = kinds.into_iter().skip(KINDS_PER_STEP_MAX).collect();
    if let Some(&next) = postponed.first() {
        context.put_invisible(at::CleanupTurn {}, &CleanupTurnRow(next as u32));
    }
    Ok(postponed)
}

/// Returns whether any cleanup is unfinished.
pub fn is_due<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(!pending(&Reader { view, space })?.is_empty())
}

/// Like [`is_due`], without the work after a new name, profile or key. An erasure of the disks waits for this, and a user
/// must not be able to put that off.
pub(crate) fn may_delete<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let kinds = pending(&Reader { view, space })?;
    Ok(kinds
        .iter()
        .any(|work| !matches!(work, Work::Renames | Work::Spreading)))
}
