//! The buffer between the task that produces a stream's events and the stream's connection.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use prometheus::IntCounter;
use quorate_service::admission::budget::Share;
use quorate_state_machine::Position;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};

use super::ring::Piece;
use super::{CHUNK_BYTES, End};

/// The number of byte buffers that the channel to the connection can hold. When the channel is full, the sender waits,
/// and gives up after [`crate::Limits::slow_consumer_after`].
const PIECES: usize = 4;
/// When several pieces of encoded events are sent together, those below this size are copied into one buffer. A
/// separate socket write would cost more than the copy.
const COPIED_BYTES_MAX: usize = CHUNK_BYTES / 4;

/// The sending side of a stream, which buffers frames and passes them to the connection.
pub(crate) struct Outlet {
    pieces: mpsc::Sender<Bytes>,
    /// Complete frames that were not sent yet. Empty and unallocated while the feed waits for changes.
    buffer: BytesMut,
    /// The number of frames in `buffer` that are events.
    events: usize,
    /// The position of the last frame in `buffer`.
    buffered: Option<Position>,
    /// The position of the last frame that was passed to the connection.
    sent: Option<Position>,
    /// The memory reserved for the large batch of events that is being sent.
    share: Option<Arc<Share>>,
    send_timeout: Duration,
    delivered: IntCounter,
}

/// Encoded events that keep their batch's memory reservation until the connection has written them.
struct Counted {
    frames: Bytes,
    _share: Arc<Share>,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.frames
    }
}

/// Returns an outlet, the response body that it feeds, and a sender for a final frame. The final frame is queued even
/// if the reader is too slow.
pub(crate) fn channel(timeout: Duration, delivered: IntCounter) -> (Outlet, Body, oneshot::Sender<Bytes>) {
    let (pieces, received) = mpsc::channel(PIECES);
    let (last, last_received) = oneshot::channel();
    let outlet = Outlet {
        pieces,
        buffer: BytesMut::new(),
        events: 0,
        buffered: None,
        sent: None,
        share: None,
        send_timeout: timeout,
        delivered,
    };
    let body = Body::from_stream(futures::stream::unfold((received, Some(last_received)), next_piece));
    (outlet, body, last)
}

/// The connection's end of the channel: a receiver for the encoded events, and a receiver for the final frame.
type Inlet = (mpsc::Receiver<Bytes>, Option<oneshot::Receiver<Bytes>>);

/// Yields the queued pieces, then the final frame, and then ends.
async fn next_piece((mut received, mut last): Inlet) -> Option<(Result<Bytes, Infallible>, Inlet)> {
    let piece = match received.recv().await {
        Some(piece) => piece,
        None => last.take()?.await.ok()?,
    };
    Some((Ok(piece), (received, last)))
}

impl Outlet {
    /// Attaches this memory reservation to all data that is sent from now on. The reservation is held until the
    /// connection has written that data.
    pub(crate) fn count_against(&mut self, share: Option<Share>) {
        self.share = share.map(Arc::new);
    }

    /// Sends an optional frame without waiting. The frame is dropped if the channel is full.
    pub(super) fn offer(&self, frame: BytesMut) {
        let _ = self.pieces.try_send(frame.freeze());
    }

    /// Appends frames that are specific to this reader and end at `position`.
    pub(crate) fn write(&mut self, position: Position, write: impl FnOnce(&mut BytesMut)) {
        write(&mut self.buffer);
        self.buffered = Some(position);
    }

    /// Like `write`, and counts the frame as an event.
    pub(crate) fn event(&mut self, position: Position, write: impl FnOnce(&mut BytesMut)) {
        self.write(position, write);
        self.events += 1;
    }

    /// Returns whether the buffer must be flushed before more is written.
    pub(crate) fn is_full(&self) -> bool {
        self.buffer.len() >= CHUNK_BYTES
    }

    /// Sends these pieces of encoded events. Small pieces may stay buffered until [`Outlet::flush`].
    pub(super) async fn put(&mut self, pieces: Vec<Piece>) -> Result<(), End> {
        let is_alone = pieces.len() == 1;
        for piece in pieces {
            let Piece {
                frames,
                events,
                position,
                ..
            } = piece;
            if self.buffer.is_empty() && (is_alone || frames.len() >= COPIED_BYTES_MAX) {
                self.send(frames, events, position).await?;
                continue;
            }
            self.buffer.extend_from_slice(&frames);
            self.events += events;
            self.buffered = Some(position);
            if self.buffer.len() >= CHUNK_BYTES {
                self.flush().await?;
            }
        }
        Ok(())
    }

    pub(crate) fn is_flushed(&self) -> bool {
        self.buffered.is_none()
    }

    pub(crate) async fn flush(&mut self) -> Result<(), End> {
        let Some(position) = self.buffered.take() else {
            return Ok(());
        };
        let (frames, events) = (std::mem::take(&mut self.buffer), std::mem::take(&mut self.events));
        self.send(frames.freeze(), events, position).await
    }

    async fn send(&mut self, frames: Bytes, events: usize, position: Position) -> Result<(), End> {
        let frames = match self.share.clone() {
            Some(share) => Bytes::from_owner(Counted { frames, _share: share }),
            None => frames,
        };
        match self.pieces.try_send(frames) {
            Ok(()) => {}
            Err(TrySendError::Closed(_)) => return Err(End::Gone),
            Err(TrySendError::Full(frames)) => {
                match tokio::time::timeout(self.send_timeout, self.pieces.send(frames)).await {
                    Ok(Ok(())) => {}
                    Ok(Err(_closed)) => return Err(End::Gone),
                    Err(_elapsed) => return Err(End::Slow),
                }
            }
        }
        self.sent = Some(position);
        self.delivered.inc_by(events as u64);
        Ok(())
    }

    /// Returns the position of the last frame that was passed to the connection.
    pub(crate) fn sent(&self) -> Option<Position> {
        self.sent
    }

    /// Waits until the reader disconnects.
    pub(crate) async fn closed(&self) {
        self.pieces.closed().await;
    }
}
