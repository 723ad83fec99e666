//! The accepting side of peer connections: checks the dialler's identity, then serves its requests.

use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::{SinkExt, Stream, StreamExt};
use openraft::raft::TransferLeaderRequest;
use quorate_storage::log::Vote;
use quorate_storage::state::StateStore;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::append_server::AppendServer;
use super::confirmed::Refusal;
use super::files::FileReply;
use super::frame::{
    AppendOutcome, Blob, Frame, Purpose, Reply, Request, WireVoteRequest, WireVoteResponse, decode_frame, encode_frame,
};
use super::handshake::{HANDSHAKE_TIMEOUT, HandshakeError, Hello, Wiped, Wire, handshake_incoming};
use super::member_list::{IdentityError, MemberList};
use super::pool::Pool;
use super::refusal_log::RefusalLog;
use super::snapshot::session::Session;
use super::transport::{BoxLink, BoxListener, Proof};
use crate::cluster::failover::Cause;
use crate::node::NodeCore;
use crate::raft::types::{TypeConfig, to_raft_log_id, to_raft_vote};

/// The maximum number of open peer connections. Beyond it, new ones are closed at once. It allows for all voters and
/// read replicas, each with one connection for each of the seven kinds of traffic (`Purpose`) and one that watches the
/// leader, plus connections that are being replaced.
const CONNECTIONS_MAX: usize = 640;
/// The maximum number of requests in progress on one connection. Beyond it, reading pauses and the peer waits.
const REQUESTS_MAX: usize = 4096;
/// The maximum number of replies that wait for the socket. Beyond it, the handlers wait.
const REPLY_QUEUE_FRAMES: usize = 256;
/// The maximum time that an administrative request waits, as in the API's contract.
const ADMIN_MS_MAX: u64 = 60_000;

/// Accepts connections until `shutdown` is cancelled. Calls `wiped` if a peer knows this node with a store id other
/// than the one in its data directory.
pub async fn serve<S: StateStore>(
    mut listener: BoxListener,
    core: Arc<NodeCore<S>>,
    shutdown: CancellationToken,
    wiped: impl Fn(Wiped) + Send + Sync + Clone + 'static,
) {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let refusals = Arc::new(RefusalLog::default());
    loop {
        let accepted = tokio::select! {
            () = shutdown.cancelled() => return,
            accepted = listener.accept() => accepted,
        };
        let (link, from) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                // Most likely the process is out of file descriptors. Open connections continue, and new ones wait.
                tracing::warn!(%error, "failed to accept a peer");
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                continue;
            }
        };
        let Ok(slot) = slots.clone().try_acquire_owned() else {
            tracing::warn!(max = CONNECTIONS_MAX, "too many peer connections: one was closed");
            continue;
        };
        let (core, shutdown, wiped) = (core.clone(), shutdown.clone(), wiped.clone());
        let refusals = refusals.clone();
        tokio::spawn(async move {
            let _slot = slot;
            tokio::select! {
                () = shutdown.cancelled() => {}
                () = serve_connection(link, from, &refusals, core, wiped) => {}
            }
        });
    }
}

async fn serve_connection<S: StateStore>(
    link: BoxLink,
    from: IpAddr,
    refusals: &RefusalLog,
    core: Arc<NodeCore<S>>,
    wiped: impl Fn(Wiped),
) {
    let received = match timeout(HANDSHAKE_TIMEOUT, core.pool.transport.receive(link)).await {
        Ok(received) => received.map_err(HandshakeError::from),
        Err(_) => Err(HandshakeError::Silence),
    };
    let is_proven = received
        .as_ref()
        .is_ok_and(|opened| matches!(opened.proof, Proof::Certificate(_)));
    let welcomed = match received {
        Ok(opened) => handshake_incoming(opened, &core.book, core.is_empty(), core.run.0).await,
        Err(error) => Err((error, None)),
    };
    let (wire, hello) = match welcomed {
        Ok(accepted) => accepted,
        Err((error, reply)) => {
            match error {
                HandshakeError::Refused { reason, .. } | HandshakeError::Unproven(reason) => {
                    refusals.say(&from.to_string(), &reason, "refused a peer");
                }
                error => tracing::debug!(%error, "a peer's handshake failed"),
            }
            if let Some(reply) = reply {
                wiped(reply);
            }
            return;
        }
    };
    tracing::debug!(peer = hello.from, purpose = ?hello.purpose, "a peer connected");
    let unwelcome = wait_until_disallowed(&core.book, &hello);
    // While this guard lives, the failover logic counts the peer as connected. It lives until everything received from
    // the peer is in the log.
    let _linked = core.failover.inbound.enter(hello.from);
    let peer = hello.from;
    match hello.purpose {
        Purpose::Append => {
            let mut appends = AppendServer::new(wire, core.clone());
            serve_while_allowed(peer, appends.run(), unwelcome).await;
            appends.finish().await;
        }
        Purpose::Snapshot => {
            serve_while_allowed(peer, Box::pin(serve_snapshots(wire, core.clone(), peer)), unwelcome).await
        }
        Purpose::Control | Purpose::Forward | Purpose::Bootstrap | Purpose::News | Purpose::Files => {
            serve_while_allowed(peer, serve_requests(wire, core.clone(), peer, is_proven), unwelcome).await;
        }
    }
}

async fn serve_while_allowed(
    peer: u64,
    served: impl Future<Output = ()>,
    unwelcome: impl Future<Output = IdentityError>,
) {
    tokio::select! {
        () = served => {}
        reason = unwelcome => tracing::info!(peer, %reason, "disconnected a peer that is not allowed any more"),
    }
}

/// Waits until the connected node fails the identity check. That happens if this node learns a membership that excludes
/// it, or if it leaves the membership.
async fn wait_until_disallowed(member_list: &MemberList, hello: &Hello) -> IdentityError {
    let mut removals = member_list.subscribe_to_removals();
    loop {
        removals.borrow_and_update();
        if let Err(stranger) = member_list.check(hello.from, hello.from_store, hello.cluster_id.as_deref()) {
            return stranger;
        }
        if removals.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Spawns a task that writes frames from a bounded queue to the socket. The task ends with the connection.
fn spawn_writer(mut sink: futures::stream::SplitSink<Wire, Bytes>) -> mpsc::Sender<Bytes> {
    let (tx, mut rx) = mpsc::channel::<Bytes>(REPLY_QUEUE_FRAMES);
    tokio::spawn(async move {
        while let Some(frame) = rx.recv().await {
            let sent = async {
                sink.feed(frame).await?;
                while let Ok(frame) = rx.try_recv() {
                    sink.feed(frame).await?;
                }
                sink.flush().await
            };
            if let Err(error) = sent.await {
                tracing::debug!(%error, "writing to a peer failed");
                return;
            }
        }
    });
    tx
}

/// Reads the next request. Returns `None` if the connection has closed or its data cannot be decoded.
pub(super) async fn next_request(
    stream: &mut (impl Stream<Item = io::Result<BytesMut>> + Unpin),
) -> Option<Frame<Request>> {
    match stream.next().await?.and_then(|bytes| decode_frame(&bytes)) {
        Ok(frame) => Some(frame),
        Err(error) => {
            if error.kind() == std::io::ErrorKind::InvalidData {
                tracing::warn!(%error, "a peer sent invalid data; closing its connection");
            } else {
                tracing::debug!(%error, "a peer's connection ended");
            }
            None
        }
    }
}

/// Serves requests concurrently, and sends each reply as soon as it is ready. Only a peer that `is_proven` by a
/// certificate gets a private key.
async fn serve_requests<S: StateStore>(wire: Wire, core: Arc<NodeCore<S>>, peer: u64, is_proven: bool) {
    let (sink, mut stream) = wire.split();
    let replies = spawn_writer(sink);
    let in_progress = Arc::new(Semaphore::new(REQUESTS_MAX));
    while let Some(frame) = next_request(&mut stream).await {
        let Ok(permit) = in_progress.clone().acquire_owned().await else {
            return;
        };
        let (core, replies) = (core.clone(), replies.clone());
        tokio::spawn(async move {
            let body = match frame.body {
                Request::Https(_) if !is_proven => Reply::Https(None),
                request => handle_request(&core, peer, request).await,
            };
            // Sending fails only if the peer has disconnected.
            let _ = replies.send(encode_frame(&Frame { id: frame.id, body })).await;
            drop(permit);
        });
    }
}

/// Returns an error if this node is barred from the cluster. The request itself bars the node if it shows that the
/// leader's log lacks an entry committed here. Vote requests also wait until this node may vote.
async fn admit(pool: &Pool, request: &Request) -> Result<(), Refusal> {
    let confirmations = &pool.book.confirmations;
    match request {
        Request::Append { append, .. } => confirmations.check_history(append.vote(), append.log_ids()),
        Request::SnapshotBegin { vote, last_log_id, .. } => {
            confirmations.check_history(*vote, last_log_id.iter().copied())
        }
        Request::LeaderChanges { vote, entries } => confirmations.check_history(*vote, entries.iter().copied()),
        Request::PreVote(_) | Request::Vote(_) | Request::FailoverVote(_) => pool.may_vote().await,
        _ => confirmations.check(),
    }
}

/// Answers a vote request. It is denied while a leader's lease is valid, unless that leader is `replaced`.
async fn answer_vote<S: StateStore>(core: &NodeCore<S>, ask: WireVoteRequest, replaced: Option<Vote>) -> Reply {
    let request = match replaced {
        Some(leader) => ask.into_raft_past_lease(leader),
        None => ask.into_raft(),
    };
    match core.raft.vote(request).await {
        Ok(response) => Reply::Vote(WireVoteResponse::from_raft(response)),
        Err(error) => Reply::Stopped(error.to_string()),
    }
}

async fn handle_request<S: StateStore>(core: &NodeCore<S>, peer: u64, request: Request) -> Reply {
    if let Err(refusal) = admit(&core.pool, &request).await {
        return Reply::Stopped(refusal.to_string());
    }
    match request {
        Request::Append { append, confirmed } => match append.into_raft() {
            Ok(append) => {
                core.received_append(&append.vote);
                if confirmed {
                    core.heard_from_leader(&append.vote);
                }
                match core.raft.append_entries(append).await {
                    Ok(response) => Reply::Append(AppendOutcome::from_raft(response)),
                    Err(error) => Reply::Stopped(error.to_string()),
                }
            }
            Err(error) => Reply::Stopped(error.to_string()),
        },
        Request::PreVote(ask) => match core.raft.pre_vote(ask.into_raft()).await {
            Ok(response) => Reply::Vote(WireVoteResponse::from_raft(response)),
            Err(error) => Reply::Stopped(error.to_string()),
        },
        Request::Vote(ask) => {
            let replaced = match ask.is_hand_over() {
                true => core.vote_and_log().await.map(|(leader, _)| leader),
                false => None,
            };
            answer_vote(core, ask, replaced).await
        }
        // Unless this node has lost its leader too, this is an ordinary vote request.
        Request::FailoverVote(ask) => answer_vote(core, ask, core.lost_leader().await).await,
        Request::LostLeader { leader, timeout_ms } => {
            Reply::LostLeader(core.answer_lost_leader(leader, Duration::from_millis(timeout_ms)).await)
        }
        Request::TransferLeader { from, to, last_log_id } => {
            if to == core.book.id {
                core.failover.begin(Cause::Transfer, from.term + 1);
            }
            let request =
                TransferLeaderRequest::<TypeConfig>::new(to_raft_vote(from), to, last_log_id.map(to_raft_log_id));
            match core.raft.handle_transfer_leader(request).await {
                Ok(response) => Reply::TransferLeader(response.map_err(|error| error.to_string())),
                Err(error) => Reply::Stopped(error.to_string()),
            }
        }
        Request::ReadIndex => Reply::ReadIndex(core.local_read_index().await),
        Request::ReadIndexWithVote { vote, applied } => core.answer_reader(peer, vote, applied).await,
        Request::StoredVote => Reply::StoredVote(core.vote_for_reads()),
        Request::Fitness { applied_min } => core.fitness(applied_min),
        Request::Forward { command, timeout_ms } => {
            let outcome = core.propose_forwarded(command.0, timeout_ms).await;
            Reply::Forward(outcome.map(|mut outcome| {
                // Omit the events: the forwarding node applies the entry itself and notifies its own watchers.
                outcome.events.clear();
                Blob(outcome.encode(core.applied.borrow().version).into())
            }))
        }
        Request::Status => Reply::Status(core.status_answer()),
        Request::Report => Reply::Report(core.report()),
        Request::Build => crate::cluster::builds::reply(),
        Request::HasAccounts => Reply::HasAccounts(core.own_auth.has_accounts),
        Request::Https(request) => Reply::Https(core.https.get().and_then(|https| https.answer(request))),
        Request::Integrity(request) => Reply::Integrity(core.answer_integrity(request).await),
        Request::Examine => Box::pin(core.examination_reply()).await,
        Request::Backups(request) => Reply::Backups(Box::pin(core.answer_backups(request)).await),
        Request::DiskErasure => core.erasure_reply(),
        Request::Refused { node, reason } => {
            core.peer_is_refused(node, reason);
            Reply::RefusalReceived
        }
        Request::File(request) => Reply::File(match core.file_storage() {
            // Boxed, because this large future would otherwise enlarge the task of every forwarded write.
            Some(files) => Box::pin(files.answer(request)).await,
            None => FileReply::NotYet,
        }),
        Request::CheckBucket(bucket, probe) => Reply::File(match core.file_storage() {
            Some(files) => Box::pin(files.check_bucket(&bucket, probe)).await,
            None => FileReply::NotYet,
        }),
        Request::Whisper { news: payloads } => {
            core.whispers.receive(payloads);
            Reply::Whispered
        }
        Request::Admin { request, timeout_ms } => {
            let deadline = Instant::now() + Duration::from_millis(timeout_ms.min(ADMIN_MS_MAX));
            Reply::Admin(core.admin_as_leader(request, deadline).await)
        }
        Request::StateHash { index, timeout_ms } => {
            let until = Instant::now() + Duration::from_millis(timeout_ms.min(ADMIN_MS_MAX));
            let hash = core.local_hash(index, until).await;
            Reply::StateHash(hash.map(|hash| (hash.revision, hash.hash)))
        }
        Request::StreamAppend { .. }
        | Request::LeaderChanges { .. }
        | Request::SnapshotBegin { .. }
        | Request::SnapshotOffer { .. }
        | Request::SnapshotOrigin(_)
        | Request::SnapshotChunk(_)
        | Request::SnapshotEnd => Reply::Stopped("this request needs an append or snapshot connection".to_owned()),
    }
}

/// Receives snapshots, handling one request at a time.
async fn serve_snapshots<S: StateStore>(wire: Wire, core: Arc<NodeCore<S>>, peer: u64) {
    let (sink, mut stream) = wire.split();
    let replies = spawn_writer(sink);
    let mut session = Session::new(core.clone(), peer);
    while let Some(frame) = next_request(&mut stream).await {
        if admit(&core.pool, &frame.body).await.is_err() {
            return;
        }
        let body = session.answer(frame.body).await;
        if replies.send(encode_frame(&Frame { id: frame.id, body })).await.is_err() {
            return;
        }
    }
}
