//! Every second, a node asks the voters for their health and for the hashes of what the newest entries wrote. So a
//! wrong value is found soon after it was written, at any size of the state.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use quorate_state_machine::planted::Check;
use quorate_storage::state::StateStore;
use tokio::task::JoinSet;

use super::verdict::judge;
use super::{Verifier, ask_integrity};
use crate::peers::integrity::{HashRun, Health, IntegrityReply, IntegrityRequest, Opinion, Verdict};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// An entry on which no majority agrees is looked at in this many polls, because the others may apply it later.
const POLLS_PER_ENTRY: usize = 3;

impl<S: StateStore> Verifier<S> {
    /// Answers [`IntegrityRequest::Health`].
    pub(crate) fn health_reply(&self, from: u64) -> IntegrityReply {
        IntegrityReply::Health(self.integrity.health(), self.consensus.machine.write_hashes.since(from))
    }

    /// Updates what this node knows about the health of these members, and returns the answers.
    pub(crate) async fn poll_health(&self, ids: Vec<u64>, within: Duration) -> Vec<Health> {
        let answers = self.poll_hashes(ids, u64::MAX, within).await;
        answers.into_values().map(|(health, _)| health).collect()
    }

    async fn poll_hashes(&self, ids: Vec<u64>, from: u64, within: Duration) -> BTreeMap<u64, (Health, HashRun)> {
        let ask = |id| async move {
            let own = async { self.health_reply(from) };
            let reply = ask_integrity(&self.consensus, id, IntegrityRequest::Health { from }, within, own).await;
            let peers = &mut self.integrity.known().peers;
            let Ok(Some(IntegrityReply::Health(health, run))) = reply else {
                peers.remove(&id);
                return None;
            };
            peers.insert(id, health.clone());
            Some((id, (health, run)))
        };
        join_all(ids.into_iter().map(ask)).await.into_iter().flatten().collect()
    }
}

pub(crate) async fn compare_writes<S: StateStore>(verifier: Arc<Verifier<S>>) {
    let (consensus, integrity) = (&verifier.consensus, &verifier.integrity);
    let mut from = 0;
    // Where this node's hashes ended in the last polls.
    let mut ends = VecDeque::from([0; POLLS_PER_ENTRY - 1]);
    let mut comparing = JoinSet::new();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let (voters, own) = (consensus.voters(), consensus.machine.write_hashes.since(from));
        let answers = verifier
            .poll_hashes(voters.iter().copied().collect(), own.first, consensus.poll_timeout())
            .await;
        let members = consensus.book.members();
        integrity.known().peers.retain(|id, _| members.contains_key(id));
        let end = own.first + own.hashes.len() as u64;
        ends.push_back(end);
        let expired = ends.pop_front().unwrap_or_default();
        from = end;

        // Another build may reach the same state with other writes.
        let commit = crate::this_build::get().commit;
        let answers = || answers.values().filter(|(health, _)| health.commit == commit);
        let mut opinions = Vec::new();
        for (index, hash) in (own.first..).zip(own.hashes) {
            opinions.clear();
            opinions.extend(answers().filter_map(|(health, run)| {
                let (hash, origin) = (run.get(index)?.into(), health.origin);
                Some(Opinion { hash, origin })
            }));
            match judge(hash.into(), &opinions, voters.len()) {
                Verdict::Same => {}
                _ if Check::WriteHashes.is_off() => {}
                // Builds that do not know their commit may differ, so only their whole states decide.
                Verdict::Outvoted if commit != "unknown" => {
                    integrity.record(Verdict::Outvoted, index);
                    break;
                }
                _ if index >= expired => from = from.min(index),
                Verdict::Disputed | Verdict::Outvoted if comparing.is_empty() && integrity.check_trusted().is_ok() => {
                    // A voter that has restarted lacks the entry's hash, but can still compare its state.
                    let verifier = verifier.clone();
                    comparing.spawn(async move { verifier.confirm_state(end - 1, None).await });
                }
                _ => {}
            }
        }
        comparing.try_join_next();
        integrity.retry_quarantine();
        // Below the cluster version for repairs, a leader with wrong data could not even be replaced.
        if !integrity.is_quarantined() && integrity.health().verdict == Verdict::Outvoted {
            consensus.hand_over().await;
        }
    }
}
