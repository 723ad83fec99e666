//! Lets tests break the network between nodes. A small TCP proxy listens on each node's peer address, and identifies
//! the node that opened each connection.
//!
//! A *flow* is all traffic from one node to another, on any connection. The flow from i to j includes requests on
//! connections that i opened and responses on connections that j opened. Cutting a flow loses no data and closes no
//! connection: bytes are held back, as TCP holds them behind a dropped packet, and a new connection gets no response. A
//! reset closes the open connections at both ends.

pub(super) mod diallers;
pub(super) mod flow;
pub(super) mod names;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, RwLock};
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use self::diallers::Diallers;
use self::flow::{Flow, Impairment, proxy_connection};
use super::addresses::Block;
use super::namespaces::{self, Namespaces};

type Flows = Arc<RwLock<BTreeMap<(u64, u64), Arc<Flow>>>>;

/// Maps each slot (a numbered set of addresses) to the id of the node that currently uses it.
type Occupants = Arc<RwLock<BTreeMap<u64, u64>>>;

#[derive(Debug)]
pub struct Network {
    /// The flows by (sender, receiver). Locked only for a lookup or an insertion, never across an await.
    flows: Flows,
    /// The node in each slot. Locked only for a lookup or an insertion.
    occupants: Occupants,
    /// The loopback proxies, by the slot that they forward to. Locked only to add or remove one.
    proxies: Mutex<BTreeMap<u64, JoinSet<()>>>,
    /// The threads of the proxies in namespaces, by (source slot, target slot). Locked only to add threads.
    threads: Mutex<BTreeMap<(u64, u64), ProxyThread>>,
    diallers: Diallers,
}

impl Network {
    /// Creates a network without nodes.
    pub(super) fn new(diallers: Diallers) -> Self {
        Self {
            flows: Arc::default(),
            occupants: Arc::default(),
            proxies: Mutex::default(),
            threads: Mutex::default(),
            diallers,
        }
    }

    /// Starts the proxy for the node in `slot`. The proxy listens on `entry` and forwards to `exit`. Stops the proxy of
    /// any earlier node in that slot.
    pub(super) async fn add(&self, id: u64, slot: u64, entry: SocketAddr, exit: SocketAddr) -> Result<()> {
        let before = self
            .proxies
            .lock()
            .expect("no holder of this lock panics")
            .remove(&slot);
        if let Some(mut before) = before {
            before.shutdown().await;
        }
        let listener = TcpListener::bind(entry)
            .await
            .with_context(|| format!("failed to listen for the links to node {id}"))?;
        self.register(id, slot);
        let links = ProxyConfig {
            caller: Caller::Traced(self.diallers.clone()),
            to: slot,
            entry,
            exit,
            flows: self.flows.clone(),
            occupants: self.occupants.clone(),
        };
        let mut proxies = self.proxies.lock().expect("no holder of this lock panics");
        proxies.entry(slot).or_default().spawn(proxy(listener, links));
        Ok(())
    }

    /// Starts the proxies for a node in a namespace: one in its own namespace for each other slot, and one in each
    /// other namespace for the connections to this node.
    pub(super) fn add_isolated(&self, id: u64, slot: u64, namespaces: &Namespaces, block: &Block) -> Result<()> {
        let others: Vec<u64> = {
            let occupants = self.occupants.read().expect("no holder of this lock panics");
            occupants.keys().copied().filter(|other| *other != slot).collect()
        };
        self.register(id, slot);
        let mut threads = self.threads.lock().expect("no holder of this lock panics");
        for (from, to) in others.into_iter().flat_map(|other| [(other, slot), (slot, other)]) {
            if threads.contains_key(&(from, to)) {
                continue;
            }
            let port = namespaces.redirect(from, to, block.peer(to).ip())?;
            let links = ProxyConfig {
                caller: Caller::At(from),
                to,
                entry: namespaces::proxy_address(port),
                exit: block.peer(to),
                flows: self.flows.clone(),
                occupants: self.occupants.clone(),
            };
            threads.insert((from, to), ProxyThread::start(from, links)?);
        }
        Ok(())
    }

    fn register(&self, id: u64, slot: u64) {
        self.occupants
            .write()
            .expect("no holder of this lock panics")
            .insert(slot, id);
        let mut flows = self.flows.write().expect("no holder of this lock panics");
        let others: BTreeSet<u64> = flows.keys().map(|(from, _)| *from).collect();
        // Also add a flow from the node to itself. That flow carries no traffic, but without it the first node would
        // not appear in `flows`, and later nodes would not find it.
        for other in others.into_iter().chain([id]) {
            for key in [(id, other), (other, id)] {
                flows.insert(key, Flow::new());
            }
        }
    }

    /// Cuts each flow to the node after about `bytes` more bytes (give or take a buffer), to interrupt a transfer in
    /// the middle.
    pub fn cut_after(&self, to: u64, bytes: u64) {
        for flow in self.flows_to(to) {
            flow.cut_after(bytes);
        }
    }

    fn flows_to(&self, id: u64) -> Vec<Arc<Flow>> {
        let flows = self.flows.read().expect("no holder of this lock panics");
        let to = flows.iter().filter(|((_, to), _)| *to == id);
        to.map(|(_, flow)| flow.clone()).collect()
    }

    /// Blocks traffic from `from` to `to`. Traffic in the other direction still arrives.
    pub fn cut_one_way(&self, from: u64, to: u64) {
        self.flow(from, to).cut();
    }

    /// Cuts both ways between two nodes.
    pub fn cut(&self, a: u64, b: u64) {
        self.cut_one_way(a, b);
        self.cut_one_way(b, a);
    }

    /// Cuts a node off from all its peers. Clients still reach it.
    pub fn isolate(&self, id: u64) {
        for ((from, to), flow) in self.flows.read().expect("no holder of this lock panics").iter() {
            if *from == id || *to == id {
                flow.cut();
            }
        }
    }

    /// Undoes all cuts, including those that `cut_after` has scheduled.
    pub fn heal(&self) {
        for flow in self.flows.read().expect("no holder of this lock panics").values() {
            flow.open();
        }
    }

    /// Closes, with a reset at both ends, every connection that `from` has opened to `to`.
    pub fn reset(&self, from: u64, to: u64) {
        self.flow(from, to).reset();
    }

    /// Blocks traffic from `from` to `to`. Such cuts are counted, so they can overlap: each call is undone by one call
    /// to `remove_cut`.
    pub(super) fn add_cut(&self, from: u64, to: u64) {
        self.flow(from, to).hold();
    }

    pub(super) fn remove_cut(&self, from: u64, to: u64) {
        self.flow(from, to).release();
    }

    /// Sets the delay and corruption of the traffic from one node to the other.
    pub fn set_link_quality(&self, from: u64, to: u64, impairment: Impairment) {
        self.flow(from, to).set_impairment(impairment);
    }

    /// Sets the round-trip time between all pairs of nodes.
    pub fn set_round_trip(&self, round_trip: Duration) {
        let delay = round_trip / 2;
        let flows = self.flows.read().expect("no holder of this lock panics");
        flows.values().for_each(|flow| {
            flow.set_impairment(Impairment {
                delay: delay..delay,
                corrupt: 0.0,
            });
        });
    }

    /// Removes delay and corruption from all flows.
    pub fn reset_link_quality(&self) {
        for flow in self.flows.read().expect("no holder of this lock panics").values() {
            flow.set_impairment(Impairment::default());
        }
    }

    fn flow(&self, from: u64, to: u64) -> Arc<Flow> {
        flow(&self.flows, from, to).expect("the test names two nodes of the cluster")
    }
}

fn flow(flows: &Flows, from: u64, to: u64) -> Option<Arc<Flow>> {
    let flows = flows.read().expect("no holder of this lock panics");
    flows.get(&(from, to)).cloned()
}

/// The way in which a proxy identifies the node that opened a connection.
#[derive(Clone)]
enum Caller {
    /// Ask the kernel which process opened the connection.
    Traced(Diallers),
    /// The node in this slot opened the connection. No other node can have, because the proxy runs in that slot's
    /// network namespace.
    At(u64),
}

/// The configuration of a proxy, which forwards connections to the node in one slot.
#[derive(Clone)]
struct ProxyConfig {
    caller: Caller,
    to: u64,
    entry: SocketAddr,
    exit: SocketAddr,
    flows: Flows,
    occupants: Occupants,
}

impl ProxyConfig {
    /// Returns the two flows of a connection: from the node that opened it, and back. Returns `None` if that node
    /// cannot be identified because it is already gone.
    async fn of(&self, far: SocketAddr) -> Option<(Arc<Flow>, Arc<Flow>)> {
        let from = match &self.caller {
            Caller::Traced(diallers) => diallers.node_of_connection(far, self.entry).await.ok()?,
            Caller::At(slot) => self.occupant(*slot)?,
        };
        let to = self.occupant(self.to)?;
        Some((flow(&self.flows, from, to)?, flow(&self.flows, to, from)?))
    }

    fn occupant(&self, slot: u64) -> Option<u64> {
        let occupants = self.occupants.read().expect("no holder of this lock panics");
        occupants.get(&slot).copied()
    }
}

/// A proxy in a network namespace. It needs its own thread, because only a thread that has entered the namespace can
/// open connections from there.
#[derive(Debug)]
struct ProxyThread {
    stop: Option<tokio::sync::oneshot::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl ProxyThread {
    /// Starts the thread and waits until the proxy listens.
    fn start(slot: u64, links: ProxyConfig) -> Result<Self> {
        let (stop, stopped) = tokio::sync::oneshot::channel();
        let (ready, listens) = std::sync::mpsc::sync_channel(1);
        let thread = std::thread::spawn(move || {
            let begun = (|| {
                Namespaces::move_thread(slot)?;
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
                let listener = runtime.block_on(TcpListener::bind(links.entry))?;
                anyhow::Ok((runtime, listener))
            })();
            match begun {
                Ok((runtime, listener)) => {
                    // The send cannot fail, because `start` waits for it.
                    let _ = ready.send(Ok(()));
                    runtime.block_on(async {
                        tokio::select! {
                            () = proxy(listener, links) => {}
                            _ = stopped => {}
                        }
                    });
                }
                Err(error) => {
                    let _ = ready.send(Err(error));
                }
            }
        });
        listens
            .recv()
            .context("the proxy thread exited before it was listening")??;
        Ok(Self {
            stop: Some(stop),
            thread: Some(thread),
        })
    }
}

impl Drop for ProxyThread {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            // An error means that the thread panicked, and the panic has already been printed.
            let _ = thread.join();
        }
    }
}

async fn proxy(listener: TcpListener, links: ProxyConfig) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((inbound, far)) => {
                    let links = links.clone();
                    connections.spawn(async move {
                        match links.of(far).await {
                            Some((forth, back)) => proxy_connection(inbound, links.exit, &forth, &back).await,
                            None => {
                                let _ = inbound.set_zero_linger();
                            }
                        }
                    });
                }
                // `accept` failed because the peer had already hung up, or because file descriptors ran out for a
                // moment. Try again.
                Err(_) => tokio::task::yield_now().await,
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;
    use crate::wait::eventually;

    /// Connects node 1 to node 2 through the proxy and returns both ends. This process plays both nodes, and is
    /// registered as node 1.
    async fn link(network_of: &TcpListener) -> (Network, TcpStream, TcpStream) {
        let exit = network_of.local_addr().expect("it listens");
        let [one, two] = crate::cluster::unused_addresses()
            .expect("a block is free")
            .map(|node| node.peer);
        let diallers = Diallers::default();
        diallers.register(1, std::process::id());
        let network = Network::new(diallers);
        network.add(1, 1, one, one).await.expect("the address is unused");
        network.add(2, 2, two, exit).await.expect("the address is unused");
        let near = TcpStream::connect(two).await.expect("the proxy listens");
        let (far, _) = network_of.accept().await.expect("the proxy connects");
        (network, near, far)
    }

    async fn read(stream: &mut TcpStream, within: Duration) -> bool {
        let mut byte = [0];
        let read = tokio::time::timeout(within, stream.read_exact(&mut byte)).await;
        read.is_ok_and(|read| read.is_ok())
    }

    async fn arrives(stream: &mut TcpStream) -> bool {
        read(stream, Duration::from_secs(10)).await
    }

    async fn is_silent(stream: &mut TcpStream) -> bool {
        !read(stream, Duration::from_millis(200)).await
    }

    #[tokio::test]
    async fn a_one_way_cut_holds_one_direction_back_until_it_heals() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let (network, mut near, mut far) = link(&listener).await;
        network.cut_one_way(1, 2);
        near.write_all(b"a")
            .await
            .expect("the proxy reads or the kernel buffers");
        far.write_all(b"b").await.expect("the proxy reads");
        assert!(is_silent(&mut far).await, "1→2 is cut");
        assert!(arrives(&mut near).await, "2→1 is open");
        network.heal();
        assert!(arrives(&mut far).await, "nothing was lost");
    }

    #[tokio::test]
    async fn a_new_connection_over_a_cut_link_gets_no_answer() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let (network, near, _far) = link(&listener).await;
        network.isolate(2);
        let mut second = TcpStream::connect(near.peer_addr().expect("connected"))
            .await
            .expect("the proxy listens");
        let accepted = tokio::time::timeout(Duration::from_millis(200), listener.accept()).await;
        assert!(accepted.is_err(), "the connection must not reach the other side");
        assert!(is_silent(&mut second).await);
        network.heal();
        listener
            .accept()
            .await
            .expect("the connection arrives after the link is healed");
    }

    #[tokio::test]
    async fn a_flow_with_an_allowance_is_cut_when_it_is_used_up() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let (network, mut near, mut far) = link(&listener).await;
        network.cut_after(2, 2);
        near.write_all(b"a").await.expect("the proxy reads");
        assert!(arrives(&mut far).await);
        let is_cut = || network.flows_to(2).iter().any(|flow| flow.is_cut());
        assert!(!is_cut(), "one byte is left");
        near.write_all(b"b").await.expect("the proxy reads");
        assert!(arrives(&mut far).await);
        let used_up = async || is_cut().then_some(()).ok_or("no flow is cut");
        eventually("the flow is cut", Duration::from_secs(10), used_up)
            .await
            .expect("used up");
        near.write_all(b"c").await.expect("the kernel buffers");
        assert!(is_silent(&mut far).await);
        network.heal();
        assert!(arrives(&mut far).await, "nothing was lost");
    }

    #[tokio::test]
    async fn a_reset_ends_the_connection_at_both_ends() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let (network, mut near, mut far) = link(&listener).await;
        network.reset(1, 2);
        let mut byte = [0];
        assert!(near.read_exact(&mut byte).await.is_err());
        assert!(far.read_exact(&mut byte).await.is_err());
    }
}
