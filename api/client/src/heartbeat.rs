//! Guards that keep a lock, an election candidate or a service instance alive from a background task.
//!
//! Each guard sends a heartbeat every third of its ttl. Clocks of different machines are never compared: the store
//! counts the ttl from when it receives a request, and the guards count from just before they send it.

mod candidate;
mod instance;
mod lock;

use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

pub use self::candidate::Candidacy;
pub use self::instance::Registration;
pub use self::lock::RenewingLock;
use crate::client::Client;
use crate::error::Error;

/// The minimum time-out of a heartbeat, however short the ttl is.
const CALL_MIN: Duration = Duration::from_millis(100);
/// The interval from the start of a failed heartbeat to the next, which avoids a tight loop if nodes fail at once.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// The upper limit of the safety margin. A holder stops working a tenth of the ttl before the ttl ends, but never more
/// than this early.
const MARGIN_MAX: Duration = Duration::from_secs(1);

/// The heartbeat timings derived from a ttl.
#[derive(Debug, Clone, Copy)]
struct Timing {
    ttl: Duration,
}

impl Timing {
    fn of(ttl_ms: u64) -> Self {
        Self {
            ttl: Duration::from_millis(ttl_ms),
        }
    }

    /// Returns a client for heartbeats, with time-outs short enough to try other nodes if one does not respond.
    fn client(self, client: &Client) -> Client {
        let within = |part: u32, usual: Duration| (self.ttl / part).max(CALL_MIN).min(usual);
        let options = client.options();
        client
            .without_call_options()
            .with_times(within(3, options.deadline), within(9, options.attempt))
    }

    /// Returns when to send the next heartbeat, given that the last one was sent at `asked`.
    fn next(self, asked: Instant, succeeded: bool) -> Instant {
        asked
            + if succeeded {
                self.ttl / 3
            } else {
                RETRY_INTERVAL.min(self.ttl / 3)
            }
    }

    /// Returns the time until which the holder may safely work. The margin allows for late timers and clock drift.
    fn safe_until(self, asked: Instant, expires_in_ms: u64) -> Instant {
        let margin = (self.ttl / 10).min(MARGIN_MAX).max(self.ttl / 1000);
        asked
            + Duration::from_millis(expires_in_ms)
                .min(self.ttl)
                .saturating_sub(margin)
    }
}

/// A guard's background task and the state that it publishes. Dropping this stops the heartbeats.
#[derive(Debug)]
struct HeartbeatTask<S> {
    state: watch::Receiver<S>,
    stop: CancellationToken,
    task: AbortOnDropHandle<()>,
}

impl<S> HeartbeatTask<S> {
    fn start<F>(state: S, beat: impl FnOnce(watch::Sender<S>, CancellationToken) -> F) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (sender, state) = watch::channel(state);
        let stop = CancellationToken::new();
        let task = AbortOnDropHandle::new(tokio::spawn(beat(sender, stop.clone())));
        Self { state, stop, task }
    }

    /// Stops the task and waits for any heartbeat in flight. Otherwise that heartbeat could arrive after the candidate
    /// or instance is deleted, and register it again.
    async fn finish(self) {
        self.stop.cancel();
        if let Err(error) = self.task.await {
            tracing::warn!(%error, "the heartbeat task failed");
        }
    }
}

/// Returns whether another heartbeat would fail in the same way.
fn is_final(error: &Error) -> bool {
    matches!(error, Error::Refused(_) | Error::Invalid(_))
}

fn unavailable(detail: String) -> Error {
    Error::Unavailable { detail, problem: None }
}

/// Treats `not_found` as a successful deletion, because the entry has already expired.
fn ignore_not_found(said: Result<(), Error>) -> Result<(), Error> {
    match said {
        Err(error) if error.code() == Some("not_found") => Ok(()),
        said => said,
    }
}

#[cfg(test)]
mod tests;
