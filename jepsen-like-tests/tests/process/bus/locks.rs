//! The queue of a lock on real nodes: waiters keep their order through a failover, and leave only when they are gone.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const LOCK: &str = "/v1/locks/leader-of-the-band";

/// Six clients wait at four nodes, the leader dies, and the holder releases the lock. They get the lock in order of
/// arrival.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiters_are_served_in_order_after_a_failover() {
    let cluster = Arc::new(Cluster::options().nodes(5).start().await.unwrap());
    let leader = cluster.leader().await.unwrap();
    let others = cluster.others(leader);
    let ask = |owner: &str, wait_ms: u64| json!({ "owner": owner, "ttl_ms": 60_000, "wait_ms": wait_ms });
    let held = cluster
        .expect(others[0], Call::put(LOCK, &ask("first", 0)), 200)
        .await
        .unwrap();
    let mut token = held.json().unwrap()["token"].as_u64().unwrap();
    let mut waiting = Vec::new();
    for index in 0..6usize {
        let (node, at) = (others[index % others.len()], cluster.clone());
        let body = ask(&format!("waiter {index}"), 60_000);
        waiting.push(tokio::spawn(Box::pin(async move {
            let call = Call::put(LOCK, &body).timeout(Duration::from_secs(60));
            at.expect(node, call, 200).await
        })));
        wait_queue(&cluster, others[1], index + 1).await;
    }
    // A client that does not wait gets the holder and the queue in the refusal.
    let refused = cluster
        .expect(others[2], Call::put(LOCK, &ask("hurried", 0)), 409)
        .await
        .unwrap();
    let body = refused.json().unwrap();
    assert_eq!(refused.code(), "lock_held");
    assert_eq!(body["holders"][0]["owner"], json!("first"), "{body}");
    assert_eq!(body["queue"].as_array().map(Vec::len), Some(6), "{body}");

    cluster.kill(leader).await.unwrap();
    cluster.leader_after(leader).await.unwrap();
    for (index, waiter) in waiting.into_iter().enumerate() {
        let release = Call::new(Method::DELETE, format!("{LOCK}?token={token}")).key(&format!("release-{index}"));
        let released = async || cluster.expect(others[0], release.clone(), 204).await;
        eventually("the lock is given back", WAIT_LIMIT, released)
            .await
            .unwrap();
        let granted = tokio::time::timeout(WAIT_LIMIT, waiter)
            .await
            .unwrap()
            .unwrap()
            .unwrap();
        let granted = granted.json().unwrap();
        assert_eq!(granted["owner"], json!(format!("waiter {index}")), "{granted}");
        let next = granted["token"].as_u64().unwrap();
        assert!(next > token, "{next} after {token}");
        token = next;
    }
}

/// Waiters are dropped from the queue when their connection closes or their node dies.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disconnected_waiters_are_dropped() {
    let cluster = Arc::new(Cluster::options().start().await.unwrap());
    let leader = cluster.leader().await.unwrap();
    let others = cluster.others(leader);
    let ask = |owner: &str, wait_ms: u64| json!({ "owner": owner, "ttl_ms": 600_000, "wait_ms": wait_ms });
    let held = cluster
        .expect(leader, Call::put(LOCK, &ask("first", 0)), 200)
        .await
        .unwrap();
    let token = held.json().unwrap()["token"].as_u64().unwrap();
    let wait_at = |node: u64, owner: &'static str| {
        let (cluster, body) = (cluster.clone(), ask(owner, 60_000));
        tokio::spawn(Box::pin(async move {
            let call = Call::put(LOCK, &body).timeout(Duration::from_secs(60));
            cluster.send(node, call).await
        }))
    };
    let closed = wait_at(others[0], "closed");
    wait_queue(&cluster, leader, 1).await;
    let dead = wait_at(others[1], "dead");
    wait_queue(&cluster, leader, 2).await;
    let living = wait_at(leader, "living");
    wait_queue(&cluster, leader, 3).await;
    // Dropping the request closes its connection.
    closed.abort();
    wait_queue(&cluster, leader, 2).await;
    let killed = Instant::now();
    cluster.kill(others[1]).await.unwrap();
    wait_queue(&cluster, leader, 1).await;
    println!("dropped after {:?}", killed.elapsed());
    assert!(dead.await.unwrap().is_err());
    let release = Call::new(Method::DELETE, format!("{LOCK}?token={token}"));
    cluster.expect(leader, release, 204).await.unwrap();
    let granted = tokio::time::timeout(WAIT_LIMIT, living)
        .await
        .unwrap()
        .unwrap()
        .unwrap();
    assert_eq!(
        granted.expect_status(200).unwrap().json().unwrap()["owner"],
        json!("living")
    );
}

/// Waits until the lock has `count` waiters.
async fn wait_queue(cluster: &Cluster, node: u64, count: usize) {
    let seen = async || {
        let shown: Value = cluster.expect(node, Call::get(LOCK), 200).await?.json()?;
        ensure!(shown["queue"].as_array().map(Vec::len) == Some(count), "{shown}");
        Ok(())
    };
    eventually("the queue has the expected length", WAIT_LIMIT, seen)
        .await
        .unwrap();
}

mod long {
    use super::*;

    /// A leader that is cut off cannot reach its peers, but that does not mean they are dead. It must not drop the waiters
    /// at those peers, either during the partition or after it heals.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_leader_that_was_cut_off_drops_no_waiters() {
        /// The leader polls its members twice a second and gives a member up after one second. Only waiting longer than
        /// that can show that no waiter is dropped.
        const LONG_ENOUGH: Duration = Duration::from_secs(3);
        let cluster = Arc::new(Cluster::options().breakable_links().start().await.unwrap());
        let old = cluster.leader().await.unwrap();
        let others = cluster.others(old);
        let ask = |owner: &str, wait_ms: u64| json!({ "owner": owner, "ttl_ms": 600_000, "wait_ms": wait_ms });
        let held = cluster
            .expect(others[0], Call::put(LOCK, &ask("first", 0)), 200)
            .await
            .unwrap();
        let token = held.json().unwrap()["token"].as_u64().unwrap();
        let (at, body) = (cluster.clone(), ask("waiter", 60_000));
        let node = others[1];
        let waiter = tokio::spawn(Box::pin(async move {
            let call = Call::put(LOCK, &body).timeout(Duration::from_secs(60));
            at.send(node, call).await
        }));
        wait_queue(&cluster, others[0], 1).await;

        cluster.network().isolate(old);
        let new = cluster.leader_among(&others).await.unwrap();
        tokio::time::sleep(LONG_ENOUGH).await;
        cluster.network().heal();
        let follows = async || {
            let answer = cluster.expect(old, Call::get("/readyz"), 200).await?;
            ensure!(
                answer.header("X-Quorate-Leader") == Some(new.to_string().as_str()),
                "{answer}"
            );
            Ok(())
        };
        eventually("the old leader follows the new one", WAIT_LIMIT, follows)
            .await
            .unwrap();
        tokio::time::sleep(LONG_ENOUGH).await;
        wait_queue(&cluster, others[0], 1).await;
        let release = Call::new(Method::DELETE, format!("{LOCK}?token={token}"));
        cluster.expect(others[0], release, 204).await.unwrap();
        let granted = tokio::time::timeout(WAIT_LIMIT, waiter)
            .await
            .unwrap()
            .unwrap()
            .unwrap();
        assert_eq!(
            granted.expect_status(200).unwrap().json().unwrap()["owner"],
            json!("waiter")
        );
    }
}
