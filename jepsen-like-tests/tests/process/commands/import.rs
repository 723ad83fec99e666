//! Imports several IRC logs concurrently while the leader dies. Every line must be stored once and in order, and every
//! node must return the same bytes. Also tests repeated imports of a growing log.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use jiff::ToSpan;
use quorate_torture::chat::messages;
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::irc::{self, Line};
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};

use crate::WAIT_LIMIT;
use crate::sample_logs::logs;

/// The time limit for all imports together, including a failover.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(120);

struct Log {
    path: PathBuf,
    room: String,
    lines: Vec<Line>,
}

/// Edits and redactions between two imports must not cause a line to be sent again or refused. A different log with the
/// same file name is refused, because its lines would be mistaken for already imported ones.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_that_grows_is_imported_again_and_another_of_its_name_is_refused() {
    let cluster = Cluster::options().start().await.unwrap();
    let log = cluster.folder().join("2024-02-29.log");
    let import = async |path: &Path| {
        let command = cluster.cli(&["import", "irc", path.to_str().unwrap(), "--room", "quay"]);
        cli::run(command, IMPORT_TIMEOUT).await.unwrap()
    };
    let today = "[07:15:02] <@kim> high tide\n[07:15:10] * kim rows\n[07:16:00] <lee> which quay?\n";
    std::fs::write(&log, today).unwrap();
    assert_eq!(import(&log).await.code, Some(0));
    let edited = Call::new(Method::PATCH, format!("{}/1", messages("quay"))).json(&json!({"text": "low tide"}));
    cluster.expect(1, edited, 200).await.unwrap();
    let redacted = Call::new(Method::DELETE, format!("{}/3", messages("quay")));
    cluster.expect(1, redacted, 204).await.unwrap();

    std::fs::write(&log, format!("{today}[18:00:00] <kim> good night\n")).unwrap();
    let again = import(&log).await;
    assert_eq!(again.code, Some(0), "{again:?}");
    let page = Call::get(format!("{}?limit=10", messages("quay")));
    let page = cluster.expect(1, page, 200).await.unwrap().json().unwrap();
    let said = page["messages"].as_array().unwrap().iter();
    let said: Vec<_> = said.map(|message| (&message["sender"], &message["text"])).collect();
    let (kim, lee) = (&json!("kim"), &json!("lee"));
    assert_eq!(
        said,
        [
            (kim, &json!("low tide")),
            (kim, &json!("rows")),
            (lee, &Value::Null),
            (kim, &json!("good night"))
        ]
    );

    let other = cluster.folder().join("other");
    std::fs::create_dir(&other).unwrap();
    let other = other.join("2024-02-29.log");
    std::fs::write(&other, "[07:15:02] <zoe> hello\n[07:15:10] <zoe> anybody here?\n").unwrap();
    let refused = import(&other).await;
    assert_eq!(refused.code, Some(2), "{refused:?}");
    assert!(refused.stderr.contains("line 2 differs from message 2"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_of_lines_bring_back_nothing_that_was_deleted() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    let ask = async |call: Call, status| cluster.expect(1, call, status).await.unwrap();
    let path = cluster.folder().join("2020-01-01.log");
    let import = async |format: &str, lines: &str, flags: &[&str]| {
        std::fs::write(&path, lines).unwrap();
        let args = [&["import", format, path.to_str().unwrap(), "--room"], flags].concat();
        cli::run(cluster.cli(&args), IMPORT_TIMEOUT)
            .await
            .unwrap()
            .code
            .unwrap()
    };
    let texts = async |room: &str| {
        let page = ask(Call::get(messages(room)), 200).await.json().unwrap();
        let all = page["messages"].as_array().unwrap().iter();
        Vec::from_iter(all.map(|message| message["text"].as_str().unwrap_or_default().to_owned()))
    };
    let line = |sender: &str, year: u32, text: &str| {
        let sent_at = format!("{year}-01-01T00:00:00Z");
        format!("{}\n", json!({"sender": sender, "sent_at": sent_at, "text": text}))
    };
    let first = line("ada", 2020, "secret") + &line("bob", 2020, "redacted");
    assert_eq!(import("jsonl", &first, &["tea"]).await, 0);
    ask(Call::post(messages("tea"), &json!({"text": "later"})), 201).await;
    ask(Call::delete("/v1/rooms/tea/messages/2"), 204).await;
    ask(Call::delete("/v1/users/bob"), 204).await;
    ask(Call::delete("/v1/users/ada?erase=true"), 202).await;
    eventually("the erasure ends", WAIT_LIMIT, async || {
        let found = ask(Call::get("/v1/erasures?user=ada"), 200).await.json().unwrap();
        found["erasures"][0]["done_at"]
            .as_str()
            .map(drop)
            .ok_or("it is running")
    })
    .await
    .unwrap();

    let grown = first + &line("bob", 2021, "deleted") + &line("kim", 2021, "new");
    assert_eq!(import("jsonl", &grown, &["tea"]).await, 0);
    assert_eq!(texts("tea").await, ["", "", "later", "", "new"]);
    let log = "[07:15] <ada> secret\n[07:16] <kim> hello\n";
    assert_eq!(import("irc", log, &["quay"]).await, 0);
    ask(Call::delete("/v1/rooms/quay"), 204).await;
    assert_eq!(import("irc", log, &["quay"]).await, 1);
    assert_eq!(import("irc", log, &["quay", "--recreate"]).await, 0);
    assert_eq!(texts("quay").await, ["hello"]);
    for user in ["/v1/users/ada", "/v1/users/bob"] {
        ask(Call::get(user), 404).await;
    }

    // A new person takes the name, and gets only what was written after the erasure.
    cluster.create_user(1, "ada").await.unwrap();
    let both = line("ada", 2020, "secret") + &line("ada", 2200, "mine");
    assert_eq!(import("jsonl", &both, &["hall"]).await, 0);
    assert_eq!(texts("hall").await, ["", "mine"]);
    assert_eq!(import("jsonl", &both, &["yard", "--namesake", "ada"]).await, 0);
    assert_eq!(texts("yard").await, ["secret", "mine"]);
}

fn import(cluster: &Cluster, log: &Log) -> tokio::process::Command {
    cluster.cli(&import_args(log))
}

fn import_args(log: &Log) -> [&str; 5] {
    ["import", "irc", log.path.to_str().unwrap(), "--room", &log.room]
}

/// Returns the total number of messages in all rooms, by a local read on this node.
async fn lines_in(cluster: &Cluster, node: u64) -> u64 {
    let answer = cluster
        .expect(node, Call::get("/v1/rooms?level=local&limit=500"), 200)
        .await
        .unwrap();
    let rooms = answer.json().unwrap();
    rooms["rooms"]
        .as_array()
        .unwrap()
        .iter()
        .map(|room| room["last_seq"].as_u64().unwrap())
        .sum()
}

async fn assert_room_is_the_log(cluster: &Cluster, log: &Log) {
    let room = cluster
        .expect(1, Call::get(format!("/v1/rooms/{}", log.room)), 200)
        .await
        .unwrap();
    let position = room.position().unwrap();
    assert_eq!(
        room.json().unwrap()["last_seq"].as_u64(),
        Some(log.lines.len() as u64),
        "{}",
        log.path.display()
    );
    let minutes = irc::minutes(&log.lines);
    let mut seen = 0;
    while seen < log.lines.len() {
        let path = format!("{}?level=local&after={seen}&limit=500", messages(&log.room));
        let call = || Call::get(&path).min_position(&position);
        let pages = try_join_all(cluster.ids().into_iter().map(|id| cluster.expect(id, call(), 200)))
            .await
            .unwrap();
        assert!(
            pages.iter().all(|page| page.body == pages[0].body),
            "{path} differs between nodes"
        );
        let page = pages[0].json().unwrap();
        let page = page["messages"].as_array().unwrap();
        assert!(!page.is_empty(), "{path} is empty");
        for message in page {
            let line = &log.lines[seen];
            seen += 1;
            let location = format!("{}, line {}", log.path.display(), seen - 1);
            assert_eq!(message["seq"].as_u64(), Some(seen as u64), "{location}");
            assert_eq!(message["kind"], line.kind, "{location}");
            assert_eq!(message["sender"], line.sender, "{location}");
            assert_eq!(message["text"], line.text, "{location}");
            if let Some(minutes) = minutes[seen - 1] {
                assert_time(message, log, minutes, &location);
            }
        }
    }
    assert_eq!(seen, log.lines.len());
}

/// Checks that the message was sent `minutes` after the start of the day in the log's file name.
#[track_caller]
fn assert_time(message: &Value, log: &Log, minutes: u32, location: &str) {
    let name = log.path.file_name().unwrap().to_str().unwrap();
    let day: jiff::civil::Date = name[..10].parse().unwrap();
    let minute = day.at(0, 0, 0, 0) + i64::from(minutes).minutes();
    let expected = minute.strftime("%Y-%m-%dT%H:%M:").to_string();
    let sent_at = message["sent_at"].as_str().unwrap();
    assert!(
        sent_at.starts_with(&expected) && sent_at.ends_with('Z'),
        "{location}: {sent_at} is not {expected}"
    );
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn logs_imported_while_the_leader_dies_are_whole_on_every_node() {
        let cluster = Cluster::options().start().await.unwrap();
        let logs: Vec<Log> = logs(cluster.folder())
            .into_iter()
            .take(if quorate_torture::is_long_run() { usize::MAX } else { 4 })
            .enumerate()
            .map(|(number, path)| {
                let lines = irc::parse(&std::fs::read(&path).unwrap());
                Log {
                    path,
                    room: format!("log-{number}"),
                    lines,
                }
            })
            .collect();
        let total: u64 = logs.iter().map(|log| log.lines.len() as u64).sum();

        let leader = cluster.leader().await.unwrap();
        let witness = cluster.others(leader)[0];
        let Some(mut hold) = cluster.arm_or_skip(leader, "write-applied").await.unwrap() else {
            return;
        };
        // The first write goes to the first endpoint.
        let endpoints = format!("{},{}", cluster.node(leader).url(), cluster.endpoints());
        let start = |log| {
            cluster
                .bare_cli(&import_args(log))
                .args(["--endpoints", &endpoints])
                .spawn()
                .unwrap()
        };
        let imports: Vec<_> = logs.iter().map(start).collect();
        while lines_in(&cluster, leader).await == 0 {
            hold.advance().await.unwrap();
        }
        cluster.kill(leader).await.unwrap();
        hold.release();
        let arrived = lines_in(&cluster, witness).await;
        assert!(
            arrived < total,
            "the import was over before the leader died: {arrived} of {total}"
        );
        println!("node {leader} was killed with {arrived} of {total} lines on node {witness}");
        cluster.leader_after(leader).await.unwrap();
        cluster.restart(leader).unwrap();

        let outputs = join_all(imports.into_iter().map(|import| cli::finish(import, IMPORT_TIMEOUT))).await;
        for (log, output) in logs.iter().zip(outputs) {
            let output = output.unwrap();
            assert_eq!(output.code, Some(0), "{}: {output:?}", log.path.display());
        }
        cluster.wait_all_ready().await.unwrap();
        for log in &logs {
            assert_room_is_the_log(&cluster, log).await;
        }

        // A repeated import adds nothing.
        let again = cli::run(import(&cluster, &logs[0]), IMPORT_TIMEOUT).await.unwrap();
        assert_eq!(again.code, Some(0), "{again:?}");
        assert_eq!(lines_in(&cluster, witness).await, total);
    }
}
