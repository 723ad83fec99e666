//! The status and readiness that a node reports for itself and its cluster.

use std::time::Duration;

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;
use quorate_service::replica::{ClusterNode, ClusterStatus, RaftState};
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::cluster::reports::LAG_ENTRIES_MAX;
use crate::lifecycle::bootstrap::cluster_id_of;
use crate::node::{NOT_RECOVERED, NodeCore};
use crate::peers::admin::Change;
use crate::peers::frame::{NodeState, StatusReply};
use crate::peers::resolver;

/// How long `/v1/cluster` waits for a node before reporting it as unreachable.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

impl<S: StateStore> NodeCore<S> {
    pub fn raft_state(&self) -> NodeState {
        match self.server.borrow_watched().state {
            ServerState::Leader => NodeState::Leader,
            ServerState::Candidate => NodeState::Candidate,
            ServerState::Learner => NodeState::Learner,
            ServerState::Follower | ServerState::Shutdown => NodeState::Follower,
        }
    }

    pub fn status_answer(&self) -> StatusReply {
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
            applied: self.applied.borrow().index(),
            disk_low: self.disk.is_low(),
            changes: self.changes_shown(),
            versions: self.versions,
        }
    }

    pub(crate) fn readiness(&self) -> Result<(), String> {
        if self.stopping.is_cancelled() {
            return Err("this node is shutting down".to_owned());
        }
        self.integrity.check_usable()?;
        self.stall.check()?;
        self.check_accounts()?;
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
        self.first_version.check()?;
        self.check_may_serve()?;
        self.is_rejoining.store(false, std::sync::atomic::Ordering::Relaxed);
        Ok(())
    }

    /// Returns why this member does not count as working, as far as the member has reported it.
    pub(crate) fn node_problem(&self, id: u64) -> Option<String> {
        match id == self.book.id {
            true => self.own_problem(),
            false => self.reports.problem(id),
        }
    }

    pub(crate) fn own_problem(&self) -> Option<String> {
        let applied = self.applied.borrow().log_id;
        let progress = self.pool.transfers.progress();
        let progress = progress.or_else(|| self.integrity.known().obstacle.clone());
        match (self.stall.check().and(self.integrity.check_trusted()).err(), progress) {
            (Some(data), Some(progress)) => Some(format!("{data}; {progress}")),
            (data, progress) => data
                .or(progress)
                .or_else(|| self.check_accounts().err())
                .or_else(|| self.reports.behind(applied)),
        }
    }

    /// Returns the peer addresses of members whose last look-up failed, each with the cause.
    pub(crate) fn unresolved_names(&self) -> Vec<(String, String)> {
        let names = self.book.members().into_values().map(|member| member.peer_addr);
        let failed = names.filter_map(|name| resolver::SYSTEM.error(&name).map(|error| (name, error)));
        failed.collect()
    }

    pub(crate) async fn cluster_status(&self, deadline: Instant) -> ClusterStatus {
        let membership = self.server.borrow_watched().membership_config.clone();
        let voters: Vec<u64> = membership.voter_ids().collect();
        let members = self.book.members();
        let within = deadline.saturating_duration_since(Instant::now()).min(STATUS_TIMEOUT);
        let reports = self.collect_reports(members.keys().copied().collect(), within);
        let builds = self.collect_builds(within);
        let health = self.poll_health(members.keys().copied().collect(), within);
        let (answers, ..) = tokio::join!(self.poll_members_within(within), reports, builds, health);
        self.builds.note_versions(&answers);
        self.load_preference();
        let leader = self.live_leader();
        let of_leader = answers.values().flatten().find(|answer| Some(answer.id) == leader);
        let changes = of_leader.map(|answer| answer.changes.clone()).unwrap_or_default();
        let leader_last = of_leader.map(|answer| answer.last_log);
        let nodes: Vec<ClusterNode> = members
            .iter()
            .map(|(id, member)| {
                let answer = answers.get(id).and_then(Option::as_ref);
                let (state, last_log, applied) = match answer {
                    Some(answer) => (answer.state.into_api(), answer.last_log, answer.applied),
                    None => (RaftState::Unreachable, 0, 0),
                };
                ClusterNode {
                    id: *id,
                    client_url: member.client_url.clone(),
                    peer_addr: member.peer_addr.clone(),
                    voter: voters.contains(id),
                    state,
                    last_log,
                    applied,
                    lag: leader_last.unwrap_or(last_log).saturating_sub(applied),
                }
            })
            .collect();
        let is_current = |node: &ClusterNode| {
            // Writes stop without a majority that has room.
            let has_room = matches!(answers.get(&node.id), Some(Some(answer)) if !answer.disk_low);
            has_room && node.lag <= LAG_ENTRIES_MAX && self.node_problem(node.id).is_none()
        };
        let current = nodes.iter().filter(|node| node.voter && is_current(node)).count();
        let majority = voters.len() / 2 + 1;
        let term = self.raft.metrics().borrow_watched().current_term;
        ClusterStatus {
            cluster_id: self.book.cluster_id().unwrap_or_default(),
            version: self.applied.borrow().version,
            nodes,
            leader,
            term,
            failures_tolerated: current.saturating_sub(majority) as u64,
            changes: changes.into_iter().map(Change::into_api).collect(),
        }
    }
}
