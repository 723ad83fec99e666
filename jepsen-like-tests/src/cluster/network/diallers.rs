//! Finds out which node opened a connection. All peers reach a node at the same address, so its proxy cannot identify
//! the caller by address. Instead, this module asks the kernel which process owns the caller's socket.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

/// How long a lookup is retried, because a process that has just started may not be registered yet.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(500);

/// The processes of the nodes that have been started.
#[derive(Debug, Clone, Default)]
pub(crate) struct Diallers {
    /// Process ids by node id. The mutex is held only briefly.
    pids: Arc<Mutex<BTreeMap<u64, u32>>>,
}

impl Diallers {
    pub(crate) fn register(&self, id: u64, pid: u32) {
        self.pids.lock().expect("no holder of this lock panics").insert(id, pid);
    }

    /// Returns the node that opened an accepted connection. `far` is its remote address and `near` its local address.
    pub(crate) async fn node_of_connection(&self, far: SocketAddr, near: SocketAddr) -> Result<u64> {
        let diallers = self.clone();
        let found = tokio::task::spawn_blocking(move || {
            let end = Instant::now() + LOOKUP_TIMEOUT;
            loop {
                match diallers.find_owner(far, near) {
                    Err(_) if Instant::now() < end => std::thread::sleep(Duration::from_millis(10)),
                    found => return found,
                }
            }
        });
        found.await?
    }

    fn find_owner(&self, far: SocketAddr, near: SocketAddr) -> Result<u64> {
        let table = std::fs::read_to_string("/proc/net/tcp")?;
        let inode = inode_of(&table, far, near).context("no such connection")?;
        let socket = format!("socket:[{inode}]");
        let pids = self.pids.lock().expect("no holder of this lock panics").clone();
        let owner = pids.into_iter().find(|(_, pid)| has_open(*pid, &socket));
        owner.map(|(id, _)| id).context("no node's process owns the socket")
    }
}

fn has_open(pid: u32, socket: &str) -> bool {
    // A process that has exited has no open sockets.
    let Ok(open) = std::fs::read_dir(format!("/proc/{pid}/fd")) else {
        return false;
    };
    open.flatten()
        .any(|entry| std::fs::read_link(entry.path()).is_ok_and(|target| target == Path::new(socket)))
}

/// Returns the inode of the socket from `local` to `remote` in the text of `/proc/net/tcp`.
///
/// The columns are: number, local address, remote address, state, queues, timer, retransmits, user, time-out, inode.
/// Addresses are hexadecimal, with the IP in the machine's byte order.
fn inode_of(table: &str, local: SocketAddr, remote: SocketAddr) -> Option<u64> {
    let hex = |address: SocketAddr| match address {
        SocketAddr::V4(v4) => Some(format!(
            "{:08X}:{:04X}",
            u32::from_ne_bytes(v4.ip().octets()),
            v4.port()
        )),
        SocketAddr::V6(_) => None,
    };
    let (local, remote) = (hex(local)?, hex(remote)?);
    table.lines().find_map(|line| {
        let columns: Vec<&str> = line.split_whitespace().collect();
        let wanted = columns.get(1) == Some(&local.as_str()) && columns.get(2) == Some(&remote.as_str());
        columns.get(9).filter(|_| wanted)?.parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_connection_is_traced_to_the_process_that_opened_it() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0")
            .await
            .expect("a port is free");
        let near = listener.local_addr().expect("it listens");
        let _dialler = tokio::net::TcpStream::connect(near).await.expect("it listens");
        let (_accepted, far) = listener.accept().await.expect("somebody connects");
        let diallers = Diallers::default();
        assert!(
            diallers.node_of_connection(far, near).await.is_err(),
            "nobody is known yet"
        );
        diallers.register(2, 1);
        diallers.register(7, std::process::id());
        assert_eq!(
            diallers
                .node_of_connection(far, near)
                .await
                .expect("it is this process"),
            7
        );
    }
}
