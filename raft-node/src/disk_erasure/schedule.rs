//! Keeps the promise of `--erase-within`. The leader makes a request after half of that time.
//!
//! A deleted room or user may be retained for half of the time, so only the other half is left once it is purged. The
//! leader then makes the request after a quarter. The nodes start at different times within the next eighth, and the
//! last eighth is left for the work. The waits for backups and for other nodes share one deadline, a sixteenth after
//! a node's turn. Only a file that was uploaded after the request may add a short wait.

use std::sync::Arc;
use std::time::Duration;

use prometheus::IntGauge;
use quorate_state_machine::disk_erasure::{DiskErasure, EraseDisks};
use quorate_state_machine::engine::version::{DISK_ERASURE, UNDO};
use quorate_state_machine::undo::{self, ExpireDeletions};
use quorate_state_machine::{Revision, SpaceId};
use tokio::time::Instant;

use super::Eraser;
use crate::confirmed_time::{confirm_time, erasure_age};

impl Eraser {
    /// Makes requests whenever this node leads, and updates the metric.
    pub(super) async fn keep_schedule(self: Arc<Self>, overdue: IntGauge) {
        while let Some(request) = self.next_poll().await {
            self.consensus.time.jumps.limit_wait(self.in_force.erasure_wait_max());
            let (applied, finished) = (
                *self.consensus.applied.borrow(),
                Revision(self.progress.finished_erasure()),
            );
            let is_old = erasure_age(&self.consensus, &request) >= self.within() / 4;
            let has_missed_one = request.is_scheduled && finished < request.previous;
            overdue.set(i64::from(has_missed_one || is_old && finished < request.requested));

            if applied.version < DISK_ERASURE || !self.consensus.leads() {
                continue;
            }
            confirm_time(&self.consensus).await;
            let Some(purged_in) = self.expire_deletions().await else {
                return;
            };
            if erasure_age(&self.consensus, &request) >= interval(self.within(), &request, purged_in)
                && needs_another(&request, applied.revision)
            {
                let mut command = EraseDisks::default();
                command.is_scheduled = true;
                // After a failure, the next check tries again.
                drop(self.consensus.propose_own(command.into()).await);
            }
        }
    }

    /// Ends the time for undoing old deletions, and returns the revision of the latest purge. If the state cannot be
    /// read, stops the node and returns `None`.
    async fn expire_deletions(&self) -> Option<Revision> {
        let (applied, wall_ms) = (*self.consensus.applied.borrow(), self.consensus.time.now_ms());
        let command = ExpireDeletions {
            within_ms_max: (self.within() / 2).as_millis() as u64,
            is_disk_low: self.consensus.disk.is_any_voter_low(),
        };
        let (is_due, purged_in) = self.consensus.scan_or_stop(|view| {
            let is_due = command.is_due(view, SpaceId::MAIN, applied.estimated_ms(), wall_ms)?;
            undo::current(view, SpaceId::MAIN).map(|undo| (is_due, undo.purged_in))
        })?;
        if is_due
            && applied.version >= UNDO
            && self.consensus.propose_own(command.into()).await.is_some()
            && command.is_disk_low
        {
            tracing::warn!("a disk is low, so the deletions so far can no longer be undone");
        }
        Some(purged_in)
    }

    /// Returns whether it is this node's turn. It does not wait for an admin's request, or if it has missed a request.
    pub(super) fn may_start(&self, request: &DiskErasure, finished: Revision) -> bool {
        finished < request.previous || erasure_age(&self.consensus, request) >= self.turn(request)
    }

    /// Returns when this node stops waiting for the backups and for nodes that catch up.
    pub(super) fn waits_end(&self, request: &DiskErasure) -> Instant {
        Instant::now()
            + (self.turn(request) + self.in_force.erasure_wait_max())
                .saturating_sub(erasure_age(&self.consensus, request))
    }

    /// Returns the age of a request at which this node starts.
    fn turn(&self, request: &DiskErasure) -> Duration {
        let members = self.consensus.book.members();
        let is_earlier = |id: &&u64| request.is_scheduled && **id < self.consensus.book.id;
        let earlier = members.keys().filter(is_earlier);
        (self.within() / 8).mul_f64(earlier.count() as f64 / members.len().max(1) as f64)
    }
}

/// Returns the time from `request` to the next one.
fn interval(within: Duration, request: &DiskErasure, purged_in: Revision) -> Duration {
    within / if purged_in > request.prepared_in { 4 } else { 2 }
}

/// Returns whether a store at `revision` has changes that `request` will not cover.
fn needs_another(request: &DiskErasure, revision: Revision) -> bool {
    request.unprepared().is_none() && revision > request.prepared_in
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purge_brings_the_next_erasure_forward() {
        let mut request = DiskErasure::default();
        request.prepared_in = Revision(7);
        let intervals = [6, 8].map(|purged_in| interval(Duration::from_hours(48), &request, Revision(purged_in)));
        assert_eq!(intervals, [24, 12].map(Duration::from_hours));
    }

    #[test]
    fn an_erasure_does_not_cause_the_next_one() {
        let mut request = DiskErasure::default();
        assert!(!needs_another(&request, Revision(0)) && needs_another(&request, Revision(4)));
        request.requested = Revision(5);
        assert!(!needs_another(&request, Revision(6)));
        (request.prepared, request.prepared_in) = (Revision(5), Revision(7));
        assert!(!needs_another(&request, Revision(7)) && needs_another(&request, Revision(8)));
    }
}
