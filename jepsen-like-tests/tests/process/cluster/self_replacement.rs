//! `--replace-if-empty`: a node restarts with the same settings and an empty directory, as a Kubernetes pod may.

use nix::sys::signal::Signal;
use quorate_torture::cluster::{Cluster, JOIN_TIMEOUT, wait_ready};
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;
use crate::storage::backup::{path_str, quorate};

/// Waits until exactly these nodes are members, and all of them are voters and up to date, and node 2 is ready.
async fn expect_voters(cluster: &Cluster, expected: [u64; 3]) {
    eventually("the voters are as expected", JOIN_TIMEOUT, async || {
        supervise(cluster);
        let members = cluster.membership(1).await?;
        let nodes = members["nodes"].as_array().unwrap().iter();
        let is_so = nodes
            .map(|node| (node["role"] == "voter").then(|| node["id"].as_u64()))
            .eq(expected.map(|id| Some(Some(id))));
        anyhow::ensure!(is_so && members["failures_tolerated"] == 1, "{members}");
        // A node replicates a moment before it opens its port for clients.
        cluster.expect(2, Call::get("/readyz"), 200).await
    })
    .await
    .unwrap();
}

/// Restarts node 2 if it has exited, as a kubelet does.
fn supervise(cluster: &Cluster) {
    if !cluster.node(2).process().is_running() {
        cluster.restart(2).unwrap();
    }
}

async fn lose_disk(cluster: &Cluster, id: u64) {
    cluster.kill(id).await.unwrap();
    cluster.wipe(id).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_lost_its_disk_comes_back_under_a_new_id_once_there_is_a_majority() {
    let cluster = Cluster::options()
        .serve_args(&["--replace-if-empty"])
        .start()
        .await
        .unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    expect_voters(&cluster, [1, 2, 3]).await;

    lose_disk(&cluster, 2).await;
    cluster.kill(3).await.unwrap();
    cluster.restart(2).unwrap();
    eventually("the node says why it waits", WAIT_LIMIT, async || {
        supervise(&cluster);
        let log = cluster.node(2).process().log_since(0);
        log.contains("joining the cluster").then_some(()).ok_or(log)
    })
    .await
    .unwrap();
    let is_open = async || cluster.expect(2, Call::get("/livez"), 200).await;
    eventually("its port is open", WAIT_LIMIT, is_open).await.unwrap();
    // A request that had waited for its time-out would get `no_leader`.
    let refused = cluster.expect(2, Call::get("/v1/rooms/hall"), 503).await.unwrap();
    assert_eq!(refused.code(), "not_ready", "{refused}");
    cluster.restart(3).unwrap();
    expect_voters(&cluster, [1, 3, 102]).await;

    // A node that still has its data keeps its id, also without the flag.
    cluster.terminate(2, WAIT_LIMIT).await.unwrap();
    let former = cluster.node(2).process().without_arg("--replace-if-empty");
    former.start().unwrap();
    let url = cluster.node(2).url();
    wait_ready(cluster.http(), &url, &former).await.unwrap();
    former.signal(Signal::SIGTERM).unwrap();
    former.wait_exit(WAIT_LIMIT).await.unwrap();
    cluster.restart(2).unwrap();
    cluster.wait_ready(&[2]).await.unwrap();
    expect_voters(&cluster, [1, 3, 102]).await;

    // The node loses its data again, and starts while no peer is running to tell it that its id is taken.
    lose_disk(&cluster, 2).await;
    cluster.kill_together(&[1, 3]).await.unwrap();
    cluster.restart(2).unwrap();
    eventually("it has started", WAIT_LIMIT, async || {
        cluster.expect(2, Call::get("/livez"), 200).await
    })
    .await
    .unwrap();
    cluster.restart(1).unwrap();
    cluster.restart(3).unwrap();
    expect_voters(&cluster, [1, 3, 202]).await;
    cluster.expect(2, Call::get("/v1/rooms/hall"), 200).await.unwrap();

    // An operator removes the node from the cluster. No member then has the node's address, so the node must itself
    // find out that none of its earlier ids can be used again.
    lose_disk(&cluster, 2).await;
    eventually("the node is removed", WAIT_LIMIT, async || {
        let answer = cluster.request_removal(1, 202).await?;
        anyhow::ensure!(matches!(answer.status, 204 | 404), "{answer}");
        Ok(())
    })
    .await
    .unwrap();
    expect_voters(&cluster, [1, 3, 302]).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_node_with_a_new_id_returns_to_its_original_id_when_the_cluster_is_restored() {
        let options = Cluster::options().serve_args(&["--replace-if-empty"]);
        let cluster = options.start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        let destination = cluster.folder().join("backups");
        quorate(&cluster, &["backup", "create", path_str(&destination)], 0).await;

        // The operator forgets to wipe node 3, so node 2 learns from it that its id is taken.
        lose_disk(&cluster, 1).await;
        lose_disk(&cluster, 2).await;
        cluster.restart(2).unwrap();
        eventually("the node has a new id", WAIT_LIMIT, async || {
            supervise(&cluster);
            let log = cluster.node(2).process().log_since(0);
            log.contains("joining the cluster").then_some(()).ok_or(log)
        })
        .await
        .unwrap();
        lose_disk(&cluster, 3).await;

        let first = cluster.node(1);
        let restore = [
            "backup",
            "restore",
            path_str(&destination),
            "--data-dir",
            path_str(first.data()),
        ];
        quorate(&cluster, &restore, 0).await;
        cluster.restart(1).unwrap();
        eventually("the restored node says what it waits for", WAIT_LIMIT, async || {
            cluster.expect(1, Call::get("/livez"), 200).await?;
            let answer = cluster.expect(1, Call::get("/readyz"), 503).await?;
            anyhow::ensure!(answer.to_string().contains("the nodes [2, 3]"), "{answer}");
            Ok(())
        })
        .await
        .unwrap();

        cluster.restart(3).unwrap();
        expect_voters(&cluster, [1, 2, 3]).await;
        cluster.expect(2, Call::get("/v1/rooms/hall"), 200).await.unwrap();
    }
}
