//! Disconnects clients that do not read their responses. The wrapper sits directly on the TCP socket, below TLS, where
//! it can see how many bytes the peer has accepted. It also lets other tasks run while a fast peer takes a large response.

use std::io;
use std::pin::{Pin, pin};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use quorate_service::config::WRITTEN_BYTES_MIN;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Sleep;

/// The maximum total size of a vectored write that is copied into one buffer. Up to this size, copying is cheaper than
/// a vectored system call.
const COALESCE_BYTES_MAX: usize = 2048;
/// Copying and encrypting so many bytes takes well under a millisecond. Then the other tasks get their turn.
const TURN_BYTES: usize = 512 << 10;

/// A callback that lets a request handler change the options of its socket, which the handler cannot access directly.
/// The connection runs the callback once, at the next flush.
pub(crate) type SocketCallback<S> = Arc<OnceLock<fn(&S)>>;

/// A socket whose writes fail if they make too little progress for too long.
pub(crate) struct StallTimeout<S> {
    socket: S,
    write_stall_timeout: Duration,
    /// The stall timer. It runs while a write is blocked.
    stall: Option<Pin<Box<Sleep>>>,
    /// The bytes that the peer has accepted since the stall timer started.
    written_bytes: usize,
    /// The bytes that were written since the last flush or turn.
    turn_bytes: usize,
    callback: Option<SocketCallback<S>>,
}

impl<S> StallTimeout<S> {
    pub(crate) fn new(socket: S, write_stall_timeout: Duration) -> Self {
        Self {
            socket,
            write_stall_timeout,
            stall: None,
            written_bytes: 0,
            turn_bytes: 0,
            callback: None,
        }
    }

    pub(crate) fn callback(&mut self) -> SocketCallback<S> {
        Arc::clone(self.callback.get_or_insert_default())
    }

    pub(crate) fn get_ref(&self) -> &S {
        &self.socket
    }

    /// Records that the peer accepted `bytes`, and stops the stall timer once it has accepted enough.
    fn record_written(&mut self, bytes: usize) {
        self.turn_bytes += bytes;
        if self.stall.is_none() {
            return;
        }
        self.written_bytes += bytes;
        if self.written_bytes >= WRITTEN_BYTES_MIN {
            self.clear_stall();
        }
    }

    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.turn_bytes < TURN_BYTES {
            return Poll::Ready(());
        }
        self.turn_bytes = 0;
        // This wakes the task after the runtime has looked at its other sockets.
        pin!(tokio::task::yield_now()).poll(cx)
    }

    fn clear_stall(&mut self) {
        self.stall = None;
        self.written_bytes = 0;
    }

    fn check_stall<T>(&mut self, cx: &mut Context<'_>, polled: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if polled.is_ready() {
            return polled;
        }
        let timeout = self.write_stall_timeout;
        let stall = self.stall.get_or_insert_with(|| Box::pin(tokio::time::sleep(timeout)));
        ready!(stall.as_mut().poll(cx));
        Poll::Ready(Err(io::Error::new(
            io::ErrorKind::TimedOut,
            "the other side of the connection reads too slowly",
        )))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for StallTimeout<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for StallTimeout<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_turn(cx));
        let polled = Pin::new(&mut self.socket).poll_write(cx, &buf[..buf.len().min(TURN_BYTES)]);
        if let Poll::Ready(Ok(bytes)) = polled {
            self.record_written(bytes);
        }
        self.check_stall(cx, polled)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let bytes: usize = bufs.iter().map(|buf| buf.len()).sum();
        if bytes > TURN_BYTES
            && let Some(first) = bufs.iter().find(|buf| !buf.is_empty())
        {
            return self.poll_write(cx, first);
        }
        ready!(self.poll_turn(cx));
        let polled = if bytes <= COALESCE_BYTES_MAX {
            let mut piece = [0; COALESCE_BYTES_MAX];
            let mut rest = piece.as_mut_slice();
            for buf in bufs {
                let (target, after) = rest.split_at_mut(buf.len());
                target.copy_from_slice(buf);
                rest = after;
            }
            Pin::new(&mut self.socket).poll_write(cx, &piece[..bytes])
        } else {
            Pin::new(&mut self.socket).poll_write_vectored(cx, bufs)
        };
        if let Poll::Ready(Ok(bytes)) = polled {
            self.record_written(bytes);
        }
        self.check_stall(cx, polled)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let Some(callback) = self.callback.as_ref().and_then(|callback| callback.get()) {
            callback(&self.socket);
            self.callback = None;
        }
        let polled = Pin::new(&mut self.socket).poll_flush(cx);
        if polled.is_ready() {
            // hyper flushes only after it has written all its data, so the stall is over.
            self.clear_stall();
            self.turn_bytes = 0;
        }
        self.check_stall(cx, polled)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.socket).poll_shutdown(cx);
        self.check_stall(cx, polled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Covers different sizes and numbers of pieces, with a peer that accepts only a little at a time.
    #[tokio::test]
    async fn pieces_are_written_whole_and_in_order() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        for sizes in [vec![0], vec![1, 0, 2047], vec![2048, 1], vec![300, 5000, 7]] {
            let (ours, mut theirs) = tokio::io::duplex(100);
            let mut socket = StallTimeout::new(ours, Duration::from_secs(20));
            let pieces: Vec<Vec<u8>> = sizes.iter().zip(1..).map(|(size, piece)| vec![piece; *size]).collect();
            let mut written = pieces.concat();
            let whole = written.clone();
            let write = async {
                while !written.is_empty() {
                    // Rebuild the remaining pieces. The first one starts where the last write ended.
                    let slices: Vec<io::IoSlice<'_>> = written.chunk_by(|a, b| a == b).map(io::IoSlice::new).collect();
                    let taken = socket.write_vectored(&slices).await.unwrap();
                    written.drain(..taken);
                }
                drop(socket);
            };
            let mut read = Vec::new();
            let (_, received) = tokio::join!(write, theirs.read_to_end(&mut read));
            received.unwrap();
            assert!(read == whole, "{sizes:?}");
        }
    }

    #[tokio::test]
    async fn a_large_write_to_a_fast_peer_takes_turns() {
        use tokio::io::AsyncWriteExt;
        let mut socket = StallTimeout::new(Vec::<u8>::new(), Duration::from_secs(20));
        let (whole, mut polls) = (vec![7_u8; 3 * TURN_BYTES], 0);
        let mut rest = whole.as_slice();
        let mut writing = Box::pin(socket.write_all_buf(&mut rest));
        let counted = std::future::poll_fn(|cx| {
            polls += 1;
            writing.as_mut().poll(cx)
        });
        counted.await.unwrap();
        drop(writing);
        assert_eq!((polls, socket.get_ref().len()), (3, whole.len()));
    }

    #[tokio::test]
    async fn a_write_that_stalls_fails() {
        use tokio::io::AsyncWriteExt;
        let (ours, _theirs) = tokio::io::duplex(16);
        let mut socket = StallTimeout::new(ours, Duration::from_millis(10));
        socket.write_all(&[0; 16]).await.unwrap();
        let stalled = tokio::time::timeout(Duration::from_secs(20), socket.write_all(&[0; 1])).await;
        let error = stalled.expect("the write fails before the time-out").unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test]
    async fn a_peer_that_reads_too_slowly_times_out() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let (ours, mut theirs) = tokio::io::duplex(16);
        let stall = Duration::from_millis(200);
        let mut socket = StallTimeout::new(ours, stall);
        let slow = async {
            let mut piece = [0; 16];
            loop {
                tokio::time::sleep(stall / 8).await;
                theirs.read_exact(&mut piece).await.unwrap();
            }
        };
        let all = vec![0; WRITTEN_BYTES_MIN];
        tokio::select! {
            written = socket.write_all(&all) => assert_eq!(written.unwrap_err().kind(), io::ErrorKind::TimedOut),
            () = slow => unreachable!("the reader never stops"),
        }
    }

    #[tokio::test]
    async fn a_flush_stops_the_stall_timer() {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let (ours, mut theirs) = tokio::io::duplex(16);
        let mut socket = StallTimeout::new(ours, Duration::from_secs(20));
        let mut piece = [0; 32];
        let (written, read) = tokio::join!(socket.write_all(&[0; 32]), theirs.read_exact(&mut piece));
        written.unwrap();
        read.unwrap();
        assert!(socket.stall.is_some(), "the write was blocked once");
        socket.flush().await.unwrap();
        assert!(socket.stall.is_none());
    }
}
