//! How far the members are, and this node's own status.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use openraft::async_runtime::WatchReceiver;
use openraft::{Instant as _, ServerState};
use quorate_service::replica::ReplicaError;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::events::cluster_id_of;
use super::reads::NOT_RECOVERED;
use super::reports::LAG_ENTRIES_MAX;
use super::{Consensus, LogIndexes};
use crate::peers::Purpose;
use crate::peers::frame::{MemberPoll, NodeState, Reply, Request, StatusReply};

const POLL_TIMEOUT: Duration = Duration::from_millis(400);

/// The time-out in network round trips, used if it exceeds `POLL_TIMEOUT`. Dialling, the handshake and the request take
/// one each.
const POLL_ROUND_TRIPS: u32 = 6;

/// A learner counts as caught up if it lacks at most this many entries. Under load, a distant one always lacks
/// hundreds.
const CAUGHT_UP_ENTRIES: u64 = LAG_ENTRIES_MAX;

impl<S: StateStore> Consensus<S> {
    pub(crate) async fn poll_members(&self) -> MemberPoll {
        self.poll_members_within(self.poll_timeout()).await
    }

    /// Returns the time-out for a periodic request to a member.
    pub(crate) fn poll_timeout(&self) -> Duration {
        POLL_TIMEOUT.max(self.round_trips.expected() * POLL_ROUND_TRIPS)
    }

    /// Asks all members for their status concurrently, this node included.
    pub(crate) async fn poll_members_within(&self, within: Duration) -> MemberPoll {
        let answers = self.book.members().into_keys().map(|id| async move {
            if id == self.book.id {
                return (id, Some(self.own_status()));
            }
            let connected = self.pool.is_connected(id, Purpose::Control);
            let begun = Instant::now();
            match self.pool.call(id, Purpose::Control, Request::Status, within).await {
                Ok(Reply::Status(answer)) => {
                    // A read replica may be far away, because no election depends on it.
                    if connected && !self.book.is_replica(id) {
                        self.round_trips.measured(id, begun.elapsed());
                    }
                    (id, Some(answer))
                }
                _ => (id, None),
            }
        });
        join_all(answers).await.into_iter().collect()
    }

    /// Like [`Self::poll_members`], and fits the proposer to the round trips. `is_late` says that the poll was delayed,
    /// which shows load other than writes.
    pub(crate) async fn poll_as_leader(&self, is_late: bool) -> MemberPoll {
        let was_loaded = is_late || self.proposer.is_busy();
        let poll = self.poll_members().await;
        if was_loaded || self.proposer.is_busy() {
            self.round_trips.note_load();
        }
        let voters = self.voters();
        let answering = voters.iter().filter(|id| matches!(poll.get(*id), Some(Some(_))));
        let to_majority = self.round_trips.to_nearest(voters.len() / 2, answering.copied());
        self.proposer.set_round_trip(to_majority);
        if let Some(advice) = self.round_trips.advice() {
            tracing::warn!("{advice}");
        }
        poll
    }

    /// Returns the nodes that have answered a request that the leader sent within the last `time`, plus the leader
    /// itself.
    pub(crate) fn answered_within(&self, time: Duration) -> BTreeSet<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let answers = metrics.heartbeat.iter().flatten();
        let heard = answers.filter(|(_, at)| at.is_some_and(|at| at.elapsed() <= time));
        heard.map(|(id, _)| *id).chain([self.book.id]).collect()
    }

    /// Returns the index of the last entry that node `id` has synced, as far as this leader knows.
    pub(crate) fn replicated_to(&self, id: u64) -> Option<u64> {
        let metrics = self.raft.metrics();
        let matched = *metrics.borrow_watched().replication.as_ref()?.get(&id)?;
        matched.map(|log_id| log_id.index)
    }

    pub(crate) fn has_caught_up(&self, id: u64) -> bool {
        let LogIndexes { last, purged } = self.log_indexes();
        self.replicated_to(id)
            .is_some_and(|matched| matched + CAUGHT_UP_ENTRIES >= last.unwrap_or(0) && matched >= purged)
    }

    /// Returns the longest round trip that the timers are designed for.
    pub(crate) fn round_trip_max(&self) -> Duration {
        self.round_trips.expected()
    }

    pub(crate) fn raft_state(&self) -> NodeState {
        match self.server.borrow_watched().state {
            ServerState::Leader => NodeState::Leader,
            ServerState::Candidate => NodeState::Candidate,
            ServerState::Learner => NodeState::Learner,
            ServerState::Follower | ServerState::Shutdown => NodeState::Follower,
        }
    }

    /// Returns this node's status, without the changes of the membership.
    pub(crate) fn own_status(&self) -> StatusReply {
        let metrics = self.raft.metrics();
        let (term, last_log) = {
            let metrics = metrics.borrow_watched();
            (metrics.current_term, metrics.last_log_index.unwrap_or(0))
        };
        let state = match self.raft_state() {
            // openraft lets a leader keep its role without a majority, although it can do nothing.
            NodeState::Leader if !self.holds_lease() => NodeState::Candidate,
            state => state,
        };
        StatusReply {
            id: self.book.id,
            state,
            term,
            last_log,
            applied: self.applied_index(),
            disk_low: self.disk.is_low(),
            changes: Vec::new(),
            versions: self.machine.versions,
        }
    }

    /// Fails unless this node reaches a leader, and has applied nearly all that is committed. The first success
    /// ends [`Self::expect_rejoin`].
    pub(crate) fn check_current(&self) -> Result<(), String> {
        if !self.book.has_members() {
            return Err("the cluster is not initialised yet".to_owned());
        }
        let Some(leader) = self.live_leader() else {
            return Err("no leader is known".to_owned());
        };
        // A new cluster accepts writes while its nodes still store its id. Backups and buckets need that id.
        let is_new_cluster = || cluster_id_of(&self.server.borrow_watched().membership_config).is_some();
        if self.book.cluster_id().is_none() && is_new_cluster() {
            return Err("it has not stored the cluster's id yet".to_owned());
        }
        if self.failover.misses_leader() {
            let addrs = self.book.peer_addrs(leader).join(" or ");
            return Err(format!("it cannot reach the leader, node {leader}, at {addrs}"));
        }
        let committed = self.data.borrow_watched().local_committed.map_or(0, |id| id.index);
        let now = *self.applied.borrow();
        if !self.has_recovered(&now) {
            return Err(NOT_RECOVERED.to_owned());
        }
        // A node that joins gets the log in pieces, and each piece looks complete to it.
        if self.raft_state() == NodeState::Learner && !self.reports.knows_progress() {
            return Err("it does not know yet how far it is behind".to_owned());
        }
        let applied = now.index();
        if applied + LAG_ENTRIES_MAX < committed {
            return Err(format!("it has applied {applied} of {committed} committed entries"));
        }
        self.reports.behind(now.log_id).map_or(Ok(()), Err)?;
        self.leadership.is_rejoining.store(false, Ordering::Relaxed);
        Ok(())
    }

    /// Notes that this node takes the place of a member if its log is empty.
    pub(crate) fn expect_rejoin(&self) {
        self.leadership
            .is_rejoining
            .store(self.machine.tail.is_none(), Ordering::Relaxed);
    }

    /// Clients keep coming to the address of a node that replaces itself. They must not wait for its snapshot.
    pub(super) fn check_rejoined(&self) -> Result<(), ReplicaError> {
        match self.leadership.is_rejoining.load(Ordering::Relaxed) {
            true => self.check_current().map_err(ReplicaError::NotReady),
            false => Ok(()),
        }
    }
}
