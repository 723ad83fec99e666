//! Waits until nodes are ready, have a leader, and accept writes.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures::future::join_all;

use super::{Cluster, Process, TAIL_BYTES};
use crate::http::{Call, Http, Response};
use crate::wait::{Deadline, eventually};

/// The time-out from starting the processes until all are ready. It is generous because test machines are busy.
pub const READY_TIMEOUT: Duration = Duration::from_secs(30);
/// The time-out from a fault until the cluster has a leader again.
pub const LEADER_TIMEOUT: Duration = Duration::from_secs(20);
/// The time-out for one request that probes leadership or readiness.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// Waits until the node at `url` responds to `/readyz` with 200. Fails immediately if its process exits.
pub async fn wait_ready(http: &Http, url: &str, process: &Process) -> Result<()> {
    let deadline = Deadline::new("the node is ready", READY_TIMEOUT);
    while let Err(why) = is_ready(http, url).await {
        if let Some(status) = process.ended() {
            bail!("the node ended ({status}); its log: {}", process.log_tail(TAIL_BYTES));
        }
        let waited = deadline.wait_or_fail(why).await;
        waited.with_context(|| format!("the node's log: {}", process.log_tail(TAIL_BYTES)))?;
    }
    Ok(())
}

async fn is_ready(http: &Http, url: &str) -> Result<(), String> {
    match tokio::time::timeout(PROBE_TIMEOUT, http.send(url, Call::get("/readyz"))).await {
        Ok(Ok(answer)) if answer.status == 200 => Ok(()),
        Ok(Ok(answer)) => Err(answer.to_string()),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("it does not answer /readyz".to_owned()),
    }
}

impl Cluster {
    pub async fn wait_all_ready(&self) -> Result<()> {
        self.wait_ready(&self.ids()).await
    }

    /// Waits until each of these nodes responds to `/readyz` with 200. Fails immediately if one of them exits.
    pub async fn wait_ready(&self, ids: &[u64]) -> Result<()> {
        let each = ids.iter().map(|id| async move {
            let node = self.node(*id);
            let ready = wait_ready(&self.http, &node.url, &node.process).await;
            ready.with_context(|| format!("node {id}"))
        });
        join_all(each).await.into_iter().collect()
    }

    pub(crate) async fn is_ready(&self, id: u64) -> Result<(), String> {
        is_ready(&self.http, &self.url(id))
            .await
            .map_err(|why| format!("node {id}: {why}"))
    }

    pub(super) async fn probe(&self, id: u64, path: &str) -> Result<Response, String> {
        let asked = tokio::time::timeout(PROBE_TIMEOUT, self.send(id, Call::get(path))).await;
        match asked {
            Ok(answer) => answer.map_err(|error| format!("node {id}: {error}")),
            Err(_) => Err(format!("node {id} does not answer {path}")),
        }
    }

    /// Waits until one of the running nodes is leader, and returns its id.
    pub async fn leader(&self) -> Result<u64> {
        self.leader_among(&self.ids()).await
    }

    /// Waits until one of these nodes claims to be leader and has the highest term among them. The term matters because
    /// a partitioned or paused node may still believe that it is leader.
    pub async fn leader_among(&self, ids: &[u64]) -> Result<u64> {
        let deadline = Deadline::new("one of the nodes leads", LEADER_TIMEOUT);
        loop {
            match self.leader_claims(ids).await {
                Ok(claims) => match claims.iter().max() {
                    Some((_, true, id)) => return Ok(*id),
                    _ => {
                        deadline
                            .wait_or_fail(format!("(term, leads, node): {claims:?}"))
                            .await?
                    }
                },
                Err(why) => deadline.wait_or_fail(why).await?,
            }
        }
    }

    /// Returns (term, claims to be leader, node id) for each of these nodes that responds.
    pub(crate) async fn leader_claims(&self, ids: &[u64]) -> Result<Vec<(u64, bool, u64)>, String> {
        let probes: Vec<_> = ids.iter().map(|id| self.probe(*id, "/leader")).collect();
        let mut claims = Vec::new();
        for (id, answer) in ids.iter().zip(join_all(probes).await) {
            let Ok(answer) = answer else { continue };
            let term = answer
                .header("X-Quorate-Term")
                .and_then(|term| term.parse::<u64>().ok());
            let term = term.ok_or_else(|| format!("node {id} answers /leader without X-Quorate-Term: {answer}"))?;
            claims.push((term, answer.status == 200, *id));
        }
        Ok(claims)
    }

    /// Waits until a node other than `old` is leader, and returns its id.
    pub async fn leader_after(&self, old: u64) -> Result<u64> {
        self.leader_among(&self.others(old)).await
    }

    /// Retries sending one message, `probe`, until it is committed, which shows that the cluster works. Returns the
    /// position of the write.
    pub async fn wait_writable(&self, id: u64, room: &str) -> Result<String> {
        let path = format!("/v1/rooms/{}/messages", crate::http::encoded(room));
        // The client id prevents a duplicate if an attempt of unknown outcome was applied.
        let client_id = format!("{:016x}", rand::random::<u64>());
        let probe = Call::post(&path, &serde_json::json!({ "text": "probe", "client_id": client_id }));
        let answer = eventually("a write is committed", LEADER_TIMEOUT, async || {
            match self.send(id, probe.clone().timeout(Duration::from_secs(2))).await {
                Ok(answer) if answer.status == 201 => Ok(answer),
                Ok(answer) => Err(answer.to_string()),
                Err(error) => Err(error.to_string()),
            }
        });
        answer.await?.position()
    }
}
