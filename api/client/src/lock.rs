//! The lock calls, and a guard that tracks when a held lock expires.

use std::time::{Duration, Instant};

use crate::attempt::RetryPolicy;
use crate::client::Client;
use crate::endpoint::Json;
use crate::error::Error;
use crate::wire::{
    ACQUIRE_LOCK, AcquireLock, GET_LOCK, HeldLock, LIST_LOCKS, Lock, LockList, LockStatus, LockStatusList,
    RELEASE_LOCK, RENEW_LOCK, RenewLock,
};

/// The client requests the lock again only if at least this much of the caller's waiting time is left.
const WAIT_MIN: Duration = Duration::from_millis(100);
/// The time limit for releasing a granted lock that will not be returned to the caller. If the release fails, the lock
/// expires after its ttl.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before requesting a lock again, if the previous request left the lock's queue before the caller's waiting
/// time was over.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Like all other calls, these can fail with any [`Error`].
impl Client {
    /// Acquires a lock, waiting up to `wanted.wait_ms` for it, across failovers. The call can take that long plus
    /// [`Options::deadline`](crate::Options::deadline). It is refused with `lock_held` if the lock is still held by
    /// someone else when the wait ends.
    ///
    /// The returned `expires_in_ms` counts from just before this call. After a long wait that time may already have
    /// passed, so renew the lock to get a fresh expiry.
    ///
    /// If the wait ends early because its node went down, the client queues again at the back, unless you set your own
    /// idempotency key. With your own key, the call is refused with `lock_lost` if an earlier attempt got the lock and
    /// has since lost it.
    pub async fn acquire_lock(&self, lock: &str, wanted: &AcquireLock) -> Result<HeldLock, Error> {
        let begun = Instant::now();
        let wait = Duration::from_millis(wanted.wait_ms.unwrap_or(0));
        let until = begun + wait + self.options.deadline;
        // The first request uses exactly the caller's `wait_ms`. If the caller repeats the call with its own
        // idempotency key, the request must be identical.
        let mut left = wait;
        loop {
            let asked = Instant::now();
            let body = AcquireLock {
                wait_ms: (!left.is_zero()).then_some(u64::try_from(left.as_millis()).unwrap_or(u64::MAX)),
                ..wanted.clone()
            };
            let answer = self.call(ACQUIRE_LOCK, [&lock])?.json(&body).waiting(left).await;
            let error = match answer {
                // An earlier attempt got the lock, but it may have been released when that attempt disconnected. Renew
                // it to find out.
                Ok(held) if held.expires_in_ms == 0 => {
                    let asked = Instant::now();
                    // The caller's idempotency key belongs to the request that acquired the lock, so renew without it.
                    match self.without_call_options().renew_lock(lock, held.token, None).await {
                        Ok(held) => return Ok(counted_from(begun, held, asked)),
                        // With the caller's idempotency key, another attempt would get the same response.
                        Err(error) if self.key.is_some() => return Err(error),
                        Err(error) if error.code() == Some("lock_lost") => error,
                        Err(error) => {
                            self.try_release(lock, held.token).await;
                            return Err(error);
                        }
                    }
                }
                Ok(held) => return Ok(counted_from(begun, held, asked)),
                Err(error) if error.code() == Some("lock_held") && self.key.is_none() => {
                    if wait.saturating_sub(begun.elapsed()) < WAIT_MIN {
                        return Err(error);
                    }
                    error
                }
                Err(error) => return Err(error),
            };
            if Instant::now() + RETRY_DELAY >= until {
                return Err(error);
            }
            tokio::time::sleep(RETRY_DELAY).await;
            left = wait.saturating_sub(begun.elapsed());
        }
    }

    /// Restarts the lock's ttl. `None` uses the ttl with which the lock was acquired. The call is refused with
    /// `lock_lost` if the lock is no longer held with this token. The returned `expires_in_ms` counts from just before
    /// this call.
    ///
    /// Renewing twice is harmless, so no idempotency key is sent unless you set one. If you change `ttl_ms` between
    /// renewals, note that a delayed earlier attempt can apply its old value again.
    pub async fn renew_lock(&self, lock: &str, token: u64, ttl_ms: Option<u64>) -> Result<HeldLock, Error> {
        let request = self.call(RENEW_LOCK, [&lock])?.json(&RenewLock { token, ttl_ms });
        request.own_key_or(RetryPolicy::Renewal).await
    }

    /// Releases the lock. The call is refused with `lock_lost` if the lock is no longer held with this token.
    ///
    /// No idempotency key is sent unless you set one. Without a key, `lock_lost` after an attempt whose response was
    /// lost counts as a successful release.
    pub async fn release_lock(&self, lock: &str, token: u64) -> Result<(), Error> {
        let request = self.call(RELEASE_LOCK, [&lock])?.query("token", [token]);
        request.own_key_or(RetryPolicy::Release).await
    }

    /// Tries briefly to release a lock that will not be returned to the caller. If that fails, the lock expires.
    async fn try_release(&self, lock: &str, token: u64) {
        let quickly = self.without_call_options().with_times(
            self.options.deadline.min(RELEASE_TIMEOUT),
            self.options.attempt.min(RELEASE_TIMEOUT),
        );
        if let Err(error) = quickly.release_lock(lock, token).await {
            tracing::debug!(lock, %error, "failed to release the lock");
        }
    }

    /// Returns a lock's holders and waiters. The call is refused with `not_found` if the lock has not been used for a
    /// day, or ever.
    pub async fn lock(&self, lock: &str) -> Result<Lock, Error> {
        self.call(GET_LOCK, [&lock])?.answer_as::<Json<_>>().await
    }

    /// Returns one page of locks, sorted by name. `limit` is 1 to 500.
    pub async fn locks(&self, limit: u32, cursor: Option<&str>) -> Result<LockList, Error> {
        let request = self.call(LIST_LOCKS, [])?.page(limit, cursor);
        request.answer_as::<Json<_>>().await
    }

    /// Like [`Client::lock`], but also returns the number of holders, the waiters' modes, and who last broke the lock.
    pub async fn lock_status(&self, lock: &str) -> Result<LockStatus, Error> {
        self.call(GET_LOCK, [&lock])?.await.map(with_holder_count)
    }

    /// Like [`Client::locks`], but with the extra fields of `lock_status`.
    pub async fn lock_statuses(&self, limit: u32, cursor: Option<&str>) -> Result<LockStatusList, Error> {
        let page = self.call(LIST_LOCKS, [])?.page(limit, cursor).await?;
        Ok(LockStatusList {
            locks: page.locks.into_iter().map(with_holder_count).collect(),
            ..page
        })
    }

    /// Forcibly takes the lock from all its holders, so that the next waiter gets it. Requires an admin or a service.
    /// The holders get the `reason` (1 to 256 bytes) at their next renewal, and may keep working until then.
    pub async fn break_lock(&self, lock: &str, reason: &str) -> Result<(), Error> {
        // Use an idempotency key, or a retry could evict the next holder too.
        let request = self.call(RELEASE_LOCK, [&lock])?;
        request.query("force", [true]).query("reason", [reason]).await
    }
}

/// Fills in `holder_count`, which older nodes do not send.
fn with_holder_count(mut lock: LockStatus) -> LockStatus {
    lock.holder_count = lock.holder_count.max(lock.holders.len() as u64);
    lock
}

/// Converts `expires_in_ms` to count from `begun` instead of `asked`.
fn counted_from(begun: Instant, held: HeldLock, asked: Instant) -> HeldLock {
    let earlier = asked.saturating_duration_since(begun).as_millis();
    HeldLock {
        expires_in_ms: held
            .expires_in_ms
            .saturating_add(u64::try_from(earlier).unwrap_or(u64::MAX)),
        ..held
    }
}

/// A held lock and the time until which it is certain to be held. Unlike [`RenewingLock`](crate::RenewingLock), it does
/// not renew itself. Call [`LockGuard::renew`] about every third of the ttl, and stop working before
/// [`LockGuard::certain_until`].
///
/// Clocks of different machines are never compared: the store counts the ttl from when it receives a request, and this
/// guard counts from just before sending it. On Linux, `Instant` does not advance while the machine is suspended. To be
/// safe in that case too, guard writes with the token (`If-Lock`), which the store checks.
#[derive(Debug)]
pub struct LockGuard {
    client: Client,
    held: HeldLock,
    certain_until: Instant,
}

impl LockGuard {
    /// Acquires a lock with [`Client::acquire_lock`] and returns a guard for it.
    pub async fn acquire(client: &Client, lock: &str, wanted: &AcquireLock) -> Result<Self, Error> {
        let asked = Instant::now();
        let held = client.acquire_lock(lock, wanted).await?;
        let mut guard = Self {
            // The caller's idempotency key belongs to the request that acquired the lock, so later calls must not use
            // it.
            client: client.without_call_options(),
            certain_until: asked + Duration::from_millis(held.expires_in_ms),
            held,
        };
        // Renew at once if waiting for the lock has used up more than half of the ttl.
        if guard.certain_for() < Duration::from_millis(wanted.ttl_ms) / 2
            && let Err(error) = guard.renew().await
        {
            if error.code() != Some("lock_lost") {
                client.try_release(lock, guard.token()).await;
            }
            return Err(error);
        }
        Ok(guard)
    }

    pub fn lock(&self) -> &str {
        &self.held.lock
    }

    /// Returns the fencing token, for `If-Lock` or for any other system that must reject writes from a former holder.
    pub fn token(&self) -> u64 {
        self.held.token
    }

    /// Returns the time until which the lock is certain to be held. After that, someone else may hold it.
    pub fn certain_until(&self) -> Instant {
        self.certain_until
    }

    /// Returns the time left until `certain_until`.
    pub fn certain_for(&self) -> Duration {
        self.certain_until.saturating_duration_since(Instant::now())
    }

    /// Restarts the ttl. A `lock_lost` refusal means that the lock is no longer held. After any other error, it is
    /// still held at least until [`LockGuard::certain_until`].
    pub async fn renew(&mut self) -> Result<(), Error> {
        let asked = Instant::now();
        let renewed = self.client.renew_lock(&self.held.lock, self.held.token, None).await?;
        // Use the latest response, even if it gives an earlier expiry.
        self.certain_until = asked + Duration::from_millis(renewed.expires_in_ms);
        Ok(())
    }

    /// Releases the lock.
    pub async fn release(self) -> Result<(), Error> {
        self.client.release_lock(&self.held.lock, self.held.token).await
    }
}

#[cfg(test)]
mod tests;
