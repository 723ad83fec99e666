//! Throttles compactions so that they do not delay requests.
//!
//! A compaction occupies a core for seconds. The nodes of a cluster hold the same rows, so they tend to compact at the
//! same time. Under load, a compaction therefore sleeps most of the time. This leaves a core free for requests, and
//! spreads the work over the period in which the rows are written or read.
//!
//! RocksDB's own limit, in bytes per second, is either too low for a burst or too high to matter. Instead, the throttle
//! is a compaction filter, which RocksDB calls for each row. It keeps every row and sleeps at intervals. Deleted and
//! overwritten rows do not reach the filter, so they are dropped without any sleep.

use std::ffi::CStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use rocksdb::compaction_filter::{CompactionFilter, Decision};
use rocksdb::compaction_filter_factory::{CompactionFilterContext, CompactionFilterFactory};

/// The filter's name in RocksDB's OPTIONS files.
const NAME: &CStr = c"quorate.pace";

/// The number of level 0 tables that triggers a compaction.
pub(super) const COMPACT_FROM: u64 = 8;
/// How much a compaction sleeps. In each pair `(tables, ratio)`, `ratio` is the ratio of sleep to work while level 0
/// has fewer than `tables` tables. So the further compaction falls behind the writes, the less it sleeps. From the last
/// pair's number of tables on, it does not sleep at all, because RocksDB will soon slow down writes.
const SLEEP_RATIOS: [(u64, u32); 3] = [(11, 7), (14, 3), (BEHIND_FROM, 1)];
/// From this many tables on, large writes pause. The pause doubles with each further table, up to about a second.
const BEHIND_FROM: u64 = 16;
const PAUSE_MIN: Duration = Duration::from_millis(8);
const DOUBLINGS_MAX: u64 = 7;
/// With this many full memtables, large writes pause too. With one more, RocksDB slows down all writes.
const UNFLUSHED_MAX: u64 = 2;
const UNFLUSHED_PAUSE: Duration = Duration::from_millis(250);
/// The number of level 0 tables at which RocksDB slows down writes. At `STOP_AT` it stops them.
pub(super) const SLOW_DOWN_FROM: u64 = 28;
pub(super) const STOP_AT: u64 = 44;
/// This much waiting work counts as one more table. With several jobs, level 0 can stay small while deeper levels fall
/// behind, and RocksDB slows down writes at 64 GiB.
pub(super) const PENDING_BYTES_PER_TABLE: u64 = 1 << 30;

/// After this time without reads or writes, the node counts as idle and compactions do not sleep.
const IDLE_AFTER: Duration = Duration::from_millis(100);
/// Reads count only if this many come within [`IDLE_AFTER`], because the node's own polls read too.
const BUSY_READS: u64 = 50;
/// The minimum working time between two sleeps. It is long compared to a context switch, and short compared to the
/// fsync and round trip that a request waits for anyway.
const WORK_MIN: Duration = Duration::from_millis(1);
/// The maximum length of one sleep. A period of work takes much longer than [`WORK_MIN`] only if the thread was
/// stalled, and a stall should not cause a longer sleep.
const SLEEP_MAX: Duration = Duration::from_millis(20);
/// The clock is read after this many rows, or after `BYTES_PER_CLOCK_CHECK` bytes. Either takes a few tenths of a
/// millisecond. Reading the clock for every row would cost more than some rows do.
const ROWS_PER_CLOCK_CHECK: usize = 128;
const BYTES_PER_CLOCK_CHECK: usize = 64 << 10;

/// See [`super::StateStore::write_pause`].
pub(super) fn write_pause(level0_tables: u64, pending_bytes: u64, unflushed: u64) -> Duration {
    // A large state often has many GiB of waiting work. It causes a pause from half of RocksDB's limit on.
    let tables = level0_tables.max(pending_bytes / (2 * PENDING_BYTES_PER_TABLE));
    let excess = tables.checked_sub(BEHIND_FROM);
    let pause = excess.map_or(Duration::ZERO, |excess| {
        PAUSE_MIN * (1_u32 << excess.min(DOUBLINGS_MAX))
    });
    match unflushed >= UNFLUSHED_MAX {
        true => pause.max(UNFLUSHED_PAUSE),
        false => pause,
    }
}

/// The current load on the state, as reported by readers and writers.
#[derive(Debug)]
pub(super) struct Load {
    began: Instant,
    /// The time of the last read or write, since `began`.
    last_use_us: AtomicU64,
    /// The number of level 0 tables, refreshed by a read or write at most once per [`IDLE_AFTER`].
    level0_tables: AtomicU64,
    counted_us: AtomicU64,
    reads: AtomicU64,
    /// When `reads` last reached a multiple of [`BUSY_READS`].
    reads_us: AtomicU64,
    /// The number of callers that are waiting for a compaction.
    waiters: AtomicUsize,
}

impl Load {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            began: Instant::now(),
            // No read or write of the state has been recorded yet.
            last_use_us: AtomicU64::new(0),
            level0_tables: AtomicU64::new(0),
            counted_us: AtomicU64::new(0),
            reads: AtomicU64::new(0),
            reads_us: AtomicU64::new(0),
            waiters: AtomicUsize::new(0),
        })
    }

    /// Disables sleeping until the returned guard is dropped. Used while a caller waits for compactions to free disk
    /// space.
    pub(super) fn unthrottle(&self) -> Unthrottled<'_> {
        self.waiters.fetch_add(1, Ordering::Relaxed);
        Unthrottled(self)
    }

    pub(super) fn record_read(&self, young_tables: impl FnOnce() -> u64) {
        if self.count_read(Instant::now) {
            self.record_use(young_tables);
        }
    }

    /// Returns whether this read ends a quick run of [`BUSY_READS`].
    fn count_read(&self, now: impl FnOnce() -> Instant) -> bool {
        if !(self.reads.fetch_add(1, Ordering::Relaxed) + 1).is_multiple_of(BUSY_READS) {
            return false;
        }
        let now_us = self.us_at(now());
        now_us.saturating_sub(self.reads_us.swap(now_us, Ordering::Relaxed)) <= IDLE_AFTER.as_micros() as u64
    }

    /// Records a write or many reads. Counting the tables takes a RocksDB lock, so `young_tables` is only called
    /// occasionally.
    pub(super) fn record_use(&self, young_tables: impl FnOnce() -> u64) {
        let now_us = self.us_at(Instant::now());
        self.last_use_us.store(now_us, Ordering::Relaxed);
        let counted_us = self.counted_us.load(Ordering::Relaxed);
        if now_us.saturating_sub(counted_us) >= IDLE_AFTER.as_micros() as u64 {
            self.counted_us.store(now_us, Ordering::Relaxed);
            self.level0_tables.store(young_tables(), Ordering::Relaxed);
        }
    }

    #[cfg(test)]
    pub(super) fn is_in_use(&self) -> bool {
        self.last_use_us.load(Ordering::Relaxed) > 0
    }

    pub(super) fn is_idle(&self, now: Instant) -> bool {
        let quiet_us = self.us_at(now).saturating_sub(self.last_use_us.load(Ordering::Relaxed));
        quiet_us > IDLE_AFTER.as_micros() as u64
    }

    /// Returns the current ratio of sleep to work.
    fn sleep_ratio(&self, now: Instant) -> u32 {
        if self.is_idle(now) || self.waiters.load(Ordering::Relaxed) > 0 {
            return 0;
        }
        let young_tables = self.level0_tables.load(Ordering::Relaxed);
        let rest = SLEEP_RATIOS.iter().find(|(fewer_than, _)| young_tables < *fewer_than);
        rest.map_or(0, |(_, rest)| *rest)
    }

    fn us_at(&self, now: Instant) -> u64 {
        now.duration_since(self.began).as_micros() as u64
    }
}

/// See [`Load::unthrottle`].
pub(super) struct Unthrottled<'a>(&'a Load);

impl Drop for Unthrottled<'_> {
    fn drop(&mut self) {
        self.0.waiters.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Creates a [`ThrottleFilter`] for each compaction.
pub(super) struct ThrottleFactory(pub(super) Arc<Load>);

impl CompactionFilterFactory for ThrottleFactory {
    type Filter = ThrottleFilter;

    fn create(&mut self, _: CompactionFilterContext) -> ThrottleFilter {
        ThrottleFilter {
            load: self.0.clone(),
            rows: 0,
            bytes: 0,
            worked_since: Instant::now(),
        }
    }

    fn name(&self) -> &CStr {
        NAME
    }
}

/// The filter that throttles one compaction.
pub(super) struct ThrottleFilter {
    load: Arc<Load>,
    /// The rows processed since the clock was last read.
    rows: usize,
    bytes: usize,
    worked_since: Instant,
}

impl ThrottleFilter {
    /// Returns how long to sleep, or `None` if the filter has not worked long enough yet.
    fn sleep_time(&self, now: Instant) -> Option<Duration> {
        let worked = now.duration_since(self.worked_since);
        (worked >= WORK_MIN).then(|| (worked * self.load.sleep_ratio(now)).min(SLEEP_MAX))
    }
}

impl CompactionFilter for ThrottleFilter {
    fn filter(&mut self, _level: u32, key: &[u8], value: &[u8]) -> Decision {
        self.rows += 1;
        self.bytes += key.len() + value.len();
        if self.rows >= ROWS_PER_CLOCK_CHECK || self.bytes >= BYTES_PER_CLOCK_CHECK {
            (self.rows, self.bytes) = (0, 0);
            if let Some(rest) = self.sleep_time(Instant::now()) {
                std::thread::sleep(rest);
                self.worked_since = Instant::now();
            }
        }
        Decision::Keep
    }

    fn name(&self) -> &CStr {
        NAME
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a `Load` with `young_tables` level 0 tables, and the time of its last use.
    fn load(young_tables: u64) -> (Arc<Load>, Instant) {
        let load = Load::new();
        load.level0_tables.store(young_tables, Ordering::Relaxed);
        let now = load.began + Duration::from_secs(5);
        load.last_use_us.store(load.us_at(now), Ordering::Relaxed);
        (load, now)
    }

    fn paced(load: &Arc<Load>, worked_since: Instant) -> ThrottleFilter {
        let mut paced = ThrottleFactory(load.clone()).create(CompactionFilterContext {
            is_full_compaction: false,
            is_manual_compaction: false,
        });
        paced.worked_since = worked_since;
        paced
    }

    #[test]
    fn compaction_sleeps_less_as_it_falls_behind() {
        let rests: Vec<u32> = (0..SLOW_DOWN_FROM)
            .map(|tables| {
                let (load, now) = load(tables);
                load.sleep_ratio(now)
            })
            .collect();
        assert!(rests.is_sorted_by(|before, after| before >= after), "{rests:?}");
        assert_eq!(rests[usize::try_from(COMPACT_FROM).unwrap()], 7);
        assert_eq!(rests.last(), Some(&0));
    }

    #[test]
    fn large_writes_pause_after_the_sleeps_end_and_before_rocksdb_slows_down() {
        for tables in 0..STOP_AT {
            let (load, now) = load(tables);
            assert_eq!(write_pause(tables, 0, 1).is_zero(), load.sleep_ratio(now) > 0);
        }
        assert_eq!(write_pause(SLOW_DOWN_FROM - 4, 0, 0).as_secs(), 1);
        assert_eq!(write_pause(0, 60 << 30, 0).as_secs(), 1);
        assert_eq!(write_pause(0, 0, 2), UNFLUSHED_PAUSE);
    }

    #[test]
    fn polls_are_not_load() {
        let is_load = |every_ms: u64| {
            let load = Load::new();
            (1..1000_u64).any(|read| load.count_read(|| load.began + Duration::from_millis(read * every_ms)))
        };
        assert!(!is_load(5));
        assert!(is_load(1));
    }

    #[test]
    fn an_idle_state_is_not_throttled() {
        let (load, now) = load(COMPACT_FROM);
        assert_eq!(load.sleep_ratio(now + IDLE_AFTER), 7);
        assert_eq!(load.sleep_ratio(now + IDLE_AFTER + Duration::from_millis(1)), 0);
        assert_eq!(Load::new().sleep_ratio(now), 0, "no sleep before the first use");
    }

    #[test]
    fn sleep_is_proportional_to_work_and_bounded() {
        let (load, now) = load(COMPACT_FROM);
        let rest_after = |work: Duration| paced(&load, now - work).sleep_time(now);
        assert_eq!(rest_after(WORK_MIN - Duration::from_micros(1)), None);
        assert_eq!(rest_after(WORK_MIN), Some(7 * WORK_MIN));
        assert_eq!(rest_after(2 * WORK_MIN), Some(14 * WORK_MIN));
        assert_eq!(rest_after(Duration::from_secs(2)), Some(SLEEP_MAX));
    }

    #[test]
    fn an_awaited_compaction_is_not_throttled() {
        let (load, now) = load(COMPACT_FROM);
        let (one, other) = (load.unthrottle(), load.unthrottle());
        assert_eq!(load.sleep_ratio(now), 0);
        drop(one);
        assert_eq!(load.sleep_ratio(now), 0);
        drop(other);
        assert_eq!(load.sleep_ratio(now), 7);
    }

    #[test]
    fn large_rows_and_many_rows_trigger_a_clock_check() {
        let (load, _) = load(COMPACT_FROM);
        load.last_use_us.store(u64::MAX, Ordering::Relaxed);
        for (rows, value) in [(ROWS_PER_CLOCK_CHECK, &[][..]), (1, &[0; BYTES_PER_CLOCK_CHECK])] {
            let mut paced = paced(
                &load,
                Instant::now().checked_sub(WORK_MIN).expect("the uptime is long enough"),
            );
            let before = paced.worked_since;
            for row in 1..=rows {
                assert_eq!(paced.worked_since, before, "row {row}");
                assert!(matches!(paced.filter(1, &[], value), Decision::Keep));
            }
            assert!(paced.worked_since >= before + 8 * WORK_MIN, "it has slept");
        }
    }

    #[test]
    fn tables_are_counted_now_and_then() {
        let load = Load::new();
        load.counted_us.store(load.us_at(Instant::now()), Ordering::Relaxed);
        load.record_use(|| unreachable!("counted a moment ago"));
        load.counted_us.store(0, Ordering::Relaxed);
        let long_ago = load
            .began
            .checked_sub(2 * IDLE_AFTER)
            .expect("the uptime is long enough");
        let load = Load {
            began: long_ago,
            ..Arc::into_inner(load).unwrap()
        };
        load.record_use(|| 9);
        assert_eq!(load.level0_tables.load(Ordering::Relaxed), 9);
    }
}
