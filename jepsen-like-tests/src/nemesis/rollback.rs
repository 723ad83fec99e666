//! Copies a node's data directory, lets the node continue, and then restores the copy. The node must never become ready
//! again, and a new node replaces it.
//!
//! The copy is restored only after every other node has recorded on disk that this node confirmed a log entry newer
//! than the copy. So any peer that the node contacts detects the rollback, whatever else is broken.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use futures::FutureExt;
use rand_chacha::ChaCha8Rng;

use super::damage::{replace, replaceable, stop_victim};
use super::heal::restart_until_ready;
use super::registry::Claim;
use super::{ActiveFault, Fault, pick};
use crate::cluster::{Cluster, node_of};
use crate::http::Call;
use crate::wait::Deadline;

/// How long to wait until the other nodes have recorded that the node confirmed a log entry newer than the copy of its
/// data directory. If other faults prevent that, the copy is not restored.
const PROGRESS_STORED_TIMEOUT: Duration = Duration::from_secs(30);
/// How long to wait for the node to be refused and exit. It is then replaced anyway, because a node that other faults
/// have cut off cannot learn that it is refused.
const REFUSED_WITHIN: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Rollback;

#[async_trait]
impl Fault for Rollback {
    fn kind(&self) -> &'static str {
        "rollback"
    }

    fn description(&self) -> &'static str {
        "a node's directory is restored from an older copy; later the node is replaced"
    }

    fn permitted(&self, cluster: &Cluster) -> Result<(), String> {
        replaceable(cluster)
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let Some((victim, claim)) = stop_victim(cluster, rng).await? else {
            return Ok(None);
        };
        let id = victim.id;
        let copy = cluster.copy_data(id)?;
        cluster.restart(id)?;
        let cluster = cluster.clone();
        Ok(Some(ActiveFault {
            what: victim.description,
            nodes: vec![id],
            duration: pick::duration_between(rng, 500, 2000),
            heal: async move {
                cluster
                    .active_faults
                    .spawn_repair(put_back(cluster.clone(), claim, copy));
                Ok(())
            }
            .boxed(),
        }))
    }
}

async fn put_back(cluster: Arc<Cluster>, claim: Claim, copy: PathBuf) -> Result<()> {
    let id = claim.ids()[0];
    if wait_until_peers_store_progress(&cluster, id).await.is_err() {
        std::fs::remove_dir_all(copy)?;
        cluster.active_faults.clear_damage(id);
        return restart_until_ready(cluster, claim).await;
    }
    cluster.kill_running(&[id]).await?;
    cluster.restore_data(id, &copy)?;
    std::fs::remove_dir_all(copy)?;
    cluster.restart(id)?;
    let deadline = Deadline::new("the node is refused", REFUSED_WITHIN);
    while cluster.node(id).process().is_running() && deadline.wait_or_fail("it runs").await.is_ok() {
        if cluster.is_ready(id).await.is_ok() {
            let finding = format!("node {id} is ready on an older copy of its directory");
            cluster.active_faults.record_served_damage(finding);
            break;
        }
    }
    replace(cluster, claim, "an older copy".to_owned()).await
}

/// Makes the node apply a log entry that is newer than the copy of its data directory. Then waits until all other nodes
/// have recorded on disk that the node has that entry.
async fn wait_until_peers_store_progress(cluster: &Cluster, id: u64) -> Result<()> {
    let deadline = Deadline::new("all other nodes store the node's progress", PROGRESS_STORED_TIMEOUT);
    let applied = loop {
        match apply_new_entry(cluster, id).await {
            Ok(index) => break Some(index),
            Err(error) => deadline.wait_or_fail(error).await?,
        }
    };
    let is_unaware = |other: &u64| cluster.confirmed_index(*other, id) < applied;
    while let Some(other) = cluster.others(id).into_iter().find(is_unaware) {
        deadline.wait_or_fail(format!("node {other} has not stored it")).await?;
    }
    Ok(())
}

/// Appends a log entry by requesting a state comparison, which changes nothing that clients see. Returns the entry's
/// index if the node has applied it.
async fn apply_new_entry(cluster: &Cluster, id: u64) -> Result<u64> {
    let compared = cluster
        .try_send(id, Call::get("/v1/cluster/verify"), REQUEST_TIMEOUT)
        .await;
    let compared = compared.context("no answer")?.expect_status(200)?.json()?;
    let hash = node_of(&compared, id).and_then(|node| node.get("hash"));
    hash.context("the node has not applied it")?;
    compared["index"].as_u64().context("the answer has no index")
}
