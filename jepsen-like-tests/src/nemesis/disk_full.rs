//! Fills disks. A low leader must hand over. Without a majority that has room, writes must be refused before
//! anything breaks, and accepted again when space is freed.

use std::sync::Arc;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;

use super::{ActiveFault, Fault, pick};
use crate::cluster::Cluster;

/// The free space that is left on a filled disk: half of the minimum that a node requires. New writes are refused, but
/// writes in flight still fit.
const FREE_BYTES_LEFT: u64 = 128 << 20;

pub(super) struct DiskFull;

#[async_trait]
impl Fault for DiskFull {
    fn kind(&self) -> &'static str {
        "disk-full"
    }

    fn description(&self) -> &'static str {
        "the disk of the leader, of a majority or of all nodes has too little space for writes"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some(only) = cluster.active_faults.claim_kind(self.kind()) else {
            return Ok(None);
        };
        let leader = cluster.leader_now().await;
        // Skip nodes that another fault has reserved, because their file system may be frozen or unmounted.
        let mut free = cluster.active_faults.unclaimed(cluster.ids());
        free.shuffle(rng);
        match leader.filter(|leader| free.contains(leader) && rng.random_bool(0.4)) {
            Some(leader) => free = vec![leader],
            None if rng.random_bool(0.5) => free.truncate(cluster.ids().len() / 2 + 1),
            None => {}
        }
        let Some(claim) = cluster
            .active_faults
            .claim(&free, super::registry::ExitPolicy::Forbidden)
        else {
            return Ok(None);
        };
        for id in &free {
            cluster.fill_disk(*id, FREE_BYTES_LEFT)?;
        }
        // Release the nodes now that their disks are full, so that other faults may kill them or cut their power.
        drop(claim);
        let (cluster, ids) = (cluster.clone(), free.clone());
        Ok(Some(ActiveFault {
            what: pick::describe(&free, leader),
            nodes: free,
            duration: pick::duration_between(rng, 2000, 5000),
            heal: async move {
                let shared = cluster.clone();
                // Free the space in the background, because deleting blocks while another fault has frozen the file
                // system.
                let made = tokio::task::spawn_blocking(move || {
                    let made = ids.iter().try_for_each(|id| shared.free_disk_space(*id));
                    drop(only);
                    made
                });
                cluster.active_faults.spawn_repair(async move { made.await? });
                Ok(())
            }
            .boxed(),
        }))
    }
}
