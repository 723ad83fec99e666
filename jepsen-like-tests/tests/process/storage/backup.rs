//! Backup, restore and recovery. A backup taken under load starts a new cluster with all writes that were acknowledged
//! before it. One node's data starts a new cluster when the other nodes are lost.

mod balancer;
mod clocks;
mod mistakes;
pub(crate) mod scheduled;
mod until;

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_torture::chat::{Chat, ensure_consecutive, messages, whole_room};
use quorate_torture::cli::{self, Output};
use quorate_torture::cluster::{Cluster, Serve, initial_member, unused_addresses};
use quorate_torture::http::Call;
use quorate_torture::load::Load;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const RUN_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) async fn quorate(cluster: &Cluster, args: &[&str], code: i32) -> Output {
    let output = cli::run(cluster.cli(args), RUN_TIMEOUT).await.unwrap();
    assert_eq!(output.code, Some(code), "{args:?}: {output:?}");
    output
}

pub(crate) fn path_str(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Sends `count` messages as ada and waits for each acknowledgement.
async fn say(cluster: &Cluster, room: &str, count: u64) {
    for number in 1..=count {
        let node = 1 + number % 3;
        let call = Call::post(messages(room), &json!({ "text": format!("{room} {number}") })).as_user("ada");
        cluster.expect(node, call, 201).await.unwrap();
    }
}

async fn lock_token(cluster: &Cluster, node: u64, lock: &str) -> u64 {
    let body = json!({"owner": "o", "ttl_ms": 3_600_000});
    let held = cluster
        .expect(node, Call::put(format!("/v1/locks/{lock}"), &body), 200)
        .await;
    held.unwrap().json().unwrap()["token"].as_u64().unwrap()
}

async fn texts(cluster: &Cluster, node: u64, room: &str) -> Vec<(String, String, String)> {
    let page = cluster
        .expect(node, Call::get(format!("{}?limit=500", messages(room))), 200)
        .await
        .unwrap();
    let page = page.json().unwrap();
    let field = |message: &Value, name: &str| message[name].as_str().unwrap().to_owned();
    let all = page["messages"].as_array().unwrap().iter();
    all.map(|one| (field(one, "sender"), field(one, "sent_at"), field(one, "text")))
        .collect()
}

/// Prepares the data folder of a new cluster: creates an empty directory for each node except `with_data`.
pub(crate) fn new_cluster_folder(folder: PathBuf, with_data: u64, nodes: u64) -> PathBuf {
    for node in (1..=nodes).filter(|node| *node != with_data) {
        std::fs::create_dir_all(folder.join(format!("node-{node}"))).unwrap();
    }
    folder
}

pub(crate) fn flip_a_bit(path: &Path) {
    let mut bytes = std::fs::read(path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 4;
    std::fs::write(path, bytes).unwrap();
}

/// Starts node 2 of a new cluster whose node 1 is unreachable. Checks that it waits for node 1 and exits on SIGTERM.
async fn assert_waits_for_peers_until_sigterm(cluster: &Cluster, dir: &Path) {
    let [nobody, own] = unused_addresses().unwrap();
    let members = [(1, nobody), (2, own)].map(|(id, it)| initial_member(id, it.peer, &it.url()));
    let serve = Serve::new(2, dir, own).initial_cluster(&members);
    let node = serve.start(cluster.folder().join("alone.log")).unwrap();
    eventually("it waits for node 1", WAIT_LIMIT, async || {
        let log = node.log_since(0);
        log.contains("waiting for these nodes").then_some(()).ok_or(log)
    })
    .await
    .unwrap();
    node.signal(Signal::SIGTERM).unwrap();
    let ended = node.wait_exit(WAIT_LIMIT).await.unwrap();
    // The node must handle SIGTERM itself. As process 1 of a container, it would not be terminated by the signal's
    // default action.
    assert_eq!(ended.code(), Some(0), "{ended}: {}", node.log_since(0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_directory_of_three_starts_a_new_cluster_that_refuses_the_others() {
    let old = Cluster::options().start().await.unwrap();
    old.create_user(1, "ada").await.unwrap();
    old.create_room(1, "tea").await.unwrap();
    say(&old, "tea", 60).await;
    let said = texts(&old, 1, "tea").await;
    let leader = old.leader().await.unwrap();
    old.kill_together(&old.ids()).await.unwrap();

    let left = old.node(leader).data().to_owned();
    let dry = quorate(&old, &["recover", path_str(&left)], 0).await;
    assert!(
        dry.stdout.contains("this node led") && dry.stdout.contains("Nothing was changed"),
        "{dry:?}"
    );
    let folder = new_cluster_folder(old.folder().join("new"), leader, 3);
    let into = folder.join(format!("node-{leader}"));
    let recover = ["recover", path_str(&left), "--into", path_str(&into)];
    quorate(&old, &recover, 2).await;
    assert!(!into.exists());
    quorate(&old, &[&recover[..], &["--accept-data-loss"]].concat(), 0).await;

    let new = Cluster::options().data(&folder).start().await.unwrap();
    let late = old.others(leader)[0];
    assert_eq!(texts(&new, late, "tea").await, said);
    say(&new, "tea", 3).await;

    // A node that restarts with its directory from the old cluster is refused.
    new.kill(late).await.unwrap();
    new.wipe(late).unwrap();
    let (before, after) = (old.node(late).data().join("."), new.node(late).data().to_owned());
    let copied = std::process::Command::new("cp")
        .arg("-a")
        .arg(before)
        .arg(after)
        .status();
    assert!(copied.unwrap().success());
    new.restart(late).unwrap();
    eventually("the others say why", WAIT_LIMIT, async || {
        let logs = new
            .others(late)
            .into_iter()
            .map(|node| new.node(node).process().log_since(0));
        let logs: Vec<String> = logs.collect();
        match logs
            .iter()
            .any(|log| log.contains("belongs to cluster") || log.contains("wiped or swapped"))
        {
            true => Ok(()),
            false => Err("nobody was refused yet"),
        }
    })
    .await
    .unwrap();
    let node = new.others(late)[0];
    let call = Call::post(messages("tea"), &json!({ "text": "on" })).as_user("ada");
    new.expect(node, call, 201).await.unwrap();
    assert_eq!(texts(&new, node, "tea").await.len(), 64);
}

/// Simulates a power loss while the first piece of a backup was being written.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_backup_is_resumed_and_completed() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    let held = cluster.expect(1, Call::get("/v1/backup"), 200).await.unwrap();
    let destination = cluster.folder().join("backups");
    let name = "quorate-20200101T000000Z";
    let backup = destination.join(name);
    std::fs::create_dir_all(&backup).unwrap();
    let unfinished = json!({ "held": held.json().unwrap(), "encryption": null });
    std::fs::write(backup.join("unfinished.json"), unfinished.to_string()).unwrap();
    let part = format!("piece-000001-{}.part", "5a".repeat(32));
    std::fs::write(backup.join(part), "half of it").unwrap();

    let create = [
        "backup",
        "create",
        path_str(&destination),
        "--keep",
        "1",
        "--output",
        "json",
    ];
    let made = quorate(&cluster, &[&create[..], &["--scheduled", "1h"]].concat(), 0).await;
    let made: Value = serde_json::from_str(&made.stdout).unwrap();
    assert_eq!(made["backup"], name, "the unfinished backup must be resumed");
    quorate(&cluster, &["backup", "verify", path_str(&destination)], 0).await;

    // The node's metrics show the schedule, so that monitoring can detect a missed backup.
    let every = format!("quorate_backup_every_seconds{{place=\"{}\"}}", path_str(&destination));
    let shown = async |seconds: Option<f64>| {
        let shown = eventually("the node shows it", WAIT_LIMIT, async || {
            let shown = cluster.metric(1, &every).await.ok();
            if shown == seconds {
                Ok(())
            } else {
                Err(format!("{shown:?}"))
            }
        });
        shown.await.unwrap();
    };
    shown(Some(3600.0)).await;
    quorate(&cluster, &["backup", "unschedule", path_str(&destination)], 0).await;
    shown(None).await;
    quorate(&cluster, &["backup", "unschedule", path_str(&destination)], 1).await;

    // If an old backup cannot be removed, the command fails, but the new backup is complete.
    std::fs::create_dir(backup.join("in the way")).unwrap();
    let made = quorate(&cluster, &create, 1).await;
    assert!(
        made.stderr.contains("the new backup quorate-") && made.stderr.contains("is complete"),
        "{made:?}"
    );
    quorate(&cluster, &["backup", "verify", path_str(&destination)], 0).await;
}

/// Standard output is closed, as after `| head -1` or when a log collector has exited.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_closed_stdout_does_not_abort_a_command() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    cluster.create_room(1, "attic").await.unwrap();
    let destination = cluster.folder().join("backups");
    let unread = |args: &[&str]| {
        let (_, writer) = std::io::pipe().unwrap();
        cluster.cli(args).stdout(writer).spawn().unwrap()
    };
    let mut schedule = unread(&["backup", "create", path_str(&destination), "--every", "1s"]);
    let second = eventually("a second backup begins", WAIT_LIMIT, async || {
        let backups = std::fs::read_dir(&destination).into_iter().flatten().count();
        (backups > 1).then_some(()).ok_or(format!("{backups} backups"))
    });
    second.await.unwrap();
    schedule.kill().await.unwrap();

    let restore = unread(&[
        "backup",
        "restore",
        path_str(&destination),
        "--room",
        "attic",
        "--to",
        "loft",
    ]);
    cli::finish(restore, RUN_TIMEOUT).await.unwrap();
    let loft = cluster.expect(1, Call::get("/v1/rooms/loft"), 200).await.unwrap();
    assert_eq!(loft.json().unwrap()["attributes"]["restoring_from"], Value::Null);
}

/// Returns the sender's name and id for each message of the room.
async fn senders(cluster: &Cluster, room: &str) -> Vec<(String, u64)> {
    let page = cluster.expect(1, Call::get(messages(room)), 200).await.unwrap();
    let page = page.json().unwrap();
    let sender = |one: &Value| {
        (
            one["sender"].as_str().unwrap().to_owned(),
            one["sender_id"].as_u64().unwrap(),
        )
    };
    page["messages"].as_array().unwrap().iter().map(sender).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_room_admits_only_its_original_members() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    for user in ["ada", "bob"] {
        cluster.create_user(1, user).await.unwrap();
    }
    cluster.create_room(1, "lobby").await.unwrap();
    let den = json!({"room": "den", "kind": "group", "members": ["ada", "bob"], "attributes": {"color": "red"}});
    cluster.expect(1, Call::post("/v1/rooms", &den), 201).await.unwrap();
    for user in ["ada", "bob"] {
        let hello = Call::post(messages("den"), &json!({ "text": "hello" })).as_user(user);
        cluster.expect(1, hello, 201).await.unwrap();
    }
    let before = senders(&cluster, "den").await;
    let destination = cluster.folder().join("backups");
    let made = quorate(
        &cluster,
        &["backup", "create", path_str(&destination), "--output", "json"],
        0,
    )
    .await;
    let made: Value = serde_json::from_str(&made.stdout).unwrap();

    // Delete bob and create a different user with the same name.
    for gone in ["/v1/rooms/den", "/v1/users/bob"] {
        let gone = Call::new(reqwest::Method::DELETE, gone);
        cluster.expect(1, gone, 204).await.unwrap();
    }
    cluster.create_user(1, "bob").await.unwrap();
    let restore = ["backup", "restore", path_str(&destination), "--room", "den"];
    let restored = quorate(&cluster, &restore, 0).await;
    let left_out = "were deleted, so they were not added to den: bob";
    assert!(restored.stderr.contains(left_out), "{restored:?}");
    // The old bob's message is not attributed to the new bob. Ada's message keeps its sender.
    let after = senders(&cluster, "den").await;
    assert_eq!(after[0], before[0]);
    let new_name = format!("bob-{}", before[1].1);
    assert_eq!(after[1].0, new_name);
    assert!(restored.stderr.contains(&format!("bob ({new_name})")), "{restored:?}");
    let members = cluster
        .expect(1, Call::get("/v1/rooms/den/members"), 200)
        .await
        .unwrap();
    let members = members.json().unwrap();
    let members = members["members"].as_array().unwrap();
    assert!(members.len() == 1 && members[0]["user"] == "ada", "{members:?}");

    // A restore does not touch an existing room, unless an interrupted restore created that room.
    quorate(&cluster, &restore, 1).await;
    quorate(&cluster, &[&restore[..], &["--to", "lobby"]].concat(), 1).await;
    let mark = format!("{}/den", made["backup"].as_str().unwrap());
    let patch = json!({ "attributes": { "restoring_from": mark } });
    let patch = Call::new(reqwest::Method::PATCH, "/v1/rooms/den").json(&patch);
    cluster.expect(1, patch, 200).await.unwrap();
    quorate(&cluster, &restore, 0).await;
    assert_eq!(senders(&cluster, "den").await, after);
    let den = cluster.expect(1, Call::get("/v1/rooms/den"), 200).await.unwrap();
    assert_eq!(den.json().unwrap()["attributes"], json!({ "color": "red" }));

    // The name of a deleted author stays free for the undeletion, after which a resumed restore still fits.
    quorate(&cluster, &["user", "delete", "ada"], 0).await;
    let again = [&restore[..], &["--to", "again"]].concat();
    let restored = quorate(&cluster, &again, 0).await;
    quorate(&cluster, &["user", "undelete", "ada"], 0).await;
    let copied = senders(&cluster, "again").await;
    assert_eq!(copied[0].0, format!("ada-{}", before[0].1));
    assert!(restored.stderr.contains("can still be undeleted"), "{restored:?}");
    let patch = json!({ "attributes": { "restoring_from": mark } });
    let patch = Call::new(reqwest::Method::PATCH, "/v1/rooms/again").json(&patch);
    cluster.expect(1, patch, 200).await.unwrap();
    quorate(&cluster, &again, 0).await;
    assert_eq!(senders(&cluster, "again").await, copied);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_restore_removes_its_private_files_and_is_resumed() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    cluster.create_user(1, "ada").await.unwrap();
    let den = json!({"room": "den", "kind": "group", "members": ["ada"]});
    cluster.expect(1, Call::post("/v1/rooms", &den), 201).await.unwrap();
    let hello = Call::post(messages("den"), &json!({ "text": "hello" })).as_user("ada");
    cluster.expect(1, hello, 201).await.unwrap();
    let (destination, work) = (cluster.folder().join("backups"), cluster.folder().join("work"));
    quorate(&cluster, &["backup", "create", path_str(&destination)], 0).await;

    let restore = [
        "backup",
        "restore",
        path_str(&destination),
        "--room",
        "den",
        "--to",
        "copy",
    ];
    let mut restoring = cluster.cli(&[&restore[..], &["--work-dir", path_str(&work)]].concat());
    let Some(mut hold) = cluster
        .arm_command_or_skip(&mut restoring, "room-imported")
        .await
        .unwrap()
    else {
        return;
    };
    let restoring = restoring.spawn().unwrap();
    hold.wait_reached().await.unwrap();
    let unpacked = || std::fs::read_dir(&work).unwrap().next();
    let mode = unpacked().unwrap().unwrap().metadata().unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o700);
    let pid = i32::try_from(restoring.id().unwrap()).unwrap();
    kill(Pid::from_raw(pid), Signal::SIGTERM).unwrap();
    let ended = cli::finish(restoring, RUN_TIMEOUT).await.unwrap();
    assert_eq!(ended.code, Some(143), "{ended:?}");
    assert!(unpacked().is_none());

    let mark = async || {
        let copy = cluster.expect(1, Call::get("/v1/rooms/copy"), 200).await.unwrap();
        copy.json().unwrap()["attributes"]["restoring_from"].take()
    };
    assert!(mark().await.is_string());
    quorate(&cluster, &restore, 0).await;
    assert_eq!(mark().await, Value::Null);
    assert_eq!(texts(&cluster, 1, "copy").await, texts(&cluster, 1, "den").await);
    cluster
        .expect(1, Call::get(messages("copy")).as_user("ada"), 200)
        .await
        .unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_backup_taken_under_load_starts_a_cluster_of_five() {
        let old = Arc::new(Cluster::options().tls(true).start().await.unwrap());
        old.create_user(1, "ada").await.unwrap();
        old.create_room(1, "tea").await.unwrap();
        let chat = Chat::begin(old.clone(), &["hall"]).await.unwrap();
        let load = Load::on_all_nodes(&chat, 3, 1);
        chat.wait_acknowledged(50, WAIT_LIMIT).await.unwrap();
        say(&old, "tea", 100).await;
        let said = texts(&old, 2, "tea").await;
        let token = lock_token(&old, 1, "deploy").await;
        let position = old
            .expect(1, Call::get("/v1/rooms/tea"), 200)
            .await
            .unwrap()
            .position()
            .unwrap();
        let acknowledged = chat.acknowledged();

        let destination = old.folder().join("backups");
        let key = old.folder().join("key");
        std::fs::write(&key, format!("{}\r\n", "5a".repeat(32))).unwrap();
        let with_key = ["--key-file", path_str(&key)];
        let create = [
            &["backup", "create", path_str(&destination), "--keep", "1"][..],
            &with_key,
        ]
        .concat();
        quorate(&old, &create, 0).await;
        load.stop().await.unwrap();
        quorate(&old, &create, 0).await;
        let listed = quorate(&old, &["backup", "list", path_str(&destination), "--output", "json"], 0).await;
        let listed: Value = serde_json::from_str(&listed.stdout).unwrap();
        assert_eq!(listed["backups"].as_array().unwrap().len(), 1, "{listed}");
        let backup = destination.join(listed["backups"][0]["backup"].as_str().unwrap());

        // `verify` detects a flipped bit in any file, and a wrong key.
        let verify = [&["backup", "verify", path_str(&destination)][..], &with_key].concat();
        quorate(&old, &verify, 0).await;
        let files = std::fs::read_dir(&backup).unwrap().map(|file| file.unwrap().path());
        for file in files.collect::<Vec<_>>() {
            flip_a_bit(&file);
            let found = quorate(&old, &verify, 1).await;
            assert!(found.stderr.contains("damaged"), "{}: {found:?}", file.display());
            flip_a_bit(&file);
        }
        let other = old.folder().join("other-key");
        std::fs::write(&other, "5b".repeat(32)).unwrap();
        let found = quorate(
            &old,
            &[
                "backup",
                "verify",
                path_str(&destination),
                "--key-file",
                path_str(&other),
            ],
            2,
        )
        .await;
        assert!(found.stderr.contains("not the key"), "{found:?}");

        // Restore one room into the running cluster.
        let room = Call::new(reqwest::Method::DELETE, "/v1/rooms/tea");
        old.expect(1, room, 204).await.unwrap();
        let restore = [&["backup", "restore", path_str(&destination)][..], &with_key].concat();
        quorate(&old, &[&restore[..], &["--room", "tea"]].concat(), 0).await;
        assert_eq!(texts(&old, 3, "tea").await, said);
        quorate(&old, &[&restore[..], &["--room", "tea"]].concat(), 1).await;

        // Restore everything into a new cluster. Any node may hold the data, not only the first.
        let folder = new_cluster_folder(old.folder().join("new"), 2, 5);
        let dir = folder.join("node-2");
        quorate(&old, &[&restore[..], &["--data-dir", path_str(&dir)]].concat(), 0).await;
        assert_waits_for_peers_until_sigterm(&old, &dir).await;
        let new = Cluster::options().nodes(5).tls(true).data(&folder);
        let new = new.start().await.unwrap();
        assert_eq!(texts(&new, 4, "tea").await, said);
        let now = new
            .expect(5, Call::get("/v1/rooms/hall"), 200)
            .await
            .unwrap()
            .position()
            .unwrap();
        let hall = whole_room(&new, 5, "hall", &now).await.unwrap();
        let seqs: Vec<u64> = hall.iter().map(|(seq, _)| *seq).collect();
        ensure_consecutive(&seqs, *seqs.last().unwrap()).unwrap();
        assert!(seqs.len() as u64 >= acknowledged, "{} of {acknowledged}", seqs.len());

        let gone = Call::get("/v1/rooms/tea").min_position(&position);
        assert_eq!(new.expect(3, gone, 410).await.unwrap().code(), "position_expired");
        assert!(
            lock_token(&new, 3, "deploy").await > token,
            "the lock must be free, with a larger token than before"
        );
        say(&new, "tea", 3).await;
        assert_eq!(texts(&new, 1, "tea").await.len(), 103);
        new.verify().await.unwrap();
    }
}
