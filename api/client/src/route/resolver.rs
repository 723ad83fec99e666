//! Resolves host names so that the client can get to each address of a name.
//!
//! The HTTP library skips an address that does not accept connections. It does not skip one that accepts them and then
//! stays silent, as that of a paused node does. So the resolver puts such an address last for a while.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{RequestBuilder, Response};

/// An address counts as silent if a request over a new connection ends without a response after at least this time.
const SILENCE_MIN: Duration = Duration::from_millis(250);
/// How long a silent address comes last.
const AVOID_FOR: Duration = Duration::from_secs(10);

tokio::task_local! {
    static CURRENT_LOOKUP: Arc<Lookup>;
}

/// How a request treats the addresses that were silent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AddressOrder {
    SilentLast,
    Unchanged,
}

/// What a request and the resolver tell each other.
struct Lookup {
    order: AddressOrder,
    /// The address that is tried first. It is set only if the name has other addresses.
    address: OnceLock<SocketAddr>,
}

/// Returns a name's addresses in the system's order, until [`Self::rotate`] is called or an address is silent.
#[derive(Debug, Default)]
pub(crate) struct Resolver {
    first: AtomicU32,
    silent: Arc<SilentAddresses>,
    #[cfg(test)]
    pub(crate) fixed: OnceLock<Vec<SocketAddr>>,
}

/// Each address at most once, with the time of its last silence. The oldest comes first.
#[derive(Debug, Default)]
struct SilentAddresses(Mutex<Vec<(SocketAddr, Instant)>>);

impl SilentAddresses {
    fn recent(&self) -> MutexGuard<'_, Vec<(SocketAddr, Instant)>> {
        let mut silent = self.0.lock().expect("no panic while the lock is held");
        silent.retain(|(_, since)| since.elapsed() < AVOID_FOR);
        silent
    }
}

impl Resolver {
    /// Makes later connections begin with a random address, as a load balancer would.
    pub(crate) fn rotate(&self) {
        self.first.store(rand::random(), Ordering::Relaxed);
    }

    pub(crate) fn exchange(&self, order: AddressOrder) -> Exchange<'_> {
        let address = OnceLock::new();
        Exchange {
            silent: &self.silent,
            lookup: Arc::new(Lookup { order, address }),
            unanswered_since: None,
        }
    }
}

/// Sends one request. If it is dropped without a response, the resolver avoids the request's address.
pub(crate) struct Exchange<'a> {
    silent: &'a SilentAddresses,
    lookup: Arc<Lookup>,
    unanswered_since: Option<Instant>,
}

impl Exchange<'_> {
    pub(crate) async fn send(&mut self, request: RequestBuilder) -> reqwest::Result<Response> {
        self.unanswered_since = Some(Instant::now());
        let response = CURRENT_LOOKUP.scope(self.lookup.clone(), request.send()).await?;
        self.unanswered_since = None;
        Ok(response)
    }

    /// Returns whether the request has made a new connection to a name that has several addresses.
    pub(crate) fn has_other_addresses(&self) -> bool {
        self.lookup.address.get().is_some()
    }
}

impl Drop for Exchange<'_> {
    fn drop(&mut self) {
        if let Some(&address) = self.lookup.address.get()
            && self
                .unanswered_since
                .is_some_and(|since| since.elapsed() >= SILENCE_MIN)
        {
            let mut silent = self.silent.recent();
            silent.retain(|(other, _)| *other != address);
            silent.push((address, Instant::now()));
        }
    }
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let (first, silent) = (self.first.load(Ordering::Relaxed) as usize, self.silent.clone());
        let ordered = move |mut all: Vec<SocketAddr>| -> Addrs {
            let skipped = first % all.len().max(1);
            all.rotate_left(skipped);
            if CURRENT_LOOKUP.try_with(|it| it.order) != Ok(AddressOrder::Unchanged) {
                let silent = silent.recent();
                all.sort_by_key(|address| silent.iter().position(|(other, _)| other == address));
            }
            if let [address, _, ..] = all[..] {
                _ = CURRENT_LOOKUP.try_with(|it| it.address.set(address));
            }
            Box::new(all.into_iter())
        };
        #[cfg(test)]
        if let Some(all) = self.fixed.get().cloned() {
            return Box::pin(async move { Ok(ordered(all)) });
        }
        Box::pin(async move { Ok(ordered(tokio::net::lookup_host((name.as_str(), 0)).await?.collect())) })
    }
}
