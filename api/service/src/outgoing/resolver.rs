//! Resolves host names, and keeps only the addresses that the node may reach.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;

use ipnet::IpNet;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use tokio::sync::Semaphore;
use tower::BoxError;

use super::{SendError, address};

/// The maximum number of concurrent DNS lookups. Further ones wait. Each holds a socket and a thread of the blocking
/// pool, which disk IO also needs.
const LOOKUPS_MAX: usize = 128;

/// The system's DNS resolver, with disallowed addresses filtered out.
#[derive(Clone)]
pub(super) struct Resolver {
    allowed: Arc<[IpNet]>,
    lookups: Arc<Semaphore>,
}

impl Resolver {
    pub(super) fn new(allowed: &[IpNet], connections_max: usize) -> Self {
        Self {
            allowed: allowed.into(),
            lookups: Arc::new(Semaphore::new(LOOKUPS_MAX.min(connections_max))),
        }
    }

    pub(super) fn is_allowed(&self, address: IpAddr) -> bool {
        address::is_allowed(address, &self.allowed)
    }

    /// Returns the allowed addresses of the host. Fails with [`SendError::Forbidden`] if it has none.
    pub(super) async fn allowed_addresses(&self, host: String) -> Result<Vec<SocketAddr>, BoxError> {
        crate::trial::check()?;
        let mut found = self.all_addresses(host).await?;
        found.retain(|to| self.is_allowed(to.ip()));
        match found.is_empty() {
            true => Err(SendError::Forbidden.into()),
            false => Ok(found),
        }
    }

    /// Returns the addresses of the host, with port 0, whether they are allowed or not.
    pub(super) async fn all_addresses(&self, host: String) -> io::Result<Vec<SocketAddr>> {
        let permit = Arc::clone(&self.lookups).acquire_owned().await;
        let found = tokio::task::spawn_blocking(move || {
            // A lookup cannot be cancelled, so it keeps its permit even if the request is abandoned.
            let _permit = permit;
            (host.as_str(), 0).to_socket_addrs()
        });
        Ok(found.await??.collect())
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let resolver = self.clone();
        Box::pin(async move {
            let found = resolver.allowed_addresses(name.as_str().to_owned()).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}
