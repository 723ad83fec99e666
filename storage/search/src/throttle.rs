//! Spreads indexing and merging over time while the node takes many writes, so that they do not delay requests.
//!
//! All nodes index at about the same moment, and a step or a merge would occupy a core for up to a second. So their
//! threads sleep most of the time. A low CPU priority would not do: it could not be raised again for a search that waits.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tantivy::tokenizer::Tokenizer;

/// A throttled thread works for this long between two sleeps.
const WORK: Duration = Duration::from_millis(1);
const SLEEP: Duration = Duration::from_millis(7);

thread_local! {
    static WORKING_SINCE: Cell<Instant> = Cell::new(Instant::now());
}

#[derive(Debug, Default)]
pub(crate) struct Throttle {
    /// The highest revision that a search or an erasure has waited for.
    wanted: AtomicU64,
    /// Threads sleep only while `wanted` is below this. So a search ends the sleeping without the indexing thread's help.
    applies_below: AtomicU64,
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

    /// Throttles the work until somebody wants a revision after `indexed`. `None` ends the throttling.
    pub(crate) fn set(&self, indexed: Option<u64>) {
        let below = indexed.map_or(0, |revision| revision + 1);
        self.applies_below.store(below, Ordering::Relaxed);
    }

    fn applies(&self) -> bool {
        self.wanted() < self.applies_below.load(Ordering::Relaxed)
    }

    /// Sleeps if the calling thread has worked long enough. Call it often, and without a lock that requests need.
    pub(crate) fn pause(&self) {
        if self.applies() && WORKING_SINCE.get().elapsed() >= WORK {
            #[cfg(test)]
            self.sleeps.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(SLEEP);
            WORKING_SINCE.set(Instant::now());
        }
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
    fn a_thread_sleeps_after_its_work_unless_somebody_waits() {
        let throttle = Throttle::default();
        let sleeps_after_work = || {
            WORKING_SINCE.set(Instant::now().checked_sub(WORK).unwrap());
            throttle.pause();
            throttle.sleeps.swap(0, Ordering::Relaxed) == 1
        };
        assert!(!sleeps_after_work());
        throttle.want(7);
        throttle.set(Some(7));
        assert!(sleeps_after_work(), "the index has what was wanted");
        throttle.want(8);
        assert!(!sleeps_after_work());
        throttle.set(Some(8));
        assert!(sleeps_after_work());
        throttle.set(None);
        assert!(!sleeps_after_work());
    }
}
