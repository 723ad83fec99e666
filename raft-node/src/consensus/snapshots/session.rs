//! Answers the requests on one connection for snapshots, and decides whether a snapshot is installed.

use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use futures::StreamExt;
use quorate_storage::hold_points::HoldPoint;
use quorate_storage::log::{LogId, Vote};
use quorate_storage::state::StateStore;
use quorate_storage::transfer::SnapshotDir;

use super::receiver::Receiver;
use crate::consensus::Consensus;
use crate::peers::frame::{Frame, Purpose, Reply, Request, encode_frame};
use crate::peers::handshake::Wire;
use crate::peers::server::{admit, next_request, spawn_writer};
use crate::raft::types::to_stored_log_id;

/// Decides which snapshots this node takes. Each error says why it refuses one.
#[async_trait]
pub(crate) trait SnapshotChecks: Sync {
    /// Called before the first chunk. A refill replaces only the state of a node in quarantine.
    async fn check_offer(&self, sender: u64, is_refill: bool, last: Option<LogId>) -> Result<(), String>;

    /// Fails unless the rest of the snapshot fits on the disk.
    fn make_room(&self, bytes: u64) -> Result<(), String>;

    /// Called before the snapshot in `dir` is installed. For `origin`, see [`Request::SnapshotOrigin`].
    async fn accept(&self, sender: u64, dir: &Path, last: Option<LogId>, origin: Option<u64>) -> Result<(), String>;

    async fn install_refill(&self, files: Arc<SnapshotDir>, last: Option<LogId>) -> Result<(), String>;

    fn state_was_replaced(&self, is_confirmed: bool);
}

struct Session<'a, S: StateStore> {
    consensus: &'a Consensus<S>,
    checks: &'a dyn SnapshotChecks,
    sender: u64,
    receiver: Receiver,
    senders_history: Option<(Vote, Vec<LogId>)>,
    is_refill: bool,
    /// See [`Request::SnapshotOrigin`].
    origin: Option<u64>,
    /// Whether this node has applied the snapshot's entries. That happens if the sender has missed the last reply.
    is_needless: bool,
}

impl<S: StateStore> Consensus<S> {
    /// Serves a connection for snapshots, one request at a time.
    pub(crate) async fn serve_snapshots(&self, wire: Wire, sender: u64, checks: &dyn SnapshotChecks) {
        let (sink, mut stream) = wire.split();
        let replies = spawn_writer(sink, Purpose::Snapshot);
        let mut session = Session {
            receiver: Receiver::new(self.incoming_dir().to_owned(), self.pool.transfers.clone()),
            consensus: self,
            checks,
            sender,
            senders_history: None,
            is_refill: false,
            origin: Some(sender),
            is_needless: false,
        };
        while let Some(frame) = next_request(&mut stream).await {
            if admit(&self.pool, &frame.body).await.is_err() {
                return;
            }
            let body = session.answer(frame.body).await;
            if replies.send(encode_frame(&Frame { id: frame.id, body })).await.is_err() {
                return;
            }
        }
    }
}

impl<S: StateStore> Session<'_, S> {
    async fn answer(&mut self, request: Request) -> Reply {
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
                self.checks
                    .check_offer(self.sender, self.is_refill, last_log_id)
                    .await?;
                self.receiver.begin(vote, last_log_id, &membership.0, manifest).await?;
                return self.begun(vote, last_log_id, total_bytes);
            }
            Request::SnapshotChunk(chunk) => {
                self.receiver.chunk(chunk).await?;
                HoldPoint::ChunkStored.reach().await;
            }
            Request::SnapshotOrigin(origin) => self.origin = origin,
            Request::SnapshotEnd if self.is_needless => return Ok(Reply::SnapshotInstalled(Ok(self.consensus.vote()))),
            Request::SnapshotEnd => return Ok(Reply::SnapshotInstalled(Ok(self.install().await?))),
            _ => return Err("this request does not belong on a connection for snapshots".to_owned()),
        }
        Ok(Reply::SnapshotTaken(Ok(())))
    }

    fn begun(&mut self, vote: Vote, last: Option<LogId>, total_bytes: u64) -> Result<Reply, String> {
        let (consensus, can_resume) = (self.consensus, self.receiver.resumes_with.is_some());
        let has_applied = consensus.applied.borrow().log_id >= last;
        self.origin = Some(self.sender);
        self.is_needless = can_resume && !self.is_refill && has_applied && consensus.vote() == vote;
        let bytes = match self.is_needless {
            true => total_bytes,
            false => self.receiver.received_bytes(),
        };
        self.checks.make_room(total_bytes - bytes)?;
        Ok(match can_resume {
            true => Reply::SnapshotResumed(bytes),
            false => Reply::SnapshotTaken(Ok(())),
        })
    }

    async fn install(&mut self) -> Result<Vote, String> {
        let consensus = self.consensus;
        let received = self.receiver.finish().await?;
        let snapshot = &received.snapshot;
        let files = snapshot.snapshot.clone().expect("a received snapshot has files");
        let last = snapshot.meta.last_log_id.map(to_stored_log_id);
        self.checks.accept(self.sender, files.path(), last, self.origin).await?;
        let vote = match self.is_refill {
            true => {
                self.checks.install_refill(files, last).await?;
                consensus.vote()
            }
            false => received.install(&consensus.raft).await?,
        };
        // The Raft core ignores the snapshot of a deposed leader.
        if consensus.state.installed() == last {
            self.checks.state_was_replaced(self.origin.is_none());
        }
        if let Some((_, entries)) = self.senders_history.take().filter(|(senders, _)| *senders == vote) {
            consensus.book.confirmations.leader_changes.replace(entries);
        }
        Ok(vote)
    }
}
