//! Builds the handle of consensus from a node's parts, and starts and stops its tasks.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context;
use prometheus::IntCounter;
use quorate_state_machine::RunId;
use quorate_storage::FatalHook;
use quorate_storage::log::LogStore;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{Applied, StateStore};
use tokio_util::sync::CancellationToken;

use super::adapters::config::raft_config;
use super::adapters::log_store::{RaftLog, SyncState, sync_upto};
use super::adapters::network::Network;
use super::adapters::server_changes::ServerChanges;
use super::disk::{DiskGuard, FreeBytes, OldestUnsynced, watch_hangs};
use super::events::{follow_membership, follow_removals, removed_message, watch_core};
use super::failover::{Failover, keep_connections_open, watch_leader};
use super::leadership::{LeaderContact, Leadership};
use super::proposer::Proposer;
use super::reads::Reads;
use super::reads::read_index::{ReadIndex, Round, round_timeout};
use super::reconfiguration::address_change::log_unreachable_peers;
use super::reports::refusal::exit_when_refused;
use super::reports::{Reports, collect_reports_regularly, notes};
use super::round_trips::RoundTrips;
use super::snapshots::Snapshots;
use super::state_machine::{Machine, Raft};
use super::{Consensus, StateHealth};
use crate::clock::cluster_time::ClusterTime;
use crate::clock::{Clock, WallClock};
use crate::config::Config;
use crate::metrics::Metrics;
use crate::peers::pool::Hooks;
use crate::peers::transport::SharedTransport;
use crate::peers::{MemberList, Pool};
use crate::raft::types::{DataMetrics, Member, ServerMetrics};
use crate::versions::Supported;

/// How long shutdown waits for other nodes to stop forwarding writes. They go on if the hand-over has failed.
const FORWARDED_DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

pub type OnClusterId = Arc<dyn Fn(&str) -> anyhow::Result<()> + Send + Sync>;

pub struct Parts<L, S> {
    pub store_id: u128,
    /// The unique id of this process. It changes at every restart.
    pub run: RunId,
    pub wall: WallClock,
    pub transport: SharedTransport,
    /// `None` until this node has been part of a cluster.
    pub cluster_id: Option<String>,
    /// Stores the cluster's id, once, when it becomes known.
    pub on_cluster_id: OnClusterId,
    pub log: L,
    pub state: S,
    /// The directory for outgoing and incoming snapshots. It must be on the state's file system, and is emptied at
    /// startup.
    pub snapshot_dir: PathBuf,
    pub free_bytes: FreeBytes,
    pub oldest_unsynced: OldestUnsynced,
    pub metrics: Metrics,
    /// Called with the reason when the node cannot continue.
    pub on_fatal: FatalHook,
}

impl<S: StateStore> Consensus<S> {
    /// Applies the log, and starts the Raft core, the proposer and the rounds for reads.
    ///
    /// A node in quarantine has no state, and follows the log after `quarantined_at`. `before_purge` gets the cluster
    /// version, and makes durable what must outlast the purged entries.
    pub(crate) async fn open<L: LogStore>(
        config: &Config,
        parts: &Parts<L, S>,
        health: Arc<dyn StateHealth>,
        quarantined_at: Option<&Applied>,
        before_purge: impl Fn(u32) + Send + Sync + 'static,
    ) -> anyhow::Result<Arc<Self>> {
        let Parts {
            log,
            state,
            metrics,
            on_fatal,
            ..
        } = parts;
        let cluster_id = parts.cluster_id.clone();
        let book = MemberList::new(config.id, parts.store_id, &config.initial_cluster, cluster_id);
        let book = Arc::new(book);
        let snapshots = Snapshots::open(state.clone(), &parts.snapshot_dir);
        let mut machine = Machine::open(
            state.clone(),
            snapshots.context("failed to clean up old snapshots")?,
            log.flushed(),
            Arc::default(),
            metrics.apply.clone(),
            Supported::up_to(config.cluster_version_max),
            on_fatal.clone(),
        )
        .context("failed to open the state database")?
        .with_leader_changes(book.confirmations.leader_changes.clone());
        if let Some(applied) = quarantined_at {
            machine.quarantine(applied)?;
        }
        let (applied, apply_times, tail) = (machine.applied_now(), machine.apply_times.clone(), log.state().last);
        let (own_log, own_applied) = (log.clone(), applied.clone());
        book.confirmations
            .set_own_state_reader(move || (own_log.state(), own_applied.borrow().log_id));
        machine.node = config.id;
        machine.replay(log).await.context("failed to apply the log")?;
        let outputs = machine.outputs(tail);

        let pool = Pool::new(book.clone(), parts.transport.clone(), metrics.peers.clone());
        let mut network = Network::new(pool.clone());
        network.decisions = outputs.decisions.clone();
        let (sync, purged) = (sync_upto(state.clone()), applied.clone());
        let sync: SyncState = Arc::new(move |upto| {
            let version = purged.borrow().version;
            before_purge(version);
            sync(upto)
        });
        let raft_log = RaftLog::new(log.clone(), sync).after_replay(outputs.decisions.clone());
        let raft = Raft::new(config.id, raft_config(config)?, network, raft_log, machine).await;
        let raft = raft.context("failed to start the Raft core")?;
        outputs.hashes.open();

        let time = Arc::new(ClusterTime::new(parts.wall.clone()));
        let clock = Clock::new(time.as_wall_clock());
        let proposals = metrics.proposals.clone();
        let proposer = Proposer::start(
            raft.clone(),
            applied.clone(),
            clock.clone(),
            proposals,
            on_fatal.clone(),
        )
        .with_users_of(state.clone())
        .with_pauses_of(state.clone())
        .with_apply_times(apply_times);
        let round_trips = RoundTrips::new(config);
        let within = round_timeout(round_trips.expected());
        let consensus = Arc::new_cyclic(|this| Self {
            book,
            pool,
            state: state.clone(),
            applied,
            machine: outputs,
            proposer,
            reports: Reports::default(),
            disk: DiskGuard::default(),
            time,
            run: parts.run,
            stopping: CancellationToken::new(),
            on_fatal: on_fatal.clone(),
            server: ServerChanges::spawn(raft.server_metrics()),
            data: raft.data_metrics(),
            raft,
            reads: Reads {
                rounds: ReadIndex::spawn(
                    round(this.clone(), within, metrics.read_index_rounds.clone()),
                    within,
                    on_fatal.clone(),
                ),
                passed_commit: Default::default(),
            },
            leadership: Leadership {
                contact: LeaderContact::new(config.election_timeout_max_ms),
                preferred: Default::default(),
                clock,
                forwarded: Default::default(),
                is_rejoining: false.into(),
            },
            failover: Failover::new(metrics.elections.clone()).with_timers_of(config),
            round_trips,
            health,
        });
        consensus.pool.set_hooks(hooks(&consensus));
        // Load the membership from the log before any peer is accepted.
        let membership = consensus.membership_in_core().await;
        let membership = membership.context("failed to ask the Raft core for the members")?;
        consensus.book.set_members(membership.membership());
        Ok(consensus)
    }

    /// Starts the tasks that need only this handle. If `dir` is given, the node also stores there what it knows about
    /// its peers and, if it is barred from the cluster, the reason.
    pub(crate) fn start<L>(self: &Arc<Self>, config: &Config, parts: &Parts<L, S>, dir: Option<Arc<NodeDir>>) {
        let this = || self.clone();
        if let Some(dir) = dir.clone() {
            notes::restore(self, &dir);
            self.spawn("storing notes on peers", notes::keep_stored(this(), dir));
        }
        let on_cluster_id = parts.on_cluster_id.clone();
        self.spawn("following the membership", follow_membership(this(), on_cluster_id));
        self.spawn("following removals", follow_removals(this()));
        self.spawn("collecting reports", collect_reports_regularly(this()));
        self.spawn("watching for a refusal", exit_when_refused(this(), dir));
        self.spawn("looking for a leader", log_unreachable_peers(this()));
        self.spawn("watching the leader", watch_leader(this()));
        if self.pool.transport.is_slow_to_open() {
            self.spawn("keeping connections ready", keep_connections_open(self.pool.clone()));
        }
        let election_max = Duration::from_millis(config.election_timeout_max_ms);
        let hangs = watch_hangs(this(), parts.oldest_unsynced.clone(), election_max);
        self.spawn("watching for a disk that hangs", hangs);
        let transfers = self.pool.transfers.clone();
        let abandoned = transfers.discard_abandoned(parts.snapshot_dir.clone());
        self.spawn("removing abandoned snapshots", abandoned);
        tokio::spawn(watch_core(this()));
    }

    /// Writes the first entry of a new cluster.
    pub(crate) async fn initialize(&self, members: BTreeMap<u64, Member>) -> anyhow::Result<()> {
        let initialized = self.raft.initialize(members).await;
        initialized.context("failed to initialise the cluster")
    }

    /// Hands leadership over, answers the writes that other nodes have forwarded, and stops the Raft core. `drain` runs
    /// meanwhile, and returns whether this node's own requests have ended in time.
    pub(crate) async fn stop(&self, drain: impl Future<Output = bool>) {
        self.hand_over().await;
        self.stopping.cancel();
        // A follower learns of the new leader within one heartbeat.
        let forwarded = self.leadership.forwarded.drain(2 * self.round_trips.heartbeat_interval);
        let (is_drained, forwarded) = tokio::join!(drain, tokio::time::timeout(FORWARDED_DRAIN_TIMEOUT, forwarded));
        if !is_drained || forwarded.is_err() {
            tracing::warn!("requests were still in progress at the end of the shutdown grace period");
        }
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "the Raft core did not stop cleanly");
        }
    }

    pub(crate) fn internals(&self) -> Internals<S> {
        Internals {
            raft: self.raft.clone(),
            server: self.server.metrics.clone(),
            data: self.data.clone(),
            reads: self.reads.rounds.clone(),
            contact: self.leadership.contact.clone(),
            clock: self.leadership.clock.clone(),
            round_trips: self.round_trips.clone(),
            failover: self.failover.clone(),
        }
    }
}

/// The private parts of the handle that earlier releases have made public. Subjects must not use them.
pub(crate) struct Internals<S: StateStore> {
    pub(crate) raft: Raft<S>,
    pub(crate) server: ServerMetrics,
    pub(crate) data: DataMetrics,
    pub(crate) reads: ReadIndex,
    pub(crate) contact: LeaderContact,
    pub(crate) clock: Clock,
    pub(crate) round_trips: RoundTrips,
    pub(crate) failover: Failover,
}

/// Builds the function that runs one ReadIndex round, which confirms that the leader still leads.
fn round<S: StateStore>(consensus: Weak<Consensus<S>>, within: Duration, rounds: IntCounter) -> Round {
    Arc::new(move || {
        let consensus = consensus.clone();
        rounds.inc();
        Box::pin(async move {
            let consensus = consensus.upgrade().ok_or("this node is shutting down")?;
            consensus.read_index_round(within).await
        })
    })
}

/// Builds the callbacks from the connection pool to the node.
fn hooks<S: StateStore>(consensus: &Arc<Consensus<S>>) -> Hooks {
    let (asked, campaigning) = (Arc::downgrade(consensus), Arc::downgrade(consensus));
    let removed = Arc::downgrade(consensus);
    Hooks {
        leads_with_majority: Box::new(move || asked.upgrade().is_some_and(|consensus| consensus.holds_lease())),
        removed: Box::new(move |told_by| {
            if let Some(consensus) = removed.upgrade() {
                consensus.exit_for_refused_id(removed_message(consensus.book.id, told_by));
            }
        }),
        is_failover: Box::new(move |term| {
            let consensus = campaigning.upgrade();
            consensus.is_some_and(|consensus| consensus.failover.is_failover(term))
        }),
    }
}
