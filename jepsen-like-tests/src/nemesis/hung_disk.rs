//! Makes a disk hang: writes neither succeed nor fail. A leader on such a disk must transfer leadership or exit.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand_chacha::ChaCha8Rng;

use super::heal::restart_until_ready;
use super::registry::ExitPolicy;
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

pub(super) struct HungDisk;

#[async_trait]
impl Fault for HungDisk {
    fn kind(&self) -> &'static str {
        "hung-disk"
    }

    fn description(&self) -> &'static str {
        "writes to a node's disk hang for a few seconds"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let id = victim.id;
        cluster.freeze_disk(id)?;
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: victim.description,
            nodes: vec![id],
            duration: pick::duration_between(rng, 1000, 5000),
            heal: async move {
                cluster.thaw_disk(id)?;
                cluster
                    .active_faults
                    .spawn_repair(restart_until_ready(cluster.clone(), claim));
                Ok(())
            }
            .boxed(),
        }))
    }
}
