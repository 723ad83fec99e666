//! A circuit breaker. After several consecutive failures, calls fail immediately for a while, so that callers do not
//! pile up waiting for a service that is down.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// A circuit breaker for the calls of a client ([`Client::with_breaker`](crate::Client::with_breaker)) or for any other
/// calls, such as those to an instance of a service. Clones share their state.
///
/// While the breaker is open, it rejects calls except for one trial call after each pause. The first success closes it.
#[derive(Debug, Clone)]
pub struct Breaker {
    failures_max: u32,
    pause: Duration,
    /// Locked only briefly, never across an await.
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    /// The number of consecutive failures.
    failures: u32,
    /// The start of the current pause. `None` while the breaker is closed.
    paused_at: Option<Instant>,
}

/// The error for a call that was rejected because the breaker is open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("requests are paused after repeated failures: the circuit breaker is open for another {} ms", retry_in.as_millis())]
pub struct BreakerOpen {
    pub retry_in: Duration,
}

impl Breaker {
    /// Creates a breaker that opens after `failures_max` consecutive failures (at least 1), and then admits one trial
    /// call every `pause`.
    pub fn new(failures_max: u32, pause: Duration) -> Self {
        Self {
            failures_max: failures_max.max(1),
            pause,
            state: Arc::default(),
        }
    }

    /// Checks whether a call may be made. Report its result with [`Breaker::succeeded`] or [`Breaker::failed`].
    pub fn admit(&self) -> Result<(), BreakerOpen> {
        self.admit_at(Instant::now())
    }

    pub fn succeeded(&self) {
        *self.state() = State::default();
    }

    pub fn failed(&self) {
        self.failed_at(Instant::now());
    }

    pub fn is_open(&self) -> bool {
        self.state().paused_at.is_some()
    }

    fn admit_at(&self, now: Instant) -> Result<(), BreakerOpen> {
        let mut state = self.state();
        let Some(paused_at) = state.paused_at else {
            return Ok(());
        };
        let retry_in = self.pause.saturating_sub(now.saturating_duration_since(paused_at));
        if !retry_in.is_zero() {
            return Err(BreakerOpen { retry_in });
        }
        // Start the next pause now, so that a trial that hangs or is dropped cannot keep the breaker open forever.
        state.paused_at = Some(now);
        Ok(())
    }

    fn failed_at(&self, now: Instant) {
        let mut state = self.state();
        state.failures = state.failures.saturating_add(1);
        if state.failures >= self.failures_max {
            state.paused_at = Some(now);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of the state panics")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json as value;

    use super::*;
    use crate::testing::{FakeNode, json, problem};
    use crate::{Client, Error, Options};

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn only_failures_in_a_row_open_it_and_each_pause_admits_one_trial() {
        let (breaker, now) = (Breaker::new(2, SECOND * 10), Instant::now());
        breaker.failed_at(now);
        breaker.succeeded();
        breaker.failed_at(now);
        assert_eq!(breaker.admit_at(now), Ok(()));
        breaker.failed_at(now);
        let open = |seconds| {
            Err(BreakerOpen {
                retry_in: SECOND * seconds,
            })
        };
        assert_eq!(breaker.admit_at(now + SECOND), open(9));
        assert_eq!(breaker.admit_at(now + SECOND * 10), Ok(()));
        assert_eq!(breaker.admit_at(now + SECOND * 10), open(10), "one trial at a time");
        assert_eq!(
            breaker.admit_at(now + SECOND * 20),
            Ok(()),
            "the previous trial never reported a result"
        );
        breaker.failed_at(now + SECOND * 21);
        assert_eq!(breaker.admit_at(now + SECOND * 30), open(1));
        breaker.succeeded();
        assert!(!breaker.is_open());
        assert_eq!(breaker.admit_at(now + SECOND * 30), Ok(()));
    }

    #[tokio::test]
    async fn outages_open_the_breaker_but_refusals_do_not() {
        let node = FakeNode::start(|request, _| match request.path.as_str() {
            "/v1/records/c/missing" => json(404, problem(404, "not_found", "not_applied")),
            _ => json(200, value!("not a node")),
        })
        .await;
        let breaker = Breaker::new(1, SECOND * 3600);
        let client = Client::new(&[&node.url], Options::default()).unwrap();
        let client = client.with_breaker(breaker.clone());
        assert_eq!(
            client.record("c", "missing").await.unwrap_err().code(),
            Some("not_found")
        );
        assert!(!breaker.is_open());

        let dead = Client::new(&[crate::testing::dead_url().await], Options::default()).unwrap();
        let dead = dead.with_times(SECOND / 20, SECOND / 20).with_breaker(breaker.clone());
        dead.record("c", "k").await.unwrap_err();
        assert!(breaker.is_open());
        let error = client.delete_record("c", "k", None).await.unwrap_err();
        assert!(
            matches!(&error, Error::Unavailable { detail, .. } if detail.contains("breaker")),
            "{error}"
        );
        assert_eq!(node.received().len(), 1);
    }
}
