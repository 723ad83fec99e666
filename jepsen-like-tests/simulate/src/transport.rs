//! The peer transport of simulated nodes, over turmoil's simulated TCP.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use raft_node::peers::transport::{BoxLink, Listener, Transport};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};
use turmoil::net::{TcpListener, TcpStream};

use crate::node::lock;

/// The open connections of a simulation, each identified by a number.
///
/// The simulated network never retransmits, so a connection that has lost data would hang forever. The product's
/// sockets fail instead when sent data stays unacknowledged for [`USER_TIMEOUT`]. This type lets the simulation do the
/// same.
///
/// [`USER_TIMEOUT`]: raft_node::peers::transport::USER_TIMEOUT
#[derive(Debug, Clone, Default)]
pub(crate) struct Connections(Arc<Mutex<Numbered>>);

#[derive(Debug, Default)]
struct Numbered {
    last: u64,
    open: BTreeMap<u64, Open>,
}

#[derive(Debug)]
struct Open {
    ends: (IpAddr, IpAddr),
    timed_out: CancellationToken,
}

impl Connections {
    fn add(&self, stream: TcpStream) -> io::Result<BoxLink> {
        let ends = (stream.local_addr()?.ip(), stream.peer_addr()?.ip());
        let timed_out = CancellationToken::new();
        let mut numbered = lock(&self.0);
        numbered.last += 1;
        let number = numbered.last;
        let (read, write) = (timed_out.clone(), timed_out.clone());
        numbered.open.insert(number, Open { ends, timed_out });
        drop(numbered);
        Ok(Box::new(Connection {
            stream,
            reading_timed_out: Box::pin(read.cancelled_owned()),
            writing_timed_out: Box::pin(write.cancelled_owned()),
            number,
            all: self.clone(),
        }))
    }

    /// Returns the numbers of the connections between two addresses, in either direction.
    pub(crate) fn between(&self, a: IpAddr, b: IpAddr) -> Vec<u64> {
        let numbered = lock(&self.0);
        let joins = |open: &Open| open.ends == (a, b) || open.ends == (b, a);
        let found = numbered.open.iter().filter(|(_, open)| joins(open));
        found.map(|(number, _)| *number).collect()
    }

    /// Fails a connection with a time-out error, if it is still open.
    pub(crate) fn time_out(&self, number: u64) {
        // Cancelling wakes tasks but does not run them, so it is safe while holding the lock.
        if let Some(open) = lock(&self.0).open.get(&number) {
            open.timed_out.cancel();
        }
    }
}

struct Connection {
    stream: TcpStream,
    reading_timed_out: Pin<Box<WaitForCancellationFutureOwned>>,
    writing_timed_out: Pin<Box<WaitForCancellationFutureOwned>>,
    number: u64,
    all: Connections,
}

impl Drop for Connection {
    fn drop(&mut self) {
        lock(&self.all.0).open.remove(&self.number);
    }
}

/// Returns an error if the connection has timed out. Otherwise arranges for the task to be woken when it does.
fn check(timed_out: &mut Pin<Box<WaitForCancellationFutureOwned>>, cx: &mut Context<'_>) -> io::Result<()> {
    match timed_out.as_mut().poll(cx) {
        Poll::Ready(()) => Err(io::ErrorKind::TimedOut.into()),
        Poll::Pending => Ok(()),
    }
}

impl AsyncRead for Connection {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        check(&mut self.reading_timed_out, cx)?;
        Pin::new(&mut self.stream).poll_read(cx, into)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        check(&mut self.writing_timed_out, cx)?;
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        check(&mut self.writing_timed_out, cx)?;
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[derive(Debug, Clone)]
pub(crate) struct SimulatedTcp(pub(crate) Connections);

impl Transport for SimulatedTcp {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxLink>> {
        Box::pin(async move { self.0.add(TcpStream::connect(addr).await?) })
    }
}

pub(crate) struct SimulatedListener {
    listener: TcpListener,
    connections: Connections,
}

impl SimulatedListener {
    pub(crate) async fn bind(port: u16, connections: Connections) -> io::Result<Self> {
        let listener = TcpListener::bind(("0.0.0.0", port)).await?;
        Ok(Self { listener, connections })
    }
}

impl Listener for SimulatedListener {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxLink, IpAddr)>> {
        Box::pin(async move {
            let (stream, from) = self.listener.accept().await?;
            Ok((self.connections.add(stream)?, from.ip()))
        })
    }
}
