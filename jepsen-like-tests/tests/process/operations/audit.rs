//! Each node logs the audit actions of all nodes exactly once and in the same order, even if the node restarts or its
//! file is rotated.

use std::path::Path;

use anyhow::{Result, ensure};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

/// Returns all audit lines of a node, including those of the rotated file.
fn lines(folder: &Path, node: u64) -> Result<Vec<Value>> {
    let mut all = Vec::new();
    for file in [format!("{node}.jsonl.1"), format!("{node}.jsonl")] {
        let text = std::fs::read_to_string(folder.join(file)).unwrap_or_default();
        for line in text.lines() {
            all.push(serde_json::from_str(line)?);
        }
    }
    Ok(all)
}

/// Returns the audit actions of a node, without the `audit.start` lines.
fn actions(folder: &Path, node: u64) -> Result<Vec<Value>> {
    let mut lines = lines(folder, node)?;
    lines.retain(|line| line["event"] != "audit.start");
    Ok(lines)
}

async fn create(cluster: &Cluster, node: u64, rooms: std::ops::Range<u64>) {
    for room in rooms {
        let body = json!({ "room": room.to_string(), "kind": "group" });
        let call = Call::post("/v1/rooms", &body)
            .header("X-Forwarded-For", "192.0.2.7")
            .header("X-Request-Id", format!("r-{room}"));
        cluster.expect(node, call, 201).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_logs_every_action_once() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let file = folder.join("{id}.jsonl");
    let args = ["--audit", file.to_str().unwrap(), "--trusted-proxy", "127.0.0.0/8"];
    let cluster = Cluster::options().serve_args(&args).start().await.unwrap();
    eventually("all nodes have begun", WAIT_LIMIT, async || {
        for node in cluster.ids() {
            ensure!(!lines(folder, node)?.is_empty(), "not node {node}");
        }
        Ok(())
    })
    .await
    .unwrap();

    // Kill node 3 when it has written some lines but has not yet recorded its progress.
    let Some(mut hold) = cluster.arm_or_skip(3, "audit-written").await.unwrap() else {
        return;
    };
    create(&cluster, 1, 0..20).await;
    let has_written = || !actions(folder, 3).unwrap().is_empty();
    hold.advance_until(has_written).await.unwrap();
    cluster.kill(3).await.unwrap();
    hold.release();
    std::fs::rename(folder.join("1.jsonl"), folder.join("1.jsonl.1")).unwrap();
    let leader = cluster.leader_among(&[1, 2]).await.unwrap();
    create(&cluster, leader, 20..40).await;
    cluster.terminate(2, WAIT_LIMIT).await.unwrap();
    cluster.restart(3).unwrap();
    cluster.restart(2).unwrap();
    cluster.wait_ready(&[2, 3]).await.unwrap();
    create(&cluster, 2, 40..50).await;
    // Root is not a member of the room, so its read is audited.
    cluster.expect(3, Call::get("/v1/rooms/7/messages"), 200).await.unwrap();
    let remove = Call::new(Method::DELETE, "/v1/rooms/7").as_user("nobody");
    cluster.expect(3, remove, 401).await.unwrap();

    let all = eventually("all nodes have written all", WAIT_LIMIT, async || {
        let all = actions(folder, 1)?;
        ensure!(all.len() >= 52, "node 1 has {}", all.len());
        for node in [2, 3] {
            let other = actions(folder, node)?;
            ensure!(other == all, "node {node} has {}, node 1 {}", other.len(), all.len());
        }
        Ok(all)
    })
    .await
    .unwrap();
    let created = all.iter().filter(|line| line["event"] == "room.create");
    for (room, line) in created.enumerate() {
        assert_eq!(
            (&line["room"], &line["outcome"]),
            (&json!(room.to_string()), &json!("done")),
            "{line}"
        );
        assert_eq!(
            (&line["user"], &line["address"]),
            (&json!("root"), &json!("192.0.2.7")),
            "{line}"
        );
        assert_eq!(line["request_id"], format!("r-{room}"), "{line}");
    }
    assert_eq!(all.len(), 52, "{all:?}");
    for (event, outcome, user) in [
        ("room.read", "done", json!("root")),
        ("room.delete", "refused", Value::Null),
    ] {
        let line = all.iter().find(|line| line["event"] == event).unwrap();
        assert_eq!((&line["room"], &line["node"]), (&json!("7"), &json!(3)), "{line}");
        assert_eq!((&line["outcome"], &line["user"]), (&json!(outcome), &user), "{line}");
    }
}
