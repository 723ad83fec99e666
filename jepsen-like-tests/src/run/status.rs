//! Holds the live status of a run. The run updates it, and the progress display reads it.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

#[derive(Debug, Default)]
pub struct SharedStatus {
    /// Locked only for one read or update, never across an await.
    shown: Mutex<Status>,
}

#[derive(Debug, Clone, Default)]
pub struct Status {
    /// The current phase, for example "clients at work" or "draining".
    pub phase: String,
    /// The time at which the clients will stop, or `None` if they are not running.
    pub until: Option<Instant>,
    pub faults: u64,
    /// A description of each active fault, by fault id.
    pub active_faults: BTreeMap<u64, String>,
}

impl Status {
    /// Returns the time until the clients stop, or `None` if they are not running.
    pub fn left(&self) -> Option<Duration> {
        Some(self.until?.saturating_duration_since(Instant::now()))
    }
}

impl SharedStatus {
    pub fn snapshot(&self) -> Status {
        self.shown.lock().expect("no holder of this lock panics").clone()
    }

    fn note(&self, note: impl FnOnce(&mut Status)) {
        note(&mut self.shown.lock().expect("no holder of this lock panics"));
    }

    /// Sets the current phase.
    pub fn phase(&self, phase: &str) {
        self.note(|shown| phase.clone_into(&mut shown.phase));
    }

    pub fn until(&self, until: Option<Instant>) {
        self.note(|shown| shown.until = until);
    }

    pub fn fault_started(&self, id: u64, what: String) {
        self.note(|shown| {
            shown.faults += 1;
            shown.active_faults.insert(id, what);
        });
    }

    pub fn fault_healed(&self, id: u64) {
        self.note(|shown| _ = shown.active_faults.remove(&id));
    }
}
