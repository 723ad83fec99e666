//! Tests that the leader limits the size of the journal of recent changes, and that all nodes remove the same changes
//! from it.

use quorate_state_machine::feeds::journal;
use quorate_state_machine::{Revision, SpaceId, VERSION_MAX};
use quorate_storage::state::StateStore;

use crate::cluster::{Cluster, Node, create_room, until};

fn start(node: &Node) -> Option<Revision> {
    node.core
        .state
        .read(|view| journal::start(view, SpaceId::MAIN))
        .unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_trims_the_journal_on_all_nodes() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.until_version(VERSION_MAX).await;
    let begun = start(&cluster.nodes[leader]).unwrap();
    for n in 0..30 {
        let written = cluster.nodes[leader].write(create_room(&n.to_string())).await;
        written.unwrap().outcome.response.unwrap();
    }
    for node in &cluster.nodes {
        // At most 20 of the 30 changes are kept.
        let trimmed = until("the journal is trimmed", || {
            start(node).filter(|start| start.0 >= begun.0 + 10)
        })
        .await;
        assert!(trimmed.0 < begun.0 + 30, "the newest changes must be kept");
    }
    cluster.assert_equal_states().await;
    cluster.stop().await;
}
