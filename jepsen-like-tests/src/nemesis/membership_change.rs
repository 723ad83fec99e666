//! Drives a membership change to completion despite leader failures, lost responses and partitions. It repeatedly reads
//! the cluster's membership and requests the missing step.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

use super::heal::check_for_exit;
use super::registry::{Claim, ExitPolicy, MembershipGuard};
use crate::cluster::{Cluster, NewNode, is_change_in_progress, node_of};
use crate::http::Call;

/// The time-out for the whole change. It is long enough to outlast many faults of a few seconds each.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(150);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long to wait for a removed node to exit before killing it. Killing it does not affect the other nodes.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// A desired membership change: add a node, remove a node, or both.
#[derive(Debug, Clone, Copy)]
pub(super) struct MembershipChange {
    add: Option<Addition>,
    remove: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Addition {
    Voter,
    Replica,
    /// This read replica becomes a voter.
    Promotion(u64),
}

impl MembershipChange {
    const fn new(add: Option<Addition>, remove: Option<u64>) -> Self {
        Self { add, remove }
    }

    /// Returns a change that replaces `old` with a new node. `old` must have exited, or be safe to kill.
    pub(super) fn replace(old: u64) -> Self {
        Self::new(Some(Addition::Voter), Some(old))
    }

    pub(super) fn add() -> Self {
        Self::new(Some(Addition::Voter), None)
    }

    pub(super) fn add_replica() -> Self {
        Self::new(Some(Addition::Replica), None)
    }

    /// Returns a change that replaces the voter `old` with a read replica.
    pub(super) fn promote(replica: u64, old: u64) -> Self {
        Self::new(Some(Addition::Promotion(replica)), Some(old))
    }

    pub(super) fn remove(old: u64) -> Self {
        Self::new(None, Some(old))
    }

    /// Performs the change and returns the id of the new node, if there is one. The caller must hold the lock for
    /// membership changes, and keep the old node reserved (its `Claim`) until this returns.
    pub(super) async fn perform(self, cluster: &Arc<Cluster>, _change: &MembershipGuard) -> Result<Option<u64>> {
        let args: &[&str] = if self.add == Some(Addition::Replica) {
            &["--replica"]
        } else {
            &[]
        };
        let mut new = match self.add {
            Some(Addition::Voter | Addition::Replica) => Some(newcomer(cluster, args).await?),
            Some(Addition::Promotion(_)) | None => None,
        };
        let end = Instant::now() + CHANGE_TIMEOUT;
        let mut seen = "no node was asked yet".to_owned();
        let mut attempt = 0;
        loop {
            match self
                .step(cluster, new.as_ref().map(|(new, _)| new), attempt, &mut seen)
                .await?
            {
                Step::Done => break,
                Step::Again => {}
                Step::Stranded => {
                    if let Some((stranded, _)) = new.replace(newcomer(cluster, args).await?) {
                        clean_up_removed(cluster, stranded.id()).await;
                    }
                }
            }
            attempt += 1;
            if Instant::now() > end {
                bail!(
                    "the membership change {self:?} with {new:?} did not finish within {CHANGE_TIMEOUT:?}; last \
                 result: {seen}"
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        if let Some(old) = self.remove {
            clean_up_removed(cluster, old).await;
        }
        Ok(new.map(|(newcomer, _)| newcomer.id()))
    }

    /// Checks whether the change is complete. If it is not, sends the missing request to one node and describes the
    /// result in `seen`.
    async fn step(
        self,
        cluster: &Arc<Cluster>,
        new: Option<&NewNode>,
        attempt: usize,
        seen: &mut String,
    ) -> Result<Step> {
        let others = members_to_ask(cluster, new, self.remove);
        let views = ask_all(cluster, &others).await;
        let complete = |members: &Value| self.is_complete(members, new);
        // Require a majority, because a single node may show a change that will never be committed.
        if is_majority(views.iter().filter(|(_, members)| complete(members)).count(), &others) {
            let read = Call::get("/v1/rooms?limit=1");
            let committed = cluster
                .try_send(views[attempt % views.len()].0, read, REQUEST_TIMEOUT)
                .await;
            let views_again = ask_all(cluster, &others).await;
            let still = is_majority(
                views_again.iter().filter(|(_, members)| complete(members)).count(),
                &others,
            );
            return Ok(match still && committed.is_some_and(|answer| answer.status == 200) {
                true => Step::Done,
                false => Step::Again,
            });
        }
        // Rotate through the nodes, because some may be out of date or cut off.
        let Some((via, members)) = views.get(attempt % views.len().max(1)) else {
            *seen = format!("none of the nodes {others:?} answers");
            return Ok(Step::Again);
        };
        let via = *via;
        let entered = self.has_entered(members, new);
        let busy = members["changes"].as_array().is_some_and(|changes| {
            let mut steps = changes.iter().filter_map(|change| change["step"].as_str());
            steps.any(|step| !matches!(step, "done" | "failed"))
        });
        if new.is_some_and(|new| is_stranded(members, new.id())) {
            return Ok(Step::Stranded);
        }
        if let Some(new) = new
            && !cluster.node(new.id()).process().is_running()
            && (busy || node_of(members, new.id()).is_some())
        {
            // The cluster expects the new node at its registered address, so start it. If it was started before and has
            // exited, record that as unexpected.
            check_for_exit(cluster, new.id());
            cluster.restart(new.id())?;
        }
        if busy {
            *seen = format!("under way: {}", members["changes"]);
            return Ok(Step::Again);
        }
        let call = match (new, self.remove) {
            (Some(new), old) if !entered => {
                let old = old.filter(|old| node_of(members, *old).is_some());
                let list = if self.add == Some(Addition::Replica) {
                    "replicas"
                } else {
                    "nodes"
                };
                Call::post(format!("/v1/cluster/{list}"), &cluster.registration(new, old))
            }
            (None, old) if let Some(Addition::Promotion(id)) = self.add => {
                Call::post(format!("/v1/cluster/nodes/{id}/promote"), &json!({ "replaces": old }))
            }
            (_, Some(old)) => Call::new(Method::DELETE, format!("/v1/cluster/nodes/{old}")),
            (_, None) => return Ok(Step::Again),
        };
        *seen = match cluster.try_send(via, call, REQUEST_TIMEOUT).await {
            Some(answer) => format!("node {via} answers {answer}"),
            None => format!("node {via} does not answer the request for a change"),
        };
        Ok(Step::Again)
    }

    /// Returns whether this `/v1/cluster` response shows the change as complete.
    fn is_complete(self, members: &Value, new: Option<&NewNode>) -> bool {
        self.has_entered(members, new) && self.remove.is_none_or(|old| node_of(members, old).is_none())
    }

    /// Returns whether the node that is added or promoted has its role, or there is no such node.
    fn has_entered(self, members: &Value, new: Option<&NewNode>) -> bool {
        match (self.add, new) {
            (Some(Addition::Promotion(id)), _) => is_voter(members, id),
            (Some(Addition::Replica), Some(new)) => {
                node_of(members, new.id()).is_some_and(|node| node["replica"] == true)
            }
            (_, new) => new.is_none_or(|new| is_voter(members, new.id())),
        }
    }
}

/// The result of one call to `step`.
enum Step {
    Done,
    Again,
    /// The new node cannot become a member any more, because the cluster refused it for its non-empty data directory.
    Stranded,
}

/// Prepares a new node and reserves it, so that no other fault starts or kills it.
async fn newcomer(cluster: &Arc<Cluster>, args: &[&str]) -> Result<(NewNode, Option<Claim>)> {
    let newcomer = cluster.prepare_another(args).await?;
    let claim = cluster.active_faults.claim(&[newcomer.id()], ExitPolicy::Forbidden);
    Ok((newcomer, claim))
}

/// Returns whether the new node was refused because its data directory is not empty. That happens if the leader fails
/// before the node's addition is committed, and the node then restarts: it has received data, but has forgotten which
/// cluster the data belongs to.
fn is_stranded(members: &Value, new: u64) -> bool {
    let changes = members["changes"].as_array().map(Vec::as_slice).unwrap_or_default();
    let refused = changes.iter().any(|change| {
        let why = change["detail"].as_str().unwrap_or_default();
        change["node"] == new && change["step"] == "failed" && why.contains("is not empty")
    });
    refused && node_of(members, new).is_none()
}

/// Fetches `/v1/cluster` from these nodes and returns the successful responses.
async fn ask_all(cluster: &Cluster, ids: &[u64]) -> Vec<(u64, Value)> {
    let asked: Vec<_> = ids
        .iter()
        .map(|id| cluster.try_send(*id, Call::get("/v1/cluster"), REQUEST_TIMEOUT))
        .collect();
    let answers = join_all(asked).await;
    let views = ids.iter().zip(answers).filter_map(|(id, answer)| {
        let answer = answer.filter(|answer| answer.status == 200)?;
        Some((*id, answer.json().ok()?))
    });
    views.collect()
}

fn is_majority(count: usize, ids: &[u64]) -> bool {
    count * 2 > ids.len()
}

/// Returns the nodes to ask about the membership: all except those being added or removed.
fn members_to_ask(cluster: &Cluster, new: Option<&NewNode>, old: Option<u64>) -> Vec<u64> {
    let mut ids = cluster.ids();
    ids.retain(|id| Some(*id) != old && new.is_none_or(|new| new.id() != *id));
    ids
}

fn is_voter(members: &Value, id: u64) -> bool {
    node_of(members, id).is_some_and(|node| node["role"] == "voter") && !is_change_in_progress(members, id)
}

/// Cleans up a removed node: waits for it to exit, kills it if it does not, and discards its disk.
async fn clean_up_removed(cluster: &Cluster, old: u64) {
    let node = cluster.node(old);
    if node.process().is_running() {
        // Ignore the result, because a damaged node may be in any state.
        let _ = node.process().wait_exit(EXIT_TIMEOUT).await;
    }
    if node.process().is_running() {
        let _ = cluster.kill_running(&[old]).await;
    }
    cluster.forget(old);
    cluster.discard_disk(old);
}
