//! Tests the bus commands as a shell script would use them, against a single node.

use std::process::Stdio;

use anyhow::ensure;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_torture::cli::finish;
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::wait::eventually;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::Child;

use crate::WAIT_LIMIT;

struct Store(Cluster);

impl Store {
    async fn start() -> Self {
        let options = Cluster::options().nodes(1).serve_args(&["--search", "off"]);
        Self(options.start().await.unwrap())
    }

    /// Starts `quorate` with the words of `line` as arguments, followed by `last` as one argument unless it is empty.
    fn spawn(&self, line: &str, last: &str) -> Child {
        let mut command = self.0.bare_cli(&line.split(' ').collect::<Vec<_>>());
        command.args((!last.is_empty()).then_some(last));
        command.env("QUORATE_ENDPOINTS", self.0.endpoints());
        command.current_dir(self.0.folder());
        command.stdin(Stdio::piped()).stderr(Stdio::inherit()).spawn().unwrap()
    }

    /// Runs a command with `input` on stdin, and returns its exit code and stdout.
    async fn run(&self, line: &str, input: &str) -> (Option<i32>, String) {
        let mut child = self.spawn(line, "");
        child.stdin.take().unwrap().write_all(input.as_bytes()).await.unwrap();
        let output = finish(child, WAIT_LIMIT).await.unwrap();
        (output.code, output.stdout)
    }

    async fn code(&self, line: &str) -> Option<i32> {
        self.run(line, "").await.0
    }

    async fn run_ok(&self, line: &str) -> String {
        let (code, printed) = self.run(line, "").await;
        assert_eq!(code, Some(0), "{line}");
        printed.trim_end().to_owned()
    }

    async fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run_ok(&format!("{line} --output json")).await).unwrap()
    }

    fn file(&self, name: &str) -> String {
        std::fs::read_to_string(self.0.folder().join(name)).unwrap_or_default()
    }

    async fn wait_file(&self, name: &str, is: impl Fn(&str) -> bool) -> String {
        let read = async || {
            let text = self.file(name);
            if is(&text) { Ok(text) } else { Err(text) }
        };
        eventually(name, WAIT_LIMIT, read).await.unwrap()
    }
}

async fn exit_code(mut child: Child) -> Option<i32> {
    let ended = tokio::time::timeout(WAIT_LIMIT, child.wait()).await;
    ended.expect("the command exits").unwrap().code()
}

async fn terminate(child: Child) -> Option<i32> {
    kill(Pid::from_raw(child.id().unwrap().cast_signed()), Signal::SIGTERM).unwrap();
    exit_code(child).await
}

#[tokio::test]
async fn a_sale_is_written_once_and_a_group_reads_each_change_once() {
    let store = Store::start().await;
    store.run_ok("room create tea").await;
    let rev = store.json("record put stock longjing 12 --if-absent").await["rev"].clone();
    assert_eq!(store.code("record put stock longjing 13 --if-absent").await, Some(1));
    store.run_ok("consumer put mailer --events message").await;
    store.run_ok("send tea first").await;

    let sale = json!({"if": [{"path": "/v1/records/stock/longjing", "rev": rev}], "then": [
        {"method": "PUT", "path": "/v1/records/stock/longjing", "body": {"value": 11}},
        {"method": "POST", "path": "/v1/rooms/tea/messages", "body": {"text": "sold"}},
    ]});
    let from_windows = format!("\u{feff}{sale:#}\n").replace('\n', "\r\n");
    assert_eq!(store.run("txn", &from_windows).await.0, Some(0));
    assert_eq!(store.run("txn", &from_windows).await, (Some(1), String::new()));
    assert_eq!(store.run("txn", "{\"than\": []}").await.0, Some(2));
    assert_eq!(store.run_ok("record get stock longjing").await, "11");

    let read_one = async || store.run_ok("consumer read mailer --count 1").await;
    let read = [read_one().await, read_one().await];
    assert!(
        read[0].ends_with("<root> first") && read[1].ends_with("<root> sold"),
        "{read:?}"
    );
    assert_eq!(
        store.run_ok("changes --no-follow --events message").await,
        read.join("\n")
    );
    let group = store.json("consumer show mailer").await;
    assert_eq!((&group["acked"], &group["pending"]), (&json!(2), &json!(0)));
}

#[tokio::test]
async fn breaking_a_lock_fences_all_sharers() {
    let store = Store::start().await;
    let share = async || store.run_ok("lock acquire schema --shared --ttl 10m").await;
    let (first, second) = (share().await, share().await);
    assert_eq!(store.code("lock acquire schema").await, Some(1));
    assert_eq!(store.json("lock show schema").await["holder_count"], 2);
    let write = async |token: &str| store.code(&format!("record put c k 1 --if-lock schema:{token}")).await;
    assert_eq!([write(&first).await, write(&second).await], [Some(0); 2]);
    store.run_ok("lock break schema --reason stuck").await;
    assert_eq!([write(&first).await, write(&second).await], [Some(1); 2]);
    assert!(store.run_ok("lock show schema").await.contains("stuck"));
}

/// The ttl is longer than the test. So the second candidate can become the leader only because the first one withdraws,
/// and the second must learn of that from its event stream.
#[tokio::test]
async fn only_the_leaders_command_runs_and_the_next_takes_over() {
    let store = Store::start().await;
    let candidate = |id: &str| {
        let script = format!("echo $QUORATE_LOCK_TOKEN > {id}; exec sleep 600");
        store.spawn(&format!("elect billing --id {id} --ttl 10m -- sh -c"), &script)
    };
    let token = async |id: &str| -> u64 {
        let line = store.wait_file(id, |text| text.ends_with('\n')).await;
        line.trim().parse().unwrap()
    };
    let first = candidate("a");
    let first_token = token("a").await;
    let second = candidate("b");
    let both = eventually("both are candidates", WAIT_LIMIT, async || {
        let shown = store.json("elect billing --show").await;
        ensure!(shown["candidates"][1]["id"] == "b", "{shown}");
        Ok(())
    });
    both.await.unwrap();
    assert_eq!(store.file("b"), "");
    assert_eq!(terminate(first).await, Some(143));
    assert!(token("b").await > first_token);
    let remove = Call::new(Method::DELETE, "/v1/elections/billing/candidates/b");
    store.0.expect(1, remove, 204).await.unwrap();
    assert_eq!(
        exit_code(second).await,
        Some(1),
        "a removed leader must stop its command"
    );
    assert_eq!(store.json("elect billing --show").await["candidates"], json!([]));
    assert_eq!(store.code("elect billing -- false").await, Some(1));
}

mod long {
    use super::*;

    #[tokio::test]
    async fn the_files_follow_the_registry_and_a_failed_reload_is_repeated() {
        let store = Store::start().await;
        std::fs::write(store.0.folder().join("main.cfg"), "global\n").unwrap();
        assert_eq!(
            store.code("service watch orders --haproxy main.cfg --once").await,
            Some(2)
        );
        assert_eq!(store.file("main.cfg"), "global\n");

        let fails_once = "test -e tried || { touch tried; exit 1; }; cp orders.cfg loaded";
        let line = "service watch orders --haproxy orders.cfg --prometheus orders.json --reload";
        let watch = store.spawn(line, fails_once);
        let has_no_server = |text: &str| text.ends_with("backend orders\n");
        store.wait_file("loaded", has_no_server).await;
        let _sick = store.spawn("service register orders 127.0.0.1:2 --ttl 10m --check false", "");
        let well = store.spawn("service register orders 127.0.0.1:1 --ttl 10m --instance $a#", "");
        let has_both = |text: &str| text.contains("critical") && text.contains("passing");
        store.wait_file("orders.json", has_both).await;
        let has_the_well_one = |text: &str| text.ends_with("orders\n    server _24a_23 127.0.0.1:1\n");
        store.wait_file("loaded", has_the_well_one).await;
        assert_eq!(terminate(well).await, Some(0));
        store.wait_file("loaded", has_no_server).await;
        assert_eq!(terminate(watch).await, Some(0));
    }
}
