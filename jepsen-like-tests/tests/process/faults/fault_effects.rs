//! Checks that each fault really affects the nodes as its name says. Otherwise surviving the fault would prove nothing.

use std::sync::Arc;
use std::time::Duration;

use quorate_torture::chat::{Chat, messages};
use quorate_torture::cluster::{Cluster, Impairment, SyncCall, isolation};
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::json;

use crate::WAIT_LIMIT;

/// A node that has not responded within this time counts as unreachable. A response normally takes milliseconds.
const SILENT: Duration = Duration::from_millis(1500);

async fn clients_do_not_reach_a_node_that_is_cut_off_from_them(cluster: &Cluster) {
    let leader = cluster.leader().await.unwrap();
    cluster.cut_clients(leader).unwrap();
    assert!(!answers(cluster, leader).await);
    // The leader is cut off only from clients, so its peers can still reach it.
    assert!(leads_for_others(cluster, leader).await);
    cluster.reconnect_clients(leader).unwrap();
    eventually("it answers again", WAIT_LIMIT, async || {
        match answers(cluster, leader).await {
            true => Ok(()),
            false => Err("silence"),
        }
    })
    .await
    .unwrap();
}

async fn answers(cluster: &Cluster, id: u64) -> bool {
    let asked = tokio::time::timeout(SILENT, cluster.send(id, Call::get("/livez"))).await;
    asked.is_ok_and(|answer| answer.is_ok())
}

/// Returns whether a peer still sees this node as the leader.
async fn leads_for_others(cluster: &Cluster, leader: u64) -> bool {
    let members = cluster.membership(cluster.others(leader)[0]).await.unwrap();
    members["leader"] == leader
}

async fn a_slow_network_is_slow(cluster: &Cluster) {
    let leader = cluster.leader().await.unwrap();
    let delay = Duration::from_millis(60);
    for other in cluster.others(leader) {
        let impairment = Impairment {
            delay: delay..delay,
            ..Impairment::default()
        };
        cluster.network().set_link_quality(leader, other, impairment);
    }
    // A commit needs a follower to receive the entry, so it takes at least the delay.
    let room = cluster.create_room(leader, "slow").await.unwrap();
    assert!(room.took >= delay, "{room}");
    cluster.network().reset_link_quality();
}

async fn a_leader_cut_off_from_its_peers_is_deposed(cluster: &Cluster) {
    let leader = cluster.leader().await.unwrap();
    let others = cluster.others(leader);
    for other in &others {
        cluster.cut_link(leader, *other).unwrap();
    }
    let new = cluster.leader_after(leader).await.unwrap();
    assert_ne!(new, leader);
    for other in &others {
        cluster.repair_link(leader, *other).unwrap();
    }
    cluster.wait_all_ready().await.unwrap();
}

async fn a_leader_whose_disk_hangs_hands_over(cluster: &Cluster) {
    let leader = cluster.leader().await.unwrap();
    cluster.freeze_disk(leader).unwrap();
    cluster.leader_after(leader).await.unwrap();
    cluster.thaw_disk(leader).unwrap();
    cluster.wait_all_ready().await.unwrap();
}

async fn a_node_whose_disk_fails_exits(cluster: &Cluster) {
    for how in ["sync", "all"] {
        let victim = cluster.leader().await.unwrap();
        match how {
            "sync" if cluster.has_failing_syncs().is_ok() => cluster.fail_syncs(victim, SyncCall::Fdatasync).unwrap(),
            "sync" => continue,
            _ => cluster.break_disk(victim).unwrap(),
        }
        let node = cluster.node(victim);
        let status = node.process().wait_exit(WAIT_LIMIT).await.unwrap();
        assert!(!status.success(), "{how}: {status}");
        let log = node.process().log_tail(4 << 10);
        assert!(log.contains("rror"), "{how}: {log}");
        cluster.restore_disks(&[victim]).await.unwrap();
        cluster.restart(victim).unwrap();
        cluster.wait_all_ready().await.unwrap();
    }
}

async fn a_full_disk_refuses_writes(cluster: &Cluster) {
    cluster.create_room(1, "side").await.unwrap();
    let write = async |status| {
        let call = Call::post(messages("side"), &json!({ "text": "more" }));
        cluster.expect(1, call, status).await
    };
    for id in cluster.ids() {
        cluster.fill_disk(id, 64 << 20).unwrap();
    }
    eventually("the leader knows of the low disks", WAIT_LIMIT, async || {
        let log = cluster.node(cluster.leader().await?).process().log_since(0);
        let last = log
            .lines()
            .rfind(|line| line.contains("the disk space status of the cluster"));
        anyhow::ensure!(last.is_some_and(|line| line.contains(r#""low":true"#)), "{last:?}");
        Ok(())
    })
    .await
    .unwrap();
    assert_eq!(write(507).await.unwrap().code(), "disk_full");
    for id in cluster.ids() {
        cluster.free_disk_space(id).unwrap();
    }
    eventually("writes resume", WAIT_LIMIT, async || write(201).await)
        .await
        .unwrap();
}

async fn a_power_loss_on_all_nodes_loses_nothing(cluster: &Arc<Cluster>, chat: &Chat) {
    for _ in 0..3 {
        let ids = cluster.ids();
        cluster.cut_power(&ids).await.unwrap();
        assert!(ids.iter().all(|id| !cluster.node(*id).process().is_running()));
        cluster.start_all().unwrap();
        cluster.wait_all_ready().await.unwrap();
        chat.wait_acknowledged(20, WAIT_LIMIT).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clock_that_jumps_is_seen_by_the_node_and_expires_nothing() {
    let cluster = Cluster::options().for_faults(None).start().await.unwrap();
    if let Err(why) = cluster.has_movable_clocks() {
        return eprintln!("SKIPPED a_clock_that_jumps_is_seen_by_the_node_and_expires_nothing: {why}");
    }
    let lock = json!({ "owner": "alice", "ttl_ms": 60_000 });
    let taken = cluster
        .expect(1, Call::put("/v1/locks/deploy", &lock), 200)
        .await
        .unwrap();
    let token = taken.json().unwrap()["token"].clone();
    let leader = cluster.leader().await.unwrap();
    let before = cluster.create_room(leader, "before").await.unwrap().json().unwrap();
    // Set all clocks, because a leader uses the time on which most nodes agree.
    for id in cluster.ids() {
        cluster.set_clock(id, 26 * 3600).unwrap();
    }
    eventually("the leader knows the other clocks", WAIT_LIMIT, async || {
        // This request makes the node poll its peers.
        cluster.membership(leader).await?;
        let sent = cluster.wait_writable(leader, "before").await;
        let room = cluster
            .expect(leader, Call::get("/v1/rooms/before/messages?limit=1"), 200)
            .await?;
        let sent_at = room.json()?["messages"][0]["sent_at"].clone();
        let sent_at: jiff::Timestamp = serde_json::from_value::<String>(sent_at)?.parse()?;
        anyhow::ensure!(
            sent_at.as_second() - jiff::Timestamp::now().as_second() > 3600,
            "{sent_at}"
        );
        sent
    })
    .await
    .unwrap();
    let after = cluster.create_room(leader, "after").await.unwrap().json().unwrap();
    let [before, after] = [before, after].map(|room| {
        let at: jiff::Timestamp = room["created_at"].as_str().unwrap().parse().unwrap();
        at.as_second()
    });
    assert!(after - before >= 26 * 3600 - 60, "{before} {after}");
    let held = cluster
        .expect(leader, Call::get("/v1/locks/deploy"), 200)
        .await
        .unwrap();
    assert_eq!(held.json().unwrap()["holders"][0]["token"], token);
}

mod long {
    use super::*;

    #[test]
    fn isolated_nodes_can_be_cut_off_and_lose_power_and_disk_space() {
        let name = "faults::fault_effects::long::isolated_nodes_can_be_cut_off_and_lose_power_and_disk_space";
        let Some(isolation) = isolation::inside_test(name) else {
            return;
        };
        let runtime = tokio::runtime::Runtime::new().unwrap();
        runtime.block_on(async {
            let options = Cluster::options().nodes(3).for_faults(Some(isolation));
            let cluster = Arc::new(options.start().await.unwrap());
            let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
            let load = Load::on_all_nodes(&chat, 2, 1);
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();

            clients_do_not_reach_a_node_that_is_cut_off_from_them(&cluster).await;
            a_slow_network_is_slow(&cluster).await;
            a_leader_cut_off_from_its_peers_is_deposed(&cluster).await;
            a_leader_whose_disk_hangs_hands_over(&cluster).await;
            a_node_whose_disk_fails_exits(&cluster).await;
            a_full_disk_refuses_writes(&cluster).await;
            chat.wait_acknowledged(20, WAIT_LIMIT).await.unwrap();
            a_power_loss_on_all_nodes_loses_nothing(&cluster, &chat).await;

            load.stop().await.unwrap();
            chat.drain_and_check().await.unwrap();
        });
    }
}
