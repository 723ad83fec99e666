//! A cluster of real `quorate serve` processes on loopback, with the operations that tests perform on it.
//!
//! Each cluster has its own temporary folder and loopback addresses. Dropping it stops everything that it started. If
//! the test panicked, it also prints the end of each node's log.

mod accounts;
mod addresses;
mod binary;
mod certificates;
mod clocks;
mod command;
mod copies;
mod disks;
mod faults;
pub mod isolation;
mod loop_disk;
mod membership;
mod namespaces;
mod network;
mod nodes;
mod options;
mod panics;
mod preload;
mod process;
mod readiness;
mod requests;
mod serve;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::thread::ThreadId;
use std::time::Duration;

use tempfile::TempDir;

use self::accounts::Accounts;
pub use self::addresses::{NodeAddresses, unused_addresses};
pub use self::binary::find as built_binary;
use self::certificates::Certificates;
pub use self::clocks::SkewedClock;
pub use self::disks::SmallDisks;
use self::loop_disk::LoopDisk;
pub(crate) use self::membership::is_change_in_progress;
pub use self::membership::{JOIN_TIMEOUT, NewNode, node_of};
use self::namespaces::Namespaces;
pub use self::network::Network;
use self::network::diallers::Diallers;
pub use self::network::flow::Impairment;
use self::network::names::FakeNameServer;
pub use self::network::names::NameServerState;
pub use self::options::Options;
use self::preload::Preloads;
pub use self::preload::SyncCall;
pub use self::process::{Hold, Process};
pub use self::readiness::{LEADER_TIMEOUT, READY_TIMEOUT, wait_ready};
pub use self::serve::{Serve, initial_member};
use crate::http::Http;
use crate::nemesis::FaultRegistry;

/// The time-out from SIGKILL until the process is gone. The kernel first finishes any disk write in progress.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// When this variable is set, a failed test leaves data directories and logs behind.
const KEEP: &str = "QUORATE_TEST_KEEP";
/// How much of each node's log is shown when a test fails.
const TAIL_BYTES: u64 = 4 << 10;

/// One node of a cluster, running or not.
#[derive(Debug)]
pub struct Node {
    /// The index of the node's IP address in the cluster's address block. It equals the node's id, unless the node
    /// reuses another address.
    slot: u64,
    address: SocketAddr,
    url: String,
    data: PathBuf,
    process: Process,
    preloads: Option<Preloads>,
    /// This field is declared after `process`, so that the disk is dropped after the process.
    disk: Option<LoopDisk>,
}

impl Node {
    /// Returns the node's client address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub fn url(&self) -> String {
        self.url.clone()
    }

    pub fn data(&self) -> &Path {
        &self.data
    }

    pub fn process(&self) -> &Process {
        &self.process
    }
}

/// The current and former nodes. They share one lock, so that a leaving node is always in one of the two lists.
#[derive(Debug, Default)]
struct NodeList {
    /// The current nodes, which clients and checkers use.
    nodes: BTreeMap<u64, Arc<Node>>,
    /// The nodes that have left the cluster. They are kept so that their logs can be shown.
    former: Vec<(u64, Arc<Node>)>,
}

impl NodeList {
    fn all(&self) -> Vec<(u64, Arc<Node>)> {
        let nodes = self.nodes.iter().map(|(id, node)| (*id, node.clone()));
        nodes.chain(self.former.iter().cloned()).collect()
    }
}

// Fields are dropped in the order of declaration: first the processes, then the proxies, then the folder and the disks.
#[derive(Debug)]
pub struct Cluster {
    /// The lock is held only briefly, never across an await.
    roster: RwLock<NodeList>,
    network: Option<Network>,
    namespaces: Option<Namespaces>,
    diallers: Diallers,
    block: addresses::Block,
    serve_args: Vec<String>,
    environment: Vec<String>,
    http: Http,
    binary: PathBuf,
    /// `None` if TLS is off.
    certificates: Option<Certificates>,
    /// `None` if the nodes run with `--auth open`.
    accounts: Option<Accounts>,
    uses_hold_points: bool,
    folder: TempDir,
    /// The disk that holds `folder` if the cluster is isolated, which means that its nodes have their own network
    /// namespaces and disks.
    _work_disk: Option<LoopDisk>,
    disks: Option<SmallDisks>,
    clocks: BTreeMap<u64, SkewedClock>,
    preloads: bool,
    /// `None` if the nodes address each other by IP address.
    names: Option<FakeNameServer>,
    /// The record of active faults, which coordinates concurrent fault injectors.
    pub(crate) active_faults: FaultRegistry,
    /// The test's thread, which started the cluster.
    test: ThreadId,
}

impl Cluster {
    /// Returns the URL for this client address.
    fn url_at(&self, client: SocketAddr) -> String {
        match &self.certificates {
            Some(_) => format!("https://{client}"),
            None => format!("http://{client}"),
        }
    }

    fn roster(&self) -> RwLockReadGuard<'_, NodeList> {
        self.roster.read().expect("no holder of this lock panics")
    }

    fn write_roster(&self) -> RwLockWriteGuard<'_, NodeList> {
        self.roster.write().expect("no holder of this lock panics")
    }

    /// Returns the ids of the cluster's nodes, running or not.
    pub fn ids(&self) -> Vec<u64> {
        self.roster().nodes.keys().copied().collect()
    }

    /// Returns the ids of all nodes except this one.
    pub fn others(&self, id: u64) -> Vec<u64> {
        self.ids().into_iter().filter(|other| *other != id).collect()
    }

    pub fn node(&self, id: u64) -> Arc<Node> {
        let node = self.roster().nodes.get(&id).cloned();
        node.unwrap_or_else(|| panic!("the test names node {id}, which is not in the cluster"))
    }

    /// Returns the node, or `None` if it is not in the cluster.
    pub(crate) fn find(&self, id: u64) -> Option<Arc<Node>> {
        self.roster().nodes.get(&id).cloned()
    }

    /// Returns a current or former node of the cluster.
    fn current_or_former(&self, id: u64) -> Arc<Node> {
        let node = self.roster().all().into_iter().find(|(known, _)| *known == id);
        node.map(|(_, node)| node)
            .unwrap_or_else(|| panic!("the test names node {id}, which was never in the cluster"))
    }

    /// Returns the node's client URL, even if the node has left the cluster.
    pub(crate) fn url(&self, id: u64) -> String {
        self.current_or_former(id).url()
    }

    /// Returns the links between the nodes. The cluster must have been started with breakable links.
    pub fn network(&self) -> &Network {
        self.network
            .as_ref()
            .expect("the cluster was started with breakable links")
    }

    pub fn http(&self) -> &Http {
        &self.http
    }

    /// Returns the address at which the nodes can reach this process.
    pub fn receiver_address(&self) -> IpAddr {
        receiver_address(self.namespaces.as_ref())
    }

    /// Returns a folder for the test's own files. It is deleted with the cluster.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub fn endpoints(&self) -> String {
        let urls: Vec<String> = self.roster().nodes.values().map(|node| node.url()).collect();
        urls.join(",")
    }

    fn show_logs(&self) {
        for (id, node) in self.all_nodes() {
            let state = match node.process.ended() {
                Some(status) => format!("ended: {status}"),
                None => "running".to_owned(),
            };
            eprintln!(
                "--- node {id} ({state}), the end of its log ---\n{}",
                node.process.log_tail(TAIL_BYTES)
            );
        }
    }
}

fn receiver_address(namespaces: Option<&Namespaces>) -> IpAddr {
    namespaces.map_or(Ipv4Addr::LOCALHOST.into(), Namespaces::client_address)
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if panics::has_panicked(self.test) {
            self.show_logs();
            if std::env::var_os(KEEP).is_some() {
                self.folder.disable_cleanup(true);
                eprintln!("--- data and logs are kept in {} ---", self.folder.path().display());
            }
        }
    }
}
