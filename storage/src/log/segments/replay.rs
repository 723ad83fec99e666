//! Reconstructs the log by reading its segments, from the first needed one to the end. Changes nothing on disk.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;

use super::record::{Change, HEADER_BYTES, Reader, SegmentHeader};
use super::runs::{RecordLocation, Runs};
use super::{Tail, files};
use crate::error::OpenError;
use crate::log::cache::Cache;
use crate::log::queue::Recovered;
use crate::log::{LogOptions, LogState, Record};

pub(in crate::log) struct Replayed {
    pub(in crate::log) recovered: Recovered,
    pub(super) runs: Runs,
    pub(super) numbers: BTreeSet<u64>,
    /// `None` if no segment has been written yet.
    pub(super) tail: Option<Tail>,
    /// Whether non-zero bytes follow the tail, left by a torn write or by an earlier use of the file.
    pub(super) has_trailing_bytes: bool,
    /// Segments whose files can be used again.
    pub(super) unused: Vec<u64>,
    /// A description of segments that exist beyond the readable end of the log. If set, the disk has lost the data in
    /// between.
    pub(in crate::log) unreachable_segments: Option<String>,
}

/// Reads the log in `dir`, which may be missing.
pub(in crate::log) fn replay(dir: &Path, options: &LogOptions) -> Result<Replayed, OpenError> {
    replay_with(dir, options, &mut |_| {})
}

/// Like `replay`, but calls `show` for each entry read. This includes entries that were truncated later, whose indexes
/// then appear again.
pub(in crate::log) fn replay_with(
    dir: &Path,
    options: &LogOptions,
    show: &mut dyn FnMut(&Record),
) -> Result<Replayed, OpenError> {
    let failed = |error| OpenError::io(format!("read the log in {}", dir.display()), error);
    let numbers = match files::numbers(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Default::default(),
        read => read.map_err(failed)?,
    };
    let mut newest = None;
    for number in numbers.iter().rev() {
        if let Some(begin) = read_header(dir, *number).map_err(failed)? {
            newest = Some((*number, begin.first_segment));
            break;
        }
    }
    let mut log = Log::new(options, show);
    let Some((newest, first)) = newest else {
        return Ok(log.end(numbers.into_iter().collect(), None));
    };
    let beyond = log.segments(dir, &numbers, first..=newest).map_err(failed)?;
    if beyond.is_none() {
        log.check()
            .map_err(|reason| OpenError::corrupt(format!("the log in {}", dir.display()), reason))?;
    }
    let unused = numbers.into_iter().filter(|number| !(first..=newest).contains(number));
    Ok(log.end(unused.collect(), beyond))
}

/// Reads a damaged log for a caller that already has the entries below index `needed`. Starts at the newest segment
/// before which all entries are below `needed`, and stops at the next damage. Returns `None` if there is no such
/// segment.
pub(in crate::log) fn replay_damaged(
    dir: &Path,
    options: &LogOptions,
    needed: u64,
    show: &mut dyn FnMut(&Record),
) -> Option<Replayed> {
    let numbers = files::numbers(dir).ok()?;
    // Treat an unreadable segment as damaged.
    let mut newest_first = numbers
        .iter()
        .rev()
        .filter_map(|number| Some((*number, read_header(dir, *number).ok()??)))
        .peekable();
    let newest = newest_first.peek()?.0;
    let (first, _) = newest_first.find(|(_, begin)| begin.last.map_or(0, |last| last.index + 1) <= needed)?;
    let mut log = Log::new(options, show);
    let beyond = log
        .segments(dir, &numbers, first..=newest)
        .unwrap_or_else(|error| Some(format!("a segment that cannot be read ({error}), and what follows it")));
    Some(log.end(Vec::new(), beyond))
}

/// Returns the first record of a segment, or `None` if the segment has no complete write. That is normal: files are
/// prepared before they are needed, and a crash may have torn the first write.
fn read_header(dir: &Path, number: u64) -> io::Result<Option<SegmentHeader>> {
    let bytes = std::fs::read(files::path_of(dir, number))?;
    let begun = Reader::begin(&bytes, number);
    Ok(begun.and_then(|(begin, reader)| has_complete_write(reader).then_some(begin)))
}

/// Returns whether `reader` reaches the end of a complete write.
fn has_complete_write(mut reader: Reader<'_>) -> bool {
    while let Some((_, end)) = reader.next() {
        if end {
            return true;
        }
    }
    false
}

/// The log as replayed so far.
struct Log<'a> {
    on_entry: &'a mut dyn FnMut(&Record),
    group: u32,
    state: LogState,
    /// The index of the first entry. The log holds the entries with `first <= index < next`.
    first: u64,
    next: u64,
    cache: Cache,
    runs: Runs,
    numbers: BTreeSet<u64>,
    tail: Option<Tail>,
    has_trailing_bytes: bool,
}

impl<'a> Log<'a> {
    fn new(options: &LogOptions, show: &'a mut dyn FnMut(&Record)) -> Self {
        Self {
            on_entry: show,
            group: options.group,
            state: LogState::default(),
            first: 0,
            next: 0,
            cache: Cache::new(options.cache_bytes_max),
            runs: Runs::default(),
            numbers: BTreeSet::new(),
            tail: None,
            has_trailing_bytes: false,
        }
    }

    /// Reads the `wanted` segments in order. If one is missing or does not continue the log, returns a description of
    /// it and the segments after it.
    fn segments(
        &mut self,
        dir: &Path,
        numbers: &BTreeSet<u64>,
        wanted: RangeInclusive<u64>,
    ) -> io::Result<Option<String>> {
        let (first, newest) = (*wanted.start(), *wanted.end());
        for number in wanted {
            let begun = match numbers.contains(&number) {
                true => self.segment(dir, number, number == first)?,
                false => Err("it is missing".to_owned()),
            };
            if let Err(why) = begun {
                let beyond = format!("segment {number} ({why}), and others up to segment {newest}");
                return Ok(Some(beyond));
            }
        }
        Ok(None)
    }

    /// Reads one segment. The inner error says why it does not continue the log.
    fn segment(&mut self, dir: &Path, number: u64, is_first: bool) -> io::Result<Result<(), String>> {
        let path = files::path_of(dir, number);
        let bytes = std::fs::read(&path)?;
        let Some((begin, mut reader)) = Reader::begin(&bytes, number) else {
            return Ok(Err("its beginning is damaged".to_owned()));
        };
        if begin.group != self.group {
            return Ok(Err(format!("it belongs to another Raft group, group {}", begin.group)));
        }
        if is_first {
            self.begin(&begin);
        } else if self
            .tail
            .as_ref()
            .is_none_or(|tail| tail.next_record != begin.next_record)
        {
            return Ok(Err("records before it are missing or damaged".to_owned()));
        }
        // Apply the records of a write only once its last record has been read.
        let mut write = Vec::new();
        let mut whole = reader.clone();
        // The first write begins at offset 0.
        let (mut last_write, mut next_write) = (0, 0);
        loop {
            let (offset, record) = (reader.at as u64, reader.number);
            let Some((change, end)) = reader.next() else { break };
            let bytes = reader.at as u64 - offset;
            write.push((change, offset, record, bytes));
            if end {
                for (change, offset, record, bytes) in write.drain(..) {
                    if let Err(why) = self.apply(change, number, offset, record, bytes) {
                        return Ok(Err(why));
                    }
                }
                last_write = std::mem::replace(&mut next_write, reader.at as u64);
                whole = reader.clone();
            }
        }
        self.has_trailing_bytes = bytes[whole.at..].iter().any(|byte| *byte != 0);
        self.numbers.insert(number);
        self.tail = Some(Tail {
            segment: number,
            file: File::options().read(true).write(true).open(&path)?,
            last_write,
            offset: whole.at as u64,
            next_record: whole.number,
        });
        Ok(Ok(()))
    }

    fn begin(&mut self, begin: &SegmentHeader) {
        self.state = begin.state();
        self.next = self.state.last.map_or(0, |last| last.index + 1);
        self.first = self.next;
    }

    fn apply(&mut self, change: Change, segment: u64, offset: u64, record: u64, bytes: u64) -> Result<(), String> {
        match change {
            Change::Entry(entry) => {
                let index = entry.id.index;
                if self.first == self.next {
                    self.first = index;
                } else if index != self.next {
                    return Err(format!(
                        "entry {index} follows entry {}, but entries must be consecutive",
                        self.next - 1
                    ));
                }
                self.next = index + 1;
                self.state.last = Some(entry.id);
                self.runs.push(RecordLocation {
                    index,
                    segment,
                    offset,
                    record,
                    bytes,
                });
                (self.on_entry)(&entry);
                self.cache.push(entry);
                self.cache.evict(Some(index));
            }
            Change::Vote(vote) => self.state.vote = Some(vote),
            Change::Committed(committed) => self.state.committed = committed,
            Change::Truncate { from, last } => {
                self.next = from;
                self.first = self.first.min(from);
                self.state.last = last;
                self.runs.truncate(from);
                self.cache.truncate(from);
            }
            Change::Purge(upto) => {
                let first = upto.index + 1;
                self.state.purged = Some(upto);
                if first >= self.next {
                    self.next = first;
                    self.state.last = Some(upto);
                }
                self.first = self.first.max(first);
                self.runs.purge(first);
                self.cache.purge(first);
            }
        }
        Ok(())
    }

    /// Fails if entries are missing between the last purged entry and the first stored one.
    fn check(&self) -> Result<(), String> {
        match self.state.purged {
            Some(purged) if self.first < self.next && self.first != purged.index + 1 => {
                Err(format!("entries between {purged} and index {} are missing", self.first))
            }
            _ => Ok(()),
        }
    }

    fn end(self, unused: Vec<u64>, beyond: Option<String>) -> Replayed {
        let cached = self.cache.first().unwrap_or(self.next);
        let mut uncached = Vec::new();
        for run in self.runs.iter() {
            let (from, to) = (run.first.max(self.first), run.next.min(cached));
            if from < to {
                // Estimate each entry's size as `Record::cost_bytes` counts it, which is its size on disk plus a
                // constant.
                let each = run.bytes / (run.next - run.first) + COST_DIFFERENCE;
                uncached.push((to, each * (to - from)));
            }
        }
        Replayed {
            recovered: Recovered {
                state: self.state,
                first: self.first,
                next: self.next,
                cache: self.cache,
                uncached,
            },
            runs: self.runs,
            numbers: self.numbers,
            tail: self.tail,
            has_trailing_bytes: self.has_trailing_bytes,
            unused,
            unreachable_segments: beyond,
        }
    }
}

/// The difference between [`crate::log::Record::cost_bytes`] and the size of a record on disk.
const COST_DIFFERENCE: u64 = 64 - (HEADER_BYTES as u64 + 24);
