//! Spreads indexing and merging over time while the node takes many writes, so that they do not delay requests.
//!
//! All nodes index at about the same moment, and a step or a merge would occupy a core for up to a second. So their
//! threads sleep most of the time. A low CPU priority would not do: it could not be raised again for a search that waits.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A throttled thread works for this long between two sleeps.
const WORK: Duration = Duration::from_millis(1);
const SLEEP_MAX: Duration = Duration::from_millis(7);
/// So many comparisons of a sort take much less than [`WORK`], and much more than reading the clock.
const TICKS_PER_PAUSE: usize = 2048;
/// An index that is this many times further behind than its options allow is no longer throttled, because it must not
/// fall behind the journal.
pub(crate) const OVERDUE_FACTOR: u32 = 3;

thread_local! {
    static WORKING_SINCE: Cell<Instant> = Cell::new(Instant::now());
}

/// Throttling that lasts until somebody wants a revision after `indexed`, or for the time `max` after `since`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Period {
    pub(crate) indexed: u64,
    pub(crate) since: Instant,
    pub(crate) max: Duration,
    pub(crate) sleep: Duration,
    /// Whether a step is running that would end long before the next one is due.
    pub(crate) is_small_step: bool,
}

impl Period {
    /// A small step sleeps twice as long until the next step is almost due. So it takes a small share of a core for
    /// most of the time, and no larger one in which requests would pile up.
    fn sleep_after(&self, elapsed: Duration) -> Duration {
        match self.is_small_step && elapsed < self.max / 5 * 3 {
            true => self.sleep * 2,
            false => self.sleep,
        }
    }
}

/// Returns the length of a sleep. It shrinks as the backlog grows beyond `allowed`, so the index settles at the pace of
/// the writes and does not alternate between lagging and bursts.
pub(crate) fn sleep_for(backlog: u64, allowed: u64) -> Duration {
    let (lag, overdue) = (backlog as f64 / allowed.max(1) as f64, f64::from(OVERDUE_FACTOR));
    SLEEP_MAX.mul_f64(((overdue - lag) / (overdue - 1.0)).clamp(0.0, 1.0))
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
        self.current().is_some()
    }

    fn current(&self) -> Option<Period> {
        let period = *self.period.lock().unwrap_or_else(PoisonError::into_inner);
        period.filter(|period| self.wanted() <= period.indexed && period.since.elapsed() < period.max)
    }

    /// Sleeps if the calling thread has worked long enough. Call it often, and without a lock that requests need.
    pub(crate) fn pause(&self) {
        if WORKING_SINCE.get().elapsed() < WORK {
            return;
        }
        if let Some(period) = self.current() {
            #[cfg(test)]
            self.sleeps.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(period.sleep_after(period.since.elapsed()));
        }
        WORKING_SINCE.set(Instant::now());
    }

    /// Returns a form of [`Self::pause`] that is cheap enough for an inner loop.
    pub(crate) fn ticker(&self) -> impl FnMut() {
        let mut ticks = 0_usize;
        move || {
            ticks += 1;
            if ticks.is_multiple_of(TICKS_PER_PAUSE) {
                self.pause();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::vocabulary::Vocabulary;

    fn period(max_seconds: u64, is_small_step: bool) -> Period {
        Period {
            indexed: 0,
            since: Instant::now(),
            max: Duration::from_secs(max_seconds),
            sleep: WORK,
            is_small_step,
        }
    }

    #[test]
    fn a_small_step_sleeps_longer_until_the_next_is_almost_due() {
        let sleeps = |period: Period| [10, 17, 18].map(|seconds| period.sleep_after(Duration::from_secs(seconds)));
        assert_eq!(sleeps(period(30, true)), [WORK * 2, WORK * 2, WORK]);
        assert_eq!(sleeps(period(30, false)), [WORK; 3]);
    }

    #[test]
    fn sorting_the_words_of_a_segment_pauses() {
        let (throttle, mut vocabulary) = (Throttle::default(), Vocabulary::default());
        for word in 0..TICKS_PER_PAUSE / 2 {
            vocabulary.number(word.to_string().as_bytes());
        }
        throttle.set(Some(period(3600, false)));
        WORKING_SINCE.set(Instant::now().checked_sub(WORK).unwrap());
        assert!(vocabulary.into_sorted(&throttle).is_sorted());
        assert!(throttle.sleeps.load(Ordering::Relaxed) > 0);
    }

    #[test]
    fn sleeps_shrink_as_the_backlog_grows() {
        let sleeps = [0, 100, 200, 300, 900].map(|backlog| sleep_for(backlog, 100).as_micros());
        assert_eq!(sleeps, [7000, 7000, 3500, 0, 0]);
    }

    #[test]
    fn a_thread_sleeps_after_its_work_unless_somebody_waits_or_the_period_is_over() {
        let throttle = Throttle::default();
        let sleeps_after_work = || {
            WORKING_SINCE.set(Instant::now().checked_sub(WORK).unwrap());
            throttle.pause();
            throttle.sleeps.swap(0, Ordering::Relaxed) == 1
        };
        let (since, hour) = (Instant::now(), Duration::from_secs(3600));
        let set = |indexed, max| {
            throttle.set(Some(Period {
                indexed,
                since,
                max,
                sleep: WORK,
                is_small_step: false,
            }))
        };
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
