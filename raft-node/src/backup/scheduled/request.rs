//! Follows and answers the request of `backup now` for a base and its proof.

use quorate_state_machine::Revision;

use super::worker::Worker;
use crate::backup::repository::base::Base;
use crate::backup::requests::{Answer, BASE_KEY, BaseRequest};
use crate::peers::backups::{Problem, Step};

/// A request is answered as failed when its base or its proof has failed this many times.
const FAILURES_MAX: u32 = 3;

/// A request that has no answer yet.
pub(super) struct OpenRequest {
    revision: Revision,
    request: BaseRequest,
    failures: u32,
    last_failure: String,
}

impl OpenRequest {
    /// Returns whether the base has all that was written before the request.
    fn is_covered_by(&self, base: &Base) -> bool {
        base.revision >= self.revision.0
    }

    pub(super) fn lacks_base_in(&self, bases: &[Base]) -> bool {
        !bases.iter().any(|it| self.is_covered_by(it))
    }

    pub(super) fn lacks_proof_in(&self, bases: &[Base]) -> bool {
        !self.lacks_base_in(bases) && !self.is_proven_in(bases)
    }

    pub(super) fn is_proven_in(&self, bases: &[Base]) -> bool {
        bases.iter().any(|it| self.is_covered_by(it) && it.proven_ms.is_some())
    }

    /// Returns the last failure, once there were too many.
    pub(super) fn failure(&self) -> Option<Answer> {
        (self.failures >= FAILURES_MAX).then(|| Answer::Failed(self.last_failure.clone()))
    }
}

impl Worker<'_> {
    /// Brings `open` up to date with the state. Returns whether a new request has come.
    pub(super) async fn follow_request(&self, open: &mut Option<OpenRequest>) -> bool {
        // Another task stops the node if the state cannot be read.
        let (request, revision) = self.consensus.root_data::<BaseRequest>(BASE_KEY).unwrap_or_default();
        let found = request.filter(|it| it.answer.is_none()).zip(revision);
        open.take_if(|known| Some(known.revision) != revision);
        let Some((request, revision)) = found.filter(|_| open.is_none()) else {
            return false;
        };
        // A restored cluster may have inherited the request.
        let damage = request.damage.clone();
        if let Some(damage) = damage.filter(|it| it.cluster_id == self.repository.identity.cluster_id) {
            self.add_finding(damage.found_ms, damage.reason).await;
        }
        *open = Some(OpenRequest {
            revision,
            request,
            failures: 0,
            last_failure: String::new(),
        });
        true
    }

    /// Counts the failure that was just reported for this step.
    pub(super) fn count_failure(&self, open: &mut Option<OpenRequest>, step: Step) {
        if let Some(open) = open {
            let status = self.node.scheduled.status();
            let reason = status.problems.get(&step).map_or("", Problem::detail);
            open.last_failure = format!("the {} has failed: {reason}", step.name());
            open.failures += 1;
        }
    }

    /// Stores the answer, unless a later request has come. After a failure, the request is still open.
    pub(super) async fn answer(&self, open: &OpenRequest, answer: Answer) {
        let mut answered = open.request.clone();
        answered.answer = Some(answer);
        let stored = self.consensus.put_root_data(BASE_KEY, answered, Some(open.revision));
        if let Err(error) = stored.await {
            tracing::debug!(%error, "failed to answer the request for a base");
        }
    }
}
