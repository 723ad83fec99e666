//! The path of a read. It waits until this node has applied what the requested level requires, and then reads one
//! snapshot of the local state.

mod confirmation;
pub mod read_index;

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use openraft::ReadPolicy;
use quorate_service::admission::background;
use quorate_service::replica::{Level, ReadOptions, ReplicaError};
use quorate_state_machine::planted::{Bug, is_planted};
use quorate_state_machine::{AnyQuery, Position};
use quorate_storage::block_in_place_if;
use quorate_storage::log::LogId;
use quorate_storage::state::StateStore;
use tokio::time::{Instant, sleep, timeout_at};

use self::read_index::{ReadIndex, ReadIndexError, round_timeout};
use super::state_machine::AppliedState;
use super::{Consensus, NOT_CONFIRMED, RETRY_AFTER};
use crate::peers::follower_acks::Sent;
use crate::raft::types::to_stored_log_id;

/// The reason that a node gives for refusing reads just after its start.
pub(super) const NOT_RECOVERED: &str =
    "it has just started, and its state may be older than what it served before the restart";

/// The time-out for one attempt to catch up with the leader.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

const CATCH_UP_RETRY_DELAY: Duration = Duration::from_secs(1);

pub(super) struct Reads {
    pub(super) rounds: ReadIndex,
    /// The highest commit index that a round has passed to the Raft core.
    pub(super) passed_commit: AtomicU64,
}

impl<S: StateStore> Consensus<S> {
    /// Fails if no wait would let this node answer the read.
    pub(crate) fn check_readable(&self, options: &ReadOptions) -> Result<(), ReplicaError> {
        self.health.check_usable().map_err(ReplicaError::NotReady)?;
        match options.min_position {
            Some(min) if min.epoch != self.applied.borrow().epoch => Err(ReplicaError::PositionExpired),
            _ if options.level == Level::Linearizable => self.check_rejoined(),
            _ => Ok(()),
        }
    }

    /// Waits until the state is as new as `options` requires.
    pub(crate) async fn await_level(&self, options: &ReadOptions) -> Result<(), ReplicaError> {
        let deadline = Instant::from_std(options.deadline);
        let index = match options.level {
            Level::Linearizable => self.read_index(deadline).await?.index,
            Level::Local => self.wait_recovered(deadline).await.map(|()| 0)?,
            Level::Present => 0,
        };
        self.wait_applied(index, options.min_position, deadline).await
    }

    /// Answers a query from the present state.
    pub(crate) fn query(&self, question: &mut dyn AnyQuery) -> Result<(), ReplicaError> {
        let refused = self.book.confirmations.check();
        refused.map_err(|refusal| ReplicaError::NotReady(refusal.to_string()))?;
        let (may_take_long, is_background) = (question.may_take_long(), question.is_background());
        let mut answer = || self.state.read(|view| question.put_to(view));
        let read = move || match is_background {
            true => background::run(answer),
            false => answer(),
        };
        block_in_place_if(may_take_long, read).map_err(|error| {
            (self.on_fatal)(error.to_string());
            ReplicaError::ShuttingDown
        })
    }

    /// Confirms with a round of heartbeats that this node leads, and returns the log id that a read must wait for.
    pub(crate) async fn local_read_index(&self) -> Result<LogId, String> {
        if is_planted(Bug::ReadWithoutQuorum)
            && self.leads()
            && let Some(applied) = self.applied.borrow().log_id
        {
            return Ok(applied);
        }
        let began = Instant::now();
        let confirmed = self.raft.get_read_log_id(ReadPolicy::ReadIndex).await;
        let (read, _) = confirmed.map_err(|error| error.to_string())?;
        let log_id = to_stored_log_id(*read.log_id());
        let since = Sent {
            // The log id that openraft returns for a read is always from the leader's current term, so it gives the
            // term in which followers must have answered.
            term: log_id.term,
            at: began,
        };
        let voters = || self.voter_sets();
        let (acks, within) = (&self.pool.followed, round_timeout(self.round_trips.expected()));
        match acks.wait_for_majority(since, self.book.id, within, voters).await {
            true => Ok(log_id),
            false => Err(NOT_CONFIRMED.to_owned()),
        }
    }

    /// Gets one read index from the leader, for all reads that are waiting on this node.
    pub(crate) async fn read_index_round(&self, within: Duration) -> Result<LogId, String> {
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
            self.machine.stall.check().map_err(ReplicaError::NotReady)?;
            match timeout_at(deadline, self.reads.rounds.get()).await {
                Ok(Ok(log_id)) => return Ok(log_id),
                Ok(Err(ReadIndexError::Overloaded)) => {
                    let reason = "too many reads are queued on this node";
                    return Err(ReplicaError::Overloaded(reason.to_owned()));
                }
                Ok(Err(ReadIndexError::NotConfirmed(reason))) => {
                    tracing::debug!(%reason, "failed to confirm the leader for a batch of linearizable reads")
                }
                Err(_) => return Err(ReplicaError::NoLeader),
            }
            if timeout_at(deadline, sleep(RETRY_AFTER)).await.is_err() {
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
            sleep(CATCH_UP_RETRY_DELAY).await;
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
        now.log_id >= self.machine.tail
    }

    async fn wait_recovered(&self, deadline: Instant) -> Result<(), ReplicaError> {
        let mut applied = self.applied.clone();
        match timeout_at(deadline, applied.wait_for(|now| self.has_recovered(now))).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ReplicaError::ShuttingDown),
            Err(_) => Err(ReplicaError::NotReady(NOT_RECOVERED.to_owned())),
        }
    }

    async fn wait_applied(&self, index: u64, min: Option<Position>, deadline: Instant) -> Result<(), ReplicaError> {
        let revision = min.map(|position| position.revision).unwrap_or_default();
        let mut applied = self.applied.clone();
        let reached = applied.wait_for(|now| now.index() >= index && now.revision >= revision);
        match timeout_at(deadline, reached).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ReplicaError::ShuttingDown),
            Err(_) => Err(ReplicaError::NotReady(
                "it has not caught up in time with the writes that this request must see".to_owned(),
            )),
        }
    }
}
