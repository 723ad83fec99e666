//! Answers the requests on one connection for snapshots, and decides whether a snapshot is installed.

use std::sync::Arc;

use quorate_storage::hold_points::HoldPoint;
use quorate_storage::log::{LogId, Vote};
use quorate_storage::state::StateStore;

use super::receiver::Receiver;
use crate::node::NodeCore;
use crate::peers::frame::{Reply, Request};
use crate::raft::types::to_stored_log_id;

pub(crate) struct Session<S: StateStore> {
    core: Arc<NodeCore<S>>,
    sender: u64,
    receiver: Receiver,
    senders_history: Option<(Vote, Vec<LogId>)>,
    is_refill: bool,
    /// See [`Request::SnapshotOrigin`].
    origin: Option<u64>,
    /// Whether this node has applied the snapshot's entries. That happens if the sender has missed the last reply.
    is_needless: bool,
}

impl<S: StateStore> Session<S> {
    pub(crate) fn new(core: Arc<NodeCore<S>>, sender: u64) -> Self {
        Self {
            receiver: Receiver::new(core.incoming_dir.clone(), core.pool.transfers.clone()),
            core,
            sender,
            senders_history: None,
            is_refill: false,
            origin: Some(sender),
            is_needless: false,
        }
    }

    pub(crate) async fn answer(&mut self, request: Request) -> Reply {
        let is_end = matches!(request, Request::SnapshotEnd);
        let reply = self.handle(request).await;
        if is_end || reply.is_err() {
            self.receiver.abort();
        }
        reply.unwrap_or_else(|reason| {
            tracing::warn!(%reason, "failed to receive a snapshot");
            match is_end {
                true => Reply::SnapshotInstalled(Err(reason)),
                false => Reply::SnapshotTaken(Err(reason)),
            }
        })
    }

    async fn handle(&mut self, request: Request) -> Result<Reply, String> {
        match request {
            Request::LeaderChanges { vote, entries } => self.senders_history = Some((vote, entries)),
            Request::SnapshotOffer { is_refill } => {
                (self.is_refill, self.receiver.resumes_with) = (is_refill, Some(self.sender));
            }
            Request::SnapshotBegin {
                vote,
                last_log_id,
                membership,
                manifest,
            } => {
                let total_bytes = manifest.total_bytes();
                self.core.check_giver(self.sender).await?;
                if self.is_refill {
                    self.core.check_refill(last_log_id)?;
                }
                self.receiver.begin(vote, last_log_id, &membership.0, manifest).await?;
                return self.begun(vote, last_log_id, total_bytes);
            }
            Request::SnapshotChunk(chunk) => {
                self.receiver.chunk(chunk).await?;
                HoldPoint::ChunkStored.reach().await;
            }
            Request::SnapshotOrigin(origin) => self.origin = origin,
            Request::SnapshotEnd if self.is_needless => return Ok(Reply::SnapshotInstalled(Ok(self.core.vote()))),
            Request::SnapshotEnd => return Ok(Reply::SnapshotInstalled(Ok(self.install().await?))),
            _ => return Err("this request does not belong on a connection for snapshots".to_owned()),
        }
        Ok(Reply::SnapshotTaken(Ok(())))
    }

    fn begun(&mut self, vote: Vote, last: Option<LogId>, total_bytes: u64) -> Result<Reply, String> {
        let (core, can_resume) = (&self.core, self.receiver.resumes_with.is_some());
        let has_applied = core.applied.borrow().log_id >= last;
        self.origin = Some(self.sender);
        self.is_needless = can_resume && !self.is_refill && has_applied && core.vote() == vote;
        let bytes = match self.is_needless {
            true => total_bytes,
            false => self.receiver.received_bytes(),
        };
        core.make_room_for_snapshot(total_bytes - bytes)?;
        Ok(match can_resume {
            true => Reply::SnapshotResumed(bytes),
            false => Reply::SnapshotTaken(Ok(())),
        })
    }

    async fn install(&mut self) -> Result<Vote, String> {
        let core = &self.core;
        let received = self.receiver.finish().await?;
        let files = received
            .snapshot
            .snapshot
            .clone()
            .expect("a received snapshot has files");
        let last = received.snapshot.meta.last_log_id.map(to_stored_log_id);
        core.check_received(files.path(), last).await?;
        core.check_giver(self.sender).await?;
        if self.origin.is_some() {
            core.integrity.set_copied_from(self.origin)?;
        }
        let vote = match self.is_refill {
            true => core.install_refill(files, last).await.map(|()| core.vote())?,
            false => received.install(&core.raft).await?,
        };
        // The Raft core ignores the snapshot of a deposed leader.
        if core.state.installed() == last {
            core.integrity.state_was_replaced(self.origin.is_none());
        }
        if let Some((_, entries)) = self.senders_history.take().filter(|(senders, _)| *senders == vote) {
            core.book.confirmations.leader_changes.replace(entries);
        }
        Ok(vote)
    }
}
