//! Back-pressure for commands that fill a log entry alone.
//!
//! They are proposed one at a time, and each is followed by a pause. So they never fill the proposer's queue, small
//! commands wait behind at most one of them, and the disks have time for flushes and compactions. A slower disk makes
//! the pauses longer.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, OwnedMutexGuard, Semaphore};
use tokio::time::{Instant, sleep_until, timeout_at};

/// The pause after a large command is this many times as long as that command took. So large commands occupy the log
/// for at most about a third of the time.
const PAUSE_FACTOR: u32 = 2;
/// The longest pause. A command that timed out waiting for a majority must not delay the next one for long.
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The bytes of commands that may wait for a permit. Further commands are refused.
const WAITING_BYTES_MAX: usize = 64 << 20;

#[derive(Clone)]
pub(crate) struct LargeCommands {
    /// When the next command may start. The lock is fair, and the [`LargePermit`] holds it.
    next_start: Arc<Mutex<Instant>>,
    waiting_bytes: Arc<Semaphore>,
}

/// The right to propose a large command. It stays with the command until its entry is decided, even if the caller has
/// disconnected. Dropping it starts the pause.
pub(crate) struct LargePermit {
    next_start: OwnedMutexGuard<Instant>,
    start: Instant,
}

impl LargeCommands {
    pub(crate) fn new() -> Self {
        Self {
            next_start: Arc::new(Mutex::new(Instant::now())),
            waiting_bytes: Arc::new(Semaphore::new(WAITING_BYTES_MAX)),
        }
    }

    /// Waits for the earlier large commands, and returns the permit to propose this one. Returns `None` if too many
    /// bytes are waiting already, or if the command cannot start within half of the time left until `deadline`.
    pub(crate) async fn acquire(&self, bytes: u32, deadline: Instant) -> Option<LargePermit> {
        let _waiting = self.waiting_bytes.try_acquire_many(bytes).ok()?;
        let now = Instant::now();
        let latest_start = now + deadline.saturating_duration_since(now) / 2;
        let lock = self.next_start.clone().lock_owned();
        let next_start = timeout_at(latest_start, lock).await.ok()?;
        if *next_start > latest_start {
            return None;
        }
        sleep_until(*next_start).await;
        let start = Instant::now();
        Some(LargePermit { next_start, start })
    }
}

impl Drop for LargePermit {
    fn drop(&mut self) {
        *self.next_start = Instant::now() + (self.start.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    /// Submits all commands at once, each with a deadline of 5 s and a duration of `takes_ms`. Returns when each one
    /// starts, in ms, or `None` if it is refused.
    async fn starts(commands: usize, mib: u32, takes_ms: u64) -> Vec<Option<u128>> {
        let (large, arrival) = (LargeCommands::new(), Instant::now());
        let propose = || async {
            let _permit = large.acquire(mib << 20, arrival + Duration::from_secs(5)).await?;
            let start = arrival.elapsed().as_millis();
            tokio::time::sleep(Duration::from_millis(takes_ms)).await;
            Some(start)
        };
        join_all((0..commands).map(|_| propose())).await
    }

    #[tokio::test(start_paused = true)]
    async fn large_commands_get_a_third_of_the_time() {
        assert_eq!(starts(3, 4, 100).await, [Some(0), Some(300), Some(600)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_is_bounded_and_a_late_command_is_not_started() {
        assert_eq!(starts(3, 4, 1000).await, [Some(0), Some(2000), None]);
        assert_eq!(starts(2, 4, 2000).await, [Some(0), None]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_bytes_that_wait_are_bounded() {
        let started = starts(8, 16, 10).await;
        assert_eq!(started[..4], [Some(0), Some(30), Some(60), Some(90)]);
        assert_eq!(started[5..], [None; 3]);
    }
}
