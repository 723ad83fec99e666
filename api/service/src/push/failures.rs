//! Logs why notifications fail: once an hour for each origin and reason, because one cause often affects all devices.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use quorate_state_machine::UserId;

use super::LOG_TARGET;

const REPEAT_AFTER: Duration = Duration::from_secs(60 * 60);
/// The maximum number of warnings within `REPEAT_AFTER`: in total, and for one origin or one user. Further failures
/// are only counted in the metric. Users choose the endpoints, so one user must not use up the total.
const WARNINGS_MAX: usize = 512;
const SHARE_MAX: usize = 8;

#[derive(Default)]
pub(super) struct FailureLog {
    /// The warnings of the last `REPEAT_AFTER`. The lock is held only for a search, never across an await.
    recent: Mutex<Vec<Warning>>,
}

struct Warning {
    at: Instant,
    user: UserId,
    origin: String,
    reason: String,
}

impl FailureLog {
    pub(super) fn report(&self, user: UserId, origin: &str, reason: &str) {
        if self.is_new(user, origin, reason, Instant::now()) {
            let hint = match reason.contains("BadJwtToken") {
                true => "; check --push-contact and the node's clock",
                false => "",
            };
            tracing::warn!(
                target: LOG_TARGET, %user, origin, reason,
                "failed to deliver a notification; the same failure is not logged again for an hour{hint}"
            );
        }
    }

    fn is_new(&self, user: UserId, origin: &str, reason: &str, at: Instant) -> bool {
        let mut recent = self.recent.lock().expect("nothing panics while it holds the lock");
        recent.retain(|warning| warning.at + REPEAT_AFTER > at);
        let of_origin = || recent.iter().filter(|warning| warning.origin == origin);
        let is_new = recent.len() < WARNINGS_MAX
            && of_origin().all(|warning| warning.reason != reason)
            && of_origin().count() < SHARE_MAX
            && recent.iter().filter(|warning| warning.user == user).count() < SHARE_MAX;
        if is_new {
            let (origin, reason) = (origin.to_owned(), reason.to_owned());
            recent.push(Warning {
                at,
                user,
                origin,
                reason,
            });
        }
        is_new
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_logged_once_an_hour_and_nobody_floods_the_log() {
        let (log, start) = (FailureLog::default(), Instant::now());
        let logged = |hours, of: fn(u64) -> [u64; 3]| {
            let is_new = |[user, origin, reason]: &[u64; 3]| {
                let at = start + REPEAT_AFTER * hours;
                log.is_new(UserId(*user), &origin.to_string(), &reason.to_string(), at)
            };
            (0..1000).map(of).filter(is_new).count()
        };
        assert_eq!(logged(0, |n| [n, 1, n % 2]), 2);
        assert_eq!(logged(0, |n| [n, 1, n % 2]), 0);
        assert_eq!(logged(1, |n| [n, 1, n]), SHARE_MAX);
        assert_eq!(logged(2, |n| [1, n, 1]), SHARE_MAX);
        assert_eq!(logged(3, |n| [n, n, n]), WARNINGS_MAX);
    }
}
