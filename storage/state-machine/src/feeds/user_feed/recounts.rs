//! Skips repeated events with unread counts. Such an event carries the present counts, so a reader needs only the last
//! one after a bulk redaction or a run of replies.

use std::collections::{BTreeMap, BTreeSet};

use crate::feeds::journal::{Change, Touched};
use crate::ids::Revision;

/// Returns the journal items of redactions and replies whose recipients all get their unread counts from a later item
/// up to `through`. Each item is named by its revision and its index in that revision.
pub(super) fn superseded(changes: &[Change], through: Revision) -> BTreeSet<(Revision, usize)> {
    let (mut highest_seqs, mut threads) = (BTreeMap::new(), BTreeSet::new());
    let mut superseded = BTreeSet::new();
    for change in changes.iter().rev().filter(|change| change.rev <= through) {
        let is_redaction = matches!(change.touched[..], [Touched::Redacted { .. }, ..]);
        for (item, touched) in change.touched.iter().enumerate().rev() {
            let is_superseded = match *touched {
                Touched::Unread { room, seq } if is_redaction => {
                    let is_covered = highest_seqs.get(&room).is_some_and(|later| *later >= seq);
                    if !is_covered {
                        highest_seqs.insert(room, seq);
                    }
                    is_covered
                }
                Touched::Thread { room, thread } => !threads.insert((room, thread)),
                _ => false,
            };
            if is_superseded {
                superseded.insert((change.rev, item));
            }
        }
    }
    superseded
}
