//! Sends and receives snapshots. A checkpoint's files are sent one chunk at a time over a dedicated connection, and
//! each chunk is checked on arrival.
//!
//! A transfer is never resumed. If either end dies or the connection breaks, the receiver discards the partial
//! snapshot, and the sender starts over with its newest one. The receiver's state and log stay unchanged until the last
//! chunk has arrived and everything is on disk.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use openraft::StoredMembership;
use quorate_storage::log::{LogId, Vote};
use quorate_storage::state::StateStore;
use quorate_storage::transfer::{Chunk, Manifest, SnapshotReader, SnapshotWriter};
use tokio::task::JoinSet;

use super::connection::CallError;
use super::frame::{Blob, PROTOCOL_REPORTS, Purpose, Reply, Request};
use super::pool::Pool;
use crate::raft::membership::MembershipRecord;
use crate::raft::snapshots::{Snapshot, SnapshotMeta};
use crate::raft::state_machine::Raft;
use crate::raft::types::{to_raft_log_id, to_raft_vote, to_stored_log_id, to_stored_vote};
use crate::tasks::run_blocking_io;

/// The time-out for connecting, and for each request of a transfer except the last one.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(30);
/// The time-out for the receiver to sync and open the files, and to replace its state with them.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(300);

/// Counters of snapshot transfers. They feed the metrics, and keep compaction from purging the entries that a receiver
/// will need next.
#[derive(Debug, Default)]
pub struct Transfers {
    sending: AtomicU64,
    pub sent_bytes: AtomicU64,
    pub received_bytes: AtomicU64,
}

impl Transfers {
    pub fn sending(&self) -> u64 {
        self.sending.load(Ordering::Relaxed)
    }
}

struct SendingGuard<'a>(&'a Transfers);

impl Drop for SendingGuard<'_> {
    fn drop(&mut self) {
        self.0.sending.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Why a snapshot did not arrive.
pub enum SendError {
    /// The peer could not be reached, or disconnected.
    Unreachable(String),
    /// The snapshot could not be read, stored or installed. The transfer can be retried from the beginning.
    Failed(String),
}

impl From<CallError> for SendError {
    fn from(error: CallError) -> Self {
        Self::Unreachable(error.to_string())
    }
}

/// Sends snapshots to one peer, in a task that runs until the transfer ends or this value is dropped.
///
/// While a leader has no majority, openraft drops its call every few seconds and repeats it later. The majority may
/// depend on the receiver, so a transfer that started over each time would stop all writes for good.
#[derive(Default)]
pub(super) struct Sender {
    /// The vote and the last entry of the snapshot that `task` sends.
    current: Option<(Vote, Option<LogId>)>,
    task: JoinSet<Result<Vote, SendError>>,
}

impl Sender {
    /// Like [`send`], but takes over the transfer of a dropped call if it is for the same vote and snapshot.
    pub(super) async fn send(
        &mut self,
        pool: Arc<Pool>,
        to: u64,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<Vote, SendError> {
        let wanted = Some((vote, snapshot.meta.last_log_id.map(to_stored_log_id)));
        if self.current != wanted {
            self.current = None;
            // The earlier transfer uses the same connection, so it must end first.
            self.task.shutdown().await;
            self.task.spawn(async move { send(&pool, to, vote, snapshot).await });
            self.current = wanted;
        }
        let ended = self.task.join_next().await;
        self.current = None;
        match ended {
            Some(Ok(sent)) => sent,
            _ => Err(SendError::Failed("the task of the transfer was stopped".to_owned())),
        }
    }
}

/// Sends a snapshot and waits until it is installed. Returns the receiver's vote.
pub async fn send(pool: &Arc<Pool>, to: u64, vote: Vote, snapshot: Snapshot) -> Result<Vote, SendError> {
    // Connect first, so that attempts to reach a dead node do not postpone the purge of the log.
    let connection = pool.connection(to, Purpose::Snapshot, CHUNK_TIMEOUT).await;
    let protocol = connection.map_err(CallError::from)?.greeted.protocol;
    let transfers = &pool.transfers;
    transfers.sending.fetch_add(1, Ordering::Relaxed);
    let _sending = SendingGuard(transfers);
    let Snapshot { meta, snapshot: files } = snapshot;
    let files = files.ok_or_else(|| SendError::Failed("this node could not write a snapshot".to_owned()))?;
    let mut reader = read_blocking(move || SnapshotReader::open(files)).await?;
    let record = MembershipRecord {
        stored: meta.last_membership,
        ..MembershipRecord::default()
    };
    let begin = Request::SnapshotBegin {
        vote,
        last_log_id: meta.last_log_id.map(to_stored_log_id),
        membership: Blob(record.encode().into()),
        manifest: reader.manifest().clone(),
    };
    let bytes = reader.manifest().total_bytes();
    tracing::info!(peer = to, bytes, last_log_id = ?meta.last_log_id, "sending a snapshot");
    if protocol >= PROTOCOL_REPORTS {
        let entries = pool.book.confirmations.leader_changes.all();
        send_part(pool, to, Request::LeaderChanges { vote, entries }).await?;
    }
    send_part(pool, to, begin).await?;
    loop {
        let (back, chunk) = read_blocking(move || {
            let chunk = reader.next_chunk()?;
            Ok((reader, chunk))
        })
        .await?;
        reader = back;
        let Some(chunk) = chunk else { break };
        let sent = chunk.bytes.len() as u64;
        send_part(pool, to, Request::SnapshotChunk(chunk)).await?;
        transfers.sent_bytes.fetch_add(sent, Ordering::Relaxed);
    }
    match pool
        .call(to, Purpose::Snapshot, Request::SnapshotEnd, INSTALL_TIMEOUT)
        .await?
    {
        Reply::SnapshotInstalled(Ok(vote)) => {
            tracing::info!(peer = to, bytes, "a snapshot was installed");
            Ok(vote)
        }
        Reply::SnapshotInstalled(Err(reason)) | Reply::Stopped(reason) => Err(SendError::Failed(reason)),
        other => Err(SendError::Failed(format!(
            "unexpected reply {other:?} while sending a snapshot"
        ))),
    }
}

async fn send_part(pool: &Arc<Pool>, to: u64, request: Request) -> Result<(), SendError> {
    match pool.call(to, Purpose::Snapshot, request, CHUNK_TIMEOUT).await? {
        Reply::SnapshotTaken(Ok(())) => Ok(()),
        Reply::SnapshotTaken(Err(reason)) | Reply::Stopped(reason) => Err(SendError::Failed(reason)),
        other => Err(SendError::Failed(format!(
            "unexpected reply {other:?} while sending a snapshot"
        ))),
    }
}

async fn read_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, SendError> {
    let done = run_blocking_io(work).await;
    done.map_err(|error| SendError::Failed(format!("failed to read the snapshot: {error}")))
}

/// The receiving side of one connection, which carries at most one snapshot at a time.
pub struct Receiver {
    dir: PathBuf,
    transfers: Arc<Transfers>,
    incoming: Option<Incoming>,
}

struct Incoming {
    vote: Vote,
    meta: SnapshotMeta,
    writer: SnapshotWriter,
}

impl Receiver {
    /// Creates a receiver. `dir` must be on the state's file system; it is created when the first snapshot arrives.
    pub fn new(dir: PathBuf, transfers: Arc<Transfers>) -> Self {
        Self {
            dir,
            transfers,
            incoming: None,
        }
    }

    pub async fn begin(
        &mut self,
        vote: Vote,
        last_log_id: Option<LogId>,
        membership: &[u8],
        manifest: Manifest,
    ) -> Result<(), String> {
        // Dropping an unfinished snapshot removes its files.
        drop(self.incoming.take());
        let last_membership: StoredMembership<_, _> = MembershipRecord::decode(membership)
            .map_err(|error| error.to_string())?
            .stored;
        let meta = SnapshotMeta {
            last_log_id: last_log_id.map(to_raft_log_id),
            last_membership,
        };
        tracing::info!(bytes = manifest.total_bytes(), ?last_log_id, "receiving a snapshot");
        let dir = self.dir.clone();
        let writer = store_blocking(move || {
            std::fs::create_dir_all(&dir)?;
            let unique = uuid::Uuid::new_v4();
            SnapshotWriter::begin(&dir.join(format!("incoming-{unique}")), manifest)
        })
        .await?;
        self.incoming = Some(Incoming { vote, meta, writer });
        Ok(())
    }

    pub async fn chunk(&mut self, chunk: Chunk) -> Result<(), String> {
        let Some(Incoming { vote, meta, mut writer }) = self.incoming.take() else {
            return Err("received a part of a snapshot, but no snapshot was begun on this connection".to_owned());
        };
        let bytes = chunk.bytes.len() as u64;
        let writer = store_blocking(move || {
            writer.write(&chunk)?;
            Ok(writer)
        })
        .await?;
        self.transfers.received_bytes.fetch_add(bytes, Ordering::Relaxed);
        self.incoming = Some(Incoming { vote, meta, writer });
        Ok(())
    }

    pub async fn end<S: StateStore>(&mut self, raft: &Raft<S>) -> Result<Vote, String> {
        let Some(Incoming { vote, meta, writer }) = self.incoming.take() else {
            return Err("received the end of a snapshot, but no snapshot was begun on this connection".to_owned());
        };
        let files = store_blocking(move || writer.finish()).await?;
        let snapshot = Snapshot {
            meta,
            snapshot: Some(Arc::new(files)),
        };
        let response = raft
            .install_full_snapshot(to_raft_vote(vote), snapshot)
            .await
            .map_err(|error| error.to_string())?;
        Ok(to_stored_vote(response.vote))
    }
}

async fn store_blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> Result<T, String> {
    let done = run_blocking_io(work).await;
    done.map_err(|error| format!("failed to store the snapshot: {error}"))
}
