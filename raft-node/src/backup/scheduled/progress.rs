//! What a node knows of the work on the schedule.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use quorate_cli::cluster::backups::Predecessor;
use quorate_cli::terminal::exit::Failure;
use quorate_client::secret::redact;
use quorate_state_machine::Revision;
use quorate_storage::state::StateStore;

use super::idle::LastChange;
use super::succession::Sightings;
use crate::backup::checkpoints::Backups;
use crate::consensus::Consensus;
use crate::peers::backups::{Problem, Status, Step};
use crate::settings::Current;

/// The worker's progress with files in this node's time, by which the node marks unreferenced contents.
#[derive(Debug, Default)]
pub(super) struct CopiedFiles {
    /// The backups need no file that this node saw deleted before this time.
    pub(super) copied: Option<Instant>,
    /// A later time, and the state's revision then.
    pub(super) awaited: Option<(Instant, Revision)>,
}

pub(crate) struct Settings {
    /// The value of `--backup-key-file`.
    pub(crate) key_file: Option<PathBuf>,
    pub(crate) in_force: Current,
}

pub(crate) struct Scheduled<S: StateStore> {
    pub(super) consensus: Arc<Consensus<S>>,
    /// `None` if the node takes no part, because it has no state on a disk.
    pub(super) settings: Option<Settings>,
    /// The single backups that this node serves. They need deleted files too.
    pub(super) single: Backups,
    /// The locks are held only for a look-up, never across an await.
    status: Mutex<Status>,
    copied_files: Mutex<CopiedFiles>,
    last_change: Mutex<LastChange>,
    sightings: Mutex<Sightings>,
    /// Why the schedule waits for an operator, so that the place is not asked again. It is held while the place is
    /// judged, so that only one task creates the repository.
    pub(super) refusal: tokio::sync::Mutex<Option<String>>,
}

impl<S: StateStore> Scheduled<S> {
    pub(crate) fn new(consensus: Arc<Consensus<S>>, settings: Option<Settings>, single: Backups) -> Self {
        Self {
            consensus,
            settings,
            single,
            status: Mutex::default(),
            copied_files: Mutex::default(),
            last_change: Mutex::default(),
            sightings: Mutex::default(),
            refusal: tokio::sync::Mutex::default(),
        }
    }

    pub(super) fn status(&self) -> MutexGuard<'_, Status> {
        self.status.lock().expect("no panic while the lock is held")
    }

    pub(super) fn copied_files(&self) -> MutexGuard<'_, CopiedFiles> {
        self.copied_files.lock().expect("no panic while the lock is held")
    }

    pub(super) fn last_change(&self) -> MutexGuard<'_, LastChange> {
        self.last_change.lock().expect("no panic while the lock is held")
    }

    pub(super) fn sightings(&self) -> MutexGuard<'_, Sightings> {
        self.sightings.lock().expect("no panic while the lock is held")
    }

    /// Records how a step has ended, and logs a change. Returns whether it has succeeded.
    pub(super) fn report(&self, step: Step, result: Result<(), Failure>) -> bool {
        let mut status = self.status();
        let Err(failure) = result else {
            if status.problems.remove(&step).is_some() {
                tracing::info!(step = step.name(), "scheduled backups work again");
            }
            return true;
        };
        let reason = redact(&failure.text()).into_owned();
        let awaited = match failure {
            Failure::Detected(_, code, _) => Predecessor::from_code(code),
            _ => None,
        };
        let problem = Problem::new(awaited.map(Predecessor::code), &reason);
        if status.problems.insert(step, problem).is_none() {
            tracing::warn!(step = step.name(), reason, "scheduled backups are failing");
        }
        false
    }
}
