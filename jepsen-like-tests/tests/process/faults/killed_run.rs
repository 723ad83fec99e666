//! A test run that is killed with SIGKILL leaves no process, mount, loop device or network namespace behind, even if
//! one of its disks hangs and one of its nodes is paused.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use quorate_torture::cluster::{Cluster, isolation};
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;

const NAME: &str = "faults::killed_run::long::a_run_that_is_killed_leaves_nothing_behind";
/// The prefix of the line in which the run lists its loop devices and process ids.
const UP: &str = "up: ";
/// The time limit for that line. The run must first start three nodes on their own disks and let one request time out.
const UP_WITHIN: Duration = Duration::from_secs(120);
/// The environment variable that is set in the child process to be killed.
const IS_THE_RUN: &str = "QUORATE_TEST_IS_THE_RUN";

mod long {
    use super::*;

    #[test]
    fn a_run_that_is_killed_leaves_nothing_behind() {
        let runtime = || tokio::runtime::Runtime::new().unwrap();
        if std::env::var_os(IS_THE_RUN).is_some() {
            let inside = isolation::enter();
            return match inside {
                Ok(inside) => runtime().block_on(run_until_killed(inside)),
                Err(why) => println!("\nSKIPPED {NAME}: {why:#}"),
            };
        }
        runtime().block_on(kill_a_run());
    }
}

async fn run_until_killed(inside: isolation::Isolation) {
    let options = Cluster::options().nodes(3).for_faults(Some(inside));
    let cluster = options.start().await.unwrap();
    let leader = cluster.leader().await.unwrap();
    let others = cluster.others(leader);
    cluster.freeze_disk(others[0]).unwrap();
    cluster.pause(others[1]).unwrap();
    // This write blocks the node with the frozen disk in uninterruptible I/O.
    cluster.create_user(leader, "alice").await.unwrap_err();
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap();
    let devices = mounts.lines().filter_map(|line| line.split(' ').next());
    let mut words: Vec<String> = devices
        .filter(|device| device.starts_with("/dev/loop"))
        .map(str::to_owned)
        .collect();
    assert_eq!(words.len(), 4, "{mounts}");
    words.extend(
        cluster
            .ids()
            .into_iter()
            .map(|id| cluster.node(id).process().id().unwrap().to_string()),
    );
    println!("\n{UP}{}", words.join(" "));
    std::future::pending::<()>().await;
}

async fn kill_a_run() {
    let run = Command::new(std::env::current_exe().unwrap())
        .args([NAME, "--exact", "--nocapture", "--test-threads=1"])
        .env(IS_THE_RUN, "yes")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut run = Run(run);
    let output = run.0.stdout.take().unwrap();
    let (sender, receiver) = mpsc::channel();
    // This thread reads the run's output and ends when the run exits.
    std::thread::spawn(move || {
        let mut lines = BufReader::new(output).lines().map_while(Result::ok);
        // The receiver is gone if the test has already failed.
        let _ = sender.send(lines.find(|line| line.starts_with(UP) || line.starts_with("SKIPPED")));
        // Drain the output, because a skipped run continues to its end and would fail on a closed pipe.
        lines.for_each(drop);
    });
    let first_line = receiver
        .recv_timeout(UP_WITHIN)
        .expect("the run prints its first line in time");
    let Some(made) = first_line.as_deref().and_then(|line| line.strip_prefix(UP)) else {
        let status = run.0.wait().unwrap();
        assert!(status.success(), "the run failed: {status}");
        return println!("{}", first_line.unwrap_or_default());
    };
    let left: Vec<PathBuf> = made.split(' ').map(path_while_in_use).collect();
    assert!(left.iter().all(|path| path.exists()), "{left:?}");

    // Dropping the run sends SIGKILL.
    drop(run);

    eventually("nothing is left", WAIT_LIMIT, async || {
        let left: Vec<&PathBuf> = left.iter().filter(|path| path.exists()).collect();
        match left.is_empty() {
            true => Ok(()),
            false => Err(format!("{left:?}")),
        }
    })
    .await
    .unwrap();
}

/// A child process that is killed with SIGKILL on drop, even if the test fails early.
struct Run(Child);

impl Drop for Run {
    fn drop(&mut self) {
        // Ignore errors, because the process may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns a path that exists as long as the given loop device is in use or the given process is alive.
fn path_while_in_use(word: &str) -> PathBuf {
    match word.strip_prefix("/dev/") {
        Some(device) => Path::new("/sys/block").join(device).join("loop/backing_file"),
        None => Path::new("/proc").join(word),
    }
}
