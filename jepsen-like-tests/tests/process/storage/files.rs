//! Uploaded files are stored outside the Raft log. They reach a majority before the upload is acknowledged, and they
//! survive damage, the replacement of all nodes, and the loss of the cluster.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use quorate_torture::chat::messages;
use quorate_torture::cluster::{Cluster, NewNode};
use quorate_torture::http::Call;
use quorate_torture::is_long_run;
use quorate_torture::uploads::{self, download, is_stored};
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;
use crate::storage::backup::{flip_a_bit, new_cluster_folder, path_str, quorate};

pub(super) struct File {
    pub(super) id: String,
    pub(super) bytes: Vec<u8>,
}

impl File {
    pub(super) async fn upload(cluster: &Cluster, node: u64, name: &str, length: usize) -> Self {
        let bytes = uploads::bytes(name, length);
        let call = uploads::upload(&bytes).at(format!("/v1/files?name={name}"));
        let answer = cluster.expect(node, call.timeout(WAIT_LIMIT), 201).await.unwrap();
        let id = answer.json().unwrap()["id"].as_str().unwrap().to_owned();
        Self { id, bytes }
    }

    fn path(&self, cluster: &Cluster, node: u64) -> PathBuf {
        uploads::path(cluster.node(node).data(), &self.bytes)
    }

    pub(super) fn holders(&self, cluster: &Cluster) -> Vec<u64> {
        let all = cluster.ids().into_iter();
        all.filter(|node| is_stored(cluster.node(*node).data(), &self.bytes))
            .collect()
    }

    pub(super) async fn wait_everywhere(&self, cluster: &Cluster) {
        let everywhere = async || match self.holders(cluster) {
            holders if holders == cluster.ids() => Ok(()),
            holders => Err(format!("only {holders:?}")),
        };
        eventually("all nodes have the file", WAIT_LIMIT, everywhere)
            .await
            .unwrap();
    }

    pub(super) async fn assert_served(&self, cluster: &Cluster) {
        for node in cluster.ids() {
            let answer = cluster.expect(node, download(&self.id), 200).await.unwrap();
            assert!(answer.body == self.bytes, "node {node} returns wrong bytes");
        }
    }

    /// Deletes all copies of the file. The nodes are stopped meanwhile, or they would fetch it from each other.
    pub(super) async fn lose(&self, cluster: &Cluster) {
        self.wait_everywhere(cluster).await;
        cluster.kill_together(&cluster.ids()).await.unwrap();
        for node in cluster.ids() {
            fs::remove_file(self.path(cluster, node)).unwrap();
        }
        cluster.start_all().unwrap();
        cluster.wait_all_ready().await.unwrap();
    }
}

async fn start() -> Cluster {
    Cluster::options().start().await.unwrap()
}

/// Creates a file where the node needs a directory for these bytes, and returns its path. Until it is removed, the node
/// cannot store the bytes, but its log still works.
fn obstruct(cluster: &Cluster, node: u64, bytes: &[u8]) -> PathBuf {
    let path = uploads::path(cluster.node(node).data(), bytes);
    let parent = path.parent().unwrap();
    fs::create_dir_all(parent.parent().unwrap()).unwrap();
    fs::write(parent, "no folder").unwrap();
    parent.to_owned()
}

async fn wait_missing(cluster: &Cluster, node: u64, files: f64) {
    let counted = async || match cluster.metric(node, "quorate_files_missing").await {
        Ok(missing) if missing == files => Ok(()),
        other => Err(format!("{other:?}")),
    };
    eventually("the node counts its missing files", WAIT_LIMIT, counted)
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upload_needs_a_majority_and_a_removal_must_leave_one() {
    let cluster = start().await;
    let bytes = uploads::bytes("picture", 600_000);
    let obstacles = [2, 3].map(|node| obstruct(&cluster, node, &bytes));
    let refused = cluster.expect(1, uploads::upload(&bytes), 503).await.unwrap();
    assert_eq!(refused.json().unwrap()["outcome"], "not_applied");

    fs::remove_file(&obstacles[0]).unwrap();
    let file = File::upload(&cluster, 1, "picture", bytes.len()).await;
    assert_eq!(file.holders(&cluster), [1, 2]);
    file.assert_served(&cluster).await;
    let range = download(&file.id).header("Range", "bytes=262000-524288");
    assert!(cluster.expect(3, range, 206).await.unwrap().body == bytes[262_000..=524_288]);
    wait_missing(&cluster, 3, 1.0).await;
    let refused = cluster.request_removal(1, 2).await.unwrap();
    assert!(
        refused.status == 409 && refused.to_string().contains("copying files"),
        "{refused}"
    );

    fs::remove_file(&obstacles[1]).unwrap();
    file.wait_everywhere(&cluster).await;
    wait_missing(&cluster, 3, 0.0).await;
    cluster.remove(2).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damage_is_never_served_and_is_repaired_without_a_reader() {
    let cluster = start().await;
    let file = File::upload(&cluster, 1, "video", 900_000).await;
    file.wait_everywhere(&cluster).await;
    flip_a_bit(&file.path(&cluster, 2));
    file.assert_served(&cluster).await;
    file.wait_everywhere(&cluster).await;

    // Damage every copy, each in a different block.
    cluster.kill_together(&cluster.ids()).await.unwrap();
    for node in cluster.ids() {
        let copy = fs::File::options().write(true).open(file.path(&cluster, node));
        copy.unwrap().write_all_at(b"scratch", node * 270_000).unwrap();
    }
    assert!(file.holders(&cluster).is_empty());
    cluster.start_all().unwrap();
    file.wait_everywhere(&cluster).await;
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_new_node_votes_when_it_has_all_files_that_are_not_lost() {
        let cluster = start().await;
        let lost = File::upload(&cluster, 1, "lost", 100).await;
        lost.lose(&cluster).await;
        for method in [reqwest::Method::GET, reqwest::Method::HEAD] {
            let call = Call::new(method, format!("/v1/files/{}", lost.id));
            cluster.expect(2, call, 404).await.unwrap();
        }
        let mut files = Vec::new();
        // More files than a node reads from its state in one batch.
        for number in 0..300 {
            files.push(File::upload(&cluster, 1 + number % 3, &format!("note-{number}"), 2000).await);
        }
        let replacements = if is_long_run() { 3 } else { 1 };
        for old in 1..=replacements {
            let new = old + 3;
            cluster.kill(old).await.unwrap();
            cluster.leader_among(&cluster.others(old)).await.unwrap();
            cluster.replace(old, &NewNode::new(new)).await.unwrap();
            let node = cluster.node(new);
            assert!(files.iter().rev().all(|file| is_stored(node.data(), &file.bytes)));
        }
        wait_missing(&cluster, replacements + 3, 1.0).await;
        let is_named = async || {
            let log = cluster.node(replacements + 3).process().log_since(0);
            let names_it = |line: &str| line.contains("may be lost") && line.contains(&lost.id);
            log.lines().any(names_it).then_some(()).ok_or(log)
        };
        eventually("the log names the lost file", WAIT_LIMIT, is_named)
            .await
            .unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn files_are_restored_from_a_backup_and_recovered_from_one_directory() {
        let old = start().await;
        // The large file spans two pieces of the backup.
        let large = File::upload(&old, 1, "large", 5_000_000).await;
        let lost = File::upload(&old, 2, "lost", 300_000).await;
        let small = File::upload(&old, 3, "small", 1).await;
        old.create_room(1, "tea").await.unwrap();
        for files in [json!([large.id, lost.id, small.id]), json!([lost.id])] {
            let send = Call::post(messages("tea"), &json!({ "text": "", "files": files }));
            old.expect(1, send, 201).await.unwrap();
        }
        lost.lose(&old).await;

        let destination = old.folder().join("backups");
        quorate(&old, &["backup", "create", path_str(&destination)], 0).await;
        let verified = quorate(&old, &["backup", "verify", path_str(&destination)], 0).await;
        assert!(verified.stdout.contains("1 of 3 files were lost"), "{verified:?}");
        assert!(verified.stderr.contains("would lack uploaded files: 1"), "{verified:?}");
        let strict = ["backup", "verify", path_str(&destination), "--require-all-files"];
        quorate(&old, &strict, 1).await;
        let backup = fs::read_dir(&destination).unwrap().next().unwrap().unwrap().path();
        let last_piece = fs::read_dir(backup)
            .unwrap()
            .map(|file| file.unwrap().path())
            .max()
            .unwrap();
        flip_a_bit(&last_piece);
        quorate(&old, &["backup", "verify", path_str(&destination)], 1).await;
        flip_a_bit(&last_piece);

        let [restored, recovered] =
            ["restored", "recovered"].map(|name| new_cluster_folder(old.folder().join(name), 1, 3));
        let into = restored.join("node-1");
        let said = quorate(
            &old,
            &[
                "backup",
                "restore",
                path_str(&destination),
                "--data-dir",
                path_str(&into),
            ],
            0,
        )
        .await;
        assert!(said.stdout.contains("1 of 3 files were lost"), "{said:?}");
        large.wait_everywhere(&old).await;
        small.wait_everywhere(&old).await;
        let left = old.node(old.leader().await.unwrap());
        old.kill_together(&old.ids()).await.unwrap();
        let into = recovered.join("node-1");
        let recover = [
            "recover",
            path_str(left.data()),
            "--into",
            path_str(&into),
            "--accept-data-loss",
        ];
        let said = quorate(&old, &recover, 0).await;
        assert!(said.stdout.contains("1 uploaded files are lost"), "{said:?}");
        for folder in [restored, recovered] {
            let new = Cluster::options().data(&folder).start().await.unwrap();
            for file in [&large, &small] {
                file.wait_everywhere(&new).await;
                file.assert_served(&new).await;
            }
            // The padding in the backup must not become the file's content.
            new.expect(1, download(&lost.id), 404).await.unwrap();
        }

        // Restore one room into a cluster that has never seen the room's files.
        let other = start().await;
        quorate(
            &other,
            &["backup", "restore", path_str(&destination), "--room", "tea"],
            0,
        )
        .await;
        let page = other.expect(2, Call::get(messages("tea")), 200).await.unwrap();
        let page = page.json().unwrap();
        assert_eq!(page["messages"].as_array().unwrap().len(), 2, "{page}");
        let shown = page["messages"][0]["files"].as_array().unwrap();
        let names: Vec<&Value> = shown.iter().map(|file| &file["name"]).collect();
        assert_eq!(names, ["large", "small"]);
        for (shown, File { bytes, .. }) in shown.iter().zip([large, small]) {
            let id = shown["id"].as_str().unwrap().to_owned();
            File { id, bytes }.assert_served(&other).await;
        }
    }
}
