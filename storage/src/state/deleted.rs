//! Tracks the deleted key ranges that may still use disk space.
//!
//! RocksDB deletes a range by writing a tombstone. The rows are only dropped when a compaction processes both them and
//! the tombstone. RocksDB schedules that itself after large deletions, or when later writes reach those tables.
//! This list lets [`super::StateStore::reclaim`] compact exactly the deleted ranges right away.

/// The maximum number of tracked ranges, about 100 bytes each. RocksDB frees the space of further ranges on its own
/// schedule.
const RANGES_MAX: usize = 10_000;

/// Ranges that take less disk space than this are not worth a separate compaction, which rewrites the tables (about 64
/// MiB each) at both ends of the range.
pub(super) const WORTHWHILE_BYTES: u64 = 1 << 20;

/// The start (inclusive) and end (exclusive) of a range of keys.
pub(super) type KeyRange = (Vec<u8>, Vec<u8>);

#[derive(Debug, Default)]
pub(super) struct DeletedRanges {
    ranges: Vec<KeyRange>,
}

impl DeletedRanges {
    pub(super) fn extend(&mut self, ranges: impl IntoIterator<Item = KeyRange>) {
        let capacity = RANGES_MAX - self.ranges.len();
        self.ranges.extend(ranges.into_iter().take(capacity));
    }

    /// Removes and returns all ranges in key order. Ranges that touch or overlap are merged.
    pub(super) fn take(&mut self) -> Vec<KeyRange> {
        let mut ranges = std::mem::take(&mut self.ranges);
        ranges.sort();
        let mut merged: Vec<KeyRange> = Vec::new();
        for (from, to) in ranges {
            match merged.last_mut() {
                Some((_, last_to)) if *last_to >= from => {
                    if *last_to < to {
                        *last_to = to;
                    }
                }
                _ => merged.push((from, to)),
            }
        }
        merged
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(from: &str, to: &str) -> KeyRange {
        (from.into(), to.into())
    }

    #[test]
    fn ranges_that_touch_become_one() {
        let mut deleted = DeletedRanges::default();
        deleted.extend([range("m", "p"), range("a", "c")]);
        deleted.extend([range("c", "d"), range("n", "o"), range("q", "r"), range("o", "pp")]);
        assert_eq!(deleted.take(), [range("a", "d"), range("m", "pp"), range("q", "r")]);
        assert_eq!(deleted.take(), []);
    }

    #[test]
    fn there_is_a_bound() {
        let mut deleted = DeletedRanges::default();
        for n in 0..RANGES_MAX + 5 {
            deleted.extend([range(&format!("{n:06}a"), &format!("{n:06}b"))]);
        }
        assert_eq!(deleted.take().len(), RANGES_MAX);
    }
}
