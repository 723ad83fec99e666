//! Runs a cluster in this process, with real sockets between the nodes and in-memory stores.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use prometheus::Registry;
use quorate_service::replica::{Level, ReadOptions, Replica, ReplicaError, WriteOptions, WriteResult};
use quorate_state_machine::{
    Caller, Command, Conditions, CreateRoom, Envelope, GetRoom, NewMessage, RoomKind, RunId, SendMessages, SpaceId,
    TypedQuery, VERSION_MAX, VERSION_MIN,
};
use quorate_storage::log::MemoryLog;
use quorate_storage::state::MemoryState;
use raft_node::config::{Config, InitialMember};
use raft_node::lifecycle::start::{OnClusterId, Parts, start};
use raft_node::metrics::Metrics;
use raft_node::node::NodeCore;
use raft_node::raft::types::Member;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::network::Network;

/// The time-out for every wait. It is long enough for a slow machine.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) struct Node {
    pub(crate) core: Arc<NodeCore<MemoryState>>,
    pub(crate) metrics: Metrics,
    /// The free bytes that the node's disk reports.
    pub(crate) free: Arc<AtomicU64>,
    /// Whether the node's disk reports that a write hangs.
    pub(crate) disk_hangs: Arc<AtomicBool>,
    /// The fatal error with which a real node would have exited, if any.
    pub(crate) fatal_error: Arc<Mutex<Option<String>>>,
    log: MemoryLog,
    stop_peers: CancellationToken,
}

pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    members: Vec<InitialMember>,
    /// The ids of the nodes whose build supports only the first cluster version.
    older: BTreeSet<u64>,
    /// The network that carries all connections between the nodes.
    pub(crate) network: Network,
    /// The minimum election time-out. The maximum is twice as long.
    election_timeout_ms: u64,
    /// What a node does to store the cluster's id.
    on_cluster_id: OnClusterId,
    dir: TempDir,
}

impl Cluster {
    pub(crate) async fn start(size: u64) -> Self {
        Self::start_mixed(size, &[]).await
    }

    /// Starts a cluster in which the nodes in `older` run an older build.
    pub(crate) async fn start_mixed(size: u64, older: &[u64]) -> Self {
        let older = older.iter().copied().collect();
        Self { older, ..Self::empty() }.start_nodes(size).await
    }

    /// Starts a cluster whose election time-out is longer than any test, so that no time-out can cause an election.
    pub(crate) async fn start_with_long_timeout(size: u64) -> Self {
        let mut cluster = Self::empty();
        cluster.election_timeout_ms = 60_000;
        cluster.start_nodes(size).await
    }

    /// Starts a cluster whose nodes never succeed in storing its id.
    pub(crate) async fn start_without_stored_id(size: u64) -> Self {
        let mut cluster = Self::empty();
        cluster.on_cluster_id = Arc::new(|_| anyhow::bail!("the disk has failed"));
        cluster.start_nodes(size).await
    }

    /// Starts a cluster of three whose third node died right after the first one had found it.
    pub(crate) async fn start_with_silent_member() -> Self {
        let mut cluster = Self::empty();
        let listeners = [cluster.listen(1).await, cluster.listen(2).await];
        drop(cluster.listen(3).await);
        for (id, listener) in (1..).zip(listeners) {
            cluster.start_node(id, listener).await;
        }
        let member = |initial: &InitialMember| Member {
            peer_addr: initial.peer_addr.clone(),
            client_url: initial.client_url.clone(),
            store_id: u128::from(initial.id) * 1000,
            replaces: None,
            is_replica: false,
        };
        let members: BTreeMap<_, _> = cluster.members.iter().map(|it| (it.id, member(it))).collect();
        cluster.nodes[0].core.raft.initialize(members).await.unwrap();
        cluster
    }

    fn empty() -> Self {
        Self {
            nodes: Vec::new(),
            members: Vec::new(),
            older: BTreeSet::new(),
            network: Network::default(),
            election_timeout_ms: 300,
            on_cluster_id: Arc::new(|_| Ok(())),
            dir: tempfile::tempdir().unwrap(),
        }
    }

    async fn start_nodes(mut self, size: u64) -> Self {
        let mut listeners = Vec::new();
        for id in 1..=size {
            listeners.push((id, self.listen(id).await));
        }
        for (id, listener) in listeners {
            self.start_node(id, listener).await;
        }
        self
    }

    async fn listen(&mut self, id: u64) -> TcpListener {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        self.members.push(InitialMember {
            id,
            peer_addr: listener.local_addr().unwrap().to_string(),
            client_url: format!("http://node-{id}"),
        });
        listener
    }

    /// Starts a node that knows the others and belongs to no cluster yet.
    pub(crate) async fn start_non_member(&mut self, id: u64) -> InitialMember {
        let listener = self.listen(id).await;
        self.start_node(id, listener).await;
        self.members.last().unwrap().clone()
    }

    /// Like `start_non_member`, but the node runs an older build.
    pub(crate) async fn start_older_non_member(&mut self, id: u64) -> InitialMember {
        self.older.insert(id);
        self.start_non_member(id).await
    }

    async fn start_node(&mut self, id: u64, listener: TcpListener) {
        let node = self.start_on(id, listener, MemoryLog::new(), MemoryState::new()).await;
        self.nodes.push(node);
    }

    /// Starts the node at this index again, with its log and another state.
    pub(crate) async fn restart(&mut self, index: usize, state: MemoryState) {
        self.nodes[index].stop().await;
        let InitialMember { id, peer_addr, .. } = &self.members[index];
        let listener = until("the port is free", || std::net::TcpListener::bind(peer_addr).ok()).await;
        listener.set_nonblocking(true).unwrap();
        let (listener, log) = (TcpListener::from_std(listener).unwrap(), self.nodes[index].log.clone());
        self.nodes[index] = self.start_on(*id, listener, log, state).await;
    }

    async fn start_on(&self, id: u64, listener: TcpListener, log: MemoryLog, state: MemoryState) -> Node {
        let config = Config {
            id,
            data_dir: self.dir.path().join(id.to_string()),
            client_addr: "127.0.0.1:0".parse().unwrap(),
            peer_addr: listener.local_addr().unwrap(),
            advertise_client_url: format!("http://node-{id}"),
            advertise_peer_addr: listener.local_addr().unwrap().to_string(),
            initial_cluster: self.members.clone(),
            join: Vec::new(),
            log_bytes_max: 1 << 20,
            log_age_max_s: 3600,
            // With this maximum age, the leader checks every second whether to trim the journal of recent changes.
            journal_age_max_s: 8,
            journal_changes_max: 20,
            disk_free_min: 1 << 20,
            block_cache_bytes: 8 << 20,
            verify_interval_s: 0,
            user_rate_limit: 0,
            user_rate_burst: 0,
            file_bytes_max: 100 << 20,
            file_quota: 0,
            search: false,
            cluster_version_max: if self.older.contains(&id) {
                VERSION_MIN
            } else {
                VERSION_MAX
            },
            heartbeat_interval_ms: 50,
            election_timeout_min_ms: self.election_timeout_ms,
            election_timeout_max_ms: 2 * self.election_timeout_ms,
            insecure_listen: false,
            tls: Default::default(),
            accounts: quorate_api::Accounts::default(),
            audit: None,
        };
        let metrics = Metrics::new(&Registry::new()).unwrap();
        let free = Arc::new(AtomicU64::new(1 << 30));
        let ended = Arc::new(Mutex::new(None));
        let disk_hangs = Arc::new(AtomicBool::new(false));
        let (asked, fatal_reason, hangs) = (free.clone(), ended.clone(), disk_hangs.clone());
        let parts = Parts {
            store_id: u128::from(id) * 1000,
            run: RunId(u128::from(id)),
            wall: Arc::new(raft_node::clock::wall_ms),
            transport: Arc::new(self.network.transport_of(id, &config.advertise_peer_addr)),
            cluster_id: None,
            on_cluster_id: self.on_cluster_id.clone(),
            log: log.clone(),
            state,
            snapshot_dir: config.data_dir.join("snapshot"),
            free_bytes: Arc::new(move || Ok(asked.load(Ordering::Relaxed))),
            oldest_unsynced: Arc::new(move || hangs.load(Ordering::Relaxed).then_some(Duration::from_secs(1))),
            metrics: metrics.clone(),
            on_fatal: Arc::new(move |reason| {
                fatal_reason.lock().unwrap().get_or_insert(reason);
            }),
        };
        let stop_peers = CancellationToken::new();
        let core = start(&config, Box::new(listener), parts, stop_peers.clone())
            .await
            .unwrap();
        Node {
            core,
            metrics,
            free,
            disk_hangs,
            fatal_error: ended,
            log,
            stop_peers,
        }
    }

    /// Waits until all nodes know the same leader, and returns its index in `nodes`.
    pub(crate) async fn leader(&self) -> usize {
        until("one leader is known everywhere", || {
            let leaders: Vec<_> = self.nodes.iter().map(|node| node.core.live_leader()).collect();
            let first = leaders[0]?;
            leaders
                .iter()
                .all(|leader| *leader == Some(first))
                .then_some(first as usize - 1)
        })
        .await
    }

    /// Waits until all nodes are at this cluster version. The leader raises the version by itself.
    pub(crate) async fn until_version(&self, version: u32) {
        until("the cluster is at that version", || {
            let at = |node: &Node| node.core.applied.borrow().version;
            self.nodes.iter().all(|node| at(node) == version).then_some(())
        })
        .await;
    }

    /// Waits until all nodes have applied the same entries, then compares their state hashes.
    pub(crate) async fn assert_equal_states(&self) {
        use quorate_storage::state::StateStore;
        let applied = || -> Vec<_> {
            let states = self.nodes.iter().map(|node| node.core.state.applied().unwrap());
            states.map(|applied| applied.last).collect()
        };
        // The leader also writes on its own, so retry if an entry was applied while hashing.
        let hashes = until("all nodes have applied the same entries", || {
            let before = applied();
            if before.iter().any(|last| *last != before[0]) {
                return None;
            }
            let hashes = self.nodes.iter().map(|node| node.core.state.state_hash().unwrap());
            let hashes: Vec<_> = hashes.collect();
            (applied() == before).then_some(hashes)
        })
        .await;
        assert!(
            hashes.iter().all(|hash| *hash == hashes[0]),
            "the states differ: {hashes:x?}"
        );
    }

    pub(crate) async fn stop(self) {
        for node in &self.nodes {
            node.stop().await;
        }
    }
}

impl Node {
    /// Stops the node as if its process had exited.
    pub(crate) async fn stop(&self) {
        self.core.stopping.cancel();
        self.core.raft.shutdown().await.unwrap();
        self.stop_peers.cancel();
    }

    pub(crate) async fn write(&self, command: Command) -> Result<WriteResult, ReplicaError> {
        self.core
            .write(
                envelope(command),
                WriteOptions {
                    deadline: default_deadline(),
                    redirect: false,
                },
            )
            .await
    }

    pub(crate) async fn read<Q: TypedQuery>(&self, question: Q, level: Level) -> Result<Q::Answer, ReplicaError> {
        let options = ReadOptions {
            deadline: default_deadline(),
            level,
            min_position: None,
        };
        let core: &dyn Replica = &*self.core;
        let answered = core.ask(Caller::Root, question, options).await?;
        Ok(answered.answer.expect("the query is allowed"))
    }

    pub(crate) async fn last_seq(&self, room: &str) -> u64 {
        let room = self.read(GetRoom { room: room.into() }, Level::Linearizable).await;
        room.unwrap().last_seq.0
    }
}

/// Returns a deadline that any working operation meets.
pub(crate) fn default_deadline() -> std::time::Instant {
    std::time::Instant::now() + WAIT_TIMEOUT
}

pub(crate) fn create_room(room: &str) -> Command {
    Command::CreateRoom(CreateRoom {
        room: room.into(),
        kind: RoomKind::Public,
        title: None,
        members: vec![],
        attributes: None,
    })
}

pub(crate) fn send(room: &str, text: String) -> Command {
    let message = NewMessage {
        text,
        ..NewMessage::default()
    };
    Command::SendMessages(SendMessages {
        room: room.into(),
        messages: vec![message],
        batch: false,
    })
}

pub(crate) fn envelope(command: Command) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: "test".to_owned(),
        idempotency: None,
        conditions: Conditions::default(),
        command,
    }
}

/// Polls until the closure returns `Some`, and returns the value. Panics after `WAIT_TIMEOUT`.
pub(crate) async fn until<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let waited = tokio::time::timeout(WAIT_TIMEOUT, async {
        loop {
            if let Some(found) = poll() {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    waited
        .await
        .unwrap_or_else(|_| panic!("timed out waiting until {what}"))
}
