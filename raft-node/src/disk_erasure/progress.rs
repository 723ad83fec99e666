//! How far each node has erased deleted data from its disk.

use std::sync::{Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use futures::future::join_all;
use quorate_service::replica::DiskProgress;
use quorate_state_machine::engine::version::DISK_ERASURE;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::node::NodeCore;
use crate::peers::Purpose;
use crate::peers::frame::{Reply, Request};

/// How long a node may take to answer before it counts as unreachable.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// This node's progress.
#[derive(Debug, Default)]
pub(crate) struct ErasureProgress {
    /// The lock is held only for a look-up, never across an await.
    known: Mutex<Known>,
    /// How long a request may wait for others, such as the scheduled backups.
    pub(crate) wait_max: OnceLock<Duration>,
}

#[derive(Debug, Default)]
struct Known {
    finished: Finished,
    /// What the node is doing, or why it cannot continue.
    step: Option<String>,
    is_blocked: bool,
}

/// A request that this node has carried out.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Finished {
    pub(super) request: u64,
    /// The log index of the snapshot that the erased state started from, or 0.
    pub(super) installed: u64,
}

impl ErasureProgress {
    pub(super) fn finish(&self, finished: Finished) {
        self.known().finished = finished;
    }

    pub(super) fn set_step(&self, step: Option<String>, is_blocked: bool) {
        let mut known = self.known();
        (known.step, known.is_blocked) = (step, is_blocked);
    }

    fn is_working(&self) -> bool {
        let known = self.known();
        known.step.is_some() && !known.is_blocked
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().expect("no panic while the lock is held")
    }
}

impl<S: StateStore> NodeCore<S> {
    /// Returns the latest request that this node has carried out. It is 0 if a snapshot was installed since, because
    /// its sender may not have erased it yet.
    pub(super) fn finished_erasure(&self) -> u64 {
        let Finished { request, installed } = self.erasure.known().finished;
        if installed == self.installed_index() {
            request
        } else {
            0
        }
    }

    /// Returns whether an admin's erasure is at work, and may write `bytes` although the disk is nearly full.
    pub(crate) fn erasure_may_use_reserve(&self, bytes: u64) -> bool {
        self.erasure.is_working()
            && self.disk.has_reserve_for(bytes)
            && self.disk_erasure().is_some_and(|request| !request.is_scheduled)
    }

    pub(super) fn installed_index(&self) -> u64 {
        self.state.installed().map_or(0, |id| id.index)
    }

    /// Returns this node's answer to [`Request::DiskErasure`].
    pub(crate) fn erasure_reply(&self) -> Reply {
        let (finished, request) = (self.finished_erasure(), self.disk_erasure().unwrap_or_default());
        let idle = match request.unprepared() {
            Some(_) if self.erasure_awaits_uploads() => "waiting for the backups to copy uploaded files",
            Some(_) => "waiting for the leader to finish deletions",
            None => "waiting to start",
        };
        let known = self.erasure.known();
        Reply::DiskErasure {
            finished,
            detail: known.step.clone().unwrap_or_else(|| idle.to_owned()),
            is_blocked: known.is_blocked,
        }
    }

    /// Asks all members for their progress, concurrently.
    pub(crate) async fn poll_erasure(&self, deadline: Instant) -> Vec<(u64, DiskProgress)> {
        // An older build could not decode the request.
        if self.applied.borrow().version < DISK_ERASURE {
            return Vec::new();
        }
        let within = REPLY_TIMEOUT.min(deadline.saturating_duration_since(Instant::now()));
        let asked = self.book.members().into_keys().map(|id| async move {
            let reply = match id == self.book.id {
                true => Ok(self.erasure_reply()),
                false => self.pool.call(id, Purpose::Forward, Request::DiskErasure, within).await,
            };
            let mut progress = DiskProgress::default();
            (progress.finished, progress.detail, progress.is_blocked) = match reply {
                Ok(Reply::DiskErasure {
                    finished,
                    detail,
                    is_blocked,
                }) => (Some(finished), detail, is_blocked),
                Ok(other) => (None, format!("unexpected reply {other:?}"), false),
                Err(error) => (None, error.to_string(), false),
            };
            (id, progress)
        });
        join_all(asked).await
    }
}
