//! Returns leadership to the nodes that the operator prefers ([ADR 44](../../../../docs/adr/0044-regions.md)).
//!
//! Elections ignore the preference. A leader that is not preferred hands over to a preferred voter that has been fit
//! for a while.

use std::collections::BTreeSet;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use futures::future::join_all;
use quorate_service::replica::{AdminError, WriteOptions};
use quorate_state_machine::PutData;
use quorate_state_machine::engine::version::REPAIRS;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::preferred::{Preference, Preferred};
use crate::node::NodeCore;
use crate::peers::admin::ChangeStep;
use crate::peers::frame::{PROTOCOL_REGIONS, Reply, Request};
use crate::raft::internal_command::{INTERNAL_REQUEST_ID, internal_command};

/// The key of the [`Preference`] in root's private data.
const PREFERENCE_KEY: &str = "preferred-leaders";

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long a hand-over for any other reason stands, unless the former leader stops.
const HAND_OVER_STANDS: Duration = Duration::from_secs(600);

/// Runs on every node, until it stops.
pub(crate) async fn follow_preference<S: StateStore>(core: Arc<NodeCore<S>>) {
    loop {
        let applied = core.applied.borrow().index();
        tokio::time::sleep(POLL_INTERVAL).await;
        if core.stopping.is_cancelled() {
            return;
        }
        core.load_preference();
        let fit = core.fit_successors(applied).await;
        let due = core.preferred().on_poll(fit, Instant::now());
        let Some(to) = due else { continue };
        match core.transfer_leadership(Some(to)).await {
            Ok(leader) => tracing::info!(leader, "a preferred node has taken leadership over"),
            Err(refusal) => tracing::warn!(to, ?refusal, "failed to hand leadership to a preferred node"),
        }
    }
}

impl<S: StateStore> NodeCore<S> {
    pub(crate) fn preferred(&self) -> MutexGuard<'_, Preferred> {
        self.preferred.lock().expect("nothing panics while it holds the lock")
    }

    /// Updates the copy of the preference, if the state can be read.
    pub(crate) fn load_preference(&self) {
        if self.integrity.check_usable().is_ok()
            && let Ok((stored, _)) = self.root_data::<Preference>(PREFERENCE_KEY)
        {
            let (preference, mut known) = (stored.unwrap_or_default(), self.preferred());
            if known.preference != preference {
                *known = Preferred::new(preference);
            }
        }
    }

    /// Replaces the preference.
    pub(crate) async fn store_preference(
        &self,
        nodes: Vec<u64>,
        deadline: std::time::Instant,
    ) -> Result<(), AdminError> {
        // An older leader would ignore the choice, and the audit could not record it.
        let allowed = self.await_version_for(REPAIRS, "a preferred leader", Instant::from_std(deadline));
        allowed.await.map_err(AdminError::Conflict)?;
        let voters: Vec<u64> = self.raft.voter_ids().collect();
        if let Some(id) = nodes.iter().find(|id| !voters.contains(id)) {
            return Err(AdminError::Invalid(format!("node {id} is not a voter of this cluster")));
        }
        let preference = Preference {
            nodes: nodes.into_iter().collect(),
            set_at_index: self.applied.borrow().index(),
        };
        let (key, value) = (
            PREFERENCE_KEY.to_owned(),
            Some(serde_json::json!(preference).to_string()),
        );
        let command = internal_command(PutData { key, value }.into(), INTERNAL_REQUEST_ID);
        let options = WriteOptions {
            deadline,
            redirect: false,
        };
        match self.write_command(command.encode().into(), options).await?.response {
            Ok(_) => Ok(()),
            Err(refused) => Err(AdminError::Conflict(refused.detail)),
        }
    }

    /// Prefers the node `new` too, if it is about to replace a preferred one. Forgets nodes that were removed earlier.
    pub(crate) async fn pass_preference_on(&self, old: u64, new: u64) -> anyhow::Result<()> {
        let (stored, revision) = self.root_data::<Preference>(PREFERENCE_KEY)?;
        let mut preference = stored.unwrap_or_default();
        if preference.nodes.contains(&old) && preference.nodes.insert(new) {
            let members = self.book.members();
            preference.nodes.retain(|id| *id == new || members.contains_key(id));
            self.put_root_data(PREFERENCE_KEY, &preference, revision).await?;
        }
        Ok(())
    }

    /// Answers [`Request::Fitness`].
    #[doc(hidden)]
    pub fn fitness(&self, applied_min: u64) -> Reply {
        let applied = self.applied.borrow().index();
        let is_fit = applied >= applied_min
            && self.readiness().is_ok()
            && self.own_problem().is_none()
            && !self.disk.is_low()
            // Elections are off while the disk hangs.
            && self.raft.runtime_config().is_elect_enabled();
        let handed_over = self.preferred().handed_over;
        Reply::Fitness {
            fit_run: is_fit.then_some(self.run.0),
            successor: handed_over.and_then(|(to, at)| (at.elapsed() < HAND_OVER_STANDS).then_some(to)),
        }
    }

    /// Returns the preferred voters that could lead now, or none if leadership should stay where it is.
    async fn fit_successors(&self, applied_min: u64) -> Vec<(u64, u128)> {
        let (own, preferred) = (self.book.id, self.preferred().preference.nodes.clone());
        if preferred.is_empty() || preferred.contains(&own) || !self.leads() {
            return Vec::new();
        }
        let voters: Vec<u64> = self.raft.voter_ids().filter(|id| *id != own).collect();
        // A new leader would begin the snapshot of a new or damaged node again.
        let is_settled = self
            .changes_shown()
            .iter()
            .all(|it| matches!(it.step, ChangeStep::Done | ChangeStep::Failed))
            && !voters.iter().any(|id| self.integrity.is_in_quarantine(*id));
        if !is_settled {
            return Vec::new();
        }
        let ask = |id: u64| async move {
            let (request, within) = (Request::Fitness { applied_min }, self.poll_timeout());
            let answer = self.pool.call_if_supported(id, PROTOCOL_REGIONS, request, within).await;
            answer.ok().map(|reply| (id, reply))
        };
        let answers = join_all(voters.into_iter().map(ask)).await;
        fit_among(answers.into_iter().flatten(), own, &preferred)
    }
}

/// Evaluates the answers to [`Request::Fitness`] at the leader `own`.
fn fit_among(
    answers: impl IntoIterator<Item = (u64, Option<Reply>)>,
    own: u64,
    preferred: &BTreeSet<u64>,
) -> Vec<(u64, u128)> {
    let mut fit = Vec::new();
    for (id, answer) in answers {
        match answer {
            // An older build does not say whether it has chosen this leader.
            None => return Vec::new(),
            Some(Reply::Fitness { successor, .. }) if successor == Some(own) => return Vec::new(),
            Some(Reply::Fitness { fit_run: Some(run), .. }) if preferred.contains(&id) => fit.push((id, run)),
            _ => {}
        }
    }
    fit
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Polls once a second. Returns the second and the node of each attempt.
    fn attempts(seconds: u64, fit: impl Fn(u64) -> Vec<(u64, u128)>) -> Vec<(u64, u64)> {
        let (mut preferred, start) = (Preferred::default(), Instant::now());
        let poll = |s: u64| Some((s, preferred.on_poll(fit(s), start + Duration::from_secs(s))?));
        (0..seconds).filter_map(poll).collect()
    }

    #[test]
    fn an_older_build_or_a_recent_transfer_keeps_the_leader() {
        let fit = |successor: Option<u64>| {
            Some(Reply::Fitness {
                fit_run: Some(7),
                successor,
            })
        };
        let with_third = |answer: Option<Reply>| fit_among([(2, fit(None)), (3, answer)], 1, &BTreeSet::from([2]));
        assert_eq!(with_third(fit(None)), [(2, 7)]);
        assert!(with_third(fit(Some(1))).is_empty());
        assert!(with_third(None).is_empty());
    }

    #[test]
    fn a_node_must_be_fit_without_a_break() {
        assert_eq!(attempts(15, |s| if s == 4 { vec![] } else { vec![(2, 0)] }), [(10, 2)]);
    }

    #[test]
    fn a_node_that_keeps_restarting_is_left_alone_for_an_hour() {
        let found = attempts(3630, |s| vec![(2, u128::from(s / 15))]);
        assert_eq!(found, [(5, 2), (25, 2), (3625, 2)]);
    }

    #[test]
    fn failed_attempts_become_rarer_and_take_turns() {
        assert_eq!(attempts(70, |_| vec![(2, 0), (3, 0)]), [(5, 2), (15, 3), (35, 2)]);
    }
}
