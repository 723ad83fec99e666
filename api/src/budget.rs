//! How many bytes a node holds for its callers, counted over all of them and for each.
//!
//! Small requests count only against the whole, so that they need no look-up of their caller. Large ones together get three
//! quarters of it, and those of one caller a quarter. A request that is the only one of its kind is exempt from these two
//! bounds, so that every legal request can succeed.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use prometheus::IntCounter;

use crate::config::Limits;
use crate::metrics::Metrics;
use crate::problem::{Kind, Problem};
use crate::rate_key::RateKey;

/// A longer body or answer is large. It is counted for its caller, and its work leaves the runtime's worker threads.
pub(crate) const LARGE_BYTES: usize = 32 << 10;

/// The bytes that a node holds of one kind: bodies of requests, or answers.
#[derive(Clone)]
pub(crate) struct Budget(Arc<Inner>);

struct Inner {
    /// Held for a few additions, never across an await.
    used: Mutex<Used>,
    bytes_max: usize,
    refused: IntCounter,
    what: &'static str,
}

#[derive(Default)]
struct Used {
    all: usize,
    large: usize,
    /// No more entries than large requests at work.
    by_caller: HashMap<RateKey, usize>,
}

/// Some bytes of a [`Budget`], given back when it is dropped. The default is that of a small request.
#[derive(Default)]
pub(crate) struct Share {
    budget: Option<Budget>,
    bytes: usize,
    is_large: bool,
    caller: Option<RateKey>,
}

impl Budget {
    pub(crate) fn of_bodies(limits: &Limits, metrics: &Metrics) -> Self {
        Self::new(limits.bodies_bytes_max, "requests' bodies", "body_bytes", metrics)
    }

    pub(crate) fn of_answers(limits: &Limits, metrics: &Metrics) -> Self {
        Self::new(limits.answers_bytes_max, "answers", "answer_bytes", metrics)
    }

    fn new(bytes_max: usize, what: &'static str, label: &str, metrics: &Metrics) -> Self {
        Self(Arc::new(Inner {
            used: Mutex::default(),
            bytes_max,
            refused: metrics.refused.with_label_values(&[label]),
            what,
        }))
    }

    /// Lets the share grow to `bytes` in all. 429 if there is no room.
    pub(crate) fn grow(&self, share: &mut Share, bytes: usize) -> Result<(), Problem> {
        let more = bytes.saturating_sub(share.bytes);
        if more == 0 {
            return Ok(());
        }
        let (mut used, quarter) = (self.used(), self.0.bytes_max / 4);
        let own = share.caller.as_ref().and_then(|caller| used.by_caller.get(caller));
        let exceeds = |held: usize, bound: usize| held > share.bytes && held.saturating_add(more) > bound;
        if own.is_some_and(|own| exceeds(*own, quarter)) {
            return Err(self.refuse(" for this caller"));
        }
        if more > self.0.bytes_max - used.all || share.is_large && exceeds(used.large, 3 * quarter) {
            return Err(self.refuse(""));
        }
        used.all += more;
        if share.is_large {
            used.large += more;
        }
        if let Some(caller) = &share.caller {
            *used.by_caller.entry(caller.clone()).or_default() += more;
        }
        share.budget.get_or_insert_with(|| self.clone());
        share.bytes = bytes;
        Ok(())
    }

    /// The same for bytes of which a large request makes so many copies. The copies count only up to a caller's quarter, so
    /// that a request which fits the budget is never refused for them alone.
    pub(crate) fn grow_with_copies(&self, share: &mut Share, bytes: usize, copies: usize) -> Result<(), Problem> {
        let copies = if share.is_large { copies } else { 0 };
        let with_copies = bytes.saturating_mul(1 + copies).min(self.0.bytes_max / 4);
        self.grow(share, bytes.max(with_copies))
    }

    fn refuse(&self, whose: &str) -> Problem {
        self.0.refused.inc();
        let detail = format!("this node holds too many bytes of {}{whose} already", self.0.what);
        Problem::new(Kind::Overloaded, detail)
    }

    fn used(&self) -> MutexGuard<'_, Used> {
        self.0.used.lock().expect("nothing panics while it holds the lock")
    }
}

impl Share {
    /// An empty share of a large request. None is root, which has no bound of its own.
    pub(crate) fn large(caller: Option<RateKey>) -> Self {
        Self {
            budget: None,
            bytes: 0,
            is_large: true,
            caller,
        }
    }

    pub(crate) fn is_large(&self) -> bool {
        self.is_large
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let Some(budget) = &self.budget else { return };
        let mut used = budget.used();
        used.all -= self.bytes;
        if self.is_large {
            used.large -= self.bytes;
        }
        if let Some((caller, own)) = self
            .caller
            .as_ref()
            .and_then(|caller| used.by_caller.remove_entry(caller))
            && own > self.bytes
        {
            used.by_caller.insert(caller, own - self.bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use prometheus::Registry;
    use quorate_state_machine::UserId;

    use super::*;

    #[test]
    fn a_caller_gets_a_quarter_and_small_requests_keep_one() {
        let budget = Budget::new(400, "bytes", "bytes", &Metrics::new(Registry::new()));
        let take = |mut share: Share, bytes| budget.grow(&mut share, bytes).map(|()| share);
        let of = |user| Share::large(Some(RateKey::User(UserId(user))));
        let held = [(of(1), 60), (of(1), 40), (of(2), 150)].map(|(share, bytes)| take(share, bytes).unwrap());
        assert!(take(of(1), 1).is_err() && take(of(2), 1).is_err());
        assert!(take(Share::large(None), 50).is_ok() && take(Share::large(None), 51).is_err());
        assert!(take(Share::default(), 150).is_ok() && take(Share::default(), 151).is_err());
        drop(held);
        assert!(take(of(1), 400).is_ok() && take(of(1), 401).is_err());
        assert!(budget.used().by_caller.is_empty());
    }
}
