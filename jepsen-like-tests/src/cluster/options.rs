//! The settings of a cluster, and how a cluster is built from them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::RwLock;

use anyhow::Result;

use super::accounts::Accounts;
use super::certificates::Certificates;
use super::copies::copy_folder;
use super::isolation::Isolation;
use super::loop_disk::LoopDisk;
use super::namespaces::Namespaces;
use super::network::diallers::Diallers;
use super::network::names::FakeNameServer;
use super::{
    Cluster, Network, SkewedClock, SmallDisks, addresses, built_binary, initial_member, panics, receiver_address,
};
use crate::http::Http;
use crate::nemesis::FaultRegistry;

/// The size of the disk for an isolated cluster's other files, mainly the nodes' logs.
const WORK_DISK_BYTES: u64 = 16 << 30;

/// The options for starting a cluster. The default is three nodes with the product's default settings.
#[derive(Debug)]
pub struct Options {
    nodes: u64,
    links: bool,
    serve_args: Vec<String>,
    environment: Vec<String>,
    disks: Option<SmallDisks>,
    clocks: BTreeMap<u64, SkewedClock>,
    isolation: Option<Isolation>,
    preloads: bool,
    named_peers: bool,
    unreachable_client_urls: bool,
    binary: Option<PathBuf>,
    data: Option<PathBuf>,
    tls: bool,
    receiver: bool,
    accounts: bool,
    backup_key: bool,
    hold_points: bool,
}

impl Cluster {
    pub fn options() -> Options {
        Options {
            nodes: 3,
            links: false,
            serve_args: Vec::new(),
            environment: Vec::new(),
            disks: None,
            clocks: BTreeMap::new(),
            isolation: None,
            preloads: false,
            named_peers: false,
            unreachable_client_urls: false,
            binary: None,
            data: None,
            tls: false,
            receiver: false,
            accounts: false,
            backup_key: false,
            hold_points: true,
        }
    }
}

impl Options {
    /// Sets the number of nodes, usually three or five. They are numbered from 1.
    pub fn nodes(mut self, nodes: u64) -> Self {
        self.nodes = nodes;
        self
    }

    /// Puts a proxy on every link between two nodes, so that [`Cluster::network`] can break it.
    pub fn breakable_links(mut self) -> Self {
        self.links = true;
        self
    }

    /// Adds arguments to every `quorate serve`. `{id}` is replaced with the node's id.
    pub fn serve_args(mut self, args: &[&str]) -> Self {
        self.serve_args.extend(args.iter().map(|arg| (*arg).to_owned()));
        self
    }

    /// Gives all nodes a key for scheduled backups.
    pub fn backup_key(mut self) -> Self {
        self.backup_key = true;
        self
    }

    /// Sets a variable in the environment of every node.
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.environment.push(format!("{name}={value}"));
        self
    }

    /// Puts each node's data directory on the small disk with the same number.
    pub fn small_disks(mut self, disks: SmallDisks) -> Self {
        self.disks = Some(disks);
        self
    }

    /// Makes the nodes address each other by host name, so that [`Cluster::set_name_server`] can break name resolution.
    /// Has no effect with TLS, because the certificates contain only IP addresses.
    pub fn named_peers(mut self) -> Self {
        self.named_peers = true;
        self
    }

    /// Makes the first nodes advertise a port on which they do not listen, so that clients reach only their endpoints.
    pub fn unreachable_client_urls(mut self) -> Self {
        self.unreachable_client_urls = true;
        self
    }

    /// Offsets this node's wall clock.
    pub fn skewed_clock(mut self, id: u64, clock: SkewedClock) -> Self {
        self.clocks.insert(id, clock);
        self
    }

    /// Simulates a separate machine for each node. The node gets its own network namespace, where links can break and
    /// packets can be lost, and its own disk, which can lose power, hang and fill up.
    pub fn isolated(mut self, isolation: Isolation) -> Self {
        self.isolation = Some(isolation);
        self.links = true;
        self
    }

    /// Preloads libfaketime and libfiu, if installed, so that tests can change clocks and fail syncs while the nodes
    /// run.
    pub fn preload_fault_libraries(mut self) -> Self {
        self.preloads = true;
        self
    }

    /// Runs this program instead of the one from this build. The path is resolved again each time a node starts.
    pub fn binary(mut self, binary: &Path) -> Self {
        self.binary = Some(binary.to_owned());
        self
    }

    /// Starts each node with a copy of the directory `node-ID` in this folder.
    pub fn data(mut self, folder: &Path) -> Self {
        self.data = Some(folder.to_owned());
        self
    }

    /// Encrypts all connections, with certificates that `quorate cert` makes.
    pub fn tls(mut self, tls: bool) -> Self {
        self.tls = tls;
        self
    }

    /// Allows the nodes to send requests to [`Cluster::receiver_address`].
    pub fn receiver(mut self, receiver: bool) -> Self {
        self.receiver = receiver;
        self
    }

    /// Starts the nodes with `--auth on`. A call without a token then gets that of root, or that of the user whom it
    /// names ([`Cluster::sign_in`]). Commands get the token of root.
    pub fn accounts(mut self, accounts: bool) -> Self {
        self.accounts = accounts;
        self
    }

    /// With `false`, the cluster treats its program as one without hold points.
    pub fn hold_points(mut self, hold_points: bool) -> Self {
        self.hold_points = hold_points;
        self
    }

    /// Enables everything that faults need: [`Options::preload_fault_libraries`], plus [`Options::isolated`] if
    /// `isolation` is given, or [`Options::breakable_links`] if not.
    pub fn for_faults(self, isolation: Option<Isolation>) -> Self {
        match isolation {
            Some(isolation) => self.isolated(isolation).preload_fault_libraries(),
            None => self.breakable_links().preload_fault_libraries(),
        }
    }

    /// Starts the nodes and waits until all are ready.
    pub async fn start(self) -> Result<Cluster> {
        let cluster = self.prepare().await?;
        cluster.start_all()?;
        cluster.wait_all_ready().await?;
        Ok(cluster)
    }

    async fn prepare(self) -> Result<Cluster> {
        panics::install_hook();
        let (block, namespaces) = match &self.isolation {
            Some(_) => {
                let block = addresses::Block::isolated();
                (block, Some(Namespaces::new(block.clients_ip())?))
            }
            None => (addresses::Block::allocate(self.nodes)?, None),
        };
        let work_disk = match &self.isolation {
            Some(isolation) => Some(LoopDisk::create(isolation.folder().join("work"), WORK_DISK_BYTES)?),
            None => None,
        };
        let mut folder = tempfile::Builder::new();
        folder.prefix("quorate-torture-");
        let mut serve_args = self.serve_args;
        if namespaces.is_some() {
            // `--insecure-listen` is safe here, because only this run can reach the isolated network.
            serve_args.push("--insecure-listen".to_owned());
        }
        if self.receiver {
            let address = receiver_address(namespaces.as_ref());
            serve_args.extend(["--outgoing-allow".to_owned(), address.to_string()]);
        }
        let ids: Vec<u64> = (1..=self.nodes).collect();
        let diallers = Diallers::default();
        let network = self.links.then(|| Network::new(diallers.clone()));
        let binary = self.binary.map_or_else(built_binary, Ok)?;
        let folder = match &work_disk {
            Some(disk) => folder.tempdir_in(disk.mount_point())?,
            None => folder.tempdir()?,
        };
        let certificates = match self.tls {
            true => {
                let addresses: Vec<_> = ids.iter().map(|id| (*id, block.client(*id).ip())).collect();
                Some(Certificates::new(&binary, folder.path(), &addresses)?)
            }
            false => None,
        };
        let accounts = self.accounts.then(|| Accounts::new(folder.path(), &mut serve_args));
        if self.backup_key {
            let key = folder.path().join("backup-key");
            std::fs::write(&key, "5a".repeat(32))?;
            serve_args.extend(["--backup-key-file".to_owned(), key.display().to_string()]);
        }
        let names = (self.named_peers && !self.tls).then(|| FakeNameServer::install(folder.path()));
        let authority = certificates.as_ref().map(Certificates::ca_file);
        let cluster = Cluster {
            roster: RwLock::default(),
            network,
            namespaces,
            diallers,
            block,
            serve_args,
            environment: self.environment,
            http: Http::trusting(authority.as_deref())?,
            binary,
            folder,
            certificates,
            accounts: accounts.transpose()?,
            uses_hold_points: self.hold_points,
            _work_disk: work_disk,
            disks: self.disks,
            clocks: self.clocks,
            preloads: self.preloads,
            names: names.transpose()?,
            active_faults: FaultRegistry::default(),
            test: std::thread::current().id(),
        };
        let listed: Vec<String> = ids
            .iter()
            .map(|id| {
                let mut advertised = block.client(*id);
                if self.unreachable_client_urls {
                    advertised.set_port(1);
                }
                initial_member(*id, cluster.peer_address(*id), &cluster.url_at(advertised))
            })
            .collect();
        for id in &ids {
            cluster.link(*id, *id).await?;
            cluster.make_node(*id, *id, &["--initial-cluster".to_owned(), listed.join(",")])?;
            if let Some(data) = &self.data {
                copy_folder(&data.join(format!("node-{id}")), cluster.node(*id).data())?;
            }
        }
        Ok(cluster)
    }
}
