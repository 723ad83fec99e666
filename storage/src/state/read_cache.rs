//! An in-memory cache of frequently read rows: callers, rooms, room tails, memberships and the latest messages. Without
//! it, a lookup between two compactions checks the filter of each level 0 table, often a dozen of them.
//!
//! Readers use different snapshots, identified by RocksDB's sequence numbers. A row cached from one snapshot is valid
//! for another snapshot if it has not changed since the earlier of the two. So the writer does not put new values into
//! the cache. It only announces, before each write, which keys will change. Changes are recorded by a hash of the key,
//! and a hash collision only causes an occasional extra lookup.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use quick_cache::Weighter;
use quick_cache::sync::Cache;
use quorate_state_machine::Change;

/// The total size of the cached rows on a small machine. Above it, rows that were not read again are evicted.
const BYTES_MAX: u64 = 8 << 20;
/// The approximate number of rows (rooms, members, short messages) that fit into the cache.
const ROWS_EXPECTED: usize = 25_000;
/// The memory that a row needs in the map and the allocator, in addition to its key and value.
const OVERHEAD_BYTES: usize = 160;
/// Larger rows are not cached. They are rare, and a lookup adds little to the cost of reading a large message.
const ROW_BYTES_MAX: usize = 2048;
/// The number of key hash buckets, which take half a MiB. An unchanged row is looked up again after another key in its
/// bucket changes, which happens for one change in this many.
const HASH_BUCKETS: usize = 1 << 16;

pub(super) struct ReadCache {
    rows: Cache<Box<[u8]>, Row, RowWeighter>,
    /// For each bucket of key hashes, the first snapshot that may contain the latest change to a key in that bucket.
    changed: Box<[AtomicU64]>,
    /// Like `changed`, but for range deletions of any keys. Each one invalidates all cached rows. Only large ranges get
    /// here (see [`super::small_ranges`]).
    range_deleted: AtomicU64,
}

#[derive(Clone)]
struct Row {
    /// The sequence number of the snapshot that the row was read from.
    read_at: u64,
    value: Option<Arc<[u8]>>,
}

#[derive(Clone)]
struct RowWeighter;

impl Weighter<Box<[u8]>, Row> for RowWeighter {
    fn weight(&self, key: &Box<[u8]>, row: &Row) -> u64 {
        (key.len() + row.value.as_ref().map_or(0, |value| value.len()) + OVERHEAD_BYTES) as u64
    }
}

impl ReadCache {
    /// Creates a cache for `factor` times [`BYTES_MAX`].
    pub(super) fn new(factor: usize) -> Self {
        Self {
            rows: Cache::with_weighter(ROWS_EXPECTED * factor, BYTES_MAX * factor as u64, RowWeighter),
            changed: (0..HASH_BUCKETS).map(|_| AtomicU64::new(0)).collect(),
            range_deleted: AtomicU64::new(0),
        }
    }

    /// Invalidates the rows that `changes` affect. The single writer must call this before it writes them. Snapshots
    /// that contain the changes must have a number of at least `from`, and snapshots without them a lower one.
    pub(super) fn invalidate(&self, changes: &[Change], from: u64) {
        for change in changes {
            let changed = match change {
                Change::Put { key, .. } | Change::Delete { key } => self.changed(key),
                Change::DeleteRange { .. } => &self.range_deleted,
            };
            changed.store(from, Ordering::Release);
        }
    }

    /// Returns the cache as seen by a reader of `snapshot`.
    pub(super) fn at(&self, snapshot: u64) -> ReadCacheAt<'_> {
        ReadCacheAt { cache: self, snapshot }
    }

    #[cfg(test)]
    pub(super) fn bytes(&self) -> u64 {
        self.rows.weight()
    }

    fn changed(&self, key: &[u8]) -> &AtomicU64 {
        &self.changed[crc32c::crc32c(key) as usize % HASH_BUCKETS]
    }
}

pub(super) struct ReadCacheAt<'a> {
    cache: &'a ReadCache,
    snapshot: u64,
}

impl ReadCacheAt<'_> {
    /// Returns the cached value. `Some(None)` means that the row is known not to exist, and `None` is a cache miss.
    pub(super) fn get(&self, key: &[u8]) -> Option<Option<Arc<[u8]>>> {
        // Load the row first, and only then check whether it has changed. In this order the check sees every change up
        // to the row's snapshot, because those were recorded before the row was cached.
        let row = self.cache.rows.get(key)?;
        self.is_unchanged(key, row.read_at).then_some(row.value)
    }

    /// Caches the result of a lookup in this snapshot.
    pub(super) fn insert(&self, key: &[u8], value: Option<&[u8]>) {
        // Do not cache a row that has changed since this snapshot. It is useless to later readers, and would replace
        // the newer value that they have cached.
        let bytes = key.len() + value.map_or(0, <[u8]>::len);
        if bytes <= ROW_BYTES_MAX && self.is_unchanged(key, self.snapshot) {
            let row = Row {
                read_at: self.snapshot,
                value: value.map(Arc::from),
            };
            self.cache.rows.insert(key.into(), row);
        }
    }

    /// Returns whether the row is the same in this snapshot and in snapshot `read_at`.
    fn is_unchanged(&self, key: &[u8], read_at: u64) -> bool {
        let changed = self.cache.changed(key).load(Ordering::Acquire);
        let range_deleted = self.cache.range_deleted.load(Ordering::Acquire);
        changed.max(range_deleted) <= read_at.min(self.snapshot)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(key: &[u8]) -> Vec<Change> {
        vec![Change::Put {
            key: key.to_vec(),
            value: Vec::new(),
        }]
    }

    fn value(found: Option<Option<Arc<[u8]>>>) -> Option<Option<Vec<u8>>> {
        found.map(|value| value.map(|value| value.to_vec()))
    }

    #[test]
    fn a_cached_row_serves_all_snapshots_between_two_changes() {
        let cache = ReadCache::new(1);
        cache.invalidate(&put(b"a"), 5);
        cache.at(7).insert(b"a", Some(b"1"));
        for snapshot in [5, 6, 7, 9] {
            assert_eq!(
                value(cache.at(snapshot).get(b"a")),
                Some(Some(b"1".to_vec())),
                "{snapshot}"
            );
        }
        assert_eq!(cache.at(4).get(b"a"), None, "the row had another value then");
        cache.invalidate(&put(b"b"), 10);
        assert_eq!(value(cache.at(10).get(b"a")), Some(Some(b"1".to_vec())), "another row");
        cache.invalidate(&put(b"a"), 11);
        for snapshot in [7, 10, 11, 12] {
            assert_eq!(cache.at(snapshot).get(b"a"), None, "{snapshot}");
        }
    }

    #[test]
    fn missing_rows_are_cached_too() {
        let cache = ReadCache::new(1);
        cache.at(3).insert(b"a", None);
        assert_eq!(cache.at(4).get(b"a"), Some(None));
        cache.invalidate(&put(b"a"), 5);
        assert_eq!(cache.at(5).get(b"a"), None);
    }

    /// A reader that read a row before a change may try to cache it after the change.
    #[test]
    fn a_stale_row_from_a_late_reader_is_not_cached() {
        let cache = ReadCache::new(1);
        cache.invalidate(&put(b"a"), 5);
        cache.at(4).insert(b"a", Some(b"old"));
        assert_eq!(cache.at(5).get(b"a"), None);
        cache.at(5).insert(b"a", Some(b"new"));
        cache.at(4).insert(b"a", Some(b"old"));
        assert_eq!(value(cache.at(6).get(b"a")), Some(Some(b"new".to_vec())));
    }

    #[test]
    fn a_range_deletion_invalidates_all_rows() {
        let cache = ReadCache::new(1);
        cache.at(1).insert(b"a", Some(b"1"));
        let range = Change::DeleteRange {
            from: b"x".to_vec(),
            to: b"y".to_vec(),
        };
        cache.invalidate(&[range], 2);
        assert_eq!(cache.at(2).get(b"a"), None);
    }

    #[test]
    fn it_has_a_bound_and_large_rows_stay_out() {
        let cache = ReadCache::new(1);
        cache.at(1).insert(b"large", Some(&[0; ROW_BYTES_MAX]));
        assert_eq!(cache.at(1).get(b"large"), None);
        for n in 0..10_000_u32 {
            cache.at(1).insert(&n.to_be_bytes(), Some(&[0; ROW_BYTES_MAX - 4]));
        }
        assert!(
            (BYTES_MAX / 2..=BYTES_MAX).contains(&cache.bytes()),
            "{}",
            cache.bytes()
        );
    }
}
