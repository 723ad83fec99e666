//! Runs `compare` briefly, as a user would. Leaves out the systems that need installing, except PostgreSQL if it is
//! installed. Asserts nothing about speed.

use std::fs::Permissions;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

/// The error message that makes the PostgreSQL tests skip themselves.
const NO_POSTGRES: &str = "postgres is not installed";

fn compare(dir: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_compare"));
    command.args(line.split_whitespace()).arg("--dir").arg(dir);
    command
}

fn run(dir: &Path, line: &str) -> Output {
    compare(dir, line).output().expect("it was built with this test")
}

/// Creates a directory in the build folder, because `compare` refuses in-memory file systems.
fn dir() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory can be made")
}

/// Creates a directory that all users can enter, because under root PostgreSQL runs as another user.
fn dir_for_all() -> tempfile::TempDir {
    let mut made = tempfile::Builder::new();
    made.permissions(Permissions::from_mode(0o755));
    made.tempdir_in("/var/tmp").expect("a directory can be made")
}

fn entries(dir: &Path) -> Vec<std::path::PathBuf> {
    let entries = std::fs::read_dir(dir).expect("it is there");
    entries.map(|entry| entry.expect("it is readable").path()).collect()
}

/// Returns the report of a run with Quorate, which must have no error after a warm-up. An unoptimised node on a busy
/// machine may refuse the first burst of a warm-up as `overloaded`, and the run must then fail.
fn checked_report(output: &Output, out: &Path) -> Value {
    let stderr = String::from_utf8_lossy(&output.stderr);
    let json = std::fs::read(out.join("compare.json")).unwrap_or_else(|error| panic!("{error}: {stderr}"));
    let json: Value = serde_json::from_slice(&json).expect("it is JSON");
    let cells = json["figures"].as_array().expect("a list").iter();
    for cell in cells.clone() {
        assert_eq!(cell["medians"]["errors_after_warm_up"], 0, "{cell}");
    }
    let errors = cells.flat_map(|cell| cell["medians"]["errors"].as_object().expect("a map").keys());
    let errors: Vec<_> = errors.collect();
    assert!(errors.iter().all(|code| *code == "overloaded"), "{stderr}");
    assert_eq!(output.status.code(), Some(i32::from(!errors.is_empty())), "{stderr}");
    json
}

#[test]
fn quorate_and_the_bare_handler_are_compared() {
    let (dir, out) = (dir(), dir());
    let line = format!(
        "--only quorate,quorate-no-search,bare --rounds 1 --sustained-rounds 0 --pauses 1 --duration 700ms --warm-up 200ms --rooms 3 --sample 50 --out {}",
        out.path().display()
    );
    let output = run(dir.path(), &line);
    let (stdout, stderr) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    let json = checked_report(&output, out.path());
    assert!(stderr.contains("round 1/1"), "{stderr}");
    let cells = json["figures"].as_array().expect("a list");
    assert_eq!(
        cells.len(),
        11 + 3 + 6,
        "eleven workloads for Quorate, three without search and six for the bare handler: {json}"
    );
    for cell in cells {
        let medians = &cell["medians"];
        for figure in ["per_second", "p50_ms", "p99_ms", "servers_us"] {
            assert!(medians[figure].as_f64().expect("a number") > 0.0, "{figure} of {cell}");
        }
        let work = cell["work"].as_str().expect("a name");
        let writes = work.starts_with("write") || work.starts_with("batch");
        let back = &medians["read_back"];
        assert_eq!(back["asked"].as_u64().expect("a number") > 0, writes, "{cell}");
        assert_eq!(back["asked"], back["held"], "{cell}");
        let is_other = cell["system"] != "quorate";
        assert_eq!(cell["quorate_ratio"].is_number(), is_other, "{cell}");
    }
    let paused = json["silent_leader"].as_array().expect("a list");
    assert_eq!((paused.len(), &paused[0]["system"]), (1, &"quorate".into()), "{json}");
    let (gaps, back) = (&paused[0]["gaps_ms"], &paused[0]["read_back"]);
    assert_eq!(gaps.as_array().expect("a list").len(), 1, "{gaps}");
    // A paused follower would stop no writes. A leader stays in office for longer than this, however fast the machine is.
    assert!(gaps[0].as_f64().expect("a number") > 100.0, "{gaps}");
    assert!(back["held"].as_u64().expect("a number") > 0, "{back}");
    let verdicts = |verdict: &str| {
        let targets = json["targets"].as_array().expect("a list").iter();
        targets.filter(|target| target["verdict"] == verdict).count()
    };
    assert_eq!(
        verdicts("not_measured"),
        26,
        "those that need etcd, JetStream, PostgreSQL or a sustained run: {json}"
    );
    let markdown = std::fs::read_to_string(out.path().join("compare.md")).expect("it was written");
    assert!(
        markdown.contains("| reads of 50, 64 clients | bare handler |"),
        "{markdown}"
    );
    assert!(markdown.contains("it has no replica"), "{markdown}");
    let chart = std::fs::read_to_string(out.path().join("compare.svg")).expect("it was written");
    assert!(chart.contains("writes, 1,000 a second"), "{chart}");
    assert!(
        stdout.contains("bare handler") && stdout.contains("divided by etcd's"),
        "{stdout}"
    );
    assert_eq!(entries(dir.path()), [] as [std::path::PathBuf; 0], "nothing is left");
}

#[test]
fn a_run_at_a_share_of_the_top_rate_measures_that_rate_first() {
    let (dir, out) = (dir(), dir());
    let line = format!(
        "--only quorate --rounds 1 --work sustained-long --sustain 1s --out {}",
        out.path().display()
    );
    let output = run(dir.path(), &line);
    checked_report(&output, out.path());
    let stderr = String::from_utf8_lossy(&output.stderr);
    let (_, rest) = stderr.split_once("sustained, 256 clients").expect("it has run");
    assert!(rest.contains("at 70 %"), "{stderr}");
}

#[test]
fn the_headline_runs_with_accounts_and_readers() {
    let (dir, out) = (dir(), dir());
    let line = format!(
        "--only quorate --rounds 1 --work chat-64 --sustain 2s --warm-up 200ms --rooms 3 --readers 3 --sample 50 --out {}",
        out.path().display()
    );
    let output = run(dir.path(), &line);
    let json = checked_report(&output, out.path());
    let cell = &json["figures"][0];
    assert_eq!(cell["work"], "chat-64");
    let back = &cell["medians"]["read_back"];
    assert!(
        back["held"].as_u64() > Some(0) && back["held"] == back["asked"],
        "{cell}"
    );
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(stdout.contains("fewer than 3 rounds"), "{stdout}");
}

#[test]
fn an_interrupted_run_leaves_nothing_behind() {
    let dir = dir();
    let mut child = compare(dir.path(), "--only quorate,bare --duration 60s --work write-1")
        .stderr(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .expect("it was built with this test");
    // `compare` prints this line just before it starts the first cluster.
    let mut said = BufReader::new(child.stderr.take().expect("it is piped")).lines();
    said.find(|line| line.as_ref().is_ok_and(|line| line.contains("fetching")))
        .expect("it prints its progress")
        .expect("it is text");
    let begun = Instant::now();
    while entries(dir.path()).is_empty() {
        assert!(begun.elapsed() < Duration::from_secs(60), "a cluster is started");
        std::thread::sleep(Duration::from_millis(5));
    }
    let id = i32::try_from(child.id()).expect("a process id is small");
    kill(Pid::from_raw(id), Signal::SIGINT).expect("it runs");
    let status = child.wait().expect("it ends");
    assert_eq!(status.code(), Some(130));
    assert_eq!(entries(dir.path()), [] as [std::path::PathBuf; 0], "nothing is left");
}

#[test]
fn postgresql_is_driven_where_it_is_installed() {
    let (dir, out) = (dir_for_all(), dir());
    let line = format!(
        "--only postgres --rounds 1 --sustained-rounds 0 --duration 500ms --warm-up 100ms --rooms 3 --sample 50 --out {}",
        out.path().display()
    );
    let output = run(dir.path(), &line);
    let stderr = String::from_utf8_lossy(&output.stderr);
    if stderr.contains(NO_POSTGRES) {
        return println!("SKIPPED smoke::postgresql: PostgreSQL is not installed");
    }
    assert_eq!(output.status.code(), Some(0), "{stderr}");
    let json = std::fs::read(out.path().join("compare.json")).expect("it was written");
    let json: Value = serde_json::from_slice(&json).expect("it is JSON");
    let cells = json["figures"].as_array().expect("a list");
    assert_eq!(cells.len(), 7, "all single writes and reads: {json}");
    for cell in cells {
        let medians = &cell["medians"];
        for figure in ["per_second", "servers_us"] {
            assert!(medians[figure].as_f64().expect("a number") > 0.0, "{figure} of {cell}");
        }
        assert_eq!(medians["errors"], Value::Object(Default::default()), "{cell}");
        assert_eq!(medians["read_back"]["asked"], medians["read_back"]["held"], "{cell}");
    }
    assert_eq!(entries(dir.path()), [] as [std::path::PathBuf; 0], "nothing is left");
}

#[test]
fn postgresql_leaves_nothing_behind_whenever_it_is_interrupted() {
    for file in ["initdb.log", "postgres-0.log", "postgres-2.log"] {
        let dir = dir_for_all();
        let mut child = compare(dir.path(), "--only postgres --duration 60s --work write-64")
            .stderr(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .expect("it was built with this test");
        let begun = Instant::now();
        while !entries(dir.path()).iter().any(|servers| servers.join(file).exists()) {
            if child.try_wait().expect("it can be asked").is_some() {
                let said = std::io::read_to_string(child.stderr.take().expect("it is piped")).expect("it is text");
                assert!(said.contains(NO_POSTGRES), "{said}");
                return println!("SKIPPED smoke::postgresql: PostgreSQL is not installed");
            }
            assert!(begun.elapsed() < Duration::from_secs(60), "{file} is made");
            std::thread::sleep(Duration::from_millis(5));
        }
        let id = i32::try_from(child.id()).expect("a process id is small");
        kill(Pid::from_raw(id), Signal::SIGINT).expect("it runs");
        assert_eq!(child.wait().expect("it ends").code(), Some(130), "{file}");
        assert_eq!(entries(dir.path()), [] as [std::path::PathBuf; 0], "{file}");
    }
}

#[test]
fn an_old_nats_server_is_left_out_and_the_other_systems_run() {
    let (dir, out) = (dir(), dir());
    let old = out.path().join("nats-server");
    std::fs::write(&old, "#!/bin/sh\necho nats-server: v2.9.10\n").expect("it can be written");
    std::fs::set_permissions(&old, Permissions::from_mode(0o755)).expect("it is our own");
    let out = out.path().display();
    let line = format!(
        "--only quorate,nats-sync --nats {} --work write-1 --rounds 1 --duration 200ms --warm-up 100ms --out {out}",
        old.display()
    );
    let output = run(dir.path(), &line);
    let (stdout, stderr) = (
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
    );
    assert_eq!(output.status.code(), Some(0), "{stderr}");
    let words = "Left out: synced JetStream, which needs nats-server 2.10.23 (this is 2.9.10)";
    assert!(stdout.contains(words) && stderr.contains(words), "{stdout}\n{stderr}");

    let output = run(dir.path(), &format!("--only nats-sync --nats {}", old.display()));
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "nothing else was to be done: {stderr}");
    assert!(stderr.contains(words), "{stderr}");
}

#[test]
fn setup_errors_are_reported_before_any_server_starts() {
    let dir = dir();
    for (line, words) in [
        ("--only etcd --etcd /no/such/etcd", "/no/such/etcd"),
        ("--only bare --quorate /no/such/quorate", "/no/such/quorate"),
        ("--only postgres --postgres /no/such/postgres", "/no/such/postgres"),
        (
            "--only nats --work read-one",
            "none of the selected systems supports any of the selected workloads",
        ),
        ("--rounds 0", "--rounds"),
    ] {
        let output = run(dir.path(), line);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{line}: {stderr}");
        assert!(stderr.contains(words), "{line}: {stderr}");
    }
    if Path::new("/dev/shm").is_dir() {
        let output = run(Path::new("/dev/shm"), "--only quorate --work write-1");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{stderr}");
        assert!(stderr.contains("nothing would be synced"), "{stderr}");
    }
    assert_eq!(entries(dir.path()), [] as [std::path::PathBuf; 0], "nothing is left");
}
