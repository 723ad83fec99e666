//! One simulated node: the production code on a simulated network, clock and disk, together with its clients.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::Context;
use prometheus::Registry;
use quorate_api::Accounts;
use quorate_service::replica::{NewNode, Replica};
use quorate_state_machine::{RunId, VERSION_MAX};
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::MemoryState;
use raft_node::config::{Config, InitialMember, Timers};
use raft_node::lifecycle::start::{Parts, start};
use raft_node::metrics::Metrics;
use raft_node::node::NodeCore;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::clients::probes::Probe;
use crate::clients::{self, CLIENTS, ClientState};
use crate::disk::{Disk, DiskSpeed, Identity, snapshot_dir, sync_loop};
use crate::transport::{Connections, SimulatedListener, SimulatedTcp};
use crate::wall::WallClock;

pub(crate) type Core = Arc<NodeCore<MemoryState>>;

const PEER_PORT: u16 = 7200;
/// The free space that a simulated disk reports. No simulation comes close to using it.
const FREE_BYTES: u64 = 1 << 40;
/// The size limit of the Raft log. It is small enough that nodes occasionally purge their logs during a simulation.
const LOG_BYTES_MAX: u64 = 16 << 10;
/// The time-out of an operator request. The simulation continues without waiting for the result.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The product's default timers.
const HEARTBEAT_MS: u64 = 100;
const ELECTION_MIN_MS: u64 = 500;
const ELECTION_MAX_MS: u64 = 1000;

/// An operator's request to a node.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AdminRequest {
    Snapshot,
    Transfer,
    TransferTo {
        id: u64,
    },
    Probe(Probe),
    Verify,
    Add {
        id: u64,
        replaces: Option<u64>,
    },
    AddReplica {
        id: u64,
    },
    Promote {
        id: u64,
        replaces: Option<u64>,
    },
    Remove {
        id: u64,
    },
    /// Sends a command that panics at this node, or at all.
    Panic {
        at: Option<u64>,
    },
    Skip {
        entry: u64,
    },
}

/// A node, running or not. Holds the data that survives a crash, and handles to the running process.
pub(crate) struct Node {
    pub(crate) id: u64,
    seed: u64,
    dir: PathBuf,
    members: Vec<InitialMember>,
    stage: Arc<ClientState>,
    connections: Connections,
    pub(crate) speed: Arc<DiskSpeed>,
    /// Makes the disk report no free space. Writes still succeed.
    pub(crate) is_full: Arc<AtomicBool>,
    pub(crate) wall_clock: WallClock,
    identity: Arc<Identity>,
    /// How many times the process has been started.
    runs: AtomicU64,
    /// This mutex and those below are held only briefly, never across an await.
    disk: Mutex<Disk>,
    /// An older copy of the disk. If set, the next process starts on it instead of on `disk`.
    copy: Mutex<Option<Disk>>,
    core: Mutex<Option<Core>>,
    orders: Mutex<Option<mpsc::UnboundedSender<AdminRequest>>>,
    /// The reason why the process exited on its own, if it did.
    ended: Arc<Mutex<Option<String>>>,
}

impl Node {
    pub(crate) fn new(
        id: u64,
        seed: u64,
        dir: PathBuf,
        members: Vec<InitialMember>,
        stage: Arc<ClientState>,
        connections: Connections,
    ) -> Arc<Self> {
        Arc::new(Self {
            id,
            seed,
            dir,
            members,
            stage,
            connections,
            speed: Arc::default(),
            is_full: Arc::default(),
            wall_clock: WallClock::new(id, seed),
            identity: Arc::default(),
            runs: AtomicU64::new(0),
            disk: Mutex::new(Disk::empty()),
            copy: Mutex::new(None),
            core: Mutex::new(None),
            orders: Mutex::new(None),
            ended: Arc::default(),
        })
    }

    pub(crate) fn host(&self) -> String {
        host(self.id)
    }

    pub(crate) fn disk(&self) -> Disk {
        lock(&self.disk).clone()
    }

    pub(crate) fn core(&self) -> Option<Core> {
        lock(&self.core).clone()
    }

    /// Returns how many times the process has been started.
    pub(crate) fn run_number(&self) -> u64 {
        self.runs.load(Ordering::Relaxed)
    }

    pub(crate) fn request(&self, order: AdminRequest) {
        if let Some(orders) = &*lock(&self.orders) {
            // A node that is shutting down ignores requests.
            let _ = orders.send(order);
        }
    }

    /// Makes the next process run on `copy`. That process has no clients, and the invariants do not observe it.
    pub(crate) fn start_next_on(&self, copy: Disk) {
        *lock(&self.copy) = Some(copy);
    }

    /// Takes the reason why the process exited on its own, if it did.
    pub(crate) fn take_exit_reason(&self) -> Option<String> {
        lock(&self.ended).take()
    }

    /// Drops the handles to a process that has crashed or exited.
    pub(crate) fn clear_process(&self) {
        *lock(&self.core) = None;
        *lock(&self.orders) = None;
    }

    /// Runs the node's process. Called at every start and restart.
    pub(crate) async fn run(self: Arc<Self>) -> turmoil::Result {
        let run = self.runs.fetch_add(1, Ordering::Relaxed);
        let mut rng = ChaCha8Rng::seed_from_u64(self.seed ^ (self.id << 32) ^ (run << 40));
        let dir = NodeDir::open(&self.dir, self.id)?;
        let copy = lock(&self.copy).take();
        let is_on_copy = copy.is_some();
        let disk = copy.unwrap_or_else(|| {
            let mut disk = lock(&self.disk);
            if run > 0 {
                *disk = disk.after_crash(&mut rng);
            }
            disk.clone()
        });
        disk.check(&dir)?;
        let syncing = sync_loop(disk.log.clone(), self.speed.clone(), ChaCha8Rng::from_rng(&mut rng));
        tokio::spawn(syncing);
        let core = self.start(&dir, &disk, run).await?;
        if is_on_copy {
            return std::future::pending().await;
        }
        *lock(&self.core) = Some(core.clone());
        let (orders, mut given) = mpsc::unbounded_channel();
        *lock(&self.orders) = Some(orders);
        for number in 0..CLIENTS {
            let rng = ChaCha8Rng::from_rng(&mut rng);
            tokio::spawn(clients::run_client(self.stage.clone(), core.clone(), rng, number));
        }
        while let Some(order) = given.recv().await {
            tokio::spawn(execute(self.stage.clone(), core.clone(), order));
        }
        // This line keeps `dir` open until the node stops. The loop above does not end earlier, because `self.orders`
        // holds the channel's sender.
        let _dir = dir;
        Ok(())
    }

    async fn start(&self, dir: &NodeDir, disk: &Disk, run: u64) -> anyhow::Result<Core> {
        let listener = SimulatedListener::bind(PEER_PORT, self.connections.clone())
            .await
            .context("failed to listen")?;
        let (ended, identity, wall) = (self.ended.clone(), self.identity.clone(), self.wall_clock.clone());
        let is_full = self.is_full.clone();
        let parts = Parts {
            store_id: u128::from(self.id) * 1000,
            run: RunId(u128::from(self.id) << 64 | u128::from(run)),
            wall: Arc::new(move || wall.now_ms()),
            transport: Arc::new(SimulatedTcp(self.connections.clone())),
            cluster_id: lock(&self.identity.cluster_id).clone(),
            on_cluster_id: Arc::new(move |id| {
                *lock(&identity.cluster_id) = Some(id.to_owned());
                Ok(())
            }),
            log: disk.log.clone(),
            state: disk.state.clone(),
            snapshot_dir: snapshot_dir(dir),
            free_bytes: Arc::new(move || Ok(if is_full.load(Ordering::Relaxed) { 0 } else { FREE_BYTES })),
            oldest_unsynced: Arc::new(|| None),
            metrics: Metrics::new(&Registry::new())?,
            on_fatal: Arc::new(move |reason| {
                lock(&ended).get_or_insert(reason);
            }),
        };
        start(&self.config(), Box::new(listener), parts, CancellationToken::new()).await
    }

    fn config(&self) -> Config {
        let timers = match round_trip_ms(self.seed) {
            0 => Timers {
                heartbeat_interval_ms: HEARTBEAT_MS,
                election_timeout_min_ms: ELECTION_MIN_MS,
                election_timeout_max_ms: ELECTION_MAX_MS,
            },
            far => Timers::of_round_trip(far),
        };
        let unused = "127.0.0.1:0".parse().expect("it is an address");
        let own = member(self.id);
        Config {
            id: self.id,
            data_dir: self.dir.clone(),
            client_addr: unused,
            peer_addr: unused,
            advertise_client_url: own.client_url,
            advertise_peer_addr: own.peer_addr,
            initial_cluster: self.members.clone(),
            join: Vec::new(),
            log_bytes_max: LOG_BYTES_MAX,
            log_age_max_s: 3600,
            // Keep the journal of room events only briefly, so that old events are deleted during the faults too.
            journal_age_max_s: 8,
            journal_changes_max: 1 << 20,
            disk_free_min: 1,
            // Unused, because the state is in memory.
            block_cache_bytes: 8 << 20,
            verify_interval_s: 0,
            user_rate_limit: 0,
            user_rate_burst: 0,
            file_bytes_max: 100 << 20,
            file_quota: 0,
            search: false,
            cluster_version_max: VERSION_MAX,
            heartbeat_interval_ms: timers.heartbeat_interval_ms,
            election_timeout_min_ms: timers.election_timeout_min_ms,
            election_timeout_max_ms: timers.election_timeout_max_ms,
            insecure_listen: false,
            accounts: Accounts::default(),
            tls: Default::default(),
            audit: None,
        }
    }
}

/// Returns the round-trip time between nodes, or 0 for a local network. Every fifth seed simulates distant nodes, with
/// a constant latency and timers configured to match.
pub(crate) fn round_trip_ms(seed: u64) -> u64 {
    if seed.is_multiple_of(5) { 60 } else { 0 }
}

pub(crate) fn host(id: u64) -> String {
    format!("node-{id}")
}

pub(crate) fn member(id: u64) -> InitialMember {
    InitialMember {
        id,
        peer_addr: format!("{}:{PEER_PORT}", host(id)),
        client_url: format!("http://{}", host(id)),
    }
}

async fn execute(stage: Arc<ClientState>, core: Core, order: AdminRequest) {
    let deadline = (tokio::time::Instant::now() + ADMIN_TIMEOUT).into_std();
    let done = match order {
        AdminRequest::Snapshot => core.take_snapshot().await,
        AdminRequest::Transfer => core.transfer(None, deadline).await.map(|_| ()),
        AdminRequest::TransferTo { id } => core.transfer(Some(id), deadline).await.map(drop),
        AdminRequest::Probe(probe) => return probe.run(&stage, &core).await,
        AdminRequest::Verify => Replica::verify(&*core, deadline).await.map(drop),
        AdminRequest::Add { id, replaces } => core.add_node(new_node(id, replaces), deadline).await.map(drop),
        AdminRequest::AddReplica { id } => core.add_read_replica(new_node(id, None), deadline).await.map(drop),
        AdminRequest::Promote { id, replaces } => core.promote(id, replaces, deadline).await.map(drop),
        AdminRequest::Panic { at } => return clients::cause_panic(&stage, &core, at).await,
        AdminRequest::Skip { entry } => core.skip(entry, deadline).await,
        AdminRequest::Remove { id } => core.remove_node(id, deadline).await,
    };
    if let Err(error) = done {
        tracing::debug!(%error, "an operator request failed");
    }
}

fn new_node(id: u64, replaces: Option<u64>) -> NewNode {
    let InitialMember {
        id,
        peer_addr,
        client_url,
    } = member(id);
    NewNode {
        id,
        client_url,
        peer_addr,
        replaces,
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("a simulation has one thread, and a panic ends it")
}
