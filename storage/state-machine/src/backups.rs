//! The schedule by which the cluster backs itself up, and the node that does the work
//! (docs/adr/0036-scheduled-backups.md).

use crate::engine::prelude::*;
use crate::engine::version::SCHEDULED_BACKUPS;
use crate::engine::view::Overlay;

/// The key in root's private data under which `backup now` asks for a base.
#[doc(hidden)]
pub const BASE_KEY: &str = "backup-now";
/// The key in root's private data under which `--take-over` stores its permission.
#[doc(hidden)]
pub const TAKE_OVER_KEY: &str = "backup-take-over";
pub const PLACE_BYTES_MAX: usize = 1024;
const EVERY_MS_MIN: u64 = 1000;
const KEEP_MS_MAX: u64 = 3660 * 24 * 3_600_000;

/// What an operator chooses.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Plan {
    /// An absolute path, or `s3://BUCKET/PREFIX`.
    pub place: String,
    /// The time between two bases.
    pub every_ms: u64,
    /// The age at which a base is removed.
    pub keep_ms: u64,
}

impl Plan {
    pub fn check(&self) -> Result<(), Rejection> {
        let path = &self.place;
        let why = if !(path.starts_with('/') || path.starts_with("s3://")) || path.contains(char::is_control) {
            "the place of backups is s3://BUCKET/PREFIX, or the absolute path of a directory that all nodes share"
        } else if path.len() > PLACE_BYTES_MAX {
            "the place of backups has at most 1024 bytes"
        } else if self.every_ms < EVERY_MS_MIN {
            "the time between two bases is at least a second"
        } else if self.keep_ms > KEEP_MS_MAX {
            "backups are kept for at most 3660 days"
        } else if self.keep_ms / 2 < self.every_ms {
            "backups must be kept for at least twice the time between two bases"
        } else {
            return Ok(());
        };
        Err(Rejection::new(Code::BadRequest, why))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Schedule {
    pub plan: Plan,
    /// The fingerprint of the key. The key itself is a file on each node.
    pub key_id: String,
    /// The revision that has set the schedule.
    pub since: Revision,
    pub since_ms: u64,
    /// Set by a restore or a recovery, so that a trial never touches the real backups.
    pub is_paused: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct BackupsRow {
    pub schedule: Option<Schedule>,
    /// The id of the first cluster that had a schedule. The clusters that are restored from it keep this id. Among all
    /// of them, a user's id names one user.
    pub origin: Option<String>,
    /// The node that does the work.
    pub worker: Option<u64>,
    /// One entry for each restore or recovery that has led from `origin` to this cluster, oldest first.
    pub(crate) forks: Since<6, Vec<Fork>>,
}

/// The point at which a new cluster has left the history of an old one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Fork {
    /// The last revision that both have.
    pub(crate) shared: Revision,
    /// The first revision of the new cluster. It tells two restores of one moment apart.
    pub(crate) first: Revision,
}

impl BackupsRow {
    pub fn active(&self) -> Option<&Schedule> {
        self.schedule.as_ref().filter(|schedule| !schedule.is_paused)
    }
}

pub fn current(view: &dyn View) -> Result<BackupsRow, Fatal> {
    let space = SpaceId::MAIN;
    Ok(Reader { view, space }.row(at::Backups {})?.unwrap_or_default())
}

pub(crate) fn begin_new_epoch(state: &mut Overlay<&dyn View>, space: SpaceId, fork: Fork) -> Result<(), Fatal> {
    if let Some(mut row) = (Reader { view: &*state, space }).row(at::Backups {})? {
        row.worker = None;
        row.forks.0.push(fork);
        row.schedule.iter_mut().for_each(|schedule| schedule.is_paused = true);
        state.put(at::Backups {}.encode(space), row.to_bytes());
    }
    Ok(())
}

fn row_for_root<V: View>(context: &Context<'_, V>) -> Result<BackupsRow, Stop> {
    PrivilegedAction::Backups.only_if(context.caller.is_root())?;
    context.check_conditions(None)?;
    Ok(context.read().row(at::Backups {})?.unwrap_or_default())
}

/// Sets the schedule, or replaces it. Root only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ScheduleBackups {
    pub plan: Plan,
    pub key_id: String,
    pub cluster_id: String,
}

impl Rules for ScheduleBackups {
    const PROPERTIES: Properties = Properties::new(SCHEDULED_BACKUPS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ScheduleBackups).name(&self.plan.place)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.plan.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let mut row = row_for_root(context)?;
        row.origin.get_or_insert(self.cluster_id);
        row.schedule = Some(Schedule {
            plan: self.plan,
            key_id: self.key_id,
            since: context.rev,
            since_ms: context.wall_ms,
            is_paused: false,
        });
        context.put(at::Backups {}, &row);
        context.touch(Touched::Audit);
        Ok(Applied::new(Changed))
    }
}

/// Ends the schedule, if there is one. Root only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct UnscheduleBackups;

impl Rules for UnscheduleBackups {
    const PROPERTIES: Properties = Properties::new(SCHEDULED_BACKUPS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::UnscheduleBackups)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let mut row = row_for_root(context)?;
        if row.schedule.take().is_some() {
            row.worker = None;
            context.put(at::Backups {}, &row);
            context.touch(Touched::Audit);
        }
        Ok(Applied::new(Changed))
    }
}

/// Gives the work to `node`, unless the worker is no longer `from`. Root only: the node proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ClaimBackups {
    pub node: u64,
    pub from: Option<u64>,
}

impl Rules for ClaimBackups {
    const PROPERTIES: Properties = Properties::new(SCHEDULED_BACKUPS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let mut row = row_for_root(context)?;
        if row.active().is_some() && row.worker == self.from {
            row.worker = Some(self.node);
            context.put_invisible(at::Backups {}, &row);
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads the schedule. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetBackups;

impl TypedQuery for GetBackups {
    type Answer = BackupsRow;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<BackupsRow, Stop> {
        match who.is_admin() {
            true => Ok(read.row(at::Backups {})?.unwrap_or_default()),
            false => Err(PrivilegedAction::Backups.into()),
        }
    }
}
