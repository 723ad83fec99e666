//! Stores the log in segment files, with one write and one sync for each batch of changes.
//!
//! Entries, votes, truncations and purges are stored as records in the order in which they were made (see [`record`]),
//! in segments of a fixed size (see [`files`]). The first record of a segment holds the log's state after all earlier
//! segments, so segments whose entries are purged can be deleted. Each write is atomic: it is valid as a whole or not
//! at all.
//!
//! At startup, all needed segments are read and verified ([`replay`]). A segment's records end where no intact record
//! follows. In the last segment, such an end is assumed to be a write that a crash tore and that was never
//! acknowledged. The mark (see [`super::mark`]) detects if this is wrong. Missing records in an earlier segment, or a
//! missing segment, are damage.

mod files;
mod record;
mod replay;
mod runs;
mod scrub;

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use files::{Files, Spares};
use record::{Change, Encoder, Reader, SegmentHeader};
pub(super) use replay::{Replayed, replay, replay_damaged, replay_with};
use runs::{RecordLocation, Runs};
pub use scrub::LogScrub;

use super::cache::Budget;
use super::marked::Backend;
use super::queue::{Batch, Op, Recovered};
use super::{LogId, LogOptions, LogState, Record};
use crate::small_file;

/// The state that readers and the writer share.
#[derive(Debug)]
pub(super) struct Segments {
    dir: PathBuf,
    pub(super) spares: Arc<Spares>,
    /// The lock is held for look-ups only.
    shared: Mutex<Shared>,
    /// The log's file lock, held as long as a reader or the writer exists.
    _lock: Option<File>,
}

#[derive(Debug, Default)]
struct Shared {
    runs: Runs,
    /// The numbers of the segments that are still needed.
    numbers: BTreeSet<u64>,
    /// The number of the first record that is not written yet.
    next_record: u64,
}

impl Segments {
    /// Opens the replayed log for writing, or starts a new log if it has no segments.
    pub(super) fn start(
        dir: &Path,
        options: &LogOptions,
        log: Replayed,
        lock: Option<File>,
    ) -> io::Result<(Arc<Self>, Writer, Recovered)> {
        std::fs::create_dir_all(dir)?;
        small_file::sync_dir(dir.parent().unwrap_or(dir))?;
        let Replayed {
            recovered,
            runs,
            numbers,
            tail,
            has_trailing_bytes: scraps,
            unused,
            unreachable_segments: _,
        } = log;
        let spares = Arc::new(Spares::new(dir, options.segment_bytes, unused));
        let mut files = Files::new(spares.clone());
        let tail = match tail {
            Some(tail) => {
                // Clear the leftover bytes after the end of the log. An old record among them could be mistaken for the
                // continuation of the next write.
                if scraps {
                    files::clear(&tail.file, tail.offset)?;
                }
                // Write the last batch again, because after a crash it may exist only in the page cache. All earlier
                // writes were synced.
                files::rewrite(&tail.file, tail.last_write, tail.offset)?;
                tail.file.sync_data()?;
                files.prepare_in_background(tail.segment + 1)?;
                tail
            }
            // There is no segment yet. The first write begins one.
            None => Tail {
                segment: 0,
                file: files.take(1)?,
                last_write: 0,
                offset: u64::MAX,
                next_record: 0,
            },
        };
        let segments = Arc::new(Self {
            dir: dir.to_owned(),
            spares,
            shared: Mutex::new(Shared {
                runs,
                numbers,
                next_record: tail.next_record,
            }),
            _lock: lock,
        });
        let writer = Writer {
            segments: segments.clone(),
            files,
            group: options.group,
            tail,
            state: recovered.state,
            encoder: Encoder::default(),
        };
        Ok((segments, writer, recovered))
    }

    /// Opens the replayed log read-only.
    pub(super) fn read_only(dir: &Path, log: Replayed) -> (Self, Recovered) {
        let segments = Self {
            dir: dir.to_owned(),
            spares: Arc::new(Spares::new(dir, 0, [])),
            shared: Mutex::new(Shared {
                runs: log.runs,
                numbers: log.numbers,
                next_record: log.tail.map_or(0, |tail| tail.next_record),
            }),
            _lock: None,
        };
        (segments, log.recovered)
    }

    /// Deletes the files of purged segments that were kept for reuse, if the disk is filling up.
    pub(super) fn reclaim(&self) {
        self.spares.trim();
    }

    /// Returns the id of the entry at `index`, which must exist.
    pub(super) fn id_at(&self, index: u64) -> io::Result<LogId> {
        let records = self.read(index, index + 1, &mut Budget::new(0))?;
        let record = records.first().ok_or_else(|| self.damaged(index))?;
        Ok(record.id)
    }

    /// Returns the entries with `from <= index < to`, as far as the budget allows. All of them must exist.
    pub(super) fn read(&self, from: u64, to: u64, budget: &mut Budget) -> io::Result<Vec<Record>> {
        let mut records = Vec::new();
        let mut next = from;
        while next < to {
            let run = self.shared().runs.find(next).ok_or_else(|| self.damaged(next))?;
            // Disk reads are rare, so the files are not kept open.
            let file = File::open(files::path_of(&self.dir, run.segment))?;
            let mut bytes = vec![0; usize::try_from(run.bytes).map_err(io::Error::other)?];
            file.read_exact_at(&mut bytes, run.offset)?;
            let mut reader = Reader::new(&bytes, run.record);
            let end = run.next.min(to);
            while next < end {
                let (change, _) = reader.next().ok_or_else(|| self.damaged(next))?;
                // Skip other records, such as votes, between the entries.
                if let Change::Entry(record) = change
                    && record.id.index == next
                {
                    if !budget.take(record.cost_bytes()) {
                        return Ok(records);
                    }
                    records.push(record);
                    next += 1;
                }
            }
        }
        Ok(records)
    }

    /// Returns the number of the oldest needed segment, or `u64::MAX` if there is none.
    pub(super) fn first_segment(&self) -> u64 {
        let shared = self.shared();
        shared.numbers.first().copied().unwrap_or(u64::MAX)
    }

    /// Returns the number of the segment that is being written, or 0 if there is none.
    pub(super) fn last_segment(&self) -> u64 {
        self.shared().numbers.last().copied().unwrap_or(0)
    }

    fn damaged(&self, index: u64) -> io::Error {
        let dir = self.dir.display();
        io::Error::new(
            io::ErrorKind::InvalidData,
            format!("the log in {dir} is damaged: entry {index} is missing or corrupt"),
        )
    }

    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().expect("nothing panics while it holds the lock")
    }
}

/// The position of the next write.
#[derive(Debug)]
struct Tail {
    /// The number of the current segment. 0 if there is none yet.
    segment: u64,
    file: File,
    /// The offset at which the last write begins.
    last_write: u64,
    offset: u64,
    next_record: u64,
}

/// Appends batches to the segments.
pub(super) struct Writer {
    segments: Arc<Segments>,
    files: Files,
    group: u32,
    tail: Tail,
    /// The log's state after the last write.
    state: LogState,
    encoder: Encoder,
}

impl Backend for Writer {
    fn write(&mut self, batch: &Batch, sync: bool) -> io::Result<()> {
        let mut changes = changes(batch);
        if changes.is_empty() {
            // A segment counts only if a record follows its header.
            changes.push(PendingRecord::Other(Change::Committed(self.state.committed)));
        }
        let mut next_record = self.tail.next_record;
        let bytes: usize = changes.iter().map(PendingRecord::bytes).sum();
        let full = self.tail.offset.saturating_add(bytes as u64) > self.files.bytes_of(self.tail.segment);
        // If the batch purges whole segments, begin a new segment. The purged segments can be released once the new
        // segment's first record says that they are not needed.
        let first_needed = self.first_needed(batch);
        let begins = full || first_needed.is_some() || batch.ops.contains(&Op::NewSegment);
        let segment = self.tail.segment + u64::from(begins);
        let first_segment = first_needed
            .unwrap_or_else(|| self.segments.first_segment())
            .min(segment);
        self.encoder.clear();
        if begins {
            let LogState {
                purged,
                last,
                committed,
                vote,
            } = self.state;
            let begin = SegmentHeader {
                group: self.group,
                first_segment,
                next_record,
                purged,
                last,
                committed,
                vote,
            };
            self.encoder.begin(segment, &begin);
            if self.tail.segment > 0 {
                self.tail.file = self.files.take(segment)?;
            }
            self.tail.offset = 0;
        }
        // Otherwise a short record after a large entry makes the buffer grow, which copies that entry again.
        self.encoder.bytes.reserve(bytes);
        let mut locations = Vec::new();
        for step in &changes {
            let at = self.encoder.bytes.len();
            match step {
                PendingRecord::Entry(record) => {
                    self.encoder.entry(next_record, record);
                    locations.push(RecordLocation {
                        index: record.id.index,
                        segment,
                        offset: self.tail.offset + at as u64,
                        record: next_record,
                        bytes: (self.encoder.bytes.len() - at) as u64,
                    });
                }
                PendingRecord::Other(change) => self.encoder.change(next_record, change),
            }
            next_record += 1;
        }
        self.encoder.end();
        self.tail.file.write_all_at(&self.encoder.bytes, self.tail.offset)?;
        if sync {
            self.tail.file.sync_data()?;
        }
        self.tail.segment = segment;
        self.tail.offset += self.encoder.bytes.len() as u64;
        self.tail.next_record = next_record;
        self.record_write(batch, locations, begins.then_some(first_segment));
        Ok(())
    }
}

impl Writer {
    /// Returns the first segment that is still needed after `batch`, or `None` if the batch releases no segment.
    fn first_needed(&self, batch: &Batch) -> Option<u64> {
        let first_kept = batch.ops.iter().filter_map(|op| match op {
            Op::Purge(upto) => Some(upto.index + 1),
            Op::NewSegment => Some(0),
            _ => None,
        });
        let first_kept = first_kept.max()?;
        let shared = self.segments.shared();
        let run = shared.runs.iter().find(|run| run.next > first_kept);
        let needed = run.map_or(u64::MAX, |run| run.segment);
        (*shared.numbers.first()? < needed).then_some(needed)
    }

    /// Records that `batch` is on disk, so that readers can find its entries there.
    fn record_write(&mut self, batch: &Batch, locations: Vec<RecordLocation>, first_segment: Option<u64>) {
        let mut shared = self.segments.shared();
        shared.next_record = self.tail.next_record;
        if first_segment.is_some() {
            shared.numbers.insert(self.tail.segment);
        }
        let mut locations = locations.into_iter();
        for op in &batch.ops {
            match op {
                Op::Append(records) => locations
                    .by_ref()
                    .take(records.len())
                    .for_each(|location| shared.runs.push(location)),
                Op::Vote(vote) => self.state.vote = Some(*vote),
                Op::Truncate { from, .. } => shared.runs.truncate(*from),
                Op::Purge(upto) => {
                    self.state.purged = Some(*upto);
                    shared.runs.purge(upto.index + 1);
                }
                Op::NewSegment | Op::Noop => {}
            }
        }
        self.state.last = batch.end;
        if let Some(committed) = batch.committed {
            self.state.committed = committed;
        }
        if let Some(first) = first_segment {
            let needed = shared.numbers.split_off(&first);
            let unneeded = std::mem::replace(&mut shared.numbers, needed);
            drop(shared);
            self.segments.spares.add(unneeded);
        }
    }
}

/// A change to encode. Entries are borrowed to avoid copying them.
enum PendingRecord<'a> {
    Entry(&'a Record),
    Other(Change),
}

impl PendingRecord<'_> {
    /// Returns the approximate encoded size.
    fn bytes(&self) -> usize {
        match self {
            PendingRecord::Entry(record) => record.cost_bytes(),
            PendingRecord::Other(_) => 64,
        }
    }
}

fn changes(batch: &Batch) -> Vec<PendingRecord<'_>> {
    let mut steps = Vec::with_capacity(batch.entries() + 1);
    for op in &batch.ops {
        match op {
            Op::Append(records) => steps.extend(records.iter().map(PendingRecord::Entry)),
            Op::Vote(vote) => steps.push(PendingRecord::Other(Change::Vote(*vote))),
            Op::Truncate { from, last } => steps.push(PendingRecord::Other(Change::Truncate {
                from: *from,
                last: *last,
            })),
            Op::Purge(upto) => steps.push(PendingRecord::Other(Change::Purge(*upto))),
            Op::NewSegment | Op::Noop => {}
        }
    }
    if let Some(committed) = batch.committed {
        steps.push(PendingRecord::Other(Change::Committed(committed)));
    }
    steps
}
