//! What the HTTP API serves while a restored node waits for the other nodes (see
//! [`crate::lifecycle::bootstrap_from_state`]). Probes and `quorate doctor` get answers, as from a node with an empty
//! directory. Everything else gets 503.

use std::time::Instant;

use bytes::Bytes;
use futures::future::{BoxFuture, pending, ready};
use quorate_service::replica::{
    AdminError, Backup, ClusterStatus, Level, MembershipChange, NewNode, NodeStatus, RaftState, ReadOptions, Replica,
    ReplicaError, Verification, WriteOptions, WriteResult,
};
use quorate_state_machine::{AnyQuery, Envelope, Epoch, Position, Revision, SpaceId, Topic, VERSION_MIN, WaiterNode};
use tokio::sync::watch;

pub(crate) struct AwaitingPeers {
    home: WaiterNode,
    /// The nodes that have not answered with an empty directory yet.
    missing: watch::Receiver<Vec<u64>>,
    /// The channel that watchers subscribe to. Its revision never changes while the node waits for its peers.
    revision: watch::Sender<u64>,
    has_data: bool,
}

impl AwaitingPeers {
    pub(crate) fn new(home: WaiterNode, missing: watch::Receiver<Vec<u64>>) -> Self {
        let revision = watch::Sender::new(0);
        Self {
            home,
            missing,
            revision,
            has_data: true,
        }
    }

    /// For a node that has yet to restore its data.
    pub(crate) fn before_restore(home: WaiterNode, missing: watch::Receiver<Vec<u64>>) -> Self {
        Self {
            has_data: false,
            ..Self::new(home, missing)
        }
    }

    fn reason(&self) -> String {
        let missing = &*self.missing.borrow();
        if !self.has_data {
            return match missing.is_empty() {
                true => "it is restoring a backup".to_owned(),
                false => format!("it restores a backup once the nodes {missing:?} have started with empty directories"),
            };
        }
        if missing.is_empty() {
            return "it holds the restored or recovered data for a new cluster, which is starting".to_owned();
        }
        format!(
            "it holds the restored or recovered data for a new cluster, and is waiting for the nodes \
         {missing:?} to start with empty directories"
        )
    }

    fn not_ready<T: Send + 'static, E: From<ReplicaError> + Send + 'static>(&self) -> BoxFuture<'static, Result<T, E>> {
        Box::pin(ready(Err(ReplicaError::NotReady(self.reason()).into())))
    }
}

impl Replica for AwaitingPeers {
    fn readiness(&self) -> Result<(), String> {
        Err(self.reason())
    }

    fn status(&self) -> NodeStatus {
        NodeStatus {
            node: self.home.node,
            leader: None,
            term: 0,
            state: RaftState::Learner,
            position: Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(0)),
            elapsed_ms: 0,
            home: self.home,
        }
    }

    fn cluster(&self, _: Instant) -> BoxFuture<'_, ClusterStatus> {
        Box::pin(ready(ClusterStatus {
            cluster_id: String::new(),
            version: VERSION_MIN,
            nodes: Vec::new(),
            leader: None,
            term: 0,
            failures_tolerated: 0,
            changes: Vec::new(),
        }))
    }

    fn watch(&self, _: Topic) -> watch::Receiver<u64> {
        self.revision.subscribe()
    }

    fn shutting_down(&self) -> BoxFuture<'static, ()> {
        Box::pin(pending())
    }

    fn write(&self, _: Envelope, _: WriteOptions) -> BoxFuture<'_, Result<WriteResult, ReplicaError>> {
        self.not_ready()
    }

    fn read<'a>(&'a self, _: &'a mut dyn AnyQuery, _: ReadOptions) -> BoxFuture<'a, Result<(), ReplicaError>> {
        self.not_ready()
    }

    fn add_node(&self, _: NewNode, _: Instant) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        self.not_ready()
    }

    fn remove_node(&self, _: u64, _: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        self.not_ready()
    }

    fn transfer(&self, _: Option<u64>, _: Instant) -> BoxFuture<'_, Result<u64, AdminError>> {
        self.not_ready()
    }

    fn take_snapshot(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        self.not_ready()
    }

    fn verify(&self, _: Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        self.not_ready()
    }

    fn begin_backup(&self, _: Level, _: Instant) -> BoxFuture<'_, Result<Backup, AdminError>> {
        self.not_ready()
    }

    fn read_backup<'a>(&'a self, _: &'a str, _: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        self.not_ready()
    }
}
