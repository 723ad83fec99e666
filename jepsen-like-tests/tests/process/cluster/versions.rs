//! A rolling upgrade under load. The cluster stays at the version of its oldest node, and raises its version when the
//! last node is upgraded. After that it refuses nodes whose build is too old.

use std::path::PathBuf;
use std::sync::Arc;

use quorate_torture::chat::Chat;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::storage::backup::quorate;
use crate::{CLUSTER_VERSION, WAIT_LIMIT};

/// A configuration file that all nodes read at start. It decides whether a starting node acts as an older or a newer
/// build.
struct Build {
    folder: TempDir,
}

impl Build {
    fn file(&self) -> PathBuf {
        self.folder.path().join("build.toml")
    }

    fn older(&self) {
        std::fs::write(self.file(), "cluster_version_max = 1\n").unwrap();
    }

    fn newer(&self) {
        std::fs::write(self.file(), "").unwrap();
    }
}

async fn versions(cluster: &Cluster) -> Vec<Value> {
    let mut versions = Vec::new();
    for id in cluster.ids() {
        let answer = cluster.expect(id, Call::get("/v1/cluster"), 200).await.unwrap();
        versions.push(answer.json().unwrap()["version"].clone());
    }
    versions
}

async fn assert_states_are_equal(cluster: &Cluster) {
    let asked = cluster.expect(1, Call::get("/v1/cluster/verify"), 200).await.unwrap();
    let verified: Value = asked.json().unwrap();
    let nodes = verified["nodes"].as_array().unwrap();
    let equal = nodes
        .iter()
        .all(|node| node["hash"].is_string() && node["hash"] == nodes[0]["hash"]);
    assert!(equal && nodes.len() == 3 && verified["agree"] == true, "{verified}");
}

/// Checks that a feature of version 2 is refused, and that the refusal names exactly the `older` nodes.
async fn assert_held_back_by(cluster: &Cluster, older: &[u64]) {
    let body = json!({
        "id": 9, "client_url": "http://127.9.9.9:9001", "peer_addr": "127.9.9.9:9002", "replaces": 2,
    });
    // Retry while a node is slow to respond, because the refusal then does not name its build.
    let supported = eventually("every node says what it supports", WAIT_LIMIT, async || {
        let refused = cluster.send(1, Call::post("/v1/cluster/nodes", &body)).await;
        let supported = refused.map_err(|error| error.to_string())?.to_string();
        if supported.contains("does not answer") {
            Err(supported)
        } else {
            Ok(supported)
        }
    });
    let supported = supported.await.unwrap();
    assert!(supported.contains("409"), "{supported}");
    assert!(
        supported.contains("needs cluster version 2, and the cluster is at version 1"),
        "{supported}"
    );
    for id in cluster.ids() {
        let named = supported.contains(&format!("node {id} (its build supports 1 to 1)"));
        assert_eq!(named, older.contains(&id), "node {id}: {supported}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_held_upgrade_can_be_taken_back_until_it_is_finished() {
    let build = Build {
        folder: tempfile::tempdir().unwrap(),
    };
    // The test asks for `/v1/undo`, which needs version 6.
    let (former, config) = (5, build.file().display().to_string());
    let limit = format!("cluster_version_max = {former}");
    std::fs::write(&config, &limit).unwrap();
    let options = Cluster::options().nodes(1).serve_args(&["--config", &config]);
    let cluster = options.start().await.unwrap();
    cluster.wait_version(former).await.unwrap();
    let restart_with = async |settings: &str| {
        cluster.terminate(1, WAIT_LIMIT).await.unwrap();
        std::fs::write(&config, settings).unwrap();
        cluster.restart(1).unwrap();
        cluster.wait_ready(&[1]).await.unwrap();
    };
    let upgrade = async |args: &[&str], code| quorate(&cluster, &[&["upgrade"], args].concat(), code).await;
    upgrade(&["hold"], 0).await;
    let refused = upgrade(&["finish", "--yes"], 1).await.stderr;
    assert!(refused.contains("node 1 has --cluster-version-max"), "{refused}");

    restart_with("").await;
    let log = || cluster.node(1).process().log_since(0);
    let has_decided = async || log().contains("quorate upgrade hold").then_some(()).ok_or_else(log);
    eventually("the leader has seen the hold", WAIT_LIMIT, has_decided)
        .await
        .unwrap();
    let early = cluster.send(1, Call::put("/v1/undo", &json!({"within_ms": 0}))).await;
    assert!(early.unwrap().to_string().contains("quorate upgrade finish"));
    restart_with(&limit).await;

    restart_with("").await;
    assert!(upgrade(&["status"], 0).await.stdout.contains("can still go back"));
    assert!(upgrade(&["finish"], 2).await.stderr.contains("--yes"));
    upgrade(&["finish", "--yes"], 0).await;
    assert_eq!(versions(&cluster).await, [CLUSTER_VERSION]);
}

mod long {
    use super::*;

    /// The feed of changes is refused at once below version 4, whereas a write would wait for its version.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_first_request_to_a_ready_cluster_finds_the_newest_version() {
        let rounds = if quorate_torture::is_long_run() { 100 } else { 3 };
        for round in 0..rounds {
            let cluster = Cluster::options().start().await.unwrap();
            let first = cluster.expect(1 + round % 3, Call::get("/v1/changes"), 200).await;
            first.unwrap_or_else(|error| panic!("cluster {round}: {error:#}"));
            assert_eq!(versions(&cluster).await, [CLUSTER_VERSION; 3], "cluster {round}");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_rolling_upgrade_raises_the_version_at_its_end_and_there_is_no_way_back() {
        let build = Build {
            folder: tempfile::tempdir().unwrap(),
        };
        build.older();
        let config = build.file().display().to_string();
        let options = Cluster::options().serve_args(&["--config", &config]);
        let cluster = Arc::new(options.start().await.unwrap());
        let chat = Chat::begin(cluster.clone(), &["harbour", "hall"]).await.unwrap();
        let load = Load::start(&chat, &cluster.ids(), 4, 1);
        chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        assert_held_back_by(&cluster, &[1, 2, 3]).await;

        build.newer();
        let mut older = cluster.ids();
        while let Some(id) = older.pop() {
            assert_eq!(versions(&cluster).await, [1, 1, 1]);
            chat.history.fault("upgrade", Some(id));
            let status = cluster.terminate(id, WAIT_LIMIT).await.unwrap();
            assert_eq!(status.code(), Some(0), "node {id}: {status}");
            cluster.restart(id).unwrap();
            cluster.wait_ready(&[id]).await.unwrap();
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
            if !older.is_empty() {
                cluster.leader().await.unwrap();
                assert_held_back_by(&cluster, &older).await;
            }
            assert_states_are_equal(&cluster).await;
        }
        eventually("the version rises by itself", WAIT_LIMIT, async || {
            let versions = versions(&cluster).await;
            versions
                .iter()
                .all(|version| *version == CLUSTER_VERSION)
                .then_some(())
                .ok_or(format!("{versions:?}"))
        })
        .await
        .unwrap();
        assert_states_are_equal(&cluster).await;

        // Downgrade one node. It exits with the reason, and the other nodes keep working.
        let leader = cluster.leader().await.unwrap();
        let back = cluster.others(leader)[0];
        chat.history.fault("downgrade", Some(back));
        cluster.terminate(back, WAIT_LIMIT).await.unwrap();
        build.older();
        cluster.restart(back).unwrap();
        let node = cluster.node(back);
        let process = node.process();
        let ended = process.wait_exit(WAIT_LIMIT).await.unwrap();
        assert!(!ended.success(), "{ended}");
        let log = process.log_tail(4 << 10);
        let why =
            format!("the cluster is at version {CLUSTER_VERSION}, but this build supports 1 to 1: use a newer build");
        assert!(log.contains(&why), "{log}");
        chat.wait_acknowledged(100, WAIT_LIMIT).await.unwrap();

        build.newer();
        cluster.restart(back).unwrap();
        cluster.wait_ready(&[back]).await.unwrap();
        load.stop().await.unwrap();
        assert_states_are_equal(&cluster).await;
        let verdict = chat.drain_and_check().await.unwrap();
        assert!(verdict.acknowledged >= 300, "too little happened: {verdict}");
    }
}
