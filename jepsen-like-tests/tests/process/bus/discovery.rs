//! Service discovery through failovers. A dead instance disappears from every node within its ttl plus one
//! second, and a live instance stays registered.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::{join_all, try_join_all};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, Response};
use quorate_torture::is_long_run;
use quorate_torture::wait::{Deadline, eventually};
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const SERVICE: &str = "/v1/services/orders";
const LIVING_TTL: Duration = Duration::from_secs(2);
const DYING_TTL: Duration = Duration::from_millis(500);
const LATE_MAX: Duration = Duration::from_secs(1);
/// The tolerance for rounding errors, because the store counts whole milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_instances_expire_in_time_and_live_ones_stay_through_failovers() {
    let cluster = Cluster::options().start().await.unwrap();
    let living = cluster.expect(1, heartbeat("living", LIVING_TTL), 200).await.unwrap();
    let failovers = async {
        let rounds = if is_long_run() { 3 } else { 1 };
        for round in 0..rounds {
            fail_over(&cluster, round).await?;
        }
        anyhow::Ok(())
    };
    tokio::select! {
        done = Box::pin(failovers) => done.unwrap(),
        never = live(&cluster) => match never {},
        Err(error) = watch(&cluster, &living) => panic!("{error:#}"),
    }
    // `watch` skips nodes that do not respond, so check every node once more.
    for node in cluster.ids() {
        let seen = cluster.expect(node, Call::get(SERVICE), 200).await.unwrap();
        assert_eq!(seen.json().unwrap()["instances"], json!([living.json().unwrap()]));
    }
}

/// Kills and restarts the leader. One instance stops its heartbeats when the leader dies, and another when all nodes
/// are back.
async fn fail_over(cluster: &Cluster, round: u64) -> Result<()> {
    let old = cluster.leader().await?;
    let dead = DeadInstance::after_last_heartbeat(cluster, old, format!("with-leader-{round}")).await?;
    cluster.kill(old).await?;
    cluster.leader_after(old).await?;
    // Measure from now, because ttls do not count down while there is no leader.
    let led = Instant::now();
    cluster.restart(old)?;
    dead.wait_gone(cluster, &cluster.others(old), led).await?;

    cluster.wait_all_ready().await?;
    let dead = DeadInstance::after_last_heartbeat(cluster, old, format!("alone-{round}")).await?;
    dead.wait_gone(cluster, &cluster.ids(), dead.answered).await
}

struct DeadInstance {
    name: String,
    asked: Instant,
    answered: Instant,
    position: String,
}

impl DeadInstance {
    async fn after_last_heartbeat(cluster: &Cluster, node: u64, name: String) -> Result<Self> {
        let asked = Instant::now();
        let beat = async || cluster.expect(node, heartbeat(&name, DYING_TTL), 200).await;
        let position = eventually("a heartbeat is taken", WAIT_LIMIT, beat).await?.position()?;
        Ok(Self {
            name,
            asked,
            answered: Instant::now(),
            position,
        })
    }

    /// Waits until the instance disappears from each node. Fails if it disappears before its ttl, or later than its ttl
    /// plus one second after `since`.
    async fn wait_gone(&self, cluster: &Cluster, nodes: &[u64], since: Instant) -> Result<()> {
        let wait_gone_from = async |node: u64| {
            let (name, deadline) = (&self.name, Deadline::new("the dead instance expires", WAIT_LIMIT));
            loop {
                let asked = since.elapsed();
                let answer = cluster.expect(node, local(&self.position), 200).await?;
                if find(&answer, name)?.is_none() {
                    let lived = self.asked.elapsed();
                    ensure!(
                        lived + ROUNDING >= DYING_TTL,
                        "{name} is gone from node {node} after {lived:?}"
                    );
                    return Ok(lived);
                }
                ensure!(
                    asked <= DYING_TTL + LATE_MAX,
                    "node {node} shows {name} after {asked:?}"
                );
                deadline.wait_or_fail(answer).await?;
            }
        };
        let lived = try_join_all(nodes.iter().copied().map(wait_gone_from)).await?;
        println!("{}, with a ttl of {DYING_TTL:?}, is gone after {lived:.0?}", self.name);
        Ok(())
    }
}

/// Sends a heartbeat every third of the ttl. Each goes to all nodes, so that a dead node cannot delay it.
async fn live(cluster: &Cluster) -> Infallible {
    let third = LIVING_TTL / 3;
    let mut beats = tokio::time::interval(third);
    loop {
        beats.tick().await;
        let beat = |node| cluster.send(node, heartbeat("living", LIVING_TTL).timeout(third));
        join_all(cluster.ids().into_iter().map(beat)).await;
    }
}

/// Polls all nodes forever, and fails if the live instance is missing or has changed. An instance that was removed and
/// registered again between two polls has a different rev.
async fn watch(cluster: &Cluster, registered: &Response) -> Result<()> {
    let (instance, position) = (registered.json()?, registered.position()?);
    loop {
        for node in cluster.ids() {
            if let Ok(answer) = cluster.expect(node, local(&position), 200).await {
                let shown = find(&answer, "living")?;
                ensure!(
                    shown.as_ref() == Some(&instance),
                    "node {node} does not show {instance}: {answer}"
                );
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn heartbeat(instance: &str, ttl: Duration) -> Call {
    let body = json!({ "address": "orders.example:8080", "ttl_ms": ttl.as_millis() as u64 });
    Call::put(format!("{SERVICE}/{instance}"), &body)
}

/// Returns a local read of the service that waits for `position`.
fn local(position: &str) -> Call {
    Call::get(format!("{SERVICE}?level=local")).min_position(position)
}

fn find(answer: &Response, name: &str) -> Result<Option<Value>> {
    let service = answer.json()?;
    let instances = service["instances"].as_array().context("a service without instances")?;
    Ok(instances.iter().find(|instance| instance["instance"] == name).cloned())
}
