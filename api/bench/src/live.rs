//! Counters of a whole run, including its warm-up.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};

use crate::tally::ErrorCounts;
use crate::target::Fault;

/// Progress counters. They include the warm-up, so they are not a measurement.
#[derive(Debug, Default)]
pub struct Live {
    units: AtomicU64,
    /// Locked only briefly, never across an await.
    failed: Mutex<ErrorCounts>,
}

impl Live {
    pub(crate) fn done(&self, units: u64) {
        self.units.fetch_add(units, Ordering::Relaxed);
    }

    pub(crate) fn failed(&self, fault: &Fault) {
        self.counts().add(fault);
    }

    /// Returns the number of units (such as messages) completed so far.
    pub fn units(&self) -> u64 {
        self.units.load(Ordering::Relaxed)
    }

    pub fn errors(&self) -> u64 {
        self.counts().by_code().values().sum()
    }

    /// Returns the number of failed operations by error code.
    #[doc(hidden)]
    pub fn errors_by_code(&self) -> BTreeMap<String, u64> {
        self.counts().by_code().clone()
    }

    fn counts(&self) -> MutexGuard<'_, ErrorCounts> {
        self.failed.lock().expect("no holder of this lock panics")
    }
}
