//! Makes a disk return errors, for syncs or for all writes. The node must exit, because it cannot know what the disk
//! has stored. After a restart on a working disk it must recover.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use futures::FutureExt;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::book::Ends;
use super::heal::until_ready;
use super::{Begun, Fault, pick};
use crate::cluster::{Cluster, Syncs};

/// How long to wait for the node to exit. A node with data to sync hits the error at once, but an idle one never does.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct FsyncError;

#[async_trait]
impl Fault for FsyncError {
    fn kind(&self) -> &'static str {
        "fsync-error"
    }

    fn about(&self) -> &'static str {
        "fdatasync or fsync returns EIO on a node, which must exit"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.has_failing_syncs()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<Begun>> {
        let Some((victim, claim)) = pick::claim_one(cluster, rng, Ends::AreMeant).await else {
            return Ok(None);
        };
        let id = victim.id;
        let calls = match rng.random_range(0..4) {
            0 => vec![Syncs::Fsync],
            1 => vec![Syncs::Fdatasync, Syncs::Fsync, Syncs::SyncFileRange],
            _ => vec![Syncs::Fdatasync],
        };
        for call in &calls {
            if cluster.fail_syncs(id, *call).is_err() {
                // The node has just started and does not accept fault commands yet, or it has just exited.
                cluster.end(&[id]).await?;
                cluster.book.mend(until_ready(cluster.clone(), claim));
                return Ok(None);
            }
        }
        let names: Vec<&str> = calls.iter().map(|call| call.name()).collect();
        let cluster = cluster.clone();
        Ok(Some(Begun {
            what: format!("{} of {}", names.join(" and "), victim.what),
            nodes: vec![id],
            lasts: pick::between(rng, 500, 3000),
            heal: async move {
                let (shared, process) = (cluster.clone(), cluster.node(id));
                cluster.book.mend(async move {
                    if process.process().runs() {
                        // The node has had nothing to sync, but its next sync would fail. Restart it to clear the
                        // fault.
                        shared.end(&[id]).await?;
                    }
                    until_ready(shared, claim).await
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

    fn about(&self) -> &'static str {
        "every write to a node's disk returns EIO, and the node must exit; then the disk works again"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.is_isolated()
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<Begun>> {
        let Some((victim, claim)) = pick::claim_one(cluster, rng, Ends::AreMeant).await else {
            return Ok(None);
        };
        let id = victim.id;
        cluster.break_disk(id)?;
        let cluster = cluster.clone();
        Ok(Some(Begun {
            what: victim.what,
            nodes: vec![id],
            lasts: pick::between(rng, 500, 3000),
            heal: async move {
                let shared = cluster.clone();
                cluster.book.mend(async move {
                    let node = shared.node(id);
                    let ended = node.process().wait_end(EXIT_TIMEOUT).await;
                    if ended.is_err() && node.process().runs() {
                        shared.end(&[id]).await?;
                    }
                    shared.restore_disks(&[id]).await?;
                    until_ready(shared, claim).await
                });
                Ok(())
            }
            .boxed(),
        }))
    }
}
