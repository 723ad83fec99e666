//! The index from log entries to their positions in the segments. It has one item per run of consecutively written
//! entries, not per entry, and a run is read from disk as a whole. A run takes about 48 bytes of memory, and a log of
//! 512 MiB has 8,192 runs.

use std::collections::VecDeque;

/// The size at which a run ends. A run also ends with its segment.
const RUN_BYTES: u64 = 64 << 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Run {
    /// The run holds the entries `first <= index < next`. Truncated entries may follow them on disk.
    pub(super) first: u64,
    pub(super) next: u64,
    pub(super) segment: u64,
    /// The offset of the run's first record in the segment file. `record` is that record's number.
    pub(super) offset: u64,
    pub(super) record: u64,
    /// The length from `offset` to the end of the last record.
    pub(super) bytes: u64,
}

/// The position and size of one entry's record on disk.
#[derive(Debug, Clone, Copy)]
pub(super) struct RecordLocation {
    pub(super) index: u64,
    pub(super) segment: u64,
    pub(super) offset: u64,
    pub(super) record: u64,
    pub(super) bytes: u64,
}

/// The runs of all entries, in index order.
#[derive(Debug, Default)]
pub(super) struct Runs {
    runs: VecDeque<Run>,
    /// Whether the last run can still grow.
    open: bool,
}

impl Runs {
    pub(super) fn push(&mut self, location: RecordLocation) {
        let end = location.offset + location.bytes;
        if let Some(last) = self.runs.back_mut()
            && self.open
            && last.segment == location.segment
            && last.bytes < RUN_BYTES
        {
            last.next = location.index + 1;
            last.bytes = end - last.offset;
            return;
        }
        self.open = true;
        self.runs.push_back(Run {
            first: location.index,
            next: location.index + 1,
            segment: location.segment,
            offset: location.offset,
            record: location.record,
            bytes: location.bytes,
        });
    }

    /// Drops the entries from index `from` on.
    pub(super) fn truncate(&mut self, from: u64) {
        while self.runs.back().is_some_and(|last| last.first >= from) {
            self.runs.pop_back();
        }
        if let Some(last) = self.runs.back_mut() {
            last.next = last.next.min(from);
        }
        self.open = false;
    }

    /// Drops the runs whose entries are all below index `first`.
    pub(super) fn purge(&mut self, first: u64) {
        while self.runs.front().is_some_and(|run| run.next <= first) {
            self.runs.pop_front();
        }
    }

    /// Returns the run that contains the entry at `index`.
    pub(super) fn find(&self, index: u64) -> Option<Run> {
        let behind = self.runs.partition_point(|run| run.next <= index);
        self.runs.get(behind).copied().filter(|run| run.first <= index)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Run> {
        self.runs.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn push(runs: &mut Runs, segment: u64, indexes: std::ops::Range<u64>, bytes: u64) {
        for index in indexes {
            runs.push(RecordLocation {
                index,
                segment,
                offset: 100 + index * bytes,
                record: 1000 + index,
                bytes,
            });
        }
    }

    fn first_segment(runs: &Runs) -> Option<u64> {
        runs.iter().next().map(|run| run.segment)
    }

    fn ranges(runs: &Runs) -> Vec<(u64, u64)> {
        runs.iter().map(|run| (run.first, run.next)).collect()
    }

    #[test]
    fn entries_of_a_segment_are_kept_together_up_to_a_size() {
        let mut runs = Runs::default();
        push(&mut runs, 1, 0..5, 30 << 10);
        push(&mut runs, 2, 5..6, 10);
        assert_eq!(ranges(&runs), [(0, 3), (3, 5), (5, 6)]);
        let run = runs.find(4).unwrap();
        assert_eq!((run.first, run.offset, run.record), (3, 100 + 3 * (30 << 10), 1003));
        assert_eq!(run.bytes, 2 * (30 << 10));
        assert_eq!(runs.find(6), None);
    }

    #[test]
    fn what_replaces_truncated_entries_is_another_run() {
        let mut runs = Runs::default();
        push(&mut runs, 1, 0..10, 10);
        runs.truncate(4);
        push(&mut runs, 1, 4..6, 10);
        assert_eq!(ranges(&runs), [(0, 4), (4, 6)]);
        runs.truncate(0);
        assert_eq!(first_segment(&runs), None);
    }

    #[test]
    fn purged_runs_go() {
        let mut runs = Runs::default();
        push(&mut runs, 1, 0..5, 10);
        push(&mut runs, 2, 5..9, 10);
        runs.purge(4);
        assert_eq!(first_segment(&runs), Some(1));
        runs.purge(5);
        assert_eq!((first_segment(&runs), runs.find(4)), (Some(2), None));
        runs.purge(99);
        assert_eq!(runs.find(8), None);
    }
}
