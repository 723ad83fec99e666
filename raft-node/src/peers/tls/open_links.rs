//! Tracks the open TLS links, so that they can be closed when their certificate authority stops being trusted.

use std::io;
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard};
use std::task::{Context, Poll};

use rustls::pki_types::{CertificateDer, UnixTime};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot::{self, error::TryRecvError};

use super::ClusterVerifier;
use crate::peers::transport::BoxLink;

/// The open links. The number of connections bounds the list, because adding a link removes the closed ones. The lock
/// is never held across an await.
#[derive(Debug, Default)]
pub(super) struct OpenLinks(Mutex<Vec<Open>>);

#[derive(Debug)]
struct Open {
    /// The certificate chain that the other end presented. Never empty.
    chain: Vec<CertificateDer<'static>>,
    since: UnixTime,
    /// Dropping this sender closes the link.
    keeps_open: oneshot::Sender<()>,
}

impl OpenLinks {
    pub(super) fn add(&self, link: BoxLink, chain: Vec<CertificateDer<'static>>) -> BoxLink {
        let (keeps_open, ended) = oneshot::channel();
        let mut links = self.lock();
        links.retain(|open| !open.keeps_open.is_closed());
        links.push(Open {
            chain,
            since: UnixTime::now(),
            keeps_open,
        });
        Box::new(ClosableLink { link, ended })
    }

    /// Closes the links that these authorities would have rejected when the link was opened. A link stays open if its
    /// certificate has merely expired since then.
    pub(super) fn close_untrusted(&self, verifier: &ClusterVerifier) {
        let mut links = self.lock();
        links.retain(|open| !open.keeps_open.is_closed());
        let before = links.len();
        links.retain(|Open { chain, since, .. }| verifier.check_at(&chain[0], &chain[1..], *since).is_ok());
        let connections = before - links.len();
        if connections > 0 {
            tracing::info!(
                connections,
                "ended the connections of an authority (CA) that is no longer trusted: these peers need a \
                 certificate from a trusted CA"
            );
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Open>> {
        self.0.lock().expect("nothing panics while it holds the lock")
    }
}

/// A link that can be closed from outside. Its reads and writes then fail, and a waiting reader is woken.
struct ClosableLink {
    link: BoxLink,
    ended: oneshot::Receiver<()>,
}

impl ClosableLink {
    fn link(&mut self) -> io::Result<Pin<&mut BoxLink>> {
        match self.ended.try_recv() {
            Err(TryRecvError::Empty) => Ok(Pin::new(&mut self.link)),
            _ => Err(io::Error::new(
                io::ErrorKind::ConnectionAborted,
                "the authority (CA) that issued the peer's certificate is no longer trusted",
            )),
        }
    }
}

impl AsyncRead for ClosableLink {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if !self.ended.is_terminated() {
            // This poll only registers the waker. `link()` checks the result.
            let _ = Pin::new(&mut self.ended).poll(cx);
        }
        self.link()?.poll_read(cx, buf)
    }
}

impl AsyncWrite for ClosableLink {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        self.link()?.poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.link()?.poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.link.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.link()?.poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.link()?.poll_shutdown(cx)
    }
}
