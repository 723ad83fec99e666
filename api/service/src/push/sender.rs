//! Runs on the leader and reads the store's journal of changes to find the push notifications that are due. It claims
//! them and starts their deliveries.
//!
//! A claim is a replicated write that advances the stored push cursor past those notifications. It prevents two nodes
//! from sending the same notification. Running only on the leader is therefore not needed for correctness, but it saves
//! work.

use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::join_all;
use quorate_state_machine::chat::push::calls::{ClaimCalls, FindDueCalls};
use quorate_state_machine::chat::push::{
    ClaimDue, ClaimIntoOutbox, DEVICES_MAX, Due, DueRange, FindDue, GetNotices, OUTBOX_BATCH_MAX, OutboxEntry,
    PushCursor,
};
use quorate_state_machine::{Command, Revision};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::delivery::Delivery;
use super::{LOG_TARGET, POLL_INTERVAL, Push, PushError, feeds, phones, propose, query};
use crate::replica::{Level, ReplicaError};

/// The delay before a message causes notifications. It leaves time for read receipts, which the leader batches for a
/// second, and for feeds to reconnect after a failover.
const GRACE: Duration = Duration::from_secs(2);
/// The maximum number of notifications that the node claims for sending in one write. They are lost if the node dies
/// right after that write, unless they are in the outbox.
const CLAIMED_MAX: usize = 64;
const _: () = assert!(CLAIMED_MAX * DEVICES_MAX <= OUTBOX_BATCH_MAX);
/// How long the sender waits for the previous batch of notifications to be delivered before it claims the next batch.
const CLAIM_DELAY_MAX: Duration = Duration::from_millis(100);
/// How long the sender delays claiming more notifications for a push service that has a backlog, for example after a
/// mention of a large room.
const BUSY_WAIT: Duration = Duration::from_secs(1);
/// How often the stored push cursor is advanced while the store changes but no notification is due. The next leader
/// resumes from that cursor.
const MARK_INTERVAL: Duration = Duration::from_secs(10);
/// How long the write that claims notifications is retried while it gets no response. If the sender gives up although
/// the write was committed, those notifications are lost, unless they are in the outbox.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(30);

/// Which notifications a sender handles. Each subject has its own stored cursor.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Messages,
    /// These do not wait for `GRACE`.
    Calls,
}

/// Sends notifications whenever this node is the leader, until the node shuts down.
pub(crate) async fn run(push: Weak<Push>) {
    tokio::spawn(follow(Weak::clone(&push), Subject::Calls));
    follow(push, Subject::Messages).await;
}

async fn follow(push: Weak<Push>, subject: Subject) {
    let mut sender = None;
    loop {
        sleep(POLL_INTERVAL).await;
        let Some(push) = push.upgrade().filter(|push| !push.closing.is_cancelled()) else {
            return;
        };
        if subject == Subject::Messages {
            push.failing_apps.set(phones::count_failing_apps(&push).await);
        }
        if !push.is_leader() || !push.replica.has_devices() {
            sender = None;
        } else if let Err(error) = sender.get_or_insert_with(|| Sender::new(subject)).catch_up(&push).await {
            tracing::debug!(target: LOG_TARGET, %error, "notifications are delayed by an error");
        }
    }
}

async fn wait_for_capacity(push: &Push, deliveries: &[Delivery]) {
    let origins: BTreeSet<&str> = deliveries.iter().map(|delivery| delivery.origin.as_str()).collect();
    for origin in origins {
        while push.lanes.is_busy(origin, Instant::now().into_std()) {
            sleep(CLAIM_DELAY_MAX).await;
        }
    }
}

struct Sender {
    subject: Subject,
    /// The time and the store's revision at each poll within the last `GRACE`. They show which messages are old enough
    /// to cause notifications.
    seen: VecDeque<(Instant, Revision)>,
    /// The cursor up to which all notifications have been handled.
    done: PushCursor,
    /// The stored cursor as this node last saw or wrote it.
    claimed: Option<PushCursor>,
    claimed_at: Instant,
    /// The tasks that deliver the most recently claimed batch of notifications.
    deliveries: Vec<JoinHandle<()>>,
}

impl Sender {
    fn new(subject: Subject) -> Self {
        Self {
            subject,
            seen: VecDeque::new(),
            done: PushCursor::after(Revision(0)),
            claimed: None,
            claimed_at: Instant::now(),
            deliveries: Vec::new(),
        }
    }

    /// Handles the notifications of all calls, or of all messages that are at least `GRACE` old.
    async fn catch_up(&mut self, push: &Arc<Push>) -> Result<(), PushError> {
        let now = Instant::now();
        self.seen.push_back((now, push.replica.status().position.revision));
        let ripe = self
            .seen
            .partition_point(|(at, _)| self.subject == Subject::Calls || *at + GRACE <= now);
        let Some((_, through)) = self.seen.drain(..ripe).next_back() else {
            return Ok(());
        };
        while self.done < PushCursor::after(through) && push.is_leader() {
            let after = self.done;
            let find = FindDue { after, through };
            let found = match self.subject {
                Subject::Messages => query(push, find, Level::Local).await?,
                Subject::Calls => query(push, FindDueCalls(find), Level::Local).await?,
            };
            let Some(DueRange {
                mut claimed,
                due,
                calls,
                end,
            }) = found.filter(|stretch| stretch.end > after)
            else {
                break;
            };
            // Another leader has claimed notifications, so it may have left some in the outbox.
            if self.claimed.replace(claimed) != Some(claimed) {
                push.leases.request_scan();
            }
            for asked in due.chunks(feeds::USERS_PER_QUERY_MAX) {
                // A call rings on all devices, even if one of them has a feed open.
                let (mut unsent, messages): (Vec<Due>, Vec<Due>) =
                    asked.iter().partition(|due| calls.binary_search(&due.mark.rev).is_ok());
                unsent.extend(feeds::undelivered(push, &messages).await);
                unsent.sort_unstable_by_key(|due| due.mark);
                for part in unsent.chunks(CLAIMED_MAX) {
                    claimed = self.send(push, claimed, part).await?;
                }
            }
            // Also advance the stored push cursor past notifications that were skipped because an event feed delivered
            // their message. Otherwise the next leader could send those notifications.
            let passed_over = due.last().is_some_and(|last| last.mark > claimed);
            if claimed < end && (passed_over || self.claimed_at.elapsed() >= MARK_INTERVAL) {
                self.claim(push, claimed, end, Vec::new()).await?;
            }
            self.done = end;
        }
        Ok(())
    }

    /// Claims the notifications for this node and starts their deliveries. Returns the cursor up to which they are
    /// claimed.
    async fn send(&mut self, push: &Arc<Push>, from: PushCursor, due: &[Due]) -> Result<PushCursor, PushError> {
        let to = due.last().expect("no chunk is empty").mark;
        // Do all slow work before claiming the notifications. Once they are claimed, a crash of this node loses them.
        let _ = timeout(CLAIM_DELAY_MAX, join_all(std::mem::take(&mut self.deliveries))).await;
        push.outgoing.prepare().await;
        let notices = query(push, GetNotices { due }, Level::Local).await?;
        let read_at = Instant::now();
        let prepare = |notice| Delivery::to_all_devices(push, notice, read_at);
        let deliveries: Vec<Delivery> = notices.iter().flat_map(prepare).collect();
        let _ = timeout(BUSY_WAIT, wait_for_capacity(push, &deliveries)).await;
        let _under_way = push.tasks.token();
        let entries = deliveries.iter().filter_map(Delivery::outbox_entry).collect();
        self.claim(push, from, to, entries).await?;
        self.deliveries = deliveries.into_iter().filter_map(Delivery::begin).collect();
        Ok(to)
    }

    /// Advances the stored cursor, and adds `entries` to the outbox in the same write.
    async fn claim(
        &mut self,
        push: &Push,
        from: PushCursor,
        to: PushCursor,
        entries: Vec<OutboxEntry>,
    ) -> Result<(), PushError> {
        if !push.is_leader() {
            return Err(ReplicaError::NoLeader.into());
        }
        let nonce = rand::random();
        let command: Command = match (ClaimDue { from, to, nonce }, entries.is_empty()) {
            (claim, _) if self.subject == Subject::Calls => ClaimCalls(ClaimIntoOutbox::new(claim, entries)).into(),
            (claim, true) => claim.into(),
            (claim, false) => ClaimIntoOutbox::new(claim, entries).into(),
        };
        self.claimed_at = Instant::now();
        loop {
            match propose(&push.replica, command.clone()).await {
                Err(PushError::Replica(_))
                    if self.claimed_at.elapsed() < CLAIM_TIMEOUT && !push.closing.is_cancelled() =>
                {
                    sleep(POLL_INTERVAL).await;
                }
                outcome => return outcome.inspect(|()| self.claimed = Some(to)),
            }
        }
    }
}
