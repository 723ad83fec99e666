//! How long the newest entries took to apply. The times are by tokio's clock, which keeps the simulation deterministic.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

/// More than can be in flight. Beyond it, the oldest time is forgotten.
const ENTRIES_MAX: usize = 2 * super::window::ENTRIES_MAX as usize;

/// The lock is never held across an await.
#[derive(Clone, Default)]
pub(crate) struct ApplyTimes(Arc<Mutex<VecDeque<(u64, Duration)>>>);

impl ApplyTimes {
    /// Shares the time of one write to the state among its entries. `rules` has the time of the rules for each index.
    pub(crate) fn record(&self, rules: &[(u64, Duration)], total: Duration) {
        let sum: Duration = rules.iter().map(|(_, took)| *took).sum();
        let mut times = self.times();
        for (index, took) in rules.iter().filter(|(_, took)| !took.is_zero()) {
            times.push_front((*index, total.mul_f64(took.div_duration_f64(sum))));
        }
        times.truncate(ENTRIES_MAX);
    }

    pub(super) fn of(&self, index: u64) -> Duration {
        let times = self.times();
        times.iter().find(|it| it.0 == index).map_or(Duration::ZERO, |it| it.1)
    }

    /// Returns the index of the newest entry that has a time.
    pub(super) fn newest(&self) -> u64 {
        self.times().front().map_or(0, |it| it.0)
    }

    pub(super) fn sum_after(&self, index: u64) -> Duration {
        self.times().iter().filter(|it| it.0 > index).map(|it| it.1).sum()
    }

    fn times(&self) -> MutexGuard<'_, VecDeque<(u64, Duration)>> {
        self.0.lock().expect("nothing panics while it holds the lock")
    }
}
