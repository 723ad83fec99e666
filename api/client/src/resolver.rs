//! Resolves host names so that the client can get to each address of a name.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// Returns a name's addresses in the system's order, until [`Self::rotate`] is called.
#[derive(Debug, Default)]
pub(crate) struct Resolver {
    first: AtomicU32,
    #[cfg(test)]
    pub(crate) fixed: std::sync::OnceLock<Vec<SocketAddr>>,
}

impl Resolver {
    /// Makes later connections begin with a random address, as a load balancer would.
    pub(crate) fn rotate(&self) {
        self.first.store(rand::random(), Ordering::Relaxed);
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let first = self.first.load(Ordering::Relaxed) as usize;
        let rotated = move |mut all: Vec<SocketAddr>| -> Addrs {
            let skipped = first % all.len().max(1);
            all.rotate_left(skipped);
            Box::new(all.into_iter())
        };
        #[cfg(test)]
        if let Some(all) = self.fixed.get() {
            return Box::pin(std::future::ready(Ok(rotated(all.clone()))));
        }
        Box::pin(async move { Ok(rotated(tokio::net::lookup_host((name.as_str(), 0)).await?.collect())) })
    }
}
