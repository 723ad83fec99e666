//! The node's side of the replicated outbox, which holds the notifications for devices that want them at least once.
//!
//! A delivery holds a [`Lease`] on its entry. One task removes the entries of finished deliveries from the outbox. On
//! the leader, it also starts a delivery for each entry without a lease: those that an earlier leader left, and those
//! that found no place in the queues.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use quorate_state_machine::chat::push::{Due, GetNotices, ListOutbox, OUTBOX_BATCH_MAX, OutboxEntry, SettleOutbox};
use tokio::time::{Instant, sleep};

use super::delivery::Delivery;
use super::{LOG_TARGET, POLL_INTERVAL, Push, PushError, propose, query};
use crate::replica::Level;

/// The delay after a scan that met a full queue. An earlier scan would probably read the same entries in vain.
const FULL_QUEUE_DELAY: Duration = Duration::from_secs(10);

/// Tracks the entries of the outbox that this node is working on. The outbox and the queues bound their number.
#[derive(Clone, Default)]
pub(super) struct Leases {
    /// The lock is held only for lookups, never across an await.
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The entries that have a lease, or are in `finished`.
    held: BTreeSet<OutboxEntry>,
    /// The entries whose delivery has ended, and that are still in the outbox.
    finished: Vec<OutboxEntry>,
    /// Whether the outbox may have entries that are not held.
    needs_scan: bool,
    /// The earliest time for the next scan, if the last one met a full queue.
    next_scan_at: Option<Instant>,
}

/// This node's right to deliver an entry. If it is dropped without [`Lease::finish`], the entry is delivered again.
pub(super) struct Lease {
    leases: Leases,
    pub(super) entry: OutboxEntry,
    is_finished: bool,
}

impl Leases {
    /// Returns `None` if this node is already delivering the entry, or has just done so.
    pub(super) fn take(&self, entry: OutboxEntry) -> Option<Lease> {
        let is_free = self.lock().held.insert(entry.clone());
        is_free.then(|| Lease {
            leases: self.clone(),
            entry,
            is_finished: false,
        })
    }

    /// Notes that another node may have added entries. The next scan begins without delay.
    pub(super) fn request_scan(&self) {
        let mut state = self.lock();
        state.needs_scan = true;
        state.next_scan_at = None;
    }

    /// Returns whether a scan should begin now, and if so, clears the request for it.
    fn take_scan_request(&self) -> bool {
        let mut state = self.lock();
        let is_delayed = state.next_scan_at.is_some_and(|at| Instant::now() < at);
        !is_delayed && std::mem::take(&mut state.needs_scan)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nothing panics while it holds the lock")
    }
}

impl Lease {
    pub(super) fn finish(mut self) {
        self.is_finished = true;
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut state = self.leases.lock();
        if self.is_finished {
            state.finished.push(self.entry.clone());
        } else {
            state.held.remove(&self.entry);
            state.needs_scan = true;
        }
    }
}

/// Settles and resumes entries until the node shuts down. One task does both, so that a scan never finds an entry that
/// is no longer held because it was settled a moment ago.
pub(crate) async fn run(push: Weak<Push>) {
    // The last entry of the previous page, while a scan is in progress.
    let mut after = None;
    loop {
        sleep(POLL_INTERVAL).await;
        let Some(push) = push.upgrade().filter(|push| !push.closing.is_cancelled()) else {
            return;
        };
        settle(&push).await;
        if !push.is_leader() || (after.is_none() && !push.leases.take_scan_request()) {
            continue;
        }
        after = resume(&push, after).await.unwrap_or_else(|error| {
            tracing::debug!(target: LOG_TARGET, %error, "failed to read the outbox");
            push.leases.request_scan();
            None
        });
    }
}

/// Removes the finished entries from the outbox. After a failure they stay listed for the next call.
pub(super) async fn settle(push: &Push) {
    let finished = std::mem::take(&mut push.leases.lock().finished);
    let mut left = finished.as_slice();
    while !left.is_empty() {
        let (batch, rest) = left.split_at(left.len().min(OUTBOX_BATCH_MAX));
        if let Err(error) = propose(&push.replica, SettleOutbox::new(batch.to_vec()).into()).await {
            tracing::debug!(target: LOG_TARGET, %error, "failed to remove sent notifications from the outbox");
            push.leases.lock().finished.extend_from_slice(left);
            return;
        }
        let mut state = push.leases.lock();
        for entry in batch {
            state.held.remove(entry);
        }
        // The last delivery from the outbox has ended, so its queue has room again.
        if state.held.is_empty() {
            state.next_scan_at = None;
        }
        left = rest;
    }
}

/// Starts deliveries for the entries of one page that have no lease. Returns the page's last entry, if more may follow.
async fn resume(push: &Arc<Push>, after: Option<OutboxEntry>) -> Result<Option<OutboxEntry>, PushError> {
    let page = query(push, ListOutbox::new(after), Level::Local).await?;
    let last = page.get(OUTBOX_BATCH_MAX - 1).map(|(entry, _)| entry.clone());
    let mut leases = Vec::new();
    for (entry, left_ms) in page {
        leases.extend(
            push.leases
                .take(entry)
                .map(|lease| (lease, Duration::from_millis(left_ms))),
        );
    }
    if leases.is_empty() {
        return Ok(last);
    }
    let mut due: Vec<Due> = leases.iter().map(|(lease, _)| lease.entry.due()).collect();
    due.dedup();
    let notices = query(push, GetNotices { due: &due }, Level::Local).await?;
    let notices: BTreeMap<_, _> = notices.into_iter().map(|notice| (notice.due.mark, notice)).collect();
    let read_at = Instant::now();
    for (lease, left) in leases {
        let wanted = notices.get(&lease.entry.due().mark).and_then(|notice| {
            let mut devices = notice.at_least_once.iter();
            let (_, target) = devices.find(|(device, _)| *device == lease.entry.device)?;
            Some((notice, target))
        });
        match wanted {
            // If the queues are full, the lease is dropped, and a later scan finds the entry again.
            Some((notice, target)) if !left.is_zero() => {
                let delivery = Delivery::new(push, notice, target, read_at).resumed(lease, left);
                if delivery.begin().is_none() {
                    push.leases.lock().next_scan_at = Some(Instant::now() + FULL_QUEUE_DELAY);
                }
            }
            _ => {
                push.count(if wanted.is_some() { "expired" } else { "silent" });
                lease.finish();
            }
        }
    }
    Ok(last)
}
