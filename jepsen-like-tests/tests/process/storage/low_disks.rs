//! What a cluster does when another program takes the space of its disks, and how deleted files give space back.

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use nix::fcntl::posix_fallocate;
use nix::sys::statvfs::statvfs;
use quorate_torture::chat::{fill, messages};
use quorate_torture::cluster::{Cluster, SmallDisks};
use quorate_torture::http::Call;
use quorate_torture::uploads;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;
use crate::storage::backup::quorate;

const DISK_BYTES: u64 = 192 << 20;
const FREE_MIN: u64 = 64 << 20;
const LOW: u64 = FREE_MIN - (1 << 20);
const PASSWORD: &str = "a long test password";
/// The leader sweeps every 20 s.
const RELEASE_LIMIT: Duration = Duration::from_secs(50);
const QUOTA_BYTES: usize = 33 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_file_leaves_all_disks_and_a_shared_content_stays() {
    let Some(site) = Site::start(3).await else { return };
    site.upload(b"shared").await;
    let files = [site.upload(b"shared").await, site.upload(b"deleted").await];
    site.wait_stored(b"shared", true).await;
    site.wait_stored(b"deleted", true).await;
    for file in files {
        site.ask(Call::delete(format!("/v1/files/{file}")), 204).await;
    }
    site.wait_stored(b"deleted", false).await;
    assert!(site.data.iter().all(|data| uploads::is_stored(data, b"shared")));
}

fn send() -> Call {
    Call::post(messages("hall"), &json!({"text": "hello"}))
}

struct Site {
    cluster: Cluster,
    /// The nodes' data directories, as this process sees them.
    data: Vec<PathBuf>,
}

impl Site {
    async fn start(nodes: u64) -> Option<Self> {
        let disks = SmallDisks::mount(nodes, DISK_BYTES);
        let disks = disks
            .inspect_err(|why| eprintln!("SKIPPED storage::low_disks: {why:#}"))
            .ok()?;
        let data = (1..=nodes).map(|id| disks.from_outside(id).unwrap()).collect();
        let options = Cluster::options().nodes(nodes).accounts(true).small_disks(disks);
        let options = options.serve_args(&[
            "--disk-free-min",
            &FREE_MIN.to_string(),
            "--file-quota",
            &QUOTA_BYTES.to_string(),
        ]);
        let cluster = options.start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        Some(Self { cluster, data })
    }

    fn ballast(&self, id: u64) -> PathBuf {
        self.data[id as usize - 1].with_file_name("ballast")
    }

    /// Lets a file beside the node's directory grow until `bytes` are free.
    fn leave_free(&self, id: u64, bytes: u64) {
        let file = File::options()
            .create(true)
            .append(true)
            .open(self.ballast(id))
            .unwrap();
        let disk = statvfs(&self.ballast(id)).unwrap();
        let excess = (disk.blocks_available() * disk.fragment_size()).saturating_sub(bytes);
        // This fails if there is no excess, or if the node has just taken the last space.
        let _ = posix_fallocate(
            &file,
            file.metadata().unwrap().len().cast_signed(),
            excess.cast_signed(),
        );
    }

    async fn ask(&self, call: Call, status: u16) -> Value {
        self.cluster
            .expect(1, call, status)
            .await
            .unwrap()
            .json()
            .unwrap_or_default()
    }

    async fn upload(&self, bytes: &[u8]) -> String {
        self.ask(uploads::upload(bytes), 201).await["id"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    async fn wait_sends_get(&self, id: u64, status: u16, within: Duration) {
        let sent = async || self.cluster.expect(id, send(), status).await;
        eventually("sends get the status", within, sent).await.unwrap();
    }

    async fn wait_stored(&self, bytes: &[u8], expected: bool) {
        let check = async || {
            ensure!(
                self.data.iter().all(|data| uploads::is_stored(data, bytes) == expected),
                "stored: {}",
                !expected
            );
            Ok(())
        };
        eventually("the file comes or goes", WAIT_LIMIT, check).await.unwrap();
    }
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_low_leader_hands_over_and_the_others_outlive_its_full_disk() {
        let Some(site) = Site::start(3).await else { return };
        let cluster = &site.cluster;
        let low = cluster.leader().await.unwrap();
        site.leave_free(low, LOW);
        let leader = cluster.leader_after(low).await.unwrap();
        cluster.expect(low, send(), 201).await.unwrap();

        let has_stopped = async || {
            site.leave_free(low, 0);
            fill(cluster, leader, "hall", 1 << 20, 1).await.unwrap();
            cluster.node(low).process().ended().ok_or("it runs")
        };
        eventually("the full node stops", WAIT_LIMIT, has_stopped)
            .await
            .unwrap();
        cluster.expect(leader, send(), 201).await.unwrap();

        // A second full disk would take the majority.
        let second = cluster.others(low).into_iter().find(|id| *id != leader).unwrap();
        site.leave_free(second, LOW);
        site.wait_sends_get(leader, 507, WAIT_LIMIT).await;

        fs::remove_file(site.ballast(low)).unwrap();
        cluster.restart(low).unwrap();
        site.wait_sends_get(low, 201, WAIT_LIMIT).await;
        cluster.wait_all_ready().await.unwrap();
        cluster.verify().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_files_of_a_deleted_room_make_room_across_a_restart() {
        let Some(site) = Site::start(1).await else { return };
        let cluster = &site.cluster;
        // The files must outlast the restart.
        let Some(sweep) = cluster.arm_or_skip(1, "sweep-due").await.unwrap() else {
            return;
        };
        cluster.create_room(1, "videos").await.unwrap();
        for name in ["a", "b", "c", "d"] {
            let file = site.upload(&uploads::bytes(name, 8 << 20)).await;
            site.ask(
                Call::post(messages("videos"), &json!({"text": name, "files": [file]})),
                201,
            )
            .await;
        }
        site.leave_free(1, LOW);
        site.wait_sends_get(1, 507, WAIT_LIMIT).await;
        site.ask(Call::delete("/v1/rooms/videos"), 204).await;
        cluster.terminate(1, WAIT_LIMIT).await.unwrap();
        // This stands for a file whose deletion the node has missed.
        let missed = uploads::path(&site.data[0], b"missed");
        fs::create_dir_all(missed.parent().unwrap()).unwrap();
        fs::write(missed, "missed").unwrap();
        site.leave_free(1, LOW - (4 << 20));
        cluster.restart(1).unwrap();
        site.wait_sends_get(1, 507, WAIT_LIMIT).await;
        sweep.release();
        site.wait_stored(b"missed", false).await;
        site.wait_sends_get(1, 201, RELEASE_LIMIT).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_backup_keeps_a_deleted_file_and_its_quota() {
        let Some(site) = Site::start(3).await else { return };
        let cluster = &site.cluster;
        cluster.create_user(1, "ada").await.unwrap();
        let session = site.ask(Call::post("/v1/users/ada/sessions", &json!({})), 201).await;
        let bytes = uploads::bytes("half", QUOTA_BYTES / 2 + 1);
        let upload = || uploads::upload(&bytes).token(session["token"].as_str().unwrap());
        let file = site.ask(upload(), 201).await;
        site.wait_stored(&bytes, true).await;
        let giver = cluster.others(cluster.leader().await.unwrap())[0];
        cluster.expect(giver, Call::get("/v1/backup"), 200).await.unwrap();
        site.ask(Call::delete(format!("/v1/files/{}", file["id"].as_str().unwrap())), 204)
            .await;

        // Without a backup, the quota is free after a minute and one sweep.
        tokio::time::sleep(Duration::from_secs(85)).await;
        assert!(uploads::is_stored(&site.data[giver as usize - 1], &bytes));
        site.ask(upload(), 409).await;

        // A restart ends the backup.
        cluster.kill(giver).await.unwrap();
        cluster.restart(giver).unwrap();
        site.wait_stored(&bytes, false).await;
        let uploaded = async || cluster.expect(1, upload(), 201).await;
        eventually("the quota is free", RELEASE_LIMIT, uploaded).await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_admin_signs_in_and_cleans_up_on_a_low_disk() {
        let Some(site) = Site::start(1).await else { return };
        let patch = |path: &str, body| Call::new(Method::PATCH, path).json(&body);
        let ada = json!({"user": "ada", "password": PASSWORD});
        site.ask(Call::post("/v1/users", &ada), 201).await;
        site.ask(Call::post("/v1/matrix", &json!({"server_name": "example.org"})), 202)
            .await;
        site.cluster.create_user(1, "bob").await.unwrap();
        site.leave_free(1, LOW);
        site.wait_sends_get(1, 507, WAIT_LIMIT).await;

        site.ask(patch("/v1/users/ada", json!({"role": "admin"})), 200).await;
        let session = site.ask(Call::post("/v1/sessions", &ada), 201).await;
        let retention = patch("/v1/rooms/hall", json!({"retention": {"messages": 1}}));
        site.ask(retention.token(session["token"].as_str().unwrap()), 200).await;
        site.ask(Call::post("/v1/users/bob/sessions", &json!({})), 201).await;
        quorate(
            &site.cluster,
            &["user", "suspend", "bob", "--reason", "fills the disk"],
            0,
        )
        .await;
        quorate(&site.cluster, &["erase"], 0).await;
        let login = json!({"type": "m.login.password", "user": "ada", "password": PASSWORD});
        site.ask(Call::post("/_matrix/client/v3/login", &login), 200).await;
        site.ask(send(), 507).await;
    }
}
