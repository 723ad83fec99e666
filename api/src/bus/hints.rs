//! Tells a long poll or a hook when to look at the change feed again.

use std::time::Duration;

use futures::future::select_all;
use quorate_state_machine::Topic;
use quorate_state_machine::changes::Follower;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::app::App;
use crate::push::ask_from;
use crate::replica::Level;

/// This long after a look, any write is a hint. The follower then moves past unwanted changes before the journal forgets them.
const ANY_WRITE_AFTER: Duration = Duration::from_secs(30);

pub(super) struct Hints {
    follower: Follower,
    writes: watch::Receiver<u64>,
    /// Empty until the first wait, so that a poll which finds changes at once costs nothing more.
    topics: Vec<Topic>,
    /// One for each topic.
    receivers: Vec<watch::Receiver<u64>>,
    pub(super) looked: Instant,
}

impl Hints {
    /// It must be made before the first look, so that no change falls between the two.
    pub(super) fn new(app: &App, follower: Follower) -> Self {
        Self {
            follower,
            writes: subscribe(app, Topic::Journal),
            topics: Vec::new(),
            receivers: Vec::new(),
            looked: Instant::now(),
        }
    }

    /// Call it before each further look.
    pub(super) fn reset(&mut self) {
        self.writes.mark_unchanged();
        self.receivers.iter_mut().for_each(watch::Receiver::mark_unchanged);
        self.looked = Instant::now();
    }

    /// Whether anything was written since the last look.
    pub(super) fn has_any_write(&self) -> bool {
        has_changed(&self.writes)
    }

    /// Waits for a hint since the last look. It is safe to cancel.
    pub(super) async fn next(&mut self, app: &App) {
        if self.receivers.iter().any(has_changed) {
            return;
        }
        // If the queue or the room is gone, the next look reports that.
        let topics = ask_from(app, self.follower.clone(), Level::Local, None).await;
        let topics = topics.unwrap_or_else(|_| vec![Topic::Journal]);
        if topics != self.topics {
            self.receivers = topics.iter().map(|topic| subscribe(app, *topic)).collect();
            self.topics = topics;
            // The new receivers have missed it.
            if self.has_any_write() {
                return;
            }
        }
        let wanted = select_all(self.receivers.iter_mut().map(|it| Box::pin(it.changed())));
        let any = async {
            sleep_until(self.looked + ANY_WRITE_AFTER).await;
            self.writes.changed().await
        };
        tokio::select! {
            biased;
            (Ok(()), ..) = wanted => {}
            Ok(()) = any => {}
            // The node has stopped, which ends the caller too.
            else => std::future::pending().await,
        }
    }
}

fn subscribe(app: &App, topic: Topic) -> watch::Receiver<u64> {
    let mut receiver = app.replica.watch(topic);
    receiver.mark_unchanged();
    receiver
}

fn has_changed(receiver: &watch::Receiver<u64>) -> bool {
    receiver.has_changed().unwrap_or(false)
}
