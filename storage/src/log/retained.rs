//! Tracks the size and age of the log's entries, for purging by size and by age.
//!
//! The figures are not kept per entry, but as samples (`Sample`) about 1 MiB or ten seconds apart. The entries between
//! two samples count as equally large, and as young as the later sample. Entries that existed when the log was opened
//! count as appended at that time, and the size of the uncached ones is estimated.

use std::collections::VecDeque;
use std::time::Duration;

/// tokio's `Instant`, which follows the simulated clock if there is one.
pub(super) use tokio::time::Instant;

/// A sample of the log's size and age is recorded after `SAMPLE_BYTES` of entries or after `SAMPLE_INTERVAL`, whichever
/// comes first. So a purge by size deletes at most this many bytes (plus one entry) more than necessary.
const SAMPLE_BYTES: u64 = 1 << 20;
const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);

/// The maximum number of samples, enough for 4 GiB or 11 hours. Beyond it every second sample is dropped, so older
/// entries are tracked more coarsely.
const SAMPLES_MAX: usize = 4096;

/// The cumulative size of the log and the time, recorded at a boundary between two entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Sample {
    /// The sample covers the entries below this index.
    next: u64,
    /// The total size of those entries, counted from an arbitrary origin.
    bytes: u64,
    /// The time when the last of those entries was appended.
    at: Instant,
}

#[derive(Debug)]
pub(super) struct Retained {
    start: Sample,
    /// The samples strictly between `start` and `end`, in ascending order.
    samples: VecDeque<Sample>,
    end: Sample,
}

impl Retained {
    /// Creates the tracker for an empty log whose entries will begin at index `first`.
    pub(super) fn new(first: u64, now: Instant) -> Self {
        let mark = Sample {
            next: first,
            bytes: 0,
            at: now,
        };
        Self {
            start: mark,
            samples: VecDeque::new(),
            end: mark,
        }
    }

    pub(super) fn bytes(&self) -> u64 {
        self.end.bytes - self.start.bytes
    }

    /// Adds the entries `first..next`, which total `bytes`. They must follow the current end, but an empty log may
    /// begin at any index.
    pub(super) fn push(&mut self, first: u64, next: u64, bytes: u64, now: Instant) {
        assert!(first < next, "the range must not be empty");
        if self.start.next == self.end.next {
            self.start.next = first;
            self.start.at = now;
            self.end = self.start;
        }
        let last = self.samples.back().copied().unwrap_or(self.start);
        let far =
            self.end.bytes - last.bytes >= SAMPLE_BYTES || now.saturating_duration_since(last.at) >= SAMPLE_INTERVAL;
        if far && self.end.next > last.next {
            self.samples.push_back(self.end);
            if self.samples.len() > SAMPLES_MAX {
                let mut keep = false;
                self.samples.retain(|_| {
                    keep = !keep;
                    keep
                });
            }
        }
        self.end = Sample {
            next,
            bytes: self.end.bytes + bytes,
            at: now,
        };
    }

    /// Drops the entries from index `from` on. The append time of the new last entry is unknown. So the entries after
    /// the last remaining sample are treated as if they were appended when the dropped ones were.
    pub(super) fn truncate(&mut self, from: u64) {
        let from = from.max(self.start.next);
        if from < self.end.next {
            self.end.bytes = self.bytes_below(from);
            self.end.next = from;
            while self.samples.back().is_some_and(|mark| mark.next >= from) {
                self.samples.pop_back();
            }
        }
    }

    /// Drops the entries below index `first`, which may be beyond the end.
    pub(super) fn purge(&mut self, first: u64) {
        if first >= self.end.next {
            *self = Self::new(first, self.end.at);
        } else if first > self.start.next {
            self.start.bytes = self.bytes_below(first);
            self.start.next = first;
            while self.samples.front().is_some_and(|mark| mark.next <= first) {
                self.samples.pop_front();
            }
        }
    }

    /// See [`super::LogStore::index_to_keep_bytes`].
    pub(super) fn index_to_keep_bytes(&self, bytes: u64) -> Option<u64> {
        if self.bytes() <= bytes {
            return None;
        }
        let at = self.samples.partition_point(|mark| self.end.bytes - mark.bytes > bytes);
        Some(self.samples.get(at).unwrap_or(&self.end).next - 1)
    }

    /// See [`super::LogStore::index_older_than`].
    pub(super) fn index_older_than(&self, age: Duration, now: Instant) -> Option<u64> {
        let old = |mark: &Sample| now.saturating_duration_since(mark.at) > age;
        if self.start.next < self.end.next && old(&self.end) {
            return Some(self.end.next - 1);
        }
        let at = self.samples.partition_point(old);
        Some(self.samples.get(at.checked_sub(1)?)?.next - 1)
    }

    /// Returns the total size of the entries below `next`, on the scale of `Sample::bytes`. Interpolates linearly between
    /// two samples.
    fn bytes_below(&self, next: u64) -> u64 {
        let at = self.samples.partition_point(|mark| mark.next <= next);
        let below = at.checked_sub(1).map_or(&self.start, |at| &self.samples[at]);
        let above = self.samples.get(at).unwrap_or(&self.end);
        let part = |whole: u64| u128::from(whole) * u128::from(next - below.next) / u128::from(above.next - below.next);
        let part = part(above.bytes - below.bytes);
        below.bytes + u64::try_from(part).expect("a part of a u64 fits into a u64")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KIB: u64 = 1 << 10;
    const MIB: u64 = 1 << 20;

    fn after(begin: Instant, seconds: u64) -> Instant {
        begin + Duration::from_secs(seconds)
    }

    /// Returns a tracker with entries 1..=1000 of 100 KiB each, appended one per second.
    fn filled() -> (Retained, Instant) {
        let begin = Instant::now();
        let mut retained = Retained::new(0, begin);
        (1..=1000).for_each(|n| retained.push(n, n + 1, 100 * KIB, after(begin, n)));
        (retained, begin)
    }

    #[test]
    fn the_kept_size_is_just_below_the_limit() {
        let (retained, _) = filled();
        assert_eq!(retained.bytes(), 1000 * 100 * KIB);
        for bytes in (0..retained.bytes()).step_by(33_333) {
            let index = retained.index_to_keep_bytes(bytes).unwrap();
            let kept = (1000 - index) * 100 * KIB;
            assert!(
                kept <= bytes && kept + SAMPLE_BYTES + 200 * KIB > bytes,
                "{kept} of {bytes}"
            );
        }
        assert_eq!(retained.index_to_keep_bytes(0), Some(1000));
        assert_eq!(retained.index_to_keep_bytes(1000 * 100 * KIB), None);
    }

    #[test]
    fn the_index_by_age_is_accurate_to_one_sample() {
        let (retained, begin) = filled();
        let now = after(begin, 1100);
        for age in 100..1099 {
            let index = retained.index_older_than(Duration::from_secs(age), now);
            // Entry n was appended at second n.
            let oldest = 1100 - age - 1;
            match index {
                None => assert!(oldest <= 11, "{age}"),
                Some(index) => assert!(index <= oldest && index + 11 >= oldest, "{index} for {age}"),
            }
        }
        assert_eq!(retained.index_older_than(Duration::from_secs(99), now), Some(1000));
        assert_eq!(retained.index_older_than(Duration::from_secs(1100), now), None);
    }

    /// Entries that were appended before a long idle period keep their own age. They do not get the age of the entries
    /// appended after it.
    #[test]
    fn a_pause_does_not_make_entries_young() {
        let begin = Instant::now();
        let mut retained = Retained::new(0, begin);
        (0..5).for_each(|n| retained.push(n, n + 1, 1, begin));
        retained.push(5, 6, 1, after(begin, 3600));
        assert_eq!(
            retained.index_older_than(Duration::from_secs(60), after(begin, 3601)),
            Some(4)
        );
    }

    #[test]
    fn cuts_are_counted_in_proportion() {
        let (mut retained, begin) = filled();
        retained.purge(501);
        assert_eq!(retained.bytes(), 500 * 100 * KIB);
        retained.truncate(801);
        assert_eq!(retained.bytes(), 300 * 100 * KIB);
        assert_eq!(retained.index_to_keep_bytes(0), Some(800));
        let all = Duration::ZERO;
        assert_eq!(retained.index_older_than(all, after(begin, 2000)), Some(800));
        assert_eq!(
            retained.index_older_than(Duration::from_secs(1000), after(begin, 1400)),
            None
        );
        retained.push(801, 802, MIB, after(begin, 2000));
        assert_eq!(retained.bytes(), 300 * 100 * KIB + MIB);
        retained.truncate(0);
        assert_eq!(retained.bytes(), 0);
        assert_eq!(retained.index_to_keep_bytes(0), None);
        assert_eq!(retained.index_older_than(all, after(begin, 9999)), None);
        retained.push(501, 502, 7, after(begin, 2001));
        assert_eq!((retained.bytes(), retained.index_to_keep_bytes(6)), (7, Some(501)));
        retained.purge(5000);
        assert_eq!((retained.bytes(), retained.index_to_keep_bytes(0)), (0, None));
        retained.push(5000, 5001, 7, after(begin, 2002));
        assert_eq!((retained.bytes(), retained.index_to_keep_bytes(0)), (7, Some(5000)));
    }

    #[test]
    fn marks_are_bounded_and_stay_usable() {
        let begin = Instant::now();
        let mut retained = Retained::new(0, begin);
        let entries = 10 * SAMPLES_MAX as u64;
        (0..entries).for_each(|n| retained.push(n, n + 1, MIB, after(begin, n)));
        assert!(retained.samples.len() <= SAMPLES_MAX);
        assert_eq!(retained.bytes(), entries * MIB);
        for kept in [0, 10, 100, 1000, entries - 100] {
            let index = retained.index_to_keep_bytes(kept * MIB).unwrap();
            assert!(entries - 1 - index <= kept, "{index} for {kept}");
        }
        let index = retained.index_to_keep_bytes(100 * MIB).unwrap();
        assert!(index <= entries - 95, "recent entries are tracked precisely: {index}");
    }
}
