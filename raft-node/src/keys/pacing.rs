//! Decides when the leader may order a certificate again, within the rate limits of Let's Encrypt. A restart ends these
//! pauses, so that an operator who has fixed the cause need not wait.

use std::time::Duration;

use tokio::time::Instant;

use super::https::Validity;

/// The pause after an order doubles within these bounds. Let's Encrypt allows five failures in an hour.
const BACKOFF_MIN: Duration = Duration::from_mins(2);
const BACKOFF_MAX: Duration = Duration::from_hours(1);
/// After this many failures the pause is longer, because Let's Encrypt blocks a name after 1,152 in a row.
const FAILURES_BEFORE_LONG_PAUSE: u32 = 48;
const LONG_PAUSE: Duration = Duration::from_hours(12);
/// With a wrong clock, a new certificate is unusable or due at once. Let's Encrypt issues only five in a week.
pub(super) const PAUSE_AFTER_USELESS_ORDER: Duration = Duration::from_hours(34);
/// The time that a new member gets to open its port for clients.
const MEMBER_START: Duration = Duration::from_secs(2);

pub(super) struct Pacing {
    attempts: u32,
    not_before: Instant,
    was_useless: bool,
    members: Vec<u64>,
}

impl Pacing {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            attempts: 0,
            not_before: now,
            was_useless: false,
            members: Vec::new(),
        }
    }

    /// Call this regularly while a certificate is due.
    pub(super) fn may_order(&mut self, members: Vec<u64>, now: Instant) -> bool {
        // The name may have led the ACME server to a machine that has joined since.
        if std::mem::replace(&mut self.members, members) != self.members && !self.was_useless {
            (self.attempts, self.not_before) = (0, self.not_before.min(now + MEMBER_START));
        }
        now >= self.not_before
    }

    /// Call this regularly while no certificate is due.
    pub(super) fn rest(&mut self, now: Instant) {
        if now >= self.not_before + BACKOFF_MAX {
            self.attempts = 0;
        }
    }

    /// Returns the pause after an order. A short-lived certificate gets twenty attempts before it expires.
    pub(super) fn record_order(&mut self, present: Option<Validity>, was_useless: bool, now: Instant) -> Duration {
        let backoff = match self.attempts {
            FAILURES_BEFORE_LONG_PAUSE.. => LONG_PAUSE,
            earlier => BACKOFF_MAX.min(BACKOFF_MIN * (1 << earlier.min(8))),
        };
        let pause = match present {
            _ if was_useless => PAUSE_AFTER_USELESS_ORDER,
            Some((begins_s, expires_s)) => backoff.min(Duration::from_secs(expires_s.abs_diff(begins_s) / 60)),
            None => backoff,
        };
        (self.attempts, self.not_before, self.was_useless) = (self.attempts + 1, now + pause, was_useless);
        pause
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_stay_within_the_limits_for_an_hour_and_for_a_year() {
        let (now, validity) = (Instant::now(), Some((0, 90 * 86_400)));
        let mut pacing = Pacing::new(now);
        let mut pauses = |count| -> Duration { (0..count).map(|_| pacing.record_order(validity, false, now)).sum() };
        assert!(pauses(5) > Duration::from_hours(1));
        assert!(pauses(1000) > Duration::from_hours(365 * 24));
    }

    #[test]
    fn a_new_member_ends_the_pause_unless_a_certificate_was_wasted() {
        for was_useless in [false, true] {
            let now = Instant::now();
            let mut pacing = Pacing::new(now);
            assert!(pacing.may_order(vec![1], now));
            pacing.record_order(None, was_useless, now);
            assert!(!pacing.may_order(vec![1, 2], now));
            assert_eq!(pacing.may_order(vec![1, 2], now + MEMBER_START), !was_useless);
        }
    }
}
