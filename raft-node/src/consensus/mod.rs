//! Consensus: one log on which the nodes agree, and the state that each of them builds from it.
//!
//! It knows nothing of what else a node does. The subjects get a `Consensus`, with which they write, read, wait and
//! ask who leads. What consensus needs from them is a trait: `StateHealth`, `SnapshotChecks`, `VoterChecks`, `LogHold`.
//!
//! | file | purpose |
//! |---|---|
//! | `open` | builds the handle, and starts its tasks |
//! | `writes`, `proposer`, `state_machine` | the path of a write: to the leader, into an entry, into the state |
//! | `reads` | the path of a read, and confirming the leader for it |
//! | `internal_command`, `root_data` | the commands and records of the node itself |
//! | `adapters`, `answers`, `events`, `heartbeats` | what connects openraft to the log, to the peers and to the process |
//! | `leadership`, `failover` | who leads, handing over, and replacing a lost leader |
//! | `admin`, `reconfiguration`, `upgrade` | requests to the leader, changes of the members, and the cluster version |
//! | `member_poll`, `reports`, `round_trips` | what the members tell each other about themselves |
//! | `snapshots`, `compaction`, `disk` | keeping the log bounded, and disks that fill up or hang |
//! | `gauges` | the metrics of all this |

pub mod adapters;
pub(crate) mod admin;
mod answers;
pub mod compaction;
pub mod disk;
pub(crate) mod events;
pub mod failover;
mod gauges;
pub(crate) mod heartbeats;
pub(crate) mod internal_command;
pub mod leadership;
mod member_poll;
pub(crate) mod open;
pub mod proposer;
pub mod reads;
pub mod reconfiguration;
pub(crate) mod reports;
mod root_data;
pub mod round_trips;
pub mod snapshots;
pub mod state_machine;
pub mod upgrade;
mod writes;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use openraft::async_runtime::WatchReceiver;
use quorate_state_machine::{Fatal, RunId, View};
use quorate_storage::state::StateStore;
use quorate_storage::{FatalHook, block_in_place};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::adapters::server_changes::ServerChanges;
use self::disk::DiskGuard;
use self::failover::Failover;
use self::leadership::Leadership;
use self::proposer::Proposer;
use self::reads::Reads;
use self::reports::Reports;
use self::round_trips::RoundTrips;
use self::state_machine::{AppliedState, MachineOutputs, Raft};
use crate::clock::cluster_time::ClusterTime;
use crate::peers::{MemberList, Pool};
use crate::raft::types::{DataMetrics, StoredMembership, TypeConfig};

/// The delay between a request's attempts while there is no leader or the leader is unreachable.
const RETRY_AFTER: Duration = Duration::from_millis(10);

/// The reason that a leader gives if it cannot confirm that it still leads.
const NOT_CONFIRMED: &str =
    "no majority confirmed the leader in time: check that most nodes are running and can reach each other";

/// A node's part in the agreement on the log.
pub(crate) struct Consensus<S: StateStore> {
    /// The members of the cluster, and this node's id.
    pub(crate) book: Arc<MemberList>,
    pub(crate) pool: Arc<Pool>,
    pub(crate) state: S,
    pub(crate) applied: watch::Receiver<AppliedState>,
    pub(crate) machine: MachineOutputs<S>,
    pub(crate) proposer: Proposer,
    pub(crate) reports: Reports,
    pub(crate) disk: DiskGuard,
    /// The wall-clock time on which most nodes agree. It is used for timestamps, not for expiry.
    pub(crate) time: Arc<ClusterTime>,
    /// The id of this process. It changes at every restart.
    pub(crate) run: RunId,
    /// Cancelled when shutdown begins.
    pub(crate) stopping: CancellationToken,
    /// The hook that ends the process after a fatal error, such as a damaged state.
    pub(crate) on_fatal: FatalHook,
    raft: Raft<S>,
    /// The receivers of openraft's metrics are cached, because each request reads them several times. Each call to
    /// openraft would create and drop one.
    server: ServerChanges,
    data: DataMetrics,
    reads: Reads,
    leadership: Leadership,
    failover: Failover,
    round_trips: RoundTrips,
    health: Arc<dyn StateHealth>,
}

/// Says whose state may be used. A node in quarantine still votes and stores the log, but should not lead.
pub(crate) trait StateHealth: Send + Sync {
    /// Fails if this node's state must not be used.
    fn check_usable(&self) -> Result<(), String>;

    /// Returns whether the member was in quarantine when it was last asked.
    fn is_in_quarantine(&self, id: u64) -> bool;
}

/// How far this node's log reaches.
pub(crate) struct LogIndexes {
    pub(crate) last: Option<u64>,
    pub(crate) purged: u64,
}

impl<S: StateStore> Consensus<S> {
    /// Returns the cluster version.
    pub(crate) fn version(&self) -> u32 {
        self.applied.borrow().version
    }

    pub(crate) fn applied_index(&self) -> u64 {
        self.applied.borrow().index()
    }

    /// Returns this node's estimate of the current time on the replicated clock.
    pub(crate) fn estimated_ms(&self) -> u64 {
        self.applied.borrow().estimated_ms()
    }

    pub(crate) fn log_indexes(&self) -> LogIndexes {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        LogIndexes {
            last: metrics.last_log_index,
            purged: metrics.purged.map_or(0, |id| id.index),
        }
    }

    /// Returns the newest membership in the log. It may not be committed yet.
    pub(crate) fn membership(&self) -> Arc<StoredMembership> {
        self.server.borrow_watched().membership_config.clone()
    }

    /// Like [`Self::membership`], but asks the Raft core itself, because its metrics may lag.
    async fn membership_in_core(&self) -> Result<Arc<StoredMembership>, openraft::errors::Fatal<TypeConfig>> {
        let asked = self
            .raft
            .with_raft_state(|state| state.membership_state.effective().clone());
        asked.await
    }

    pub(crate) fn voters(&self) -> BTreeSet<u64> {
        self.membership().voter_ids().collect()
    }

    /// Returns one set of voters, or two during a change of voters. It uses the metrics that `leads` reads, because
    /// openraft's other metrics may still be without voters.
    pub(crate) fn voter_sets(&self) -> Vec<BTreeSet<u64>> {
        self.membership().get_joint_config().clone()
    }

    /// Returns a receiver that is woken when the vote, the role or the membership of this node changes.
    pub(crate) fn server_changes(&self) -> ServerChanges {
        self.server.clone()
    }

    /// Returns the directory for snapshots from other nodes, and for other copies of the state.
    pub(crate) fn incoming_dir(&self) -> &Path {
        self.machine.snapshots.dir()
    }

    /// Spawns a task whose panic stops the node.
    pub(crate) fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        crate::tasks::spawn_critical(name, self.on_fatal.clone(), task);
    }

    /// Like [`Self::spawn`], but the task ends when shutdown begins.
    pub(crate) fn spawn_until_stopping(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn(
            name,
            crate::tasks::until_cancelled(self.stopping.clone(), Box::pin(task)),
        );
    }

    /// Runs the task until it ends or the Raft core has stopped.
    pub(crate) async fn while_running(&self, task: impl Future<Output = ()>) {
        let mut server = self.server_changes();
        tokio::select! {
            biased;
            () = async { while server.changed().await.is_ok() {} } => {}
            () = task => {}
        }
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
    pub(crate) fn is_empty(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index.is_none() && metrics.vote.leader_id.term == 0
    }
}
