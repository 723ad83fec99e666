//! Deletes small ranges row by row.
//!
//! After each new range tombstone, the next read sorts all range tombstones of the memtable again. A deleted room is about
//! twenty ranges, and most of them are empty or small. Tombstones of single rows have no such cost.

use quorate_state_machine::{Change, Fatal, View};

/// A range with more rows is deleted with a range tombstone.
const ROWS_MAX: usize = 128;
/// The limit for the rows of all ranges in one write. Further ranges use range tombstones, unless they are empty.
const ROWS_OF_A_WRITE_MAX: usize = 8192;

/// Replaces small range deletions with deletions of single rows. The result has the same effect on `state`.
pub(super) fn replace(state: &dyn View, changes: Vec<Change>) -> Result<Vec<Change>, Fatal> {
    let mut replaced = Vec::with_capacity(changes.len());
    let (mut rows_left, mut has_put) = (ROWS_OF_A_WRITE_MAX, false);
    for change in changes {
        has_put |= matches!(change, Change::Put { .. });
        match change {
            // Convert a range only if no put precedes it in this write, because `state` does not yet contain the rows
            // of those puts. Apply writes its range deletions first, so they all qualify.
            Change::DeleteRange { from, to } if !has_put => {
                let (rows_max, mut keys) = (ROWS_MAX.min(rows_left), Vec::new());
                state.visit(&from, &to, false, rows_max + 1, &mut |key, _| {
                    keys.push(key.to_vec());
                    Ok(())
                })?;
                if keys.len() <= rows_max {
                    rows_left -= keys.len();
                    replaced.extend(keys.into_iter().map(|key| Change::Delete { key }));
                } else {
                    // Start the range at the first existing row, so that repeated deletions from the front of a queue
                    // do not produce overlapping range tombstones.
                    let from = keys.swap_remove(0);
                    replaced.push(Change::DeleteRange { from, to });
                }
            }
            other => replaced.push(other),
        }
    }
    Ok(replaced)
}
