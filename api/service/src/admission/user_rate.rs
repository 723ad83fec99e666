//! The per-user rate limit.

use std::num::NonZeroU32;
use std::sync::Arc;

use arc_swap::ArcSwapOption;
use prometheus::IntCounterVec;
use quorate_state_machine::Code;

use super::rate_key::RateKey;
use super::rate_limit::{Rate, RateLimiter, Verdict};
use crate::config::Limits;
use crate::error::{Error, Kind};
use crate::metrics::Metrics;

pub struct UserRate {
    /// The limiter of the start. `None` if users were not rate-limited then.
    pub limiter: Option<RateLimiter<RateKey>>,
    /// What has replaced `limiter`, once the cluster's settings have changed the rate.
    changed: ArcSwapOption<Option<RateLimiter<RateKey>>>,
    refused: IntCounterVec,
}

impl UserRate {
    pub(crate) fn new(limits: &Limits, metrics: &Metrics) -> Self {
        Self {
            limiter: limiter(limits),
            changed: ArcSwapOption::empty(),
            refused: metrics.refused.clone(),
        }
    }

    pub(crate) fn change(&self, limits: &Limits) {
        self.changed.store(Some(Arc::new(limiter(limits))));
    }

    /// Calls `work` with the limiter that is in force. Returns `None` if users are not rate-limited.
    #[doc(hidden)]
    pub fn with_limiter<T>(&self, work: impl FnOnce(&RateLimiter<RateKey>) -> T) -> Option<T> {
        let changed = self.changed.load();
        changed.as_deref().unwrap_or(&self.limiter).as_ref().map(work)
    }

    #[doc(hidden)]
    pub fn is_limited(&self) -> bool {
        self.with_limiter(|_| ()).is_some()
    }

    /// Counts a request, and fails beyond the limit. `key` is `None` for root, which is not limited.
    pub fn check(&self, key: Option<&RateKey>) -> Result<(), Error> {
        let verdict = key.and_then(|key| self.with_limiter(|limiter| limiter.check(key)));
        verdict.map_or(Ok(()), |verdict| self.enforce(verdict))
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

fn limiter(limits: &Limits) -> Option<RateLimiter<RateKey>> {
    let per_s = NonZeroU32::new(limits.user_requests_per_s)?;
    let burst = NonZeroU32::new(limits.user_requests_burst).unwrap_or(per_s);
    Some(RateLimiter::new(Rate { per_s, burst }))
}
