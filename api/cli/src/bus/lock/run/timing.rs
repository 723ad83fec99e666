//! Computes when to renew a lock and when to stop the command that runs under it. Does not read a clock.
//!
//! ```text
//! asked                                        term                kill          certain
//!   |------- renewed every ttl/3 --------|------ TERM, clean up ------|--- margin ----|
//!                                        |<-------- ttl/3, at most 10 s ------------->|
//!                                                                     |<- ttl/10 --->|   at most 1 s, but ttl/1000
//! ```
//! The lock is guaranteed to be held until `certain`: the send time of the last successful request plus the remaining
//! time in its response. The store starts counting later, and its clock stops while there is no leader. So the lock may
//! last longer than that, but never shorter.
//!
//! The command gets SIGTERM at `term` and SIGKILL at `kill`. The margin between `kill` and `certain` covers delays in
//! sending or delivering the signal, such as a busy machine or a process blocked in the kernel. The margin is 100 ms
//! for the shortest ttl (1 s), and 1 s for the default ttl (10 s).
//!
//! This machine and the leader each measure the time with their own clock. Their rates are assumed to differ by less
//! than 1 in 1000 (NTP adjusts a rate by at most half of that), so the margin is at least a thousandth of the ttl.

use std::time::Duration;

/// The shortest ttl that still leaves enough time to stop the command before the lock expires.
pub(crate) const TTL_MIN: Duration = Duration::from_secs(1);
const TERM_LEAD_MAX: Duration = Duration::from_secs(10);
const KILL_LEAD_MAX: Duration = Duration::from_secs(1);
/// The maximum time-out of one renewal attempt at one node.
const ATTEMPT_MAX: Duration = Duration::from_secs(2);
/// The delay between renewal attempts. It prevents a busy loop when nodes refuse immediately.
pub(crate) const RETRY_DELAY: Duration = Duration::from_millis(20);
/// The clocks of this machine and the cluster are assumed to drift apart by less than 1/`DRIFT` of the elapsed time.
const DRIFT: u32 = 1000;

/// The intervals and safety margins derived from a ttl.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaseTiming {
    /// The time from sending a successful renewal to sending the next one.
    pub(crate) renew_every: Duration,
    /// The time-out of one renewal attempt, which limits the time lost on a dead or paused node. At least a third of
    /// the ttl lies between the time a renewal is due and the time the command gets SIGTERM. Three attempts and their
    /// pauses fit into that period.
    pub(crate) attempt_timeout: Duration,
    term_lead: Duration,
    kill_lead: Duration,
    lost_lead: Duration,
}

impl LeaseTiming {
    pub(crate) fn from_ttl(ttl: Duration) -> Self {
        let short = (ttl / 10).min(KILL_LEAD_MAX);
        Self {
            renew_every: ttl / 3,
            // The time-out must be at least 1 ms, because the client rejects a zero time-out. Callers refuse a ttl
            // below `TTL_MIN`.
            attempt_timeout: ((ttl / 3).saturating_sub(RETRY_DELAY * 3) / 3)
                .clamp(Duration::from_millis(1), ATTEMPT_MAX),
            term_lead: (ttl / 3).min(TERM_LEAD_MAX),
            kill_lead: short.max(ttl / DRIFT),
            lost_lead: short,
        }
    }

    pub(crate) fn term_at(&self, certain: Duration) -> Duration {
        certain.saturating_sub(self.term_lead)
    }

    pub(crate) fn kill_at(&self, certain: Duration) -> Duration {
        certain.saturating_sub(self.kill_lead)
    }

    /// Returns when to kill the command after the lock was lost. Another process may hold the lock already, so the
    /// command gets only a short grace period.
    pub(crate) fn kill_when_lost(&self, now: Duration, certain: Duration) -> Duration {
        self.kill_at(certain).min(now + self.lost_lead)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    #[test]
    fn the_usual_ttl() {
        let bounds = LeaseTiming::from_ttl(ms(10_000));
        let certain = ms(100_000);
        assert_eq!(bounds.renew_every, ms(10_000) / 3);
        assert_eq!(bounds.attempt_timeout, (ms(10_000) / 3 - ms(60)) / 3);
        assert_eq!(bounds.term_at(certain), certain - ms(10_000) / 3);
        assert_eq!(bounds.kill_at(certain), ms(99_000));
        assert_eq!(bounds.kill_when_lost(ms(95_000), certain), ms(96_000));
        assert_eq!(bounds.kill_when_lost(ms(98_500), certain), ms(99_000));
    }

    /// For every ttl, the command is killed before the lock can expire, it has time between TERM and KILL, and a
    /// renewal can be tried at three nodes before TERM.
    #[test]
    fn every_ttl_keeps_the_order() {
        for ttl_ms in (1000..=3_600_000).step_by(977) {
            let (ttl, certain) = (ms(ttl_ms), ms(10_000_000));
            let bounds = LeaseTiming::from_ttl(ttl);
            let asked = certain - ttl;
            let (term, kill) = (bounds.term_at(certain), bounds.kill_at(certain));
            assert!(kill + ms(100) <= certain, "{ttl:?}");
            assert!(kill + ttl / 1000 <= certain, "{ttl:?}");
            assert!(term + ttl.min(ms(10_000)) / 5 <= kill, "{ttl:?}");
            assert!(
                asked + bounds.renew_every + (bounds.attempt_timeout + RETRY_DELAY) * 3 <= term,
                "{ttl:?}"
            );
        }
    }

    #[test]
    fn the_longest_ttl_leaves_room_for_clocks_that_differ() {
        let bounds = LeaseTiming::from_ttl(ms(3_600_000));
        let certain = ms(10_000_000);
        assert_eq!(bounds.term_at(certain), certain - ms(10_000));
        assert_eq!(bounds.kill_at(certain), certain - ms(3600));
        // Once the lock is lost, the grace period is at most 1 s, however long the ttl is.
        assert_eq!(bounds.kill_when_lost(ms(0), certain), ms(1000));
    }

    #[test]
    fn deadlines_saturate_at_zero_just_after_boot() {
        let bounds = LeaseTiming::from_ttl(ms(10_000));
        assert_eq!(bounds.term_at(ms(5)), Duration::ZERO);
        assert_eq!(bounds.kill_at(ms(5)), Duration::ZERO);
    }
}
