//! The view of the on-disk state that apply and query use.
//!
//! Data in memory is read directly. Reads from a file run as blocking work (`block_in_place`), because a node has only
//! one or two runtime threads and a disk may be slow. Scans skip the [gaps](super::gaps) that deleted rows leave.

use std::time::{Duration, Instant};

use quorate_state_machine::engine::view::{Visitor, successor};
use quorate_state_machine::{Fatal, View};
use rocksdb::perf::{PerfContext, PerfMetric};
use rocksdb::{DB, DBPinnableSlice, ReadOptions, ReadTier, Snapshot};

use super::USER_KEYS_FROM;
use super::damage::DamageAlarm;
use super::gaps::{Gaps, TOMBSTONES_MIN};
use super::read_cache::{ReadCache, ReadCacheAt};
use super::rocks::fatal;
use super::rocks_options::read_options;
use crate::blocking::block_in_place;

/// If a scan skips more than this many known empty key ranges between two rows, it records the whole range between
/// those rows as empty. That merges the small ranges into one.
const JUMPS_MAX: u32 = 2;

pub(super) struct SnapshotView<'a> {
    db: &'a DB,
    /// The options for in-memory lookups in `snapshot`. Must be declared before it, because fields are dropped in
    /// order.
    options: ReadOptions,
    snapshot: Snapshot<'a>,
    /// The sequence number of `snapshot`.
    sequence_number: u64,
    gaps: &'a Gaps,
    cache: Option<ReadCacheAt<'a>>,
    alarm: Option<&'a DamageAlarm>,
    on_wait: Option<&'a dyn Fn(Duration)>,
}

/// A scan in progress.
struct Scan<'a, 'v> {
    reverse: bool,
    /// How many rows are still wanted.
    limit: usize,
    visit: &'a mut Visitor<'v>,
    /// The key that separates the rows visited so far from the rest. It is the lower bound of the rest, or the upper
    /// bound in a reverse scan.
    edge: Vec<u8>,
    /// The tombstones passed since `edge`.
    tombstones: u64,
    jumps: u32,
}

impl Scan<'_, '_> {
    /// Returns whether the empty key range that the scan has passed since `edge` is worth recording, so that later
    /// scans can skip it.
    fn is_gap_worth_recording(&self) -> bool {
        self.tombstones >= TOMBSTONES_MIN || self.jumps > JUMPS_MAX
    }
}

enum ScanEnd {
    Finished,
    /// The next rows are not in memory and must be read from disk.
    NeedsDisk,
}

impl<'a> SnapshotView<'a> {
    pub(super) fn new(db: &'a DB, gaps: &'a Gaps, cache: Option<&'a ReadCache>) -> Self {
        let snapshot = db.snapshot();
        let moment = snapshot.sequence_number();
        Self {
            db,
            options: options_at(&snapshot, ReadTier::BlockCache),
            snapshot,
            sequence_number: moment,
            gaps,
            cache: cache.map(|cache| cache.at(moment)),
            alarm: None,
            on_wait: None,
        }
    }

    pub(super) fn reporting_to(mut self, alarm: &'a DamageAlarm) -> Self {
        self.alarm = Some(alarm);
        self
    }

    pub(super) fn reporting_waits(mut self, on_wait: &'a dyn Fn(Duration)) -> Self {
        self.on_wait = Some(on_wait);
        self
    }

    fn read_files<R>(&self, read: impl FnOnce() -> R) -> R {
        block_in_place(|| {
            let began = Instant::now();
            let result = read();
            if let Some(on_wait) = self.on_wait {
                on_wait(began.elapsed());
            }
            result
        })
    }

    fn failed(&self, error: &rocksdb::Error) -> Fatal {
        self.alarm
            .map_or_else(|| fatal(error), |alarm| alarm.read_failed(error))
    }

    fn find(&self, key: &[u8]) -> Result<Option<DBPinnableSlice<'_>>, rocksdb::Error> {
        match self.db.get_pinned_opt(key, &self.options) {
            Err(error) if is_on_disk_only(&error) => self.read_files(|| {
                let options = options_at(&self.snapshot, ReadTier::All);
                self.db.get_pinned_opt(key, &options)
            }),
            found => found,
        }
    }

    /// Visits the rows between `from` and `to`.
    fn walk(&self, scan: &mut Scan<'_, '_>, from: &[u8], to: &[u8]) -> Result<(), Fatal> {
        if let ScanEnd::NeedsDisk = self.walk_tier(scan, from, to, ReadTier::BlockCache)? {
            self.read_files(|| self.walk_tier(scan, from, to, ReadTier::All))?;
        }
        Ok(())
    }

    /// Visits the remaining rows of the scan, as far as they can be read from `tier`.
    fn walk_tier(&self, scan: &mut Scan<'_, '_>, from: &[u8], to: &[u8], tier: ReadTier) -> Result<ScanEnd, Fatal> {
        let (from, to) = match scan.reverse {
            false => (from.max(scan.edge.as_slice()), to),
            true => (from, to.min(scan.edge.as_slice())),
        };
        if from >= to {
            return Ok(ScanEnd::Finished);
        }
        let mut options = options_at(&self.snapshot, tier);
        options.set_iterate_lower_bound(from);
        options.set_iterate_upper_bound(to);
        let mut rows = self.db.raw_iterator_opt(options);
        // RocksDB's counters are per thread.
        let counters = PerfContext::default();
        let tombstones = || counters.metric(PerfMetric::InternalDeleteSkippedCount);
        let mut before = tombstones();
        match scan.reverse {
            false => rows.seek_to_first(),
            true => rows.seek_to_last(),
        }
        loop {
            scan.tombstones += tombstones().saturating_sub(before);
            let Some((key, value)) = rows.item() else { break };
            self.advance_edge(scan, key);
            (scan.visit)(key, value)?;
            scan.limit -= 1;
            // Stop before advancing, because the next row may need another block to be read.
            if scan.limit == 0 {
                return Ok(ScanEnd::Finished);
            }
            before = tombstones();
            match scan.reverse {
                false => rows.next(),
                true => rows.prev(),
            }
        }
        match rows.status() {
            Ok(()) => Ok(ScanEnd::Finished),
            Err(error) if is_on_disk_only(&error) => Ok(ScanEnd::NeedsDisk),
            Err(error) => Err(self.failed(&error)),
        }
    }

    /// Moves the scan's position (`edge`) past `key`. If it is worthwhile, records the empty key range before `key`, so
    /// that later scans can skip it.
    fn advance_edge(&self, scan: &mut Scan<'_, '_>, key: &[u8]) {
        if scan.is_gap_worth_recording() {
            let (from, to) = match scan.reverse {
                false => (scan.edge.clone(), key),
                true => (successor(key), scan.edge.as_slice()),
            };
            self.gaps.record_gap(&from, to, scan.tombstones, self.sequence_number);
        }
        (scan.tombstones, scan.jumps) = (0, 0);
        scan.edge.clear();
        scan.edge.extend_from_slice(key);
        if !scan.reverse {
            scan.edge.push(0);
        }
    }
}

fn options_at(snapshot: &Snapshot<'_>, tier: ReadTier) -> ReadOptions {
    let mut options = read_options();
    options.set_snapshot(snapshot);
    options.set_read_tier(tier);
    options
}

/// Returns whether a memory-only read failed because the data is on disk.
fn is_on_disk_only(error: &rocksdb::Error) -> bool {
    error.kind() == rocksdb::ErrorKind::Incomplete
}

impl View for SnapshotView<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        let mut found = None;
        self.look(key, &mut |value| {
            found = Some(value.to_vec());
            Ok(())
        })?;
        Ok(found)
    }

    fn look(&self, key: &[u8], look: &mut dyn FnMut(&[u8]) -> Result<(), Fatal>) -> Result<bool, Fatal> {
        if key < USER_KEYS_FROM {
            return Ok(false);
        }
        let mut show = |value: Option<&[u8]>| value.map_or(Ok(false), |value| look(value).map(|()| true));
        if let Some(known) = self.cache.as_ref().and_then(|cache| cache.get(key)) {
            return show(known.as_deref());
        }
        let found = self.find(key).map_err(|error| self.failed(&error))?;
        if let Some(cache) = &self.cache {
            cache.insert(key, found.as_deref());
        }
        show(found.as_deref())
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        let from = from.max(USER_KEYS_FROM);
        let mut scan = Scan {
            reverse,
            limit,
            visit,
            edge: if reverse { to } else { from }.to_vec(),
            tombstones: 0,
            jumps: 0,
        };
        // The range that remains to be scanned.
        let (mut low, mut high) = (from.to_vec(), to.to_vec());
        while low < high && scan.limit > 0 {
            let Some((start, end)) = self.gaps.nearest(&low, &high, reverse, self.sequence_number) else {
                self.walk(&mut scan, &low, &high)?;
                break;
            };
            if reverse {
                self.walk(&mut scan, &end, &high)?;
                high = start;
            } else {
                self.walk(&mut scan, &low, &start)?;
                low = end;
            }
            scan.jumps += 1;
        }
        if scan.limit > 0 && scan.is_gap_worth_recording() {
            // Extend the recorded empty range to the very end of the scanned range, including `from`. Otherwise a later
            // reverse scan would need an iterator for that one key, and the iterator would step through the deleted
            // ranges below it.
            let (from, to) = if reverse {
                (from, &*scan.edge)
            } else {
                (&*scan.edge, to)
            };
            self.gaps.record_gap(from, to, scan.tombstones, self.sequence_number);
        }
        Ok(())
    }
}
