//! Tells a device to stop ringing. The node that made it ring does that, even if it no longer leads.

use std::sync::Arc;
use std::time::Duration;

use quorate_state_machine::chat::calls::RING_MS;
use quorate_state_machine::chat::push::GetNotices;
use quorate_state_machine::chat::push::channels::Channel;
use tokio::time::{Instant, sleep};

use super::Delivery;
use crate::push::{POLL_INTERVAL, query};
use crate::replica::Level;

const RING: Duration = Duration::from_millis(RING_MS);
/// Leaves time for the timer that ends a missed call.
const TIMER_SLACK: Duration = Duration::from_secs(5);

impl Delivery {
    pub(super) async fn stop_ringing_later(mut self) {
        let push = Arc::clone(&self.push);
        let Ok(_watching) = push.ringing.try_acquire() else {
            return;
        };
        if !self.wait_until_stop_is_due().await {
            return;
        }
        (self.stops_ringing, self.give_up_at) = (true, Instant::now() + RING);
        self.notice.quiet_hours = None;
        let Some(mut ticket) = self.enqueue() else {
            return push.count("dropped");
        };
        if let Some(outcome) = self.deliver(&mut ticket).await {
            push.count(outcome);
        }
    }

    /// Waits until the call no longer rings for the user. Returns whether the device must be told.
    async fn wait_until_stop_is_due(&self) -> bool {
        let (push, due) = (&self.push, &[self.notice.due]);
        let mut checked = None;
        while self.read_at.elapsed() < RING + TIMER_SLACK {
            sleep(POLL_INTERVAL).await;
            if push.closing.is_cancelled() {
                return false;
            }
            let revision = Some(push.replica.status().position.revision);
            if revision != checked
                && let Ok(notices) = query(push, GetNotices { due }, Level::Local).await
            {
                match notices.first() {
                    Some(notice) if notice.is_ringing => checked = revision,
                    // A missed call has its own notification, but a phone shows that without running the app.
                    Some(notice) if notice.is_missed => return matches!(self.channel, Channel::Phone(_)),
                    _ => return true,
                }
            }
        }
        true
    }
}
