//! Enforces time limits on a client connection.
//!
//! hyper has a time-out for a request's head, but no separate one for an idle connection or for one that never reveals
//! its protocol. So this module watches the bytes: [`Activity`] tracks whether the connection is idle, receiving a
//! head, or serving requests, and since when.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};

use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use quorate_service::config::Limits;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;
use tokio::time::Instant;

/// The bytes that an HTTP/2 connection may send while it has no active request: the next head, and control frames. This
/// limit closes connections that only send pings and resets. h2 itself stops floods of resets, continuations and empty
/// frames, but not of pings and settings.
const IDLE_BYTES_MAX: usize = 256 << 10;

/// The first bytes of an HTTP/2 connection (RFC 9113, section 3.4). A partial preface counts as a partial head.
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

#[derive(Debug)]
pub(crate) struct Activity {
    /// This mutex is held only briefly, never across an await.
    state: Mutex<State>,
    /// Notified when the last active request ends.
    became_idle: Notify,
}

#[derive(Debug)]
struct State {
    requests: usize,
    phase: Phase,
    since: Instant,
    /// The number of bytes that were compared with the HTTP/2 preface so far.
    preface_bytes: usize,
    protocol: Protocol,
    /// Bytes received since a request was last active.
    idle_bytes: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    /// Not known yet: nothing, or only a part of the preface, has arrived.
    Unknown,
    Http1,
    Http2,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The connection is waiting for a request head (the request line and headers) or receiving one. The time-out
    /// starts when the connection is accepted or, for later requests, at the head's first byte. It applies to a
    /// connection's first request in every protocol.
    Head,
    /// Between requests.
    Idle,
}

/// The reason for closing, as a metric label.
const FLOOD: &str = "idle_flood";

impl State {
    /// Returns whether the client has sent too many bytes while no request was active. Only HTTP/2 needs this check,
    /// because in HTTP/1 the size limit for request headers bounds those bytes.
    fn is_flood(&self) -> bool {
        self.requests == 0 && self.protocol == Protocol::Http2 && self.idle_bytes > IDLE_BYTES_MAX
    }
}

impl Activity {
    pub(crate) fn new() -> Arc<Self> {
        let state = State {
            requests: 0,
            phase: Phase::Head,
            since: Instant::now(),
            preface_bytes: 0,
            protocol: Protocol::Unknown,
            idle_bytes: 0,
        };
        Arc::new(Self {
            state: Mutex::new(state),
            became_idle: Notify::new(),
        })
    }

    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().expect("nothing panics while it holds the lock")
    }

    fn received(&self, bytes: &[u8]) {
        let mut state = self.state();
        if state.protocol == Protocol::Unknown {
            let rest = &HTTP2_PREFACE[state.preface_bytes..];
            let compared = rest.len().min(bytes.len());
            state.preface_bytes += compared;
            state.protocol = match rest[..compared] == bytes[..compared] {
                false => Protocol::Http1,
                true if compared == rest.len() => Protocol::Http2,
                true => Protocol::Unknown,
            };
        }
        if state.requests > 0 {
            return;
        }
        state.idle_bytes = state.idle_bytes.saturating_add(bytes.len());
        // Only HTTP/1 switches to `Phase::Head`. In HTTP/2, the start of a request's headers cannot be detected here,
        // so the connection stays `Idle` between requests.
        if state.phase == Phase::Idle && state.protocol == Protocol::Http1 {
            (state.phase, state.since) = (Phase::Head, Instant::now());
        }
    }

    /// Returns the reason to stop reading if the connection is flooding.
    pub(crate) fn flooded(&self) -> Option<&'static str> {
        self.state().is_flood().then_some(FLOOD)
    }

    /// Marks a request as active once its headers have arrived. It stays active until the returned guard is dropped, so
    /// the caller should store the guard in the response body.
    pub(crate) fn request(self: &Arc<Self>) -> ActiveRequest {
        let mut state = self.state();
        state.requests += 1;
        state.idle_bytes = 0;
        drop(state);
        ActiveRequest {
            activity: Arc::clone(self),
        }
    }

    /// Waits until the last active request ends. Returns immediately if that has happened since the previous call.
    pub(crate) async fn wait_idle(&self) {
        self.became_idle.notified().await;
    }

    /// Returns when and why to close this connection, or `None` while it has active requests.
    pub(crate) fn deadline(&self, limits: &Limits) -> Option<(Instant, &'static str)> {
        let state = self.state();
        match state.phase {
            _ if state.requests > 0 => None,
            _ if state.is_flood() => Some((state.since, FLOOD)),
            Phase::Head => Some((state.since + limits.header_read_timeout, "header_read_timeout")),
            Phase::Idle => Some((state.since + limits.keep_alive_timeout, "keep_alive_timeout")),
        }
    }
}

/// A guard that marks a request as active.
pub(crate) struct ActiveRequest {
    activity: Arc<Activity>,
}

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        let mut state = self.activity.state();
        state.requests -= 1;
        if state.requests == 0 {
            (state.phase, state.since) = (Phase::Idle, Instant::now());
            drop(state);
            self.activity.became_idle.notify_one();
        }
    }
}

/// A response body that keeps its request active until it has been written.
pub(crate) struct WatchedBody {
    pub(crate) body: Body,
    pub(crate) _active: ActiveRequest,
    /// Keeps the connection from being closed as idle for a new one.
    pub(crate) _in_use: Option<Arc<()>>,
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// A connection that reports the bytes read from it, after decryption, to its `Activity`.
pub(crate) struct WatchedStream<S> {
    inner: S,
    activity: Arc<Activity>,
}

impl<S> WatchedStream<S> {
    pub(crate) fn new(line: S, activity: Arc<Activity>) -> Self {
        Self { inner: line, activity }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WatchedStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        ready!(Pin::new(&mut self.inner).poll_read(cx, buf))?;
        let received = &buf.filled()[before..];
        if !received.is_empty() {
            self.activity.received(received);
            if let Some(reason) = self.activity.flooded() {
                return Poll::Ready(Err(io::Error::other(reason)));
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WatchedStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.inner).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn phase(activity: &Activity) -> Option<&'static str> {
        activity.deadline(&Limits::default()).map(|(_, reason)| reason)
    }

    #[tokio::test]
    async fn heads_are_timed_from_the_accept_and_from_their_first_byte() {
        let activity = Activity::new();
        assert_eq!(phase(&activity), Some("header_read_timeout"));
        activity.received(b"GET /");
        assert_eq!(phase(&activity), Some("header_read_timeout"));
        let at_work = activity.request();
        activity.received(b"the body");
        assert_eq!(phase(&activity), None);
        drop(at_work);
        assert_eq!(phase(&activity), Some("keep_alive_timeout"));
        activity.received(b"G");
        assert_eq!(phase(&activity), Some("header_read_timeout"));
    }

    #[tokio::test]
    async fn http2_is_idle_between_requests_whatever_its_frames() {
        let activity = Activity::new();
        activity.received(b"PRI * HT");
        assert_eq!(phase(&activity), Some("header_read_timeout"));
        activity.received(b"TP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0");
        assert_eq!(phase(&activity), Some("header_read_timeout"), "no request was made yet");
        drop(activity.request());
        assert_eq!(phase(&activity), Some("keep_alive_timeout"));
        activity.received(b"a ping");
        assert_eq!(phase(&activity), Some("keep_alive_timeout"));
    }

    #[tokio::test]
    async fn http2_that_only_pings_is_cut_at_once_and_one_that_asks_is_not() {
        let activity = Activity::new();
        activity.received(HTTP2_PREFACE);
        let pings = [0; 17 << 10];
        for _ in 0..16 {
            activity.received(&pings);
        }
        assert_eq!(phase(&activity), Some("idle_flood"));
        let at_work = activity.request();
        activity.received(&[0; 1 << 20]);
        drop(at_work);
        assert_eq!(phase(&activity), Some("keep_alive_timeout"));
        let http1 = Activity::new();
        http1.received(&[b'x'; 1 << 20]);
        assert_eq!(phase(&http1), Some("header_read_timeout"));
    }
}
