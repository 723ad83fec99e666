//! Nodes of a released build and of this one serve side by side under load, and nothing that was acknowledged is lost.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures::future::join_all;
use quorate_torture::chat::Chat;
use quorate_torture::cluster::{Cluster, built_binary};
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use super::builds::{build_of, wait_for_builds};
use super::deletions::Deletions;
use super::regular::Regular;
use super::{FORMAT_4, Release, Unpacked, provided};
use crate::storage::backup::path_str;
use crate::{CLUSTER_VERSION, WAIT_LIMIT};

const REGULARS: u64 = 2;
/// The number of sends that must be acknowledged after each step of a test, such as the upgrade of one node.
const SENDS: u64 = 20;
/// The name of the file with the nodes' backup key, next to the program.
const BACKUP_KEY: &str = "backup-key";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_of_format_4_is_upgraded_through_changes_of_leader_and_downgrades() {
    let Some(folder) = provided() else { return };
    with_released_nodes(FORMAT_4, &folder, upgrade_with_downgrades).await;
}

mod long {
    use super::super::{FORMAT_1, FORMAT_2, FORMAT_3, golden, printed};
    use super::*;
    use crate::storage::backup::quorate;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_held_upgrade_goes_back_to_format_4_and_forward_again() {
        let Some(folder) = provided() else { return };
        with_released_nodes(FORMAT_4, &folder, async |nodes: &mut Mixed<'_>| {
            let cluster = nodes.loaded.cluster.clone();
            let destination = cluster.folder().join("place");
            quorate(&cluster, &["backup", "schedule", path_str(&destination)], 0).await;
            held_upgrade(nodes).await;
            // The release restores the backups to which both builds have written.
            verify_backups(nodes, &destination, &nodes.program.old).await;
            finish(nodes).await;
            verify_backups(nodes, &destination, &built_binary().unwrap()).await;
        })
        .await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_cluster_of_format_3_is_upgraded_through_changes_of_leader_and_downgrades() {
        let Some(folder) = provided() else { return };
        with_released_nodes(FORMAT_3, &folder, upgrade_with_downgrades).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_held_upgrade_goes_back_to_format_3_and_forward_again() {
        let Some(folder) = provided() else { return };
        with_released_nodes(FORMAT_3, &folder, async |nodes: &mut Mixed<'_>| {
            held_upgrade(nodes).await;
            finish(nodes).await;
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

    /// Cluster version 7 changes the key of all steps of a sign-in. An OpenID token is the simplest of them.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn both_builds_accept_each_others_openid_tokens_until_the_version_rises() {
        let Some(folder) = provided() else { return };
        let unpacked = Unpacked::binary(FORMAT_4, &folder);
        let (link, old) = (unpacked.join("program"), unpacked.join("quorate"));
        let program = Program { link, old };
        program.set(Build::Old);
        let options = Cluster::options().binary(&program.link).accounts(true);
        let cluster = options.start().await.unwrap();
        cluster.wait_version(FORMAT_4.cluster_version).await.unwrap();
        quorate(&cluster, &["matrix", "enable", "old.test"], 0).await;
        quorate(&cluster, &["user", "create", "ada"], 0).await;
        let session = cluster.expect(1, Call::post("/v1/users/ada/sessions", &json!({})), 201);
        let session = session.await.unwrap().json().unwrap()["token"].clone();

        let upgrade = async |id| {
            program.set(Build::New);
            cluster.terminate(id, WAIT_LIMIT).await.unwrap();
            cluster.restart(id).unwrap();
            cluster.wait_ready(&cluster.ids()).await.unwrap();
        };
        let issue = async |id| {
            let ask = Call::post("/_matrix/client/v3/user/@ada:old.test/openid/request_token", &json!({}));
            let issued = cluster.expect(id, ask.token(session.as_str().unwrap()), 200).await;
            let token = issued.unwrap().json().unwrap()["access_token"].clone();
            let path = "/_matrix/federation/v1/openid/userinfo";
            Call::get(format!("{path}?access_token={}", token.as_str().unwrap()))
        };
        upgrade(1).await;
        let early = issue(1).await;
        cluster.expect(2, early.clone(), 200).await.unwrap();
        cluster.expect(1, issue(2).await, 200).await.unwrap();

        upgrade(2).await;
        upgrade(3).await;
        cluster.wait_version(CLUSTER_VERSION).await.unwrap();
        cluster.expect(2, early, 401).await.unwrap();
        cluster.expect(1, issue(2).await, 200).await.unwrap();
    }

    /// Holds the cluster version, and then upgrades, downgrades and upgrades all nodes.
    async fn held_upgrade(nodes: &mut Mixed<'_>) {
        let cluster = nodes.loaded.cluster.clone();
        nodes.program.set(Build::New);
        quorate(&cluster, &["upgrade", "hold"], 0).await;
        for build in [Build::New, Build::Old, Build::New] {
            for id in [1, 2, 3] {
                nodes.replace(id, build).await;
            }
            nodes.delete_and_undelete().await;
            let version = &cluster.membership(1).await.unwrap()["version"];
            assert_eq!(version, nodes.release.cluster_version);
        }
    }

    async fn finish(nodes: &mut Mixed<'_>) {
        let cluster = &nodes.loaded.cluster;
        quorate(cluster, &["upgrade", "finish", "--yes"], 0).await;
        cluster.wait_version(CLUSTER_VERSION).await.unwrap();
        nodes.delete_and_undelete().await;
    }

    /// Waits until the scheduled backups have all writes so far, and lets this program try a restore of them.
    async fn verify_backups(nodes: &Mixed<'_>, destination: &Path, binary: &Path) {
        let now = jiff::Timestamp::now();
        let is_complete = async || {
            let status = nodes
                .loaded
                .cluster
                .expect(1, Call::get("/v1/cluster/backups"), 200)
                .await;
            let status = status.unwrap().json().unwrap();
            match status["schedule"]["restorable_until"].as_str() {
                Some(until) if until.parse::<jiff::Timestamp>().unwrap() > now => Ok(()),
                _ => Err(status),
            }
        };
        eventually("the backups are complete", WAIT_LIMIT, is_complete)
            .await
            .unwrap();
        let key = nodes.program.link.with_file_name(BACKUP_KEY);
        printed(
            binary,
            &["backup", "verify", path_str(destination), "--key-file", path_str(&key)],
        )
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

    /// Kills a node twice while it converts its Raft log to the new format: when the conversion has begun, and when the new
    /// log has replaced the old one.
    async fn convert_under_kills(cluster: &Cluster, id: u64) {
        let log = cluster.node(id).data().join("log");
        let has = |name: &str| log.join(name).exists();
        assert!(has("CURRENT") && !has("segments"));
        cluster.terminate(id, WAIT_LIMIT).await.unwrap();
        for (point, folder) in [("log-converting", "converting"), ("log-converted", "segments")] {
            let Some(mut hold) = cluster.arm_or_skip(id, point).await.unwrap() else {
                break;
            };
            cluster.restart(id).unwrap();
            hold.wait_reached().await.unwrap();
            assert!(has("CURRENT") && has(folder));
            cluster.kill(id).await.unwrap();
        }
        cluster.restart(id).unwrap();
        cluster.wait_ready(&[id]).await.unwrap();
        assert!(!has("CURRENT") && has("segments"));
    }
}

/// Until the last node is upgraded, the release must start on every directory that this build leaves.
async fn upgrade_with_downgrades(nodes: &mut Mixed<'_>) {
    change_leaders(nodes).await;
    nodes.hand_over(2).await;
    nodes.delete_and_undelete().await;
    // The released build takes over a directory that was not closed, and then one that was.
    nodes.new.remove(&2);
    nodes.kill_leader(2).await;
    nodes.replace(1, Build::Old).await;
    for id in [1, 2, 3] {
        nodes.replace(id, Build::New).await;
    }
    nodes.loaded.cluster.wait_version(CLUSTER_VERSION).await.unwrap();
    nodes.delete_and_undelete().await;
    go_back_too_late(nodes).await;
}

/// The release must say that the data is too new. If it took the data for damaged, it would put the node in quarantine.
async fn go_back_too_late(nodes: &Mixed<'_>) {
    let cluster = &nodes.loaded.cluster;
    let keyed = Call::post("/v1/rooms", &json!({"room": "keyed", "kind": "public"})).key("late");
    cluster.expect(1, keyed, 201).await.unwrap();
    cluster.expect(1, Call::get("/v1/rooms/keyed"), 200).await.unwrap();
    cluster.terminate(1, WAIT_LIMIT).await.unwrap();
    nodes.program.set(Build::Old);
    cluster.restart(1).unwrap();
    let node = cluster.node(1);
    let ended = node.process().wait_exit(WAIT_LIMIT).await.unwrap();
    let log = node.process().log_tail(4 << 10);
    assert!(!ended.success() && log.contains("use a newer build"), "{ended}: {log}");
    assert!(!node.data().join("QUARANTINE").exists());
    nodes.start(1).await;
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

/// Starts three nodes of the release, and runs the steps under load.
async fn with_released_nodes(release: Release, from: &Path, steps: impl AsyncFnOnce(&mut Mixed<'_>)) {
    let unpacked = Unpacked::binary(release, from);
    let program = Program {
        link: unpacked.join("program"),
        old: unpacked.join("quorate"),
    };
    program.set(Build::Old);
    let (mut options, mut old_build) = (Cluster::options().binary(&program.link), Value::Null);
    // Earlier releases have no scheduled backups, and do not report their build.
    if release.cluster_version >= FORMAT_4.cluster_version {
        let key = unpacked.join(BACKUP_KEY);
        std::fs::write(&key, "7".repeat(64)).unwrap();
        std::fs::set_permissions(&key, PermissionsExt::from_mode(0o600)).unwrap();
        options = options.serve_args(&["--backup-key-file", path_str(&key)]);
        old_build = build_of(&program.old).await;
    }
    let cluster = options.start().await.unwrap();
    cluster.wait_version(release.cluster_version).await.unwrap();
    under_load(cluster, async |loaded| {
        let mut nodes = Mixed {
            loaded,
            release,
            program,
            old_build,
            new: BTreeSet::new(),
            deletions: Deletions::default(),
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
    for acknowledged in acknowledged.iter().flatten() {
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
    release: Release,
    program: Program,
    /// What the released nodes report as their build.
    old_build: Value,
    /// The nodes that run this build.
    new: BTreeSet<u64>,
    deletions: Deletions,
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

    /// Undoes the deletions of the previous call, and makes new ones, if the release has undo.
    async fn delete_and_undelete(&mut self) {
        if self.release.cluster_version >= FORMAT_4.cluster_version {
            self.deletions.next_round(&self.loaded.cluster).await;
        }
        self.loaded.goes_on().await;
    }

    async fn start(&self, id: u64) {
        let is_new = self.new.contains(&id);
        self.program.set(if is_new { Build::New } else { Build::Old });
        self.loaded.cluster.restart(id).unwrap();
        self.loaded.cluster.wait_ready(&[id]).await.unwrap();
        wait_for_builds(&self.loaded.cluster, &self.new, &self.old_build).await;
        self.loaded.goes_on().await;
    }
}
