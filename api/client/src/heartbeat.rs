//! What keeps itself alive in a task of its own: a lock, a candidate, an instance of a service.
//!
//! Each repeats a request every third of its ttl. No clock is compared with another machine's: the store counts a ttl
//! from when it has the request, and these guards count from before they sent it.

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

/// A heartbeat gets at least this time, however short the ttl is.
const CALL_MIN: Duration = Duration::from_millis(100);
/// From the start of a heartbeat that failed to the next, so that nodes that refuse at once get a pause.
const AGAIN_AFTER: Duration = Duration::from_millis(50);
/// A holder is told to stop a tenth of the ttl early, and at most this much.
const MARGIN_MAX: Duration = Duration::from_secs(1);

/// What follows from a ttl.
#[derive(Debug, Clone, Copy)]
struct Pace {
    ttl: Duration,
}

impl Pace {
    fn of(ttl_ms: u64) -> Self {
        Self {
            ttl: Duration::from_millis(ttl_ms),
        }
    }

    /// The client for heartbeats: a node that does not answer must leave time to ask the others.
    fn client(self, client: &Client) -> Client {
        let within = |part: u32, usual: Duration| (self.ttl / part).max(CALL_MIN).min(usual);
        let options = client.options();
        client
            .beside()
            .with_times(within(3, options.deadline), within(9, options.attempt))
    }

    /// When to send the next heartbeat, after one that was sent at `asked`.
    fn next(self, asked: Instant, succeeded: bool) -> Instant {
        asked
            + if succeeded {
                self.ttl / 3
            } else {
                AGAIN_AFTER.min(self.ttl / 3)
            }
    }

    /// Until when a holder may work after this answer. The margin is for timers that are late and clocks that differ.
    fn safe_until(self, asked: Instant, expires_in_ms: u64) -> Instant {
        let margin = (self.ttl / 10).min(MARGIN_MAX).max(self.ttl / 1000);
        asked
            + Duration::from_millis(expires_in_ms)
                .min(self.ttl)
                .saturating_sub(margin)
    }
}

/// The task of a guard, and what the task knows. Dropping it ends the heartbeats.
#[derive(Debug)]
struct Beating<S> {
    state: watch::Receiver<S>,
    stop: CancellationToken,
    task: AbortOnDropHandle<()>,
}

impl<S> Beating<S> {
    fn start<F>(state: S, beat: impl FnOnce(watch::Sender<S>, CancellationToken) -> F) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (sender, state) = watch::channel(state);
        let stop = CancellationToken::new();
        let task = AbortOnDropHandle::new(tokio::spawn(beat(sender, stop.clone())));
        Self { state, stop, task }
    }

    /// Waits for a heartbeat that is under way. If it arrived after the goodbye, it would register the guard again.
    async fn finish(self) {
        self.stop.cancel();
        if let Err(error) = self.task.await {
            tracing::warn!(%error, "the heartbeats ended badly");
        }
    }
}

/// Whether another heartbeat would get the same answer.
fn is_final(error: &Error) -> bool {
    matches!(error, Error::Refused(_) | Error::Invalid(_))
}

fn unavailable(detail: String) -> Error {
    Error::Unavailable { detail, problem: None }
}

/// A goodbye to something that has expired already has nothing left to do.
fn gone_is_done(said: Result<(), Error>) -> Result<(), Error> {
    match said {
        Err(error) if error.code() == Some("not_found") => Ok(()),
        said => said,
    }
}

#[cfg(test)]
mod tests;
