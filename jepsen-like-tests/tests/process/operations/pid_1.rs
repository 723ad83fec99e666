//! Runs the program as process 1 of a container that has no init process.

use std::path::Path;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use quorate_torture::cli;
use quorate_torture::cluster::Cluster;
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::WAIT_LIMIT;
use crate::storage::backup::path_str;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commands_end_at_sigterm_as_process_one() {
    let unshare = |args: &[&str]| {
        let namespace = ["--map-root-user", "--pid", "--fork", "--kill-child"];
        cli::command(Path::new("unshare"), &[&namespace, args].concat())
    };
    if !cli::run(unshare(&["true"]), WAIT_LIMIT)
        .await
        .is_ok_and(|ran| ran.code == Some(0))
    {
        return eprintln!("SKIPPED commands_end_at_sigterm_as_process_one: unshare cannot make a PID namespace");
    }
    let cluster = Cluster::options().nodes(1).start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    crate::storage::backup::quorate(&cluster, &["send", "hall", "hello"], 0).await;
    let (plain, endpoints, destination) = (cluster.cli(&[]), cluster.endpoints(), cluster.folder().join("backups"));
    let program = [
        plain.as_std().get_program().to_str().unwrap(),
        "--endpoints",
        &endpoints,
    ];

    let wrong = cli::run(unshare(&[&program[..], &["frobnicate"]].concat()), WAIT_LIMIT).await;
    assert_eq!(wrong.unwrap().code, Some(2));
    for args in [
        &["backup", "create", path_str(&destination), "--every", "1h"][..],
        &["tail", "hall", "--last", "1"],
    ] {
        let mut child = unshare(&[&program, args].concat()).spawn().unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let first = tokio::time::timeout(WAIT_LIMIT, lines.next_line()).await;
        assert!(first.unwrap().unwrap().is_some(), "{args:?}");
        let outer = child.id().unwrap();
        let one = std::fs::read_to_string(format!("/proc/{outer}/task/{outer}/children")).unwrap();
        kill(Pid::from_raw(one.trim().parse().unwrap()), Signal::SIGTERM).unwrap();
        assert_eq!(
            cli::finish(child, WAIT_LIMIT).await.unwrap().code,
            Some(143),
            "{args:?}"
        );
    }
}
