//! The per-user rate limit.

use std::num::NonZeroU32;

use prometheus::IntCounterVec;
use quorate_state_machine::Code;

use super::rate_key::RateKey;
use super::rate_limit::{Rate, RateLimiter, Verdict};
use crate::config::Limits;
use crate::error::{Error, Kind};
use crate::metrics::Metrics;

pub struct UserRate {
    /// `None` if users are not rate-limited.
    pub limiter: Option<RateLimiter<RateKey>>,
    refused: IntCounterVec,
}

impl UserRate {
    pub(crate) fn new(limits: &Limits, metrics: &Metrics) -> Self {
        let limiter = NonZeroU32::new(limits.user_requests_per_s).map(|per_s| {
            let burst = NonZeroU32::new(limits.user_requests_burst).unwrap_or(per_s);
            RateLimiter::new(Rate { per_s, burst })
        });
        let refused = metrics.refused.clone();
        Self { limiter, refused }
    }

    /// Counts a request, and fails beyond the limit. `key` is `None` for root, which is not limited.
    pub fn check(&self, key: Option<&RateKey>) -> Result<(), Error> {
        match (&self.limiter, key) {
            (Some(limiter), Some(key)) => self.enforce(limiter.check(key)),
            _ => Ok(()),
        }
    }

    /// Fails if the verdict is that the limit was exceeded.
    pub fn enforce(&self, verdict: Verdict) -> Result<(), Error> {
        let Some(seconds) = verdict.retry_after_s() else {
            return Ok(());
        };
        self.refused.with_label_values(&["user_rate"]).inc();
        let detail = "this user has exceeded the request rate limit";
        Err(Error::new(Kind::Refused(Code::RateLimited), detail).with_retry_after_s(seconds))
    }
}
