//! A node keeps serving while its log output is not read, as with a stopped terminal or a hanging log collector.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpListener;
use std::os::unix::fs::OpenOptionsExt;

use anyhow::{Result, ensure};
use nix::fcntl::OFlag;
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use quorate_torture::cluster::Cluster;
use quorate_torture::wait::eventually;

use crate::WAIT_LIMIT;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failing_node_exits_even_if_its_log_is_not_read() {
    let cluster = Cluster::options().start().await.unwrap();
    let unread = 1;
    cluster.terminate(unread, WAIT_LIMIT).await.unwrap();
    let mut pipe = pipe_in_place_of_log(&cluster, unread).unwrap();
    let full = std::iter::repeat_with(|| pipe.write(&[b'.'; 4096])).find_map(Result::err);
    assert_eq!(full.unwrap().kind(), ErrorKind::WouldBlock);

    let _taken = TcpListener::bind(cluster.node(unread).address()).unwrap();
    cluster.restart(unread).unwrap();
    let status = cluster.node(unread).process().wait_exit(WAIT_LIMIT).await.unwrap();
    assert_eq!(status.code(), Some(1), "{status}");
}

/// Reads until the pipe is empty. End-of-file never comes, because the test has the pipe open for writing too.
fn read_available(pipe: &mut File, lines: &mut Vec<u8>) {
    let end = pipe.read_to_end(lines).unwrap_err();
    assert_eq!(end.kind(), ErrorKind::WouldBlock);
}

/// Replaces the node's log file with a pipe that the test holds open without reading. The kernel usually buffers 64
/// KiB.
fn pipe_in_place_of_log(cluster: &Cluster, id: u64) -> Result<File> {
    let node = cluster.node(id);
    let path = node.process().log_path();
    std::fs::remove_file(path)?;
    mkfifo(path, Mode::S_IRUSR | Mode::S_IWUSR)?;
    let pipe = OpenOptions::new()
        .read(true)
        .write(true)
        .custom_flags(OFlag::O_NONBLOCK.bits())
        .open(path)?;
    Ok(pipe)
}

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_leader_keeps_serving_while_its_log_is_not_read() {
        let verbose = ["--log-filter", "debug"];
        let cluster = Cluster::options().serve_args(&verbose).start().await.unwrap();
        cluster.create_room(1, "hall").await.unwrap();
        cluster.wait_writable(1, "hall").await.unwrap();
        let unread = 1;
        cluster.terminate(unread, WAIT_LIMIT).await.unwrap();
        let mut pipe = pipe_in_place_of_log(&cluster, unread).unwrap();
        cluster.restart(unread).unwrap();
        cluster.wait_ready(&[unread]).await.unwrap();
        assert_eq!(cluster.transfer(unread, Some(unread)).await.unwrap(), unread);

        // Each write logs some lines. If logging blocked, the writes would stop once the pipe is full.
        eventually("lines are dropped", WAIT_LIMIT, async || {
            cluster.wait_writable(unread, "hall").await?;
            let dropped = cluster.metric(unread, "quorate_stderr_lines_dropped_total").await?;
            ensure!(dropped > 0.0, "no line was dropped");
            Ok(())
        })
        .await
        .unwrap();
        assert_eq!(cluster.transfer(unread, Some(unread)).await.unwrap(), unread);
        cluster.wait_writable(unread, "hall").await.unwrap();

        // Once the pipe is read again, the log reports the dropped lines.
        let mut lines = Vec::new();
        eventually("the gap is reported", WAIT_LIMIT, async || {
            read_available(&mut pipe, &mut lines);
            let reported = String::from_utf8_lossy(&lines).contains("log lines were dropped");
            ensure!(reported, "{} bytes do not say so", lines.len());
            Ok(())
        })
        .await
        .unwrap();

        let status = cluster.terminate(unread, WAIT_LIMIT).await.unwrap();
        assert_eq!(status.code(), Some(0), "{status}");
        let start = &lines[..lines.len().min(200)];
        assert!(
            start.starts_with(b"{\"timestamp\":"),
            "{}",
            String::from_utf8_lossy(start)
        );
    }
}
