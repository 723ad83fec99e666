//! The log is bounded. A node that needs purged entries catches up from a snapshot, even if it is killed during the
//! transfer.

use std::sync::Arc;
use std::time::Duration;

use quorate_torture::chat::{Chat, fill};
use quorate_torture::cluster::{Cluster, Impairment, NewNode};
use quorate_torture::data_files::files_below;
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use reqwest::Method;

use crate::WAIT_LIMIT;

/// The smallest log limit that a node accepts.
pub(crate) const LOG_BYTES_MAX: u64 = 1 << 20;
pub(crate) const LOG_ARGS: [&str; 2] = ["--log-bytes-max", "1048576"];
/// Several times the log limit, so that a snapshot is sent in many chunks.
const ARCHIVE_BYTES: u64 = 4 << 20;
/// The number of small entries to write after the large ones, because the newest 64 are kept whatever their size.
const ENOUGH_ENTRIES: u64 = 100;

/// Takes a snapshot on each of the nodes and waits until their logs are short.
pub(crate) async fn purge(cluster: &Cluster, ids: &[u64]) {
    let purges = ids.iter().map(|id| cluster.purge_log(*id, LOG_BYTES_MAX, WAIT_LIMIT));
    futures::future::try_join_all(purges).await.unwrap();
}

/// Waits until the node has received snapshot data since its last start.
async fn wait_received(cluster: &Cluster, id: u64) {
    eventually("the node receives a snapshot", WAIT_LIMIT, async || {
        let received = cluster.metric(id, "quorate_snapshot_received_bytes_total").await;
        match received.map_err(|error| error.to_string())? {
            0.0 => Err(format!("node {id} has received none")),
            _ => Ok(()),
        }
    })
    .await
    .unwrap();
}

/// The second snapshot has no new entry, but an entry is applied before the Raft core gets it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_without_new_entries_ends_although_writes_go_on() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    // A new cluster writes a few entries by itself, and one of them may come between the two snapshots.
    let mut rooms = 0;
    eventually("no entry comes between two snapshots", WAIT_LIMIT, async || {
        let first = cluster.complete_snapshot(1, WAIT_LIMIT).await.unwrap();
        let Some(mut hold) = cluster.arm_or_skip(1, "snapshot-written").await.unwrap() else {
            return Ok(());
        };
        rooms += 1;
        let write = async {
            hold.wait_reached().await.unwrap();
            cluster.create_room(1, &format!("room-{rooms}")).await.unwrap();
            hold.release();
        };
        let (second, ()) = tokio::join!(cluster.complete_snapshot(1, WAIT_LIMIT), write);
        match second.unwrap() {
            second if second == first => Ok(()),
            second => Err(format!("the snapshots end at {first:?} and {second:?}")),
        }
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_missed_what_was_purged_catches_up_by_snapshot() {
    let cluster = Arc::new(Cluster::options().serve_args(&LOG_ARGS).start().await.unwrap());
    let chat = Chat::begin(cluster.clone(), &["hall", "archive"]).await.unwrap();
    let load = Load::on_all_nodes(&chat, 3, 1);
    chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let late = cluster.others(leader)[0];

    chat.history.fault("kill", Some(late));
    cluster.kill(late).await.unwrap();
    cluster.create_room(leader, "meanwhile").await.unwrap();
    fill(&cluster, leader, "meanwhile", 2 * LOG_BYTES_MAX, 2).await.unwrap();
    // The writes of three clients can share an entry.
    chat.wait_acknowledged(3 * ENOUGH_ENTRIES, WAIT_LIMIT).await.unwrap();
    purge(&cluster, &cluster.others(late)).await;
    cluster.restart(late).unwrap();
    cluster.wait_ready(&[late]).await.unwrap();
    wait_received(&cluster, late).await;
    chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
    load.stop().await.unwrap();

    // A received snapshot must be as durable as the node's own writes.
    cluster.kill_together(&cluster.ids()).await.unwrap();
    cluster.start_all().unwrap();
    cluster.wait_all_ready().await.unwrap();
    let verdict = chat.drain_and_check().await.unwrap();
    assert!(verdict.acknowledged >= 100, "too little happened: {verdict}");
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_new_node_catches_up_by_snapshot_though_it_is_killed_on_the_way() {
        let cluster = Arc::new(Cluster::options().serve_args(&LOG_ARGS).start().await.unwrap());
        cluster.create_room(1, "archive").await.unwrap();
        fill(&cluster, 1, "archive", ARCHIVE_BYTES, 1).await.unwrap();
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        let load = Load::start(&chat, &[1, 2, 3], 4, 1);
        // The writes of four clients can share an entry.
        chat.wait_acknowledged(4 * ENOUGH_ENTRIES, WAIT_LIMIT).await.unwrap();
        purge(&cluster, &[1, 2, 3]).await;

        // Interrupt the transfer and kill the receiver, twice. The second transfer gets further than the first.
        chat.history.fault("add", Some(4));
        cluster.prepare_new(&NewNode::new(4)).await.unwrap();
        for bytes in [ARCHIVE_BYTES / 8, ARCHIVE_BYTES / 3] {
            let Some(mut hold) = cluster.arm_or_skip(4, "chunk-stored").await.unwrap() else {
                return;
            };
            cluster.restart(4).unwrap();
            hold.advance_until(|| stored_bytes(&cluster, 4) >= bytes).await.unwrap();
            nothing_else_can_be_changed(&cluster).await;
            chat.history.fault("kill", Some(4));
            cluster.kill(4).await.unwrap();
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        }
        cluster.restart(4).unwrap();
        cluster.wait_voter(4).await.unwrap();
        cluster.wait_ready(&[4]).await.unwrap();
        wait_received(&cluster, 4).await;
        let log = cluster.node(4).process().log_since(0);
        let last_transfer = log.lines().rfind(|line| line.contains("resumed_at")).unwrap();
        assert!(!last_transfer.contains(r#""resumed_at":0,"#), "{log}");
        chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        load.stop().await.unwrap();

        // The node keeps the received data when it is killed again.
        cluster.kill(4).await.unwrap();
        cluster.restart(4).unwrap();
        cluster.wait_all_ready().await.unwrap();
        let verdict = chat.drain_and_check().await.unwrap();
        assert!(verdict.acknowledged >= 150, "too little happened: {verdict}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_transfer_goes_on_while_the_leader_has_no_majority() {
        let args = [LOG_ARGS, ["--snapshot-bytes-per-s", "1000000"]].concat();
        let options = Cluster::options().breakable_links().serve_args(&args);
        let cluster = options.start().await.unwrap();
        let late = cluster.others(cluster.leader().await.unwrap())[0];
        let others = cluster.others(late);
        cluster.kill(late).await.unwrap();
        cluster.create_room(others[0], "archive").await.unwrap();
        fill(&cluster, others[0], "archive", ARCHIVE_BYTES, 1).await.unwrap();
        for _ in 0..ENOUGH_ENTRIES {
            cluster.wait_writable(others[0], "archive").await.unwrap();
        }
        purge(&cluster, &others).await;

        // The replies of the receiver are too late to count as heartbeats, and the transfer takes several seconds.
        let leader = cluster.leader().await.unwrap();
        let delay = Duration::from_millis(300);
        let slow = Impairment {
            delay: delay..delay,
            corrupt: 0.0,
        };
        cluster.network().set_link_quality(late, leader, slow);
        let Some(mut hold) = cluster.arm_or_skip(late, "chunk-stored").await.unwrap() else {
            return;
        };
        cluster.restart(late).unwrap();
        hold.wait_reached().await.unwrap();
        for id in others.into_iter().filter(|id| *id != leader) {
            cluster.kill(id).await.unwrap();
        }
        hold.release();

        eventually("the transfer ends", WAIT_LIMIT, async || {
            let log = cluster.node(leader).process().log_since(0);
            match log.contains("a snapshot was installed") {
                true => Ok(()),
                false => Err(format!("{} transfers began", log.matches("sending a snapshot").count())),
            }
        })
        .await
        .unwrap();
        cluster.network().reset_link_quality();
        cluster.wait_writable(leader, "archive").await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn one_snapshot_is_enough_although_many_logs_full_are_written_meanwhile() {
        /// The node decides once a second, and takes no snapshot within five seconds of the last one.
        const COMPACTION_PASSES: usize = 7;
        let cluster = Cluster::options().nodes(1).serve_args(&LOG_ARGS).start().await.unwrap();
        cluster.create_room(1, "archive").await.unwrap();
        let write = async |bytes| {
            fill(&cluster, 1, "archive", bytes, bytes).await.unwrap();
            for _ in 0..ENOUGH_ENTRIES {
                cluster.wait_writable(1, "archive").await.unwrap();
            }
        };
        write(ARCHIVE_BYTES).await;
        purge(&cluster, &[1]).await;
        cluster.prepare_new(&NewNode::new(2)).await.unwrap();
        let Some(mut transfer) = cluster.arm_or_skip(2, "chunk-stored").await.unwrap() else {
            return;
        };
        cluster.restart(2).unwrap();
        // The node estimates the time left once it has a MiB.
        transfer
            .advance_until(|| stored_bytes(&cluster, 2) >= 1 << 20)
            .await
            .unwrap();
        eventually("the change shows the time left", WAIT_LIMIT, async || {
            let changes = cluster.membership(1).await?["changes"].to_string();
            anyhow::ensure!(changes.contains(" s left"), "{changes}");
            Ok(())
        })
        .await
        .unwrap();
        let logged_bytes = cluster.node(1).process().log_bytes() as usize;
        write(4 * LOG_BYTES_MAX).await;
        // This reply keeps the sender from timing out.
        transfer.advance().await.unwrap();
        let mut compaction = cluster.arm(1, "compaction-due").await.unwrap().unwrap();
        for _ in 0..COMPACTION_PASSES {
            compaction.advance().await.unwrap();
        }
        compaction.release();
        transfer.release();
        cluster.wait_voter(2).await.unwrap();
        let log = cluster.node(1).process().log_since(0);
        assert_eq!(log.matches("sending a snapshot").count(), 1, "{log}");
        // One snapshot can also be enough by luck, if a purge happens to spare the entries after it.
        let transfer = logged_bytes..log.find("a snapshot was installed").unwrap();
        assert!(!log[transfer].contains("took a snapshot"), "{log}");
    }

    /// Returns how much of an unfinished snapshot the node has stored.
    fn stored_bytes(cluster: &Cluster, id: u64) -> u64 {
        let files = files_below(&cluster.node(id).data().join("tmp/snapshot.received"));
        files.iter().map(|path| path.metadata().unwrap().len()).sum()
    }

    /// Checks that no node can be added or removed while a learner is catching up.
    async fn nothing_else_can_be_changed(cluster: &Cluster) {
        let second = Call::post("/v1/cluster/nodes", &cluster.registration(&NewNode::new(5), None));
        let refused = cluster.expect(2, second, 409).await.unwrap();
        assert_eq!(refused.code(), "conflict", "{refused}");
        let removal = Call::new(Method::DELETE, "/v1/cluster/nodes/3");
        let refused = cluster.expect(1, removal, 409).await.unwrap();
        assert_eq!(refused.code(), "conflict", "{refused}");
    }
}
