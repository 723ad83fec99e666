//! A node whose directory was emptied is refused under its old id and logs why. A new node can replace it, even at the
//! same addresses.

use std::sync::Arc;

use quorate_torture::chat::Chat;
use quorate_torture::cluster::{Cluster, NewNode};
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn emptied_nodes_are_refused_and_new_ones_take_their_places() {
        let cluster = Arc::new(Cluster::options().start().await.unwrap());
        let chat = Chat::begin(cluster.clone(), &["hall"]).await.unwrap();
        let load = Load::on_all_nodes(&chat, 3, 1);
        chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();

        // Replace a follower at its own addresses, and then the leader at new addresses.
        let leader = cluster.leader().await.unwrap();
        let follower = cluster.others(leader)[0];
        for (old, newcomer) in [
            (follower, NewNode::new(4).at_addresses_of(follower)),
            (leader, NewNode::new(5)),
        ] {
            chat.history.fault("wipe", Some(old));
            cluster.kill(old).await.unwrap();
            cluster.wipe(old).unwrap();
            cluster.restart(old).unwrap();
            assert_wiped_node_is_refused(&cluster, old).await;
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
            chat.history.fault("replace", Some(old));
            cluster.replace(old, &newcomer).await.unwrap();
            chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        }
        load.stop().await.unwrap();

        // Restart all nodes with their original flags.
        let left = cluster.ids();
        assert!(left.contains(&4) && left.contains(&5) && left.len() == 3, "{left:?}");
        cluster.kill_together(&left).await.unwrap();
        cluster.start_all().unwrap();
        cluster.wait_all_ready().await.unwrap();
        let verdict = chat.drain_and_check().await.unwrap();
        assert!(verdict.acknowledged >= 250, "too little happened: {verdict}");
    }
}

/// Checks that the wiped node logs the mismatch of its store id and exits with an error.
async fn assert_wiped_node_is_refused(cluster: &Cluster, wiped: u64) {
    let log = || cluster.node(wiped).process().log_tail(256 << 10);
    eventually("the wiped node says that it is refused", WAIT_LIMIT, async || {
        let logged = log();
        let own = format!("node {wiped} has store");
        let others = format!("knows node {wiped} with store");
        // The node learns of the mismatch either when it dials a peer or when a peer dials it.
        if logged.contains(&others) || (logged.contains(&own) && logged.contains("wiped or swapped")) {
            Ok(())
        } else {
            Err(logged)
        }
    })
    .await
    .unwrap();
    let ended = cluster.node(wiped).process().wait_exit(WAIT_LIMIT).await.unwrap();
    assert!(!ended.success(), "{ended}");
    assert!(log().contains("emptied or swapped"), "{}", log());
}
