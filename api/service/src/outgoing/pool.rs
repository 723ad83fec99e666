//! Limits the number of outgoing connections, including idle ones.
//!
//! An HTTP client's own pool has no limit across origins. So each client here serves one origin, handles one request at
//! a time, and keeps one connection. Dropping a client closes its connection.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

use super::client::Client;

/// One origin gets at most `1 / ORIGIN_SHARES` of the permits, so that a hanging server does not block the others.
const ORIGIN_SHARES: usize = 4;

pub(super) struct Pool {
    /// One permit for each request in progress. The number of idle clients is limited to the number of free permits, so
    /// the permits also bound the open connections.
    permits: Semaphore,
    origin_permits_max: usize,
    /// The lock is held only for lookups, never across an await.
    state: Mutex<PoolState>,
}

#[derive(Default)]
struct PoolState {
    /// The permits of each origin that has a request in progress or waiting.
    origins: HashMap<String, Weak<Semaphore>>,
    /// The idle clients with their origins, least recently used first.
    idle: VecDeque<(String, Client)>,
}

/// A permit for one connection.
pub(super) struct ConnectionPermit<'a> {
    pool: &'a Pool,
    origin: String,
    _permits: (OwnedSemaphorePermit, SemaphorePermit<'a>),
}

impl Pool {
    pub(super) fn new(connections_max: usize) -> Self {
        Self {
            permits: Semaphore::new(connections_max),
            origin_permits_max: connections_max.div_ceil(ORIGIN_SHARES),
            state: Mutex::default(),
        }
    }

    /// Waits for a permit, first come first served. The caller must apply a time-out.
    pub(super) async fn acquire(&self, origin: String) -> ConnectionPermit<'_> {
        let of_origin = self.origin_permits(&origin).acquire_owned().await;
        let of_all = self.permits.acquire().await;
        ConnectionPermit {
            pool: self,
            origin,
            _permits: (
                of_origin.expect("the semaphore is never closed"),
                of_all.expect("the semaphore is never closed"),
            ),
        }
    }

    fn origin_permits(&self, origin: &str) -> Arc<Semaphore> {
        let origins = &mut self.lock().origins;
        origins.get(origin).and_then(Weak::upgrade).unwrap_or_else(|| {
            origins.retain(|_, semaphore| semaphore.strong_count() > 0);
            let semaphore = Arc::new(Semaphore::new(self.origin_permits_max));
            origins.insert(origin.to_owned(), Arc::downgrade(&semaphore));
            semaphore
        })
    }

    fn lock(&self) -> MutexGuard<'_, PoolState> {
        self.state.lock().expect("nothing panics while it holds the lock")
    }
}

impl ConnectionPermit<'_> {
    /// Takes an idle client for this origin. If there is none, frees capacity for a new client and returns `None`.
    pub(super) fn idle_client(&self) -> Option<Client> {
        let idle = &mut self.pool.lock().idle;
        if let Some(index) = idle.iter().rposition(|(origin, _)| *origin == self.origin) {
            return idle.remove(index).map(|(_, client)| client);
        }
        if idle.len() > self.pool.permits.available_permits() {
            idle.pop_front();
        }
        None
    }

    /// Releases the permit and keeps the client for the origin's next request.
    pub(super) fn release_with(self, client: Client) {
        self.pool.lock().idle.push_back((self.origin, client));
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn an_origin_takes_a_quarter_of_the_permits_and_gets_its_own_idle_client() {
        let pool = Pool::new(8);
        let take = |origin: &str| pool.acquire(origin.to_owned()).now_or_never();
        let mut taken: Vec<ConnectionPermit<'_>> = ["a"; 8].into_iter().filter_map(take).collect();
        assert_eq!(taken.len(), 2);
        taken.extend(["b", "c", "d", "e", "f", "g", "h"].into_iter().filter_map(take));
        assert_eq!(taken.len(), 8);

        let client = reqwest::Client::builder().tls_certs_only([]).build().unwrap();
        taken.remove(0).release_with(Client::Direct(client));
        drop(taken);
        assert!(take("z").unwrap().idle_client().is_none());
        assert_eq!(pool.lock().origins.len(), 1);
        assert!(take("a").unwrap().idle_client().is_some());
    }
}
