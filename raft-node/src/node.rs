//! The node as the API and its peers see it: the path of a write and of a read.
//!
//! A write goes to the local proposer if this node leads. Otherwise it is forwarded to the leader, at most one hop. It
//! is retried only while it is certain that it was never proposed. A read waits until this node has applied what the
//! requested level requires, and then reads one snapshot of the local state.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use futures::future::BoxFuture;
use openraft::ReadPolicy;
use openraft::async_runtime::WatchReceiver;
use quorate_client::wire::{BackupCheck, Finding};
use quorate_search::Search;
use quorate_service::admission::background;
use quorate_service::files::store::SharedFileStore;
use quorate_service::replica::{
    AdminError, Backup, BackupProgress, ClusterStatus, DiskProgress, Level, MembershipChange, NewNode, NodeStatus,
    ReadOptions, Replica, ReplicaError, Verification, WriteOptions, WriteResult,
};
use quorate_state_machine::accounts::mail::server::has_mail;
use quorate_state_machine::backups::{Plan, ScheduleBackups};
use quorate_state_machine::bus::hooks;
use quorate_state_machine::chat::messages::due;
use quorate_state_machine::chat::push;
use quorate_state_machine::engine::version;
use quorate_state_machine::feeds::audit;
use quorate_state_machine::moderation::checks;
use quorate_state_machine::planted::{Bug, is_planted};
use quorate_state_machine::{
    AnyQuery, Command, Envelope, Fatal, Outcome, Position, Revision, RunId, SpaceId, Topic, View, WaiterNode,
};
use quorate_storage::hold_points::HoldPoint;
use quorate_storage::log::LogId;
use quorate_storage::state::StateStore;
use quorate_storage::{block_in_place, block_in_place_if};
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::backup::checkpoints::Backups;
use crate::backup::scheduled::progress::Scheduled;
use crate::clock::{Clock, WallClock};
use crate::cluster::admin::unexpected;
use crate::cluster::builds::Builds;
use crate::cluster::failover::Failover;
use crate::cluster::first_version::FirstVersion;
use crate::cluster::leadership::contact::LeaderContact;
use crate::cluster::leadership::preferred::Preferred;
use crate::cluster::own_auth::OwnAuth;
use crate::cluster::reconfiguration::progress::Changes;
use crate::cluster::reports::Reports;
use crate::cluster::round_trips::RoundTrips;
use crate::cluster::state_hashes::StateHashes;
use crate::cluster::time::ClusterTime;
use crate::cluster::versions::Supported;
use crate::config::Tls;
use crate::disk::guard::DiskGuard;
use crate::disk_erasure::progress::ErasureProgress;
use crate::files::{self, Files};
use crate::integrity::status::Integrity;
use crate::keys::https::Https;
use crate::peers::admin::{AdminReply, AdminRequest};
use crate::peers::connection::CallError;
use crate::peers::follower_acks::Sent;
use crate::peers::frame::{Blob, ForwardError, Reply, Request};
use crate::peers::gossip::Gossip;
use crate::peers::{MemberList, Pool, Purpose};
use crate::raft::compaction::trigger::CompactionTrigger;
use crate::raft::forwarded::ForwardedWrites;
use crate::raft::internal_command::{INTERNAL_REQUEST_ID, internal_command};
use crate::raft::proposer::weight::Weight;
use crate::raft::proposer::{ProposeError, Proposer};
use crate::raft::read_index::{ReadIndex, ReadIndexError, round_timeout};
use crate::raft::server_changes::ServerChanges;
use crate::raft::snapshots::Snapshots;
pub use crate::raft::state_machine::Raft;
use crate::raft::state_machine::{AppliedState, Removed};
use crate::raft::types::{DataMetrics, ServerMetrics, to_stored_log_id};
use crate::raft::watchers::Watchers;
use crate::skipping::stall::Stall;

/// The delay between a request's attempts while there is no leader or the leader is unreachable.
const RETRY_AFTER: Duration = Duration::from_millis(10);
/// This margin is subtracted from the time-out of a forwarded write, so that the leader's reply arrives before this
/// node gives up.
const FORWARD_MARGIN: Duration = Duration::from_millis(20);
/// How long to wait for the old leader's reply after a leader change. A leader that handed over replies as soon as the
/// new leader has committed the write. A leader that was replaced because it hangs does not reply.
const OLD_LEADER_REPLY_WAIT: Duration = Duration::from_millis(200);
/// The reason that a node gives for refusing reads just after its start.
pub(crate) const NOT_RECOVERED: &str =
    "it has just started, and its state may be older than what it served before the restart";
/// The time-out for one attempt to catch up with the leader.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);
const CATCH_UP_RETRY_DELAY: Duration = Duration::from_secs(1);

pub struct NodeCore<S: StateStore> {
    /// For methods that start a task.
    pub(crate) this: Weak<Self>,
    pub book: Arc<MemberList>,
    pub raft: Raft<S>,
    /// A receiver of openraft's server metrics. It is cached because each request reads it several times, and each call
    /// to openraft would create and drop a receiver.
    pub server: ServerMetrics,
    /// Clone this receiver to wait for a change of `server`. It ignores the messages of the leader.
    pub(crate) server_changes: ServerChanges,
    /// A receiver of openraft's data metrics. It is cached because each call to openraft would create and drop a
    /// receiver.
    pub data: DataMetrics,
    pub state: S,
    pub pool: Arc<Pool>,
    pub applied: watch::Receiver<AppliedState>,
    /// The former members, as of the last applied entry. The member list learns of them a moment later.
    pub(crate) removed: watch::Receiver<Removed>,
    /// The id of the last entry that the Raft log had when this process started.
    pub tail: Option<LogId>,
    /// The time of the next expiry. It is separate from `applied` because it changes less often.
    pub next_expiry: watch::Receiver<Option<u64>>,
    pub watchers: Arc<Watchers>,
    pub proposer: Proposer,
    pub(crate) forwarded: ForwardedWrites,
    pub reads: ReadIndex,
    /// The highest commit index that a round of reads has passed to the Raft core.
    pub(crate) commit_from_reads: AtomicU64,
    /// The lock is held only briefly, never across an await.
    pub(crate) preferred: std::sync::Mutex<Preferred>,
    pub contact: LeaderContact,
    pub round_trips: RoundTrips,
    pub failover: Failover,
    pub changes: Changes,
    pub hashes: StateHashes,
    pub(crate) integrity: Integrity,
    pub(crate) stall: Arc<Stall>,
    /// The search index, if this node keeps one. It is set before the node serves clients.
    pub search: OnceLock<Search>,
    /// The node's metrics. It is set before the node serves clients.
    pub(crate) registry: OnceLock<prometheus::Registry>,
    pub whispers: Gossip,
    pub backups: Backups,
    pub(crate) scheduled: Scheduled,
    pub(crate) files: OnceLock<Weak<Files<S>>>,
    /// The wall-clock time on which most nodes agree. It is used for timestamps, not for expiry.
    pub wall: WallClock,
    pub(crate) time: Arc<ClusterTime>,
    pub(crate) reports: Reports,
    pub(crate) builds: Builds,
    pub(crate) own_auth: OwnAuth,
    /// The certificate for the public name, if this node keeps one.
    pub(crate) https: OnceLock<Arc<Https>>,
    /// Held by the leader while it begins a comparison of all nodes' states.
    pub verifying: tokio::sync::Mutex<()>,
    pub disk: DiskGuard,
    pub compaction: CompactionTrigger,
    pub(crate) snapshots: Snapshots<S>,
    pub(crate) erasure: ErasureProgress,
    /// The cluster versions that this build supports.
    pub versions: Supported,
    pub(crate) first_version: FirstVersion,
    pub clock: Clock,
    /// The id of this process. It changes at every restart.
    pub run: RunId,
    /// The TLS settings, used here to verify other nodes at their client URLs.
    pub tls: Tls,
    /// The directory for snapshots from other nodes, and for the checkpoints of backups.
    pub incoming_dir: PathBuf,
    /// Cancelled when shutdown begins.
    pub stopping: CancellationToken,
    /// Tests set this to make a leader send no periodic heartbeats. openraft's own switch has no effect on them.
    pub are_heartbeats_paused: AtomicBool,
    /// Set when the node stops because the cluster refuses its id.
    pub(crate) is_id_refused: AtomicBool,
    /// Set until a node that replaces itself is ready for the first time.
    pub(crate) is_rejoining: AtomicBool,
    /// The hook that ends the process after a fatal error, such as a damaged state.
    pub on_fatal: quorate_storage::FatalHook,
}

impl<S: StateStore> NodeCore<S> {
    /// Spawns a task whose panic stops the node.
    pub(crate) fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        crate::tasks::spawn_critical(name, self.on_fatal.clone(), task);
    }

    /// Reads the state. If that fails, stops the node and returns `None`.
    pub(crate) fn read_or_stop<T>(&self, read: impl FnOnce(&dyn View) -> Result<T, Fatal>) -> Option<T> {
        let found = self.state.read(read);
        found.map_err(|error| (self.on_fatal)(error.to_string())).ok()
    }

    /// Like [`Self::read_or_stop`], for a read that may take long.
    pub(crate) fn scan_or_stop<T>(&self, read: impl FnOnce(&dyn View) -> Result<T, Fatal>) -> Option<T> {
        block_in_place(|| self.read_or_stop(read))
    }

    pub(crate) async fn is_initialized(&self) -> anyhow::Result<bool> {
        let asked = self.raft.is_initialized().await;
        asked.context("failed to ask the Raft core whether the cluster is initialised")
    }

    /// Returns whether this store has neither log entries nor a vote, and so has never been part of a cluster.
    pub fn is_empty(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index.is_none() && metrics.vote.leader_id.term == 0
    }

    // ---- writes ----

    pub(crate) async fn write_command(&self, command: Bytes, options: WriteOptions) -> Result<Outcome, ReplicaError> {
        self.write_until(command, None, options, || self.stopping.is_cancelled())
            .await
    }

    /// Writes a command of this node itself, through whichever node leads.
    pub(crate) async fn write_own(&self, command: Command, within: Duration) -> Result<Outcome, ReplicaError> {
        let options = WriteOptions {
            deadline: (Instant::now() + within).into_std(),
            redirect: false,
        };
        let command = internal_command(command, INTERNAL_REQUEST_ID).encode();
        self.write_command(command.into(), options).await
    }

    /// Writes a command, retrying until the deadline. Fails with `ShuttingDown` once `is_over` returns true.
    async fn write_until(
        &self,
        command: Bytes,
        weight: Option<Weight>,
        options: WriteOptions,
        is_over: impl Fn() -> bool,
    ) -> Result<Outcome, ReplicaError> {
        let deadline = Instant::from_std(options.deadline);
        let mut leadership = self.server_changes.clone();
        loop {
            if is_over() {
                return Err(ReplicaError::ShuttingDown);
            }
            self.integrity.check_usable().map_err(ReplicaError::NotReady)?;
            self.stall.check().map_err(ReplicaError::NotReady)?;
            drop(leadership.borrow_and_update());
            let leader = self.leader_hint();
            let attempt = match leader {
                Some(leader) if leader == self.book.id => {
                    if self.disk.refuses_request(&command, &self.state) {
                        return Err(ReplicaError::DiskFull);
                    }
                    self.proposer
                        .propose_weighed(command.clone(), weight, deadline)
                        .await
                        .map_err(|error| self.classify_error(error))
                }
                // Never redirect a client to a leader that has gone silent.
                Some(leader) if options.redirect => {
                    match self
                        .book
                        .client_url(leader)
                        .filter(|_| self.live_leader() == Some(leader))
                    {
                        Some(client_url) => return Err(ReplicaError::Redirect { client_url }),
                        None => Err(Attempt::Retry),
                    }
                }
                // Wait for the next leader, because a write that is sent to a lost one has an unknown outcome.
                Some(_) if self.failover.is_lost(self.vote()) => Err(Attempt::Retry),
                Some(leader) => Box::pin(self.forward(leader, command.clone(), deadline)).await,
                None => Err(Attempt::Retry),
            };
            match attempt {
                Ok(outcome) => return Ok(outcome),
                Err(Attempt::Final(error)) => return Err(error),
                Err(Attempt::Retry) => {}
            }
            let pause = async {
                tokio::select! {
                    changed = leadership.changed() => if changed.is_err() {
                        // The Raft core has stopped, so the process is about to exit.
                        std::future::pending::<()>().await;
                    },
                    () = tokio::time::sleep(RETRY_AFTER) => {}
                }
            };
            if tokio::time::timeout_at(deadline, pause).await.is_err() {
                return Err(ReplicaError::NoLeader);
            }
        }
    }

    fn classify_error(&self, error: ProposeError) -> Attempt {
        Attempt::Final(match error {
            ProposeError::NotLeader => return Attempt::Retry,
            ProposeError::Overloaded => ReplicaError::Overloaded("too many writes are queued at the leader".to_owned()),
            ProposeError::Expired => ReplicaError::NoLeader,
            ProposeError::Stopped => ReplicaError::ShuttingDown,
            ProposeError::Unknown(reason) => ReplicaError::CommitUnknown(reason),
        })
    }

    async fn forward(&self, leader: u64, command: Bytes, deadline: Instant) -> Result<Outcome, Attempt> {
        let time_left = || deadline.saturating_duration_since(Instant::now());
        if !self.pool.is_connected(leader, Purpose::Forward) {
            // A write that is not sent yet can go to the next leader at once.
            let is_connected = tokio::select! {
                biased;
                dialled = Box::pin(self.pool.connection(leader, Purpose::Forward, time_left())) => dialled.is_ok(),
                _ = self.leader_replaced(leader) => false,
            };
            if !is_connected {
                return Err(Attempt::Retry);
            }
        }
        let within = time_left();
        if within <= FORWARD_MARGIN {
            // There is no time left for a reply. Do not send the write, so that its outcome stays known.
            return Err(Attempt::Retry);
        }
        let timeout_ms = u64::try_from(within.saturating_sub(FORWARD_MARGIN).as_millis()).unwrap_or(u64::MAX);
        let request = Request::Forward {
            command: Blob(command),
            timeout_ms,
        };
        let unknown = |reason: String| Err(Attempt::Final(ReplicaError::CommitUnknown(reason)));
        let asked = self.pool.call(leader, Purpose::Forward, request, within);
        let reply = tokio::select! {
            biased;
            reply = asked => reply,
            () = self.reply_overdue(leader) => return unknown(format!("leader {leader} was replaced before it replied")),
        };
        match reply {
            Ok(Reply::Forward(Ok(outcome))) => match Outcome::decode(&outcome.0) {
                Ok(outcome) => Ok(outcome),
                Err(error) => unknown(error.to_string()),
            },
            Ok(Reply::Forward(Err(error))) => Err(match error {
                // A node that does not lead refuses the write instead of forwarding it again, so retrying is safe.
                ForwardError::NotLeader | ForwardError::ShuttingDown => Attempt::Retry,
                ForwardError::Expired => Attempt::Final(ReplicaError::NoLeader),
                ForwardError::Overloaded(reason) => Attempt::Final(ReplicaError::Overloaded(reason)),
                ForwardError::DiskFull => Attempt::Final(ReplicaError::DiskFull),
                ForwardError::Unknown(reason) => Attempt::Final(ReplicaError::CommitUnknown(reason)),
            }),
            Ok(other) => unknown(format!("unexpected reply {other:?}")),
            Err(CallError::NotSent(_) | CallError::Closed) => Err(Attempt::Retry),
            Err(error) => unknown(format!(
                "the write was forwarded to node {leader}, but no result came back: {error}"
            )),
        }
    }

    /// Waits until `leader` has been replaced, and its reply to a forwarded write is no longer expected.
    async fn reply_overdue(&self, leader: u64) {
        let vote = self.vote();
        self.leader_replaced(leader).await;
        if !self.failover.was_silent(vote) {
            tokio::time::sleep(OLD_LEADER_REPLY_WAIT).await;
        }
    }

    /// Proposes or refuses a write that another node has forwarded. It is never forwarded again.
    pub async fn propose_forwarded(&self, command: Bytes, timeout_ms: u64) -> Result<Outcome, ForwardError> {
        let _in_progress = self.forwarded.begin();
        if self.stopping.is_cancelled() {
            return Err(ForwardError::ShuttingDown);
        }
        if !self.leads() || self.integrity.is_quarantined() {
            return Err(ForwardError::NotLeader);
        }
        if self.disk.refuses_request(&command, &self.state) {
            return Err(ForwardError::DiskFull);
        }
        // 60 s is the largest `Request-Timeout-Ms` that the API allows.
        let deadline = Instant::now() + Duration::from_millis(timeout_ms.min(60_000));
        self.proposer
            .propose(command, deadline)
            .await
            .map_err(|error| match self.classify_error(error) {
                Attempt::Retry => ForwardError::NotLeader,
                Attempt::Final(ReplicaError::NoLeader) => ForwardError::Expired,
                Attempt::Final(ReplicaError::Overloaded(reason)) => ForwardError::Overloaded(reason),
                Attempt::Final(ReplicaError::ShuttingDown) => ForwardError::ShuttingDown,
                Attempt::Final(ReplicaError::CommitUnknown(reason)) => ForwardError::Unknown(reason),
                Attempt::Final(other) => ForwardError::Unknown(other.to_string()),
            })
    }

    // ---- reads ----

    /// Confirms with a round of heartbeats that this node leads, and returns the log id that a read must wait for.
    pub async fn local_read_index(&self) -> Result<LogId, String> {
        if is_planted(Bug::ReadWithoutQuorum)
            && self.leads()
            && let Some(applied) = self.applied.borrow().log_id
        {
            return Ok(applied);
        }
        let began = Instant::now();
        let (read, _) = self
            .raft
            .get_read_log_id(ReadPolicy::ReadIndex)
            .await
            .map_err(|error| error.to_string())?;
        let log_id = to_stored_log_id(*read.log_id());
        let since = Sent {
            // The log id that openraft returns for a read is always from the leader's current term, so it gives the
            // term in which followers must have answered.
            term: log_id.term,
            at: began,
        };
        let voters = || {
            let membership = self.server.borrow_watched().membership_config.clone();
            membership.membership().get_joint_config().clone()
        };
        let (acks, within) = (&self.pool.followed, round_timeout(self.round_trips.expected()));
        match acks.wait_for_majority(since, self.book.id, within, voters).await {
            true => Ok(log_id),
            false => Err(
                "no majority confirmed the leader in time: check that most nodes are running and can reach each \
             other"
                    .to_owned(),
            ),
        }
    }

    /// Gets one read index from the leader, for all reads that are waiting on this node.
    pub async fn read_index_round(&self, within: Duration) -> Result<LogId, String> {
        match self.leader_hint() {
            None => Err("no leader is known".to_owned()),
            Some(leader) => tokio::select! {
                biased;
                answer = self.read_index_from(leader, within) => answer,
                _ = self.leader_replaced(leader) => Err(format!("leader {leader} was replaced before it replied")),
            },
        }
    }

    async fn read_index(&self, deadline: Instant) -> Result<LogId, ReplicaError> {
        loop {
            if self.stopping.is_cancelled() {
                return Err(ReplicaError::ShuttingDown);
            }
            self.stall.check().map_err(ReplicaError::NotReady)?;
            match tokio::time::timeout_at(deadline, self.reads.get()).await {
                Ok(Ok(log_id)) => return Ok(log_id),
                Ok(Err(ReadIndexError::Overloaded)) => {
                    return Err(ReplicaError::Overloaded(
                        "too many reads are queued on this node".to_owned(),
                    ));
                }
                Ok(Err(ReadIndexError::NotConfirmed(reason))) => {
                    tracing::debug!(%reason, "failed to confirm the leader for a batch of linearizable reads")
                }
                Err(_) => return Err(ReplicaError::NoLeader),
            }
            if tokio::time::timeout_at(deadline, tokio::time::sleep(RETRY_AFTER))
                .await
                .is_err()
            {
                return Err(ReplicaError::NoLeader);
            }
        }
    }

    /// Waits until this node has applied everything that was committed before the call.
    pub(crate) async fn catch_up(&self) -> Result<(), ReplicaError> {
        self.catch_up_by(Instant::now() + CATCH_UP_TIMEOUT).await
    }

    /// Repeats [`Self::catch_up`] until it succeeds. Returns `false` if the node stops first.
    pub(crate) async fn catch_up_unless_stopping(&self) -> bool {
        while self.catch_up().await.is_err() {
            if self.stopping.is_cancelled() {
                return false;
            }
            tokio::time::sleep(CATCH_UP_RETRY_DELAY).await;
        }
        true
    }

    pub(crate) async fn catch_up_by(&self, deadline: Instant) -> Result<(), ReplicaError> {
        let index = self.read_index(deadline).await?.index;
        self.wait_applied(index, None, deadline).await
    }

    /// Returns whether this node's state is at least as new as any state that it served before it restarted.
    ///
    /// Every entry that the node had applied was in its log and was committed, so every later leader has that entry
    /// too. The state therefore includes all those entries once it has applied the entry that ended the log at startup
    /// (`tail`), or an entry of a newer term.
    pub(crate) fn has_recovered(&self, now: &AppliedState) -> bool {
        now.log_id >= self.tail
    }

    /// Clients keep coming to the address of a node that replaces itself. They must not wait for its snapshot.
    fn check_rejoined(&self) -> Result<(), ReplicaError> {
        if self.is_rejoining.load(Ordering::Relaxed) {
            NodeCore::readiness(self).map_err(ReplicaError::NotReady)?;
        }
        Ok(())
    }

    async fn wait_recovered(&self, deadline: Instant) -> Result<(), ReplicaError> {
        let mut applied = self.applied.clone();
        match tokio::time::timeout_at(deadline, applied.wait_for(|now| self.has_recovered(now))).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ReplicaError::ShuttingDown),
            Err(_) => Err(ReplicaError::NotReady(NOT_RECOVERED.to_owned())),
        }
    }

    async fn wait_applied(&self, index: u64, min: Option<Position>, deadline: Instant) -> Result<(), ReplicaError> {
        let revision = min.map(|position| position.revision).unwrap_or_default();
        let mut applied = self.applied.clone();
        let reached = applied.wait_for(|now| now.index() >= index && now.revision >= revision);
        match tokio::time::timeout_at(deadline, reached).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ReplicaError::ShuttingDown),
            Err(_) => Err(ReplicaError::NotReady(
                "it has not caught up in time with the writes that this request must see".to_owned(),
            )),
        }
    }

    /// Waits until the state is as new as `options` requires, then answers the query from it.
    async fn read_state(&self, question: &mut dyn AnyQuery, options: ReadOptions) -> Result<(), ReplicaError> {
        let deadline = Instant::from_std(options.deadline);
        self.integrity.check_usable().map_err(ReplicaError::NotReady)?;
        if let Some(min) = options.min_position
            && min.epoch != self.applied.borrow().epoch
        {
            return Err(ReplicaError::PositionExpired);
        }
        let index = match options.level {
            Level::Linearizable => {
                self.check_rejoined()?;
                self.read_index(deadline).await?.index
            }
            Level::Local => {
                self.wait_recovered(deadline).await?;
                0
            }
            Level::Present => 0,
        };
        self.wait_applied(index, options.min_position, deadline).await?;
        // The entries that this request has waited for may require accounts.
        self.check_accounts().map_err(ReplicaError::NotReady)?;
        let refused = self.book.confirmations.check();
        refused.map_err(|refusal| ReplicaError::NotReady(refusal.to_string()))?;
        let (may_take_long, is_background) = (question.may_take_long(), question.is_background());
        let mut answer = || self.state.read(|view| question.put_to(view));
        let read = move || {
            if is_background {
                background::run(answer)
            } else {
                answer()
            }
        };
        block_in_place_if(may_take_long, read).map_err(|error| {
            (self.on_fatal)(error.to_string());
            ReplicaError::ShuttingDown
        })
    }
}

/// The ways in which one attempt to write can fail.
enum Attempt {
    /// The write was certainly not proposed. Find the leader and try again.
    Retry,
    Final(ReplicaError),
}

impl<S: StateStore> Replica for NodeCore<S> {
    fn write(&self, envelope: Envelope, options: WriteOptions) -> BoxFuture<'_, Result<WriteResult, ReplicaError>> {
        Box::pin(async move {
            self.check_rejoined()?;
            let encoded = envelope.encode();
            let needed = version::needed_by(&envelope, &encoded);
            self.await_version(needed, Instant::from_std(options.deadline)).await?;
            // Commands that add a record to the audit log are still written while the node shuts down.
            let is_note = matches!(envelope.command, Command::NoteAudit(_));
            let is_over = || self.stopping.is_cancelled() && !is_note;
            let weight = Weight::of_decoded(Some(&envelope), encoded.len());
            drop(envelope);
            let outcome = self.write_until(encoded.into(), Some(weight), options, is_over).await?;
            HoldPoint::WriteApplied.reach().await;
            let position = Position::after(outcome.epoch, SpaceId::MAIN, outcome.revision);
            Ok(WriteResult { outcome, position })
        })
    }

    fn read<'a>(
        &'a self,
        question: &'a mut dyn AnyQuery,
        options: ReadOptions,
    ) -> BoxFuture<'a, Result<(), ReplicaError>> {
        Box::pin(self.read_state(question, options))
    }

    fn watch(&self, topic: Topic) -> watch::Receiver<u64> {
        self.watchers.watch(topic)
    }

    fn status(&self) -> NodeStatus {
        let term = self.term();
        let applied = *self.applied.borrow();
        NodeStatus {
            node: self.book.id,
            position: Position::after(applied.epoch, SpaceId::MAIN, applied.revision),
            leader: self.live_leader(),
            term,
            state: self.raft_state().into_api(),
            elapsed_ms: applied.estimated_ms(),
            home: WaiterNode {
                node: self.book.id,
                run: self.run,
            },
        }
    }

    fn is_audited(&self) -> bool {
        // Ignore errors here: an unreadable state stops the node at its next request.
        let is_kept = self.state.read(|view| audit::is_enabled(view, SpaceId::MAIN));
        is_kept.unwrap_or_default()
    }

    fn has_devices(&self) -> bool {
        let any = self.state.read(|view| push::has_devices(view, SpaceId::MAIN));
        any.unwrap_or_default()
    }

    fn has_mail(&self) -> bool {
        self.state
            .read(|view| has_mail(view, SpaceId::MAIN))
            .unwrap_or_default()
    }

    fn has_hooks(&self) -> bool {
        let any = self.state.read(|view| hooks::has_hooks(view, SpaceId::MAIN));
        any.unwrap_or_default()
    }

    fn has_due_messages(&self) -> bool {
        let now_ms = self.time.now_ms();
        let any = self.state.read(|view| due::is_any_due(view, SpaceId::MAIN, now_ms));
        any.unwrap_or_default()
    }

    fn has_checks(&self) -> bool {
        let any = self.state.read(|view| checks::has_checks(view, SpaceId::MAIN));
        any.unwrap_or(true)
    }

    fn search(&self) -> Option<Search> {
        self.search.get().cloned()
    }

    fn now(&self) -> jiff::Timestamp {
        let now_ms = i64::try_from(self.time.now_ms()).unwrap_or(i64::MAX);
        jiff::Timestamp::from_millisecond(now_ms).unwrap_or(jiff::Timestamp::MAX)
    }

    fn client_urls(&self) -> Vec<String> {
        self.book
            .members()
            .into_values()
            .map(|member| member.client_url)
            .collect()
    }

    fn readiness(&self) -> Result<(), String> {
        NodeCore::readiness(self)
    }

    fn cluster(&self, deadline: std::time::Instant) -> BoxFuture<'_, ClusterStatus> {
        Box::pin(self.cluster_status(Instant::from_std(deadline)))
    }

    fn node_problem(&self, id: u64) -> Option<String> {
        NodeCore::node_problem(self, id)
    }

    fn node_build(&self, id: u64) -> Option<quorate_client::wire::Build> {
        self.builds.of(id)
    }

    fn prefer_leaders(&self, nodes: Vec<u64>, deadline: std::time::Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.store_preference(nodes, deadline))
    }

    fn is_preferred_leader(&self, id: u64) -> bool {
        self.preferred().contains(id)
    }

    fn node_version_max(&self, id: u64) -> Option<u32> {
        self.builds.version_max_of(id)
    }

    fn may_serve(&self) -> Result<(), String> {
        self.check_may_serve()
    }

    fn node_data(&self, id: u64) -> Option<&'static str> {
        self.integrity.summary_of(id)
    }

    fn refill(
        &self,
        id: u64,
        from: Option<u64>,
        deadline: std::time::Instant,
    ) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.request_refill(id, from, Instant::from_std(deadline)))
    }

    fn skip(&self, entry: u64, deadline: std::time::Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.request_skip(entry, Instant::from_std(deadline)))
    }

    fn add_node(
        &self,
        node: NewNode,
        deadline: std::time::Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        let request = AdminRequest::AddNode {
            id: node.id,
            client_url: node.client_url,
            peer_addr: node.peer_addr,
            replaces: node.replaces,
        };
        Box::pin(self.begin_change(request, deadline))
    }

    fn is_read_replica(&self, id: u64) -> bool {
        self.book.is_replica(id)
    }

    fn add_read_replica(
        &self,
        node: NewNode,
        deadline: std::time::Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        let request = AdminRequest::AddReplica {
            id: node.id,
            client_url: node.client_url,
            peer_addr: node.peer_addr,
            replaces: node.replaces,
        };
        Box::pin(self.begin_change(request, deadline))
    }

    fn promote(
        &self,
        id: u64,
        replaces: Option<u64>,
        deadline: std::time::Instant,
    ) -> BoxFuture<'_, Result<MembershipChange, AdminError>> {
        Box::pin(self.begin_change(AdminRequest::Promote { id, replaces }, deadline))
    }

    fn remove_node(&self, id: u64, deadline: std::time::Instant) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async move {
            match self
                .admin(AdminRequest::RemoveNode { id }, Instant::from_std(deadline))
                .await?
            {
                AdminReply::Done => Ok(()),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn transfer(&self, to: Option<u64>, deadline: std::time::Instant) -> BoxFuture<'_, Result<u64, AdminError>> {
        Box::pin(async move {
            match self
                .admin(AdminRequest::Transfer { to }, Instant::from_std(deadline))
                .await?
            {
                AdminReply::Transferred(leader) => Ok(leader),
                other => Err(unexpected(&other)),
            }
        })
    }

    fn take_snapshot(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async move {
            self.integrity.check_usable().map_err(ReplicaError::NotReady)?;
            self.compaction.ask();
            Ok(())
        })
    }

    fn verify(&self, deadline: std::time::Instant) -> BoxFuture<'_, Result<Verification, AdminError>> {
        Box::pin(self.compare_states(AdminRequest::Verify, deadline))
    }

    fn verify_since(
        &self,
        index: u64,
        deadline: std::time::Instant,
    ) -> BoxFuture<'_, Result<Verification, AdminError>> {
        Box::pin(self.compare_states(AdminRequest::VerifySince { index }, deadline))
    }

    fn erasure_progress(&self, deadline: std::time::Instant) -> BoxFuture<'_, Vec<(u64, DiskProgress)>> {
        Box::pin(self.poll_erasure(Instant::from_std(deadline)))
    }

    fn doctor(&self, deadline: std::time::Instant) -> BoxFuture<'_, Result<Vec<Finding>, AdminError>> {
        Box::pin(self.examine_members(Instant::from_std(deadline)))
    }

    fn files(&self) -> Option<SharedFileStore> {
        Some(Arc::new(files::Store(self.file_storage()?)))
    }

    fn begin_backup(&self, level: Level, deadline: std::time::Instant) -> BoxFuture<'_, Result<Backup, AdminError>> {
        Box::pin(NodeCore::begin_backup(self, level, Instant::from_std(deadline)))
    }

    fn read_backup<'a>(&'a self, id: &'a str, piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        Box::pin(NodeCore::read_backup(self, id, piece))
    }

    fn backup_check(&self, id: &str) -> Result<BackupCheck, AdminError> {
        self.backups.check_of(id)
    }

    fn prepare_backups(&self, plan: Plan) -> BoxFuture<'_, Result<ScheduleBackups, String>> {
        Box::pin(self.prepare_schedule(plan))
    }

    fn backup_progress(&self, since: Revision) -> BoxFuture<'_, BackupProgress> {
        Box::pin(self.gather_backup_progress(since))
    }

    fn backup_files_lost(&self, id: &str) -> u64 {
        self.backups.files_lost(id)
    }

    fn read_backup_index<'a>(&'a self, id: &'a str, piece: u64) -> BoxFuture<'a, Result<Bytes, AdminError>> {
        Box::pin(NodeCore::read_backup_index(self, id, piece))
    }

    fn whisper(&self, payload: Bytes) {
        self.whispers.send(payload);
    }

    fn whisper_to(&self, node: u64, payload: Bytes) {
        self.whispers.send_to(Some(node), payload);
    }

    fn whispers(&self) -> broadcast::Receiver<Bytes> {
        self.whispers.subscribe()
    }

    fn shutting_down(&self) -> BoxFuture<'static, ()> {
        Box::pin(self.stopping.clone().cancelled_owned())
    }
}
