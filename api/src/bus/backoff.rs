//! The backoff for a room after a failed delivery, and the circuit breaker for a receiver that is down.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(300);
/// The longest pause that a receiver can request with `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(3600);
/// The number of consecutive failures that opens the breaker.
const FAILURES_TO_OPEN: u32 = 10;
/// The longest pause between trial requests while the circuit breaker is open. It is shorter than a single room's
/// longest backoff, because an open breaker blocks all rooms.
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(30);

/// Returns the pause after a delivery has failed `failures` times. `chance`, from 0 to 1, shortens it by up to a
/// quarter, so that rooms that failed together do not retry together.
pub(super) fn pause(failures: u32, retry_after: Option<Duration>, chance: f64) -> Duration {
    let own = doubled(failures.saturating_sub(1)).mul_f64(1.0 - chance / 4.0);
    own.max(retry_after.unwrap_or_default().min(RETRY_AFTER_MAX))
}

fn doubled(times: u32) -> Duration {
    FIRST_PAUSE.saturating_mul(2_u32.saturating_pow(times)).min(PAUSE_MAX)
}

/// A circuit breaker. While it is open, one request at a time probes the receiver. The first success closes it.
pub(super) struct Breaker {
    /// Held for a few instructions, never across an await.
    failed: Mutex<Failed>,
    is_open: watch::Sender<bool>,
    /// This mutex is held during a trial request to the webhook's receiver. The rooms with pending deliveries acquire
    /// it in turn, so a room whose deliveries always fail cannot keep the circuit breaker open.
    probe: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Failed {
    in_a_row: u32,
    /// The number of failed trial requests since the breaker opened. Only these lengthen the pause, because many
    /// concurrent failures of ordinary requests count as one outage.
    probes: u32,
    probe_at: Option<Instant>,
}

/// Permission to make one request.
pub(super) struct Pass<'a> {
    breaker: &'a Breaker,
    probe: Option<tokio::sync::MutexGuard<'a, ()>>,
}

impl Breaker {
    pub(super) fn new() -> Self {
        Self {
            failed: Mutex::default(),
            is_open: watch::Sender::new(false),
            probe: tokio::sync::Mutex::new(()),
        }
    }

    pub(super) async fn pass(&self) -> Pass<'_> {
        let mut is_open = self.is_open.subscribe();
        let probe = async {
            let guard = self.probe.lock().await;
            let probe_at = self.lock().probe_at;
            sleep_until(probe_at.unwrap_or_else(Instant::now)).await;
            guard
        };
        let guard = tokio::select! {
            biased;
            _ = is_open.wait_for(|is_open| !is_open) => None,
            guard = probe => Some(guard),
        };
        Pass {
            breaker: self,
            probe: guard,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Failed> {
        self.failed.lock().expect("nothing panics while it holds the lock")
    }
}

impl Pass<'_> {
    /// Returns `false` if the circuit breaker has opened since it gave this permission. The permission for a trial
    /// request stays valid.
    pub(super) fn is_valid(&self) -> bool {
        self.probe.is_some() || !*self.breaker.is_open.borrow()
    }

    pub(super) fn end(self, succeeded: bool) {
        let mut failed = self.breaker.lock();
        if succeeded {
            *failed = Failed::default();
        } else {
            failed.in_a_row = failed.in_a_row.saturating_add(1);
            failed.probes = failed.probes.saturating_add(self.probe.is_some().into());
            failed.probe_at = Some(Instant::now() + doubled(failed.probes).min(PROBE_PAUSE_MAX));
        }
        let is_open = failed.in_a_row >= FAILURES_TO_OPEN;
        self.breaker
            .is_open
            .send_if_modified(|was| std::mem::replace(was, is_open) != is_open);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn pauses_double_up_to_five_minutes_unless_the_receiver_asks_for_more() {
        let ms =
            |failures, asked: Option<u64>, chance| pause(failures, asked.map(Duration::from_secs), chance).as_millis();
        assert_eq!(
            [1, 2, 3, 12, 13, 300].map(|n| ms(n, None, 0.0)),
            [100, 200, 400, 204_800, 300_000, 300_000]
        );
        assert_eq!([ms(300, None, 0.5), ms(300, None, 1.0)], [262_500, 225_000]);
        assert_eq!(
            [0, 7, u64::MAX].map(|asked| ms(1, Some(asked), 0.0)),
            [100, 7000, 3_600_000]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn an_open_breaker_lets_one_request_through_at_growing_pauses_until_one_succeeds() {
        let (breaker, start) = (Breaker::new(), Instant::now());
        let at_once = |n| (0..n).filter_map(|_| breaker.pass().now_or_never()).collect::<Vec<_>>();
        at_once(9).into_iter().for_each(|pass| pass.end(false));
        let (in_flight, late) = (at_once(30), breaker.pass().await);
        assert!(in_flight.len() == 30 && late.is_valid());
        in_flight.into_iter().for_each(|pass| pass.end(false));
        assert!(!late.is_valid());
        for ms in [100, 300, 700] {
            let probe = breaker.pass().await;
            assert_eq!(start.elapsed().as_millis(), ms);
            assert!(at_once(1).is_empty());
            probe.end(false);
        }
        let probe = breaker.pass().await;
        let mut waiting = Box::pin(breaker.pass());
        assert!((&mut waiting).now_or_never().is_none());
        probe.end(true);
        assert!(waiting.now_or_never().is_some());
        assert_eq!(at_once(30).len(), 30);
    }
}
