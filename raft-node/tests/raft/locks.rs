//! Tests what the node adds to the lock rules: the leader advances time on its own, and drops the waiters of a dead
//! node.

use std::time::{Duration, Instant};

use quorate_service::replica::{Level, Replica, WriteResult};
use quorate_state_machine::engine::apply::{Deleted, LockHeld, LockWaiting, Response};
use quorate_state_machine::{
    AcquireLock, Command, FencingToken, GetLock, GetWait, Lock, LockId, LockWait, ReleaseLock, Revision, Topic,
    WaiterId,
};

use crate::cluster::{Cluster, Node, default_deadline, until};

fn acquire(node: &Node, ttl_ms: u64, wait_ms: u64) -> Command {
    Command::AcquireLock(AcquireLock {
        lock: "l".to_owned(),
        owner: format!("at {}", node.core.book.id),
        ttl_ms,
        wait_ms,
        data: None,
        waiter: WaiterId(0),
        home: node.core.status().home,
    })
}

fn token(written: WriteResult) -> FencingToken {
    match written.outcome.response {
        Ok(Response::LockHeld(LockHeld { token, .. })) => token,
        other => panic!("not held: {other:?}"),
    }
}

fn wait(written: WriteResult) -> (LockId, Revision) {
    match written.outcome.response {
        Ok(Response::LockWaiting(LockWaiting { lock, since })) => (lock, since),
        other => panic!("not waiting: {other:?}"),
    }
}

async fn get_lock(node: &Node) -> Lock {
    let lock = GetLock { lock: "l".to_owned() };
    node.read(lock, Level::Linearizable).await.unwrap()
}

/// Waits for the outcome of waiting for a lock, as an HTTP handler does. Once this node has applied revision `since`,
/// it reads the waiter's status from the local state each time it is woken.
async fn outcome_of(node: &Node, (lock, since): (LockId, Revision)) -> LockWait {
    let mut hints = node.core.watch(Topic::lock_wait(since));
    let mut applied = node.core.applied.clone();
    let followed = async {
        applied.wait_for(|now| now.revision >= since).await.unwrap();
        loop {
            hints.mark_unchanged();
            match node.read(GetWait { lock, since }, Level::Local).await.unwrap() {
                LockWait::Waiting => hints.changed().await.unwrap(),
                over => return over,
            }
        }
    };
    tokio::time::timeout_at(default_deadline().into(), followed)
        .await
        .unwrap()
}

/// No client writes while the lock's ttl runs out. The leader proposes an expiry command (a tick), which wakes a waiter
/// on a follower. This also checks that the first command after the start waits until the cluster version is raised.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lock_expires_without_client_writes() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let (first, second) = (&cluster.nodes[leader], &cluster.nodes[(leader + 1) % 3]);
    let before = Instant::now();
    let held = token(first.write(acquire(first, 2000, 0)).await.unwrap());
    let waiting = wait(second.write(acquire(second, 60_000, 20_000)).await.unwrap());
    let in_vain = wait(first.write(acquire(first, 60_000, 100)).await.unwrap());
    assert_eq!(outcome_of(first, in_vain).await, LockWait::Over);
    let LockWait::Granted { token: next, .. } = outcome_of(second, waiting).await else {
        panic!("the lock must be granted when the first ttl expires");
    };
    assert!(
        before.elapsed() >= Duration::from_millis(2000),
        "{:?}",
        before.elapsed()
    );
    assert!(next > held);
    cluster.assert_equal_states().await;
    cluster.stop().await;
}

/// Time without a leader does not count towards a ttl, so a failover does not make a lock expire. Waiters on surviving
/// nodes keep their places in the queue.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failover_does_not_shorten_a_ttl() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let ttl = Duration::from_millis(1500);
    let second = &cluster.nodes[(leader + 1) % 3];
    let before = Instant::now();
    let held = token(second.write(acquire(second, 1500, 0)).await.unwrap());
    let waiting = wait(second.write(acquire(second, 60_000, 20_000)).await.unwrap());
    cluster.nodes[leader].stop().await;
    let LockWait::Granted { token: next, .. } = outcome_of(second, waiting).await else {
        panic!("a waiter on a surviving node must get the lock");
    };
    assert!(next > held);
    assert!(before.elapsed() >= ttl, "{:?}", before.elapsed());
    stop_all_but(&cluster, leader).await;
}

async fn stop_all_but(cluster: &Cluster, stopped: usize) {
    for (n, node) in cluster.nodes.iter().enumerate() {
        if n != stopped {
            node.stop().await;
        }
    }
}

/// A dead node cannot cancel its own waiters, so the leader drops them. Otherwise the next waiter would have to wait a
/// full ttl for each of them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiters_on_a_dead_node_are_dropped() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let (first, dead) = (&cluster.nodes[leader], &cluster.nodes[(leader + 1) % 3]);
    let held = token(first.write(acquire(first, 60_000, 0)).await.unwrap());
    for _ in 0..300 {
        wait(dead.write(acquire(dead, 60_000, 60_000)).await.unwrap());
    }
    let waiting = wait(first.write(acquire(first, 60_000, 60_000)).await.unwrap());
    assert_eq!(get_lock(first).await.waiters, 301);
    dead.stop().await;
    let left = async {
        while get_lock(first).await.waiters > 1 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout_at(default_deadline().into(), left).await.unwrap();
    let released = first
        .write(Command::ReleaseLock(ReleaseLock {
            lock: "l".to_owned(),
            token: held,
        }))
        .await
        .unwrap();
    assert_eq!(released.outcome.response, Ok(Response::Deleted(Deleted)));
    assert!(matches!(outcome_of(first, waiting).await, LockWait::Granted { .. }));
    stop_all_but(&cluster, (leader + 1) % 3).await;
}

/// The remaining ttl that a node reports keeps falling even without new entries, and the node's clock is never behind
/// the entries that it has applied.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_clock_advances_between_entries() {
    let cluster = Cluster::start(3).await;
    let leader = cluster.leader().await;
    let first = &cluster.nodes[leader];
    token(first.write(acquire(first, 60_000, 0)).await.unwrap());
    let expires_ms = get_lock(first).await.holder.unwrap().expires_ms;
    let left = |node: &Node| expires_ms.saturating_sub(node.core.status().elapsed_ms);
    let at_first = left(first);
    assert!(at_first <= 60_000);
    until("time has passed", || (left(first) < at_first).then_some(())).await;
    for node in &cluster.nodes {
        get_lock(node).await;
        assert!(left(node) <= 60_000);
    }
    cluster.stop().await;
}
