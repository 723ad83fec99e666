//! The socket below the WebSocket library. It counts what the library reads, and reads ahead of it.
//!
//! The library keeps its read buffer while the client is idle, so that buffer is small. This socket still takes many
//! frames from the kernel at once, and keeps the surplus only until the library has read it.

use std::io;
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::framing::Framing;

/// The maximum bytes of one read from the kernel, which is about 50 small frames.
const READ_AHEAD_BYTES: usize = 16 << 10;

pub(super) struct CountingSocket {
    /// `None` after the socket was moved to a new WebSocket stream.
    pub(super) socket: Option<TokioIo<Upgraded>>,
    /// The bytes that the library has read.
    pub(super) received: u64,
    pub(super) framing: Framing,
    surplus: Bytes,
}

impl CountingSocket {
    pub(super) fn new(socket: TokioIo<Upgraded>) -> Self {
        Self {
            socket: Some(socket),
            received: 0,
            framing: Framing::default(),
            surplus: Bytes::new(),
        }
    }

    fn socket(&mut self) -> Pin<&mut TokioIo<Upgraded>> {
        Pin::new(self.socket.as_mut().expect("only a replaced stream has no socket"))
    }
}

impl AsyncRead for CountingSocket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut surplus = std::mem::take(&mut self.surplus);
        if surplus.is_empty() {
            let mut space = [MaybeUninit::uninit(); READ_AHEAD_BYTES];
            let mut read = ReadBuf::uninit(&mut space);
            ready!(self.socket().poll_read(cx, &mut read))?;
            surplus = Bytes::copy_from_slice(read.filled());
        }
        let bytes = surplus.len().min(buf.remaining());
        buf.put_slice(&surplus[..bytes]);
        self.received += bytes as u64;
        self.framing.advance(&surplus[..bytes]);
        if bytes < surplus.len() {
            surplus.advance(bytes);
            self.surplus = surplus;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for CountingSocket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        self.socket().poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.socket().poll_shutdown(cx)
    }
}
