//! Delivers one notification to one device. It is retried only if it was certainly not accepted.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, HeaderValue, header};
use jiff::Timestamp;
use quorate_client::wire;
use quorate_state_machine::chat::push::{ForgetDevice, GetNotices, Notification, Reason, Target};
use reqwest::Url;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

use super::queues::Ticket;
use super::{LOG_TARGET, Push, PushError, feeds, propose, query, quiet, web_push};
use crate::metrics::GaugeGuard;
use crate::outgoing::SendError;
use crate::replica::Level;

/// The time limit for starting an attempt to deliver a notification. It counts from when this node claimed the
/// notification, that is, reserved it so that no other node sends it.
const GIVE_UP_AFTER: Duration = Duration::from_secs(300);
/// The delay before the second attempt. It doubles with each further attempt.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
/// The age after which a notification is read from the state again before it is sent. In the meantime the user may have
/// read the message, the message may have been redacted, or the device may have signed out.
const FRESH_FOR: Duration = Duration::from_millis(500);
/// If a push notification has been queued for this long, the sender asks all nodes again whether the user has already
/// received the message through an open event feed. The sender also asks before each retry.
const LATE_AFTER: Duration = Duration::from_secs(10);

/// Starts a delivery to each of the user's devices. This node must already have claimed the notification, so that no
/// other node sends it.
pub(super) fn begin(push: &Arc<Push>, mut notice: Notification, read_at: Instant) -> Vec<JoinHandle<()>> {
    let mut begun = Vec::new();
    for target in std::mem::take(&mut notice.targets) {
        let origin = origin_of(&target);
        let Some(ticket) = push.lanes.enqueue(notice.due.mark.user, &origin, &target.url) else {
            push.count("dropped");
            continue;
        };
        let delivery = Delivery {
            push: Arc::clone(push),
            notice: notice.clone(),
            target,
            origin,
            read_at,
        };
        begun.push(push.tasks.spawn(delivery.run(ticket)));
    }
    begun
}

pub(super) fn origin_of(target: &Target) -> String {
    Url::parse(&target.url).map_or(String::new(), |url| url.origin().ascii_serialization())
}

struct Delivery {
    push: Arc<Push>,
    notice: Notification,
    target: Target,
    origin: String,
    read_at: Instant,
}

enum Attempt {
    /// The delivery is finished, with this outcome label for the metric.
    Finished(&'static str),
    /// The notification was not accepted. The server may have requested a delay before the retry.
    Retry(Option<Duration>),
}

impl Delivery {
    async fn run(mut self, mut ticket: Ticket) {
        let _pending = GaugeGuard::new(&self.push.pending);
        let (end, mut pause) = (self.read_at + GIVE_UP_AFTER, INITIAL_BACKOFF);
        let outcome = loop {
            let acquire = async {
                ticket.wait_for_previous().await;
                let is_late = pause > INITIAL_BACKOFF || self.read_at.elapsed() >= LATE_AFTER;
                match is_late && self.is_delivered_by_feed().await {
                    true => None,
                    false => Some(ticket.acquire_permits().await),
                }
            };
            let acquire = timeout_at(end, acquire).await;
            let attempt = match acquire {
                Ok(None) => break "silent",
                // Box the attempt, so that the futures of the many waiting deliveries stay small.
                Ok(Some(_places)) if Instant::now() < end => Box::pin(self.attempt()).await,
                _ => break "expired",
            };
            match attempt {
                Ok(Attempt::Finished(outcome)) => break outcome,
                Ok(Attempt::Retry(asked)) => pause = pause.max(asked.unwrap_or_default()),
                Err(error) => tracing::debug!(target: LOG_TARGET, %error, "a notification is delayed by an error"),
            }
            if pause >= end.saturating_duration_since(Instant::now()) {
                break "expired";
            }
            sleep(pause).await;
            pause *= 2;
        };
        self.push.count(outcome);
    }

    async fn attempt(&mut self) -> Result<Attempt, PushError> {
        if !self.is_still_due().await? {
            return Ok(Attempt::Finished("silent"));
        }
        let (push, origin, user) = (&self.push, &self.origin, self.notice.due.mark.user);
        let json = payload(&self.notice);
        let (headers, body) = match &self.target.keys {
            Some(keys) => web_push::vapid(push).await?.request(origin, keys, json)?,
            None => {
                let media_type = (header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
                (HeaderMap::from_iter([media_type]), json)
            }
        };
        let answer = match push.outgoing.post(&self.target.url, headers, body).await {
            Ok((answer, _)) => answer,
            Err(error) => {
                tracing::debug!(target: LOG_TARGET, %user, origin, %error, "failed to send a notification");
                return Ok(match error {
                    SendError::Forbidden => Attempt::Finished("forbidden"),
                    SendError::NotSent(_) => Attempt::Retry(None),
                    SendError::Unknown(_) => Attempt::Finished("unknown"),
                });
            }
        };
        let status = answer.status.as_u16();
        tracing::debug!(target: LOG_TARGET, %user, origin, status, "the push endpoint responded");
        Ok(match status {
            200..=299 => {
                push.lanes.record_accepted(origin, Instant::now().into_std());
                Attempt::Finished("sent")
            }
            404 | 410 => {
                let target = self.target.clone();
                if let Err(error) = propose(&push.replica, ForgetDevice { user, target }.into()).await {
                    tracing::debug!(target: LOG_TARGET, %error, "failed to remove an expired device; its next notification retries");
                }
                Attempt::Finished("gone")
            }
            408 | 429 | 503 => Attempt::Retry(answer.retry_after),
            // The server, or one behind it, may have failed after forwarding the notification.
            500.. => Attempt::Finished("unknown"),
            _ => Attempt::Finished("refused"),
        })
    }

    async fn is_delivered_by_feed(&self) -> bool {
        let _permit = self.push.lanes.feed_rechecks.acquire().await;
        feeds::undelivered(&self.push, &[self.notice.due]).await.is_empty()
    }

    async fn is_still_due(&mut self) -> Result<bool, PushError> {
        let due = &[self.notice.due];
        if self.read_at.elapsed() >= FRESH_FOR {
            // Use a linearizable read, because this node may have been cut off from the cluster since it claimed the
            // notification.
            let now = query(&self.push, GetNotices { due }, Level::Linearizable).await?.pop();
            let Some(notice) = now.filter(|notice| notice.targets.contains(&self.target)) else {
                return Ok(false);
            };
            let targets = Vec::new();
            self.notice = Notification { targets, ..notice };
        }
        let hours = self.notice.quiet_hours.as_ref();
        Ok(!hours.is_some_and(|hours| quiet::is_quiet(hours, Timestamp::now())))
    }
}

fn payload(notice: &Notification) -> Vec<u8> {
    let (mark, notice) = (notice.due.mark, notice.clone());
    let notification = wire::Notification {
        id: format!("{}-{}-{}", mark.rev, mark.seq, mark.user),
        user: notice.user,
        room: notice.room,
        title: notice.title,
        seq: mark.seq.0,
        thread: notice.thread.map(|thread| thread.0),
        sender: notice.sender,
        text: notice.text,
        reason: match notice.reason {
            Reason::Mention => wire::NotificationReason::Mention,
            Reason::Direct => wire::NotificationReason::Direct,
            Reason::Message => wire::NotificationReason::Message,
        },
    };
    serde_json::to_vec(&notification).expect("a notification has only strings and numbers")
}
