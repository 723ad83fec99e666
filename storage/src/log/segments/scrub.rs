//! Checks the segments of an open log on the disk, as the next start would.

use std::io;
use std::sync::Arc;

use super::record::Reader;
use super::{Segments, files};
use crate::small_file;

/// One pass over the segments that were needed when it began, newest first.
#[derive(Debug)]
pub struct LogScrub {
    segments: Arc<Segments>,
    left: Vec<u64>,
    /// The records of the next segment must reach up to this number.
    end: u64,
}

impl LogScrub {
    pub(in crate::log) fn begin(segments: Arc<Segments>) -> Self {
        let shared = segments.shared();
        let (left, end) = (shared.numbers.iter().copied().collect(), shared.next_record);
        drop(shared);
        Self { segments, left, end }
    }

    /// Checks one segment, and returns its size, or `None` after the last one. Damage gives `InvalidData`.
    pub fn check_next(&mut self) -> io::Result<Option<u64>> {
        let Some(number) = self.left.pop() else { return Ok(None) };
        let path = files::path_of(&self.segments.dir, number);
        match small_file::read_uncached(&path).and_then(|bytes| self.check(number, &bytes)) {
            // The file of a segment that was purged meanwhile may already hold another one.
            Err(_) if number < self.segments.first_segment() => Ok(None),
            Err(error) if small_file::is_damage(&error) => {
                let reason = format!("{} is damaged: {error}", path.display());
                Err(io::Error::new(io::ErrorKind::InvalidData, reason))
            }
            checked => checked.map(Some),
        }
    }

    fn check(&mut self, number: u64, bytes: &[u8]) -> io::Result<u64> {
        let damaged = |at: usize| io::Error::new(io::ErrorKind::InvalidData, format!("no valid record at byte {at}"));
        let (header, mut reader) = Reader::begin(bytes, number).ok_or_else(|| damaged(0))?;
        while reader.number < self.end {
            reader.next().ok_or_else(|| damaged(reader.at))?;
        }
        self.end = header.next_record;
        Ok(bytes.len() as u64)
    }
}
