//! The path of a write.
//!
//! A write goes to the local proposer if this node leads. Otherwise it is forwarded to the leader, at most one hop. It
//! is retried only while it is certain that it was never proposed.

pub(super) mod forwarded;

use std::time::Duration;

use bytes::Bytes;
use quorate_service::replica::{ReplicaError, WriteOptions, WriteResult};
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::engine::version;
use quorate_state_machine::{Command, Envelope, Outcome, Position, Rejection, SpaceId};
use quorate_storage::hold_points::HoldPoint;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::internal_command::{INTERNAL_REQUEST_ID, internal_command, is_skipped};
use super::proposer::ProposeError;
use super::proposer::weight::Weight;
use super::{Consensus, RETRY_AFTER};
use crate::peers::Purpose;
use crate::peers::connection::CallError;
use crate::peers::frame::{Blob, ForwardError, Reply, Request};
use crate::raft::types::Payload;

/// This margin is subtracted from the time-out of a forwarded write, so that the leader's reply arrives before this
/// node gives up.
const FORWARD_MARGIN: Duration = Duration::from_millis(20);

/// How long to wait for the old leader's reply after a leader change. A leader that handed over replies as soon as the
/// new leader has committed the write. A leader that was replaced because it hangs does not reply.
const OLD_LEADER_REPLY_WAIT: Duration = Duration::from_millis(200);

/// The time-out for a command of the leader's own work.
const OWN_TIMEOUT: Duration = Duration::from_secs(5);

impl<S: StateStore> Consensus<S> {
    /// Writes a client's command, and waits until the leader has applied it.
    pub(crate) async fn write(&self, envelope: Envelope, options: WriteOptions) -> Result<WriteResult, ReplicaError> {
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
    }

    pub(crate) async fn write_command(&self, command: Bytes, options: WriteOptions) -> Result<Outcome, ReplicaError> {
        self.write_until(command, None, options, || self.stopping.is_cancelled())
            .await
    }

    /// Writes a command of this node itself, through whichever node leads.
    pub(crate) async fn write_own(&self, command: Command, within: Duration) -> Result<Outcome, ReplicaError> {
        let deadline = (Instant::now() + within).into_std();
        let envelope = internal_command(command, INTERNAL_REQUEST_ID);
        self.write_internal(envelope, deadline).await
    }

    /// Like [`Self::write_own`], for a command that is already in its envelope.
    pub(super) async fn write_internal(
        &self,
        envelope: Envelope,
        deadline: std::time::Instant,
    ) -> Result<Outcome, ReplicaError> {
        let options = WriteOptions {
            deadline,
            redirect: false,
        };
        self.write_command(envelope.encode().into(), options).await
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
        let mut leadership = self.server_changes();
        loop {
            if is_over() {
                return Err(ReplicaError::ShuttingDown);
            }
            self.health.check_usable().map_err(ReplicaError::NotReady)?;
            self.machine.stall.check().map_err(ReplicaError::NotReady)?;
            drop(leadership.borrow_and_update());
            let leader = self.leader_hint();
            let attempt = match leader {
                Some(leader) if leader == self.book.id => {
                    if self.disk.refuses_request(&command, &self.state) {
                        return Err(ReplicaError::DiskFull);
                    }
                    let proposed = self.proposer.propose_weighed(command.clone(), weight, deadline).await;
                    proposed.map_err(Attempt::from)
                }
                // Never redirect a client to a leader that has gone silent.
                Some(leader) if options.redirect => {
                    let client_url = self.book.client_url(leader);
                    match client_url.filter(|_| self.live_leader() == Some(leader)) {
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
            Ok(Reply::Forward(Ok(outcome))) => Outcome::decode(&outcome.0).or_else(|error| unknown(error.to_string())),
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
    pub(crate) async fn propose_forwarded(&self, command: Bytes, timeout_ms: u64) -> Result<Outcome, ForwardError> {
        let _in_progress = self.leadership.forwarded.begin();
        if self.stopping.is_cancelled() {
            return Err(ForwardError::ShuttingDown);
        }
        if !self.leads() || self.health.check_usable().is_err() {
            return Err(ForwardError::NotLeader);
        }
        if self.disk.refuses_request(&command, &self.state) {
            return Err(ForwardError::DiskFull);
        }
        // 60 s is the largest `Request-Timeout-Ms` that the API allows.
        let deadline = Instant::now() + Duration::from_millis(timeout_ms.min(60_000));
        let proposed = self.proposer.propose(command, deadline).await;
        proposed.map_err(|error| match Attempt::from(error) {
            Attempt::Retry => ForwardError::NotLeader,
            Attempt::Final(ReplicaError::NoLeader) => ForwardError::Expired,
            Attempt::Final(ReplicaError::Overloaded(reason)) => ForwardError::Overloaded(reason),
            Attempt::Final(ReplicaError::ShuttingDown) => ForwardError::ShuttingDown,
            Attempt::Final(ReplicaError::CommitUnknown(reason)) => ForwardError::Unknown(reason),
            Attempt::Final(other) => ForwardError::Unknown(other.to_string()),
        })
    }

    /// Like [`Self::write_own`], but only as the leader: the command is never forwarded. Returns `None` if it is not
    /// known to have been carried out or refused.
    pub(crate) async fn propose_own(&self, command: Command) -> Option<Result<Response, Rejection>> {
        let command = internal_command(command, INTERNAL_REQUEST_ID).encode();
        let deadline = Instant::now() + OWN_TIMEOUT;
        match self.proposer.propose(command.into(), deadline).await {
            Ok(outcome) => (!is_skipped(&outcome)).then_some(outcome.response),
            Err(error) => {
                tracing::debug!(?error, "failed to commit a command of this node; it is retried later");
                None
            }
        }
    }

    /// Appends an entry that the proposer has not packed, and returns its index. This node must be the leader.
    pub(crate) async fn append_alone(&self, payload: Payload) -> Result<u64, String> {
        let written = self.raft.client_write(payload).await;
        Ok(written.map_err(|error| error.to_string())?.log_id.index)
    }
}

/// The ways in which one attempt to write can fail.
enum Attempt {
    /// The write was certainly not proposed. Find the leader and try again.
    Retry,
    Final(ReplicaError),
}

impl From<ProposeError> for Attempt {
    fn from(error: ProposeError) -> Self {
        Self::Final(match error {
            ProposeError::NotLeader => return Self::Retry,
            ProposeError::Overloaded => ReplicaError::Overloaded("too many writes are queued at the leader".to_owned()),
            ProposeError::Expired => ReplicaError::NoLeader,
            ProposeError::Stopped => ReplicaError::ShuttingDown,
            ProposeError::Unknown(reason) => ReplicaError::CommitUnknown(reason),
        })
    }
}
