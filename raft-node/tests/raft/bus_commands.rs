//! Tests the bus commands as a shell script would use them, by running the real binary against a single node.

use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpSocket;

struct Store {
    url: String,
    _node: Running,
    /// Sockets that reserve the node's two ports. They are bound but not listening, so the node can listen on these
    /// ports and no other process is assigned them.
    _ports: [TcpSocket; 2],
    dir: TempDir,
}

/// A child process that is killed when dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Running {
    fn code(&mut self) -> Option<i32> {
        eventually("the process exits", || self.0.try_wait().unwrap()).code()
    }

    fn terminate(&mut self) -> Option<i32> {
        kill(Pid::from_raw(self.0.id().cast_signed()), Signal::SIGTERM).unwrap();
        self.code()
    }
}

fn quorate(dir: &TempDir, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("QUORATE_") {
            command.env_remove(name);
        }
    }
    command.current_dir(dir).args(line.split(' '));
    command
}

impl Store {
    fn start() -> Self {
        let ports = [(); 2].map(|()| {
            let socket = TcpSocket::new_v4().unwrap();
            socket.set_reuseaddr(true).unwrap();
            socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
            socket
        });
        let [client, peer] = [0, 1].map(|n| ports[n].local_addr().unwrap());
        let dir = TempDir::new().unwrap();
        let line = format!(
            "serve --id 1 --data-dir data --client-addr {client} --peer-addr {peer} \
             --initial-cluster 1={peer}=http://{client} --search off --log-filter warn"
        );
        let store = Self {
            url: format!("http://{client}"),
            _node: Running(quorate(&dir, &line).spawn().unwrap()),
            _ports: ports,
            dir,
        };
        eventually("the cluster version supports the bus", || {
            (store.run("record put store ready true", "").0 == Some(0)).then_some(())
        });
        store
    }

    /// Starts `quorate` with the words of `line` as arguments, followed by `last` as one argument unless it is empty.
    fn spawn(&self, line: &str, last: &str) -> Running {
        let mut command = quorate(&self.dir, line);
        command.args((!last.is_empty()).then_some(last));
        command.env("QUORATE_ENDPOINTS", &self.url);
        Running(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    /// Runs a command with `input` on stdin, and returns its exit code and stdout.
    fn run(&self, line: &str, input: &str) -> (Option<i32>, String) {
        let mut running = self.spawn(line, "");
        running.0.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        let code = running.code();
        (code, std::io::read_to_string(running.0.stdout.take().unwrap()).unwrap())
    }

    fn run_ok(&self, line: &str) -> String {
        let (code, printed) = self.run(line, "");
        assert_eq!(code, Some(0), "{line}");
        printed.trim_end().to_owned()
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run_ok(&format!("{line} --output json"))).unwrap()
    }

    fn file(&self, name: &str) -> String {
        std::fs::read_to_string(self.dir.path().join(name)).unwrap_or_default()
    }

    fn until_file(&self, name: &str, is: impl Fn(&str) -> bool) -> String {
        eventually(name, || Some(self.file(name)).filter(|text| is(text)))
    }
}

fn eventually<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let until = Instant::now() + Duration::from_secs(30);
    loop {
        if let Some(found) = poll() {
            return found;
        }
        assert!(Instant::now() < until, "timed out waiting for: {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn a_sale_is_written_once_and_a_group_reads_each_change_once() {
    let store = Store::start();
    store.run_ok("room create tea");
    let rev = store.json("record put stock longjing 12 --if-absent")["rev"].clone();
    assert_eq!(store.run("record put stock longjing 13 --if-absent", "").0, Some(1));
    store.run_ok("consumer put mailer --events message");
    store.run_ok("send tea first");

    let sale = json!({"if": [{"path": "/v1/records/stock/longjing", "rev": rev}], "then": [
        {"method": "PUT", "path": "/v1/records/stock/longjing", "body": {"value": 11}},
        {"method": "POST", "path": "/v1/rooms/tea/messages", "body": {"text": "sold"}},
    ]});
    let from_windows = format!("\u{feff}{sale:#}\n").replace('\n', "\r\n");
    assert_eq!(store.run("txn", &from_windows).0, Some(0));
    assert_eq!(store.run("txn", &from_windows), (Some(1), String::new()));
    assert_eq!(store.run("txn", "{\"than\": []}").0, Some(2));
    assert_eq!(store.run_ok("record get stock longjing"), "11");

    let read = [(); 2].map(|()| store.run_ok("consumer read mailer --count 1"));
    assert!(
        read[0].ends_with("<root> first") && read[1].ends_with("<root> sold"),
        "{read:?}"
    );
    assert_eq!(store.run_ok("changes --no-follow --events message"), read.join("\n"));
    let group = store.json("consumer show mailer");
    assert_eq!((&group["acked"], &group["pending"]), (&json!(2), &json!(0)));
}

#[test]
fn breaking_a_lock_fences_all_sharers() {
    let store = Store::start();
    let tokens = [(); 2].map(|()| store.run_ok("lock acquire schema --shared --ttl 10m"));
    assert_eq!(store.run("lock acquire schema", "").0, Some(1));
    assert_eq!(store.json("lock show schema")["holder_count"], 2);
    let write = |token: &String| store.run(&format!("record put c k 1 --if-lock schema:{token}"), "").0;
    assert_eq!(tokens.each_ref().map(write), [Some(0); 2]);
    store.run_ok("lock break schema --reason stuck");
    assert_eq!(tokens.each_ref().map(write), [Some(1); 2]);
    assert!(store.run_ok("lock show schema").contains("stuck"));
}

/// The ttl is longer than the test. So the second candidate can become the leader only because the first one withdraws,
/// and the second must learn of that from its event stream.
#[test]
fn only_the_leaders_command_runs_and_the_next_takes_over() {
    let store = Store::start();
    let candidate = |id: &str| {
        let script = format!("echo $QUORATE_LOCK_TOKEN > {id}; exec sleep 600");
        store.spawn(&format!("elect billing --id {id} --ttl 10m -- sh -c"), &script)
    };
    let token = |id| -> u64 {
        store
            .until_file(id, |text| text.ends_with('\n'))
            .trim()
            .parse()
            .unwrap()
    };
    let mut first = candidate("a");
    let first_token = token("a");
    let mut second = candidate("b");
    eventually("both are candidates", || {
        (store.json("elect billing --show")["candidates"][1]["id"] == "b").then_some(())
    });
    assert_eq!(store.file("b"), "");
    assert_eq!(first.terminate(), Some(143));
    assert!(token("b") > first_token);
    let client = quorate_client::Client::new(&[&store.url], Default::default()).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(client.delete_candidate("billing", "b")).unwrap();
    assert_eq!(second.code(), Some(1), "a removed leader must stop its command");
    assert_eq!(store.json("elect billing --show")["candidates"], json!([]));
    assert_eq!(store.run("elect billing -- false", "").0, Some(1));
}

#[test]
fn the_files_follow_the_registry_and_a_failed_reload_is_repeated() {
    let store = Store::start();
    std::fs::write(store.dir.path().join("main.cfg"), "global\n").unwrap();
    assert_eq!(
        store.run("service watch orders --haproxy main.cfg --once", "").0,
        Some(2)
    );
    assert_eq!(store.file("main.cfg"), "global\n");

    let fails_once = "test -e tried || { touch tried; exit 1; }; cp orders.cfg loaded";
    let line = "service watch orders --haproxy orders.cfg --prometheus orders.json --reload";
    let mut watch = store.spawn(line, fails_once);
    store.until_file("loaded", |text| text.ends_with("backend orders\n"));
    let _sick = store.spawn("service register orders 127.0.0.1:2 --ttl 10m --check false", "");
    let mut well = store.spawn("service register orders 127.0.0.1:1 --ttl 10m --instance $a#", "");
    store.until_file("orders.json", |text| {
        text.contains("critical") && text.contains("passing")
    });
    store.until_file("loaded", |text| {
        text.ends_with("orders\n    server _24a_23 127.0.0.1:1\n")
    });
    assert_eq!(well.terminate(), Some(0));
    store.until_file("loaded", |text| text.ends_with("backend orders\n"));
    assert_eq!(watch.terminate(), Some(0));
}
