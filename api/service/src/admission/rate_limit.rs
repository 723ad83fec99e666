//! Rate limiting with one token bucket (GCRA) per key, in a table of bounded size.
//!
//! [`RateLimiter`] is generic over the key, so it can limit requests by user as well as attempts by address.

use std::collections::HashMap;
use std::hash::Hash;
use std::num::NonZeroU32;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use governor::clock::{Clock, DefaultClock, Reference};
use governor::middleware::{StateInformationMiddleware, StateSnapshot};
use governor::nanos::Nanos;
use governor::state::StateStore;
use governor::state::keyed::ShrinkableKeyedStateStore;
use governor::{NotUntil, Quota, RateLimiter as Gcra};
use http::header::{HeaderName, HeaderValue};

/// The maximum number of keys with their own bucket. At up to 200 bytes each, a table takes about 10 MB.
///
/// At this limit, full buckets are dropped, because a full bucket is equivalent to a new one. If that frees no space,
/// new keys share one bucket. So a flood of invented names slows down new keys, but not existing ones.
const KEYS_MAX: usize = 50_000;
/// The table is not swept while it has fewer keys than this.
const SWEEP_KEYS_MIN: usize = 1024;
/// The minimum interval between sweeps of a full table. A sweep scans the whole table, which takes about 1 ms.
const SWEEP_EVERY: Duration = Duration::from_secs(1);

pub const RATE_LIMIT: HeaderName = HeaderName::from_static("ratelimit");
pub const RATE_LIMIT_POLICY: HeaderName = HeaderName::from_static("ratelimit-policy");

/// A rate limit: `per_s` requests per second on average, and up to `burst` at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Rate {
    pub(crate) per_s: NonZeroU32,
    pub(crate) burst: NonZeroU32,
}

impl Rate {
    /// Returns the seconds that it takes to refill this many tokens, rounded up.
    fn seconds_for(self, tokens: u32) -> u64 {
        u64::from(tokens).div_ceil(u64::from(self.per_s.get()))
    }
}

/// The result of checking one request against its bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verdict {
    rate: Rate,
    /// The number of further requests that are allowed immediately.
    pub(crate) remaining: u32,
    /// How long to wait before retrying. `None` if the request is allowed.
    pub(crate) wait: Option<Duration>,
}

impl Verdict {
    /// Returns the seconds for `Retry-After`, rounded up so that a client that waits this long is served.
    pub(crate) fn retry_after_s(&self) -> Option<u64> {
        self.wait.map(|wait| whole_seconds(wait).max(1))
    }

    /// Returns the headers defined by draft-ietf-httpapi-ratelimit-headers. `RateLimit-Policy` has the burst and the
    /// seconds that an empty bucket takes to refill. `RateLimit` has the remaining tokens and the seconds until the
    /// bucket is full.
    pub fn headers(&self, policy: &str) -> [(HeaderName, HeaderValue); 2] {
        let Rate { burst, .. } = self.rate;
        let window = self.rate.seconds_for(burst.get());
        let reset = self.rate.seconds_for(burst.get() - self.remaining.min(burst.get()));
        let header = |text: String| HeaderValue::try_from(text).expect("the policy name and numbers are ASCII");
        [
            (RATE_LIMIT_POLICY, header(format!("\"{policy}\";q={burst};w={window}"))),
            (
                RATE_LIMIT,
                header(format!("\"{policy}\";r={};t={reset}", self.remaining)),
            ),
        ]
    }
}

/// The range of the jitter in `Retry-After`, so that clients that are refused together do not all retry together.
const JITTER_S: u64 = 4;

/// Returns the seconds for `Retry-After`: `least` plus random jitter.
pub(crate) fn with_jitter_s(least: u64) -> u64 {
    least + rand::random_range(0..JITTER_S)
}

fn whole_seconds(time: Duration) -> u64 {
    time.as_secs() + u64::from(time.subsec_nanos() > 0)
}

/// A rate limiter with one bucket for each key.
pub struct RateLimiter<K: Hash + Eq + Clone, C: Clock = DefaultClock> {
    rate: Rate,
    keys_max: usize,
    gcra: Gcra<K, Table<K>, C, StateInformationMiddleware>,
    /// The schedule of the next sweep. The lock is held briefly or for one sweep, never across an await.
    sweep: Mutex<Sweep<C::Instant>>,
}

struct Sweep<I> {
    at_keys: usize,
    last: Option<I>,
}

impl<K: Hash + Eq + Clone> RateLimiter<K> {
    pub(crate) fn new(rate: Rate) -> Self {
        Self::with(rate, KEYS_MAX, DefaultClock::default())
    }

    pub(crate) fn rate(&self) -> Rate {
        self.rate
    }
}

impl<K: Hash + Eq + Clone, C: Clock> RateLimiter<K, C> {
    fn with(rate: Rate, keys_max: usize, clock: C) -> Self {
        let quota = Quota::per_second(rate.per_s).allow_burst(rate.burst);
        Self {
            rate,
            keys_max,
            gcra: Gcra::new(quota, Table::new(keys_max), clock),
            sweep: Mutex::new(Sweep {
                at_keys: SWEEP_KEYS_MIN.min(keys_max),
                last: None,
            }),
        }
    }

    /// Takes a token from the key's bucket, if there is one.
    pub fn check(&self, key: &K) -> Verdict {
        self.sweep_if_due();
        self.verdict(self.gcra.check_key(key))
    }

    /// Takes `more` tokens for a request that has already taken one. Takes all of them or none, and caps the total at
    /// the burst size. Returns `None` if there is nothing to take.
    pub fn check_more(&self, key: &K, more: u32) -> Option<Verdict> {
        let more = NonZeroU32::new(more.min(self.rate.burst.get() - 1))?;
        let mut verdict = self.verdict(self.gcra.check_key_n(key, more).ok()?);
        // A retry of the request must also take the first token again, so add the refill time of one token to the time
        // that the client must wait.
        let one = Duration::from_secs(1) / self.rate.per_s.get();
        verdict.wait = verdict.wait.map(|wait| wait + one);
        Some(verdict)
    }

    fn verdict(&self, checked: Result<StateSnapshot, NotUntil<C::Instant>>) -> Verdict {
        match checked {
            Ok(state) => Verdict {
                rate: self.rate,
                remaining: state.remaining_burst_capacity(),
                wait: None,
            },
            Err(until) => Verdict {
                rate: self.rate,
                remaining: 0,
                wait: Some(until.wait_time_from(self.gcra.clock().now())),
            },
        }
    }

    /// Drops the full buckets whenever the table has doubled in size, which keeps the amortized cost per key low.
    fn sweep_if_due(&self) {
        let keys = self.gcra.len();
        let mut sweep = self.sweep.lock().expect("nothing panics while it holds the lock");
        let now = self.gcra.clock().now();
        let is_early = sweep
            .last
            .is_some_and(|last| now.duration_since(last) < SWEEP_EVERY.into());
        if keys < sweep.at_keys || (is_early && keys >= self.keys_max) {
            return;
        }
        self.gcra.retain_recent();
        sweep.last = Some(now);
        sweep.at_keys = (self.gcra.len() * 2).max(SWEEP_KEYS_MIN).min(self.keys_max);
    }
}

/// The buckets of all keys. One lock is enough, because a lookup is much faster than the work that is being limited.
struct Table<K> {
    keys_max: usize,
    buckets: Mutex<Buckets<K>>,
}

struct Buckets<K> {
    own: HashMap<K, Nanos>,
    /// The bucket shared by the keys that did not fit in the table.
    shared: Option<Nanos>,
}

impl<K> Table<K> {
    fn new(keys_max: usize) -> Self {
        Self {
            keys_max,
            buckets: Mutex::new(Buckets {
                own: HashMap::new(),
                shared: None,
            }),
        }
    }

    fn buckets(&self) -> MutexGuard<'_, Buckets<K>> {
        self.buckets.lock().expect("nothing panics while it holds the lock")
    }
}

impl<K: Hash + Eq + Clone> StateStore for Table<K> {
    type Key = K;

    fn measure_and_replace<T, F, E>(&self, key: &K, decide: F) -> Result<T, E>
    where
        F: Fn(Option<Nanos>) -> Result<(T, Nanos), E>,
    {
        let buckets = &mut *self.buckets();
        let full = buckets.own.len() >= self.keys_max;
        if let Some(bucket) = buckets.own.get_mut(key) {
            let (answer, next) = decide(Some(*bucket))?;
            *bucket = next;
            Ok(answer)
        } else if full {
            let (answer, next) = decide(buckets.shared)?;
            buckets.shared = Some(next);
            Ok(answer)
        } else {
            let (answer, next) = decide(None)?;
            buckets.own.insert(key.clone(), next);
            Ok(answer)
        }
    }
}

impl<K: Hash + Eq + Clone> ShrinkableKeyedStateStore<K> for Table<K> {
    fn retain_recent(&self, drop_below: Nanos) {
        let mut buckets = self.buckets();
        buckets.own.retain(|_, bucket| *bucket > drop_below);
        let half = buckets.own.capacity() / 2;
        buckets.own.shrink_to(half);
    }

    fn len(&self) -> usize {
        self.buckets().own.len()
    }

    fn is_empty(&self) -> bool {
        self.buckets().own.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use governor::clock::FakeRelativeClock;

    use super::*;

    fn rate(per_s: u32, burst: u32) -> Rate {
        Rate {
            per_s: NonZeroU32::new(per_s).unwrap(),
            burst: NonZeroU32::new(burst).unwrap(),
        }
    }

    fn text(verdict: Verdict) -> String {
        let headers = verdict.headers("user");
        let values: Vec<_> = headers.iter().map(|(_, value)| value.to_str().unwrap()).collect();
        values.join(" ")
    }

    #[test]
    fn a_burst_then_the_rate_and_the_wait_is_the_real_one() {
        let clock = FakeRelativeClock::default();
        let limiter = RateLimiter::with(rate(2, 3), 10, clock.clone());
        let first = limiter.check(&"ann");
        assert_eq!((first.remaining, first.wait), (2, None));
        assert_eq!(text(first), "\"user\";q=3;w=2 \"user\";r=2;t=1");
        limiter.check(&"ann");
        assert_eq!(limiter.check(&"ann").remaining, 0);
        clock.advance(Duration::from_millis(200));
        let refused = limiter.check(&"ann");
        assert_eq!(refused.wait, Some(Duration::from_millis(300)));
        assert_eq!(refused.retry_after_s(), Some(1));
        assert_eq!(text(refused), "\"user\";q=3;w=2 \"user\";r=0;t=2");
        assert_eq!(limiter.check(&"bob").remaining, 2, "each key has its own bucket");
        clock.advance(Duration::from_millis(300));
        assert_eq!(limiter.check(&"ann").wait, None);
        assert!(limiter.check(&"ann").wait.is_some());
    }

    #[test]
    fn a_request_that_carries_more_than_the_burst_gets_through_after_its_wait() {
        let clock = FakeRelativeClock::default();
        let limiter = RateLimiter::with(rate(1, 4), 10, clock.clone());
        let attempt = || {
            assert_eq!(limiter.check(&"ann").wait, None);
            limiter.check_more(&"ann", 100).unwrap()
        };
        limiter.check(&"ann");
        clock.advance(attempt().wait.unwrap());
        let through = attempt();
        assert_eq!((through.wait, through.remaining), (None, 0));
        assert_eq!(limiter.check_more(&"ann", 0), None);
    }

    #[test]
    fn a_long_wait_is_rounded_up_to_whole_seconds() {
        let verdict = |wait| Verdict {
            rate: rate(1, 1),
            remaining: 0,
            wait: Some(wait),
        };
        assert_eq!(verdict(Duration::from_millis(1001)).retry_after_s(), Some(2));
        assert_eq!(verdict(Duration::from_secs(2)).retry_after_s(), Some(2));
        assert_eq!(verdict(Duration::ZERO).retry_after_s(), Some(1));
    }

    #[test]
    fn a_full_table_drops_full_buckets_and_then_newcomers_share_one() {
        let clock = FakeRelativeClock::default();
        let limiter = RateLimiter::with(rate(1, 2), 3, clock.clone());
        for key in 0..3 {
            assert_eq!(limiter.check(&key).remaining, 1);
        }
        // No bucket has refilled yet, so none can be dropped.
        assert_eq!(limiter.check(&3).remaining, 1);
        assert_eq!(limiter.check(&4).remaining, 0, "3 and 4 share one");
        assert!(limiter.check(&5).wait.is_some());
        assert_eq!(limiter.check(&0).remaining, 0, "an existing key keeps its bucket");
        assert_eq!(limiter.gcra.len(), 3);
        clock.advance(Duration::from_secs(10));
        assert_eq!(limiter.check(&6).remaining, 1);
        assert_eq!(limiter.gcra.len(), 1, "full buckets were dropped");
    }

    #[test]
    fn a_table_is_swept_as_it_grows() {
        let clock = FakeRelativeClock::default();
        let limiter = RateLimiter::with(rate(1000, 1), KEYS_MAX, clock.clone());
        for key in 0..20 * SWEEP_KEYS_MIN {
            limiter.check(&key);
            clock.advance(Duration::from_millis(1));
        }
        assert!(limiter.gcra.len() <= 2 * SWEEP_KEYS_MIN, "{}", limiter.gcra.len());
    }
}
