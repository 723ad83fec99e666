//! Updates the mark, which records how far the log is synced (see [`super::mark`]), around each write of an on-disk
//! log. The mark is written after the log. If the write moves the mark backward, as a truncation does, the mark is also
//! written before the log.

use std::io;

use quorate_state_machine::planted::{Bug, is_planted};

use super::mark::{Mark, MarkFile};
use super::queue::{Batch, Op};
use super::writer::Disk;

/// The files that store the log's entries.
pub(super) trait Backend: Send + 'static {
    /// Writes the batch atomically. It is not called again after an error.
    fn write(&mut self, batch: &Batch, sync: bool) -> io::Result<()>;
}

pub(super) struct Marked<M> {
    medium: M,
    file: MarkFile,
    /// The last log id and vote that were most recently written to the mark file, which records how far the log is
    /// synced.
    mark: Mark,
}

impl<M> Marked<M> {
    /// Writes `mark`, which describes the log's current contents, to `file`.
    pub(super) fn new(medium: M, mut file: MarkFile, mark: Mark) -> io::Result<Self> {
        file.write(&mark)?;
        Ok(Self { medium, file, mark })
    }

    fn after(&self, batch: &Batch) -> Mark {
        let votes = batch.ops.iter().rev();
        let vote = votes
            .filter_map(|op| if let Op::Vote(vote) = op { Some(*vote) } else { None })
            .next();
        Mark {
            last: batch.end,
            vote: vote.or(self.mark.vote),
        }
    }
}

impl<M: Backend> Disk for Marked<M> {
    fn commit(&mut self, batch: &Batch) -> io::Result<()> {
        let after = self.after(batch);
        if !after.covers(&self.mark) {
            self.file.write(&after)?;
            self.file.sync()?;
        }
        self.medium.write(batch, !is_left_unsynced(batch))?;
        self.file.write(&after)?;
        self.mark = after;
        Ok(())
    }
}

/// Returns `true` only if a planted bug (a deliberate bug that tests switch on) skips the sync.
fn is_left_unsynced(batch: &Batch) -> bool {
    let vote_only = || batch.ops.iter().all(|op| matches!(op, Op::Vote(_) | Op::Noop));
    is_planted(Bug::AckBeforeFsync) || (is_planted(Bug::VoteNotSynced) && vote_only())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::log::tests::suite::{id, record};

    /// A medium on which every write fails.
    struct Broken;

    impl Backend for Broken {
        fn write(&mut self, _: &Batch, _: bool) -> io::Result<()> {
            Err(io::Error::other("broken"))
        }
    }

    /// Returns what the mark file records as synced after a write of `op` has failed. Before the write, it records
    /// entry 9 of term 1.
    fn mark_after(path: &Path, op: Op, end: u64) -> Mark {
        let (file, _) = MarkFile::open(path).unwrap();
        let before = Mark {
            last: Some(id(1, 9)),
            vote: None,
        };
        let mut disk = Marked::new(Broken, file, before).unwrap();
        disk.commit(&Batch::of(vec![op], Some(id(1, end)))).unwrap_err();
        MarkFile::open(path).unwrap().1.unwrap()
    }

    #[test]
    fn the_mark_is_never_ahead_of_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let mark = mark_after(&dir.path().join("m"), Op::Append(vec![record(1, 10)]), 10);
        assert_eq!(mark.last, Some(id(1, 9)));
    }

    #[test]
    fn the_mark_is_lowered_before_the_log_is_cut() {
        let dir = tempfile::tempdir().unwrap();
        let cut = Op::Truncate {
            from: 5,
            last: Some(id(1, 4)),
        };
        assert_eq!(mark_after(&dir.path().join("m"), cut, 4).last, Some(id(1, 4)));
    }
}
