//! Finds key ranges that have no rows but still use disk space. [`super::deleted`] does not know those that were deleted
//! before the database was opened.
//!
//! The search splits the keys at the gap between two rows, and goes on in each part that is large on disk.

use quorate_state_machine::engine::view::successor;
use rocksdb::{DB, Range};

use super::deleted::{KeyRange, WORTHWHILE_BYTES};
use super::rocks_options::read_options;

/// The maximum number of splits in one call. A GiB takes a few thousand. The next call goes on with the rest.
const SPLITS_MAX: usize = 20_000;

#[derive(Debug)]
pub(super) struct EmptyRangeSearch {
    /// The first and last key of each part that is left. There is at most one part for each bit of a key.
    parts: Vec<(Vec<u8>, Vec<u8>)>,
}

impl EmptyRangeSearch {
    pub(super) fn new() -> Self {
        Self {
            parts: vec![(Vec::new(), vec![u8::MAX])],
        }
    }

    /// Returns the next empty ranges that are worth a compaction.
    pub(super) fn advance(&mut self, db: &DB) -> Result<Vec<KeyRange>, rocksdb::Error> {
        let is_large = |(from, to): &KeyRange| {
            from < to && db.get_approximate_sizes(&[Range::new(from, to)])[0] >= WORTHWHILE_BYTES
        };
        let mut options = read_options();
        options.fill_cache(false);
        let (mut rows, mut found) = (db.raw_iterator_opt(options), Vec::new());
        for _ in 0..SPLITS_MAX {
            let Some((first, last)) = self.parts.pop() else { break };
            let middle = middle(&first, &last);
            rows.seek(&middle);
            rows.status()?;
            let after = rows.key().unwrap_or(&last).min(&last).to_vec();
            match rows.valid() {
                true => rows.prev(),
                false => rows.seek_to_last(),
            }
            rows.status()?;
            let before = rows.key().unwrap_or(&first).max(&first).to_vec();
            found.extend(Some((successor(&before), after.clone())).filter(is_large));
            self.parts
                .extend([(first, before), (after, last)].into_iter().filter(is_large));
        }
        Ok(found)
    }
}

/// Returns a key that is greater than `first` and not greater than `last`.
fn middle(first: &[u8], last: &[u8]) -> Vec<u8> {
    let shared = first.iter().zip(last).take_while(|(a, b)| a == b).count();
    let low = first.get(shared).copied().unwrap_or(0);
    [&last[..shared], &[low + (last[shared] - low).div_ceil(2)]].concat()
}
