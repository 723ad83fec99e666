//! Counters for showing the progress of a run.

use std::sync::atomic::{AtomicU64, Ordering};

/// Progress counters. They include the warm-up, so they are not a measurement.
#[derive(Debug, Default)]
pub struct Live {
    units: AtomicU64,
    failed: AtomicU64,
}

impl Live {
    pub(crate) fn done(&self, units: u64) {
        self.units.fetch_add(units, Ordering::Relaxed);
    }

    pub(crate) fn failed(&self) {
        self.failed.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of units (such as messages) completed so far.
    pub fn units(&self) -> u64 {
        self.units.load(Ordering::Relaxed)
    }

    pub fn errors(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }
}
