//! Delivers one notification to one device. It is retried if it was certainly not accepted. For a device that wants its
//! notifications at least once, it is also retried if the outcome is unknown.

use std::sync::Arc;
use std::time::Duration;

use http::{HeaderMap, HeaderValue, header};
use jiff::Timestamp;
use quorate_client::wire;
use quorate_state_machine::chat::push::{
    ForgetDevice, GetNotices, Notification, OUTBOX_TTL_MS, OutboxEntry, Reason, Target,
};
use reqwest::Url;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

use super::answer::{self, Verdict};
use super::outbox::Lease;
use super::queues::Ticket;
use super::{LOG_TARGET, Push, PushError, feeds, propose, query, quiet, web_push};
use crate::metrics::GaugeGuard;
use crate::outgoing::SendError;
use crate::replica::Level;

/// The time limit for starting an attempt to deliver a notification that is not in the outbox. It counts from when this
/// node claimed the notification, that is, reserved it so that no other node sends it.
pub(super) const GIVE_UP_AFTER: Duration = Duration::from_secs(300);
/// The delay before the second attempt. It doubles with each further attempt, up to `BACKOFF_MAX`.
pub(super) const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
pub(super) const BACKOFF_MAX: Duration = Duration::from_secs(128);
/// After this many attempts with an unknown outcome, a notification lets its device's later ones pass. Otherwise
/// one notification on which the endpoint always fails would hold up all later ones until they expire.
const UNKNOWN_IN_ORDER_MAX: u32 = 3;
/// The age after which a notification is read from the state again before it is sent. In the meantime the user may have
/// read the message, the message may have been redacted, or the device may have signed out.
pub(super) const FRESH_FOR: Duration = Duration::from_millis(500);
/// If a push notification has been queued for this long, the sender asks all nodes again whether the user has already
/// received the message through an open event feed. The sender also asks before each retry.
const LATE_AFTER: Duration = Duration::from_secs(10);

pub(super) struct Delivery {
    push: Arc<Push>,
    /// The notification, without its targets.
    notice: Notification,
    target: Target,
    pub(super) origin: String,
    read_at: Instant,
    give_up_at: Instant,
    /// Whether an attempt may have been made before.
    is_retry: bool,
    /// The lease on the entry in the outbox, if the device wants its notifications at least once.
    lease: Option<Lease>,
}

enum Attempt {
    /// The delivery is finished, with this outcome label for the metric.
    Finished(&'static str),
    /// The notification was not accepted. The server may have requested a delay before the retry.
    Retry(Option<Duration>),
    /// The notification may have arrived.
    Unknown(Option<Duration>),
    /// The notification is no longer due for this endpoint.
    Stale,
}

impl Delivery {
    /// Prepares a delivery to each of the user's devices.
    pub(super) fn to_all_devices(push: &Arc<Push>, notice: &Notification, read_at: Instant) -> Vec<Self> {
        let prepare = |target: &Target| {
            let mut delivery = Self::new(push, notice, target, read_at);
            if let Some((device, _)) = notice.at_least_once.iter().find(|(_, wanted)| wanted == target) {
                delivery.lease = Some(push.leases.take(OutboxEntry::new(notice.due, device.clone()))?);
                delivery.give_up_at = read_at + Duration::from_millis(OUTBOX_TTL_MS);
            }
            Some(delivery)
        };
        notice.targets.iter().filter_map(prepare).collect()
    }

    pub(super) fn new(push: &Arc<Push>, notice: &Notification, target: &Target, read_at: Instant) -> Self {
        Self {
            push: Arc::clone(push),
            notice: without_targets(notice.clone()),
            target: target.clone(),
            origin: Url::parse(&target.url).map_or(String::new(), |url| url.origin().ascii_serialization()),
            read_at,
            give_up_at: read_at + GIVE_UP_AFTER,
            is_retry: false,
            lease: None,
        }
    }

    /// Makes this the delivery of an entry that was found in the outbox, and that expires after `left`.
    pub(super) fn resumed(mut self, lease: Lease, left: Duration) -> Self {
        (self.lease, self.give_up_at, self.is_retry) = (Some(lease), self.read_at + left, true);
        self
    }

    pub(super) fn outbox_entry(&self) -> Option<OutboxEntry> {
        self.lease.as_ref().map(|lease| lease.entry.clone())
    }

    /// Starts the delivery, unless the queues are full. The notification must already be claimed.
    pub(super) fn begin(self) -> Option<JoinHandle<()>> {
        let push = Arc::clone(&self.push);
        let ticket = self.enqueue();
        if ticket.is_none() && !self.is_retry {
            push.count(if self.lease.is_some() { "deferred" } else { "dropped" });
        }
        Some(push.tasks.spawn(self.run(ticket?)))
    }

    fn enqueue(&self) -> Option<Ticket> {
        let user = self.notice.due.mark.user;
        self.push.lanes.enqueue(user, &self.origin, &self.target.url)
    }

    async fn run(mut self, mut ticket: Ticket) {
        let _pending = GaugeGuard::new(&self.push.pending);
        if let Some(outcome) = self.deliver(&mut ticket).await {
            self.push.count(outcome);
            if let Some(lease) = self.lease.take() {
                lease.finish();
            }
        }
    }

    /// Returns the outcome's label for the metric, or `None` to leave the notification in the outbox.
    async fn deliver(&mut self, ticket: &mut Ticket) -> Option<&'static str> {
        let (end, is_in_outbox) = (self.give_up_at, self.lease.is_some());
        let (mut pause, mut unknown) = (INITIAL_BACKOFF, 0);
        loop {
            let acquire = async {
                ticket.wait_for_previous().await;
                let is_late = self.is_retry || self.read_at.elapsed() >= LATE_AFTER;
                match is_late && self.is_delivered_by_feed().await {
                    true => None,
                    false => Some(ticket.acquire_permits().await),
                }
            };
            let attempt = match timeout_at(end, acquire).await {
                Ok(None) => return Some("silent"),
                // The next leader sends it.
                Ok(Some(_)) if is_in_outbox && !self.push.is_leader() => return None,
                // Box the attempt, so that the futures of the many waiting deliveries stay small.
                Ok(Some(_places)) if Instant::now() < end => Box::pin(self.attempt()).await,
                _ => return Some("expired"),
            };
            match attempt {
                Ok(Attempt::Finished(outcome)) => return Some(outcome),
                // The device may only have a new endpoint. The scan of the outbox finds that out.
                Ok(Attempt::Stale) => return (!is_in_outbox).then_some("silent"),
                Ok(Attempt::Unknown(_)) if !is_in_outbox => return Some("unknown"),
                Ok(Attempt::Unknown(asked)) => (pause, unknown) = (pause.max(asked.unwrap_or_default()), unknown + 1),
                Ok(Attempt::Retry(asked)) => pause = pause.max(asked.unwrap_or_default()),
                Err(error) => tracing::debug!(target: LOG_TARGET, %error, "a notification is delayed by an error"),
            }
            if pause >= end.saturating_duration_since(Instant::now()) {
                return Some("expired");
            }
            if unknown >= UNKNOWN_IN_ORDER_MAX {
                *ticket = self.enqueue()?;
            }
            sleep(pause).await;
            (pause, self.is_retry) = ((pause * 2).min(BACKOFF_MAX), true);
        }
    }

    async fn attempt(&mut self) -> Result<Attempt, PushError> {
        if !self.is_still_due().await? {
            return Ok(Attempt::Stale);
        }
        let hours = self.notice.quiet_hours.as_ref();
        if hours.is_some_and(|hours| quiet::is_quiet(hours, Timestamp::now())) {
            return Ok(Attempt::Finished("silent"));
        }
        let (push, origin, user) = (&self.push, &self.origin, self.notice.due.mark.user);
        let json = payload(&self.notice);
        let (headers, body) = match &self.target.keys {
            Some(keys) => web_push::vapid(push).await?.request(origin, keys, &self.notice, json)?,
            None => {
                let media_type = (header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
                (HeaderMap::from_iter([media_type]), json)
            }
        };
        let (head, body) = match push.outgoing.post(&self.target.url, headers, body).await {
            Ok(answer) => answer,
            Err(error) => {
                tracing::debug!(target: LOG_TARGET, %user, origin, %error, "failed to send a notification");
                push.failures.report(user, origin, &error.to_string());
                return Ok(match error {
                    SendError::Forbidden => Attempt::Finished("forbidden"),
                    SendError::NotSent(_) => Attempt::Retry(None),
                    SendError::Unknown(_) => Attempt::Unknown(None),
                });
            }
        };
        let (status, verdict) = (head.status.as_u16(), answer::verdict(&self.target, &head));
        tracing::debug!(target: LOG_TARGET, %user, origin, status, "the push endpoint responded");
        if !matches!(verdict, Verdict::Accepted | Verdict::Gone) {
            push.failures
                .report(user, origin, &answer::reason(&self.target, &head, &body));
        }
        Ok(match verdict {
            Verdict::Accepted => {
                push.lanes.record_accepted(origin, Instant::now().into_std());
                Attempt::Finished("sent")
            }
            Verdict::Gone => {
                let target = self.target.clone();
                if let Err(error) = propose(&push.replica, ForgetDevice { user, target }.into()).await {
                    tracing::debug!(target: LOG_TARGET, %error, "failed to remove an expired device; its next notification retries");
                }
                Attempt::Finished("gone")
            }
            Verdict::Later => Attempt::Retry(head.retry_after),
            Verdict::Unknown => Attempt::Unknown(head.retry_after),
            Verdict::Refused => Attempt::Finished("refused"),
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
            self.notice = without_targets(notice);
        }
        Ok(true)
    }
}

/// Frees the URLs of the user's other devices, because many deliveries may wait.
fn without_targets(mut notice: Notification) -> Notification {
    (notice.targets, notice.at_least_once) = (Vec::new(), Vec::new());
    notice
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
        file: notice.file,
        call: notice.is_ringing,
        reason: match notice.reason {
            Reason::Mention => wire::NotificationReason::Mention,
            Reason::Direct => wire::NotificationReason::Direct,
            Reason::Message => wire::NotificationReason::Message,
        },
    };
    serde_json::to_vec(&notification).expect("a notification has only strings and numbers")
}
