//! Reads and writes the frames of one WebSocket, with limits on memory and time that hold for any client.
//!
//! Only responses that the client has not yet read are buffered. While the client does not read, the node stops reading
//! its requests. TCP backpressure then blocks the client, and after a time-out the socket is closed.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::{FutureExt, SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use quorate_service::Service;
use quorate_service::admission::body::Pace;
use quorate_service::admission::budget::Share;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::config::Limits;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, Sleep};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Error, Message, Utf8Bytes};

use super::close_reason::CloseReason;
use super::counting::CountingSocket;

/// The size of the read buffer, which an idle socket keeps.
const READ_BYTES: usize = 512;
/// The size of the write buffer. Responses are flushed when it is full or the socket has nothing else to do.
const WRITE_BYTES: usize = 16 << 10;
/// The limit for unflushed response bytes. Above it, no more frames are read and no more responses are queued. A single
/// response may exceed it; the largest has a thousand seqs.
const UNFLUSHED_BYTES_MAX: usize = 64 << 10;
/// The hard limit of the write buffer, which also holds the automatic replies to pings. The largest event, a text of
/// control characters with a room's attributes, takes about 500 KiB.
const WRITE_BYTES_MAX: usize = 1 << 20;
/// The number of bytes of a frame that may arrive before it counts against the node's budget for request bodies.
const UNCOUNTED_BYTES: u64 = 64 << 10;
/// The maximum bytes to read and discard after sending a close frame, and the time limit for closing. Unread input
/// would reset the connection, and the client might miss the close frame.
const DISCARD_BYTES_MAX: u64 = 16 << 20;
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Transport {
    service: Arc<Service>,
    /// The caller, for the memory budget. `None` for root.
    caller: Option<RateKey>,
    stream: WebSocketStream<CountingSocket>,
    /// The memory reserved in the budget for request bodies while a long frame has enlarged the read buffer.
    buffer: Option<Share>,
    /// The approximate number of bytes queued since the last completed flush.
    unflushed_bytes: usize,
    /// The memory reserved in the response budget for large event batches whose frames are not flushed yet.
    shares: Vec<Arc<Share>>,
    /// Whether to free the buffers, because a long frame was written or the client is idle.
    should_shrink: bool,
    /// The time since which a flush has been blocked, because the client does not read.
    stalled_since: Option<Instant>,
    /// The time at which data was last received from the client. `pinged_at` is the time of the ping sent since then.
    received_at: Instant,
    pinged_at: Option<Instant>,
    partial: PartialFrame,
    /// The timer for the earliest of the time-outs.
    timer: Pin<Box<Sleep>>,
    failure: Option<CloseReason>,
}

/// The progress of an incoming frame that is not yet complete.
#[derive(Default)]
struct PartialFrame {
    /// The socket's total of received bytes at the end of the previous frame. `seen` is that total when the current
    /// frame was last checked.
    before: u64,
    seen: u64,
    pace: Option<Pace>,
    /// The memory reserved for this frame in the budget for request bodies.
    share: Option<Share>,
    counted: u64,
}

/// An event on the socket.
pub(super) enum Event {
    Text(Utf8Bytes),
    Binary,
    /// There is no request to handle, but the write buffer may have space again.
    Nothing,
    End(CloseReason),
}

impl Transport {
    pub(super) fn new(service: Arc<Service>, caller: Option<RateKey>, upgraded: Upgraded) -> Self {
        let (limits, now) = (&service.limits, Instant::now());
        Self {
            caller,
            stream: stream_over(TokioIo::new(upgraded), limits),
            buffer: None,
            unflushed_bytes: 0,
            shares: Vec::new(),
            should_shrink: false,
            stalled_since: None,
            received_at: now,
            pinged_at: None,
            partial: PartialFrame::default(),
            timer: Box::pin(tokio::time::sleep_until(now + limits.socket_ping_interval)),
            failure: None,
            service,
        }
    }

    /// Returns whether more frames may be queued, which is true while the client keeps up with reading.
    pub(super) fn has_capacity(&self) -> bool {
        self.stalled_since.is_none() && self.unflushed_bytes < UNFLUSHED_BYTES_MAX
    }

    /// Returns whether all queued frames have been flushed.
    pub(super) fn is_flushed(&self) -> bool {
        self.unflushed_bytes == 0
    }

    /// Queues a response. It is flushed at the latest when the socket has nothing else to do.
    pub(super) fn send_response(&mut self, answer: &impl serde::Serialize) {
        self.send_text(
            serde_json::to_string(answer).expect("a response holds only strings and numbers"),
            None,
        );
    }

    /// Queues a frame that is already encoded. The memory reservation `share` is held until the frame has been flushed.
    pub(super) fn send_text(&mut self, text: String, share: Option<Arc<Share>>) {
        self.shares.extend(share);
        self.should_shrink |= text.len() > UNFLUSHED_BYTES_MAX;
        self.enqueue(Message::Text(text.into()));
    }

    fn enqueue(&mut self, message: Message) {
        self.unflushed_bytes += message.len().max(1);
        // Skip `poll_ready`, because `has_capacity` already limits how much is buffered.
        match self.stream.start_send_unpin(message) {
            Ok(()) => {}
            Err(Error::WriteBufferFull(_)) => self.failure = Some(CloseReason::SlowConsumer),
            Err(_) => self.failure = Some(CloseReason::Disconnected),
        }
    }

    /// Waits for the next event. This method is cancel safe.
    pub(super) async fn next_event(&mut self, may_read: bool) -> Event {
        std::future::poll_fn(|cx| self.poll_event(cx, may_read)).await
    }

    fn poll_event(&mut self, cx: &mut Context<'_>, may_read: bool) -> Poll<Event> {
        if let Some(end) = self.failure.take() {
            return Poll::Ready(Event::End(end));
        }
        let may_read = may_read && self.has_capacity();
        if may_read {
            match self.stream.poll_next_unpin(cx) {
                Poll::Ready(Some(Ok(message))) => {
                    let event = self.handle_message(message);
                    return Poll::Ready(self.count_buffer().map_or_else(Event::End, |()| event));
                }
                Poll::Ready(Some(Err(error))) => return Poll::Ready(Event::End(CloseReason::of(&error))),
                Poll::Ready(None) => return Poll::Ready(Event::End(CloseReason::Disconnected)),
                Poll::Pending => {
                    if let Err(end) = self.count_partial_frame() {
                        return Poll::Ready(Event::End(end));
                    }
                }
            }
        }
        loop {
            if self.unflushed_bytes > 0 {
                match self.stream.poll_flush_unpin(cx) {
                    Poll::Ready(Ok(())) => {
                        (self.unflushed_bytes, self.stalled_since) = (0, None);
                        self.shares.clear();
                        // Return to the caller, which may have stopped reading or queueing until this flush finished.
                        if !may_read {
                            return Poll::Ready(Event::Nothing);
                        }
                    }
                    Poll::Ready(Err(_)) => return Poll::Ready(Event::End(CloseReason::Disconnected)),
                    Poll::Pending if self.stalled_since.is_none() => self.stalled_since = Some(Instant::now()),
                    Poll::Pending => {}
                }
            }
            if may_read && self.replace_buffer() {
                // The WebSocket stream was just replaced. Return so that the caller polls the new stream, which
                // registers this task's waker.
                return Poll::Ready(Event::Nothing);
            }
            match self.poll_timer(cx, may_read) {
                // The timer may have queued a ping, so loop to flush it.
                Poll::Ready(Ok(())) => {}
                Poll::Ready(Err(end)) => return Poll::Ready(Event::End(end)),
                Poll::Pending => return Poll::Pending,
            }
        }
    }

    fn handle_message(&mut self, message: Message) -> Event {
        (self.received_at, self.pinged_at) = (Instant::now(), None);
        let received = self.stream.get_ref().received;
        match message {
            Message::Text(text) => {
                self.partial.reset(received);
                Event::Text(text)
            }
            Message::Binary(_) => {
                self.partial.reset(received);
                Event::Binary
            }
            Message::Ping(data) => {
                self.partial.skip_control_frame(data.len(), received);
                // The library has already queued the pong. Count it, so that it gets flushed.
                self.unflushed_bytes += 1;
                Event::Nothing
            }
            Message::Pong(data) => {
                self.partial.skip_control_frame(data.len(), received);
                Event::Nothing
            }
            // The library sends the close reply during the next read, which ends the stream.
            Message::Close(_) | Message::Frame(_) => Event::Nothing,
        }
    }

    fn count_buffer(&mut self) -> Result<(), CloseReason> {
        let longest = self.stream.get_ref().framing.longest_frame_bytes;
        if longest <= UNCOUNTED_BYTES {
            return Ok(());
        }
        let bytes = longest.min(self.service.limits.body_bytes_max as u64) as usize;
        let share = self.buffer.get_or_insert_with(|| Share::large(self.caller.clone()));
        self.service
            .bodies
            .grow(share, bytes)
            .map_err(|_| CloseReason::Overloaded)
    }

    /// Frees an enlarged read or write buffer by replacing the stream with a new one, if the old stream holds no data.
    /// Must be called only after a read that returned no frame.
    fn replace_buffer(&mut self) -> bool {
        let old = self.stream.get_mut();
        let is_long = self.buffer.is_some() || self.should_shrink;
        if !is_long || self.unflushed_bytes > 0 || !old.framing.is_between_messages() {
            return false;
        }
        let socket = old.socket.take().expect("only a replaced stream has no socket");
        self.stream = stream_over(socket, &self.service.limits);
        (self.buffer, self.should_shrink, self.partial) = (None, false, PartialFrame::default());
        true
    }

    /// Accounts for the bytes of a partial frame, after a read that returned no complete frame.
    fn count_partial_frame(&mut self) -> Result<(), CloseReason> {
        let received = self.stream.get_ref().received;
        if received != self.partial.seen {
            self.partial.seen = received;
            (self.received_at, self.pinged_at) = (Instant::now(), None);
        }
        self.partial.count(&self.service, &self.caller)
    }

    /// Checks the time-outs when the timer fires, and queues a ping if one is due. `Ok` means that the caller should
    /// poll again.
    fn poll_timer(&mut self, cx: &mut Context<'_>, may_read: bool) -> Poll<Result<(), CloseReason>> {
        let due = self.next_deadline();
        if due < self.timer.deadline() {
            self.timer.as_mut().reset(due);
        }
        if self.timer.as_mut().poll(cx).is_pending() {
            return Poll::Pending;
        }
        let now = Instant::now();
        let limits = &self.service.limits;
        if self
            .stalled_since
            .is_some_and(|since| now >= since + limits.slow_consumer_after)
        {
            return Poll::Ready(Err(CloseReason::SlowConsumer));
        }
        let interval = limits.socket_ping_interval;
        if !may_read {
            // The node is not reading, so the silence is not the client's fault.
            (self.received_at, self.pinged_at) = (now, None);
            self.partial.pause();
        } else if self.partial.is_too_slow() {
            return Poll::Ready(Err(CloseReason::FrameTimeout));
        } else if self.pinged_at.is_some_and(|at| now >= at + interval) {
            return Poll::Ready(Err(CloseReason::PingTimeout));
        } else if self.pinged_at.is_none() && now >= self.received_at + interval {
            (self.pinged_at, self.should_shrink) = (Some(now), true);
            self.enqueue(Message::Ping(Bytes::new()));
            if let Some(end) = self.failure.take() {
                return Poll::Ready(Err(end));
            }
        }
        let due = self.next_deadline();
        self.timer.as_mut().reset(due);
        Poll::Ready(Ok(()))
    }

    /// Returns the earliest time at which a time-out may expire.
    fn next_deadline(&self) -> Instant {
        let limits = &self.service.limits;
        let stalled = self.stalled_since.map(|since| since + limits.slow_consumer_after);
        let coming = self.partial.pace.as_ref().map(Pace::next_check);
        let silent = self.pinged_at.unwrap_or(self.received_at) + limits.socket_ping_interval;
        [stalled, coming].into_iter().flatten().fold(silent, Instant::min)
    }

    /// Closes the socket, and sends a close frame with the reason unless the client is gone.
    pub(super) async fn close(mut self, end: &CloseReason) {
        let Some((code, reason)) = end.close_frame() else {
            return;
        };
        let frame = CloseFrame {
            code: code.into(),
            reason: reason.into(),
        };
        let closing = async {
            self.stream.send(Message::Close(Some(frame))).await.map_err(drop)?;
            let socket = self.stream.get_mut();
            socket.shutdown().await.map_err(drop)?;
            let mut rest = socket.take(DISCARD_BYTES_MAX);
            tokio::io::copy(&mut rest, &mut tokio::io::sink()).await.map_err(drop)
        };
        // Drop the connection if the client has not finished closing within `CLOSE_TIMEOUT`.
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, closing).await;
    }
}

impl PartialFrame {
    fn bytes(&self) -> u64 {
        self.seen.saturating_sub(self.before)
    }

    /// Resets the state after a complete frame. Any bytes of the next frame that arrived in the same read are not
    /// counted, but they are at most one read buffer.
    fn reset(&mut self, received: u64) {
        *self = Self {
            before: received,
            seen: received,
            ..Self::default()
        };
    }

    /// Excludes a ping or pong from the byte count, because it may arrive between the fragments of a message. Its size
    /// is two header bytes, four mask bytes and the data.
    fn skip_control_frame(&mut self, data_bytes: usize, received: u64) {
        self.before = (self.before + 6 + data_bytes as u64).min(received);
        self.seen = received;
        if self.bytes() == 0 {
            self.pace = None;
        }
    }

    fn count(&mut self, service: &Service, caller: &Option<RateKey>) -> Result<(), CloseReason> {
        let bytes = self.bytes();
        if bytes == 0 {
            return Ok(());
        }
        self.pace.get_or_insert_with(|| Pace::begin(&service.limits));
        if bytes > self.counted + UNCOUNTED_BYTES {
            let share = self.share.get_or_insert_with(|| Share::large(caller.clone()));
            let all = usize::try_from(bytes).unwrap_or(usize::MAX);
            service.bodies.grow(share, all).map_err(|_| CloseReason::Overloaded)?;
            self.counted = bytes;
        }
        Ok(())
    }

    fn is_too_slow(&mut self) -> bool {
        let bytes = usize::try_from(self.bytes()).unwrap_or(usize::MAX);
        self.pace.as_mut().is_some_and(|pace| pace.check(bytes).is_err())
    }

    /// Stops the frame's time-out while the socket is not being read. It restarts at the next read.
    fn pause(&mut self) {
        self.pace = None;
    }
}

fn stream_over(socket: TokioIo<Upgraded>, limits: &Limits) -> WebSocketStream<CountingSocket> {
    let config = WebSocketConfig::default()
        .read_buffer_size(READ_BYTES)
        .write_buffer_size(WRITE_BYTES)
        .max_write_buffer_size(WRITE_BYTES_MAX)
        .max_message_size(Some(limits.body_bytes_max))
        .max_frame_size(Some(limits.body_bytes_max));
    WebSocketStream::from_raw_socket(CountingSocket::new(socket), Role::Server, Some(config))
        .now_or_never()
        .expect("without a handshake there is nothing to wait for")
}
