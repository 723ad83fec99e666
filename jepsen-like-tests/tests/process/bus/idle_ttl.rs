//! The leader is killed after a period without writes. A ttl must continue from where it was, and must not restart.

use anyhow::{Context, Result, ensure};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

const RECORD: &str = "/v1/records/offers/tea";
const TTL_MS: u64 = 16_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failover_in_an_idle_store_does_not_restart_a_ttl() {
    let cluster = Cluster::options().start().await.unwrap();
    let old = cluster.leader().await.unwrap();
    let put = Call::put(RECORD, &json!({ "value": 1, "ttl_ms": TTL_MS }));
    cluster.expect(old, put, 200).await.unwrap();
    let has_aged = async || {
        ensure!(
            left_ms(&cluster, old).await? <= TTL_MS - 3000,
            "less than 3 s have passed"
        );
        Ok(())
    };
    eventually("three seconds of the ttl pass", WAIT_LIMIT, has_aged)
        .await
        .unwrap();

    cluster.kill(old).await.unwrap();
    let new = cluster.leader_after(old).await.unwrap();
    // This write makes the new leader set the store's time, from which the remaining ttl is computed.
    cluster.create_room(new, "after").await.unwrap();
    let left = left_ms(&cluster, new).await.unwrap();
    assert!(left <= TTL_MS - 1000, "{left} ms are left");
}

async fn left_ms(cluster: &Cluster, node: u64) -> Result<u64> {
    let record = cluster.expect(node, Call::get(RECORD), 200).await?.json()?;
    record["expires_in_ms"].as_u64().context("the record has no ttl")
}
