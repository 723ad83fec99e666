//! The journal: a single ordered record of all changes in the store. It lists what each revision touched, and holds no
//! content. Each follower (feeds, sync, search, hooks, consumer groups, audit) reads it from its own position. Apply
//! does not push changes to them.
//!
//! - One row holds all changes of a log entry, keyed by the entry's first revision. With a row per change, a send on a
//!   busy store would write a quarter more rows.
//! - The journal starts with cluster version 4. The command [`TrimJournal`] trims it, so that all nodes keep the same
//!   part.
//! - A follower that must not lose its cursor stores it in the state with [`KeepPlace`].
//! - Both commands are bookkeeping that clients cannot see. They take no revision, so storing a cursor does not create
//!   a new change for followers.

use crate::engine::apply::Outcome;
use crate::engine::journal::row_of;
pub use crate::engine::journal::{Change, after, start};
use crate::engine::prelude::*;
use crate::engine::rows::{CursorRow, JournalRow, JournalStartRow};
use crate::engine::version::{JOURNAL, KIND_INDEX};
use crate::engine::view::Overlay;
use crate::feeds::{audit, changes};
use crate::ids::{Epoch, Position};
pub use crate::lists::touched::Touched;
use crate::names;

/// Writes the journal row for a log entry. Call it once per entry, after the entry's last command.
pub fn record<V: View>(state: &mut Overlay<V>, space: SpaceId, outcomes: &[Outcome]) -> Result<(), Fatal> {
    state.end_entry();
    let mut all: Vec<(Revision, Touched)> = Vec::with_capacity(outcomes.len());
    for outcome in outcomes {
        all.extend(outcome.events.iter().map(|event| (event.rev, event.touched())));
        all.extend(&outcome.touched);
    }
    // A command may have several revisions. The sort is stable, so events stay first within each revision.
    all.sort_by_key(|(rev, _)| *rev);
    let Some(&(first, _)) = all.first() else { return Ok(()) };
    let read = Reader { view: &*state, space };
    let version = read.version()?;
    if version < JOURNAL {
        return Ok(());
    }
    let at_ms = read.system()?.elapsed_ms;
    if version >= KIND_INDEX {
        changes::index::record(state, space, &all)?;
    }
    if version >= changes::room_index::ROOM_INDEX {
        changes::room_index::record(state, space, first, &all)?;
    }
    let offset = |rev: Revision| u32::try_from(rev.0 - first.0).expect("an entry has fewer than 2^32 revisions");
    let touched = all.into_iter().map(|(rev, what)| (offset(rev), what)).collect();
    state.put(
        at::Journal { rev: first }.encode(space),
        JournalRow { at_ms, touched }.to_bytes(),
    );
    Ok(())
}

/// Returns the stored cursor of the named follower, if it has one.
pub fn cursor<V: View + ?Sized>(view: &V, space: SpaceId, name: &str) -> Result<Option<Position>, Fatal> {
    let row: Option<CursorRow> = Reader { view, space }.row(at::Place { name })?;
    Ok(row.map(|row| row.position))
}

/// Returns the last revision whose entry's clock is before `at_ms`, or the journal's start if there is no such
/// revision.
pub fn before<V: View + ?Sized>(view: &V, space: SpaceId, at_ms: u64) -> Result<Option<Revision>, Fatal> {
    let Some(start) = start(view, space)? else {
        return Ok(None);
    };
    // The clock never goes back, so a binary search works.
    let (mut low, mut high) = (start, Reader { view, space }.system()?.revision);
    while low < high {
        let middle = Revision(low.0 + (high.0 - low.0).div_ceil(2));
        let row: Option<JournalRow> = match row_of(view, space, middle)? {
            Some(first) => Reader { view, space }.row(at::Journal { rev: first })?,
            None => None,
        };
        if row.is_none_or(|row| row.at_ms < at_ms) {
            low = middle;
        } else {
            high = Revision(middle.0 - 1);
        }
    }
    Ok(Some(low))
}

/// Returns the revision up to which the journal should be trimmed. Trimming removes the changes older than `before_ms`,
/// and all but the newest `changes_max` changes. Returns `None` if that would remove only a small part of the journal,
/// because each trim is a range deletion, which empties the row caches.
pub fn trim_target<V: View + ?Sized>(
    view: &V,
    space: SpaceId,
    before_ms: u64,
    changes_max: u64,
) -> Result<Option<Revision>, Fatal> {
    let (Some(start), Some(by_age)) = (start(view, space)?, before(view, space, before_ms)?) else {
        return Ok(None);
    };
    let now = Reader { view, space }.system()?.revision;
    let through = by_age.max(Revision(now.0.saturating_sub(changes_max)));
    // The row of the newest revision is always kept.
    let kept_from = row_of(view, space, Revision(through.0 + 1))?.map_or(0, |from| from.0);
    let (gone, all) = (kept_from.saturating_sub(start.0 + 1), now.0 - start.0);
    Ok((gone > 0 && gone >= all / TRIM_MIN_DIVISOR).then_some(through))
}

/// A trim must remove at least `1 / TRIM_MIN_DIVISOR` of the journal.
const TRIM_MIN_DIVISOR: u64 = 64;

/// Deletes the journal up to and including `through`, in whole log entries only. The leader proposes it as root.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct TrimJournal {
    pub through: Revision,
}

impl Rules for TrimJournal {
    const PROPERTIES: Properties = Properties::new(JOURNAL, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        PrivilegedAction::TrimJournal.only_if(context.caller.is_root())?;
        context.check_conditions(None)?;
        let done = Applied::new(Swept { more: false });
        let kept_from = row_of(context.state, context.space, Revision(self.through.0.saturating_add(1)))?;
        let start = start(context.state, context.space)?;
        let Some(kept_from) = kept_from.filter(|from| start.is_some_and(|start| from.0 > start.0 + 1)) else {
            return Ok(done);
        };
        let from = KeyGroup::all::<at::Journal>().range(context.space).start;
        let to = at::Journal { rev: kept_from }.encode(context.space);
        context.state.delete_range(from, to);
        audit::trim(context, kept_from)?;
        changes::trim(context, kept_from)?;
        let after = Revision(kept_from.0 - 1);
        context.put_invisible(at::JournalStart {}, &JournalStartRow { after });
        Ok(done)
    }
}

/// Stores the cursor of a journal follower, or deletes it if `position` is `None`. The cursor never moves back, because
/// an earlier proposal may arrive late. The follower's node proposes it as root.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepPlace {
    pub place: String,
    pub position: Option<Position>,
}

impl Rules for KeepPlace {
    const PROPERTIES: Properties = Properties::new(JOURNAL, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("place", &self.place)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        PrivilegedAction::KeepPlace.only_if(context.caller.is_root())?;
        context.check_conditions(None)?;
        let done = Applied::new(Swept { more: false });
        let Some(position) = self.position else {
            context
                .state
                .delete(at::Place { name: &self.place }.encode(context.space));
            return Ok(done);
        };
        check_cursor(context, position)?;
        let before: Option<CursorRow> = context.read().row(at::Place { name: &self.place })?;
        if before.is_none_or(|before| sort_key(before.position) < sort_key(position)) {
            context.put_invisible(at::Place { name: &self.place }, &CursorRow { position });
        }
        Ok(done)
    }
}

/// Refuses a position that is from another epoch or ahead of the state.
pub(crate) fn check_cursor<V: View>(context: &Context<'_, V>, position: Position) -> Result<(), Stop> {
    if (position.epoch, position.space) != (context.system.epoch, context.space) {
        return Err(Refusal::OtherEpoch { position }.into());
    }
    if position.revision > context.system.revision {
        return Err(Refusal::LaterPosition { position }.into());
    }
    Ok(())
}

/// Returns the sort key for positions within one space.
pub fn sort_key(position: Position) -> (Epoch, Revision, u32) {
    (position.epoch, position.revision, position.index)
}
