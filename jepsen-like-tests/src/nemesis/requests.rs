//! Sends an operator's requests at random moments: a snapshot, which also purges the log that it covers, or a
//! leadership transfer.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

use super::{ActiveFault, Fault};
use crate::cluster::Cluster;
use crate::http::Call;

/// The time-out of each request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Snapshot;

#[async_trait]
impl Fault for Snapshot {
    fn kind(&self) -> &'static str {
        "snapshot"
    }

    fn description(&self) -> &'static str {
        "some nodes take a snapshot and purge their logs"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let mut ids = cluster.ids();
        ids.shuffle(rng);
        ids.truncate(rng.random_range(1..=ids.len()));
        let mut taken = Vec::new();
        for id in ids {
            let call = Call::post("/v1/cluster/snapshot", &json!({}));
            let answer = cluster.try_send(id, call, REQUEST_TIMEOUT).await;
            if answer.is_some_and(|answer| answer.status == 202) {
                taken.push(id);
            }
        }
        Ok((!taken.is_empty()).then(|| ActiveFault::instantaneous(format!("of nodes {taken:?}"), taken)))
    }
}

pub(super) struct Transfer;

#[async_trait]
impl Fault for Transfer {
    fn kind(&self) -> &'static str {
        "transfer"
    }

    fn description(&self) -> &'static str {
        "leadership is handed over, to any other node"
    }

    async fn begin(&self, cluster: &Arc<Cluster>, rng: &mut ChaCha8Rng) -> Result<Option<ActiveFault>> {
        let ids = cluster.ids();
        let Some(leader) = cluster.leader_now().await else {
            return Ok(None);
        };
        let others = cluster.others(leader);
        let (Some(to), Some(via)) = (others.choose(rng), ids.choose(rng)) else {
            return Ok(None);
        };
        let call = Call::post("/v1/cluster/transfer", &json!({ "to": to }));
        let Some(answer) = cluster.try_send(*via, call, REQUEST_TIMEOUT).await else {
            return Ok(None);
        };
        // The request was refused, so leadership was not transferred.
        if !(200..300).contains(&answer.status) {
            return Ok(None);
        }
        let what = format!(
            "from node {leader} to node {to}, requested via node {via}: {}",
            answer.status
        );
        Ok(Some(ActiveFault::instantaneous(what, vec![leader, *to])))
    }
}
