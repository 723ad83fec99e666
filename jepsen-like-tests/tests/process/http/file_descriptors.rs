//! Clients cannot use up the file descriptors that the log and the peer connections need.

use std::os::unix::fs::PermissionsExt;

use quorate_torture::chat::fill;
use quorate_torture::cluster::{Cluster, built_binary};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const LIMIT: usize = 512;

mod long {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn more_readers_than_descriptors_leave_the_leader_working() {
        let folder = tempfile::tempdir().unwrap();
        let limited = folder.path().join("quorate");
        let binary = built_binary().unwrap();
        let script = format!("#!/bin/sh\nulimit -n {LIMIT}\nexec '{}' \"$@\"\n", binary.display());
        std::fs::write(&limited, script).unwrap();
        std::fs::set_permissions(&limited, std::fs::Permissions::from_mode(0o755)).unwrap();
        let cluster = Cluster::options().binary(&limited).start().await.unwrap();
        cluster.create_room(1, "quiet").await.unwrap();
        cluster.create_room(1, "busy").await.unwrap();
        let leader = cluster.leader().await.unwrap();
        let node = cluster.node(leader);
        assert!(node.process().log_since(0).contains("admits fewer connections"));

        let (mut readers, mut admitted) = (Vec::new(), 0);
        for _ in 0..LIMIT + 50 {
            let mut reader = TcpStream::connect(node.address()).await.unwrap();
            let mut status = [0; 12];
            // A refused connection may be reset before its response is read.
            let request = b"GET /v1/rooms/quiet/stream HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
            if reader.write_all(request).await.is_ok() && reader.read_exact(&mut status).await.is_ok() {
                admitted += usize::from(status.ends_with(b"200"));
            }
            readers.push(reader);
        }
        assert!((LIMIT / 8..LIMIT / 4).contains(&admitted), "{admitted} streams");

        // Even now the leader must have file descriptors left to accept a peer's connections, and to open new segments of
        // its log.
        let follower = cluster.others(leader)[0];
        cluster.kill(follower).await.unwrap();
        cluster.restart(follower).unwrap();
        cluster.wait_ready(&[follower]).await.unwrap();
        fill(&cluster, follower, "busy", 4 << 20, 1).await.unwrap();
        assert!(node.process().is_running());
        assert!(!node.process().log_since(0).contains("Too many open files"));
    }
}
