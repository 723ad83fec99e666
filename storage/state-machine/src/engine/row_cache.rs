//! A cache for the rows that commands read repeatedly: callers, rooms, the rooms' counters, memberships and the clock.
//! It is kept across writes of the state, because the next log entries mostly read the same rows.

#[expect(
    clippy::disallowed_types,
    reason = "only used for lookups, so its order affects nothing"
)]
use std::collections::HashMap;

use foldhash::fast::RandomState;

use crate::engine::view::Change;
#[cfg(doc)]
use crate::engine::view::Overlay;

/// The maximum number of cached rows. It is enough for a few hundred rooms and their senders, and takes at most 5 MiB
/// with keys. A full cache is cleared, and the next log entry caches the rows that are still in use again.
const ROWS_MAX: usize = 4096;
/// Values larger than this are not cached, because the rows that commands read repeatedly are small.
const VALUE_BYTES_MAX: usize = 1024;

/// Cached values of some keys of the state; `None` means that the row does not exist. Code that writes the state must
/// update the cache (see [`Overlay::into_changes_and_cache`]) or discard it.
#[derive(Debug, Clone, Default)]
pub struct RowCache {
    /// A hash map for speed, because most reads of apply are served here. Never iterate over it: the order differs
    /// between nodes.
    #[expect(
        clippy::disallowed_types,
        reason = "only used for lookups, so its order affects nothing"
    )]
    rows: HashMap<Vec<u8>, Option<Vec<u8>>, RandomState>,
    /// The rows that it may hold beyond [`ROWS_MAX`].
    extra_rows: usize,
}

impl RowCache {
    /// Lets the cache hold `factor` times as many rows as by default.
    #[doc(hidden)]
    pub fn set_factor(&mut self, factor: usize) {
        self.extra_rows = factor.saturating_sub(1) * ROWS_MAX;
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&Option<Vec<u8>>> {
        self.rows.get(key)
    }

    pub(crate) fn insert(&mut self, key: &[u8], value: &Option<Vec<u8>>) {
        if value.as_ref().is_some_and(|value| value.len() > VALUE_BYTES_MAX) {
            return;
        }
        if self.rows.len() >= ROWS_MAX + self.extra_rows {
            self.rows.clear();
        }
        self.rows.insert(key.to_vec(), value.clone());
    }

    /// Updates the cache with changes to the state. New rows are not cached until they are read, because most are
    /// messages.
    pub(crate) fn apply_changes(&mut self, changes: &[Change]) {
        for change in changes {
            match change {
                Change::Put { key, value } if value.len() > VALUE_BYTES_MAX => {
                    self.rows.remove(key);
                }
                Change::Put { key, value } => {
                    if let Some(row) = self.rows.get_mut(key) {
                        row.get_or_insert_default().clone_from(value);
                    }
                }
                Change::Delete { key } => {
                    if let Some(row) = self.rows.get_mut(key) {
                        *row = None;
                    }
                }
                // Clear the whole cache. That is acceptable because range deletions are rare: they occur, for example,
                // when a room is deleted or the journal is trimmed.
                Change::DeleteRange { .. } => self.rows.clear(),
            }
        }
    }
}
