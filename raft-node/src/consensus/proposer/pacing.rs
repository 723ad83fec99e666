//! Spaces log entries out while several callers write at once and CPU time is short. An entry costs the nodes many
//! times the CPU time of a command in it, so a moderate load is cheaper if its commands share entries.

use std::time::Duration;

use tokio::time::Instant;

/// The longest time from one entry to the next while commands wait. Tokio's timer may add a millisecond.
const INTERVAL_MAX: Duration = Duration::from_millis(12);
/// The interval is at most this for each expected command, which is about the CPU time of an entry. So a few callers
/// who depend on each other, as at a lock, lose little when one of them stays away.
const INTERVAL_PER_COMMAND: Duration = Duration::from_millis(1);

/// Decides whether the next entry waits for more commands.
///
/// It expects as many commands as were pending when the last entry ended. A caller that writes alone therefore does not
/// wait. A fixed number of callers wait only until all of them have sent their next command.
#[derive(Debug, Default)]
pub(crate) struct Pacing {
    last_proposal: Option<Instant>,
    /// The number of commands in the entries that are in flight.
    in_flight: usize,
    expected: usize,
    /// The interval that the shortage of CPU time justifies.
    interval: Duration,
}

impl Pacing {
    /// Returns the time until which `queued` commands wait for others, or `None` if they are to be proposed now.
    pub(crate) fn wait_until(&self, queued: usize, now: Instant) -> Option<Instant> {
        let until = self.last_proposal? + self.interval.min(INTERVAL_PER_COMMAND * self.expected as u32);
        (queued < self.expected && now < until).then_some(until)
    }

    /// `cpu_shortage` is from 0, if cores are idle, to 1.
    pub(crate) fn on_proposal(&mut self, commands: usize, cpu_shortage: f64, now: Instant) {
        self.interval = INTERVAL_MAX.mul_f64(cpu_shortage);
        self.last_proposal = Some(now);
        self.in_flight += commands;
    }

    /// Records that an entry with this many commands was committed or has failed, while `queued` others waited.
    pub(crate) fn on_result(&mut self, commands: usize, queued: usize) {
        self.expected = self.in_flight + queued;
        self.in_flight -= commands;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_single_caller_never_waits() {
        let (mut pacing, now) = (Pacing::default(), Instant::now());
        for _ in 0..3 {
            assert_eq!(pacing.wait_until(1, now), None);
            pacing.on_proposal(1, 1.0, now);
            pacing.on_result(1, 0);
        }
    }

    #[test]
    fn callers_wait_for_each_other_until_the_interval_ends() {
        let (mut pacing, now) = (Pacing::default(), Instant::now());
        pacing.on_proposal(2, 1.0, now);
        pacing.on_proposal(1, 1.0, now);
        pacing.on_result(2, 1);
        let until = now + 4 * INTERVAL_PER_COMMAND;
        assert_eq!(pacing.wait_until(3, now), Some(until));
        assert_eq!(pacing.wait_until(4, now), None, "all four callers are queued");
        assert_eq!(pacing.wait_until(1, until), None);
    }

    #[test]
    fn the_interval_follows_the_shortage_of_cpu_time() {
        let (mut pacing, now) = (Pacing::default(), Instant::now());
        let waits = [0.0, 0.25, 1.0].map(|shortage| {
            pacing.on_proposal(64, shortage, now);
            pacing.on_result(64, 0);
            pacing.wait_until(1, now).map(|until| until - now)
        });
        assert_eq!(waits, [None, Some(INTERVAL_MAX / 4), Some(INTERVAL_MAX)]);
    }

    #[test]
    fn the_last_caller_waits_only_once_for_those_that_have_left() {
        let (mut pacing, now) = (Pacing::default(), Instant::now());
        pacing.on_proposal(64, 1.0, now);
        pacing.on_result(64, 0);
        let later = pacing.wait_until(1, now).unwrap();
        pacing.on_proposal(1, 1.0, later);
        pacing.on_result(1, 0);
        assert_eq!(pacing.wait_until(1, later), None);
    }
}
