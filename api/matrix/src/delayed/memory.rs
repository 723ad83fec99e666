//! What a node keeps in memory about delayed events.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use quorate_state_machine::UserId;
use tokio::sync::watch;

use super::timers::Timers;

/// The nodes that have heard of a restart.
#[derive(Default)]
pub(super) struct Answers {
    pub(super) nodes: BTreeSet<u64>,
    pub(super) has_leader: bool,
}

/// The restarts that wait for answers. Each belongs to a request, so the limit on waiting requests bounds them.
pub(super) type Waiting = HashMap<u64, watch::Sender<Answers>>;

/// Each lock is held only to read or change its map.
#[derive(Default)]
pub(crate) struct Delays {
    timers: Mutex<Timers>,
    waiting: Mutex<Waiting>,
}

impl Delays {
    pub(super) fn timers(&self) -> MutexGuard<'_, Timers> {
        self.timers.lock().expect("nothing panics while it holds the lock")
    }

    pub(super) fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().expect("nothing panics while it holds the lock")
    }

    /// Returns the time since this node last heard of a restart of the event.
    pub(crate) fn since_restart(&self, user: UserId, id: u64) -> Option<Duration> {
        Some(self.timers().restarted_at((user, id))?.elapsed())
    }
}
