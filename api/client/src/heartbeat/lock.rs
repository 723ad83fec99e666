//! An exclusive or shared lock that renews itself automatically.

use std::time::Instant;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{HeartbeatTask, Timing, is_final, unavailable};
use crate::client::Client;
use crate::error::Error;
use crate::lock::LockGuard;
use crate::wire::AcquireLock;

/// A guard that renews a lock in the background until it is released, dropped or lost. Run your work in a `select!`
/// with [`RenewingLock::lost`], and guard writes with [`Client::under_lock`]. Dropping the guard does not release the
/// lock, which then expires after its ttl.
#[derive(Debug)]
pub struct RenewingLock {
    client: Client,
    lock: String,
    token: u64,
    task: HeartbeatTask<LockState>,
}

#[derive(Debug)]
struct LockState {
    safe_until: Instant,
    /// The error that stopped the renewals.
    lost: Option<Error>,
}

impl RenewingLock {
    /// Acquires a lock with [`Client::acquire_lock`] and starts renewing it.
    pub async fn acquire(client: &Client, lock: &str, wanted: &AcquireLock) -> Result<Self, Error> {
        let guard = LockGuard::acquire(client, lock, wanted).await?;
        let pace = Timing::of(wanted.ttl_ms);
        let now = Instant::now();
        let left = guard.certain_until().saturating_duration_since(now);
        let hold = LockState {
            safe_until: pace.safe_until(now, u64::try_from(left.as_millis()).unwrap_or(u64::MAX)),
            lost: None,
        };
        let renewals = Renewals {
            client: pace.client(client),
            lock: lock.to_owned(),
            token: guard.token(),
            pace,
        };
        // Waiting for the lock may have used up part of the ttl, so schedule the first renewal by the time that is
        // left.
        let due = now + left.saturating_sub(pace.ttl * 2 / 3);
        Ok(Self {
            client: client.without_call_options(),
            lock: lock.to_owned(),
            token: guard.token(),
            task: HeartbeatTask::start(hold, |hold, stop| renewals.run(due, hold, stop)),
        })
    }

    pub fn lock(&self) -> &str {
        &self.lock
    }

    /// Returns the fencing token.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Returns `false` if the lock is lost or could expire at any moment.
    pub fn is_held(&self) -> bool {
        let hold = self.task.state.borrow();
        hold.lost.is_none() && Instant::now() < hold.safe_until
    }

    /// Waits until work under the lock must stop, and returns the reason. That is when a renewal is refused, or when
    /// renewals keep failing and only a tenth of the ttl (about a second at most) is left. A forced release is noticed
    /// at the next renewal.
    pub async fn lost(&self) -> Error {
        let mut state = self.task.state.clone();
        let hold = state.wait_for(|hold| hold.lost.is_some()).await;
        hold.ok()
            .and_then(|hold| hold.lost.clone())
            .unwrap_or_else(|| unavailable("the background task that renews the lock has stopped".into()))
    }

    /// Releases the lock. The call is refused with `lock_lost` if the lock was already lost.
    pub async fn release(self) -> Result<(), Error> {
        // A late renewal cannot reacquire the lock, so there is no need to wait for one in flight.
        drop(self.task);
        self.client.release_lock(&self.lock, self.token).await
    }
}

struct Renewals {
    client: Client,
    lock: String,
    token: u64,
    pace: Timing,
}

impl Renewals {
    async fn run(self, mut due: Instant, hold: watch::Sender<LockState>, stop: CancellationToken) {
        let mut failure = String::from("no node has answered");
        let lost = loop {
            let safe_until = hold.borrow().safe_until;
            let renewal = async {
                tokio::time::sleep_until(due.into()).await;
                let asked = Instant::now();
                (asked, self.client.renew_lock(&self.lock, self.token, None).await)
            };
            let (asked, renewed) = tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep_until(safe_until.into()) => {
                    break unavailable(format!("the lock \"{}\" could not be renewed in time: {failure}", self.lock));
                }
                renewal = renewal => renewal,
            };
            due = self.pace.next(asked, renewed.is_ok());
            match renewed {
                Ok(held) => hold.send_modify(|hold| hold.safe_until = self.pace.safe_until(asked, held.expires_in_ms)),
                Err(error) if is_final(&error) => break error,
                Err(error) => failure = error.to_string(),
            }
        };
        hold.send_modify(|hold| hold.lost = Some(lost));
    }
}
