//! Decides when a certificate is due, from what the ACME server has said. All times are in seconds since 1970.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::https::Validity;
use super::pacing::PAUSE_AFTER_USELESS_ORDER;

const HOUR_S: i64 = 3600;
/// Let's Encrypt advises to renew certificates that are shorter than this after half of their lifetime.
const SHORT_LIFETIME_S: i64 = 240 * HOUR_S;
/// The pause between two requests for renewal information, and its bounds (RFC 9773, section 4.3).
const ASK_EVERY: Duration = Duration::from_hours(6);
const ASK_EVERY_MIN: Duration = Duration::from_mins(1);
const ASK_EVERY_MAX: Duration = Duration::from_hours(24);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pause {
    from_s: i64,
    pub(super) until_s: i64,
}

impl Pause {
    pub(super) fn new(now_s: i64, length: Duration) -> Self {
        Self {
            from_s: now_s,
            // The present second has begun already.
            until_s: now_s + 1 + length.as_secs().cast_signed(),
        }
    }

    /// A pause that has not begun is from a clock that was far ahead. It might last for years, so it does not count.
    pub(super) fn lasts(self, now_s: i64) -> bool {
        (self.from_s - HOUR_S..self.until_s).contains(&now_s)
    }
}

/// A refusal with `Retry-After`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Refusal {
    /// A restored cluster has other accounts, for which the refusal may not hold.
    pub(super) cluster_id: Option<String>,
    pub(super) directory: String,
    pub(super) domain: String,
    pub(super) pause: Pause,
    pub(super) reason: String,
}

/// What the server has said about the renewal of one certificate.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Advice {
    pub(super) certificate: String,
    /// The server is asked again after this.
    pub(super) pause: Pause,
    failures: u32,
    pub(super) window: Option<(i64, i64)>,
    /// A random time within the window. It stays until the window changes.
    chosen_s: i64,
    /// Keeps a server that calls each new certificate due, or a wrong clock, from causing one order after another.
    earliest_s: i64,
}

/// The server's answer to a request for renewal information.
#[derive(Debug, Clone, Copy)]
pub(super) enum Answer {
    Window(i64, i64),
    NotOffered,
    Failed,
}

impl Advice {
    pub(super) fn new(certificate: String) -> Self {
        Self {
            certificate,
            ..Self::default()
        }
    }

    /// `installed_s` is when the cluster got the certificate.
    #[rustfmt::skip]
    pub(super) fn record(
        &mut self, answer: Answer, retry_after: Option<Duration>, installed_s: i64, now_s: i64, random: u64,
    ) {
        let pause = match answer {
            Answer::Failed => {
                self.failures += 1;
                let backoff = ASK_EVERY.min(ASK_EVERY_MIN * (1 << self.failures.min(16)));
                retry_after.unwrap_or_default().max(backoff)
            }
            Answer::NotOffered => {
                (self.failures, self.window) = (0, None);
                ASK_EVERY
            }
            Answer::Window(start_s, end_s) => {
                if self.window != Some((start_s, end_s)) {
                    self.chosen_s = start_s + (random % end_s.abs_diff(start_s).max(1)).cast_signed();
                }
                if self.window.is_none() && self.chosen_s < installed_s + HOUR_S {
                    self.earliest_s = installed_s + PAUSE_AFTER_USELESS_ORDER.as_secs().cast_signed();
                }
                (self.failures, self.window) = (0, Some((start_s, end_s)));
                retry_after.unwrap_or(ASK_EVERY)
            }
        };
        self.pause = Pause::new(now_s, pause.clamp(ASK_EVERY_MIN, ASK_EVERY_MAX));
    }
}

/// Returns when to renew. Whatever the server advises, a quarter of the lifetime remains for failed orders.
pub(super) fn due_s((begins_s, expires_s): Validity, advice: Option<&Advice>) -> i64 {
    let lifetime_s = expires_s - begins_s;
    let usual_s = expires_s - lifetime_s / if lifetime_s < SHORT_LIFETIME_S { 2 } else { 3 };
    match advice.filter(|advice| advice.window.is_some()) {
        Some(advice) => (advice.chosen_s.max(advice.earliest_s.min(usual_s))).min(expires_s - lifetime_s / 4),
        None => usual_s,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_S: i64 = 24 * HOUR_S;
    const VALIDITY: Validity = (0, 90 * DAY_S);

    /// Records a window in days, and returns the day on which the certificate is due.
    fn due_day(advice: &mut Advice, (start, end): (i64, i64), today: i64, random: i64) -> i64 {
        let window = Answer::Window(start * DAY_S, end * DAY_S);
        advice.record(window, None, 0, today * DAY_S, (random * DAY_S).cast_unsigned());
        due_s(VALIDITY, Some(advice)) / DAY_S
    }

    #[test]
    fn without_advice_a_certificate_is_due_in_its_last_third_and_a_short_one_in_its_second_half() {
        assert_eq!(due_s(VALIDITY, None), 60 * DAY_S);
        assert_eq!(due_s((0, 6 * DAY_S), Some(&Advice::default())), 3 * DAY_S);
    }

    #[test]
    fn the_chosen_time_stays_until_the_window_moves_and_never_comes_too_late() {
        let mut advice = Advice::default();
        assert_eq!(due_day(&mut advice, (61, 65), 0, 2), 63);
        assert_eq!(due_day(&mut advice, (61, 65), 1, 3), 63);
        advice.record(Answer::Failed, None, 0, DAY_S, 0);
        assert_eq!(due_s(VALIDITY, Some(&advice)), 63 * DAY_S);
        assert_eq!(due_day(&mut advice, (89, 95), 1, 0), 67);
        // The certificate was revoked.
        assert_eq!(due_day(&mut advice, (0, 1), 1, 0), 0);
    }

    #[test]
    fn a_certificate_that_is_due_from_the_start_is_kept_for_a_while() {
        let mut advice = Advice::default();
        for window in [(-2, -1), (-1, 0)] {
            due_day(&mut advice, window, 0, 0);
            assert_eq!(due_s(VALIDITY, Some(&advice)), 34 * HOUR_S);
            assert_eq!(due_s((0, 60), Some(&advice)), 30);
        }
    }

    #[test]
    fn the_server_is_asked_again_when_it_says_so_within_bounds() {
        let mut advice = Advice::default();
        let mut pause_s = |answer, retry_after_s: Option<u64>| {
            advice.record(answer, retry_after_s.map(Duration::from_secs), 0, 0, 0);
            advice.pause.until_s - 1
        };
        let pauses = [None, Some(0), Some(900), Some(u64::MAX)].map(|asked| pause_s(Answer::Window(1, 2), asked));
        assert_eq!(pauses, [6 * HOUR_S, 60, 900, DAY_S]);
        let pauses = [None, None, Some(900)].map(|asked| pause_s(Answer::Failed, asked));
        assert_eq!(pauses, [120, 240, 900]);
        assert_eq!((0..40).map(|_| pause_s(Answer::Failed, None)).max(), Some(6 * HOUR_S));
    }

    #[test]
    fn a_pause_from_a_clock_that_was_far_ahead_does_not_count() {
        let pause = Pause::new(DAY_S, Duration::from_secs(10));
        let lasts = [0, DAY_S - 5, DAY_S + 10, DAY_S + 11].map(|now_s| pause.lasts(now_s));
        assert_eq!(lasts, [false, true, true, false]);
    }
}
