//! An outgoing connection for calls. Many calls can be in flight; each reply is matched to its call by id.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::frame::{Frame, Purpose, Reply, Request, decode_frame, encode_frame};
use super::handshake::{HANDSHAKE_TIMEOUT, HandshakeError, PeerInfo, Wire, handshake_outgoing};
use super::pool::Pool;
use crate::raft::batching::Batching;

/// The maximum number of frames that wait for the socket. The queue fills when the peer or the network is too slow.
/// Callers then wait for space, up to their own deadlines.
const SEND_QUEUE_FRAMES: usize = 256;

#[derive(Debug, thiserror::Error)]
pub enum DialError {
    #[error("failed to connect to {addr}: {error}")]
    Connect { addr: String, error: std::io::Error },
    #[error("failed to connect to {addr} within {ms} ms")]
    Timeout { addr: String, ms: u128 },
    #[error("handshake with {addr} failed: {error}")]
    Handshake { addr: String, error: HandshakeError },
    #[error("no address is known for node {0}")]
    NoAddress(u64),
    #[error("{0}")]
    Failed(String),
    #[error("not retrying yet, because the last attempt to connect has just failed: {0}")]
    BackingOff(String),
}

/// Why a call has no reply.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    #[error("{0}")]
    NotSent(#[from] DialError),
    /// The connection ended before the request was handed to it.
    #[error("the connection ended before the request was sent")]
    Closed,
    /// The request may have been sent, so the peer may have acted on it.
    #[error("the connection ended before the reply came")]
    Lost,
    #[error("no reply within {0} ms")]
    Timeout(u128),
    #[error("the peer sent an unexpected reply: {0}")]
    Protocol(String),
}

/// Dials an address and performs the handshake, which checks that node `to` answers.
pub(super) async fn dial_and_handshake(
    addr: String,
    pool: &Pool,
    to: u64,
    purpose: Purpose,
    within: Duration,
) -> Result<(Wire, PeerInfo), DialError> {
    let link = match timeout(within, pool.transport.connect(&addr)).await {
        Ok(Ok(link)) => link,
        Ok(Err(error)) => return Err(DialError::Connect { addr, error }),
        Err(_) => {
            let ms = within.as_millis();
            return Err(DialError::Timeout { addr, ms });
        }
    };
    // The handshake has its own time-out, because `within` only tests whether anything listens at the address.
    let opened = match timeout(HANDSHAKE_TIMEOUT, pool.transport.secure(link, &addr)).await {
        Ok(opened) => opened.map_err(HandshakeError::from),
        Err(_) => Err(HandshakeError::Silence),
    };
    let greeted = match opened {
        Ok(opened) => handshake_outgoing(opened, &pool.book, to, purpose).await,
        Err(error) => Err(error),
    };
    greeted.map_err(|error| DialError::Handshake { addr, error })
}

#[derive(Debug, Clone, Default)]
struct Pending(Arc<Mutex<BTreeMap<u64, oneshot::Sender<Reply>>>>);

impl Pending {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, oneshot::Sender<Reply>>> {
        self.0.lock().expect("no panic while the lock is held")
    }
}

#[derive(Debug)]
pub struct Connection {
    pub greeted: PeerInfo,
    next_id: AtomicU64,
    /// Bounded by `SEND_QUEUE_FRAMES`.
    send: mpsc::Sender<Bytes>,
    /// The calls that wait for a reply, one entry each, so the callers bound its size. The lock is held only for a
    /// look-up, never across an await.
    pending: Pending,
    /// The time of the last frame from the peer, in milliseconds after `began`.
    last_received_ms: Arc<AtomicU64>,
    began: Instant,
    closed: CancellationToken,
    _close_on_drop: DropGuard,
}

impl Connection {
    pub async fn dial(
        addr: String,
        pool: &Pool,
        to: u64,
        purpose: Purpose,
        within: Duration,
    ) -> Result<Self, DialError> {
        let (wire, greeted) = dial_and_handshake(addr, pool, to, purpose, within).await?;
        Ok(Self::start(wire, greeted, purpose))
    }

    pub(super) fn start(wire: Wire, greeted: PeerInfo, purpose: Purpose) -> Self {
        let (mut sink, stream) = wire.split();
        let (send, mut queue) = mpsc::channel::<Bytes>(SEND_QUEUE_FRAMES);
        let pending = Pending::default();
        let closed = CancellationToken::new();

        let stop = closed.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                result = write_frames(&mut sink, &mut queue, purpose) => if let Err(error) = result {
                    tracing::debug!(%error, "writing to a peer failed");
                },
            }
            stop.cancel();
        });
        let began = Instant::now();
        let heard_ms = Arc::new(AtomicU64::new(0));
        let heard = {
            let heard_ms = heard_ms.clone();
            move || {
                let now_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
                heard_ms.store(now_ms, Ordering::Relaxed);
            }
        };
        tokio::spawn(read_replies(stream, pending.clone(), closed.clone(), heard));
        Self {
            greeted,
            next_id: AtomicU64::new(1),
            send,
            pending,
            last_received_ms: heard_ms,
            began,
            _close_on_drop: closed.clone().drop_guard(),
            closed,
        }
    }

    /// Returns the time since the last frame from the peer.
    pub fn silent_for(&self) -> Duration {
        let heard = Duration::from_millis(self.last_received_ms.load(Ordering::Relaxed));
        self.began.elapsed().saturating_sub(heard)
    }

    /// Closes the connection. Calls that wait for a reply fail with `CallError::Lost`.
    pub fn hang_up(&self) {
        self.closed.cancel();
    }

    pub fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }

    /// Waits until either side has closed the connection.
    pub async fn closed(&self) {
        self.closed.cancelled().await;
    }

    /// Sends a request and waits for its reply, for at most `within`.
    pub async fn call(&self, request: Request, within: Duration) -> Result<Reply, CallError> {
        timeout(within, async { self.send(request).await?.await })
            .await
            .unwrap_or_else(|_| Err(CallError::Timeout(within.as_millis())))
    }

    /// Queues a request behind the earlier ones, and returns a future for its reply. Neither has a time-out.
    pub(crate) async fn send(
        &self,
        request: Request,
    ) -> Result<impl Future<Output = Result<Reply, CallError>>, CallError> {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let frame = encode_frame(&Frame { id, body: request });
        let (tx, rx) = oneshot::channel();
        let guard = PendingCallGuard {
            pending: &self.pending,
            id,
        };
        self.pending.lock().insert(id, tx);
        tokio::select! {
            biased;
            () = self.closed.cancelled() => return Err(CallError::Closed),
            sent = self.send.send(frame) => sent.map_err(|_| CallError::Closed)?,
        }
        Ok(async move {
            let _guard = guard;
            rx.await.map_err(|_| CallError::Lost)
        })
    }
}

/// A guard that removes a call from the pending table when it is dropped, so that a cancelled call leaves no entry.
struct PendingCallGuard<'a> {
    pending: &'a Pending,
    id: u64,
}

impl Drop for PendingCallGuard<'_> {
    fn drop(&mut self) {
        self.pending.lock().remove(&self.id);
    }
}

/// Writes the frames of the queue to the socket, until the queue is closed or a write fails.
pub(super) async fn write_frames(
    sink: &mut SplitSink<Wire, Bytes>,
    queue: &mut mpsc::Receiver<Bytes>,
    purpose: Purpose,
) -> std::io::Result<()> {
    while let Some(frame) = queue.recv().await {
        // Forwarded writes and their replies are many and small. A write to the socket costs more than each of them.
        if purpose == Purpose::Forward {
            Batching::let_grow(|| queue.len(), SEND_QUEUE_FRAMES).await;
        }
        sink.feed(frame).await?;
        // Send all other queued frames with the same flush.
        while let Ok(frame) = queue.try_recv() {
            sink.feed(frame).await?;
        }
        sink.flush().await?;
    }
    Ok(())
}

async fn read_replies(mut stream: SplitStream<Wire>, pending: Pending, closed: CancellationToken, heard: impl Fn()) {
    loop {
        let next = tokio::select! {
            () = closed.cancelled() => break,
            next = stream.next() => next,
        };
        let frame: Frame<Reply> = match next.map(|bytes| decode_frame(&bytes?)) {
            Some(Ok(frame)) => frame,
            Some(Err(error)) => {
                tracing::debug!(%error, "reading from a peer failed");
                break;
            }
            None => break,
        };
        heard();
        let waiting = pending.lock().remove(&frame.id);
        if let Some(tx) = waiting {
            let _ = tx.send(frame.body);
        }
    }
    closed.cancel();
    // Dropping the senders tells every caller that the connection is lost.
    pending.lock().clear();
}
