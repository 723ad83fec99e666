//! `import jsonl` reads the output of `export` back as the same messages with the same seqs. This works in another
//! room, in another cluster, and when the leader dies during the import.

use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_torture::chat::messages;
use quorate_torture::cli::{self, Output};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use serde_json::{Value, json};

use crate::sample_logs::logs;

/// The time limit for one export or import, including a failover.
const RUN_TIMEOUT: Duration = Duration::from_secs(120);

async fn quorate(cluster: &Cluster, args: &[&str]) -> Output {
    let output = cli::run(cluster.cli(args), RUN_TIMEOUT).await.unwrap();
    assert_eq!(output.code, Some(0), "{args:?}: {output:?}");
    output
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Returns the messages of an export, without the fields that the store assigns anew on import.
fn content(path: &Path) -> Vec<Value> {
    let lines = std::fs::read_to_string(path).unwrap();
    let mut messages: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    for message in &mut messages {
        let message = message.as_object_mut().unwrap();
        message.remove("room").unwrap();
        message.remove("rev").unwrap();
        // In another cluster, the user of the same name has a different id.
        message.remove("sender_id").unwrap();
        // Imported messages do not count as unread.
        message.remove("count");
    }
    messages
}

async fn export(cluster: &Cluster, room: &str) -> PathBuf {
    let path = cluster.folder().join(format!("{room}.jsonl"));
    quorate(cluster, &["export", room, "--file", text(&path)]).await;
    path
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_is_read_back_to_the_same_messages() {
    let cluster = Cluster::options().start().await.unwrap();
    let log = logs(cluster.folder()).swap_remove(0);
    quorate(&cluster, &["import", "irc", text(&log), "--room", "original"]).await;
    // Add messages with features that IRC logs lack.
    for body in [
        json!({"text": "", "kind": "notice"}),
        json!({"text": "a\u{0}b\n", "client_id": "mine", "reply_to": 3, "attributes": {"a": [1.5, {"b": null}]}}),
    ] {
        let call = Call::post(messages("original"), &body);
        cluster.expect(1, call, 201).await.unwrap();
    }

    let first = export(&cluster, "original").await;
    let given = content(&first);
    assert!(given.len() > 1000 && given.iter().any(|message| message["reply_to"] == 3));
    let printed = quorate(&cluster, &["export", "original", "--after", "7", "--limit", "3"]).await;
    let whole = std::fs::read_to_string(&first).unwrap();
    let part: Vec<&str> = whole.lines().skip(7).take(3).collect();
    assert_eq!(printed.stdout.lines().collect::<Vec<_>>(), part);

    // Kill the leader during the import.
    let leader = cluster.leader().await.unwrap();
    let args = ["import", "jsonl", text(&first), "--room", "copy", "--batch-lines", "20"];
    let witness = cluster.others(leader)[0];
    let Some(mut hold) = cluster.arm_or_skip(leader, "write-applied").await.unwrap() else {
        return;
    };
    // The first write goes to the first endpoint.
    let endpoints = format!("{},{}", cluster.node(leader).url(), cluster.endpoints());
    let import = cluster
        .bare_cli(&args)
        .args(["--endpoints", &endpoints])
        .spawn()
        .unwrap();
    let last_seq = async || {
        let room = cluster.send(leader, Call::get("/v1/rooms/copy")).await.unwrap();
        room.json().unwrap()["last_seq"].as_u64().unwrap_or(0)
    };
    while last_seq().await == 0 {
        hold.advance().await.unwrap();
    }
    assert!(last_seq().await < given.len() as u64, "the import is over");
    cluster.kill(leader).await.unwrap();
    hold.release();
    let output = cli::finish(import, RUN_TIMEOUT).await.unwrap();
    assert_eq!(output.code, Some(0), "{output:?}");
    cluster.restart(leader).unwrap();
    assert_same(&given, &content(&export(&cluster, "copy").await));

    // Repeating the import changes nothing, and importing the whole file completes a half-imported room.
    quorate(&cluster, &["import", "jsonl", text(&first), "--room", "copy"]).await;
    assert_same(&given, &content(&export(&cluster, "copy").await));
    let half = cluster.folder().join("half").join("original.jsonl");
    std::fs::create_dir(half.parent().unwrap()).unwrap();
    let lines: Vec<&str> = whole.lines().take(given.len() / 2).collect();
    std::fs::write(&half, lines.join("\n")).unwrap();
    for path in [&half, &first] {
        quorate(&cluster, &["import", "jsonl", text(path), "--room", "resumed"]).await;
    }
    assert_same(&given, &content(&export(&cluster, "resumed").await));

    // If one line is invalid, nothing is imported, not even the lines before it.
    let bad = cluster.folder().join("bad.jsonl");
    std::fs::write(&bad, format!("{}\n{{\"seq\": 2}}\n", whole.lines().next().unwrap())).unwrap();
    let refused = cli::run(
        cluster.cli(&["import", "jsonl", text(&bad), "--room", "bad"]),
        RUN_TIMEOUT,
    );
    let refused = refused.await.unwrap();
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.stderr.contains("bad.jsonl: line 2"), "{refused:?}");
    cluster.expect(witness, Call::get("/v1/rooms/bad"), 404).await.unwrap();

    let fresh = Cluster::options().nodes(1).start().await.unwrap();
    quorate(&fresh, &["import", "jsonl", text(&first), "--room", "moved"]).await;
    assert_same(&given, &content(&export(&fresh, "moved").await));
}

#[track_caller]
fn assert_same(given: &[Value], copy: &[Value]) {
    for (given, copy) in given.iter().zip(copy) {
        assert_eq!(given, copy);
    }
    assert_eq!(given.len(), copy.len());
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn everything_about_one_user_is_exported_and_read_back() {
        let cluster = Cluster::options().nodes(1).start().await.unwrap();
        for user in ["ada", "ben"] {
            let call = Call::post(
                "/v1/users",
                &json!({ "user": user, "email": format!("{user}@example.org") }),
            );
            cluster.expect(1, call, 201).await.unwrap();
        }
        for room in ["tea", "left", "a:b", "quiet"] {
            let call = Call::post(
                "/v1/rooms",
                &json!({ "room": room, "kind": "group", "members": ["ada", "ben"] }),
            );
            cluster.expect(1, call, 201).await.unwrap();
        }
        for (number, room) in (0..900).zip(["tea", "tea", "left", "a:b"].into_iter().cycle()) {
            let user = if number % 3 == 0 { "ben" } else { "ada" };
            let post = json!({ "text": format!("{number}"), "mentions": ["ben"], "attributes": { "n": number } });
            let call = Call::post(messages(room), &post).as_user(user);
            cluster.expect(1, call, 201).await.unwrap();
        }
        let keeps = Call::put("/v1/me/data/theme", &json!({ "value": "dark" })).as_user("ada");
        cluster.expect(1, keeps, 204).await.unwrap();
        let leaves = Call::new(reqwest::Method::DELETE, "/v1/rooms/left/members/ada").as_user("ada");
        cluster.expect(1, leaves, 204).await.unwrap();

        let export = async |dir: &str| {
            let dir = cluster.folder().join(dir);
            quorate(&cluster, &["user", "export", "ada", "--dir", text(&dir)]).await;
            dir
        };
        let first = export("first").await;
        let person: Value = serde_json::from_slice(&std::fs::read(first.join("user.json")).unwrap()).unwrap();
        assert_eq!(person["user"]["email"], "ada@example.org");
        assert_eq!(person["data"], json!({ "theme": "dark" }));
        assert_eq!(person["rooms"].as_array().unwrap().len(), 3);
        assert_eq!(person["sessions"], json!([]));
        let files = std::fs::read_dir(first.join("messages")).unwrap();
        let mut files: Vec<PathBuf> = files.map(|file| file.unwrap().path()).collect();
        files.sort();
        let names: Vec<_> = files.iter().map(|file| file.file_name().unwrap()).collect();
        assert_eq!(names, ["a:b.jsonl", "left.jsonl", "tea.jsonl"]);

        // Ignore the seqs, because the copy holds only this user's messages and numbers them anew.
        let said = |path: &Path| {
            let mut messages = content(path);
            messages.iter_mut().for_each(|message| drop(message["seq"].take()));
            messages
        };
        let given: Vec<Vec<Value>> = files.iter().map(|file| said(file)).collect();
        assert_eq!(given.iter().map(Vec::len).sum::<usize>(), 600);
        for (number, (file, given)) in files.iter().zip(&given).enumerate() {
            let room = format!("copy-{number}");
            quorate(&cluster, &["import", "jsonl", text(file), "--room", &room]).await;
            let copy = export("second").await.join("messages").join(format!("{room}.jsonl"));
            assert_same(given, &said(&copy));
        }
    }
}
