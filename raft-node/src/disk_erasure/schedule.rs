//! Keeps the promise of `--erase-within`. The leader makes a request after half of that time. The nodes start at
//! different times within the next quarter, and the last quarter is left for the work.

use std::sync::Arc;
use std::time::Duration;

use prometheus::IntGauge;
use quorate_state_machine::Revision;
use quorate_state_machine::disk_erasure::{DiskErasure, EraseDisks};
use quorate_state_machine::engine::version::DISK_ERASURE;

use super::Eraser;

impl Eraser {
    /// Makes requests whenever this node leads, and updates the metric.
    pub(super) async fn keep_schedule(self: Arc<Self>, overdue: IntGauge) {
        while let Some(request) = self.next_poll().await {
            let (applied, finished) = (*self.core.applied.borrow(), Revision(self.core.finished_erasure()));
            let is_old = self.age(&request) >= self.within / 2;
            let has_missed_one = request.is_scheduled && finished < request.previous;
            overdue.set(i64::from(has_missed_one || is_old && finished < request.requested));

            if is_old
                && needs_another(&request, applied.revision)
                && applied.version >= DISK_ERASURE
                && self.core.leads()
            {
                let mut command = EraseDisks::default();
                command.is_scheduled = true;
                // After a failure, the next check tries again.
                drop(self.core.propose_own(command.into()).await);
            }
        }
    }

    /// Returns whether it is this node's turn. It does not wait for an admin's request, or if it has missed a request.
    pub(super) fn may_start(&self, request: &DiskErasure, finished: Revision) -> bool {
        let members = self.core.book.members();
        let earlier = members.keys().filter(|id| **id < self.core.book.id).count();
        let delay = (self.within / 4).mul_f64(earlier as f64 / members.len().max(1) as f64);
        !request.is_scheduled || finished < request.previous || self.age(request) >= delay
    }

    fn age(&self, request: &DiskErasure) -> Duration {
        let elapsed_ms = self.core.applied.borrow().estimated_ms();
        Duration::from_millis(request.age_ms(elapsed_ms, (self.core.wall)()))
    }
}

/// Returns whether a store at `revision` has changes that `request` will not cover.
fn needs_another(request: &DiskErasure, revision: Revision) -> bool {
    request.unprepared().is_none() && revision > request.prepared_in
}

#[cfg(test)]
mod tests {
    use super::*;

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
