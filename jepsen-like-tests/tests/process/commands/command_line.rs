//! The command line as scripts use it: exit codes, and a `tail` that continues through a failover.

mod check;
mod secrets;

use std::process::Stdio;
use std::time::Duration;

use quorate_torture::chat::{messages, page_of};
use quorate_torture::cli::{Output, finish, run};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::net::TcpListener;

use crate::WAIT_LIMIT;

/// Longer than the 30 s for which a command retries by default.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(40);

async fn quorate(cluster: &Cluster, args: &[&str]) -> Output {
    run(cluster.cli(args), COMMAND_TIMEOUT).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exit_codes_say_done_refused_usage_or_unknown() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();

    let sent = quorate(&cluster, &["send", "hall", "hello", "--output", "json"]).await;
    assert_eq!(sent.code, Some(0), "{sent:?}");
    let answer: Value = serde_json::from_str(&sent.stdout).unwrap();
    assert_eq!(
        (answer["seq"].as_u64(), answer["sender"].as_str()),
        (Some(1), Some("root"))
    );
    let history = quorate(&cluster, &["history", "hall"]).await;
    assert_eq!(history.code, Some(0), "{history:?}");
    assert!(history.stdout.contains("hello"), "{history:?}");
    let status = quorate(&cluster, &["status", "--output", "json"]).await;
    assert_eq!(status.code, Some(0), "{status:?}");
    assert!(serde_json::from_str::<Value>(&status.stdout).is_ok(), "{status:?}");

    for refused in [
        vec!["send", "nowhere", "hello"],
        vec!["history", "nowhere"],
        vec!["send", "hall", "x", "--as", "nobody"],
    ] {
        let output = quorate(&cluster, &refused).await;
        assert_eq!(output.code, Some(1), "{refused:?}: {output:?}");
        assert!(
            !output.stderr.is_empty(),
            "{refused:?}: a refusal must print its reason"
        );
    }
    for usage in [
        vec!["send", "hall"],
        vec!["nonsense"],
        vec!["status", "--colour-of-the-sky"],
        vec![],
    ] {
        let output = quorate(&cluster, &usage).await;
        assert_eq!(output.code, Some(2), "{usage:?}: {output:?}");
    }
    // Global options may come before the subcommand.
    let early = run(
        cluster.bare_cli(&["--endpoints", &cluster.endpoints(), "status"]),
        COMMAND_TIMEOUT,
    )
    .await
    .unwrap();
    assert_eq!(early.code, Some(0), "{early:?}");
    let page = cluster.expect(1, Call::get(messages("hall")), 200).await.unwrap();
    assert_eq!(page_of(&page).unwrap().1, 1, "only one of these commands sent anything");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_edited_shown_and_redacted() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    cluster.create_user(1, "ann").await.unwrap();
    let done = async |args: &[&str]| {
        let output = quorate(&cluster, args).await;
        assert_eq!(output.code, Some(0), "{args:?}: {output:?}");
        output.stdout
    };
    done(&["send", "hall", "helo", "--as", "ann"]).await;
    let mut command = cluster.cli(&["tail", "hall"]);
    let mut tail = command.stderr(Stdio::inherit()).spawn().unwrap();
    let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines();
    let mut shown = async || {
        let line = tokio::time::timeout(WAIT_LIMIT, lines.next_line()).await;
        line.expect("tail prints a line").unwrap().expect("tail keeps running")
    };
    assert!(shown().await.ends_with("<ann> helo"));

    let edited = done(&["edit", "hall", "1", "hello", "--as", "ann"]).await;
    assert!(edited.ends_with("<ann> hello (edited)\n"), "{edited}");
    assert!(shown().await.ends_with("** edited: hello"));
    let history = done(&["history", "hall"]).await;
    assert_eq!(history, edited);
    let revisions = done(&["revisions", "hall", "1", "--output", "json"]).await;
    let revisions: Value = serde_json::from_str(&revisions).unwrap();
    assert_eq!(revisions["revisions"][0]["text"], "helo");
    assert!(done(&["revisions", "hall", "1"]).await.contains("helo"));

    let redacted = done(&["redact", "hall", "1", "--as", "ann"]).await;
    assert_eq!(redacted, "message 1 of hall redacted\n");
    assert!(shown().await.ends_with("** redacted"));
    assert!(done(&["history", "hall"]).await.ends_with("<ann> (redacted)\n"));

    done(&["send", "hall", "as root"]).await;
    for (refused, code) in [
        (vec!["edit", "hall", "2", "x", "--as", "ann"], 1),
        (vec!["redact", "hall", "2", "--as", "ann"], 1),
        (vec!["redact", "hall", "1"], 1),
        (vec!["edit", "hall", "1", "x"], 1),
        (vec!["revisions", "hall", "9"], 1),
        (vec!["edit", "hall", "one", "x"], 2),
        (vec!["edit", "hall", "1"], 2),
    ] {
        let output = quorate(&cluster, &refused).await;
        assert_eq!(output.code, Some(code), "{refused:?}: {output:?}");
    }
}

/// A fake node accepts the request and closes the connection without responding.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_send_whose_outcome_is_unknown_exits_with_3() {
    let cluster = Cluster::options().start().await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let dying = tokio::spawn(async move {
        loop {
            let Ok((mut stream, _)) = listener.accept().await else {
                return;
            };
            let mut request = vec![0; 64 << 10];
            // Close the connection as soon as part of the request has arrived.
            let _ = stream.read(&mut request).await;
        }
    });
    let endpoint = format!("http://{address}");
    let command = cluster.bare_cli(&["send", "hall", "hello", "--endpoints", &endpoint, "--timeout", "2"]);
    let output = run(command, COMMAND_TIMEOUT).await;
    dying.abort();
    let output = output.unwrap();
    assert_eq!(output.code, Some(3), "{output:?}");
    assert!(!output.stderr.is_empty(), "the unknown outcome must be reported");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tail_follows_across_a_dead_leader_and_shows_each_message_once() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let mut command = cluster.cli(&["tail", "hall", "--output", "json"]);
    let mut tail = command.stderr(Stdio::inherit()).spawn().unwrap();
    let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines();

    // `tail` may miss messages until it has connected. After the first message that it prints, it must print all.
    let mut sent = 0_u64;
    let mut send = async |node: u64| {
        let call =
            |client_id: &str| Call::post(messages("hall"), &json!({ "text": client_id, "client_id": client_id }));
        sent += 1;
        let text = format!("m{sent}");
        eventually("the message is committed", WAIT_LIMIT, async || {
            match cluster.send(node, call(&text)).await {
                Ok(answer) if answer.status == 201 => Ok(()),
                Ok(answer) => Err(answer.to_string()),
                Err(error) => Err(error.to_string()),
            }
        })
        .await
        .unwrap();
        sent
    };
    let first = loop {
        send(1).await;
        if let Ok(line) = tokio::time::timeout(Duration::from_millis(100), lines.next_line()).await {
            break seq_of(&line.unwrap().expect("tail keeps running"));
        }
    };
    let leader = cluster.leader().await.unwrap();
    let alive = cluster.others(leader);
    let mut last = 0;
    for turn in 0..30 {
        if turn == 10 {
            cluster.kill(leader).await.unwrap();
        }
        if turn == 20 {
            cluster.restart(leader).unwrap();
        }
        last = send(alive[turn % 2]).await;
    }
    for expected in first + 1..=last {
        let line = tokio::time::timeout(WAIT_LIMIT, lines.next_line()).await;
        let line = line
            .unwrap_or_else(|_| panic!("seq {expected} of {last} was not printed"))
            .unwrap();
        assert_eq!(seq_of(&line.expect("tail keeps running")), expected);
    }
    assert!(tail.try_wait().unwrap().is_none(), "tail must run until it is stopped");
}

/// Standard output is closed, as after `| head -1`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_lines_are_sent_though_nobody_reads_the_output() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let input = cluster.folder().join("lines.txt");
    std::fs::write(&input, "one\ntwo\nthree\n").unwrap();
    let (input, (_, output)) = (std::fs::File::open(input).unwrap(), std::io::pipe().unwrap());
    let send = cluster.cli(&["send", "hall", "-"]).stdin(input).stdout(output).spawn();
    assert_eq!(finish(send.unwrap(), COMMAND_TIMEOUT).await.unwrap().code, Some(0));
    let room = cluster.expect(1, Call::get("/v1/rooms/hall"), 200).await.unwrap();
    assert_eq!(room.json().unwrap()["last_seq"], 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_from_windows_gives_clean_messages() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let input = cluster.folder().join("lines.txt");
    std::fs::write(&input, "\u{feff}one\r\n").unwrap();
    let input = std::fs::File::open(input).unwrap();
    let send = cluster.cli(&["send", "hall", "-"]).stdin(input).spawn();
    assert_eq!(finish(send.unwrap(), COMMAND_TIMEOUT).await.unwrap().code, Some(0));
    let message = cluster.expect(1, Call::get("/v1/rooms/hall/messages/1"), 200).await;
    assert_eq!(message.unwrap().json().unwrap()["text"], "one");
}

fn seq_of(line: &str) -> u64 {
    let message: Value = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
    message["seq"]
        .as_u64()
        .unwrap_or_else(|| panic!("a message without seq: {line}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_and_tail_count_only_the_messages_that_a_member_may_read() {
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    let done = async |line: &str| {
        let output = quorate(&cluster, &line.split(' ').collect::<Vec<_>>()).await;
        assert_eq!(output.code, Some(0), "{line}: {output:?}");
        output.stdout
    };
    let story = "user create ann;room create den --kind group;room update den --hide-history true;\
                 room add den ann;send den one;send den two;room remove den ann;send den hidden;\
                 room add den ann;send den three";
    for line in story.split(';') {
        done(line).await;
    }
    for start in ["", " --after 1"] {
        let history = done(&format!("history den --limit 2 --as ann{start}")).await;
        let texts: Vec<_> = history.lines().filter_map(|line| line.rsplit(' ').next()).collect();
        assert_eq!(texts, ["two", "three"]);
    }
    let mut tail = cluster
        .cli(&["tail", "den", "--last", "2", "--as", "ann"])
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines();
    let first = tokio::time::timeout(WAIT_LIMIT, lines.next_line()).await.unwrap();
    assert!(first.unwrap().unwrap().ends_with("two"));
    tail.kill().await.unwrap();
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn status_finds_the_leader_although_the_first_node_is_cut_off() {
        let cluster = Cluster::options().breakable_links().start().await.unwrap();
        cluster.leader().await.unwrap();
        cluster.network().isolate(1);
        let leader = cluster.leader_among(&cluster.others(1)).await.unwrap();
        let knows_no_leader = async || {
            let view = cluster.expect(1, Call::get("/v1/cluster"), 200).await?.json()?;
            anyhow::ensure!(view["leader"].is_null(), "{view}");
            Ok(())
        };
        eventually("node 1 knows no leader", WAIT_LIMIT, knows_no_leader)
            .await
            .unwrap();
        let status = quorate(&cluster, &["status"]).await;
        assert_eq!(status.code, Some(0), "{status:?}");
        assert!(status.stdout.contains(&format!("node {leader} leads")), "{status:?}");
    }
}
