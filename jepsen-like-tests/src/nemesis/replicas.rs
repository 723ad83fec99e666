//! Adds a read replica, which the workloads use and the other faults hit like any node. After a while the replica is
//! removed, or takes the place of a voter. Afterwards the cluster has its original size.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

use super::membership_change::MembershipChange;
use super::registry::ExitPolicy;
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;
use crate::wait::Deadline;

/// How long to wait until no other fault has reserved the node that is to leave.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct Replicas;

#[async_trait]
impl Fault for Replicas {
    fn kind(&self) -> &'static str {
        "replicas"
    }

    fn description(&self) -> &'static str {
        "a read replica is added, and later removed or promoted in the place of a voter"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(lock) = cluster.active_faults.try_lock_membership() else {
            return Ok(None);
        };
        let replaced = cluster.ids().choose(rng).copied().filter(|_| rng.random_bool(0.5));
        let stays = pick::duration_between(rng, 4000, 15_000);
        let cluster = cluster.clone();
        cluster.clone().active_faults.spawn_repair(async move {
            let replica = MembershipChange::add_replica().perform(&cluster, &lock).await?;
            let replica = replica.context("no replica was added")?;
            tokio::time::sleep(stays).await;
            let leaving = replaced.unwrap_or(replica);
            let deadline = Deadline::new("no other fault affects the node", CLAIM_TIMEOUT);
            let _claim = loop {
                match cluster.active_faults.claim(&[leaving], ExitPolicy::Expected) {
                    Some(claim) => break claim,
                    None => deadline.wait_or_fail(format!("node {leaving} is reserved")).await?,
                }
            };
            let change = match replaced {
                Some(old) => MembershipChange::promote(replica, old),
                None => MembershipChange::remove(replica),
            };
            change.perform(&cluster, &lock).await.map(drop)
        });
        Ok(Some(ActiveFault {
            what: match replaced {
                Some(old) => format!("add a read replica, then promote it in the place of node {old}"),
                None => "add a read replica, then remove it".to_owned(),
            },
            nodes: replaced.into_iter().collect(),
            // The change continues in the background, and no other change starts until it is done.
            duration: pick::duration_between(rng, 1000, 3000),
            heal: async { Ok(()) }.boxed(),
        }))
    }
}
