//! Back-pressure for commands that fill a log entry alone.
//!
//! They are proposed one at a time, and each is followed by a pause. So they never fill the proposer's queue, small
//! commands wait behind at most one of them, and the disks have time for flushes and compactions. A slower disk makes
//! the pauses longer.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until, timeout_at};

/// A pause is this many times as long as the command before it took. Large commands thus get a third of the log's time.
const PAUSE_FACTOR: u32 = 2;
/// The longest pause. A command that timed out waiting for a majority must not delay the next one for long.
const PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(crate) struct LargeCommands {
    /// When the next command may start. The lock is fair, and is held while a command is proposed. The budgets for
    /// bodies and for forwarded requests bound how many commands wait for it.
    next_start: Arc<Mutex<Instant>>,
}

impl LargeCommands {
    pub(crate) fn new() -> Self {
        Self {
            next_start: Arc::new(Mutex::new(Instant::now())),
        }
    }

    /// Runs `propose` after the earlier large commands. Returns `None` without running it if it cannot start within
    /// half of the time left until `deadline`.
    pub(crate) async fn pace<T>(&self, deadline: Instant, propose: impl Future<Output = T>) -> Option<T> {
        let now = Instant::now();
        let latest_start = now + deadline.saturating_duration_since(now) / 2;
        let mut next_start = timeout_at(latest_start, self.next_start.lock()).await.ok()?;
        if *next_start > latest_start {
            return None;
        }
        sleep_until(*next_start).await;
        let start = Instant::now();
        let result = propose.await;
        *next_start = Instant::now() + (start.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
        Some(result)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    /// Returns the start time of each command, in ms. All arrive at once with a 5 s deadline, and each takes
    /// `takes_ms`.
    async fn starts(commands: usize, takes_ms: u64) -> Vec<Option<u128>> {
        let (large, arrival) = (LargeCommands::new(), Instant::now());
        let propose = || async {
            let start = arrival.elapsed().as_millis();
            tokio::time::sleep(Duration::from_millis(takes_ms)).await;
            start
        };
        join_all((0..commands).map(|_| large.pace(arrival + Duration::from_secs(5), propose()))).await
    }

    #[tokio::test(start_paused = true)]
    async fn large_commands_get_a_third_of_the_time() {
        assert_eq!(starts(3, 100).await, [Some(0), Some(300), Some(600)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_is_bounded_and_a_late_command_is_not_started() {
        assert_eq!(starts(3, 1000).await, [Some(0), Some(2000), None]);
        assert_eq!(starts(2, 2000).await, [Some(0), None]);
    }
}
