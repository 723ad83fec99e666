//! Kills processes, and later restarts them with the data on their disks.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand_chacha::ChaCha8Rng;

use super::registry::{Claim, ExitPolicy};
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

pub(super) struct Kill;

#[async_trait]
impl Fault for Kill {
    fn kind(&self) -> &'static str {
        "kill"
    }

    fn description(&self) -> &'static str {
        "kill -9 of the leader, a follower, any node or a minority"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victims, claim)) = pick::claim_some(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        cluster.kill_running(&victims.ids).await?;
        Ok(Some(killed(
            cluster,
            victims.description,
            claim,
            pick::duration_between(rng, 100, 3000),
        )))
    }
}

pub(super) struct KillAll;

#[async_trait]
impl Fault for KillAll {
    fn kind(&self) -> &'static str {
        "kill-all"
    }

    fn description(&self) -> &'static str {
        "kill -9 of all nodes at the same moment"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let ids = cluster.ids();
        let Some(claim) = cluster.active_faults.claim(&ids, ExitPolicy::Expected) else {
            return Ok(None);
        };
        cluster.kill_running(&ids).await?;
        let all = "all nodes".to_owned();
        Ok(Some(killed(
            cluster,
            all,
            claim,
            pick::duration_between(rng, 100, 1000),
        )))
    }
}

/// Returns the active fault for the killed nodes that `claim` reserves. Healing the fault restarts the nodes and
/// releases them for other faults.
pub(super) fn killed(cluster: &Arc<Cluster>, what: String, claim: Claim, lasts: Duration) -> ActiveFault {
    let cluster = cluster.clone();
    ActiveFault {
        what,
        nodes: claim.ids().to_vec(),
        duration: lasts,
        heal: async move { claim.ids().iter().try_for_each(|id| cluster.restart(*id)) }.boxed(),
    }
}
