//! Reads the journal, which [`crate::feeds::journal`] describes, writes and trims.

use std::cmp::Ordering;

use crate::engine::read::Reader;
use crate::engine::rejection::Fatal;
use crate::engine::rows::{JournalRow, JournalStartRow, Row, SystemRow};
use crate::engine::view::{View, successor};
use crate::ids::{Position, Revision, SpaceId};
use crate::lists::keys::{KeyGroup, RowKey, at};
use crate::lists::touched::Touched;

/// One revision in the journal, or the part of it that the reader has not seen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub rev: Revision,
    /// The number of this revision's items that the reader has already seen, and that `touched` leaves out. It is 0
    /// unless the reader stopped inside the revision.
    pub index: u32,
    /// The time of the change, on the replicated clock.
    pub at_ms: u64,
    pub touched: Vec<Touched>,
}

fn reaches<V: View + ?Sized>(read: &Reader<'_, V>, system: &SystemRow, position: Position) -> Result<bool, Fatal> {
    let known = (position.epoch, position.space) == (system.epoch, read.space) && position.revision <= system.revision;
    Ok(known && start(read.view, read.space)?.is_some_and(|start| position.revision >= start))
}

/// Like [`after`], but returns only the changes with these revisions, which must lie after the position.
pub(crate) fn select<V: View + ?Sized>(
    view: &V,
    space: SpaceId,
    position: Position,
    revisions: &[Revision],
) -> Result<Option<Vec<Change>>, Fatal> {
    let read = Reader { view, space };
    if !reaches(&read, &read.system()?, position)? {
        return Ok(None);
    }
    let mut changes = Vec::new();
    for rev in revisions {
        let before = Position::after(position.epoch, space, Revision(rev.0.saturating_sub(1)));
        let mut next = after(view, space, before, 1)?.into_iter().flatten();
        changes.extend(next.find(|change| change.rev == *rev));
    }
    Ok(Some(changes))
}

/// Returns the changes after a position, oldest first. Reads whole log entries, at least one, until it has `limit`
/// changes.
///
/// Returns `None` if the position is older than the journal, from another epoch, or ahead of this state. The reader
/// must then start over.
pub fn after<V: View + ?Sized>(
    view: &V,
    space: SpaceId,
    position: Position,
    limit: usize,
) -> Result<Option<Vec<Change>>, Fatal> {
    let read = Reader { view, space };
    let system = read.system()?;
    if !reaches(&read, &system, position)? {
        return Ok(None);
    }
    let rev = position.revision;
    let (mut changes, mut from) = (Vec::<Change>::new(), Revision(rev.0 + 1));
    // A reader that keeps up stands at the end of a row. It finds the next rows by their keys, without a scan.
    let lookups = if position.index == Position::WHOLE {
        LOOKUPS_MAX
    } else {
        0
    };
    for _ in 0..lookups {
        if from > system.revision || changes.len() >= limit.max(1) {
            return Ok(Some(changes));
        }
        let Some(row) = read.row(at::Journal { rev: from })? else {
            break;
        };
        changes.extend(changes_after(from, &row, position));
        from = changes.last().map_or(from, |last| Revision(last.rev.0 + 1));
    }
    if changes.is_empty() {
        // The row that contains the position may start at an earlier revision.
        from = row_of(view, space, rev)?.unwrap_or(rev);
    }
    let end = KeyGroup::all::<at::Journal>().range(space).end;
    while changes.len() < limit.max(1) {
        let start = at::Journal { rev: from }.encode(space);
        let wanted = (limit.max(1) - changes.len()).min(ROWS_PER_SCAN);
        let rows = view.scan(&start, &end, false, wanted)?;
        for (key, value) in &rows {
            let first = revision_of(key)?;
            changes.extend(changes_after(first, &JournalRow::from_bytes(value)?, position));
            from = Revision(first.0 + 1);
            if changes.len() >= limit.max(1) {
                break;
            }
        }
        if rows.len() < wanted {
            break;
        }
    }
    Ok(Some(changes))
}

/// The number of rows read per scan. Starting a scan costs as much as reading many rows.
const ROWS_PER_SCAN: usize = 32;

/// The number of rows that are looked up one by one before a scan begins.
const LOOKUPS_MAX: usize = 4;

/// Returns the changes in a row that a reader at `position` has not seen.
fn changes_after(first: Revision, row: &JournalRow, position: Position) -> impl Iterator<Item = Change> {
    let revisions = row.touched.chunk_by(|(a, _), (b, _)| a == b);
    revisions.filter_map(move |part| {
        let here = Revision(first.0 + u64::from(part[0].0));
        let seen = match here.cmp(&position.revision) {
            Ordering::Less => part.len(),
            Ordering::Equal => part.len().min(position.index as usize),
            Ordering::Greater => 0,
        };
        let touched: Vec<Touched> = part[seen..].iter().map(|(_, what)| *what).collect();
        (!touched.is_empty()).then_some(Change {
            rev: here,
            index: seen as u32,
            at_ms: row.at_ms,
            touched,
        })
    })
}

/// Returns the newest revision in the journal. During apply, that is the last revision before the current entry.
pub(crate) fn last<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Option<Revision>, Fatal> {
    let range = KeyGroup::all::<at::Journal>().range(space);
    let Some((key, value)) = view.scan(&range.start, &range.end, true, 1)?.pop() else {
        return Ok(None);
    };
    let offset = JournalRow::from_bytes(&value)?
        .touched
        .last()
        .map_or(0, |(offset, _)| *offset);
    Ok(Some(Revision(revision_of(&key)?.0 + u64::from(offset))))
}

/// Returns the revision after which the journal is complete, or `None` if there is no journal yet.
pub fn start<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Option<Revision>, Fatal> {
    let row: Option<JournalStartRow> = Reader { view, space }.row(at::JournalStart {})?;
    Ok(row.map(|row| row.after))
}

/// Returns the first revision of the journal row that contains `rev`, if there is such a row.
pub(crate) fn row_of<V: View + ?Sized>(view: &V, space: SpaceId, rev: Revision) -> Result<Option<Revision>, Fatal> {
    let from = KeyGroup::all::<at::Journal>().range(space).start;
    let to = successor(&at::Journal { rev }.encode(space));
    let row = view.scan(&from, &to, true, 1)?.pop();
    row.map(|(key, _)| revision_of(&key)).transpose()
}

fn revision_of(key: &[u8]) -> Result<Revision, Fatal> {
    Ok(at::Journal::decode(key)?.rev)
}
