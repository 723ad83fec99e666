//! Tests disks that fill up or hang.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use openraft::async_runtime::WatchReceiver;
use quorate_service::replica::{Replica, ReplicaError};
use quorate_state_machine::{Command, DeleteUser, VERSION_MAX};

use crate::cluster::{Cluster, create_room, default_deadline, send, until};

/// Writes are refused while two of three disks are nearly full. Deletions are still allowed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_that_fills_refuses_growth_and_recovers_by_itself() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.nodes[0].write(create_room("lobby")).await.unwrap();
    let refused = |node: usize| {
        let node = &cluster.nodes[node];
        async move {
            matches!(
                node.write(send("lobby", "more".into())).await,
                Err(ReplicaError::DiskFull)
            )
        }
    };
    for with_room in [leader, (leader + 1) % 3] {
        let low: Vec<usize> = (0..3).filter(|n| *n != with_room).collect();
        for n in &low {
            cluster.nodes[*n].free.store(0, Ordering::Relaxed);
        }
        let filling = Instant::now();
        while !refused(leader).await {
            assert!(filling.elapsed() < Duration::from_secs(20), "still writable: {low:?}");
        }
        assert!(refused((leader + 1) % 3).await, "a follower passes the refusal on");
        cluster.nodes[leader].last_seq("lobby").await;
        let deleted = Command::DeleteUser(DeleteUser { user: "nobody".into() });
        cluster.nodes[(leader + 1) % 3].write(deleted).await.unwrap();
        for n in &low {
            cluster.nodes[*n].free.store(1 << 30, Ordering::Relaxed);
        }
        let emptying = Instant::now();
        while cluster.nodes[leader].write(send("lobby", "more".into())).await.is_err() {
            assert!(emptying.elapsed() < Duration::from_secs(20), "writes are still refused");
        }
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_with_a_low_disk_hands_over_to_a_node_with_room() {
    let cluster = Cluster::start(5).await;
    let leader = cluster.leader().await;
    cluster.until_version(VERSION_MAX).await;
    // Among equal followers, the one with the lowest id would take over.
    let low = [usize::from(leader == 0), leader];
    for n in low {
        cluster.nodes[n].free.store(0, Ordering::Relaxed);
    }
    let node = &cluster.nodes[leader];
    let next = until("another node leads", || {
        node.core.live_leader().filter(|id| *id != leader as u64 + 1)
    })
    .await;
    assert!(!low.contains(&(next as usize - 1)), "node {next} is low too");
    assert_eq!(node.core.cluster(default_deadline()).await.failures_tolerated, 0);
    node.write(create_room("lobby")).await.unwrap();
    cluster.stop().await;
}

/// A leader whose disk hangs never answers the writes that it accepts, although its heartbeats look healthy.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_hangs_hands_over() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.nodes[leader].disk_hangs.store(true, Ordering::Relaxed);
    until("another node leads", || {
        let now = cluster.nodes[(leader + 1) % 3].core.live_leader()?;
        (now != leader as u64 + 1).then_some(())
    })
    .await;
    cluster.nodes[leader].write(create_room("lobby")).await.unwrap();
    assert_eq!(
        *cluster.nodes[leader].fatal_error.lock().unwrap(),
        None,
        "the old leader must keep running as a follower"
    );
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_hangs_exits_if_no_node_takes_over() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.until_version(VERSION_MAX).await;
    until("the leader knows that all nodes have its whole log", || {
        cluster.nodes[leader]
            .core
            .majority_of_followers_has_whole_log()
            .then_some(())
    })
    .await;
    for n in (0..3).filter(|n| *n != leader) {
        cluster.nodes[n].stop().await;
    }
    cluster.nodes[leader].disk_hangs.store(true, Ordering::Relaxed);
    let reason = until("the node exits", || {
        cluster.nodes[leader].fatal_error.lock().unwrap().clone()
    })
    .await;
    assert!(reason.contains("disk hangs"), "{reason}");
    cluster.nodes[leader].stop().await;
}

/// The leader waits longer in this case, because a new leader would also need this node's disk for a majority. The unit
/// tests in `consensus/disk/hangs.rs` check how long.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_hangs_hands_over_even_if_the_others_are_no_majority() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let (node, behind) = (&cluster.nodes[leader], (leader + 1) % 3);
    cluster.nodes[behind].stop().await;
    node.write(create_room("lobby")).await.unwrap();
    assert!(!node.core.majority_of_followers_has_whole_log());
    let vote = || node.core.raft.metrics().borrow_watched().vote;
    let before = vote();
    node.disk_hangs.store(true, Ordering::Relaxed);
    until("the leader hands over", || (vote() != before).then_some(())).await;
    assert_eq!(*node.fatal_error.lock().unwrap(), None);
    for n in (0..3).filter(|n| *n != behind) {
        cluster.nodes[n].stop().await;
    }
}

/// Followers whose disks hang may not answer heartbeats, so the leader may pause them. The followers must not take that
/// silence for the leader's death.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn followers_start_no_election_until_their_disks_work_again() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let followers = [1, 2].map(|n| &cluster.nodes[(leader + n) % 3]);
    let term = || followers[0].core.raft.metrics().borrow_watched().current_term;
    let before = term();
    for follower in followers {
        follower.disk_hangs.store(true, Ordering::Relaxed);
    }
    // Stop the leader's heartbeats. The connections stay open, so the followers see a silent leader, not one whose
    // process has exited.
    cluster.nodes[leader]
        .core
        .are_heartbeats_paused
        .store(true, Ordering::Relaxed);
    // A second cluster with working disks shows that enough time has passed: its silent leaders are replaced twice.
    let healthy = Cluster::start(3).await;
    let first_leader = &healthy.nodes[healthy.leader().await];
    let healthy_term = || first_leader.core.raft.metrics().borrow_watched().current_term;
    let first_term = healthy_term();
    for node in &healthy.nodes {
        node.core.are_heartbeats_paused.store(true, Ordering::Relaxed);
    }
    until("the healthy cluster has held two elections", || {
        (healthy_term() >= first_term + 2).then_some(())
    })
    .await;
    healthy.stop().await;
    assert_eq!(term(), before);
    for follower in followers {
        follower.disk_hangs.store(false, Ordering::Relaxed);
    }
    until("a follower starts an election", || (term() > before).then_some(())).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_is_not_ready_until_it_has_stored_the_id_of_its_new_cluster() {
    let cluster = Cluster::start_without_stored_id(1).await;
    let node = &cluster.nodes[cluster.leader().await];
    node.write(create_room("lobby")).await.unwrap();
    let readiness = || Replica::readiness(&*node.core);
    let expected = "it has not stored the cluster's id yet";
    let lacks_id = || readiness().err().filter(|why| why == expected);
    until("the node says that it lacks the id", lacks_id).await;
    node.core.book.set_cluster_id("stored".to_owned());
    until("the node is ready", || readiness().ok()).await;
    cluster.stop().await;
}

/// One broken disk must not stop imports, so the pause that a follower can cause has a limit.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn heavy_commands_pause_while_the_compactions_of_a_follower_are_behind() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let (follower, leader) = (&cluster.nodes[(leader + 1) % 3].core, &cluster.nodes[leader].core);
    for (asked_ms, granted_ms) in [(1024, 250), (0, 0)] {
        follower.state.set_write_pause(Duration::from_millis(asked_ms));
        let is_granted = || (leader.proposer.write_pause().as_millis() == granted_ms).then_some(());
        until("the leader pauses as its follower needs", is_granted).await;
    }
    cluster.stop().await;
}
