//! Undoing the deletion of a room or a user (docs/adr/0035-undo.md).
//!
//! A deletion *retains* what it removes, and adds a row to a queue. Until that row expires, [`Undelete`] brings the room
//! or user back. After that, the leader's cleanup *purges* the retained rows.

pub(crate) mod members;
mod queries;
pub(crate) mod renaming;
pub(crate) mod rooms;
pub(crate) mod users;

pub(crate) use self::queries::audit_subject;
pub use self::queries::{Deletion, GetUndo, IsUndoRunning, ListDeletions};
use crate::engine::prelude::*;
use crate::engine::version::UNDO;
use crate::lists::refusals::moderation::ModerationRefusal;

const WITHIN_MS_DEFAULT: u64 = 24 * 3_600_000;
/// The number of deletions whose age one [`ExpireDeletions`] checks. The next one goes on there.
const EXPIRED_AT_ONCE: usize = 1000;

/// The settings and the progress of the queue of deletions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct UndoRow {
    /// The time that an admin has chosen.
    chosen_ms: u64,
    /// The longest time that the leader's `--erase-within` allows.
    pub within_ms_max: u64,
    /// The deletions up to this revision can no longer be undone.
    expired: Revision,
    /// The revision of the latest purge.
    pub purged_in: Revision,
}

impl Default for UndoRow {
    fn default() -> Self {
        Self {
            chosen_ms: WITHIN_MS_DEFAULT,
            within_ms_max: WITHIN_MS_DEFAULT,
            expired: Revision(0),
            purged_in: Revision(0),
        }
    }
}

impl UndoRow {
    /// Returns how long a deletion can be undone.
    pub fn within_ms(&self) -> u64 {
        self.chosen_ms.min(self.within_ms_max)
    }
}

pub fn current<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<UndoRow, Fatal> {
    Ok(Reader { view, space }.row(at::Undo {})?.unwrap_or_default())
}

fn update<V: View>(context: &mut Context<'_, V>, change: impl FnOnce(&mut UndoRow)) -> Result<(), Fatal> {
    let mut row = current(context.state, context.space)?;
    change(&mut row);
    context.put_invisible(at::Undo {}, &row);
    Ok(())
}

/// What was deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Subject {
    Room(RoomId),
    User(UserId),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DeletionRow {
    subject: Subject,
    by: UserId,
    elapsed_ms: u64,
    wall_ms: u64,
}

/// Queues the deletion that the command is about to make, and returns its number. `None` if undo is off.
/// A room that needs steps is queued even then, as a deletion that is final already.
fn enqueue<V: View>(context: &mut Context<'_, V>, subject: Subject) -> Result<Option<Revision>, Fatal> {
    if context.version < UNDO {
        return Ok(None);
    }
    if current(context.state, context.space)?.within_ms() == 0 {
        let needs_steps = match subject {
            Subject::Room(room) => context.read().tail(room)?.members > members::STEP_MEMBERS_MAX as u64,
            Subject::User(_) => false,
        };
        if !needs_steps {
            return Ok(None);
        }
        let rev = context.rev;
        update(context, |row| row.expired = rev)?;
    }
    let row = DeletionRow {
        subject,
        by: context.caller.id,
        elapsed_ms: context.now_ms(),
        wall_ms: context.wall_times()?.later_ms,
    };
    context.put_invisible(at::Deletion { rev: context.rev }, &row);
    Ok(Some(context.rev))
}

/// Takes a deletion whose rows are being purged out of the queue.
fn record_purge<V: View>(context: &mut Context<'_, V>, deletion: Revision) -> Result<(), Fatal> {
    let rev = context.rev;
    context.delete(at::Deletion { rev: deletion });
    context.touch(Touched::DiskErasure);
    update(context, |row| row.purged_in = rev)
}

fn check_admin(who: &AuthenticatedCaller) -> Result<(), Stop> {
    who.is_admin().then_some(()).ok_or(PrivilegedAction::Undo.into())
}

/// Brings a deleted room or user back. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Undelete {
    pub deletion: Revision,
    /// Another name, in place of the one that the room or user had.
    pub name: Option<String>,
}

impl Rules for Undelete {
    const PROPERTIES: Properties = Properties::new(UNDO, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let name = self.name.clone().map(AuditDetail::NewName);
        Audit::of(AuditAction::Undelete).name(self.deletion).with(name)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.name.iter().try_for_each(|name| crate::names::check("name", name))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_admin(&context.caller)?;
        let (rev, expired) = (self.deletion, current(context.state, context.space)?.expired);
        let row = context.read().row(at::Deletion { rev })?.filter(|_| rev > expired);
        let row = row.ok_or(ModerationRefusal::NoDeletion)?;
        context.check_conditions(None)?;
        context.delete(at::Deletion { rev });
        match row.subject {
            Subject::Room(room) => rooms::restore(context, room, self.name)?,
            Subject::User(user) => users::restore(context, user, self.name)?,
        }
        Ok(Applied::new(Changed))
    }
}

/// Sets how long deletions can be undone, earlier ones included. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct SetUndo {
    pub within_ms: u64,
}

impl Rules for SetUndo {
    const PROPERTIES: Properties = Properties::new(UNDO, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SetUndo).name(format!("{}ms", self.within_ms))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        check_admin(&context.caller)?;
        context.check_conditions(None)?;
        let (row, chosen_ms) = (current(context.state, context.space)?, self.within_ms);
        if chosen_ms > row.within_ms_max {
            return Err(ModerationRefusal::UndoTooLong {
                ms_max: row.within_ms_max,
            }
            .into());
        }
        if chosen_ms != row.chosen_ms {
            context.put(at::Undo {}, &UndoRow { chosen_ms, ..row });
            context.touch(Touched::Policy);
            let (within_ms_max, is_disk_low) = (row.within_ms_max, false);
            ExpireDeletions {
                within_ms_max,
                is_disk_low,
            }
            .run(context)?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Makes the deletions final whose time is over. The leader proposes it as root.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ExpireDeletions {
    pub within_ms_max: u64,
    /// Makes all deletions final.
    pub is_disk_low: bool,
}

impl ExpireDeletions {
    /// Returns whether the command would change anything at these times.
    pub fn is_due(self, view: &dyn View, space: SpaceId, elapsed_ms: u64, wall_ms: u64) -> Result<bool, Fatal> {
        Ok(self.result(&Reader { view, space }, elapsed_ms, wall_ms, 1)? != current(view, space)?)
    }

    fn run<V: View>(self, context: &mut Context<'_, V>) -> Result<(), Fatal> {
        let row = self.result(&context.read(), context.now_ms(), context.wall_ms, EXPIRED_AT_ONCE)?;
        context.put_invisible(at::Undo {}, &row);
        Ok(())
    }

    /// An age is measured on the clock that has advanced more, like that of an erasure of the disks.
    fn result<V: View + ?Sized>(
        self,
        read: &Reader<'_, V>,
        elapsed_ms: u64,
        wall_ms: u64,
        limit: usize,
    ) -> Result<UndoRow, Fatal> {
        let mut undo = current(read.view, read.space)?;
        undo.within_ms_max = self.within_ms_max;
        let wall_ms = read.wall_times(elapsed_ms, wall_ms)?.earlier_ms;
        let [from, to] = [undo.expired.0 + 1, u64::MAX].map(|rev| at::Deletion { rev: Revision(rev) });
        for (key, row) in read.rows(from..to, false, limit)? {
            let age_ms = elapsed_ms
                .saturating_sub(row.elapsed_ms)
                .max(wall_ms.saturating_sub(row.wall_ms));
            if age_ms < undo.within_ms() && !self.is_disk_low {
                break;
            }
            undo.expired = key.rev;
        }
        Ok(undo)
    }
}

impl Rules for ExpireDeletions {
    const PROPERTIES: Properties = Properties::new(UNDO, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        context.check_sweep()?;
        self.run(context)?;
        Ok(Applied::new(Changed))
    }
}

/// Makes all deletions so far final.
pub(crate) fn expire_all<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let rev = context.system.revision;
    match context.version >= UNDO {
        true => update(context, |row| row.expired = rev),
        false => Ok(()),
    }
}

/// Returns the oldest deletion, if it is final.
pub(crate) fn next_purge<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Option<Subject>, Fatal> {
    let expired = current(read.view, read.space)?.expired;
    let [from, to] = [0, expired.0 + 1].map(|rev| at::Deletion { rev: Revision(rev) });
    Ok(read.rows(from..to, false, 1)?.pop().map(|(_, row)| row.subject))
}

/// Does one step of each kind of work that deletions and [`Undelete`] have left.
pub(crate) fn continue_work<V: View>(context: &mut Context<'_, V>) -> Result<(), Stop> {
    match next_purge(&context.read())? {
        // The room's memberships end first.
        Some(Subject::Room(room)) if context.read().row(at::RoomTask { room })?.is_some() => {}
        Some(Subject::Room(room)) => rooms::purge(context, room)?,
        Some(Subject::User(user)) => users::purge(context, user)?,
        None => {}
    }
    context.next_revision();
    if let Some((key, _)) = context.read().first(&KeyGroup::all::<at::RoomTask>())? {
        members::continue_room(context, at::RoomTask::decode(&key)?.room)?;
        context.next_revision();
    }
    if let Some((key, _)) = context.read().first(&KeyGroup::all::<at::UserTask>())? {
        members::continue_user(context, at::UserTask::decode(&key)?.user)?;
        context.next_revision();
    }
    renaming::continue_next(context)
}
