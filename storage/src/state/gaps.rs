//! Tracks gaps: key ranges that are known to hold no row, so that scans can skip them.
//!
//! RocksDB keeps a tombstone for each deleted row until a compaction drops it, and an iterator steps over each one.
//! Without this table, a scan from the front of a queue would pay for every row that ever left the queue. A scan that
//! passes many tombstones reports the empty range as a gap. A write into a gap splits it.
//!
//! The table is a node-local cache. It starts empty and never changes a result. Snapshots are identified by RocksDB's
//! sequence numbers.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use quorate_state_machine::Change;
use quorate_state_machine::engine::view::successor;

use super::deleted::KeyRange;

/// The number of tombstones from which an empty key range is worth skipping. Skipping needs a new iterator, which costs
/// about as much as stepping over this many tombstones.
pub(super) const TOMBSTONES_MIN: u64 = 32;
/// The maximum number of tracked gaps (key ranges without rows), about 200 bytes each. When it is reached, the half
/// with the fewest tombstones is dropped.
const GAPS_MAX: usize = 4096;
/// The number of tombstones assumed for a range that was deleted as a whole.
const TOMBSTONES_PER_RANGE: u64 = 8 * TOMBSTONES_MIN;

#[derive(Default)]
pub(super) struct Gaps {
    /// Never held during a read of the database.
    table: RwLock<Table>,
}

#[derive(Default)]
struct Table {
    /// The gaps (key ranges without rows), by their first key. They do not overlap.
    gaps: BTreeMap<Vec<u8>, Gap>,
    /// The sequence number of the first snapshot that contains all writes reported so far.
    written: u64,
}

#[derive(Debug, Clone)]
struct Gap {
    /// The end of the gap (exclusive).
    to: Vec<u8>,
    /// The sequence number of a snapshot. No write after that snapshot has put a row into this empty key range.
    since: u64,
    /// Whether the gap is known to be empty in snapshot `since`. If a write happened during the scan that found the
    /// gap, a later scan must confirm it.
    is_confirmed: bool,
    /// The estimated number of tombstones that skipping the gap avoids.
    tombstones: u64,
}

impl Gaps {
    /// Updates the known empty key ranges for `changes`. The single writer must call this before it writes the changes.
    /// Snapshots from sequence number `snapshot` on will contain them.
    pub(super) fn before_write(&self, changes: &[Change], snapshot: u64) {
        let mut table = self.write();
        table.written = snapshot;
        for change in changes {
            match change {
                Change::Put { key, .. } => table.split(key),
                Change::DeleteRange { from, to } => table.add(from, to, TOMBSTONES_PER_RANGE, snapshot),
                Change::Delete { .. } => {}
            }
        }
    }

    /// Records that a scan of `snapshot` passed `tombstones` tombstones between `from` and `to`, and found no row.
    pub(super) fn record_gap(&self, from: &[u8], to: &[u8], tombstones: u64, snapshot: u64) {
        self.write().add(from, to, tombstones, snapshot);
    }

    /// Returns the first gap (a key range without rows) that a scan of `snapshot` reaches between `from` and `to`. The
    /// gap may extend beyond these keys.
    pub(super) fn nearest(&self, from: &[u8], to: &[u8], reverse: bool, snapshot: u64) -> Option<KeyRange> {
        let table = self.read();
        let mut usable = table
            .overlapping(from, to)
            .filter(|(_, gap)| gap.is_confirmed && gap.since <= snapshot);
        let (start, gap) = if reverse { usable.next_back() } else { usable.next() }?;
        Some((start.clone(), gap.to.clone()))
    }

    fn read(&self) -> RwLockReadGuard<'_, Table> {
        self.table.read().expect("nothing panics while it holds the lock")
    }

    fn write(&self) -> RwLockWriteGuard<'_, Table> {
        self.table.write().expect("nothing panics while it holds the lock")
    }
}

impl Table {
    fn containing(&self, key: &[u8]) -> Option<&Vec<u8>> {
        let (start, gap) = self.gaps.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        (key < gap.to.as_slice()).then_some(start)
    }

    /// Returns the gaps that overlap the range. `from` must be below `to`.
    fn overlapping(&self, from: &[u8], to: &[u8]) -> impl DoubleEndedIterator<Item = (&Vec<u8>, &Gap)> {
        let first = self.containing(from).map_or(from, Vec::as_slice);
        self.gaps.range::<[u8], _>((Included(first), Excluded(to)))
    }

    /// Splits the gap that contains `key`. Each side gets half of the gap's estimated tombstones, and is dropped if
    /// that is too few. Appending rows to a queue therefore leaves only a few gaps between the rows.
    fn split(&mut self, key: &[u8]) {
        let Some(start) = self.containing(key).cloned() else {
            return;
        };
        let mut above = self.gaps.remove(&start).expect("it was just found");
        above.tombstones /= 2;
        if above.tombstones >= TOMBSTONES_MIN {
            let to = key.to_vec();
            self.insert(start, Gap { to, ..above.clone() });
            self.insert(successor(key), above);
        }
    }

    /// Records that the range is empty in `snapshot`. Newly covered parts stay separate gaps until the next call, so
    /// that scans of slightly older snapshots can still use the existing parts.
    fn add(&mut self, from: &[u8], to: &[u8], tombstones: u64, snapshot: u64) {
        if from >= to {
            return;
        }
        let (mut new, mut covered) = (Vec::new(), from.to_vec());
        for (mut start, mut gap) in self.take_joined(from, to) {
            if !gap.is_confirmed {
                (start, gap.to) = (start.max(from.to_vec()), gap.to.min(to.to_vec()));
                if gap.since <= snapshot {
                    (gap.since, gap.is_confirmed) = (snapshot, true);
                }
            }
            new.push((std::mem::replace(&mut covered, gap.to.clone()), start.clone()));
            self.insert(start, gap);
        }
        new.push((covered, to.to_vec()));
        new.retain(|(from, to)| from < to);
        let tombstones = tombstones / new.len().max(1) as u64;
        for (start, to) in new {
            let gap = Gap {
                to,
                since: snapshot.max(self.written),
                is_confirmed: self.written <= snapshot,
                tombstones,
            };
            self.insert(start, gap);
        }
    }

    /// Removes and returns the gaps that overlap the range, merging adjacent confirmed ones.
    fn take_joined(&mut self, from: &[u8], to: &[u8]) -> Vec<(Vec<u8>, Gap)> {
        let starts: Vec<Vec<u8>> = self.overlapping(from, to).map(|(start, _)| start.clone()).collect();
        let mut joined: Vec<(Vec<u8>, Gap)> = Vec::new();
        for start in starts {
            let gap = self.gaps.remove(&start).expect("it was just found");
            match joined.last_mut() {
                Some((_, last)) if last.to == start && last.is_confirmed && gap.is_confirmed => {
                    last.since = last.since.max(gap.since);
                    last.tombstones += gap.tombstones;
                    last.to = gap.to;
                }
                _ => joined.push((start, gap)),
            }
        }
        joined
    }

    fn insert(&mut self, start: Vec<u8>, gap: Gap) {
        if start >= gap.to {
            return;
        }
        if self.gaps.len() >= GAPS_MAX {
            let mut all: Vec<_> = std::mem::take(&mut self.gaps).into_iter().collect();
            all.sort_by_key(|(_, gap)| gap.tombstones);
            self.gaps = all.split_off(GAPS_MAX / 2).into_iter().collect();
            // Halve the estimates, because compactions drop tombstones without reporting it and old estimates become
            // too high.
            self.gaps.values_mut().for_each(|gap| gap.tombstones /= 2);
        }
        self.gaps.insert(start, gap);
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::put;
    use super::*;

    /// Returns the empty key ranges that a scan of `snapshot` would skip.
    fn usable(gaps: &Gaps, snapshot: u64) -> Vec<String> {
        let (mut found, mut from) = (Vec::new(), b"a".to_vec());
        while let Some((start, to)) = gaps.nearest(&from, b"z", false, snapshot) {
            found.push(format!("{}..{}", start.escape_ascii(), to.escape_ascii()));
            from = to;
        }
        found
    }

    #[test]
    fn a_gap_serves_later_snapshots_and_is_split_by_a_row() {
        let gaps = Gaps::default();
        gaps.record_gap(b"c", b"m", 1000, 5);
        assert_eq!(usable(&gaps, 5), ["c..m"]);
        assert!(usable(&gaps, 4).is_empty());
        gaps.before_write(&[put("f", ""), put("m", "")], 6);
        assert_eq!(usable(&gaps, 7), ["c..f", "f\\x00..m"]);
    }

    #[test]
    fn a_scan_that_a_write_has_overtaken_needs_a_second_one() {
        let gaps = Gaps::default();
        gaps.before_write(&[put("x", "")], 6);
        gaps.record_gap(b"c", b"m", 1000, 5);
        gaps.record_gap(b"c", b"m", 1000, 5);
        assert!(usable(&gaps, 9).is_empty());
        // Another write happens during the next scan. That scan still confirms the empty range, because every write
        // that the scan could not see has already split the range.
        gaps.before_write(&[put("f", "")], 7);
        gaps.record_gap(b"c", b"m", 1000, 6);
        assert_eq!(usable(&gaps, 7), ["c..f", "f\\x00..m"]);
    }

    #[test]
    fn a_full_table_keeps_the_gaps_that_save_most() {
        let gaps = Gaps::default();
        gaps.record_gap(b"b", b"c", 1 << 20, 1);
        for n in 0..3 * GAPS_MAX {
            gaps.record_gap(format!("d{n:05}a").as_bytes(), format!("d{n:05}b").as_bytes(), 40, 1);
        }
        let left = usable(&gaps, 1);
        assert!(left.len() <= GAPS_MAX && left[0] == "b..c");
    }
}
