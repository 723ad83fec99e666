//! An index of the journal by kind of change, so that a reader can skip the kinds that it does not want.
//!
//! The index has one row for each kind that occurs in a block of revisions, so most log entries add nothing to it.

use std::collections::BTreeSet;

use super::{ChangeKind, Filter, kind_of};
use crate::engine::prelude::*;
use crate::engine::view::Overlay;

/// The number of revisions in a block. Stored keys depend on it.
const BLOCK: u64 = 64;

/// An empty value. All data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KindBlockRow {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KindIndexStartRow {
    /// The index has every change after this revision.
    after: Revision,
}

fn key(kind: ChangeKind, rev: Revision) -> at::KindBlock {
    let (kind, block) = (kind as u32, rev.0 / BLOCK);
    at::KindBlock { kind, block }
}

/// Starts the index. It does not cover earlier changes.
pub(crate) fn begin<V: View>(context: &mut Context<'_, V>) {
    let after = context.system.revision;
    context.put_invisible(at::KindIndexStart {}, &KindIndexStartRow { after });
}

/// Adds the changes of one log entry to the index.
pub(crate) fn record<V: View>(
    state: &mut Overlay<V>,
    space: SpaceId,
    touched: &[(Revision, Touched)],
) -> Result<(), Fatal> {
    let mut previous = None;
    for &(rev, part) in touched {
        let read = Reader { view: &*state, space };
        let Some(key) = kind_of(&read, rev, part)?.map(|kind| key(kind, rev)) else {
            continue;
        };
        if previous.replace(key) != Some(key) && read.row(key)?.is_none() {
            state.put(key.encode(space), KindBlockRow {}.to_bytes());
        }
    }
    Ok(())
}

/// Returns the kinds of change that the filter selects, if the index can be used for them. Returns `None` if the filter
/// names no kinds, or if the index does not cover all changes after the revision `after`.
pub(super) fn covered<'f, V: View + ?Sized>(
    read: &Reader<'_, V>,
    filter: &'f Filter,
    after: Revision,
) -> Result<Option<&'f BTreeSet<ChangeKind>>, Fatal> {
    let Some(kinds) = &filter.wanted.events else {
        return Ok(None);
    };
    let start = read.row(at::KindIndexStart {})?;
    Ok(start.filter(|start| start.after <= after).map(|_| kinds))
}

/// Returns the revision to which a reader at `seen` can skip without missing a wanted change. Returns `None` if no
/// wanted change follows.
pub(super) fn skip<V: View + ?Sized>(
    read: &Reader<'_, V>,
    filter: &Filter,
    seen: Revision,
) -> Result<Option<Revision>, Fatal> {
    match &filter.wanted.events {
        Some(kinds) => skip_to(read, kinds, seen),
        None => Ok(Some(seen)),
    }
}

/// Like [`skip`], for a reader that wants these kinds of change.
pub(crate) fn skip_to<'k, V: View + ?Sized>(
    read: &Reader<'_, V>,
    kinds: impl IntoIterator<Item = &'k ChangeKind>,
    seen: Revision,
) -> Result<Option<Revision>, Fatal> {
    if read.row(at::KindIndexStart {})?.is_none_or(|start| start.after > seen) {
        return Ok(Some(seen));
    }
    let mut blocks = BTreeSet::new();
    for &kind in kinds {
        let from = key(kind, Revision(seen.0 + 1)).encode(read.space);
        let to = KeyGroup::of::<at::KindBlock>(kind as u32).range(read.space).end;
        if let Some((found, _)) = read.view.scan(&from, &to, false, 1)?.pop() {
            blocks.insert(at::KindBlock::decode(&found)?.block);
        }
    }
    let before = |block: &u64| Revision((block * BLOCK).saturating_sub(1)).max(seen);
    Ok(blocks.first().map(before))
}

/// Deletes the index blocks that end before `kept_from`, after the journal was trimmed.
pub(super) fn trim<V: View>(context: &mut Context<'_, V>, kept_from: Revision) -> Result<(), Fatal> {
    for &kind in ChangeKind::ALL {
        let [from, to] = [Revision(0), kept_from].map(|rev| key(kind, rev).encode(context.space));
        if from < to && !context.state.scan(&from, &to, false, 1)?.is_empty() {
            context.state.delete_range(from, to);
        }
    }
    Ok(())
}
