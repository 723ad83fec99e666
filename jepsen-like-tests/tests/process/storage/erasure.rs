//! Deleted data leaves every file of every node and is in no new backup, on request and after `--erase-within`.
//!
//! Each value has a unique mark. The tests first find the marks in each kind of file, which shows that the search works.
//! The state is too small to be compressed, and a mark that is not deleted shows that it stays readable.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use memchr::memmem;
use quorate_torture::chat::messages;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::{Call, encoded};
use quorate_torture::uploads::{self, download};
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;
use crate::storage::backup::{path_str, quorate};

const ERASURE_LIMIT: Duration = Duration::from_secs(60);
const DELETED_TEXTS: [&str; 4] = ["before an edit", "redacted", "in a deleted room", "beyond retention"];
const DELETED_FILES: [&str; 2] = ["redacted file", "file in a deleted room"];
const DELETED_OTHERS: [&str; 5] = [
    "file name",
    "address",
    "key of private data",
    "reaction in hall",
    "reaction in short",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn erase_removes_deleted_data_from_all_nodes_and_from_one_that_returns() {
    let cluster = start(&[]).await;
    let unsent = write_marks(&cluster).await;
    // Make each node keep checkpoints that have the marks.
    quorate(&cluster, &["node", "snapshot"], 0).await;
    assert!(backup(&cluster, "before").await.is_superset(&deleted()));
    wait_for_marks(&cluster, "state", &[&DELETED_TEXTS[..], &DELETED_OTHERS].concat()).await;
    wait_for_marks(&cluster, "tmp", &DELETED_TEXTS).await;

    let leader = cluster.leader().await.unwrap();
    let away = cluster.others(leader)[0];
    cluster.kill(away).await.unwrap();
    delete_marks(&cluster, leader).await;
    let refused = quorate(&cluster, &["erase"], 1).await;
    let expected = format!("not all nodes have erased their disks yet: node {away} is away");
    assert!(refused.stderr.contains(&expected), "{refused:?}");
    for node in cluster.others(away) {
        check_erased(cluster.node(node).data()).unwrap();
    }

    cluster.restart(away).unwrap();
    let is_done = async || match cluster
        .expect(leader, Call::get("/v1/cluster/erase"), 200)
        .await?
        .json()?
    {
        now if now["nodes"]
            .as_array()
            .unwrap()
            .iter()
            .all(|node| node["state"] == "done") =>
        {
            Ok(())
        }
        now => Err(anyhow::anyhow!("{now}")),
    };
    eventually("all nodes are done", ERASURE_LIMIT, is_done).await.unwrap();
    check_erased(cluster.node(away).data()).unwrap();
    assert_eq!(backup(&cluster, "after").await, ["kept", "unsent file"].into());

    // The nodes start from their purged logs, remember the erasure, and have lost nothing else.
    cluster.kill_together(&cluster.ids()).await.unwrap();
    cluster.start_all().unwrap();
    cluster.wait_all_ready().await.unwrap();
    quorate(&cluster, &["erase", "--status"], 0).await;
    for node in cluster.ids() {
        assert!(uploads::is_stored(
            cluster.node(node).data(),
            mark("unsent file").as_bytes()
        ));
        cluster.expect(node, download(&unsent), 200).await.unwrap();
        wait_until_found(&cluster, node, "kept").await;
    }

    // An erasure that has no file to remove also waits for the checkpoint of a backup.
    assert!(backup(&cluster, "last").await.contains("kept"));
    cluster
        .expect(1, Call::new(Method::DELETE, "/v1/rooms/short"), 204)
        .await
        .unwrap();
    quorate(&cluster, &["erase"], 0).await;
    for node in cluster.ids() {
        assert_eq!(marks_in(cluster.node(node).data()), ["unsent file"].into());
    }
}

async fn start(args: &[&str]) -> Cluster {
    Cluster::options().serve_args(args).start().await.unwrap()
}

fn deleted() -> BTreeSet<&'static str> {
    [&DELETED_TEXTS[..], &DELETED_FILES, &DELETED_OTHERS]
        .concat()
        .into_iter()
        .collect()
}

/// Returns a unique word. The marks of texts are Cyrillic, because the search index abbreviates ASCII letters.
fn mark(name: &str) -> String {
    let digits = uploads::sha256(name.as_bytes())[..14].to_owned();
    let letter = |digit: char| "бвгджзклмнпрстфх".chars().nth(digit.to_digit(16).unwrap() as usize);
    match DELETED_OTHERS.contains(&name) {
        true => format!("mark{digits}mark"),
        false => digits.chars().filter_map(letter).collect(),
    }
}

/// Returns the names of the marks in the files below `path`.
fn marks_in(path: &Path) -> BTreeSet<&'static str> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().flat_map(|entry| marks_in(&entry.path())).collect();
    }
    // A running node may have deleted the file.
    let mut bytes = fs::read(path).unwrap_or_default();
    if path.extension().is_some_and(|extension| extension == "term") {
        // The index's dictionary stores a word backwards, with this byte between its bytes.
        bytes.retain(|byte| *byte != 0xc0);
        bytes.reverse();
    }
    let names = deleted().into_iter().chain(["kept", "unsent file"]);
    // Look for the middle of a mark, because keys and dictionaries share the ends of words with their neighbours.
    let middle = |name: &str| mark(name).chars().skip(4).take(7).collect::<String>();
    let is_found = |name: &&str| memmem::find(&bytes, middle(name).as_bytes()).is_some();
    names.filter(is_found).collect()
}

fn check_erased(data: &Path) -> Result<(), String> {
    for entry in fs::read_dir(data).unwrap() {
        let path = entry.unwrap().path();
        let found = marks_in(&path);
        let lacks_kept = (path.ends_with("state") || path.ends_with("search")) && !found.contains("kept");
        if lacks_kept || !found.is_disjoint(&deleted()) {
            return Err(format!("{} has {found:?}", path.display()));
        }
    }
    Ok(())
}

async fn wait_for_marks(cluster: &Cluster, folder: &str, names: &[&str]) {
    for node in cluster.ids() {
        let has_all = async || match marks_in(&cluster.node(node).data().join(folder)) {
            found if names.iter().all(|name| found.contains(name)) => Ok(()),
            found => Err(format!("{folder} of node {node} has only {found:?}")),
        };
        eventually("the marks are on disk", WAIT_LIMIT, has_all).await.unwrap();
    }
}

async fn wait_until_found(cluster: &Cluster, node: u64, name: &str) {
    let is_found = async || {
        let search = Call::get(format!("/v1/search?q={}", encoded(&mark(name)))).as_user("ada");
        let found = cluster.expect(node, search, 200).await?.json()?;
        anyhow::ensure!(found.to_string().contains(&mark(name)), "{found}");
        Ok(())
    };
    eventually("the search finds it", WAIT_LIMIT, is_found).await.unwrap();
}

/// Takes a backup, and returns the names of the marks in it.
async fn backup(cluster: &Cluster, name: &str) -> BTreeSet<&'static str> {
    let destination = cluster.folder().join(name);
    quorate(cluster, &["backup", "create", path_str(&destination)], 0).await;
    marks_in(&destination)
}

/// Writes all marks, and waits until the nodes have them on disk. Returns the id of a file that no message has.
async fn write_marks(cluster: &Cluster) -> String {
    let ask = async |call: Call, status| cluster.expect(1, call, status).await.unwrap();
    let upload = async |name: &str, file_name: &str| {
        let call = uploads::upload(mark(name).as_bytes()).at(format!("/v1/files?name={file_name}"));
        ask(call.as_user("ada"), 201).await.json().unwrap()["id"].clone()
    };
    let send = async |room: &str, name: &str, files: &[Value]| {
        let body = json!({"text": mark(name), "files": files});
        ask(Call::post(messages(room), &body).as_user("ada"), 201).await
    };
    cluster.create_user(1, "ada").await.unwrap();
    let bob = json!({"user": "bob", "email": format!("{}@example.org", mark("address"))});
    ask(Call::post("/v1/users", &bob), 201).await;
    let data = Call::put(
        format!("/v1/me/data/{}", mark("key of private data")),
        &json!({"value": 1}),
    );
    ask(data.as_user("bob"), 204).await;
    for room in ["hall", "den", "short"] {
        let body = json!({"room": room, "kind": "group", "members": ["ada"]});
        ask(Call::post("/v1/rooms", &body), 201).await;
    }
    send(
        "hall",
        "before an edit",
        &[upload("redacted file", &mark("file name")).await],
    )
    .await;
    send(
        "den",
        "in a deleted room",
        &[upload("file in a deleted room", "b").await],
    )
    .await;
    send("short", "beyond retention", &[]).await;
    send("short", "kept", &[]).await;
    for room in ["hall", "short"] {
        let path = format!(
            "{}/1/reactions/{}",
            messages(room),
            mark(&format!("reaction in {room}"))
        );
        ask(Call::new(Method::PUT, path).as_user("ada"), 204).await;
    }
    for node in cluster.ids() {
        wait_until_found(cluster, node, "kept").await;
    }
    let edit = Call::new(Method::PATCH, "/v1/rooms/hall/messages/1").json(&json!({"text": mark("redacted")}));
    ask(edit.as_user("ada"), 200).await;
    for node in cluster.ids() {
        wait_until_found(cluster, node, "redacted").await;
    }
    let unsent = upload("unsent file", "c").await;
    wait_for_marks(cluster, "log", &[&DELETED_TEXTS[..], &DELETED_OTHERS].concat()).await;
    wait_for_marks(cluster, "search", &DELETED_TEXTS[1..]).await;
    wait_for_marks(cluster, "files", &[&DELETED_FILES[..], &["unsent file"]].concat()).await;
    unsent.as_str().unwrap().to_owned()
}

async fn delete_marks(cluster: &Cluster, node: u64) {
    for path in ["/v1/rooms/hall/messages/1", "/v1/rooms/den", "/v1/users/bob"] {
        cluster
            .expect(node, Call::new(Method::DELETE, path), 204)
            .await
            .unwrap();
    }
    let retention = Call::new(Method::PATCH, "/v1/rooms/short").json(&json!({"retention": {"messages": 1}}));
    cluster.expect(node, retention, 200).await.unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn deleted_data_is_gone_after_erase_within() {
        const WITHIN: Duration = Duration::from_secs(60);
        let cluster = start(&["--erase-within", &format!("{}s", WITHIN.as_secs())]).await;
        write_marks(&cluster).await;
        delete_marks(&cluster, 1).await;
        let is_gone = async || {
            cluster
                .ids()
                .into_iter()
                .try_for_each(|node| check_erased(cluster.node(node).data()))
        };
        eventually("no node has deleted data", WITHIN, is_gone).await.unwrap();
    }
}
