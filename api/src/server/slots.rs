//! Shares a bounded number of connections among the addresses of clients. When they run out, the address with the most
//! gives way. If no address has clearly the most, connections without a request give way.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

/// An eighth of the connections, up to this number, is reserved for requests that are not streams or WebSockets.
const RESERVED_MAX: usize = 256;
/// An address gives way only if it has this many connections more than the newcomer's. A browser opens up to six.
const LEAD_MIN: usize = 8;
/// The connections that are checked for being idle when one arrives. The next arrival goes on with the following ones.
const CHECKED_MAX: usize = 64;
/// How long an idle connection that gives way may take to finish its last response.
const RETIRE_TIMEOUT: Duration = Duration::from_secs(5);

/// A client's network. It is `None` for trusted proxies, which carry many clients and never give way.
pub(super) type Source = Option<IpAddr>;

pub(super) struct Slots {
    max: usize,
    /// The lock is held only for a look-up, never across an await.
    open: Mutex<Open>,
    /// Every request reads this, so it is kept outside the lock.
    is_reserve_in_use: AtomicBool,
}

#[derive(Default)]
struct Open {
    count: usize,
    last_id: u64,
    by_source: HashMap<Source, BTreeMap<u64, CancellationToken>>,
    by_count: BTreeSet<(usize, IpAddr)>,
    /// Each slot's `source`, `in_use` and `retire`.
    by_id: BTreeMap<u64, (Source, Weak<()>, CancellationToken)>,
    /// The `close` of idle connections that have given way and are still open. If there are more than reserved
    /// connections, the oldest is closed at once.
    retiring: BTreeMap<u64, CancellationToken>,
    last_checked: u64,
}

/// The place of one connection. Dropping it frees the place.
pub(super) struct Slot {
    slots: Arc<Slots>,
    source: Source,
    id: u64,
    /// Cancelled when the connection must close.
    pub(super) close: CancellationToken,
    /// Cancelled when the connection must take no more requests. It is a child of `close`.
    pub(super) retire: CancellationToken,
    pub(super) has_had_request: Arc<AtomicBool>,
    /// Whether a connection of the address with the most was closed for this one.
    pub(super) has_displaced: bool,
    /// The number of idle connections that were closed for this one.
    pub(super) idle_closed: usize,
    /// Each request, stream and WebSocket holds a clone. A connection without a clone is idle.
    pub(super) in_use: Arc<()>,
}

impl Slots {
    pub(super) fn new(max: usize) -> Arc<Self> {
        Arc::new(Self {
            max,
            open: Mutex::default(),
            is_reserve_in_use: AtomicBool::default(),
        })
    }

    /// Returns a slot, unless all are taken and no connection gives way.
    pub(super) fn take(self: &Arc<Self>, source: Source, close: &CancellationToken) -> Option<Slot> {
        let mut open = self.open();
        let own = source.and(open.by_source.get(&source)).map_or(0, BTreeMap::len);
        let has_displaced = open.count >= self.unreserved() && open.displace(own + LEAD_MIN);
        let before = open.count;
        if !has_displaced && own < LEAD_MIN {
            self.close_idle(&mut open, source);
        }
        let idle_closed = before - open.count;
        let mut slot = self.add(&mut open, source, close, has_displaced)?;
        slot.idle_closed = idle_closed;
        Some(slot)
    }

    /// Retires idle connections of other addresses until the newcomer does not need the reserve.
    fn close_idle(&self, open: &mut Open, newcomer: Source) {
        // The newest connections may not have had the time to send a request.
        let newest = open.last_id.saturating_sub(self.max as u64 / 8);
        for _ in 0..CHECKED_MAX {
            if open.count < self.unreserved() {
                return;
            }
            let next = open.by_id.range(open.last_checked + 1..).next();
            let Some((&id, (source, in_use, retire))) = next.filter(|(id, _)| **id <= newest) else {
                open.last_checked = 0;
                continue;
            };
            let (source, is_idle, retire) = (*source, in_use.strong_count() == 1, retire.clone());
            open.last_checked = id;
            if is_idle
                && source.is_some()
                && source != newcomer
                && let Some(close) = open.change(source, |all| all.remove(&id))
            {
                if open.retiring.len() >= self.max - self.unreserved()
                    && let Some((_, oldest)) = open.retiring.pop_first()
                {
                    oldest.cancel();
                }
                open.retiring.insert(id, close);
                retire.cancel();
            }
        }
    }

    /// Like [`Self::take`], but any address gives way, also the newcomer's.
    pub(super) fn take_from_any(self: &Arc<Self>, source: Source, close: &CancellationToken) -> Option<Slot> {
        let mut open = self.open();
        let has_displaced = open.count >= self.max && open.displace(0);
        self.add(&mut open, source, close, has_displaced)
    }

    pub(super) fn is_reserve_in_use(&self) -> bool {
        self.is_reserve_in_use.load(Ordering::Relaxed)
    }

    fn publish(&self, open: &Open) {
        self.is_reserve_in_use
            .store(open.count > self.unreserved(), Ordering::Relaxed);
    }

    fn unreserved(&self) -> usize {
        self.max - (self.max / 8).min(RESERVED_MAX)
    }

    fn add(
        self: &Arc<Self>,
        open: &mut Open,
        source: Source,
        close: &CancellationToken,
        has_displaced: bool,
    ) -> Option<Slot> {
        if open.count >= self.max {
            return None;
        }
        open.last_id += 1;
        let (id, close) = (open.last_id, close.child_token());
        open.change(source, |all| all.insert(id, close.clone()));
        let (in_use, retire) = (Arc::new(()), close.child_token());
        open.by_id.insert(id, (source, Arc::downgrade(&in_use), retire.clone()));
        self.publish(open);
        Some(Slot {
            slots: Arc::clone(self),
            source,
            id,
            close,
            retire,
            has_had_request: Arc::default(),
            has_displaced,
            idle_closed: 0,
            in_use,
        })
    }

    fn open(&self) -> MutexGuard<'_, Open> {
        self.open.lock().expect("nothing panics while it holds the lock")
    }
}

impl Open {
    /// Closes the oldest connection of the address with the most, if it has at least `count_min`.
    fn displace(&mut self, count_min: usize) -> bool {
        let largest = self.by_count.last().copied().filter(|(count, _)| *count >= count_min);
        let oldest = largest.and_then(|(_, address)| self.change(Some(address), BTreeMap::pop_first));
        oldest.inspect(|(_, close)| close.cancel()).is_some()
    }

    fn change<T>(&mut self, source: Source, change: impl FnOnce(&mut BTreeMap<u64, CancellationToken>) -> T) -> T {
        let all = self.by_source.entry(source).or_default();
        let (before, result, after) = (all.len(), change(all), all.len());
        self.count = self.count + after - before;
        if after == 0 {
            self.by_source.remove(&source);
        }
        if let Some(address) = source {
            self.by_count.remove(&(before, address));
            self.by_count.extend((after > 0).then_some((after, address)));
        }
        result
    }
}

impl Slot {
    /// Waits until the connection must be dropped. Poll it in the task that accepts the connection's requests.
    pub(super) async fn wait_for_end(&self) {
        self.retire.cancelled().await;
        if self.has_had_request.load(Ordering::Relaxed) {
            // Boxed, so that other connections need no memory for the timer.
            let _ = Box::pin(tokio::time::timeout(RETIRE_TIMEOUT, self.close.cancelled())).await;
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut open = self.slots.open();
        open.change(self.source, |all| all.remove(&self.id));
        open.by_id.remove(&self.id);
        open.retiring.remove(&self.id);
        self.slots.publish(&open);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn two_greedy_addresses_end_up_about_even_and_a_proxy_keeps_its_share() {
        let (slots, close) = (Slots::new(100), CancellationToken::new());
        let take = |source: Source, count| (0..count).filter_map(|_| slots.take(source, &close)).collect();
        let all: [Vec<Slot>; 3] = [
            take(None, 50),
            take(Some([10, 0, 0, 1].into()), 200),
            take(Some([10, 0, 0, 2].into()), 200),
        ];
        let still_open = |some: &Vec<Slot>| some.iter().filter(|slot| !slot.close.is_cancelled()).count();
        assert_eq!(all.each_ref().map(still_open), [50, 28, 22]);
        drop(all);
        let open = slots.open();
        assert_eq!((open.count, open.by_source.len(), open.by_count.len()), (0, 0, 0));
    }

    #[test]
    fn idle_connections_of_many_addresses_give_way_and_busy_ones_stay() {
        let (slots, close) = (Slots::new(32), CancellationToken::new());
        let take = |host: u8| slots.take(Some([10, 0, 0, host].into()), &close).unwrap();
        let busy = take(0);
        let _request = Arc::clone(&busy.in_use);
        let idle: Vec<_> = (1..200).map(take).collect();
        assert!(!busy.retire.is_cancelled() && !slots.is_reserve_in_use());
        assert_eq!(idle.iter().filter(|slot| !slot.retire.is_cancelled()).count(), 27);
        assert_eq!(idle.iter().filter(|slot| !slot.close.is_cancelled()).count(), 27 + 4);
        drop(idle);
        assert_eq!(slots.open().by_id.len(), 1);
    }

    #[tokio::test]
    async fn a_retired_connection_gets_time_only_if_it_had_a_request() {
        let slot = Slots::new(32).take(None, &CancellationToken::new()).unwrap();
        let has_ended = || slot.wait_for_end().now_or_never().is_some();
        slot.retire.cancel();
        assert!(has_ended());
        slot.has_had_request.store(true, Ordering::Relaxed);
        assert!(!has_ended());
        slot.close.cancel();
        assert!(has_ended());
    }
}
