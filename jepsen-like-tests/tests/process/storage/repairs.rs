//! Nodes whose data is damaged or wrong repair themselves, and give it to nobody.

mod copies;
mod wrong_values;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use quorate_torture::chat::{Chat, fill};
use quorate_torture::cluster::{Cluster, JOIN_TIMEOUT, NewNode, node_of};
use quorate_torture::data_files::{damage_filter, flip_bits};
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;

use super::backup::{path_str, quorate};
use super::damaged_files::find_in_log;
use crate::WAIT_LIMIT;

const ARCHIVE_BYTES: u64 = 1 << 20;

/// Starts three nodes that can repair themselves.
async fn start(args: &[&str]) -> Arc<Cluster> {
    let options = Cluster::options().serve_args(&[args, &["--search", "off"]].concat());
    let cluster = options.start().await.unwrap();
    for id in cluster.ids() {
        let file = cluster.node(id).data().join("APPLIED");
        eventually("the node can be refilled", WAIT_LIMIT, async || fs::metadata(&file))
            .await
            .unwrap();
    }
    cluster.create_room(1, "archive").await.unwrap();
    Arc::new(cluster)
}

/// Like [`start`], and gives each node a table that no request reads.
async fn start_with_tables(args: &[&str]) -> Arc<Cluster> {
    let cluster = start(args).await;
    fill(&cluster, 1, "archive", ARCHIVE_BYTES, 1).await.unwrap();
    for id in cluster.ids() {
        cluster.expect(id, Call::get("/v1/rooms/archive"), 200).await.unwrap();
        cluster.complete_snapshot(id, JOIN_TIMEOUT).await.unwrap();
    }
    cluster
}

fn files_in(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(dir)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
}

fn flip(path: &Path, offset: u64) {
    flip_bits(path, offset, 1).unwrap();
}

fn damage_table(cluster: &Cluster, id: u64) {
    damage_filter(&cluster.node(id).data().join("state")).unwrap();
}

/// Damages an entry that the node has synced, and that is not its last write.
async fn damage_log(cluster: &Cluster, id: u64, room: &str) {
    for room in [room.to_owned(), room.chars().rev().collect()] {
        cluster.create_room(id, &room).await.unwrap();
        cluster
            .expect(id, Call::get(format!("/v1/rooms/{room}")), 200)
            .await
            .unwrap();
    }
    let (segment, offset) = find_in_log(cluster.node(id).data(), room);
    flip(&segment, offset as u64);
}

async fn wait_for_line(cluster: &Cluster, id: u64, words: &str) {
    let is_logged = async || {
        let log = cluster.node(id).process().log_since(0);
        log.contains(words).then_some(()).ok_or(log)
    };
    eventually(words, JOIN_TIMEOUT, is_logged).await.unwrap();
}

async fn wait_repaired(cluster: &Cluster, id: u64, times: u8) {
    let is_repaired = async || {
        let repairs = cluster.metric(id, "quorate_repairs_total").await?;
        anyhow::ensure!(repairs == f64::from(times), "node {id} has made {repairs} repairs");
        Ok(())
    };
    eventually("the node has repaired itself", JOIN_TIMEOUT, is_repaired)
        .await
        .unwrap();
    cluster.wait_ready(&[id]).await.unwrap();
}

/// Waits until the cluster's status shows this `data` for these nodes.
async fn wait_for_data(cluster: &Cluster, ids: &[u64], data: &str) {
    let is_shown = async || {
        let members = cluster.membership(ids[0]).await?;
        let has_it = |id: &u64| node_of(&members, *id).is_some_and(|node| node["data"] == data);
        anyhow::ensure!(ids.iter().all(has_it), "{members}");
        Ok(())
    };
    eventually(data, JOIN_TIMEOUT, is_shown).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_damaged_nodes_wait_for_the_third_and_give_it_the_entries_that_it_lacks() {
    let cluster = start(&[]).await;
    cluster.kill(3).await.unwrap();
    cluster.wait_writable(1, "archive").await.unwrap();
    cluster.create_room(1, "missed").await.unwrap();
    cluster.kill_together(&[1, 2]).await.unwrap();
    for id in [1, 2] {
        flip(&cluster.node(id).data().join("state/POINTER"), 0);
        cluster.restart(id).unwrap();
    }
    wait_for_data(&cluster, &[1, 2], "quarantined").await;
    for path in ["/readyz", "/v1/rooms?level=local", "/v1/backup?level=local"] {
        let refusal = cluster.expect(1, Call::get(path), 503).await.unwrap();
        assert!(refusal.to_string().contains("quarantine"), "{refusal}");
    }

    cluster.restart(3).unwrap();
    for (id, repairs) in [(1, 1), (2, 1), (3, 0)] {
        wait_repaired(&cluster, id, repairs).await;
    }
    cluster.expect(3, Call::get("/v1/rooms/missed"), 200).await.unwrap();
    cluster.verify().await.unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_scrubber_repairs_the_leaders_log_and_table_but_not_a_third_time() {
        let cluster = start_with_tables(&["--scrub-interval-s", "1"]).await;
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        let id = cluster.leader().await.unwrap();
        damage_log(&cluster, id, "first-damage").await;
        wait_repaired(&cluster, id, 1).await;
        // This repair restarts the node, which proves that its log is whole again.
        let Some(mut scrubber) = cluster.arm_or_skip(id, "scrub-checkpoint").await.unwrap() else {
            return;
        };
        scrubber.wait_reached().await.unwrap();
        // A compaction may replace a table of the state at any moment. The scrubber's checkpoint keeps its links.
        let number = |path: &PathBuf| path_str(path).rsplit_once("/checkpoint-")?.1.parse::<u64>().ok();
        let newest = files_in(&cluster.node(id).data().join("tmp/snapshot")).max_by_key(number);
        damage_filter(&newest.unwrap()).unwrap();
        scrubber.release();
        // Writes could read the filter before the scrubber does.
        wait_for_line(&cluster, id, "its state is damaged").await;
        let load = Load::start(&chat, &cluster.ids(), 2, 1);
        wait_repaired(&cluster, id, 2).await;
        chat.wait_acknowledged(20, WAIT_LIMIT).await.unwrap();
        load.stop().await.unwrap();
        chat.drain_and_check().await.unwrap();

        flip(&cluster.node(id).data().join("state/POINTER"), 0);
        assert_eq!(
            cluster.node(id).process().wait_exit(WAIT_LIMIT).await.unwrap().code(),
            Some(1)
        );
        wait_for_line(&cluster, id, "--repairs-per-day is 2").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_node_with_a_damaged_log_replaces_itself_only_beside_a_healthy_majority() {
        let cluster = start(&["--replace-if-damaged"]).await;
        damage_log(&cluster, 2, "damaged-entry").await;
        cluster.kill_together(&[2, 3]).await.unwrap();
        cluster.restart(2).unwrap();
        let node = cluster.node(2);
        node.process().wait_exit(JOIN_TIMEOUT).await.unwrap();
        wait_for_line(&cluster, 2, "no healthy majority").await;
        assert!(!node.data().join("aside").exists());

        cluster.restart(3).unwrap();
        cluster.wait_ready(&[1, 3]).await.unwrap();
        cluster.restart(2).unwrap();
        wait_repaired(&cluster, 2, 1).await;
        wait_for_data(&cluster, &[1, 3, 102], "same").await;
        cluster
            .expect(2, Call::get("/v1/rooms/damaged-entry"), 200)
            .await
            .unwrap();
        assert!(node.data().join("aside/log").exists());
        quorate(&cluster, &["erase"], 0).await;
        assert!(!node.data().join("aside").exists());
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_node_that_has_joined_replaces_itself_too() {
        let cluster = start(&["--replace-if-damaged"]).await;
        cluster.kill(3).await.unwrap();
        cluster.replace(3, &NewNode::new(4)).await.unwrap();
        damage_log(&cluster, 4, "damaged-entry").await;
        cluster.kill(4).await.unwrap();
        cluster.restart(4).unwrap();
        wait_repaired(&cluster, 4, 1).await;
        wait_for_data(&cluster, &[1, 2, 104], "same").await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn refills_of_all_nodes_at_once_leave_one_healthy() {
        let cluster = start(&[]).await;
        // No refill may end before all three are decided.
        let mut transfers = Vec::new();
        for id in cluster.ids() {
            let Some(hold) = cluster.arm_or_skip(id, "chunk-stored").await.unwrap() else {
                return;
            };
            transfers.push(hold);
        }
        let refill = |id| {
            cluster.send(
                id,
                Call::post(format!("/v1/cluster/nodes/{id}/refill"), &serde_json::json!({})),
            )
        };
        let answers = futures::future::join_all([1, 2, 3].map(refill)).await;
        assert!(
            answers.iter().flatten().any(|answer| answer.status == 409),
            "{answers:?}"
        );
        drop(transfers);
        cluster.wait_all_ready().await.unwrap();
    }
}
