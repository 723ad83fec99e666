//! Assembles a node from its parts and starts it: on RocksDB in a real process, and in memory in tests and in the
//! simulation.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use anyhow::Context;
use prometheus::IntCounter;
use quorate_state_machine::RunId;
use quorate_storage::FatalHook;
use quorate_storage::log::LogStore;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::StateStore;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::backup::checkpoints::Backups;
use crate::clock::{Clock, WallClock};
use crate::cluster::failover::Failover;
use crate::cluster::first_version::FirstVersion;
use crate::cluster::join::{JoinMode, join_as};
use crate::cluster::leadership::LeaderContact;
use crate::cluster::own_auth::OwnAuth;
use crate::cluster::reconfiguration::Changes;
use crate::cluster::reports::Reports;
use crate::cluster::round_trips::RoundTrips;
use crate::cluster::time::ClusterTime;
use crate::cluster::versions::Supported;
use crate::config::{Config, InitialMember};
use crate::disk::{DiskGuard, FreeBytes, OldestUnsynced};
use crate::disk_erasure::progress::ErasureProgress;
use crate::integrity::checkpoints::approver;
use crate::integrity::status::Integrity;
use crate::lifecycle::background::BackgroundTasks;
use crate::lifecycle::bootstrap::{bootstrap, wiped_message};
use crate::lifecycle::self_replacement::mark_if_id_must_change;
use crate::metrics::Metrics;
use crate::node::{NodeCore, Raft};
use crate::peers::gossip::Gossip;
use crate::peers::network::Network;
use crate::peers::notes;
use crate::peers::pool::Hooks;
use crate::peers::transport::{BoxListener, SharedTransport};
use crate::peers::{MemberList, Pool, server};
use crate::raft::compaction::CompactionTrigger;
use crate::raft::config::raft_config;
use crate::raft::events::{IdRefused, removed_message};
use crate::raft::log_store::{RaftLog, SyncState, sync_upto};
use crate::raft::proposer::Proposer;
use crate::raft::read_index::{ReadIndex, Round, round_timeout};
use crate::raft::server_changes::ServerChanges;
use crate::raft::snapshots::Snapshots;
use crate::raft::state_machine::{AppliedState, Machine};
use crate::raft::watchers::Watchers;
use crate::repair::marker;
use crate::repair::opening::Mode;
use crate::tasks::spawn_critical;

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

/// Starts the Raft core, the proposer, the read index task and the peer server, then bootstraps or joins a cluster if
/// necessary. Cancelling `stop_peers` stops the peer server.
pub async fn start<L: LogStore, S: StateStore>(
    config: &Config,
    peer_listener: BoxListener,
    parts: Parts<L, S>,
    stop_peers: CancellationToken,
) -> anyhow::Result<Arc<NodeCore<S>>> {
    start_in(
        None,
        Mode::Normal,
        JoinMode::Added,
        config,
        peer_listener,
        parts,
        stop_peers,
    )
    .await
}

/// Like [`start`]. If `dir` is given, the node also stores there what it knows about its peers and, if it is barred
/// from the cluster, the reason.
pub(crate) async fn start_in<L: LogStore, S: StateStore>(
    dir: Option<Arc<NodeDir>>,
    mode: Mode,
    joining: JoinMode,
    config: &Config,
    peer_listener: BoxListener,
    parts: Parts<L, S>,
    stop_peers: CancellationToken,
) -> anyhow::Result<Arc<NodeCore<S>>> {
    let Parts {
        store_id,
        run,
        wall,
        transport,
        cluster_id,
        on_cluster_id,
        log,
        state,
        snapshot_dir,
        free_bytes,
        oldest_unsynced,
        metrics,
        on_fatal,
    } = parts;
    let versions = Supported::up_to(config.cluster_version_max);
    let own = InitialMember {
        id: config.id,
        peer_addr: config.advertise_peer_addr.clone(),
        client_url: config.advertise_client_url.clone(),
    };
    let member_list = Arc::new(MemberList::new(
        config.id,
        store_id,
        &config.initial_cluster,
        cluster_id,
    ));
    let watchers = Arc::new(Watchers::default());
    let snapshots = Snapshots::open(state.clone(), &snapshot_dir).context("failed to clean up old snapshots")?;
    let mut machine = Machine::open(
        state.clone(),
        snapshots.clone(),
        log.flushed(),
        watchers.clone(),
        metrics.apply.clone(),
        versions,
        on_fatal.clone(),
    )
    .context("failed to open the state database")?
    .with_leader_changes(member_list.confirmations.leader_changes.clone());
    let quarantine = match mode {
        Mode::Quarantined(quarantine, applied) => machine.quarantine(&applied).map(|()| Some(quarantine))?,
        Mode::Normal | Mode::Refilled => None,
    };
    let integrity = Integrity::new(config.id, dir.clone(), quarantine, machine.write_hashes.clone());
    let applied = machine.applied_now();
    let apply_times = machine.apply_times.clone();
    let next_expiry = machine.next_expiry();
    let (removed, hashes) = (machine.removed(), machine.hashes());
    let tail = log.state().last;
    let (own_log, own_applied) = (log.clone(), applied.clone());
    member_list
        .confirmations
        .set_own_state_reader(move || (own_log.state(), own_applied.borrow().log_id));
    machine.node = config.id;
    machine.replay(&log).await.context("failed to apply the log")?;
    let (decisions, stall) = (machine.decisions.clone(), machine.stall.insert(Arc::default()).clone());
    let pool = Pool::with_decisions(member_list.clone(), transport, metrics.peers.clone(), decisions.clone());
    let raft = Raft::new(
        config.id,
        raft_config(config)?,
        Network::new(pool.clone()),
        RaftLog::new(log.clone(), before_purge(state.clone(), dir.clone(), applied.clone())).after_replay(decisions),
        machine,
    )
    .await
    .context("failed to start the Raft core")?;
    hashes.open();
    let time = Arc::new(ClusterTime::new(wall));
    let wall: WallClock = {
        let time = time.clone();
        Arc::new(move || time.now_ms())
    };
    let clock = Clock::new(wall.clone());
    let proposer = Proposer::start(
        raft.clone(),
        applied.clone(),
        clock.clone(),
        metrics.proposals.clone(),
        on_fatal.clone(),
    )
    .with_users_of(state.clone())
    .with_pauses_of(state.clone())
    .with_apply_times(apply_times);
    let first_version = FirstVersion::new(tail, versions.max, applied.clone());
    let core = Arc::new_cyclic(|core: &Weak<NodeCore<S>>| {
        let round_trips = RoundTrips::new(config);
        let within = round_timeout(round_trips.expected());
        let reads = ReadIndex::spawn(
            round(core.clone(), within, metrics.read_index_rounds),
            within,
            on_fatal.clone(),
        );
        NodeCore {
            this: core.clone(),
            book: member_list,
            server: raft.server_metrics(),
            server_changes: ServerChanges::spawn(raft.server_metrics()),
            data: raft.data_metrics(),
            raft,
            state,
            pool,
            applied,
            removed,
            tail,
            next_expiry,
            watchers,
            clock,
            run,
            proposer,
            forwarded: Default::default(),
            reads,
            commit_from_reads: Default::default(),
            preferred: Default::default(),
            contact: LeaderContact::new(config.election_timeout_max_ms),
            round_trips,
            failover: Failover::new(metrics.elections.clone()).with_timers_of(config),
            changes: Changes::default(),
            hashes,
            integrity,
            stall,
            whispers: Gossip::default(),
            backups: Backups::default(),
            scheduled: Default::default(),
            files: OnceLock::new(),
            registry: OnceLock::new(),
            wall,
            time,
            reports: Reports::default(),
            builds: Default::default(),
            own_auth: OwnAuth::new(config),
            https: OnceLock::new(),
            search: std::sync::OnceLock::new(),
            verifying: tokio::sync::Mutex::default(),
            disk: DiskGuard::default(),
            compaction: CompactionTrigger::default(),
            snapshots: snapshots.clone(),
            erasure: ErasureProgress::default(),
            versions,
            first_version,
            incoming_dir: snapshot_dir,
            tls: config.tls.clone(),
            stopping: CancellationToken::new(),
            are_heartbeats_paused: false.into(),
            is_id_refused: false.into(),
            is_rejoining: (matches!(joining, JoinMode::AtOwnAddress | JoinMode::Enrolled { .. })
                && !config.join.is_empty()
                && tail.is_none())
            .into(),
            on_fatal: on_fatal.clone(),
        }
    });

    core.pool.set_hooks(hooks(&core));
    core.pool
        .transfers
        .approver
        .get_or_init(|| approver(Arc::downgrade(&core)));

    // Load the membership from the log before any peer is accepted.
    let membership = core
        .raft
        .with_raft_state(|state| state.membership_state.effective().clone())
        .await;
    let membership = membership.context("failed to ask the Raft core for the members")?;
    core.book.set_members(membership.membership());
    if let Some(dir) = &dir {
        notes::restore(&core, dir);
    }
    let duties = BackgroundTasks {
        dir,
        own: own.clone(),
        log,
        snapshots,
        free_bytes,
        oldest_unsynced,
        on_cluster_id: on_cluster_id.clone(),
        verify_metrics: metrics.verify,
    };
    duties.spawn(config, &core);
    let (id, notified_core) = (config.id, core.clone());
    let peers = server::serve(peer_listener, core.clone(), stop_peers, move |wiped| {
        notified_core.exit_for_refused_id(wiped_message(id, store_id, wiped.told_by, wiped.known));
    });
    spawn_critical("the peer server", on_fatal.clone(), peers);
    let (starting, initial, endpoints) = (core.clone(), config.initial_cluster.clone(), config.join.clone());
    let tls = config.tls.clone();
    let token = config.accounts.root_token.as_ref().map(|token| token.text().to_owned());
    let (ending, data_dir) = (core.clone(), config.data_dir.clone());
    tokio::spawn(async move {
        let started = match endpoints.is_empty() {
            true => bootstrap(starting, &initial).await,
            false => join_as(joining, starting, own, &endpoints, token, &tls, on_cluster_id).await,
        };
        // Ignore a startup error if this node is barred from the cluster. In that case the Raft core was stopped on
        // purpose, and the real reason is reported elsewhere.
        if let (Err(error), Ok(())) = (started, ending.book.confirmations.check()) {
            match error.downcast() {
                Ok(IdRefused(reason)) => ending.exit_for_refused_id(reason),
                Err(error) => on_fatal(format!("{:#}", mark_if_id_must_change(&data_dir, error))),
            }
        }
    });
    Ok(core)
}

/// Builds the function that makes durable what must outlast the purged entries of the log.
fn before_purge<S: StateStore>(
    state: S,
    dir: Option<Arc<NodeDir>>,
    applied: watch::Receiver<AppliedState>,
) -> SyncState {
    let sync = sync_upto(state.clone());
    Arc::new(move |upto| {
        let version = applied.borrow().version;
        if let Some(dir) = &dir {
            marker::copy_applied(dir, &state, version);
        }
        sync(upto)
    })
}

/// Builds the function that runs one ReadIndex round, which confirms that the leader still leads.
fn round<S: StateStore>(core: Weak<NodeCore<S>>, within: Duration, rounds: IntCounter) -> Round {
    Arc::new(move || {
        let core = core.clone();
        rounds.inc();
        Box::pin(async move {
            let core = core.upgrade().ok_or_else(|| "this node is shutting down".to_owned())?;
            core.read_index_round(within).await
        })
    })
}

/// Builds the callbacks from the connection pool to the node.
fn hooks<S: StateStore>(core: &Arc<NodeCore<S>>) -> Hooks {
    let (asked, campaigning) = (Arc::downgrade(core), Arc::downgrade(core));
    let removed = Arc::downgrade(core);
    Hooks {
        leads_with_majority: Box::new(move || asked.upgrade().is_some_and(|core| core.holds_lease())),
        removed: Box::new(move |told_by| {
            if let Some(core) = removed.upgrade() {
                core.exit_for_refused_id(removed_message(core.book.id, told_by));
            }
        }),
        is_failover: Box::new(move |term| {
            campaigning
                .upgrade()
                .is_some_and(|core| core.failover.is_failover(term))
        }),
    }
}
