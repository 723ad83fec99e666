//! A workload in which many owners compete for one lock of etcd's lock service, measured as in `quorate bench locks`.

use std::convert::Infallible;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::future::try_join_all;
use quorate_bench::{Call, Done, Fault, Target, VerifyError};
use tonic::transport::Channel;

use super::etcd::fault;
use super::etcd_wire::{grant_lease, lock, unlock};

const NAME: &[u8] = b"compare-lock";
/// The lease's ttl. It is longer than any warm-up and workload together, so that no lease needs renewing.
const LEASE: Duration = Duration::from_secs(3 * 3600);
const HAND_OVER: usize = 0;
/// The index of the operation kind for acquiring a lock that was free. Its latency is the duration of the call.
const ACQUIRE: usize = 1;

pub(super) struct Locks {
    channels: Vec<Channel>,
    /// The time when the last holder began to release the lock. The mutex is held for one swap.
    released: Mutex<Option<Instant>>,
}

impl Locks {
    /// Grants each owner its own lease in advance, because owners that share a lease would share the lock.
    pub(super) async fn new(channels: Vec<Channel>, owners: usize) -> Result<Self> {
        let grants = (0..owners).map(|owner| grant_lease(&channels[0], lease_of(owner), LEASE.as_secs()));
        try_join_all(grants).await.context("failed to get leases")?;
        Ok(Self {
            channels,
            released: Mutex::default(),
        })
    }
}

impl Target for Locks {
    type Receipt = Infallible;

    fn kinds(&self) -> &'static [&'static str] {
        &["hand-over", "acquire"]
    }

    async fn perform(&self, call: Call) -> Result<Done<Infallible>, Fault> {
        let channel = &self.channels[call.client % self.channels.len()];
        let asked = Instant::now();
        let key = lock(channel, NAME, lease_of(call.client)).await;
        let key = key.map_err(|status| fault(&status))?;
        let now = Instant::now();
        let released = self
            .released
            .lock()
            .expect("no holder of this lock panics")
            .replace(now);
        let (kind, since) = match released {
            Some(released) if released >= asked => (HAND_OVER, released),
            _ => (ACQUIRE, asked),
        };
        unlock(channel, &key).await.map_err(|status| fault(&status))?;
        Ok(Done {
            kind,
            took: Some(now - since),
            ..Done::one(None)
        })
    }

    async fn read_back(&self, receipt: &Infallible) -> Result<(), VerifyError> {
        match *receipt {}
    }
}

/// Returns the owner's lease id. It is never 0, which would make etcd choose an id.
fn lease_of(owner: usize) -> u64 {
    owner as u64 + 1
}
