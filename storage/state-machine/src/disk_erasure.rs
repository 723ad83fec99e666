//! Requests to erase deleted data from the nodes' disks (docs/adr/0024-erasing-disks.md).
//!
//! [`EraseDisks`] stores a request, which is named by its revision. The leader then finishes the deletions that are
//! under way, and proposes [`PrepareDiskErasure`]. Each node erases its own disk once the request is prepared.

use crate::chat::files;
use crate::deletion::{copies, erasure};
use crate::engine::prelude::*;
use crate::engine::version::DISK_ERASURE;
use crate::feeds::audit;
use crate::lists::cleanup;
use crate::policy::enforce::has_strict_deletion;
use crate::undo;

/// The cluster version from which an erasure deletes the audit records that are exported.
const AUDIT_ERASURE: u32 = 6;
/// How long a request waits for earlier audit records to be exported. It then leaves those that are not. A node reports
/// its progress every 10 s.
const AUDIT_WAIT_MS: u64 = 15_000;

/// The latest request. All fields are zero until there is one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct DiskErasure {
    pub requested: Revision,
    /// The request before it.
    pub previous: Revision,
    /// Whether the leader made the request by itself.
    pub is_scheduled: bool,
    /// The latest request whose deletions are finished.
    pub prepared: Revision,
    /// The revision in which they were finished.
    pub prepared_in: Revision,
    /// The time of the request, on the replicated clock and on the wall clock.
    elapsed_ms: u64,
    wall_ms: u64,
    /// A request that is being prepared, and the revision up to which it has passed the queue of deleted files.
    passed: Since<6, (Revision, Revision)>,
    /// A request, and how far it has erased [`copies`].
    copies: Since<6, (Revision, copies::Cursor)>,
}

impl DiskErasure {
    /// Returns the time since the request, or since the cluster began if there is none. It uses the clock that has
    /// advanced more, because the replicated clock can stand still and the wall clock can go back.
    pub fn age_ms(&self, elapsed_ms: u64, wall_ms: u64) -> u64 {
        match self.requested {
            Revision(0) => elapsed_ms,
            _ => (elapsed_ms.saturating_sub(self.elapsed_ms)).max(wall_ms.saturating_sub(self.wall_ms)),
        }
    }

    /// Returns the request that waits for [`PrepareDiskErasure`], if there is one.
    pub fn unprepared(&self) -> Option<Revision> {
        (self.requested > self.prepared).then_some(self.requested)
    }
}

/// Returns the latest request.
pub fn current<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<DiskErasure, Fatal> {
    Ok(Reader { view, space }.row(at::DiskErasure {})?.unwrap_or_default())
}

/// Asks all nodes to erase from their disks what has been deleted so far. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct EraseDisks {
    /// Lets the nodes start at different times, and spares the deletions that can still be undone.
    pub is_scheduled: bool,
}

impl Rules for EraseDisks {
    const PROPERTIES: Properties = Properties::new(DISK_ERASURE, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::EraseDisks)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::EraseDisks.only_if(context.caller.is_admin())?;
        context.check_conditions(None)?;
        if !self.is_scheduled {
            undo::expire_all(context)?;
        }
        let before = current(context.state, context.space)?;
        let row = DiskErasure {
            requested: context.rev,
            previous: before.requested,
            is_scheduled: self.is_scheduled,
            elapsed_ms: context.now_ms(),
            wall_ms: context.wall_times()?.later_ms,
            ..before
        };
        context.put(at::DiskErasure {}, &row);
        context.touch(Touched::DiskErasure);
        Ok(Applied::new(Changed))
    }
}

/// Removes a bounded number of the copies of deleted data, and of the files that have lost their last reference. If
/// none is left, it marks the request as prepared. It does nothing while other deletions are unfinished. Root only: the
/// leader proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct PrepareDiskErasure {
    pub request: Revision,
}

impl PrepareDiskErasure {
    pub fn new(request: Revision) -> Self {
        Self { request }
    }

    /// Returns whether more copies are left.
    fn erase_copies<V: View>(self, context: &mut Context<'_, V>, row: &mut DiskErasure) -> Result<bool, Stop> {
        let (request, cursor) = &mut row.copies.0;
        if *request != self.request {
            (*request, *cursor) = (self.request, copies::Cursor::default());
        }
        // Readers need the names of recent deletions, so an automatic erasure leaves those to the next one.
        let kept_from = if row.is_scheduled { row.previous } else { self.request };
        copies::erase_some(context, cursor, kept_from)
    }
}

impl Rules for PrepareDiskErasure {
    const PROPERTIES: Properties = Properties::new(DISK_ERASURE, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        let mut row = current(context.state, context.space)?;
        let is_open = row.prepared < self.request && self.request <= row.requested;
        if !is_open || is_deleting(context.state, context.space)? {
            return Ok(Applied::new(Swept { more: false }));
        }
        let exported_to = audit::first_unexported(&context.read())?.map_or(self.request, |rev| rev.min(self.request));
        let erases_audit = context.version >= AUDIT_ERASURE;
        let age_ms = row.age_ms(context.now_ms(), context.wall_times()?.earlier_ms);
        if erases_audit && exported_to < self.request && age_ms < AUDIT_WAIT_MS {
            return Ok(Applied::new(Swept { more: false }));
        }
        let (before, (request, passed)) = (row, row.passed.0);
        let passed = if request == self.request { passed } else { Revision(0) };
        let next = match has_strict_deletion(&context.read())? && self.erase_copies(context, &mut row)? {
            true => Some(passed),
            false => files::deleted::erase(context, self.request, passed)?,
        };
        if erases_audit && next.is_none() {
            audit::trim(context, exported_to)?;
        }
        match next {
            // Older cluster versions have no queue, and store no progress.
            Some(Revision(0)) => {}
            Some(passed) => row.passed.0 = (self.request, passed),
            None => (row.prepared, row.prepared_in, row.passed) = (self.request, context.rev, Since::default()),
        }
        if row != before {
            context.put(at::DiskErasure {}, &row);
            context.touch(Touched::DiskErasure);
        }
        let more = next.is_some();
        Ok(Applied::new(Swept { more }))
    }
}

/// Returns whether the leader has yet to finish deleting a user or a file, a bulk redaction, or releasing a deleted room's files.
pub fn is_deleting<V: View>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    for group in [KeyGroup::all::<at::Purging>(), KeyGroup::all::<at::DroppedRoom>()] {
        if (Reader { view, space }).first(&group)?.is_some() {
            return Ok(true);
        }
    }
    Ok(cleanup::may_delete(view, space)? || erasure::is_due(view, space)?)
}

/// Reads the latest request. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct GetDiskErasure {}

impl TypedQuery for GetDiskErasure {
    type Answer = DiskErasure;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<DiskErasure, Stop> {
        match who.is_admin() {
            true => Ok(current(read.view, read.space)?),
            false => Err(PrivilegedAction::EraseDisks.into()),
        }
    }
}
