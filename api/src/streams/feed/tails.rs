//! Tracks the readers of each room on this node. They share the room's tail, which is a cache of its newest changes.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

use prometheus::IntGauge;
use quorate_service::metrics::Metrics;
use quorate_state_machine::{Position, Revision, RoomId};
use tokio::sync::watch;

use super::ring::{EncodedChanges, Lookup, Piece, Ring};

/// The maximum bytes of all rooms' caches of recent changes. Beyond it, the caches of the longest-idle rooms are
/// evicted, and their readers that are behind query the state. With 10,000 rooms, each gets 3 KiB, which is a few
/// messages.
const BYTES_MAX: usize = 32 << 20;

/// The caches of recent changes ("tails") of all rooms that have readers on this node.
pub(crate) struct Tails {
    /// This mutex is held for a look-up, or while changes are added or evicted, and never across an await. It must be
    /// locked before any `Tail::ring`.
    rooms: Mutex<Rooms>,
    bytes_max: usize,
    bytes: IntGauge,
}

#[derive(Default)]
struct Rooms {
    followed: HashMap<RoomId, Followed>,
    /// The rooms whose cache is not empty, ordered by the cache's last update.
    by_age: BTreeMap<u64, RoomId>,
    ages: u64,
    bytes: usize,
}

struct Followed {
    tail: Arc<Tail>,
    readers: usize,
    age: u64,
}

/// The newest changes of one room.
pub(crate) struct Tail {
    room: RoomId,
    /// The cached changes. The mutex is held only to read or update them, never across an await.
    ring: Mutex<Ring>,
    /// Held by the reader that queries the state for all readers. Never held while waiting for a socket.
    query_lock: tokio::sync::Mutex<()>,
    /// The notifications of changes to the room. The subscription starts before the first query, so that no change is
    /// missed in between.
    hints: watch::Receiver<u64>,
}

/// A reader's handle to a room's cache of recent changes. The cache is dropped when its last reader leaves.
pub(crate) struct TailHandle {
    tails: Arc<Tails>,
    tail: Arc<Tail>,
}

impl Tails {
    pub(crate) fn new(metrics: &Metrics) -> Arc<Self> {
        Self::with(BYTES_MAX, metrics.tail_bytes.clone())
    }

    fn with(bytes_max: usize, bytes: IntGauge) -> Arc<Self> {
        Arc::new(Self {
            rooms: Mutex::default(),
            bytes_max,
            bytes,
        })
    }

    fn rooms(&self) -> MutexGuard<'_, Rooms> {
        self.rooms.lock().expect("nothing panics while it holds the lock")
    }

    /// Registers a reader of the room. `hints` subscribes to the room's change notifications, and is called only for
    /// the room's first reader.
    pub(crate) fn follow(self: &Arc<Self>, room: RoomId, hints: impl FnOnce() -> watch::Receiver<u64>) -> TailHandle {
        let mut rooms = self.rooms();
        let followed = rooms.followed.entry(room).or_insert_with(|| Followed {
            tail: Arc::new(Tail {
                room,
                ring: Mutex::default(),
                query_lock: tokio::sync::Mutex::default(),
                hints: hints(),
            }),
            readers: 0,
            age: 0,
        });
        followed.readers += 1;
        TailHandle {
            tails: Arc::clone(self),
            tail: Arc::clone(&followed.tail),
        }
    }

    fn leave(&self, room: RoomId) {
        let mut rooms = self.rooms();
        let Some(followed) = rooms.followed.get_mut(&room) else {
            return;
        };
        followed.readers -= 1;
        if followed.readers > 0 {
            return;
        }
        if let Some(Followed { tail, age, .. }) = rooms.followed.remove(&room) {
            rooms.by_age.remove(&age);
            rooms.bytes -= tail.ring().bytes();
        }
        self.bytes.set(gauge(rooms.bytes));
    }

    /// Applies `change` to a room's cache, and evicts the longest-idle rooms if the total size exceeds the limit.
    fn change<R>(&self, tail: &Tail, change: impl FnOnce(&mut Ring) -> R) -> R {
        let mut rooms = self.rooms();
        let (changed, before, after) = {
            let mut ring = tail.ring();
            let before = ring.bytes();
            (change(&mut ring), before, ring.bytes())
        };
        rooms.bytes = rooms.bytes - before + after;
        rooms.touch(tail.room, after > 0);
        while rooms.bytes > self.bytes_max && rooms.evict_oldest() {}
        self.bytes.set(gauge(rooms.bytes));
        changed
    }
}

fn gauge(bytes: usize) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

impl Rooms {
    /// Moves the room to the most recently updated end of the eviction order. If the room's cache is empty, removes the
    /// room from that order instead.
    fn touch(&mut self, room: RoomId, is_kept: bool) {
        let Some(followed) = self.followed.get_mut(&room) else {
            return;
        };
        self.by_age.remove(&followed.age);
        if is_kept {
            self.ages += 1;
            followed.age = self.ages;
            self.by_age.insert(followed.age, room);
        }
    }

    /// Empties the room cache that was updated least recently. Returns `false` if all caches are already empty.
    fn evict_oldest(&mut self) -> bool {
        let Some((_, room)) = self.by_age.pop_first() else {
            return false;
        };
        if let Some(followed) = self.followed.get(&room) {
            let mut ring = followed.tail.ring();
            self.bytes -= ring.bytes();
            ring.evict();
        }
        true
    }
}

impl Tail {
    fn ring(&self) -> MutexGuard<'_, Ring> {
        self.ring.lock().expect("nothing panics while it holds the lock")
    }

    /// Waits for the exclusive right to query the state for all readers.
    pub(super) async fn lock_query(&self) -> tokio::sync::MutexGuard<'_, ()> {
        self.query_lock.lock().await
    }
}

impl TailHandle {
    pub(super) fn hints(&self) -> watch::Receiver<u64> {
        self.tail.hints.clone()
    }

    /// Returns the room's latest revision that this node was notified of.
    pub(super) fn notified_revision(&self) -> Revision {
        Revision(*self.tail.hints.borrow())
    }

    pub(super) fn lookup(&self, position: Position) -> Lookup {
        // Read the notified revision before the cache. The cache can only become newer in between, so it is never
        // compared with a notification that arrived after it was read.
        let notified = self.notified_revision();
        self.tail.ring().lookup(position, notified)
    }

    pub(super) fn tail(&self) -> Arc<Tail> {
        Arc::clone(&self.tail)
    }

    pub(super) fn next_query(&self, position: Position) -> (Position, u32) {
        self.tail.ring().next_query(position)
    }

    /// See [`Ring::extend`].
    pub(super) fn extend(
        &self,
        after: Position,
        written: EncodedChanges,
        next: Position,
        more: bool,
        position: Position,
    ) -> Option<(Vec<Piece>, Position)> {
        let extend = |ring: &mut Ring| ring.extend(after, written, next, more, position);
        self.tails.change(&self.tail, extend)
    }
}

impl Drop for TailHandle {
    fn drop(&mut self) {
        self.tails.leave(self.tail.room);
    }
}

#[cfg(test)]
mod tests {
    use super::super::ring::testing::{at, room_changes};
    use super::*;

    /// Returns a new reader of the room, after adding `changes` changes to the room's cache.
    fn fill(tails: &Arc<Tails>, room: u64, changes: u64) -> TailHandle {
        let follower = tails.follow(RoomId(room), || watch::channel(changes).1);
        let written = super::super::ring::encode("hall", room_changes(1..=changes));
        follower.extend(at(0), written, at(changes), false, at(0));
        follower
    }

    fn is_cached(follower: &TailHandle) -> bool {
        matches!(follower.lookup(at(0)), Lookup::Pieces { .. })
    }

    #[test]
    fn the_rooms_that_were_quiet_for_longest_are_forgotten_first() {
        let gauge = IntGauge::new("bytes", "bytes").unwrap();
        let one_room = {
            let tails = Tails::with(usize::MAX, gauge.clone());
            let _follower = fill(&tails, 1, 10);
            usize::try_from(gauge.get()).unwrap()
        };
        let tails = Tails::with(2 * one_room, gauge.clone());
        let (first, second) = (fill(&tails, 1, 10), fill(&tails, 2, 10));
        // Make the first room the most recently updated.
        first.extend(
            at(10),
            super::super::ring::encode("hall", Vec::new()),
            at(11),
            false,
            at(10),
        );
        let third = fill(&tails, 3, 10);
        assert_eq!([&first, &second, &third].map(is_cached), [true, false, true]);
        assert_eq!(second.lookup(at(0)), Lookup::OutOfRange);
        assert_eq!(
            second.lookup(at(10)),
            Lookup::UpToDate,
            "a reader at the end is unaffected"
        );
        assert_eq!(usize::try_from(gauge.get()).unwrap(), 2 * one_room);
        // A room's cache lives as long as any of its readers.
        let again = tails.follow(RoomId(3), || unreachable!("the tail is already subscribed"));
        drop(third);
        assert!(is_cached(&again));
        drop((first, second, again));
        assert_eq!((gauge.get(), tails.rooms().bytes), (0, 0));
        assert!(tails.rooms().followed.is_empty() && tails.rooms().by_age.is_empty());
    }
}
