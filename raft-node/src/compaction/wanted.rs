//! Requests for a snapshot outside the regular schedule.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

/// Flags that ask the compaction task for an immediate snapshot.
#[derive(Debug, Default)]
pub struct Compaction {
    pub(super) asked: AtomicBool,
    pub(super) room_needed: AtomicBool,
    pub(super) wake: Notify,
}

impl Compaction {
    /// Requests a snapshot on behalf of an operator.
    pub fn ask(&self) {
        self.asked.store(true, Ordering::Relaxed);
        self.wake.notify_one();
    }

    /// Requests a snapshot and the reclaiming of space, because the disk is nearly full.
    pub fn make_room(&self) {
        self.room_needed.store(true, Ordering::Relaxed);
        self.wake.notify_one();
    }
}
