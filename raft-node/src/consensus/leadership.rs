//! Tracks which node leads and whether it is alive, and hands leadership over.

mod contact;
mod preference;
pub(crate) mod preferred;

use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver;
use quorate_state_machine::EntryMeta;
use quorate_storage::log;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use self::preferred::Preferred;
use super::writes::forwarded::ForwardedWrites;
use crate::clock::Clock;
use crate::consensus::Consensus;
use crate::peers::Purpose;
use crate::peers::admin::AdminRefusal;
use crate::peers::frame::Request;
use crate::raft::quorum::each_has_quorum;
use crate::raft::types::{Vote, to_stored_vote};

pub use self::contact::LeaderContact;

/// The time-out for a hand-over. The new leader needs one round trip to catch up and another for its election.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// A voter that lacks more entries than this is not preferred for its free disk space.
const SUCCESSOR_LAG_MAX: u64 = 100;

/// What a node knows of its leader, and what it keeps while it leads.
pub(super) struct Leadership {
    pub(super) contact: LeaderContact,
    /// The lock is held only briefly, never across an await.
    pub(super) preferred: Mutex<Preferred>,
    pub(super) clock: Clock,
    pub(super) forwarded: ForwardedWrites,
    /// Set until a node that replaces itself has caught up with its leader for the first time.
    pub(super) is_rejoining: AtomicBool,
}

impl<S: StateStore> Consensus<S> {
    /// Returns the time without a message after which a leader or a follower may be gone.
    pub(crate) fn lease(&self) -> Duration {
        self.leadership.contact.lease()
    }

    /// Returns the time on the replicated clock, and the timestamp for a new entry. This node must be the leader. The
    /// first call in a term starts that clock.
    pub(crate) fn stamp(&self) -> EntryMeta {
        let applied_ms = self.applied.borrow().elapsed_ms;
        self.leadership.clock.stamp(self.term(), applied_ms)
    }

    /// Records contact with the leader. Called for each heartbeat from a leader that a majority has recently answered.
    pub(crate) fn heard_from_leader(&self, vote: &Vote) {
        // A late message from a deposed leader does not show that the current leader is alive.
        if vote.committed && *vote >= self.server.borrow_watched().vote {
            self.leadership.contact.record();
        }
    }

    /// Records a heartbeat or entries, also from a leader that has lost its majority.
    pub(crate) fn received_append(&self, vote: &Vote) {
        if *vote >= self.server.borrow_watched().vote {
            self.failover.record_message();
        }
    }

    /// Waits until a node other than `leader` leads, and returns it.
    pub(crate) async fn leader_replaced(&self, leader: u64) -> u64 {
        let mut leadership = self.server_changes();
        loop {
            let now = leadership.borrow_and_update().current_leader;
            if let Some(now) = now.filter(|now| *now != leader) {
                return now;
            }
            if leadership.changed().await.is_err() {
                // The Raft core has stopped, so the process is about to exit.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Returns the leader that openraft knows, however long ago its last message was.
    pub(crate) fn leader_hint(&self) -> Option<u64> {
        self.server.borrow_watched().current_leader
    }

    /// Returns this node's last vote. A committed vote identifies the leader.
    pub(crate) fn vote(&self) -> log::Vote {
        to_stored_vote(self.server.borrow_watched().vote)
    }

    /// Returns the highest term that this node knows.
    pub(crate) fn term(&self) -> u64 {
        // This is a separate function so that the borrow of the watch channel ends here. A second borrow during this
        // one would deadlock if the Raft core is waiting to write to the channel.
        self.server.borrow_watched().vote.leader_id.term
    }

    pub(crate) fn leads(&self) -> bool {
        self.leader_hint() == Some(self.book.id)
    }

    /// Returns the leader if its lease is still valid and it is not known to be dead.
    pub(crate) fn live_leader(&self) -> Option<u64> {
        let leader = self.leader_hint()?;
        if self.failover.is_lost(self.vote()) {
            return None;
        }
        let live = if leader == self.book.id {
            self.holds_lease()
        } else {
            self.leadership.contact.is_fresh()
        };
        live.then_some(leader)
    }

    /// Returns whether a majority has recently answered this node as the leader.
    pub(crate) fn holds_lease(&self) -> bool {
        let membership = self.membership();
        // Avoid `voter_ids`, which builds a set: this runs for the headers of every response.
        let mut voters = membership.membership().get_joint_config().iter().flatten().peekable();
        if voters.peek().is_some() && voters.all(|voter| *voter == self.book.id) {
            // The only voter is its own majority.
            return true;
        }
        let acked = self.data.borrow_watched().last_quorum_acked;
        acked.is_some_and(|acked| acked.elapsed() <= self.lease())
    }

    /// Hands leadership over, for example before shutdown. Does nothing if this node does not lead.
    pub(crate) async fn hand_over(&self) {
        match self.transfer_as_leader(None).await {
            Ok(leader) => tracing::info!(leader, "leadership was handed over"),
            Err(AdminRefusal::NotLeader) => {}
            Err(_) if self.book.voting_ids().len() == 1 => {}
            Err(refusal) => tracing::warn!(?refusal, "leadership was not handed over"),
        }
    }

    /// Hands leadership to the voter `to`, and waits until that voter leads. With `None`, it picks the responsive voter
    /// with the longest log. The new leader stays for a while, even if other nodes are preferred.
    pub(crate) async fn transfer_as_leader(&self, to: Option<u64>) -> Result<u64, AdminRefusal> {
        let leader = self.transfer_leadership(to).await?;
        self.preferred().handed_over = Some((leader, Instant::now()));
        Ok(leader)
    }

    /// Like [`Self::transfer_as_leader`], but a preferred node may take leadership back at once.
    pub(crate) async fn transfer_leadership(&self, to: Option<u64>) -> Result<u64, AdminRefusal> {
        if !self.leads() {
            return Err(AdminRefusal::NotLeader);
        }
        let is_chosen = to.is_some();
        let to = match to {
            Some(to) if to == self.book.id => return self.confirm_majority().await.map(|()| to),
            Some(to) => to,
            None => self
                .best_successor()
                .ok_or_else(|| AdminRefusal::Conflict("there is no other voter to hand leadership to".to_owned()))?,
        };
        let is_voter = self.raft.voter_ids().any(|id| id == to);
        if !is_voter {
            return Err(AdminRefusal::Invalid(format!(
                "node {to} is not a voter of this cluster"
            )));
        }
        if self.health.is_in_quarantine(to) {
            return Err(AdminRefusal::Conflict(format!("node {to} is in quarantine")));
        }
        // The leader stops taking writes when the transfer begins, also if nobody takes over.
        if is_chosen && !self.responds(to).await {
            return Err(AdminRefusal::Conflict(format!(
                "node {to} does not respond, so node {} stays the leader",
                self.book.id
            )));
        }
        tracing::info!(to, "handing leadership over");
        let begun = self.raft.trigger().transfer_leader(to).await;
        begun.map_err(|error| AdminRefusal::Unknown(error.to_string()))?;
        match tokio::time::timeout(TRANSFER_TIMEOUT, self.leader_replaced(self.book.id)).await {
            Ok(leader) if leader == to => Ok(leader),
            Ok(leader) => Err(AdminRefusal::Conflict(format!(
                "leadership was to go to node {to}, but node {leader} was elected instead"
            ))),
            Err(_) => Err(AdminRefusal::Conflict(format!(
                "node {to} has not taken leadership over in time"
            ))),
        }
    }

    /// Fails unless a majority follows this node now. Busy nodes have the time of a lease to answer a heartbeat instead.
    async fn confirm_majority(&self) -> Result<(), AdminRefusal> {
        let began = Instant::now();
        if self.local_read_index().await.is_ok() {
            return Ok(());
        }
        tokio::time::sleep_until(began + self.lease()).await;
        match (self.leads(), self.holds_lease()) {
            (true, true) => Ok(()),
            (true, false) => Err(AdminRefusal::Conflict(format!(
                "no majority of the voters answers node {}, so it cannot lead: see `quorate status`",
                self.book.id
            ))),
            (false, _) => Err(AdminRefusal::NotLeader),
        }
    }

    /// Returns whether the node answers a request now. A busy node has the time of a lease to answer a heartbeat instead.
    async fn responds(&self, id: u64) -> bool {
        let (began, within) = (Instant::now(), self.poll_timeout());
        let reply = self.pool.call(id, Purpose::Control, Request::Status, within);
        if reply.await.is_ok() {
            return true;
        }
        tokio::time::sleep_until(began + self.lease()).await;
        self.answered_within(began.elapsed()).contains(&id)
    }

    /// Returns whether the followers that have synced all of this leader's entries form a majority without the leader.
    pub(crate) fn majority_of_followers_has_whole_log(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        each_has_quorum(metrics.membership_config.membership().get_joint_config(), |id| {
            let matched = metrics.replication.as_ref().and_then(|matched| *matched.get(&id)?);
            id != self.book.id && matched.map(|log_id| log_id.index) >= metrics.last_log_index
        })
    }

    /// Returns the best next leader. It prefers voters that answered recently, then a disk with room, then the
    /// operator's choice, then the longest log.
    fn best_successor(&self) -> Option<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let voters: Vec<u64> = metrics.membership_config.voter_ids().collect();
        let replication = metrics.replication.iter().flatten();
        // Prefer voters that answered recently, because a voter that has stopped answering may have the whole log and
        // still be dead.
        let heard = |id: &u64| {
            let answered = metrics.heartbeat.as_ref().and_then(|heartbeat| *heartbeat.get(id)?);
            answered.is_some_and(|at| at.elapsed() <= self.lease() / 2)
        };
        replication
            .filter(|(id, _)| **id != self.book.id && voters.contains(id) && !self.health.is_in_quarantine(**id))
            .max_by_key(|(id, matched)| {
                let index = matched.map(|log_id| log_id.index);
                let is_close = index.map(|index| index + SUCCESSOR_LAG_MAX) >= metrics.last_log_index;
                (
                    heard(id),
                    is_close && !self.disk.is_voter_low(**id),
                    is_close && self.preferred().contains(**id),
                    index,
                    std::cmp::Reverse(**id),
                )
            })
            .map(|(id, _)| *id)
    }
}
