//! Wakes a long poll or a hook when it should check the change feed again.

use std::time::Duration;

use futures::future::select_all;
use quorate_service::Service;
use quorate_service::push::query_at_least;
use quorate_service::replica::Level;
use quorate_state_machine::Topic;
use quorate_state_machine::feeds::changes::GetFollowerTopics;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// If the last check of the change feed is this long ago, any write wakes the long poll or webhook, even an irrelevant
/// one. The reader can then advance its position past irrelevant changes. Otherwise its position would expire when the
/// store discards those changes.
const ANY_WRITE_AFTER: Duration = Duration::from_secs(30);

pub(super) struct Hints {
    follower: GetFollowerTopics,
    writes: watch::Receiver<u64>,
    /// The topics whose changes wake the long poll or hook. They are looked up only when it first has to wait, so that
    /// a poll that finds changes immediately costs nothing extra.
    topics: Vec<Topic>,
    /// One receiver per topic.
    receivers: Vec<watch::Receiver<u64>>,
    pub(super) checked_at: Instant,
}

impl Hints {
    /// Subscribes to writes. Call it before the first check, so that no change is missed in between.
    pub(super) fn new(service: &Service, follower: GetFollowerTopics) -> Self {
        Self {
            follower,
            writes: subscribe(service, Topic::Journal),
            topics: Vec::new(),
            receivers: Vec::new(),
            checked_at: Instant::now(),
        }
    }

    /// Discards pending wake-ups. Call it before each check of the change feed except the first.
    pub(super) fn reset(&mut self) {
        self.writes.mark_unchanged();
        self.receivers.iter_mut().for_each(watch::Receiver::mark_unchanged);
        self.checked_at = Instant::now();
    }

    /// Returns whether anything was written since the last check.
    pub(super) fn has_any_write(&self) -> bool {
        has_changed(&self.writes)
    }

    /// Waits until a write since the last check may have added a relevant change. Cancel safe.
    pub(super) async fn next(&mut self, service: &Service) {
        if self.receivers.iter().any(has_changed) {
            return;
        }
        // This query fails if the queue or the room was deleted. Then wake on every write, and let the next check of
        // the change feed report the deletion.
        let topics = query_at_least(&service.replica, self.follower.clone(), Level::Local, None).await;
        let topics = topics.unwrap_or_else(|_| vec![Topic::Journal]);
        if topics != self.topics {
            self.receivers = topics.iter().map(|topic| subscribe(service, *topic)).collect();
            self.topics = topics;
            // The new receivers missed any writes since the last check, so return at once if there were some.
            if self.has_any_write() {
                return;
            }
        }
        let wanted = select_all(self.receivers.iter_mut().map(|it| Box::pin(it.changed())));
        let any = async {
            sleep_until(self.checked_at + ANY_WRITE_AFTER).await;
            self.writes.changed().await
        };
        tokio::select! {
            biased;
            (Ok(()), ..) = wanted => {}
            Ok(()) = any => {}
            // The channels are closed because the node has stopped. Wait forever, because the shutdown also stops the
            // calling task.
            else => std::future::pending().await,
        }
    }
}

fn subscribe(service: &Service, topic: Topic) -> watch::Receiver<u64> {
    let mut receiver = service.replica.watch(topic);
    receiver.mark_unchanged();
    receiver
}

fn has_changed(receiver: &watch::Receiver<u64>) -> bool {
    receiver.has_changed().unwrap_or(false)
}
