//! The work that follows a command if it is too much for that command, as when a user is deleted, is suspended or
//! stops being an admin, or a file is deleted.
//!
//! The command that causes the work does the first step, which is usually the only one. Otherwise it stores a task, and
//! the leader proposes the [`next_steps`] until no task is left. A new leader continues where the previous one stopped.

use crate::accounts::grants::dismissal;
use crate::accounts::grants::logins::LapseLogin;
use crate::accounts::sessions::apps;
use crate::accounts::suspensions;
use crate::bus::eviction;
use crate::chat::members::renames;
use crate::chat::messages::forwards;
use crate::chat::{files, push};
pub use crate::deletion::steps::CleanupRow;
use crate::deletion::steps::{next_task, rooms_per_step, step};
use crate::deletion::users;
#[doc(hidden)]
pub use crate::deletion::users::FinishDeletion;
use crate::engine::prelude::*;
use crate::engine::version::{SEPARATE_WORK, SMALL_STEPS, STEPWISE_DELETION};
use crate::lists::commands::Command;
use crate::lists::migration;
use crate::policy::look_alikes;
use crate::{matrix, undo};

/// One command continues this many kinds of work. If more are pending, they take turns.
const KINDS_PER_STEP_MAX: usize = 2;

/// The number of a [`Work`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct CleanupTurnRow(u32);

/// Does the next step of an unfinished cleanup, whatever its kind. Root only.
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

/// Does the next step of one kind of work, so that a kind that fails holds no other up. Root only.
///
/// ```script
/// raise-version 7
/// create-user alice
/// @alice ContinueWork Some 14
/// ContinueWork Some 14
/// ---
/// 1 @0 version=7
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @1 refused Forbidden: only root may remove expired data
/// 4 @1 swept
/// ```
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ContinueWork {
    /// `None` stands for the suspensions that have reached their end.
    kind: Option<Work>,
}

impl Rules for ContinueWork {
    const PROPERTIES: Properties = Properties::new(SEPARATE_WORK, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        let more = if let Some(work) = self.kind {
            work.step(context)?;
            work.is_pending(&context.read())?
        } else {
            suspensions::lift_expired(context)?;
            suspensions::is_expiry_due(context.state, context.space, context.now_ms())?
        };
        Ok(Applied::new(Swept { more }))
    }
}

/// Returns the commands that take the next step of each unfinished kind of work, at `now_ms` on the replicated clock.
#[doc(hidden)]
pub fn next_steps(view: &dyn View, space: SpaceId, now_ms: u64) -> Result<Vec<Command>, Fatal> {
    let read = Reader { view, space };
    let mut kinds: Vec<Option<Work>> = pending(&read)?.into_iter().map(Some).collect();
    kinds.extend(suspensions::is_expiry_due(view, space, now_ms)?.then_some(None));
    if read.version()? < SEPARATE_WORK && !kinds.is_empty() {
        return Ok(vec![ContinueCleanup::default().into()]);
    }
    let steps = kinds.into_iter().map(|kind| ContinueWork { kind }.into());
    Ok(steps
        .chain(LapseLogin::if_due(&read, now_ms)?.map(Command::from))
        .collect())
}

/// Asks whether the steps that follow a request are unfinished. Root only.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HasSteps {
    /// Some rooms lack the event of this user's new name or profile.
    Profile(String),
    /// The user with this name is still in some rooms.
    Deletion(String),
    /// This room lacks events of the one that it has replaced.
    Upgrade(RoomId),
}

impl TypedQuery for HasSteps {
    type Answer = bool;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<bool, Stop> {
        Ok(match self {
            _ if !who.is_root() => false,
            Self::Profile(name) => match read.user_named(name)? {
                Some(user) => {
                    read.renames()?.iter().any(|rename| rename.user == user.id)
                        || matrix::mirror::spreading::has_profile_task(read, user.id)?
                }
                None => false,
            },
            Self::Deletion(name) => users::unfinished(read, name)?.is_some(),
            &mut Self::Upgrade(room) => read.row(at::UpgradeTask { room })?.is_some(),
        })
    }
}

/// The kinds of work, named after the rows of their tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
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
    Upgrade,
    AppSweep,
    Forwards,
    TopicBackfill,
}

impl Work {
    const ALL: [Self; 19] = [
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
        Self::Upgrade,
        Self::AppSweep,
        Self::Forwards,
        Self::TopicBackfill,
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
            Self::Upgrade => has(KeyGroup::all::<at::UpgradeTask>()),
            Self::AppSweep => has(KeyGroup::all::<at::AppSweep>()),
            Self::Forwards => has(KeyGroup::all::<at::ForwardTask>()),
            Self::TopicBackfill => has(KeyGroup::all::<at::TopicBackfill>()),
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
            Self::AppSweep => apps::continue_sweep(context)?,
            Self::Forwards => forwards::ending::continue_next(context)?,
            Self::TopicBackfill => matrix::mirror::topics::continue_backfill(context)?,
            Self::Undo => undo::continue_work(context)?,
            Self::Cleanup => continue_user(context)?,
            Self::Upgrade => matrix::create::copying::continue_next(context)?,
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

/// Like [`is_due`], without the work after a new name, profile or key, an upgrade, or the end of a forward. An erasure of
/// the disks waits for this, and a user must not be able to put that off.
pub(crate) fn may_delete<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    let kinds = pending(&Reader { view, space })?;
    Ok(kinds
        .iter()
        .any(|work| !matches!(work, Work::Renames | Work::Spreading | Work::Upgrade | Work::Forwards)))
}
