//! Tests Raft's guarantees to writers and readers on every node.

use futures::future::join_all;
use quorate_service::replica::{Level, Replica, ReplicaError, WriteOptions};
use quorate_state_machine::engine::apply::{Response, Sent};
use quorate_state_machine::feeds::audit::{AuditAction, AuditResult, Note, Origin};
use quorate_state_machine::{Caller, Code, GetRoom, NoteAudit, VERSION_MAX};

use crate::cluster::{Cluster, create_room, envelope, send};

/// Writes through all nodes at once, which keeps several appends in flight to each peer. Each write must be applied
/// once, seqs must have no gaps, commands must share entries, and the states must be identical.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_writes_through_every_node_are_each_applied_once() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.nodes[0].write(create_room("r")).await.unwrap();

    let count = 600;
    let seqs = join_all((0..count).map(|i| {
        let node = &cluster.nodes[i % 3];
        async move {
            let written = node.write(send("r", format!("m{i}"))).await.unwrap();
            match written.outcome.response {
                Ok(Response::Sent(Sent { seq, .. })) => seq.0,
                other => panic!("{other:?}"),
            }
        }
    }))
    .await;
    let mut sorted = seqs.clone();
    sorted.sort_unstable();
    assert_eq!(sorted, (1..=count as u64).collect::<Vec<_>>());

    // A read on any node immediately sees the last write.
    for node in &cluster.nodes {
        assert_eq!(node.last_seq("r").await, count as u64);
    }
    let packed = &cluster.nodes[leader].metrics.proposals.packed;
    assert!(
        packed.get_sample_count() < count as u64,
        "{} commands took {} entries: nothing was packed",
        packed.get_sample_sum(),
        packed.get_sample_count()
    );
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

/// A client may send on one WebSocket without waiting for the answers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn light_and_heavy_sends_of_one_user_keep_their_order() {
    let cluster = Cluster::start(1).await;
    let node = &cluster.nodes[cluster.leader().await];
    node.write(create_room("r")).await.unwrap();
    let sizes = [1, 60_000, 60_000, 60_000, 1].repeat(5);
    let answers = join_all(sizes.into_iter().map(|bytes| node.write(send("r", "x".repeat(bytes))))).await;
    for (answer, expected) in answers.into_iter().zip(1_u64..) {
        let response = answer.unwrap().outcome.response;
        assert!(matches!(response, Ok(Response::Sent(Sent { seq, .. })) if seq.0 == expected));
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_redirects_when_asked_to() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    for (i, node) in cluster.nodes.iter().enumerate() {
        let options = WriteOptions {
            deadline: std::time::Instant::now() + std::time::Duration::from_secs(10),
            redirect: true,
        };
        let result = node.core.write(envelope(create_room(&format!("r{i}"))), options).await;
        if i == leader {
            assert!(result.is_ok(), "{result:?}");
        } else {
            let client_url = format!("http://node-{}", leader + 1);
            assert_eq!(result.unwrap_err(), ReplicaError::Redirect { client_url });
        }
    }
    cluster.stop().await;
}

/// A refused request is still recorded in the audit if the node shuts down a moment later.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopping_node_writes_only_audit_notes() {
    let cluster = Cluster::start(3).await;
    cluster.until_version(VERSION_MAX).await;
    let leader = cluster.leader().await;
    for node in [(leader + 1) % 3, leader].map(|node| &cluster.nodes[node]) {
        node.core.stopping.cancel();
        let refused = node.write(create_room("r")).await.unwrap_err();
        assert_eq!(refused, ReplicaError::ShuttingDown);
        let note = Note {
            by: None,
            origin: Origin::read("r-1 1 192.0.2.1"),
            deed: AuditAction::SignIn,
            about: Vec::new(),
            end: AuditResult::Refused(Code::Unauthenticated),
            times: 1,
        };
        let noted = node.write(NoteAudit { notes: vec![note] }.into()).await;
        assert!(noted.unwrap().outcome.response.is_ok());
    }
    cluster.stop().await;
}

/// A leader that shuts down gracefully hands over first, so the others need not wait for an election time-out.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_is_handed_over() {
    let cluster = Cluster::start(3).await;
    let old = cluster.leader().await;
    cluster.nodes[old].write(create_room("r")).await.unwrap();
    cluster.nodes[old].core.hand_over().await;
    let new = cluster.leader().await;
    assert_ne!(new, old);
    // The former leader forwards writes like any follower.
    cluster.nodes[old].write(send("r", "after".into())).await.unwrap();
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

/// Without a majority nothing is acknowledged, and a linearizable read is refused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_a_majority_acknowledges_nothing() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.nodes[leader].write(create_room("r")).await.unwrap();
    for (i, node) in cluster.nodes.iter().enumerate() {
        if i != leader {
            node.core.raft.shutdown().await.unwrap();
        }
    }
    let deadline = std::time::Instant::now() + std::time::Duration::from_millis(1500);
    let command = envelope(send("r", "lost".into()));
    let written = cluster.nodes[leader]
        .core
        .write(
            command,
            WriteOptions {
                deadline,
                redirect: false,
            },
        )
        .await;
    assert!(
        matches!(written, Err(ReplicaError::CommitUnknown(_) | ReplicaError::NoLeader)),
        "a write was answered without a majority: {written:?}"
    );
    assert!(
        std::time::Instant::now() < deadline + std::time::Duration::from_secs(1),
        "the write overran its deadline"
    );

    let room = || GetRoom { room: "r".into() };
    let options = |level| quorate_service::replica::ReadOptions {
        deadline: std::time::Instant::now() + std::time::Duration::from_millis(1500),
        level,
        min_position: None,
    };
    let core: &dyn Replica = &*cluster.nodes[leader].core;
    let fresh = core.ask(Caller::Root, room(), options(Level::Linearizable)).await;
    assert!(fresh.is_err());
    let local = core.ask(Caller::Root, room(), options(Level::Local)).await;
    assert!(local.unwrap().answer.is_ok());
}
