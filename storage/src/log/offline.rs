//! Reads a log that no process has open: its extent, and the entries that are still readable.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use super::cache::Budget;
use super::disk_log::{CURRENT, Files, SEGMENTS, mark_of};
use super::mark::MarkFile;
use super::segments::{self, Segments};
use super::store::Store;
use super::{LogOptions, LogState, Record};
use crate::error::OpenError;

/// The number of bytes read at a time from a log that is stored in RocksDB (format 1). This is one block of a RocksDB
/// table. Any damage destroys at least a whole block.
const READ_BYTES_MAX: usize = 64 << 10;

/// The contents of a log that no process has open.
pub struct OfflineLog {
    /// The state of the readable part of the log.
    pub state: LogState,
    /// The last entry, if there is one that was not purged.
    pub last: Option<Record>,
    /// A description of the data that the disk has lost, if any.
    pub lost: Option<String>,
    /// The indexes of the readable entries.
    pub entries: Range<u64>,
    files: Option<Files>,
}

impl std::fmt::Debug for OfflineLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LogAtRest")
            .field("state", &self.state)
            .field("lost", &self.lost)
            .field("entries", &self.entries)
            .finish_non_exhaustive()
    }
}

impl OfflineLog {
    /// Returns the entries from index `from` on. Stops before `bytes_max` would be exceeded, but returns at least one
    /// entry if there is any.
    pub fn read(&self, from: u64, bytes_max: usize) -> io::Result<Vec<Record>> {
        match &self.files {
            Some(files) => files.read(from, self.entries.end, &mut Budget::new(bytes_max)),
            None => Ok(Vec::new()),
        }
    }
}

/// Reads the log in `dir`. The caller already has the entries below index `needed`, so damage to those does not matter.
/// Calls `show` for each entry read, including entries that were truncated later. In that case their indexes appear
/// again with the entries that replaced them.
///
/// A format 1 log is opened as it is at node startup. Any other log is only read.
pub fn inspect_log(dir: &Path, needed: u64, show: &mut dyn FnMut(&Record)) -> Result<OfflineLog, OpenError> {
    let options = LogOptions {
        cache_bytes_max: 0,
        ..LogOptions::default()
    };
    let mut log = if dir.join(SEGMENTS).exists() {
        in_segments(&dir.join(SEGMENTS), &options, needed, show)?
    } else if dir.join(CURRENT).exists() {
        in_rocksdb(dir, &options, needed, show)?
    } else {
        OfflineLog {
            state: LogState::default(),
            last: None,
            lost: Some("there is no log".to_owned()),
            entries: 0..0,
            files: None,
        }
    };
    let last = log.state.last.filter(|last| log.entries.contains(&last.index));
    log.last = last.and_then(|last| log.read(last.index, 0).ok()?.pop());
    if log.lost.is_none() {
        log.lost = loss_against_mark(dir, &log.state);
    }
    Ok(log)
}

fn in_segments(
    dir: &Path,
    options: &LogOptions,
    needed: u64,
    show: &mut dyn FnMut(&Record),
) -> Result<OfflineLog, OpenError> {
    let log = match segments::replay_with(dir, options, show) {
        Ok(log) if log.unreachable_segments.is_none() => log,
        damaged => match segments::replay_damaged(dir, options, needed, show) {
            Some(log) => log,
            None => damaged?,
        },
    };
    let lost = log.unreachable_segments.clone();
    let (segments, recovered) = Segments::read_only(dir, log);
    Ok(OfflineLog {
        state: recovered.state,
        last: None,
        lost,
        entries: recovered.first..recovered.next,
        files: Some(Files::Segments(Arc::new(segments))),
    })
}

fn in_rocksdb(
    dir: &Path,
    options: &LogOptions,
    needed: u64,
    show: &mut dyn FnMut(&Record),
) -> Result<OfflineLog, OpenError> {
    let store = Store::open(dir, options)?;
    let recovered = store.recover(options.cache_bytes_max)?;
    let mut log = OfflineLog {
        state: recovered.state,
        last: None,
        lost: None,
        entries: recovered.first..recovered.next,
        files: Some(Files::Rocks(Arc::new(store))),
    };
    let mut next = needed.clamp(recovered.first, recovered.next);
    let mut last = None;
    while next < log.entries.end {
        match log.read(next, READ_BYTES_MAX) {
            Ok(records) => {
                records.iter().for_each(&mut *show);
                next += records.len() as u64;
                last = records.last().map(|record| record.id);
            }
            Err(error) => {
                log.lost = Some(error.to_string());
                log.entries.end = next;
                log.state.last = last;
            }
        }
    }
    Ok(log)
}

/// Compares the log with its mark, the file that records how far the log was synced. If the log has less than that,
/// returns a description of what the mark recorded.
fn loss_against_mark(dir: &Path, found: &LogState) -> Option<String> {
    let path = MarkFile::path_of(dir);
    // Check first that the mark file exists, because opening it would create it.
    if !path.exists() {
        return None;
    }
    match MarkFile::open(&path) {
        Ok((_, marked)) => {
            let lost = marked.filter(|marked| !mark_of(found).covers(marked));
            lost.map(|marked| format!("it had {marked}"))
        }
        Err(error) => Some(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use bytes::Bytes;

    use super::*;
    use crate::log::{DiskLog, LogId, LogStore, Vote};

    fn entry(term: u64, index: u64) -> Record {
        Record {
            id: LogId { term, leader: 1, index },
            payload: Bytes::from(vec![term as u8; 3]),
        }
    }

    #[test]
    fn a_log_is_read_without_being_touched() {
        for format_1 in [false, true] {
            let tmp = tempfile::tempdir().unwrap();
            let dir = tmp.path().join("log");
            let open = |dir: &Path| {
                let options = LogOptions {
                    format_1,
                    ..LogOptions::default()
                };
                DiskLog::open(dir, options, Arc::new(|reason| panic!("{reason}"))).unwrap()
            };
            let log = open(&dir);
            let (tell, receiver) = channel();
            let done = || -> crate::log::Done {
                let tell = tell.clone();
                Box::new(move |result: io::Result<()>| tell.send(result.is_ok()).unwrap())
            };
            let vote = Vote {
                term: 2,
                leader: 1,
                committed: true,
            };
            log.save_vote(vote, done());
            log.append((0..5).map(|index| entry(1, index)).collect(), done());
            log.truncate_after(Some(2), done());
            log.append(vec![entry(2, 3)], done());
            assert!((0..4).all(|_| receiver.recv().unwrap()));
            drop(log);

            let mut shown = Vec::new();
            let seen = inspect_log(&dir, 0, &mut |entry| shown.push(entry.id)).unwrap();
            assert_eq!((&seen.last, &seen.lost), (&Some(entry(2, 3)), &None));
            assert_eq!(seen.state.vote, Some(vote));
            assert_eq!(
                (shown.first(), shown.last()),
                (Some(&entry(1, 0).id), Some(&entry(2, 3).id))
            );
            let records = seen.read(0, usize::MAX).unwrap();
            assert_eq!(records, [entry(1, 0), entry(1, 1), entry(1, 2), entry(2, 3)]);
            drop(seen);
            assert_eq!(open(&dir).read(0, 4, usize::MAX).unwrap(), records);
        }
        let tmp = tempfile::tempdir().unwrap();
        let missing = inspect_log(&tmp.path().join("log"), 0, &mut |_| panic!("there is none")).unwrap();
        assert_eq!(missing.state, LogState::default());
    }
}
