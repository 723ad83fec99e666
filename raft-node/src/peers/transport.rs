//! Opens connections between nodes: TCP in a real process, simulated links in the simulation. The protocol is the same
//! on both.

use std::fmt;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use quorate_api::server::tls::CertificateInfo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

use super::{first_address, resolver};

pub use crate::released::transport_names::*;

/// One end of a connection: an ordered byte stream in both directions.
pub trait Link: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Link for T {}

pub type BoxLink = Box<dyn Link>;

/// A link that is ready for the peer handshake, with the other end's proof of identity.
pub struct SecuredLink {
    pub link: BoxLink,
    pub proof: Proof,
}

/// The evidence of which node is at the other end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof {
    /// No proof is required, because TLS is off or optional.
    NotAsked,
    Certificate(CertificateInfo),
    /// The other end connected without TLS, although TLS is required.
    Missing,
}

impl From<BoxLink> for SecuredLink {
    fn from(link: BoxLink) -> Self {
        Self {
            link,
            proof: Proof::NotAsked,
        }
    }
}

pub trait Transport: fmt::Debug + Send + Sync {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxLink>>;

    /// Returns whether opening a connection is so slow that the connections for a failover should be opened in advance.
    fn is_slow_to_open(&self) -> bool {
        false
    }

    /// Secures an outgoing link to this address, before the peer handshake. The default does nothing.
    fn secure<'a>(&'a self, link: BoxLink, _addr: &'a str) -> BoxFuture<'a, io::Result<SecuredLink>> {
        Box::pin(ready(Ok(link.into())))
    }

    /// Secures an accepted link, before the peer handshake. The default does nothing.
    fn receive(&self, link: BoxLink) -> BoxFuture<'_, io::Result<SecuredLink>> {
        Box::pin(ready(Ok(link.into())))
    }
}

pub type SharedTransport = Arc<dyn Transport>;

pub trait Listener: Send {
    /// Accepts a link, and returns it with its source address.
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxLink, IpAddr)>>;
}

pub type BoxListener = Box<dyn Listener>;

/// How long sent data may stay unacknowledged before the kernel closes the connection (`TCP_USER_TIMEOUT`).
pub const USER_TIMEOUT: Duration = Duration::from_secs(10);

/// TCP over the machine's own network.
#[derive(Debug, Clone, Copy)]
pub struct Tcp;

impl Transport for Tcp {
    fn connect<'a>(&'a self, addr: &'a str) -> BoxFuture<'a, io::Result<BoxLink>> {
        Box::pin(async move {
            let addresses = resolver::SYSTEM.resolve(addr).await?;
            let stream = first_address::connect(addresses, TcpStream::connect).await?;
            configure_socket(&stream)?;
            Ok(Box::new(stream) as BoxLink)
        })
    }
}

impl Listener for TcpListener {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(BoxLink, IpAddr)>> {
        Box::pin(async move {
            let (stream, from) = TcpListener::accept(self).await?;
            if let Err(error) = configure_socket(&stream) {
                tracing::debug!(%error, "failed to set up a peer's socket");
            }
            Ok((Box::new(stream) as BoxLink, from.ip()))
        })
    }
}

/// Configures a socket so that small frames are sent at once, and a peer whose machine has vanished is noticed.
fn configure_socket(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let keepalive = socket2::TcpKeepalive::new()
        .with_time(Duration::from_secs(10))
        .with_interval(Duration::from_secs(2));
    let socket = socket2::SockRef::from(stream);
    socket.set_tcp_keepalive(&keepalive)?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(USER_TIMEOUT))?;
    Ok(())
}
