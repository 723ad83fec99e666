//! Resolves the host names of peers. A dial uses the name's last known addresses, while the name is looked up again in
//! the background. So a name server that is slow or down delays only the first dial of a name.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use tokio::sync::watch;

/// A name is looked up at most this often, however often it is dialled.
const LOOKUP_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// How often a member's name is looked up while it is not being dialled.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);
/// The maximum number of cached names, more than a cluster has voters and read replicas. Beyond it, the name with the
/// oldest look-up is evicted.
const NAMES_MAX: usize = 128;

type LookUp = dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync;

/// The process's resolver, which asks the operating system.
pub(crate) static SYSTEM: LazyLock<Resolver> =
    LazyLock::new(|| Resolver::new(|name| Ok(name.to_socket_addrs()?.collect())));

pub(crate) struct Resolver {
    look_up: Arc<LookUp>,
    /// The cached names, by `host:port`. The lock is held only to access the map, never across an await.
    names: Mutex<BTreeMap<String, watch::Sender<CacheEntry>>>,
}

#[derive(Debug, Default)]
struct CacheEntry {
    /// The result of the last successful look-up.
    addresses: Vec<SocketAddr>,
    /// The error of the last look-up, if it failed.
    error: Option<String>,
    /// When the last look-up ended.
    looked_up: Option<Instant>,
    /// Whether a thread is waiting for the name server. There is at most one such thread per name.
    pending: bool,
}

impl Resolver {
    fn new(look_up: impl Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync + 'static) -> Self {
        Self {
            look_up: Arc::new(look_up),
            names: Mutex::default(),
        }
    }

    /// Returns the addresses of `host:port`. Waits only if none are known yet. The look-up continues if the caller
    /// gives up.
    pub(crate) async fn resolve(&self, name: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = name.parse() {
            return Ok(vec![address]);
        }
        let entry = self.entry(name);
        self.refresh(name, &entry, LOOKUP_INTERVAL_MIN);
        let mut changes = entry.subscribe();
        let known = changes.wait_for(|known| !known.addresses.is_empty() || !known.pending);
        let known = known.await.map_err(io::Error::other)?;
        match &known.error {
            Some(error) if known.addresses.is_empty() => Err(io::Error::other(error.clone())),
            _ => Ok(known.addresses.clone()),
        }
    }

    /// Starts a background look-up of a cached name, if its last one is older than `REFRESH_INTERVAL`.
    pub(crate) fn refresh_if_due(&self, name: &str) {
        let entry = self.names().get(name).cloned();
        if let Some(entry) = entry {
            self.refresh(name, &entry, REFRESH_INTERVAL);
        }
    }

    /// Returns the last good addresses of each name.
    pub(crate) fn cached_addresses(&self) -> BTreeMap<String, Vec<SocketAddr>> {
        let names = self.names();
        let known = names
            .iter()
            .map(|(name, entry)| (name.clone(), entry.borrow().addresses.clone()));
        known.filter(|(_, addresses)| !addresses.is_empty()).collect()
    }

    /// Restores the addresses that an earlier run of the node knew.
    pub(crate) fn restore(&self, name: &str, addresses: Vec<SocketAddr>) {
        self.entry(name).send_modify(|known| known.addresses = addresses);
    }

    /// Returns why the last look-up of this name failed, if it did.
    pub(crate) fn error(&self, name: &str) -> Option<String> {
        self.names().get(name)?.borrow().error.clone()
    }

    fn entry(&self, name: &str) -> watch::Sender<CacheEntry> {
        let mut names = self.names();
        if names.len() >= NAMES_MAX && !names.contains_key(name) {
            let oldest = names.iter().min_by_key(|(_, entry)| entry.borrow().looked_up);
            if let Some(oldest) = oldest.map(|(name, _)| name.clone()) {
                names.remove(&oldest);
            }
        }
        names.entry(name.to_owned()).or_default().clone()
    }

    fn refresh(&self, name: &str, entry: &watch::Sender<CacheEntry>, every: Duration) {
        let begins = entry.send_if_modified(|known| {
            let is_due = !known.pending && known.looked_up.is_none_or(|at| at.elapsed() >= every);
            known.pending |= is_due;
            is_due
        });
        if !begins {
            return;
        }
        let (look_up, asked, answered) = (self.look_up.clone(), name.to_owned(), entry.clone());
        // Use a separate thread, because the process waits for the runtime's threads when it exits.
        let thread = std::thread::Builder::new().name("resolver".to_owned());
        if let Err(error) = thread.spawn(move || finish(&asked, &answered, look_up(&asked))) {
            finish(name, entry, Err(error));
        }
    }

    fn names(&self) -> MutexGuard<'_, BTreeMap<String, watch::Sender<CacheEntry>>> {
        self.names.lock().expect("nothing panics while it holds the lock")
    }
}

fn finish(name: &str, entry: &watch::Sender<CacheEntry>, found: io::Result<Vec<SocketAddr>>) {
    entry.send_modify(|known| {
        match found {
            Ok(addresses) => (known.addresses, known.error) = (addresses, None),
            Err(error) => {
                if known.error.is_none() && !known.addresses.is_empty() {
                    tracing::warn!(name, %error, "failed to resolve a peer's name; its last addresses stay in use");
                }
                known.error = Some(error.to_string());
            }
        }
        (known.pending, known.looked_up) = (false, Some(Instant::now()));
    });
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use futures::FutureExt;

    use super::*;

    const NAME: &str = "peer.test:7200";

    /// Builds a resolver whose look-ups block until the test sends their result.
    fn resolver() -> (Resolver, mpsc::Sender<io::Result<Vec<SocketAddr>>>) {
        let (answers, asked) = mpsc::channel();
        let asked = Mutex::new(asked);
        let look_up = move |_: &str| asked.lock().unwrap().recv().map_err(io::Error::other)?;
        (Resolver::new(look_up), answers)
    }

    fn at(host: u8) -> Vec<SocketAddr> {
        vec![SocketAddr::from(([127, 0, 0, host], 7200))]
    }

    async fn finished(resolver: &Resolver) {
        let mut changes = resolver.entry(NAME).subscribe();
        changes.wait_for(|known| !known.pending).await.unwrap();
    }

    #[tokio::test]
    async fn the_last_addresses_serve_while_the_name_server_hangs_and_fails() {
        let (resolver, answers) = resolver();
        resolver.restore(NAME, at(1));
        assert_eq!(resolver.resolve(NAME).now_or_never().unwrap().unwrap(), at(1));
        answers.send(Err(io::Error::other("no answer"))).unwrap();
        finished(&resolver).await;
        assert_eq!(resolver.error(NAME).unwrap(), "no answer");
        assert_eq!(resolver.resolve(NAME).now_or_never().unwrap().unwrap(), at(1));
    }

    #[tokio::test]
    async fn a_new_address_replaces_the_old_one() {
        let (resolver, answers) = resolver();
        resolver.restore(NAME, at(1));
        resolver.refresh_if_due(NAME);
        answers.send(Ok(at(2))).unwrap();
        finished(&resolver).await;
        assert_eq!(resolver.cached_addresses()[NAME], at(2));
    }

    #[tokio::test]
    async fn one_look_up_serves_all_dials_and_outlasts_them() {
        let (resolver, answers) = resolver();
        for _ in 0..10 {
            assert!(resolver.resolve(NAME).now_or_never().is_none());
        }
        answers.send(Ok(at(1))).unwrap();
        assert_eq!(resolver.resolve(NAME).await.unwrap(), at(1));
    }

    #[tokio::test]
    async fn a_name_without_addresses_gives_the_cause_and_an_address_needs_no_server() {
        let (resolver, answers) = resolver();
        answers.send(Err(io::Error::other("no such name"))).unwrap();
        assert_eq!(resolver.resolve(NAME).await.unwrap_err().to_string(), "no such name");
        assert_eq!(resolver.resolve("127.0.0.9:7200").await.unwrap(), at(9));
    }

    #[test]
    fn the_number_of_names_is_bounded() {
        let (resolver, _answers) = resolver();
        (0..2 * NAMES_MAX).for_each(|number| resolver.restore(&format!("n{number}:1"), at(1)));
        assert_eq!(resolver.cached_addresses().len(), NAMES_MAX);
    }
}
