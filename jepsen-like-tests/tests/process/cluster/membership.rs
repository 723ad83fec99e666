//! A cluster grows, changes its leader and shrinks while clients write. No acknowledged write is lost.

use std::sync::Arc;
use std::time::Instant;

use quorate_torture::chat::Chat;
use quorate_torture::cluster::Cluster;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_grows_to_five_hands_over_and_shrinks_to_three_under_load() {
    let cluster = Arc::new(Cluster::options().start().await.unwrap());
    let chat = Chat::begin(cluster.clone(), &["harbour", "hall"]).await.unwrap();
    let load = Load::on_all_nodes(&chat, 4, 1);
    chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();

    for id in [4, 5] {
        let begun = Instant::now();
        chat.history.fault("add", Some(id));
        cluster.add(id).await.unwrap();
        chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        print_timing(&chat, &format!("node {id} added"), begun);
    }
    eventually("two failures are tolerated", WAIT_LIMIT, async || {
        let members = cluster.membership(5).await.map_err(|error| error.to_string())?;
        match members["failures_tolerated"].as_u64() {
            Some(2) => Ok(()),
            _ => Err(members.to_string()),
        }
    })
    .await
    .unwrap();

    for to in cluster.ids() {
        let begun = Instant::now();
        chat.history.fault("transfer", Some(to));
        // Vary the node that receives the request.
        let via = cluster.others(to)[to as usize % 4];
        assert_eq!(cluster.transfer(via, Some(to)).await.unwrap(), to);
        chat.wait_acknowledged(20, WAIT_LIMIT).await.unwrap();
        print_timing(&chat, &format!("node {to} leads"), begun);
    }

    let leader = cluster.leader().await.unwrap();
    let follower = cluster.others(leader)[0];
    for (what, id) in [("a follower", follower), ("the leader", leader)] {
        let begun = Instant::now();
        chat.history.fault("remove", Some(id));
        cluster.remove(id).await.unwrap();
        chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        print_timing(&chat, &format!("{what}, node {id}, removed"), begun);
    }
    load.stop().await.unwrap();
    let left = cluster.ids();
    assert_eq!(left.len(), 3);
    cluster.wait_all_ready().await.unwrap();
    let members = cluster.membership(left[0]).await.unwrap();
    let named: Vec<u64> = members["nodes"]
        .as_array()
        .unwrap()
        .iter()
        .map(|node| node["id"].as_u64().unwrap())
        .collect();
    assert_eq!(named, left, "{members}");
    let verdict = chat.drain_and_check().await.unwrap();
    assert!(
        verdict.acknowledged >= 350 && verdict.reads >= 20,
        "too little happened: {verdict}"
    );

    // Restart all nodes at once with their original flags, which may name nodes that have been removed.
    cluster.kill_together(&left).await.unwrap();
    cluster.start_all().unwrap();
    cluster.wait_all_ready().await.unwrap();
    cluster.wait_writable(left[0], "harbour").await.unwrap();
    cluster.verify().await.unwrap();
}

/// Prints how long a step took. The time is not asserted, because the machine may be busy.
fn print_timing(chat: &Chat, what: &str, begun: Instant) {
    println!(
        "{what} after {:?}; at most {:?} without an acknowledgement",
        begun.elapsed(),
        chat.longest_gap(begun)
    );
}
