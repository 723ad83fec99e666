//! Writes event streams on HTTP/1.1 without hyper, which would keep 16 KiB of buffers for each while it is idle.
//!
//! hyper writes the head of the response. The server then drops hyper's state, writes the body in chunks (RFC 9112,
//! section 7.1), and closes the connection.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll};

use axum::body::Body;
use axum::response::Response;
use bytes::{Buf, Bytes};
use http::{HeaderValue, header};
use http_body_util::BodyExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};

/// A handle to a socket that hyper uses first, and that an event stream may take over.
pub(super) struct SharedSocket<S>(Arc<Mutex<Shared<S>>>);

struct Shared<S> {
    socket: S,
    /// Whether the last write or flush had to wait, so that hyper still has unwritten bytes.
    is_blocked: bool,
    /// The body of an event stream whose head hyper has encoded.
    events: Option<Body>,
}

impl<S> Clone for SharedSocket<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S> SharedSocket<S> {
    /// Locks the socket. Only the connection's task does so, and never across an await.
    fn lock(&self) -> MutexGuard<'_, Shared<S>> {
        self.0.lock().expect("nothing panics while it holds the lock")
    }

    fn write_with<T>(&self, write: impl FnOnce(&mut S) -> Poll<T>) -> Poll<T> {
        let mut shared = self.lock();
        let polled = write(&mut shared.socket);
        shared.is_blocked = polled.is_pending();
        polled
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send + 'static> SharedSocket<S> {
    pub(super) fn new(socket: S) -> Self {
        Self(Arc::new(Mutex::new(Shared {
            socket,
            is_blocked: false,
            events: None,
        })))
    }

    /// If the response is an event stream, gives it an empty body that never ends, and keeps the real body for
    /// [`Self::take_events`].
    pub(super) fn divert_events(self, mut response: Response) -> Response {
        let media_type = response.headers().get(header::CONTENT_TYPE);
        if !media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream")) {
            return response;
        }
        let close = HeaderValue::from_static("close");
        response.headers_mut().insert(header::CONNECTION, close);
        response.map(|events| {
            let mut events = Some(events);
            // hyper polls a body only after it has encoded the head, and never for a HEAD request.
            Body::from_stream(futures::stream::poll_fn(move |_| {
                if let Some(events) = events.take() {
                    self.lock().events = Some(events);
                }
                Poll::<Option<io::Result<Bytes>>>::Pending
            }))
        })
    }

    /// Returns the body of an event stream once its head has been written. Call it after each poll of hyper's
    /// connection, which ends with an attempt to flush.
    pub(super) fn take_events(&self) -> Option<Body> {
        let mut shared = self.lock();
        let is_flushed = !shared.is_blocked;
        shared.events.take_if(|_| is_flushed)
    }

    /// Writes the events until they end or the client disconnects.
    pub(super) async fn write_events(mut self, mut events: Body) -> io::Result<()> {
        // The client has nothing more to send. If it does send something, only a failed write shows that it has left.
        let (mut is_silent, mut byte) = (true, [0]);
        loop {
            let frame = tokio::select! {
                biased;
                frame = events.frame() => frame,
                read = self.read(&mut byte), if is_silent => {
                    if read? == 0 {
                        return Ok(());
                    }
                    is_silent = false;
                    continue;
                }
            };
            let Some(frame) = frame else { break };
            let data = frame.map_err(io::Error::other)?.into_data().unwrap_or_default();
            // An empty chunk would end the body.
            if !data.is_empty() {
                self.write_chunk(data).await?;
            }
        }
        self.write_chunk(Bytes::new()).await?;
        self.shutdown().await
    }

    async fn write_chunk(&mut self, data: Bytes) -> io::Result<()> {
        let size = format!("{:X}\r\n", data.len());
        let mut chunk = Buf::chain(size.as_bytes(), data).chain(&b"\r\n"[..]);
        self.write_all_buf(&mut chunk).await?;
        self.flush().await
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for SharedSocket<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.lock().socket).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for SharedSocket<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        self.write_with(|socket| Pin::new(socket).poll_write(cx, buf))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.write_with(|socket| Pin::new(socket).poll_write_vectored(cx, bufs))
    }

    fn is_write_vectored(&self) -> bool {
        self.lock().socket.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.write_with(|socket| Pin::new(socket).poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.lock().socket).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, stream};

    use super::*;
    use crate::http::reply;

    #[tokio::test]
    async fn events_are_written_as_chunks_only_after_a_blocked_head() {
        let (ours, mut theirs) = tokio::io::duplex(4);
        let mut socket = SharedSocket::new(ours);
        let frames = ["sixteen bytes...", "", "x"].map(io::Result::Ok);
        let response = reply::events(Body::from_stream(stream::iter(frames)));
        let mut placeholder = socket.clone().divert_events(response).into_body();
        assert!(socket.take_events().is_none(), "hyper has not encoded the head");
        assert!(placeholder.frame().now_or_never().is_none());
        assert!(socket.write_all(b"head:").now_or_never().is_none());
        assert!(socket.take_events().is_none(), "a part of the head is unwritten");

        let write = async {
            socket.write_all(b":").await.unwrap();
            socket.clone().write_events(socket.take_events().unwrap()).await
        };
        let mut received = String::new();
        let (written, read) = tokio::join!(write, theirs.read_to_string(&mut received));
        written.and(read).unwrap();
        assert_eq!(received, "head:10\r\nsixteen bytes...\r\n1\r\nx\r\n0\r\n\r\n");
    }
}
