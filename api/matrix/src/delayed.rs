//! The timers of delayed events (docs/adr/0067-delayed-events.md).
//!
//! Every node runs the same [`timers`], from the stored queue and from the [`restarts`] that the nodes tell each other.
//! So a new leader already knows how long each client has been silent. Only the leader does the [`sending`].

pub(crate) mod memory;
pub(crate) mod restarts;
mod sending;
mod timers;

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use quorate_service::Service;
use quorate_service::push::{PushError, query_at_least};
use quorate_service::replica::{Level, RaftState};
use quorate_state_machine::matrix::{DelayTimer, ListDelayTimers};
use quorate_state_machine::{Topic, UserId};
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use crate::app::App;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The number of users whose events are being sent at once. The others wait for the next turn.
const SENDERS_MAX: usize = 256;

/// Runs until the node shuts down.
pub(crate) async fn run(app: Weak<App>) {
    let Some(mut queue) = app.upgrade().map(|app| Queue::watch(&app.service)) else {
        return;
    };
    // A user has one task at a time, so that their events keep their order and a slow check delays nobody else.
    let mut senders: BTreeMap<UserId, AbortOnDropHandle<()>> = BTreeMap::new();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Some(app) = app.upgrade().filter(|app| !app.service.closing.is_cancelled()) else {
            return;
        };
        let Ok(changed) = queue.read_if_changed(&app.service).await else {
            continue;
        };
        let (status, now) = (app.service.replica.status(), Instant::now());
        let mut timers = app.delays.timers();
        timers.advance(now, status.leader.map(|_| status.term));
        if let Some(entries) = changed {
            timers.follow(now, entries);
        }
        senders.retain(|_, task| !task.is_finished());
        if status.state != RaftState::Leader {
            continue;
        }
        for (user, entries) in timers.due(now) {
            if senders.len() < SENDERS_MAX {
                senders.entry(user).or_insert_with(|| {
                    AbortOnDropHandle::new(tokio::spawn(sending::send_all(Arc::clone(&app), entries)))
                });
            }
        }
    }
}

/// Reads the stored queue only after it has changed, or when its next timer begins.
struct Queue {
    hints: watch::Receiver<u64>,
    read_at_ms: u64,
}

impl Queue {
    fn watch(service: &Service) -> Self {
        let hints = service.replica.watch(Topic::delayed_events());
        Self { hints, read_at_ms: 0 }
    }

    async fn read_if_changed(&mut self, service: &Service) -> Result<Option<Vec<DelayTimer>>, PushError> {
        let (wall_ms, mut all, mut after) = (service.replica.now_ms(), Vec::new(), None);
        if wall_ms < self.read_at_ms && !self.hints.has_changed().unwrap_or(true) {
            return Ok(None);
        }
        self.hints.mark_unchanged();
        // A read that fails is repeated in the next turn.
        self.read_at_ms = 0;
        loop {
            let question = ListDelayTimers { wall_ms, after };
            let read = query_at_least(&service.replica, question, Level::Present, None).await?;
            all.extend(read.page);
            after = read.next;
            if after.is_none() {
                self.read_at_ms = read.later_ms.unwrap_or(u64::MAX);
                return Ok(Some(all));
            }
            tokio::task::yield_now().await;
        }
    }
}
