//! Nodes of a released build and of this one serve side by side under load, and nothing that was acknowledged is lost.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use futures::future::join_all;
use quorate_torture::chat::Chat;
use quorate_torture::cluster::{Cluster, built_binary};
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;

use super::builds::wait_for_builds;
use super::regular::Regular;
use super::{FORMAT_1, FORMAT_2, FORMAT_3, Release, Unpacked, golden, provided};
use crate::storage::backup::quorate;
use crate::{CLUSTER_VERSION, WAIT_LIMIT};

const REGULARS: u64 = 2;
/// The number of sends that must be acknowledged after each step of a test, such as the upgrade of one node.
const SENDS: u64 = 20;

/// Until the last node is upgraded, the release must start on every directory that this build leaves.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_format_3_is_upgraded_through_changes_of_leader_and_downgrades() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_3, &folder, async |nodes: &mut Mixed<'_>| {
        change_leaders(nodes).await;
        // The released build takes over a directory that was not closed, and then one that was.
        nodes.hand_over(2).await;
        nodes.new.remove(&2);
        nodes.kill_leader(2).await;
        nodes.replace(1, Build::Old).await;
        for id in [1, 2, 3] {
            nodes.replace(id, Build::New).await;
        }
        nodes.loaded.cluster.wait_version(CLUSTER_VERSION).await.unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_held_upgrade_goes_back_to_format_3_and_forward_again() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_3, &folder, async |nodes: &mut Mixed<'_>| {
        let cluster = nodes.loaded.cluster.clone();
        nodes.program.set(Build::New);
        quorate(&cluster, &["upgrade", "hold"], 0).await;
        for build in [Build::New, Build::Old, Build::New] {
            for id in [1, 2, 3] {
                nodes.replace(id, build).await;
            }
            assert_eq!(
                cluster.membership(1).await.unwrap()["version"],
                FORMAT_3.cluster_version
            );
        }
        quorate(&cluster, &["upgrade", "finish", "--yes"], 0).await;
        cluster.wait_version(CLUSTER_VERSION).await.unwrap();
        nodes.loaded.goes_on().await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_format_1_is_upgraded_under_load() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_1, &folder, upgrade).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_format_2_is_upgraded_under_load() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_2, &folder, upgrade).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_passes_both_ways_between_format_1_and_this_build() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_1, &folder, change_leaders).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_passes_both_ways_between_format_2_and_this_build() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_2, &folder, change_leaders).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_killed_while_it_converts_a_log_of_format_1_loses_nothing() {
    let unpacked = Unpacked::data(FORMAT_1, &golden());
    let cluster = Cluster::options().data(&unpacked.join("data")).start().await.unwrap();
    cluster.wait_version(CLUSTER_VERSION).await.unwrap();
    under_load(cluster, async |loaded| {
        for id in loaded.cluster.ids() {
            convert_under_kills(&loaded.cluster, id).await;
            loaded.goes_on().await;
        }
    })
    .await;
}

/// Upgrades the nodes one after the other. Before that, one node is upgraded, becomes the leader, and is downgraded to
/// the released build again.
async fn upgrade(nodes: &mut Mixed<'_>) {
    let cluster = &nodes.loaded.cluster;
    let leader = cluster.leader().await.unwrap();
    let [first, second] = cluster.others(leader).try_into().unwrap();
    nodes.replace(first, Build::New).await;
    nodes.hand_over(first).await;
    nodes.replace(first, Build::Old).await;
    for id in [first, second, leader] {
        nodes.replace(id, Build::New).await;
    }
    cluster.wait_version(CLUSTER_VERSION).await.unwrap();
    nodes.loaded.goes_on().await;
}

/// Moves leadership between the two builds in both directions, by hand-over and by killing the leader. When the killed
/// leader is the only node of its build, its successor must run the other build.
async fn change_leaders(nodes: &mut Mixed<'_>) {
    nodes.hand_over(3).await;
    nodes.replace(1, Build::New).await;
    nodes.hand_over(1).await; // From old to new.
    nodes.kill_leader(1).await; // From new to old.

    nodes.replace(2, Build::New).await;
    nodes.hand_over(1).await;
    nodes.hand_over(3).await; // From new to old.
    nodes.kill_leader(3).await; // From old to new.

    // After this kill, one node of each build is left. So the new leader needs the vote of a node of the other build.
    nodes.hand_over(2).await;
    nodes.kill_leader(2).await;
}

/// Kills a node twice while it converts its Raft log to the new format: when the conversion has begun, and when the new
/// log has replaced the old one.
async fn convert_under_kills(cluster: &Cluster, id: u64) {
    let log = cluster.node(id).data().join("log");
    let has = |name: &str| log.join(name).exists();
    assert!(has("CURRENT") && !has("segments"));
    cluster.terminate(id, WAIT_LIMIT).await.unwrap();
    for sign in ["converting", "segments"] {
        cluster.restart(id).unwrap();
        let started = Instant::now();
        // Poll without sleeping, because a conversion takes only milliseconds.
        while !has(sign) && !has("segments") {
            assert!(started.elapsed() < WAIT_LIMIT, "node {id} does not convert its log");
            tokio::task::yield_now().await;
        }
        cluster.kill(id).await.unwrap();
    }
    cluster.restart(id).unwrap();
    cluster.wait_ready(&[id]).await.unwrap();
    assert!(!has("CURRENT") && has("segments"));
}

/// Starts three nodes of the release, and runs the steps under load.
async fn with_released_nodes(release: Release, from: &Path, steps: impl AsyncFnOnce(&mut Mixed<'_>)) {
    let unpacked = Unpacked::binary(release, from);
    let program = Program {
        link: unpacked.join("program"),
        old: unpacked.join("quorate"),
    };
    program.set(Build::Old);
    let cluster = Cluster::options().binary(&program.link).start().await.unwrap();
    cluster.wait_version(release.cluster_version).await.unwrap();
    under_load(cluster, async |loaded| {
        let mut nodes = Mixed {
            loaded,
            program,
            new: BTreeSet::new(),
        };
        steps(&mut nodes).await;
    })
    .await;
}

/// Runs the steps while clients work, and then checks all that was acknowledged to them.
async fn under_load(cluster: Cluster, steps: impl AsyncFnOnce(&Loaded)) {
    let cluster = Arc::new(cluster);
    cluster.create_room(1, "hall").await.unwrap();
    let chat = Chat::begin(cluster.clone(), &["harbour"]).await.unwrap();
    let load = Load::start(&chat, &cluster.ids(), 2, 1);
    let (stop, rounds) = (AtomicBool::new(false), AtomicU64::new(0));
    let loaded = Loaded { cluster, chat, rounds };
    let regulars = (0..REGULARS).map(|number| {
        let regular = Regular {
            cluster: &loaded.cluster,
            number,
            rounds: &loaded.rounds,
        };
        regular.work(&stop)
    });
    let steps = Box::pin(async {
        loaded.goes_on().await;
        steps(&loaded).await;
        stop.store(true, Ordering::Relaxed);
    });
    let (acknowledged, ()) = tokio::join!(join_all(regulars), steps);
    load.stop().await.unwrap();
    for acknowledged in acknowledged {
        acknowledged.check(&loaded.cluster).await.unwrap();
    }
    loaded.chat.drain_and_check().await.unwrap();
}

/// A cluster with clients at work.
struct Loaded {
    cluster: Arc<Cluster>,
    chat: Arc<Chat>,
    /// The number of rounds completed by all `Regular` clients together.
    rounds: AtomicU64,
}

impl Loaded {
    /// Waits until both the chat clients and the `Regular` clients have made progress, and then compares the states of
    /// the nodes.
    async fn goes_on(&self) {
        let goal = self.rounds.load(Ordering::Relaxed) + REGULARS;
        self.chat.wait_acknowledged(SENDS, WAIT_LIMIT).await.unwrap();
        let reached = async || match self.rounds.load(Ordering::Relaxed) {
            now if now >= goal => Ok(()),
            now => Err(format!("{now} of {goal} rounds")),
        };
        eventually("the regulars go on", WAIT_LIMIT, reached).await.unwrap();
        self.cluster.verify().await.unwrap();
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Build {
    Old,
    New,
}

/// A symbolic link through which the nodes are started. Changing its target selects the build that a node runs from its
/// next start.
struct Program {
    link: PathBuf,
    old: PathBuf,
}

impl Program {
    fn set(&self, build: Build) {
        let binary = match build {
            Build::Old => self.old.clone(),
            Build::New => std::path::absolute(built_binary().unwrap()).unwrap(),
        };
        let next = self.link.with_extension("next");
        std::os::unix::fs::symlink(binary, &next).unwrap();
        std::fs::rename(next, &self.link).unwrap();
    }
}

/// A cluster under load in which some nodes run the released build and others run this build. Each operation on it
/// returns only when the clients have made progress again.
struct Mixed<'a> {
    loaded: &'a Loaded,
    program: Program,
    /// The nodes that run this build.
    new: BTreeSet<u64>,
}

impl Mixed<'_> {
    async fn replace(&mut self, id: u64, build: Build) {
        self.loaded.chat.history.fault("upgrade", Some(id));
        let ended = self.loaded.cluster.terminate(id, WAIT_LIMIT).await.unwrap();
        assert_eq!(ended.code(), Some(0), "node {id}: {ended}");
        match build {
            Build::Old => self.new.remove(&id),
            Build::New => self.new.insert(id),
        };
        self.start(id).await;
    }

    async fn hand_over(&self, to: u64) {
        let cluster = &self.loaded.cluster;
        self.loaded.chat.history.fault("transfer", Some(to));
        // Send the request to a node that is neither the leader nor the target, so that forwarding is tested too.
        let leader = cluster.leader().await.unwrap();
        let via = cluster.others(leader).into_iter().find(|id| *id != to).unwrap();
        assert_eq!(cluster.transfer(via, Some(to)).await.unwrap(), to);
        self.loaded.goes_on().await;
    }

    /// Kills the leader with SIGKILL and restarts it. The other two nodes must serve clients before the restart.
    async fn kill_leader(&self, id: u64) {
        let Loaded { cluster, chat, .. } = self.loaded;
        chat.history.fault("kill", Some(id));
        assert_eq!(cluster.leader().await.unwrap(), id);
        cluster.kill(id).await.unwrap();
        cluster.leader_after(id).await.unwrap();
        chat.wait_acknowledged(SENDS, WAIT_LIMIT).await.unwrap();
        self.start(id).await;
    }

    async fn start(&self, id: u64) {
        let is_new = self.new.contains(&id);
        self.program.set(if is_new { Build::New } else { Build::Old });
        self.loaded.cluster.restart(id).unwrap();
        self.loaded.cluster.wait_ready(&[id]).await.unwrap();
        wait_for_builds(&self.loaded.cluster, &self.new).await;
        self.loaded.goes_on().await;
    }
}
