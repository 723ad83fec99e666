//! Pauses the leader's process while writes continue, and measures the longest time without an acknowledged write.
//!
//! A paused process closes no connections, like a machine that has lost power. Writes start at a constant rate and do
//! not wait for each other, so a request that hangs at the paused node does not lengthen the gap.

use std::cell::RefCell;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use anyhow::Result;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nix::sys::signal::Signal;
use quorate_bench::{Call, ReadBack, Target, VerifyError};
use quorate_torture::wait::Deadline;
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::RunSettings;
use crate::figures::Outages;
use crate::servers::{READY_WITHIN, Servers};

/// The time between two writes, and so the resolution of the result.
const INTERVAL: Duration = Duration::from_millis(5);
/// Writes count as flowing once this many have been acknowledged.
const STEADY_WRITES: usize = 100;
/// The time-out of a request to a system whose client does not fail over by itself. The next request goes to the next
/// node.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_millis(500);

struct Acknowledged<R> {
    begun: Instant,
    ended: Instant,
    receipt: Option<R>,
}

/// Pauses and resumes the leader `how.pauses` times. A write is abandoned after `write_timeout`, which also bounds the
/// number in flight. `leader` must wait until all nodes follow one leader, and return its index in `servers`.
///
/// # Errors
/// If writes are not acknowledged again within [`READY_WITHIN`].
pub(super) async fn pause_leader<T: Target>(
    target: T,
    write_timeout: Duration,
    how: &RunSettings,
    servers: &Servers,
    leader: impl AsyncFn() -> Result<usize>,
) -> Result<Outages> {
    let log = RefCell::new(Vec::new());
    let pauses = async {
        let mut gaps_ms = Vec::new();
        for _ in 0..how.pauses {
            wait_steady(&log, Instant::now()).await?;
            let node = leader().await?;
            servers.signal(node, Signal::SIGSTOP)?;
            let paused = Instant::now();
            let recovered = wait_steady(&log, paused).await;
            servers.signal(node, Signal::SIGCONT)?;
            recovered?;
            let times: Vec<Instant> = log.borrow().iter().map(|write| write.ended).collect();
            gaps_ms.push(longest_gap(&times, paused).as_secs_f64() * 1e3);
            leader().await?;
        }
        anyhow::Ok(gaps_ms)
    };
    let gaps_ms = tokio::select! {
        gaps_ms = Box::pin(pauses) => gaps_ms?,
        never = write(&target, write_timeout, &log) => match never {},
    };
    let receipts: Vec<_> = log.into_inner().into_iter().filter_map(|write| write.receipt).collect();
    let read_back = read_back(&target, &receipts, how.sample).await;
    servers.check()?;
    Ok(Outages { gaps_ms, read_back })
}

/// Starts a write every [`INTERVAL`], and appends those that are acknowledged to the log.
async fn write<T: Target>(target: &T, within: Duration, log: &RefCell<Vec<Acknowledged<T::Receipt>>>) -> Infallible {
    let write_one = async |number: u64| {
        let (client, begun) = (number as usize, Instant::now());
        // Failures are expected while there is no leader.
        if let Ok(Ok(done)) = timeout(within, target.perform(Call { client, number })).await {
            log.borrow_mut().push(Acknowledged {
                begun,
                ended: Instant::now(),
                receipt: done.receipt,
            });
        }
    };
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let (mut in_flight, mut number) = (FuturesUnordered::new(), 0);
    loop {
        tokio::select! {
            _ = ticks.tick() => {
                in_flight.push(write_one(number));
                number += 1;
            }
            Some(()) = in_flight.next() => {}
        }
    }
}

/// Waits until [`STEADY_WRITES`] writes that began after `moment` have been acknowledged.
async fn wait_steady<R>(log: &RefCell<Vec<Acknowledged<R>>>, moment: Instant) -> Result<()> {
    let deadline = Deadline::new("writes are acknowledged", READY_WITHIN);
    loop {
        let count = log.borrow().iter().filter(|write| write.begun > moment).count();
        if count >= STEADY_WRITES {
            return Ok(());
        }
        deadline.wait_or_fail(format!("{count} of {STEADY_WRITES}")).await?;
    }
}

/// Returns the longest time between two consecutive acknowledgements of which the second came after `paused`.
fn longest_gap(times: &[Instant], paused: Instant) -> Duration {
    let pairs = times.windows(2).filter(|pair| pair[1] > paused);
    pairs.map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
}

/// Reads back up to `sample` writes, spread evenly over the run.
async fn read_back<T: Target>(target: &T, receipts: &[T::Receipt], sample: usize) -> ReadBack {
    let mut found = ReadBack::default();
    for receipt in receipts.iter().step_by(receipts.len().div_ceil(sample).max(1)) {
        found.asked += 1;
        match target.read_back(receipt).await {
            Ok(()) => found.held += 1,
            Err(VerifyError::Lie(what)) => found.add_lies(1, vec![what]),
            Err(VerifyError::Unread(why)) => found.add(&ReadBack {
                unread: 1,
                told: vec![format!("could not be read back: {why}")],
                ..ReadBack::default()
            }),
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_gap_is_the_longest_that_ends_after_the_pause() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let gap_ms = |times: &[u64]| {
            let times: Vec<Instant> = times.iter().copied().map(at).collect();
            longest_gap(&times, at(1000)).as_millis()
        };
        assert_eq!(gap_ms(&[0, 990, 1400, 1405]), 410, "earlier gaps do not count");
        assert_eq!(gap_ms(&[990, 1002, 1502, 1507]), 500, "a late answer does not end it");
    }
}
