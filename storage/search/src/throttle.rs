//! Spreads indexing and merging over time while the node takes many writes, so that they do not delay requests.
//!
//! All nodes index at about the same moment, and a step or a merge would occupy a core for up to a second. So their
//! threads sleep most of the time. A low CPU priority would not do: it could not be raised again for a search that waits.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tantivy::tokenizer::Tokenizer;

/// A throttled thread works for this long between two sleeps.
const WORK: Duration = Duration::from_millis(1);
const SLEEP: Duration = Duration::from_millis(7);

thread_local! {
    static WORKING_SINCE: Cell<Instant> = Cell::new(Instant::now());
}

/// Throttling that lasts until somebody wants a revision after `indexed`, or for the time `max` after `since`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Period {
    pub(crate) indexed: u64,
    pub(crate) since: Instant,
    pub(crate) max: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct Throttle {
    /// The highest revision that a search or an erasure has waited for.
    wanted: AtomicU64,
    /// Each thread checks this itself, so the sleeping also ends in the middle of a step.
    period: Mutex<Option<Period>>,
    #[cfg(test)]
    pub(crate) sleeps: AtomicU64,
}

impl Throttle {
    /// Records that somebody waits until the index has reached `revision`.
    pub(crate) fn want(&self, revision: u64) {
        self.wanted.fetch_max(revision, Ordering::Relaxed);
    }

    pub(crate) fn wanted(&self) -> u64 {
        self.wanted.load(Ordering::Relaxed)
    }

    /// Starts a period of throttling, or ends it with `None`.
    pub(crate) fn set(&self, period: Option<Period>) {
        *self.period.lock().unwrap_or_else(PoisonError::into_inner) = period;
    }

    pub(crate) fn applies(&self) -> bool {
        let period = *self.period.lock().unwrap_or_else(PoisonError::into_inner);
        period.is_some_and(|period| self.wanted() <= period.indexed && period.since.elapsed() < period.max)
    }

    /// Sleeps if the calling thread has worked long enough. Call it often, and without a lock that requests need.
    pub(crate) fn pause(&self) {
        if WORKING_SINCE.get().elapsed() < WORK {
            return;
        }
        if self.applies() {
            #[cfg(test)]
            self.sleeps.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(SLEEP);
        }
        WORKING_SINCE.set(Instant::now());
    }
}

/// A tokenizer that pauses before each text. It is the only code of ours that tantivy's indexing thread runs regularly.
#[derive(Clone)]
pub(crate) struct Throttled<T>(pub(crate) T, pub(crate) Arc<Throttle>);

impl<T: Tokenizer> Tokenizer for Throttled<T> {
    type TokenStream<'a> = T::TokenStream<'a>;

    fn token_stream<'a>(&'a mut self, text: &'a str) -> Self::TokenStream<'a> {
        self.1.pause();
        self.0.token_stream(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_sleeps_after_its_work_unless_somebody_waits_or_the_period_is_over() {
        let throttle = Throttle::default();
        let sleeps_after_work = || {
            WORKING_SINCE.set(Instant::now().checked_sub(WORK).unwrap());
            throttle.pause();
            throttle.sleeps.swap(0, Ordering::Relaxed) == 1
        };
        let (since, hour) = (Instant::now(), Duration::from_secs(3600));
        let set = |indexed, max| throttle.set(Some(Period { indexed, since, max }));
        assert!(!sleeps_after_work());
        throttle.want(7);
        set(7, hour);
        assert!(sleeps_after_work(), "the index has what was wanted");
        throttle.want(8);
        assert!(!sleeps_after_work());
        set(8, Duration::ZERO);
        assert!(!sleeps_after_work(), "the index is overdue");
        set(8, hour);
        assert!(sleeps_after_work());
        throttle.set(None);
        assert!(!sleeps_after_work());
    }
}
