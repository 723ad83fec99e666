//! Removes purged entries from the log's files.
//!
//! A purge leaves the bytes of its entries in three places: in a segment that also has later entries, in spare files,
//! and in the unwritten part of a reused file. So the log first moves on to a file that was never used. Once the earlier
//! entries are purged, all older files are deleted.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::channel;
use std::time::Duration;

use super::queue::Queue;
use super::segments::Segments;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// An erasure in progress. No file is reused until it is dropped. A log may have only one at a time.
pub struct LogErasure {
    queue: Arc<Queue>,
    segments: Arc<Segments>,
    /// The first segment whose file has no earlier entries.
    first_clean: u64,
}

impl LogErasure {
    pub(super) fn start(queue: Arc<Queue>, segments: Arc<Segments>) -> io::Result<Self> {
        segments.spares.is_reuse_paused.store(true, Ordering::SeqCst);
        let mut erasure = Self {
            queue,
            segments,
            first_clean: 0,
        };
        // Skip one segment, because its file may already have been taken from the spares.
        erasure.begin_segment()?;
        erasure.begin_segment()?;
        erasure.first_clean = erasure.segments.last_segment();
        erasure.wait_for_next_file();
        Ok(erasure)
    }

    /// Deletes the older files. Fails unless all entries that the log had at the start are purged. Blocks.
    pub fn finish(self) -> io::Result<()> {
        // This waits until the purge is on disk. It also releases the segments if they had no entries to purge.
        self.begin_segment()?;
        if self.segments.first_segment() < self.first_clean {
            return Err(io::Error::other("the log still has entries from before the erasure"));
        }
        self.segments.spares.remove_before(self.first_clean)
    }

    fn begin_segment(&self) -> io::Result<()> {
        self.wait_for_next_file();
        let (done, result) = channel();
        self.queue
            .begin_segment(Box::new(move |written| drop(done.send(written))));
        result.recv().map_err(io::Error::other)?
    }

    /// Waits here for the next segment's file, so that the writer does not have to.
    fn wait_for_next_file(&self) {
        while self.segments.spares.is_preparing.load(Ordering::SeqCst) {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Drop for LogErasure {
    fn drop(&mut self) {
        self.segments.spares.is_reuse_paused.store(false, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use crate::log::tests::suite::{all, append, id, ids, no_failure, record, records, vote, wait};
    use crate::log::{DiskLog, LogOptions, LogStore};
    use crate::tests::files_with;

    const MARK: &str = "to be erased";

    fn open(dir: &std::path::Path) -> DiskLog {
        let options = LogOptions {
            segment_bytes: 16 << 10,
            ..LogOptions::default()
        };
        DiskLog::open(&dir.join("log"), options, no_failure()).unwrap()
    }

    #[test]
    fn purged_entries_leave_current_spare_and_reused_files() {
        // With no later entries, the whole log is purged before the erasure starts.
        for later in [0, 3] {
            let dir = tempfile::tempdir().unwrap();
            let log = open(dir.path());
            wait(|done| log.save_vote(vote(1), done)).unwrap();
            for index in 0..100 {
                let mut marked = record(1, index);
                marked.payload = MARK.repeat(200).into();
                append(&log, vec![marked]).unwrap();
                if index == 80 || index == 99 && later == 0 {
                    wait(|done| log.purge(id(1, index), done)).unwrap();
                }
            }
            assert!(files_with(dir.path(), MARK).len() > 5);
            if later > 0 {
                log.start_erasure().unwrap().finish().unwrap_err();
            }

            let erasure = log.start_erasure().unwrap();
            append(&log, records(1, 100..100 + later)).unwrap();
            wait(|done| log.purge(id(1, 99), done)).unwrap();
            erasure.finish().unwrap();
            let state = log.state();
            drop(log);
            assert_eq!(files_with(dir.path(), MARK), [""; 0]);

            let log = open(dir.path());
            assert_eq!((log.state(), all(&log)), (state, ids(1, 100..100 + later)));
        }
    }
}
