//! Lets a test cut the link between two nodes. Existing connections are closed, and new ones are refused.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex};

use futures::future::BoxFuture;
use raft_node::peers::transport::{BoxLink, Transport};
use tokio::io::{copy_bidirectional, duplex};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

#[derive(Debug, Clone, Default)]
pub(crate) struct Network(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Node ids by peer address.
    nodes: BTreeMap<String, u64>,
    closed: BTreeSet<(u64, u64)>,
    /// Tokens that close the open connections, keyed by (from, to).
    ends: BTreeMap<(u64, u64), CancellationToken>,
    /// Whether new connection attempts hang without an error.
    sealed: bool,
}

impl Network {
    /// Registers the node's address, and returns the transport for its outgoing connections.
    pub(crate) fn transport_of(&self, from: u64, addr: &str) -> NodeTransport {
        self.0.lock().unwrap().nodes.insert(addr.to_owned(), from);
        NodeTransport {
            gates: self.clone(),
            from,
        }
    }

    /// Cuts the link between two nodes in both directions.
    pub(crate) fn cut(&self, one: u64, other: u64) {
        let mut state = self.0.lock().unwrap();
        for way in [(one, other), (other, one)] {
            state.closed.insert(way);
        }
        drop(state);
        self.reset(one, other);
    }

    pub(crate) fn heal(&self, one: u64, other: u64) {
        let mut state = self.0.lock().unwrap();
        for way in [(one, other), (other, one)] {
            state.closed.remove(&way);
        }
    }

    /// Closes the existing connections between two nodes, without blocking new ones.
    pub(crate) fn reset(&self, one: u64, other: u64) {
        let mut state = self.0.lock().unwrap();
        for way in [(one, other), (other, one)] {
            if let Some(end) = state.ends.remove(&way) {
                end.cancel();
            }
        }
    }

    /// Makes all later connection attempts hang forever. Existing connections stay open.
    pub(crate) fn stall_new_connections(&self) {
        self.0.lock().unwrap().sealed = true;
    }

    fn is_sealed(&self) -> bool {
        self.0.lock().unwrap().sealed
    }

    /// Returns the token that closes a new connection, or `None` if the link is cut or the address is unknown.
    fn pass(&self, from: u64, addr: &str) -> Option<CancellationToken> {
        let mut state = self.0.lock().unwrap();
        let way = (from, *state.nodes.get(addr)?);
        if state.closed.contains(&way) {
            return None;
        }
        Some(state.ends.entry(way).or_default().clone())
    }
}

#[derive(Debug)]
pub(crate) struct NodeTransport {
    gates: Network,
    from: u64,
}

impl Transport for NodeTransport {
    /// Behaves like TLS, so that nodes open their failover connections in advance.
    fn is_slow_to_open(&self) -> bool {
        true
    }

    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxLink>> {
        Box::pin(async move {
            let ended = self.gates.pass(self.from, addr);
            let ended = ended.ok_or_else(|| io::Error::from(io::ErrorKind::ConnectionRefused))?;
            if self.gates.is_sealed() {
                std::future::pending::<()>().await;
            }
            let mut outer = TcpStream::connect(addr).await?;
            outer.set_nodelay(true)?;
            let (near, mut far) = duplex(1 << 16);
            tokio::spawn(async move {
                tokio::select! {
                    () = ended.cancelled() => {}
                    _ = copy_bidirectional(&mut far, &mut outer) => {}
                }
            });
            Ok(Box::new(near) as BoxLink)
        })
    }
}
