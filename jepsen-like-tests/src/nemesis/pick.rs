//! Chooses the nodes that a fault affects.

use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;

use super::registry::{Claim, ExitPolicy};
use crate::cluster::Cluster;

/// The probability of breaking another node when the largest possible minority is already broken.
const BEYOND_MINORITY_PROBABILITY: f64 = 0.25;

/// The node that a fault affects, with a description for reports.
#[derive(Debug, Clone)]
pub(super) struct Victim {
    pub(super) id: u64,
    pub(super) description: String,
}

/// The nodes that a fault affects, with a description for reports.
#[derive(Debug, Clone)]
pub(super) struct Victims {
    pub(super) ids: Vec<u64>,
    pub(super) description: String,
}

/// Picks the leader, a follower, any one node, or a minority from `free`. Returns `None` if `free` has no node of the
/// chosen kind.
pub(super) async fn some(cluster: &Cluster, free: &[u64], rng: &mut ChaCha8Rng) -> Option<Victims> {
    let leader = cluster.leader_now().await;
    let pick = rng.random_range(0..4);
    let minority = (cluster.ids().len().saturating_sub(1)) / 2;
    let ids: Vec<u64> = match pick {
        0 => leader.into_iter().filter(|id| free.contains(id)).collect(),
        1 => {
            let followers: Vec<u64> = free.iter().copied().filter(|id| Some(*id) != leader).collect();
            followers.choose(rng).copied().into_iter().collect()
        }
        2 => free.choose(rng).copied().into_iter().collect(),
        _ => {
            let mut free = free.to_vec();
            free.shuffle(rng);
            free.truncate(minority);
            free
        }
    };
    (!ids.is_empty()).then(|| Victims {
        description: describe(&ids, leader),
        ids,
    })
}

/// Picks one node from `free`.
pub(super) async fn one(cluster: &Cluster, free: &[u64], rng: &mut ChaCha8Rng) -> Option<Victim> {
    let leader = cluster.leader_now().await;
    // Pick the leader at least half of the time, because more depends on it.
    let id = match leader.filter(|id| free.contains(id) && rng.random_bool(0.5)) {
        Some(leader) => leader,
        None => *free.choose(rng)?,
    };
    Some(Victim {
        description: describe(&[id], leader),
        id,
    })
}

/// Picks nodes as [`some`] does, from those that no other fault has reserved, and reserves them for the calling fault.
pub(super) async fn claim_some(
    cluster: &Arc<Cluster>,
    rng: &mut ChaCha8Rng,
    ends: ExitPolicy,
) -> Option<(Victims, Claim)> {
    let victims = some(cluster, &free(cluster, rng), rng).await?;
    let claim = cluster.active_faults.claim(&victims.ids, ends)?;
    Some((victims, claim))
}

/// Like [`claim_some`], but picks a single node.
pub(super) async fn claim_one(
    cluster: &Arc<Cluster>,
    rng: &mut ChaCha8Rng,
    ends: ExitPolicy,
) -> Option<(Victim, Claim)> {
    let victim = one(cluster, &free(cluster, rng), rng).await?;
    let claim = cluster.active_faults.claim(&[victim.id], ends)?;
    Some((victim, claim))
}

/// Picks either all nodes, described by `all`, or some nodes as [`some`] does.
pub(super) async fn all_or_some(cluster: &Cluster, rng: &mut ChaCha8Rng, all: &str) -> Victims {
    let ids = cluster.ids();
    let some = match rng.random_bool(0.5) {
        true => None,
        false => some(cluster, &ids, rng).await,
    };
    some.unwrap_or(Victims {
        description: all.to_owned(),
        ids,
    })
}

/// Describes the nodes, for example `node 2, which leads and node 3`.
pub(super) fn describe(ids: &[u64], leader: Option<u64>) -> String {
    let words: Vec<String> = ids
        .iter()
        .map(|id| match Some(*id) == leader {
            true => format!("node {id}, which leads"),
            false => format!("node {id}"),
        })
        .collect();
    words.join(" and ")
}

/// Returns a random duration between the two bounds, inclusive.
pub(super) fn duration_between(rng: &mut ChaCha8Rng, least_ms: u64, most_ms: u64) -> Duration {
    Duration::from_millis(rng.random_range(least_ms..=most_ms))
}

/// Returns the running nodes that no fault has reserved. Usually returns none if faults have already reserved the
/// largest possible minority, because a cluster that rarely has a majority does too little work to reveal bugs.
pub(super) fn free(cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Vec<u64> {
    let all = cluster.ids();
    let minority = (all.len().saturating_sub(1)) / 2;
    let mut free = cluster.active_faults.unclaimed(all.clone());
    let broken = all.len() - free.len();
    if broken >= minority && !rng.random_bool(BEYOND_MINORITY_PROBABILITY) {
        return Vec::new();
    }
    free.retain(|id| cluster.find(*id).is_some_and(|node| node.process().is_running()));
    free
}
