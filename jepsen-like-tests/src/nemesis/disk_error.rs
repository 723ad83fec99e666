//! Makes a disk return errors, for syncs or for all writes. The node must exit, because it cannot know what the disk
//! has stored. After a restart on a working disk it must recover.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::heal::restart_until_ready;
use super::registry::ExitPolicy;
use super::{ActiveFault, Fault, pick};
use crate::cluster::{Cluster, SyncCall};

/// How long to wait for the node to exit. A node with data to sync hits the error at once, but an idle one never does.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct FsyncError;

#[async_trait]
impl Fault for FsyncError {
    fn kind(&self) -> &'static str {
        "fsync-error"
    }

    fn description(&self) -> &'static str {
        "fdatasync or fsync returns EIO on a node, which must exit"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_failing_syncs()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let id = victim.id;
        let calls = match rng.random_range(0..4) {
            0 => vec![SyncCall::Fsync],
            1 => vec![SyncCall::Fdatasync, SyncCall::Fsync, SyncCall::SyncFileRange],
            _ => vec![SyncCall::Fdatasync],
        };
        for call in &calls {
            if cluster.fail_syncs(id, *call).is_err() {
                // The node has just started and does not accept fault commands yet, or it has just exited.
                cluster.kill_running(&[id]).await?;
                cluster
                    .active_faults
                    .spawn_repair(restart_until_ready(cluster.clone(), claim));
                return Ok(None);
            }
        }
        let names: Vec<&str> = calls.iter().map(|call| call.name()).collect();
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: format!("{} of {}", names.join(" and "), victim.description),
            nodes: vec![id],
            duration: pick::duration_between(rng, 500, 3000),
            heal: async move {
                let (shared, process) = (cluster.clone(), cluster.node(id));
                cluster.active_faults.spawn_repair(async move {
                    if process.process().is_running() {
                        // The node has had nothing to sync, but its next sync would fail. Restart it to clear the
                        // fault.
                        shared.kill_running(&[id]).await?;
                    }
                    restart_until_ready(shared, claim).await
                });
                Ok(())
            }
            .boxed(),
        }))
    }
}

pub(super) struct DeadDisk;

#[async_trait]
impl Fault for DeadDisk {
    fn kind(&self) -> &'static str {
        "dead-disk"
    }

    fn description(&self) -> &'static str {
        "every write to a node's disk returns EIO, and the node must exit; then the disk works again"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, claim)) = pick::claim_one(cluster, rng, ExitPolicy::Expected).await else {
            return Ok(None);
        };
        let id = victim.id;
        cluster.break_disk(id)?;
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: victim.description,
            nodes: vec![id],
            duration: pick::duration_between(rng, 500, 3000),
            heal: async move {
                let shared = cluster.clone();
                cluster.active_faults.spawn_repair(async move {
                    let node = shared.node(id);
                    let ended = node.process().wait_exit(EXIT_TIMEOUT).await;
                    if ended.is_err() && node.process().is_running() {
                        shared.kill_running(&[id]).await?;
                    }
                    shared.restore_disks(&[id]).await?;
                    restart_until_ready(shared, claim).await
                });
                Ok(())
            }
            .boxed(),
        }))
    }
}
