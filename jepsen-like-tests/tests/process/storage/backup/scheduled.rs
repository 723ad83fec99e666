//! The cluster backs itself up, and any moment of it is restored.

mod damage;
mod deletions;
mod issuers;
mod rooms;
mod succession;

use jiff::Timestamp;
use quorate_torture::cluster::Options;
use quorate_torture::data_files::{files_below, find_text};
use tempfile::TempDir;

use super::*;
use crate::storage::files::File;

/// A cluster whose nodes have a key, and a directory for its backups.
pub(crate) struct Site {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) place: String,
    pub(crate) key: String,
    _folder: TempDir,
}

impl Site {
    pub(crate) async fn start(options: Options) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let [destination, key] = ["place", "key"].map(|name| path_str(&folder.path().join(name)).to_owned());
        std::fs::write(&key, "5a".repeat(32)).unwrap();
        let options = options.serve_args(&["--backup-key-file", &key]);
        let cluster = Arc::new(options.start().await.unwrap());
        cluster.create_room(1, "tea").await.unwrap();
        Self {
            cluster,
            place: destination,
            key,
            _folder: folder,
        }
    }

    pub(crate) async fn schedule(&self, flags: &[&str]) {
        quorate(
            &self.cluster,
            &[&["backup", "schedule", &self.place], flags].concat(),
            0,
        )
        .await;
    }

    /// Sends a message to the room `tea`, and returns its revision.
    pub(crate) async fn say(&self, node: u64, text: &str) -> String {
        let sent = Call::post(messages("tea"), &json!({ "text": text }));
        self.cluster.expect(node, sent, 201).await.unwrap().position().unwrap()
    }

    /// Waits until the schedule, as a node shows it, satisfies a condition.
    pub(crate) async fn wait_for(&self, node: u64, what: &str, holds: impl Fn(&Value) -> bool) -> Value {
        let look = async || {
            let answer = self.cluster.expect(node, Call::get("/v1/cluster/backups"), 200).await?;
            let schedule = answer.json()?["schedule"].take();
            anyhow::ensure!(holds(&schedule), "{schedule}");
            Ok(schedule)
        };
        eventually(what, 2 * WAIT_LIMIT, look).await.unwrap()
    }

    /// Waits until the present moment can be restored, and returns it.
    pub(crate) async fn backed_up(&self, node: u64) -> String {
        let now = format!("{:.3}", Timestamp::now());
        let has_it = |schedule: &Value| schedule["restorable_until"].as_str() > Some(&now);
        self.wait_for(node, "the backups have this moment", has_it).await;
        now
    }

    async fn backup(&self, command: &str, flags: &[&str], code: i32) -> Output {
        let args = [&["backup", command, &self.place, "--key-file", &self.key], flags].concat();
        quorate(&self.cluster, &args, code).await
    }

    /// Restores a moment, and starts one node on it. Returns also what the command has printed.
    pub(super) async fn restore(&self, until: &str) -> (Cluster, String) {
        let folder = self.cluster.folder().join(format!("new-{}", rand::random::<u32>()));
        let dir = folder.join("node-1");
        let flags = ["--until", until, "--data-dir", path_str(&dir)];
        let said = self.backup("restore", &flags, 0).await.stdout;
        (self.start_on(&folder).await, said)
    }

    pub(crate) async fn start_on(&self, folder: &Path) -> Cluster {
        let options = Cluster::options().nodes(1).data(folder);
        options
            .serve_args(&["--backup-key-file", &self.key])
            .start()
            .await
            .unwrap()
    }

    pub(super) async fn spans(&self) -> Vec<Value> {
        let listed = quorate(&self.cluster, &["backup", "list", &self.place, "--output", "json"], 0).await;
        let listed: Value = serde_json::from_str(&listed.stdout).unwrap();
        listed["scheduled"][0]["restorable"].as_array().unwrap().clone()
    }
}

pub(crate) async fn said_in(cluster: &Cluster, room: &str) -> Vec<String> {
    let page = cluster
        .expect(1, Call::get(format!("{}?after=0", messages(room))), 200)
        .await;
    let page = page.unwrap().json().unwrap();
    let all = page["messages"].as_array().unwrap().iter();
    all.filter_map(|it| Some(it["text"].as_str()?.to_owned())).collect()
}

pub(crate) fn fails_at(schedule: &Value, step: &str, words: &str) -> bool {
    let mut problems = schedule["problems"].as_array().unwrap().iter();
    problems.any(|it| it["step"] == step && it["detail"].as_str().unwrap().contains(words))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_time_is_restored_with_its_files_although_the_working_node_has_died() {
    let site = Site::start(Cluster::options()).await;
    let cluster = &site.cluster;
    site.say(1, "in the base").await;
    site.schedule(&[]).await;
    let worker = site.wait_for(1, "a node works", |_| true).await["node"]
        .as_u64()
        .unwrap();
    let other = cluster.others(worker)[0];
    let file = File::upload(cluster, other, "after the base", 100_000).await;
    site.say(other, "just before the kill").await;
    cluster.kill(worker).await.unwrap();
    cluster.leader_among(&cluster.others(worker)).await.unwrap();
    site.say(other, "after the kill").await;
    let moment = site.backed_up(other).await;
    site.say(other, "too late").await;
    site.backed_up(other).await;
    let shown = quorate(cluster, &["status"], 0).await.stdout;
    assert!(shown.contains("restorable until"), "{shown}");
    quorate(cluster, &["backup", "list", &site.place, "--check"], 0).await;
    cluster.kill_together(&cluster.others(worker)).await.unwrap();

    assert_eq!(site.spans().await.len(), 1, "the log has no gap");
    assert_eq!(find_text(site.place.as_ref(), "after the kill"), None);
    let stored = files_below(site.place.as_ref());
    let (trial, _) = site.restore(&moment).await;
    assert_eq!(
        said_in(&trial, "tea").await,
        ["in the base", "just before the kill", "after the kill"]
    );
    file.assert_served(&trial).await;
    // The trial has the key and the place, and still must not use them.
    assert!(
        quorate(&trial, &["backup", "status"], 0)
            .await
            .stdout
            .contains("paused")
    );
    assert!(
        quorate(&trial, &["doctor"], 1)
            .await
            .stdout
            .contains("backups are paused since the restore")
    );
    let plan = json!({"place": site.place, "every_ms": 1000, "keep_ms": 2000});
    trial
        .expect(1, Call::put("/v1/cluster/backups", &plan), 204)
        .await
        .unwrap();
    wait_said(&trial, &["backup", "status"], "may still write to the place").await;
    wait_said(
        &trial,
        &["doctor"],
        "backups wait until the earlier cluster has stopped",
    )
    .await;
    assert_eq!(files_below(site.place.as_ref()), stored);
    let refused = site.backup("verify", &["--until", "2020-01-01T00:00:00Z"], 1).await;
    assert!(refused.stderr.contains("They have the times from"), "{refused:?}");
}

/// Repeats a command until it prints these words.
pub(super) async fn wait_said(cluster: &Cluster, args: &[&str], words: &str) {
    let look = async || {
        let said = cli::run(cluster.cli(args), RUN_TIMEOUT).await.unwrap().stdout;
        said.contains(words).then_some(()).ok_or(said)
    };
    eventually(words, WAIT_LIMIT, look).await.unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_base_is_made_on_request_and_read_with_the_key_of_the_machine() {
        let site = Site::start(Cluster::options().nodes(1)).await;
        let (cluster, config) = (&site.cluster, site.cluster.folder().join("quorate.toml"));
        std::fs::write(&config, format!("backup_key_file = {:?}", site.key)).unwrap();
        let on_machine = async |args: &[&str]| {
            let mut command = cluster.cli(&[&["backup"], args].concat());
            command.env("QUORATE_CONFIG", &config);
            let output = cli::run(command, RUN_TIMEOUT).await.unwrap();
            assert_eq!(output.code, Some(0), "{output:?}");
            output
        };
        let refused = quorate(cluster, &["backup", "now"], 1).await;
        assert!(refused.stderr.contains("does not back itself up"), "{refused:?}");
        site.schedule(&["--no-wait"]).await;
        site.wait_for(1, "there is a base", |it| it["base_at"].is_string())
            .await;
        let position = site.say(1, "before the request").await;
        let revision: u64 = position.rsplit('.').next().unwrap().parse().unwrap();
        on_machine(&["now"]).await;
        let listed = on_machine(&["list", &site.place, "--output", "json"]).await;
        let listed: Value = serde_json::from_str(&listed.stdout).unwrap();
        let base = &listed["scheduled"][0]["bases"][1];
        assert!(base["revision"].as_u64() > Some(revision), "{listed}");
        assert!(base["proven_at"].is_string(), "{listed}");
        on_machine(&["verify", &site.place]).await;

        let single = cluster.folder().join("single");
        let made = on_machine(&["create", path_str(&single)]).await;
        assert!(made.stderr.contains("not encrypted") && made.stderr.contains(&site.key));
        on_machine(&["verify", path_str(&single)]).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_file_that_came_and_went_in_an_outage_is_restored() {
        /// Without backups, a deleted file leaves the disk well within this time.
        const REMOVAL_TIME: Duration = Duration::from_secs(7);
        let site = Site::start(Cluster::options().nodes(1)).await;
        let (cluster, moved) = (&site.cluster, format!("{}-unmounted", site.place));
        site.schedule(&[]).await;
        std::fs::rename(&site.place, &moved).unwrap();
        let file = File::upload(cluster, 1, "brief", 1000).await;
        let moment = site.say(1, "while the file exists").await;
        let delete = Call::delete(format!("/v1/files/{}", file.id));
        cluster.expect(1, delete, 204).await.unwrap();
        // Neither an erasure nor a restart may remove it.
        quorate(cluster, &["erase", "--timeout", "1"], 1).await;
        cluster.kill(1).await.unwrap();
        cluster.restart(1).unwrap();
        cluster.wait_all_ready().await.unwrap();
        let is_gone = async || file.holders(cluster).is_empty().then_some(()).ok_or("it is there");
        assert!(eventually("the file goes", REMOVAL_TIME, is_gone).await.is_err());

        std::fs::rename(&moved, &site.place).unwrap();
        site.backed_up(1).await;
        file.assert_served(&site.restore(&moment).await.0).await;
        eventually("the file goes", WAIT_LIMIT, is_gone).await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_erased_user_is_erased_again_and_leaves_the_place_with_the_old_bases() {
        const MARK: &str = "qzxjvk wrote this";
        let site = Site::start(Cluster::options().nodes(1)).await;
        let cluster = &site.cluster;
        for user in ["ada", "gone"] {
            cluster.create_user(1, user).await.unwrap();
            let sent = Call::post(messages("tea"), &json!({ "text": MARK })).as_user(user);
            cluster.expect(1, sent, 201).await.unwrap();
        }
        // Only a message still knows this user's name.
        let gone = cluster
            .expect(1, Call::get("/v1/users/gone"), 200)
            .await
            .unwrap()
            .json()
            .unwrap()["id"]
            .take();
        cluster
            .expect(1, Call::put("/v1/undo", &json!({"within_ms": 0})), 204)
            .await
            .unwrap();
        quorate(cluster, &["user", "delete", "gone"], 0).await;
        site.schedule(&[]).await;
        let before = site.say(1, "stays").await;
        for erase in ["ada?erase=true".to_owned(), format!("gone?erase=true&id={gone}")] {
            cluster
                .expect(1, Call::delete(format!("/v1/users/{erase}")), 202)
                .await
                .unwrap();
        }
        let is_listed = async || match files_below(site.place.as_ref()) {
            all if all.iter().filter(|it| it.parent().unwrap().ends_with("erased")).count() == 2 => Ok(()),
            all => Err(format!("{all:?}")),
        };
        eventually("the place lists both", WAIT_LIMIT, is_listed).await.unwrap();
        let erased = site.backed_up(1).await;

        let (trial, said) = site.restore(&before).await;
        assert!(said.contains("Users erased again: 2"), "{said}");
        assert_eq!(said_in(&trial, "tea").await, ["stays"]);
        assert_eq!(find_text(trial.node(1).data(), MARK), None);

        site.schedule(&["--every", "1s", "--keep", "2s"]).await;
        let has_expired = async || match site.spans().await {
            spans if spans.first().and_then(|span| span["from"].as_str()) > Some(&erased) => Ok(()),
            spans => Err(format!("{spans:?}")),
        };
        eventually("the old bases are gone", 2 * WAIT_LIMIT, has_expired)
            .await
            .unwrap();
        quorate(cluster, &["backup", "unschedule"], 0).await;
        site.backup("verify", &["--require-all-files"], 0).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_operators_mistakes_are_named() {
        let site = Site::start(Cluster::options().nodes(1)).await;
        let cluster = &site.cluster;
        let (inside, dir) = (cluster.node(1).data().join("tmp/backups"), &*site.place);
        let inside = path_str(&inside);
        for (args, code, cause) in [
            (&["schedule", inside][..], 1, "inside a node's data directory"),
            (&["create", inside], 2, "inside a node's data directory"),
            (&["schedule", "backups"], 2, "absolute path"),
            (&["schedule", dir, "--every", "2h", "--keep", "3h"], 2, "at least twice"),
            (&["list", dir, "--check"], 1, "no backup"),
            (&["restore", dir, "--data-dir", inside, "--to", "x"], 2, "--room"),
            (&["unschedule"], 1, "does not back itself up"),
            (&["create", "/dev/null/backups", "--scheduled", "1d"], 1, "/dev/null"),
        ] {
            let said = quorate(cluster, &[&["backup"], args].concat(), code).await.stderr;
            assert!(said.contains(cause), "{args:?}: {said}");
        }
        wait_said(cluster, &["doctor"], "has ever succeeded").await;

        site.schedule(&["--keep", "90d"]).await;
        site.schedule(&[]).await;
        assert!(
            quorate(cluster, &["backup", "status"], 0)
                .await
                .stdout
                .contains("kept for 90d")
        );
        let moved = format!("{dir}-unmounted");
        std::fs::rename(dir, &moved).unwrap();
        site.say(1, "waits for the place").await;
        site.wait_for(1, "it is noticed", |it| fails_at(it, "log", "mount the shared"))
            .await;
        assert!(!Path::new(dir).exists(), "the node has written to its own disk");
        std::fs::rename(&moved, dir).unwrap();
        site.backed_up(1).await;

        std::fs::write(&site.key, "5b".repeat(32)).unwrap();
        assert!(site.backup("verify", &[], 2).await.stderr.contains("not the key"));
        cluster.kill(1).await.unwrap();
        cluster.restart(1).unwrap();
        site.wait_for(1, "it is noticed", |it| fails_at(it, "log", "the key has changed"))
            .await;
    }
}
