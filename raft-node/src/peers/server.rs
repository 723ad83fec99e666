//! The accepting side of peer connections: checks the dialler's identity, then passes the connection to a
//! handler.

use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use futures::{Stream, StreamExt};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::confirmed::Refusal;
use super::connection::write_frames;
use super::frame::{Frame, Purpose, Reply, Request, decode_frame, encode_frame};
use super::handshake::{HANDSHAKE_TIMEOUT, HandshakeError, Hello, Wiped, Wire, handshake_incoming};
use super::member_list::{IdentityError, MemberList};
use super::pool::Pool;
use super::refusal_log::RefusalLog;
use super::transport::{BoxLink, BoxListener, Proof};

/// The maximum number of open peer connections. Beyond it, new ones are closed at once. It allows for all voters and
/// read replicas, each with one connection for each of the seven kinds of traffic (`Purpose`) and one that watches the
/// leader, plus connections that are being replaced.
const CONNECTIONS_MAX: usize = 640;
/// The maximum number of requests in progress on one connection. Beyond it, reading pauses and the peer waits.
const REQUESTS_MAX: usize = 4096;
/// The maximum number of replies that wait for the socket. Beyond it, the handlers wait.
const REPLY_QUEUE_FRAMES: usize = 256;

pub use crate::released::with_core::serve;

/// The node behind the peer port.
pub(crate) trait Handler: Send + Sync + 'static {
    fn pool(&self) -> &Arc<Pool>;

    /// Returns whether the node's store is empty, and the id of its process.
    fn introduce(&self) -> (bool, u128);

    /// Serves a connection until it ends.
    fn serve(self: Arc<Self>, wire: Wire, caller: &Caller) -> impl Future<Output = ()> + Send;
}

/// The other end of an accepted connection.
pub(crate) struct Caller {
    pub(crate) hello: Hello,
    /// Whether the node has shown a certificate.
    pub(crate) is_proven: bool,
    pool: Arc<Pool>,
}

/// Accepts connections until `shutdown` is cancelled. Calls `wiped` if a peer knows this node with a store id other
/// than the one in its data directory.
pub(crate) async fn accept(
    mut listener: BoxListener,
    handler: Arc<impl Handler>,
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
        let (handler, shutdown, wiped) = (handler.clone(), shutdown.clone(), wiped.clone());
        let refusals = refusals.clone();
        tokio::spawn(async move {
            let _slot = slot;
            tokio::select! {
                () = shutdown.cancelled() => {}
                () = serve_connection(link, from, &refusals, handler, wiped) => {}
            }
        });
    }
}

async fn serve_connection(
    link: BoxLink,
    from: IpAddr,
    refusals: &RefusalLog,
    handler: Arc<impl Handler>,
    wiped: impl Fn(Wiped),
) {
    let pool = handler.pool().clone();
    let received = match timeout(HANDSHAKE_TIMEOUT, pool.transport.receive(link)).await {
        Ok(received) => received.map_err(HandshakeError::from),
        Err(_) => Err(HandshakeError::Silence),
    };
    let is_proven = received
        .as_ref()
        .is_ok_and(|opened| matches!(opened.proof, Proof::Certificate(_)));
    let (is_empty, run) = handler.introduce();
    let welcomed = match received {
        Ok(opened) => handshake_incoming(opened, &pool.book, is_empty, run).await,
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
    handler.serve(wire, &Caller { hello, is_proven, pool }).await;
}

impl Caller {
    /// Runs `served` until it ends, or until the caller is no longer allowed.
    pub(crate) async fn while_allowed(&self, served: impl Future<Output = ()>) {
        tokio::select! {
            () = served => {}
            reason = wait_until_disallowed(&self.pool.book, &self.hello) => {
                tracing::info!(peer = self.hello.from, %reason, "disconnected a peer that is not allowed any more");
            }
        }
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
pub(crate) fn spawn_writer(mut sink: futures::stream::SplitSink<Wire, Bytes>, purpose: Purpose) -> mpsc::Sender<Bytes> {
    let (tx, mut rx) = mpsc::channel::<Bytes>(REPLY_QUEUE_FRAMES);
    tokio::spawn(async move {
        if let Err(error) = write_frames(&mut sink, &mut rx, purpose).await {
            tracing::debug!(%error, "writing to a peer failed");
        }
    });
    tx
}

/// Reads the next request. Returns `None` if the connection has closed or its data cannot be decoded.
pub(crate) async fn next_request(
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

/// Serves requests concurrently, and sends each reply as soon as it is ready.
pub(crate) async fn serve_requests<F>(
    wire: Wire,
    purpose: Purpose,
    answer: impl FnOnce(Request) -> F + Clone + Send + 'static,
) where
    F: Future<Output = Reply> + Send,
{
    let (sink, mut stream) = wire.split();
    let replies = spawn_writer(sink, purpose);
    let in_progress = Arc::new(Semaphore::new(REQUESTS_MAX));
    while let Some(frame) = next_request(&mut stream).await {
        let Ok(permit) = in_progress.clone().acquire_owned().await else {
            return;
        };
        let (answer, replies) = (answer.clone(), replies.clone());
        tokio::spawn(async move {
            let body = answer(frame.body).await;
            // Sending fails only if the peer has disconnected.
            let _ = replies.send(encode_frame(&Frame { id: frame.id, body })).await;
            drop(permit);
        });
    }
}

/// Returns an error if this node is barred from the cluster. The request itself bars the node if it shows that the
/// leader's log lacks an entry committed here. Vote requests also wait until this node may vote.
pub(crate) async fn admit(pool: &Pool, request: &Request) -> Result<(), Refusal> {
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
