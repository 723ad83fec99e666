//! Tests when the cluster version is raised, what it permits, and what a build does if it does not support the version.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::future::join_all;
use openraft::storage::RaftStateMachine;
use prometheus::Registry;
use quorate_service::replica::{AdminError, ChangeStep, Replica};
use quorate_state_machine::{Command, RaiseVersion, VERSION_MAX};
use quorate_storage::log::LogId;
use quorate_storage::state::{MemoryState, StateStore};
use quorate_storage::transfer::SnapshotDir;
use raft_node::consensus::snapshots::{SnapshotMeta, Snapshots};
use raft_node::consensus::state_machine::Machine;
use raft_node::consensus::state_machine::watchers::Watchers;
use raft_node::metrics::Metrics;
use raft_node::versions::Supported;

use crate::cluster::{Cluster, Node, create_room, default_deadline, until};
use crate::membership::new_node;

/// Long enough for the leader to poll the members several times, which it does at least twice a second. Sleeping is the
/// only way to check that these polls change nothing.
const SEVERAL_POLLS: Duration = Duration::from_millis(1200);

fn too_new(whose: &str) -> String {
    format!("the cluster is at version {VERSION_MAX}, but {whose} supports 1 to 1: use a newer build")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_version_rises_once_when_all_nodes_support_it() {
    let cluster = Cluster::start(3).await;
    cluster.leader().await;
    cluster.until_version(VERSION_MAX).await;
    let status = cluster.nodes[1].core.cluster(default_deadline()).await;
    assert_eq!(status.version, VERSION_MAX);
    // The leader does not propose the upgrade again.
    let index = cluster.nodes[0].core.applied.borrow().index();
    tokio::time::sleep(SEVERAL_POLLS).await;
    assert_eq!(cluster.nodes[0].core.applied.borrow().index(), index);
    let written = cluster.nodes[0].write(create_room("lobby")).await.unwrap();
    assert_eq!(written.outcome.revision.0, 1, "the first change that clients see");
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

/// The longest time for which a new cluster waits for its version.
const FIRST_VERSION_WAIT: Duration = Duration::from_secs(5);
const NOT_RAISED: &str = "the new cluster has not raised its version yet";

/// Waits until the node is ready, and returns its cluster version at that moment.
async fn version_when_ready(node: &Node) -> u32 {
    let version = || node.core.readiness().ok().map(|()| node.core.applied.borrow().version);
    until("the node is ready", version).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_is_ready_once_its_version_has_risen() {
    let cluster = Cluster::start(3).await;
    let versions = join_all(cluster.nodes.iter().map(version_when_ready)).await;
    assert_eq!(versions, [VERSION_MAX; 3]);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_member_delays_only_the_first_readiness() {
    let began = Instant::now();
    let mut cluster = Cluster::start_with_silent_member().await;
    let follower = 1 - cluster.leader().await;
    let reason = || {
        cluster.nodes[follower]
            .core
            .readiness()
            .err()
            .filter(|why| why == NOT_RAISED)
    };
    until("the node says what it waits for", reason).await;
    assert_eq!(version_when_ready(&cluster.nodes[follower]).await, 1);
    assert!(began.elapsed() >= FIRST_VERSION_WAIT);

    cluster.restart(follower, MemoryState::new()).await;
    until("the restarted node is ready", || {
        let readiness = cluster.nodes[follower].core.readiness();
        assert_ne!(readiness, Err(NOT_RAISED.to_owned()));
        readiness.ok()
    })
    .await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_does_not_wait_for_a_version_that_a_member_lacks() {
    let cluster = Cluster::start_mixed(3, &[3]).await;
    cluster.leader().await;
    let began = Instant::now();
    assert_eq!(join_all(cluster.nodes.iter().map(version_when_ready)).await, [1; 3]);
    assert!(began.elapsed() < FIRST_VERSION_WAIT / 2, "the nodes waited in vain");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_older_node_holds_the_version_back_and_is_named() {
    let mut cluster = Cluster::start_mixed(3, &[3]).await;
    let leader = cluster.leader().await;
    let non_member = cluster.start_non_member(4).await;
    // Give the leader time to poll all members a few times.
    tokio::time::sleep(SEVERAL_POLLS).await;
    let asked = &cluster.nodes[leader].core;
    let refused = asked
        .add_node(new_node(non_member.clone(), Some(2)), default_deadline())
        .await;
    let Err(AdminError::Conflict(why)) = refused else {
        panic!("not refused: {refused:?}")
    };
    assert_eq!(
        why,
        "replacing a node in one change needs cluster version 2, and the cluster is at version 1: held back by \
         node 3 (its build supports 1 to 1); upgrade all nodes, and run `quorate upgrade finish`"
    );
    // Version 1 features still work, so the node can be added without replacing another.
    asked
        .add_node(new_node(non_member, None), default_deadline())
        .await
        .unwrap();
    until("the node is a voter", || {
        asked.raft.voter_ids().any(|id| id == 4).then_some(())
    })
    .await;
    cluster.until_version(1).await;
    cluster.assert_equal_states().await;

    // Node 3 is the only older node, so removing it lets the version rise.
    if leader == 2 {
        asked.transfer(Some(1), default_deadline()).await.unwrap();
    }
    cluster.nodes[0].core.remove_node(3, default_deadline()).await.unwrap();
    let gone = cluster.nodes.remove(2);
    gone.stop().await;
    cluster.until_version(VERSION_MAX).await;
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_with_too_old_a_build_is_refused() {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    cluster.until_version(VERSION_MAX).await;
    let older = cluster.start_older_non_member(4).await;
    let asked = &cluster.nodes[leader].core;
    asked.add_node(new_node(older, None), default_deadline()).await.unwrap();
    let failed = until("the change has failed", || {
        let shown = asked.changes_shown();
        let failed = shown.iter().find(|change| change.node == 4)?.clone().into_api();
        (failed.step == ChangeStep::Failed).then_some(failed)
    })
    .await;
    assert_eq!(failed.detail, too_new("the build of node 4"));
    assert!(asked.book.members().keys().eq(&[1, 2, 3]));
    cluster.stop().await;
}

/// The leader never raises the version beyond what a member supports, so this test proposes the command directly.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_exits_at_an_unsupported_version_and_the_others_continue() {
    let mut cluster = Cluster::start_mixed(3, &[3]).await;
    cluster.leader().await;
    cluster.nodes[0]
        .write(Command::RaiseVersion(RaiseVersion { to: VERSION_MAX }))
        .await
        .unwrap();
    let reason = until("the old node exits", || {
        cluster.nodes[2].fatal_error.lock().unwrap().clone()
    })
    .await;
    assert_eq!(reason, too_new("this build"));
    let gone = cluster.nodes.remove(2);
    assert_eq!(gone.core.applied.borrow().version, 1, "its state must not change");
    gone.stop().await;
    cluster.nodes[0].write(create_room("lobby")).await.unwrap();
    cluster.until_version(VERSION_MAX).await;
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

fn older_machine(
    dir: &Path,
    state: MemoryState,
    ended: &Arc<Mutex<Option<String>>>,
) -> std::io::Result<Machine<MemoryState>> {
    let metrics = Metrics::new(&Registry::new()).unwrap();
    let snapshots = Snapshots::open(state.clone(), &dir.join("snapshot")).unwrap();
    let (_, flushed) = tokio::sync::watch::channel(None::<LogId>);
    let fatal_reason = ended.clone();
    let on_fatal = Arc::new(move |reason| *fatal_reason.lock().unwrap() = Some(reason));
    let watchers = Arc::new(Watchers::default());
    Machine::open(
        state,
        snapshots,
        flushed,
        watchers,
        metrics.apply,
        Supported::up_to(1),
        on_fatal,
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_build_refuses_newer_data_at_the_start_and_in_a_snapshot() {
    let cluster = Cluster::start(1).await;
    cluster.until_version(VERSION_MAX).await;
    let newer = cluster.nodes[0].core.state.clone();
    cluster.stop().await;
    let dir = tempfile::tempdir().unwrap();
    let ended = Arc::new(Mutex::new(None));

    let Err(refused) = older_machine(dir.path(), newer.clone(), &ended) else {
        panic!("the older build opened newer data")
    };
    assert_eq!(refused.to_string(), too_new("this build"));

    let mut machine = older_machine(dir.path(), MemoryState::new(), &ended).unwrap();
    let checkpoint = dir.path().join("checkpoint");
    newer.checkpoint(&checkpoint).unwrap();
    let files = Some(Arc::new(SnapshotDir::adopt(checkpoint)));
    let refused = machine
        .install_snapshot(&SnapshotMeta::default(), files)
        .await
        .unwrap_err();
    assert_eq!(refused.to_string(), too_new("this build"));
    assert_eq!(ended.lock().unwrap().clone(), Some(too_new("this build")));
    assert_eq!(
        machine.applied_now().borrow().version,
        1,
        "the snapshot must not be visible"
    );
}
