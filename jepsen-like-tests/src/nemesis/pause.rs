//! Pauses processes, as happens when a machine is migrated or runs out of memory. Their sockets stay open, and when
//! they resume they are unaware of the pause.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::registry::ExitPolicy;
use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

pub(super) struct Pause;

#[async_trait]
impl Fault for Pause {
    fn kind(&self) -> &'static str {
        "pause"
    }

    fn description(&self) -> &'static str {
        "SIGSTOP for longer than an election takes, and often longer than a lock ttl of 2 s"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victims, claim)) = pick::claim_some(cluster, rng, ExitPolicy::Forbidden).await else {
            return Ok(None);
        };
        for (at, id) in victims.ids.iter().enumerate() {
            let Err(error) = cluster.pause(*id) else { continue };
            // Resume the nodes that were already paused, because nothing else would.
            for paused in &victims.ids[..at] {
                cluster.resume(*paused)?;
            }
            return Err(error);
        }
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: victims.description,
            nodes: victims.ids,
            duration: match rng.random_bool(0.4) {
                true => pick::duration_between(rng, 2500, 4500),
                false => pick::duration_between(rng, 700, 2000),
            },
            heal: async move {
                let running = claim
                    .ids()
                    .iter()
                    .filter(|id| cluster.node(**id).process().is_running());
                running.into_iter().try_for_each(|id| cluster.resume(*id))
            }
            .boxed(),
        }))
    }
}
