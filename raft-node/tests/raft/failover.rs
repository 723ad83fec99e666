//! Tests that a lost leader is replaced without waiting for the election time-out, which here is longer than any test.
//! A leader that a majority can still reach is not replaced.

use std::time::Duration;

use openraft::raft::VoteRequest;
use quorate_storage::log::{LogId, Vote};
use raft_node::peers::Purpose;
use raft_node::peers::frame::{Reply, Request, WireVoteRequest};
use raft_node::raft::types::{TypeConfig, to_raft_log_id, to_raft_vote};

use crate::cluster::{Cluster, create_room, send, until};

const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits for a leader and creates the room `hall`. Returns the leader's vote and the ids of the two followers.
async fn await_leader(cluster: &Cluster) -> (Vote, [u64; 2]) {
    let leader = cluster.leader().await;
    cluster.nodes[leader].write(create_room("hall")).await.unwrap();
    let vote = vote(cluster, leader as u64 + 1).await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != vote.leader).collect();
    (vote, [others[0], others[1]])
}

/// Returns the vote that the node's Raft core currently holds.
async fn vote(cluster: &Cluster, id: u64) -> Vote {
    let core = &cluster.nodes[id as usize - 1].core;
    let vote = core.raft.with_raft_state(|state| *state.vote_ref()).await.unwrap();
    Vote {
        term: vote.leader_id.term,
        leader: vote.leader_id.node_id,
        committed: vote.committed,
    }
}

async fn is_lost(cluster: &Cluster, id: u64, leader: Vote, lost: bool) {
    let failover = &cluster.nodes[id as usize - 1].core.failover;
    let what = format!("node {id} has lost the leader: {lost}");
    until(&what, || (failover.is_lost(leader) == lost).then_some(())).await;
}

/// Waits until the node knows a leader other than `old`.
async fn until_replaced(cluster: &Cluster, id: u64, old: Vote) {
    until("one of the others leads", || {
        let leader = cluster.nodes[id as usize - 1].core.live_leader()?;
        (leader != old.leader).then_some(())
    })
    .await;
}

async fn write(cluster: &Cluster, id: u64, text: &str) {
    let node = &cluster.nodes[id as usize - 1];
    node.write(send("hall", text.to_owned())).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_a_majority_has_lost_is_replaced_at_once() {
    let cluster = Cluster::start_with_long_timeout(3).await;
    let (old, [one, other]) = await_leader(&cluster).await;
    cluster.network.cut(old.leader, one);
    cluster.network.cut(old.leader, other);
    until_replaced(&cluster, one, old).await;
    write(&cluster, one, "one").await;
    write(&cluster, other, "other").await;
    let new = vote(&cluster, one).await;
    assert_eq!((new.term, new.committed), (old.term + 1, true));
    // A voter that asks late must choose the same candidate, however long its own log is.
    let winner = &cluster.nodes[new.leader as usize - 1].core;
    let answer = winner.answer_lost_leader(old, Duration::ZERO).await;
    assert!(answer.lost);
    assert_eq!(answer.last_log_id.map(|id| id.term), Some(new.term));
    // The old leader was running all along. Once reconnected, it learns that it has been replaced.
    cluster.network.heal(old.leader, one);
    cluster.network.heal(old.leader, other);
    until("all follow the new leader", || {
        let leader = cluster.nodes[old.leader as usize - 1].core.live_leader()?;
        (leader == new.leader).then_some(())
    })
    .await;
    write(&cluster, old.leader, "old").await;
    assert_eq!(cluster.nodes[one as usize - 1].last_seq("hall").await, 3);
    assert_eq!(vote(&cluster, other).await, new);
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

/// A failover must use connections that were opened in advance. With TLS, opening a connection is slow, and a failover
/// would otherwise have to open several in sequence.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_needs_no_new_connection() {
    let cluster = Cluster::start_with_long_timeout(3).await;
    let (old, [one, other]) = await_leader(&cluster).await;
    for (from, to) in [(one, other), (other, one)] {
        let pool = &cluster.nodes[from as usize - 1].core.pool;
        for purpose in [Purpose::Control, Purpose::Forward, Purpose::Append] {
            let what = format!("node {from} has a connection to node {to} for {purpose:?}");
            until(&what, || pool.is_connected(to, purpose).then_some(())).await;
        }
    }
    cluster.network.stall_new_connections();
    cluster.network.cut(old.leader, one);
    cluster.network.cut(old.leader, other);
    until_replaced(&cluster, one, old).await;
    until_replaced(&cluster, other, old).await;
    write(&cluster, one, "one").await;
    write(&cluster, other, "other").await;
    assert_eq!(vote(&cluster, one).await.term, old.term + 1);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_one_node_has_lost_goes_on_leading() {
    let cluster = Cluster::start_with_long_timeout(3).await;
    let (leader, [one, other]) = await_leader(&cluster).await;
    cluster.network.cut(leader.leader, one);
    is_lost(&cluster, one, leader, true).await;
    assert_eq!(cluster.nodes[one as usize - 1].core.live_leader(), None);
    // Give the cut-off node time to ask the other follower several times whether the leader is lost.
    for text in 0..50 {
        write(&cluster, other, &text.to_string()).await;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    is_lost(&cluster, other, leader, false).await;
    cluster.network.heal(leader.leader, one);
    is_lost(&cluster, one, leader, false).await;
    write(&cluster, one, "back").await;
    for id in 1..=3 {
        assert_eq!(vote(&cluster, id).await, leader, "node {id}");
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resets_of_all_the_leaders_connections_elect_nobody() {
    let cluster = Cluster::start_with_long_timeout(3).await;
    let (leader, [one, other]) = await_leader(&cluster).await;
    for text in 0..100 {
        cluster.network.reset(leader.leader, one);
        cluster.network.reset(leader.leader, other);
        // Write through a follower, so that the connections are reopened.
        try_write(&cluster, one, text).await;
    }
    write(&cluster, other, "last").await;
    for id in 1..=3 {
        assert_eq!(vote(&cluster, id).await, leader, "node {id}");
    }
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

/// Writes a message and ignores the result, because the outcome is unknown if the connection is reset.
async fn try_write(cluster: &Cluster, id: u64, text: u64) {
    let node = &cluster.nodes[id as usize - 1];
    let _ = node.write(send("hall", text.to_string())).await;
}

/// A candidate that wrongly claims that the leader is lost gets no vote from the leader or from a connected follower.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_false_failover_gets_no_vote() {
    let cluster = Cluster::start_with_long_timeout(3).await;
    let (leader, [one, other]) = await_leader(&cluster).await;
    let campaign = Vote {
        term: leader.term + 1,
        leader: one,
        committed: false,
    };
    let far = LogId {
        term: leader.term,
        leader: leader.leader,
        index: 1 << 20,
    };
    let asks: VoteRequest<TypeConfig> = VoteRequest::new(to_raft_vote(campaign), Some(to_raft_log_id(far)));
    let pool = &cluster.nodes[one as usize - 1].core.pool;
    for voter in [leader.leader, other] {
        let request = Request::FailoverVote(WireVoteRequest::without_leave(&asks));
        let reply = pool.call(voter, Purpose::Control, request, CALL_TIMEOUT).await.unwrap();
        let Reply::Vote(answer) = reply else {
            panic!("unexpected reply: {reply:?}")
        };
        assert!(!answer.into_raft().vote_granted, "node {voter} has voted");
        assert_eq!(vote(&cluster, voter).await, leader, "node {voter}");
    }
    // Neither node reports the leader as lost.
    for asked in [leader.leader, other] {
        let request = Request::LostLeader {
            leader,
            timeout_ms: 100,
        };
        let reply = pool.call(asked, Purpose::Control, request, CALL_TIMEOUT).await.unwrap();
        let Reply::LostLeader(answer) = reply else {
            panic!("unexpected reply: {reply:?}")
        };
        assert!(!answer.lost, "node {asked}");
    }
    write(&cluster, other, "still here").await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hand_over_needs_no_time_out_either() {
    let cluster = Cluster::start_with_long_timeout(3).await;
    let (old, [one, _]) = await_leader(&cluster).await;
    cluster.nodes[old.leader as usize - 1].core.hand_over().await;
    write(&cluster, one, "handed over").await;
    let new = vote(&cluster, one).await;
    assert_eq!(new.term, old.term + 1);
    assert_ne!(new.leader, old.leader);
    cluster.stop().await;
}
