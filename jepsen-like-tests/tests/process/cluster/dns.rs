//! Nodes that know their peers by host name keep working while the name server is slow or down.

use std::time::Duration;

use quorate_torture::cluster::{Cluster, NameServerState};

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_is_replaced_and_a_node_restarts_without_the_name_server() {
    let cluster = Cluster::options().named_peers().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    for server in [NameServerState::Down, NameServerState::After(Duration::from_secs(3600))] {
        for id in cluster.ids() {
            // This request makes the node contact all peers, and so resolve their names.
            cluster.membership(id).await.unwrap();
        }
        cluster.set_name_server(server).unwrap();
        let old = cluster.leader().await.unwrap();
        cluster.terminate(old, WAIT_LIMIT).await.unwrap();
        cluster.restart(old).unwrap();
        cluster.wait_all_ready().await.unwrap();

        let old = cluster.leader().await.unwrap();
        let follower = cluster.others(old)[0];
        cluster.terminate(follower, WAIT_LIMIT).await.unwrap();
        cluster.restart(follower).unwrap();
        cluster.wait_all_ready().await.unwrap();
        cluster.wait_writable(follower, "hall").await.unwrap();
    }
    let old = cluster.leader().await.unwrap();
    cluster.kill(old).await.unwrap();
    for id in cluster.others(old) {
        cluster.wait_writable(id, "hall").await.unwrap();
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_new_node_waits_for_names_that_take_longer_than_a_dial() {
        let cluster = Cluster::options().named_peers().start().await.unwrap();
        cluster
            .set_name_server(NameServerState::After(Duration::from_millis(1500)))
            .unwrap();
        cluster.add(4).await.unwrap();
    }
}
