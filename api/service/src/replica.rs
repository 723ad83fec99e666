//! The only interface between the service and the cluster. `raft-node` implements [`Replica`]. The tests of
//! `quorate-api` use an in-memory, single-node implementation.

use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::BoxFuture;
use quorate_search::Search;
use quorate_state_machine::backups::{Plan, ScheduleBackups};
use quorate_state_machine::{
    AnyQuery, Caller, Envelope, Outcome, PendingQuery, Position, Query, QueryResult, Revision, SpaceId, Topic,
    TypedQuery, WaiterNode,
};
use tokio::sync::{broadcast, watch};

use crate::files::store::SharedFileStore;
use crate::settings::node::NodeSettings;

pub type SharedReplica = Arc<dyn Replica>;

pub trait Replica: Send + Sync + 'static {
    /// Proposes the command. If this node is not the leader, it forwards the command to the leader once. `Ok` means
    /// that the command was committed on a majority's disks and applied. Its `Outcome` may still be a refusal.
    fn write(&self, envelope: Envelope, options: WriteOptions) -> BoxFuture<'_, Result<WriteResult, ReplicaError>>;

    /// Runs the query against this node's state at the requested level. The result is stored in `question`. Callers
    /// should use `ask`.
    fn read<'a>(
        &'a self,
        question: &'a mut dyn AnyQuery,
        options: ReadOptions,
    ) -> BoxFuture<'a, Result<(), ReplicaError>>;

    /// Returns a channel that is updated whenever the topic may have changed on this node.
    ///
    /// Updates are only hints. The receiver queries the state for the actual change, so nothing is lost when hints are
    /// coalesced. The channel's value is the store's revision after the topic's latest change. A read that starts after
    /// an update sees that change. The initial value may be any earlier revision, or 0.
    fn watch(&self, topic: Topic) -> watch::Receiver<u64>;

    /// Returns the status of this node and its leader. It does no IO, so it is cheap enough to call for every response.
    fn status(&self) -> NodeStatus;

    /// Returns whether auditing is enabled. The default is false.
    fn is_audited(&self) -> bool {
        false
    }

    /// Returns whether any user has a device registered for notifications. The default is false, so none are sent.
    fn has_devices(&self) -> bool {
        false
    }

    /// Returns whether an SMTP server is set. The default is false, so no mail is sent.
    #[doc(hidden)]
    fn has_mail(&self) -> bool {
        false
    }

    /// Returns whether any outgoing hook exists. The default is false, so no hook is called.
    fn has_hooks(&self) -> bool {
        false
    }

    /// Returns whether a scheduled message is due. The default is false, so none is sent.
    #[doc(hidden)]
    fn has_due_messages(&self) -> bool {
        false
    }

    /// Returns the cluster version that this node has applied. By default it is unknown.
    #[doc(hidden)]
    fn cluster_version(&self) -> Option<u32> {
        None
    }

    /// Returns whether an issuer must be asked about a person. The default is false, so none is asked.
    #[doc(hidden)]
    fn has_due_renewals(&self) -> bool {
        false
    }

    /// Returns whether any check of messages may exist. The default is false, so no message is checked.
    fn has_checks(&self) -> bool {
        false
    }

    /// Returns this node's search index. By default there is none.
    fn search(&self) -> Option<Search> {
        None
    }

    /// Returns the time, which the other nodes' clocks correct if this machine's is wrong. The default is this
    /// machine's time.
    fn now(&self) -> jiff::Timestamp {
        jiff::Timestamp::now()
    }

    /// Returns [`Replica::now`] in milliseconds since 1970.
    #[doc(hidden)]
    fn now_ms(&self) -> u64 {
        self.now().as_millisecond().unsigned_abs()
    }

    /// Returns the client URLs of the cluster's nodes, as far as this node knows them. The default is empty.
    fn client_urls(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the cluster's id, its nodes and their tag, as far as this node knows them.
    #[doc(hidden)]
    fn node_list(&self) -> quorate_client::wire::NodeList {
        quorate_client::wire::NodeList::default()
    }

    /// Returns the tag of [`Self::node_list`]. Every response asks for it.
    #[doc(hidden)]
    fn node_list_tag(&self) -> u32 {
        0
    }

    /// Returns the client URLs of nodes that have left, as far as this node remembers them.
    #[doc(hidden)]
    fn former_client_urls(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns `Ok` if this node knows the leader and has applied the log up to the commit index that it obtained from
    /// the leader. Otherwise returns the reason why the node is not ready.
    fn readiness(&self) -> Result<(), String>;

    /// Returns the cluster as this node sees it. Asks the other nodes for their status, within the deadline.
    fn cluster(&self, deadline: Instant) -> BoxFuture<'_, ClusterStatus>;

    /// Returns why the cluster member with this id is not up to date: it is lagging, or it is being refused. The result
    /// dates from the last call of [`Self::cluster`] and needs no IO. The default is `None`.
    fn node_problem(&self, _id: u64) -> Option<String> {
        None
    }

    /// Returns the build of the member with this id, as of the last call of [`Self::cluster`]. The default is `None`.
    #[doc(hidden)]
    fn node_build(&self, _id: u64) -> Option<quorate_client::wire::Build> {
        None
    }

    /// Returns the highest cluster version of a member, as of the last call of [`Self::cluster`]. The default is `None`.
    #[doc(hidden)]
    fn node_version_max(&self, _id: u64) -> Option<u32> {
        None
    }

    /// Chooses the voters that should lead. By default it is refused.
    #[doc(hidden)]
    fn prefer_leaders(&self, _nodes: Vec<u64>, _deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Err(AdminError::Conflict("this store has no preferred leaders".to_owned())) })
    }

    /// Returns whether the operator wants this member to lead. The default is false.
    #[doc(hidden)]
    fn is_preferred_leader(&self, _id: u64) -> bool {
        false
    }

    /// Returns why this node must not serve clients now. By default it may.
    #[doc(hidden)]
    fn may_serve(&self) -> Result<(), String> {
        Ok(())
    }

    /// Returns the member's `data` for `/v1/cluster`, as of the last call of [`Self::cluster`]. The default is `None`.
    #[doc(hidden)]
    fn node_data(&self, _id: u64) -> Option<&'static str> {
        None
    }

    /// Starts replacing a member's state with that of the voter `from`, or of the leader. By default it is refused.
    #[doc(hidden)]
    fn refill(&self, _id: u64, _from: Option<u64>, _deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Err(AdminError::Conflict("this node cannot refill a node".to_owned())) })
    }

    /// Makes the cluster skip the commands of this log entry that it cannot apply. By default it is refused.
    #[doc(hidden)]
    fn skip(&self, _entry: u64, _deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Err(AdminError::Conflict("this node cannot skip a command".to_owned())) })
    }

    /// Starts adding a node or replacing one. Any node forwards this to the leader. Progress is reported in
    /// [`ClusterStatus::changes`]. Repeating a request for a change that is in progress or done returns the same
    /// change.
    fn add_node(&self, node: NewNode, deadline: Instant) -> BoxFuture<'_, Result<MembershipChange, AdminError>>;

    /// Returns whether the member with this id is a read replica. The default is false.
    fn is_read_replica(&self, _id: u64) -> bool {
        false
    }

    /// Like [`Self::add_node`], for a node that never votes. By default it is refused.
    fn add_read_replica(
        &self,
        _node: NewNode,
        _deadline: Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        Box::pin(async { Err(AdminError::Conflict("this store has no read replicas".to_owned())) })
    }

    /// Starts making a read replica a voter, in place of the voter that it `replaces`. By default it is refused.
    fn promote(
        &self,
        id: u64,
        _replaces: Option<u64>,
        _deadline: Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        Box::pin(async move { Err(AdminError::NotFound(format!("node {id} is not a read replica"))) })
    }

    /// Removes a node, and returns when the removal is committed.
    fn remove_node(&self, id: u64, deadline: Instant) -> BoxFuture<'_, Result<(), AdminError>>;

    /// Transfers leadership to a voter and returns the new leader. If `to` is `None`, picks the voter with the most
    /// complete log.
    fn transfer(&self, to: Option<u64>, deadline: Instant) -> BoxFuture<'_, Result<u64, AdminError>>;

    /// Starts taking a snapshot on this node and purging the log that it covers.
    fn take_snapshot(&self) -> BoxFuture<'_, Result<(), AdminError>>;

    /// Makes every node hash its state at the same log entry, and compares the hashes.
    fn verify(&self, deadline: Instant) -> BoxFuture<'_, Result<Verification, AdminError>>;

    /// Like [`Self::verify`], but uses a comparison that has begun at log entry `index` or later, if there is one.
    #[doc(hidden)]
    fn verify_since(&self, _index: u64, deadline: Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        self.verify(deadline)
    }

    /// Asks each node how far it has erased deleted data from its disk. By default there are no nodes.
    fn erasure_progress(&self, _deadline: Instant) -> BoxFuture<'_, Vec<(u64, DiskProgress)>> {
        Box::pin(async { Vec::new() })
    }

    /// Examines all nodes as `quorate doctor` does. By default it is refused.
    fn doctor(&self, _deadline: Instant) -> BoxFuture<'_, Result<Vec<quorate_client::wire::Finding>, AdminError>> {
        Box::pin(async { Err(AdminError::Conflict("this store cannot examine itself".to_owned())) })
    }

    /// Holds a copy of this node's current state, as fresh as `level` requires, so that it can be downloaded in pieces.
    fn begin_backup(&self, level: Level, deadline: Instant) -> BoxFuture<'_, Result<Backup, AdminError>>;

    /// Returns one piece of a backup, numbered from 1. Fails with `NotFound` if the backup has been released or has no
    /// such piece.
    fn read_backup<'a>(&'a self, id: &'a str, piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>>;

    /// Returns one piece of the index of a backup's uploaded files, numbered from 1. By default there is no index.
    fn read_backup_index<'a>(&'a self, _id: &'a str, _piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        Box::pin(async { Err(AdminError::NotFound("the backup has no index".to_owned())) })
    }

    /// Returns the number of uploaded files that were lost, in all pieces of a backup that have been read.
    fn backup_files_lost(&self, _id: &str) -> u64 {
        0
    }

    /// Returns how far a backup that this node holds is checked. By default no backup is checked.
    #[doc(hidden)]
    fn backup_check(&self, _id: &str) -> Result<quorate_client::wire::BackupCheck, AdminError> {
        Err(AdminError::NotFound("this node checks no backups".to_owned()))
    }

    /// Checks that the nodes can keep backups at the plan's place, and returns the command that sets the schedule.
    #[doc(hidden)]
    fn prepare_backups(&self, _plan: Plan) -> BoxFuture<'_, Result<ScheduleBackups, String>> {
        Box::pin(async { Err("this store cannot back itself up".to_owned()) })
    }

    /// Asks the nodes how far they are with the schedule that was set in the revision `since`.
    #[doc(hidden)]
    fn backup_progress(&self, _since: Revision) -> BoxFuture<'_, BackupProgress> {
        Box::pin(async { BackupProgress::default() })
    }

    /// Returns what checks and lists the cluster's settings. By default there is nothing, and they cannot be changed.
    #[doc(hidden)]
    fn settings(&self) -> Option<&dyn NodeSettings> {
        None
    }

    /// Returns the store for file contents. By default there is none, and files cannot be uploaded.
    fn files(&self) -> Option<SharedFileStore> {
        None
    }

    /// Sends short-lived gossip to all other nodes. It is not stored and may be lost.
    fn whisper(&self, _news: Bytes) {}

    /// Sends gossip that only one node needs. By default all nodes get it.
    fn whisper_to(&self, _node: u64, news: Bytes) {
        self.whisper(news);
    }

    /// Subscribes to the gossip of other nodes. By default none arrives.
    fn whispers(&self) -> broadcast::Receiver<Bytes> {
        static NOBODY: LazyLock<broadcast::Sender<Bytes>> = LazyLock::new(|| broadcast::channel(1).0);
        NOBODY.subscribe()
    }

    /// Returns a future that completes when the node starts to shut down. Streams close at that point.
    fn shutting_down(&self) -> BoxFuture<'static, ()>;
}

impl dyn Replica {
    /// Runs a query against this node's state at the requested level.
    pub async fn ask<Q: TypedQuery>(
        &self,
        caller: Caller,
        question: Q,
        options: ReadOptions,
    ) -> Result<QueryResult<Q::Answer>, ReplicaError> {
        let mut asked = PendingQuery::new(Query {
            space: SpaceId::MAIN,
            caller,
            question,
        });
        self.read(&mut asked, options).await?;
        Ok(asked
            .into_answered()
            .expect("the replica has run the query if it returned Ok"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewNode {
    pub id: u64,
    /// `http://host:port` or `https://host:port`
    pub client_url: String,
    /// `host:port`
    pub peer_addr: String,
    /// The voter that this node replaces, in a single membership change.
    pub replaces: Option<u64>,
}

/// A membership change that is in progress or has recently finished.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MembershipChange {
    pub kind: ChangeKind,
    pub node: u64,
    pub replaces: Option<u64>,
    pub step: ChangeStep,
    /// A human-readable description of what the change is waiting for, its progress, or why it failed.
    pub detail: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeKind {
    Add,
    Replace,
    Remove,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeStep {
    /// The leader cannot reach the node yet.
    Contacting,
    /// The node is a learner and is receiving the log or a snapshot.
    CatchingUp,
    /// The node has caught up. The change of voters is in the log but not committed yet.
    Promoting,
    Done,
    Failed,
}

/// Why a cluster change was not started. Nothing has changed, unless the error is `ReplicaError::CommitUnknown`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// 404: no such node.
    #[error("{0}")]
    NotFound(String),
    /// 409 `already_exists`: the id or an address belongs to another node.
    #[error("{0}")]
    AlreadyExists(String),
    /// 409 `conflict`: another change is under way, or the cluster would lose its quorum.
    #[error("{0}")]
    Conflict(String),
    /// 422 `invalid`: the id belongs to a removed node, the node to replace does not exist, or the store belongs to
    /// another cluster.
    #[error("{0}")]
    Invalid(String),
    #[error(transparent)]
    Replica(#[from] ReplicaError),
}

/// The hashes of all nodes' states after one entry of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verification {
    /// The log index at which the states were hashed.
    pub index: u64,
    pub revision: u64,
    /// The hash of each node, sorted by node id.
    pub nodes: Vec<NodeHash>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeHash {
    pub id: u64,
    /// The hash, or the reason why the node provided none.
    pub hash: Result<u128, String>,
    /// Whether the node has a hash that differs from the most common one.
    pub differs: bool,
}

/// How far a node has erased deleted data from its disk.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct DiskProgress {
    /// The latest request that the node has carried out. `None` if the node did not answer.
    pub finished: Option<u64>,
    /// What the node is doing, why it cannot continue, or why it did not answer.
    pub detail: String,
    pub is_blocked: bool,
}

/// A copy of the state that a node holds for download. Its files are concatenated and split into pieces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backup {
    pub id: String,
    pub node: u64,
    pub taken_at_ms: u64,
    pub cluster_id: String,
    /// The cluster version.
    pub version: u32,
    /// The backup contains all changes up to this position, and possibly later ones.
    pub position: Position,
    /// The size of every piece except the last.
    pub piece_bytes: u64,
    pub pieces: u64,
    pub files: Vec<BackupFile>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupFile {
    pub name: String,
    pub bytes: u64,
}

#[derive(Debug, Clone, Copy)]
pub struct WriteOptions {
    pub deadline: Instant,
    /// Set by `?redirect=true`. A follower then returns [`ReplicaError::Redirect`] instead of forwarding the write.
    pub redirect: bool,
}

#[derive(Debug, Clone)]
pub struct WriteResult {
    pub outcome: Outcome,
    /// The position of the state that the response reflects.
    pub position: Position,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Linearizable,
    /// Reads the node's own state, which is never older than a state that the node has served before.
    Local,
    /// Like `Local`, but does not wait for a node to recover after a crash, so the state may be older than one it
    /// served before. Use it only for reads that must work without a quorum and reveal nothing about rooms or messages.
    Present,
}

#[derive(Debug, Clone, Copy)]
pub struct ReadOptions {
    pub deadline: Instant,
    pub level: Level,
    /// The position that this node must reach before it reads, from `X-Quorate-Min-Position`.
    pub min_position: Option<Position>,
}

/// Why the replica returned no result. The variant determines whether a write may have been applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaError {
    /// 307: redirect to the leader's client URL. The write was not proposed.
    #[error("the leader is at {client_url}")]
    Redirect { client_url: String },
    /// 503. The write was not proposed.
    #[error("no leader is known")]
    NoLeader,
    /// 503: the node is catching up, still starting, or behind the requested position. The write was not proposed.
    #[error("this node is not ready: {0}")]
    NotReady(String),
    /// 503. The write was not proposed.
    #[error("this node is shutting down")]
    ShuttingDown,
    /// 429: a queue is full. The write was not proposed.
    #[error("overloaded: {0}")]
    Overloaded(String),
    /// 507. The write was not proposed.
    #[error("the disk is full")]
    DiskFull,
    /// 410: the position belongs to another epoch, that is, to another store or to this store before a backup was
    /// restored.
    #[error(
        "the position is from another epoch (another store, or this one before a restore or recovery): \
     read again without it"
    )]
    PositionExpired,
    /// 504: the write was proposed or forwarded, and may or may not have been applied.
    #[error("the outcome is not known: {0}")]
    CommitUnknown(String),
}

/// The status of a node, as reported in the headers of every response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeStatus {
    pub node: u64,
    pub leader: Option<u64>,
    pub term: u64,
    /// Raft state of this node.
    pub state: RaftState,
    /// The position of this node's current state.
    pub position: Position,
    /// This node's estimate of the replicated clock: its value at the last apply, plus the local time since then. The
    /// estimate includes time without a leader, which the replicated clock does not count. So such time can make a
    /// remaining ttl look shorter, but never longer.
    pub elapsed_ms: u64,
    /// Identifies this node's current process. Requests that wait for a lock through this node are registered under
    /// this identity, so that they do not outlive the process.
    pub home: WaiterNode,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RaftState {
    Leader,
    Follower,
    Candidate,
    Learner,
    Unreachable,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterStatus {
    pub cluster_id: String,
    /// The replicated cluster version.
    pub version: u32,
    pub nodes: Vec<ClusterNode>,
    pub leader: Option<u64>,
    pub term: u64,
    /// How many more voters may fail before writes stop.
    pub failures_tolerated: u64,
    /// The changes that are in progress or have recently finished. They come from the leader, so the list is empty if
    /// there is no leader.
    pub changes: Vec<MembershipChange>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterNode {
    pub id: u64,
    pub client_url: String,
    pub peer_addr: String,
    pub voter: bool,
    pub state: RaftState,
    pub last_log: u64,
    pub applied: u64,
    /// Entries that the leader has and this node has not applied.
    pub lag: u64,
}

/// Extra time after a deadline. The replica enforces deadlines itself; this is a safety net in case it does not.
const DEADLINE_SLACK: Duration = Duration::from_millis(500);

/// Returns the time at which a caller stops waiting for the replica.
pub fn deadline_with_slack(deadline: Instant) -> tokio::time::Instant {
    (deadline + DEADLINE_SLACK).into()
}

/// Returns the position of the state that a result was read from.
pub fn position_of<A>(answered: &QueryResult<A>) -> Position {
    Position::after(answered.epoch, SpaceId::MAIN, answered.revision)
}

/// How far the work on the schedule of backups is. Times are in milliseconds since 1970.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
pub struct BackupProgress {
    pub restorable_ms: Option<u64>,
    pub base_ms: Option<u64>,
    pub proven_ms: Option<u64>,
    pub problems: Vec<quorate_client::wire::BackupProblem>,
}
