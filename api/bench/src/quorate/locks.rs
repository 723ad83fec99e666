//! `locks`: owners compete for locks. It measures the hand-over, which is the time from when one owner starts to
//! release a lock until the next owner learns that it holds it.

use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use quorate_client::wire::AcquireLock;
use reqwest::header::HeaderMap;
use reqwest::{Method, Url};
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::fixture::Fixture;
use super::http::{Http, encode, parse};
use crate::target::{Call, Done, Fault, Target, VerifyError};

/// The maximum number of clients that compete for one lock, including the holder. It is based on the API's limit on
/// waiters per lock.
pub const OWNERS_MAX: usize = 1000;
/// The lock's time to live. It is longer than a lock ever takes to pass to the next owner, but short enough for the run
/// to continue if a holder is lost.
const TTL: Duration = Duration::from_secs(10);

const KINDS: [&str; 2] = ["hand-over", "acquire"];
const HAND_OVER: usize = 0;
/// The index in `KINDS` for acquiring a lock that was free. The recorded latency is the duration of the call.
const ACQUIRE: usize = 1;

/// The `locks` workload. Each client of the load generator competes for one lock, and the clients are spread over the
/// locks.
#[derive(Debug)]
pub struct Locks {
    http: Arc<Http>,
    headers: HeaderMap,
    locks: Vec<TrackedLock>,
    hold: Duration,
    wait: Duration,
}

/// One lock and its state as seen by this process.
#[derive(Debug)]
struct TrackedLock {
    name: String,
    urls: Vec<Url>,
    /// Locked only briefly, never across an await.
    state: Mutex<LockState>,
}

#[derive(Debug, Default)]
struct LockState {
    /// The token of the owner in this process that holds the lock and has not started to release it.
    holder: Option<u64>,
    last_token: u64,
    released: Option<Instant>,
}

impl TrackedLock {
    fn state(&self) -> MutexGuard<'_, LockState> {
        self.state.lock().expect("no holder of this lock panics")
    }
}

/// A guard that records the lock as released when dropped, which also covers an operation that is cancelled.
struct Holder<'a>(&'a TrackedLock);

impl Drop for Holder<'_> {
    fn drop(&mut self) {
        let mut known = self.0.state();
        known.holder = None;
        known.released = Some(Instant::now());
    }
}

impl Locks {
    /// Creates the workload. `wait` is how long an owner waits for a lock; the plan's `answer_within` must be longer.
    ///
    /// # Errors
    /// Fails if there are no locks, there are too many owners per lock, or `hold` is too long.
    pub fn new(
        http: Arc<Http>,
        stage: &Fixture,
        locks: usize,
        owners: usize,
        hold: Duration,
        wait: Duration,
    ) -> Result<Self> {
        ensure!(locks > 0, "at least one lock is required");
        ensure!(
            owners.div_ceil(locks) <= OWNERS_MAX,
            "{owners} owners are too many for {locks} locks: at most {OWNERS_MAX} may wait for one lock"
        );
        ensure!(hold < TTL / 2, "the hold time must be less than {:?}", TTL / 2);
        let make = |index| {
            let name = stage.name(&format!("l{index}"));
            TrackedLock {
                urls: http.urls(&format!("/v1/locks/{}", encode(&name))),
                name,
                state: Mutex::default(),
            }
        };
        Ok(Self {
            locks: (0..locks).map(make).collect(),
            headers: http.headers_of(stage, 0),
            http,
            hold,
            wait,
        })
    }

    /// Records a grant. Fails if another owner holds the lock or the token did not increase.
    fn granted<'a>(
        &self,
        lock: &'a TrackedLock,
        token: u64,
        asked: Instant,
    ) -> Result<(Holder<'a>, usize, Duration), Fault> {
        let now = Instant::now();
        let mut known = lock.state();
        let name = &lock.name;
        if let Some(holder) = known.holder {
            return Err(Fault::Wrong(format!(
                "{name} was granted with token {token} while token {holder} still held it"
            )));
        }
        if token <= known.last_token {
            let last = known.last_token;
            return Err(Fault::Wrong(format!(
                "{name} was granted with token {token} after token {last}"
            )));
        }
        known.holder = Some(token);
        known.last_token = token;
        let (kind, since) = match known.released {
            Some(released) if released >= asked => (HAND_OVER, released),
            _ => (ACQUIRE, asked),
        };
        drop(known);
        Ok((Holder(lock), kind, now - since))
    }
}

impl Target for Locks {
    type Receipt = Infallible;

    fn kinds(&self) -> &'static [&'static str] {
        &KINDS
    }

    async fn perform(&self, call: Call) -> Result<Done<Infallible>, Fault> {
        #[derive(Deserialize)]
        struct Token {
            token: u64,
        }
        let lock = &self.locks[call.client % self.locks.len()];
        let url = &lock.urls[call.client % lock.urls.len()];
        let wanted = AcquireLock {
            owner: format!("owner-{}", call.client),
            ttl_ms: TTL.as_millis() as u64,
            wait_ms: Some(self.wait.as_millis() as u64),
            ..AcquireLock::default()
        };
        let body = serde_json::to_vec(&wanted).expect("wire types have only string keys");
        let asked = Instant::now();
        let request = self
            .http
            .request(call.client, Method::PUT, url.clone(), &self.headers, body.into());
        let Token { token } = parse(&request.await?)?;
        let (holder, kind, took) = self.granted(lock, token, asked)?;
        if !self.hold.is_zero() {
            sleep(self.hold).await;
        }
        drop(holder);
        let mut release = url.clone();
        release.set_query(Some(&format!("token={token}")));
        let done = self
            .http
            .request(call.client, Method::DELETE, release, &self.headers, Bytes::new());
        done.await?;
        Ok(Done {
            kind,
            took: Some(took),
            ..Done::one(None)
        })
    }

    async fn read_back(&self, receipt: &Infallible) -> Result<(), VerifyError> {
        match *receipt {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held() -> TrackedLock {
        TrackedLock {
            name: "l".into(),
            urls: Vec::new(),
            state: Mutex::default(),
        }
    }

    fn locks() -> Locks {
        let wiring = super::super::HttpOptions {
            nodes: vec!["http://127.0.0.1:1".into()],
            token: None,
            user: None,
            protocol: super::super::Protocol::Http1,
            connections: 1,
        };
        let http = Arc::new(Http::new(&wiring).unwrap());
        Locks {
            headers: http.headers(None),
            http,
            locks: Vec::new(),
            hold: Duration::ZERO,
            wait: Duration::ZERO,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_hand_over_counts_from_the_release_and_two_holders_are_an_error() {
        let (locks, lock) = (locks(), held());
        let asked = Instant::now();
        let (holder, kind, _) = locks.granted(&lock, 3, asked).unwrap();
        assert_eq!(kind, ACQUIRE);
        let second = locks.granted(&lock, 4, asked).map(drop);
        assert!(matches!(second, Err(Fault::Wrong(_))), "{second:?}");
        drop(holder);
        sleep(Duration::from_millis(7)).await;
        let old = locks.granted(&lock, 3, asked).map(drop);
        assert!(matches!(old, Err(Fault::Wrong(_))), "{old:?}");
        let (_, kind, took) = locks.granted(&lock, 5, asked).unwrap();
        assert_eq!((kind, took), (HAND_OVER, Duration::from_millis(7)));
    }
}
