//! Simulates a power cut: the process dies, and all writes that were not synced are lost.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use rand_chacha::ChaCha8Rng;

use super::kill::killed;
use super::registry::ExitPolicy;
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

pub(super) struct Power;

#[async_trait]
impl Fault for Power {
    fn kind(&self) -> &'static str {
        "power"
    }

    fn description(&self) -> &'static str {
        "power loss of a node: its unsynced writes are lost"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        match pick::one(cluster, &pick::free(cluster, rng), rng).await {
            Some(victim) => cut(cluster, rng, vec![victim.id], victim.description).await,
            None => Ok(None),
        }
    }
}

pub(super) struct PowerAll;

#[async_trait]
impl Fault for PowerAll {
    fn kind(&self) -> &'static str {
        "power-all"
    }

    fn description(&self) -> &'static str {
        "power loss of all nodes at the same moment"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        cut(cluster, rng, cluster.ids(), "all nodes".to_owned()).await
    }
}

async fn cut(cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng, ids: Vec<u64>, what: String) -> Result<Option<ActiveFault>> {
    let Some(claim) = cluster.active_faults.claim(&ids, ExitPolicy::Expected) else {
        return Ok(None);
    };
    cluster.cut_power(&ids).await?;
    Ok(Some(killed(
        cluster,
        what,
        claim,
        pick::duration_between(rng, 100, 2000),
    )))
}
