//! A lock, exclusive or shared, that renews itself.

use std::time::Instant;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Beating, Pace, is_final, unavailable};
use crate::client::Client;
use crate::error::Error;
use crate::lock::LockGuard;
use crate::wire::AcquireLock;

/// Holds a lock until it is released, dropped or lost. Work under it in a `select!` with [`RenewingLock::lost`], and
/// guard writes with [`Client::under_lock`]. Dropped, the lock ends by its ttl.
#[derive(Debug)]
pub struct RenewingLock {
    client: Client,
    lock: String,
    token: u64,
    beating: Beating<Hold>,
}

#[derive(Debug)]
struct Hold {
    safe_until: Instant,
    /// Why the renewals have ended.
    lost: Option<Error>,
}

impl RenewingLock {
    /// See [`Client::acquire_lock`].
    pub async fn acquire(client: &Client, lock: &str, wanted: &AcquireLock) -> Result<Self, Error> {
        let guard = LockGuard::acquire(client, lock, wanted).await?;
        let pace = Pace::of(wanted.ttl_ms);
        let now = Instant::now();
        let left = guard.certain_until().saturating_duration_since(now);
        let hold = Hold {
            safe_until: pace.safe_until(now, u64::try_from(left.as_millis()).unwrap_or(u64::MAX)),
            lost: None,
        };
        let renewals = Renewals {
            client: pace.client(client),
            lock: lock.to_owned(),
            token: guard.token(),
            pace,
        };
        // The wait for the lock may have used a part of the ttl.
        let due = now + left.saturating_sub(pace.ttl * 2 / 3);
        Ok(Self {
            client: client.beside(),
            lock: lock.to_owned(),
            token: guard.token(),
            beating: Beating::start(hold, |hold, stop| renewals.run(due, hold, stop)),
        })
    }

    pub fn lock(&self) -> &str {
        &self.lock
    }

    /// The fencing token.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// False if the lock is lost, or could be another's at any moment.
    pub fn is_held(&self) -> bool {
        let hold = self.beating.state.borrow();
        hold.lost.is_none() && Instant::now() < hold.safe_until
    }

    /// Ends when the work must stop, with the reason: a renewal was refused, or none succeeded and a tenth of the ttl
    /// (at most a second) is left. A lock that is broken is noticed at the next renewal.
    pub async fn lost(&self) -> Error {
        let mut state = self.beating.state.clone();
        let hold = state.wait_for(|hold| hold.lost.is_some()).await;
        hold.ok()
            .and_then(|hold| hold.lost.clone())
            .unwrap_or_else(|| unavailable("the renewals have ended".into()))
    }

    /// Gives the lock back. Refused as `lock_lost` if it was lost.
    pub async fn release(self) -> Result<(), Error> {
        // A renewal that is late cannot take the lock again, so nobody waits for it.
        drop(self.beating);
        self.client.release_lock(&self.lock, self.token).await
    }
}

struct Renewals {
    client: Client,
    lock: String,
    token: u64,
    pace: Pace,
}

impl Renewals {
    async fn run(self, mut due: Instant, hold: watch::Sender<Hold>, stop: CancellationToken) {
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
