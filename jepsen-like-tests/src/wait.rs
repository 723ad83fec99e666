//! Waits for a condition instead of sleeping for a fixed time.

use std::fmt::Display;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

/// The polling interval. It is short compared with an election, and long compared with one request.
const POLL: Duration = Duration::from_millis(10);

/// Polls until `probe` returns `Ok`. After `within`, fails with the probe's last error.
///
/// The probe's error should be a readable reason, for example "node 2 answers 503".
pub async fn eventually<T, E: Display>(
    what: &str,
    within: Duration,
    mut probe: impl AsyncFnMut() -> Result<T, E>,
) -> Result<T> {
    let deadline = Deadline::new(what, within);
    loop {
        match probe().await {
            Ok(value) => return Ok(value),
            Err(reason) => deadline.wait_or_fail(reason).await?,
        }
    }
}

/// A deadline for a hand-written polling loop. Use it instead of `eventually` where the future must be `Send`, because
/// the futures of async closures are not `Send` for all lifetimes.
#[derive(Debug)]
pub struct Deadline<'a> {
    what: &'a str,
    within: Duration,
    end: Instant,
}

impl<'a> Deadline<'a> {
    pub fn new(what: &'a str, within: Duration) -> Self {
        Self {
            what,
            within,
            end: Instant::now() + within,
        }
    }

    /// Sleeps until the next poll. If the deadline has passed, fails with `reason`, which says why the last poll
    /// failed.
    pub async fn wait_or_fail(&self, reason: impl Display) -> Result<()> {
        if Instant::now() >= self.end {
            bail!(
                "timed out waiting for \"{}\": not within {:?}; last result: {reason}",
                self.what,
                self.within
            );
        }
        tokio::time::sleep(POLL).await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_last_reason_is_reported_on_time_out() {
        let mut polls = 0;
        let failed = eventually("three polls", Duration::from_millis(1), async || {
            polls += 1;
            Err::<(), _>(format!("poll {polls}"))
        })
        .await;
        let text = failed.expect_err("the probe never succeeds").to_string();
        assert!(
            text.starts_with("timed out waiting for \"three polls\": not within 1ms; last result: poll"),
            "{text}"
        );
    }

    #[tokio::test]
    async fn the_first_success_ends_the_waiting() {
        let mut polls = 0;
        let value = eventually("third poll", Duration::from_secs(60), async || {
            polls += 1;
            if polls == 3 { Ok(polls) } else { Err("too early") }
        })
        .await;
        assert_eq!(value.expect("the third poll succeeds"), 3);
    }
}
