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

use std::cmp::Ordering;

use bincode::{Decode, Encode};

use crate::engine::apply::{Applied, Context, Guests, Outcome, Properties, Rules, Swept};
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::read::Reader;
use crate::engine::refusal::{PrivilegedAction, Refusal};
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::{CursorRow, JournalRow, JournalStartRow, Row, SystemRow};
use crate::engine::version::{JOURNAL, KIND_INDEX};
use crate::engine::view::{Overlay, View, successor};
use crate::feeds::{audit, changes};
use crate::ids::{Epoch, LockId, Position, Revision, RoomId, Seq, SpaceId, UserId};
use crate::lists::audit::Audit;
use crate::names;

/// What a change touched. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Touched {
    /// Messages `first..=last` were sent.
    Messages {
        room: RoomId,
        first: Seq,
        last: Seq,
    },
    Edited {
        room: RoomId,
        seq: Seq,
    },
    Redacted {
        room: RoomId,
        seq: Seq,
    },
    /// Another event in the room, such as a join, leave, reaction or pin. The details are in the room's feed.
    InRoom {
        room: RoomId,
    },
    /// The room was created, or its title or attributes changed.
    Room {
        room: RoomId,
    },
    RoomDeleted {
        room: RoomId,
    },
    /// The user was created, changed or deleted.
    User {
        user: UserId,
    },
    /// A session of the user began or ended.
    Session {
        user: UserId,
    },
    Lock {
        lock: LockId,
    },
    /// The user's private data changed.
    Data {
        user: UserId,
    },
    /// The user became a member of the room.
    Joined {
        room: RoomId,
        user: UserId,
    },
    /// The user is no longer a member, or the room was deleted.
    Left {
        room: RoomId,
        user: UserId,
    },
    /// The member's read position or unread mentions changed.
    Receipt {
        room: RoomId,
        user: UserId,
    },
    /// The unread counts changed for all members who have not yet read the message `seq`.
    Unread {
        room: RoomId,
        seq: Seq,
    },
    /// A message was reported, or the report was closed.
    Report {
        rev: Revision,
    },
    /// An invitation for the user was added or removed.
    Invitation {
        user: UserId,
    },
    /// The audit recorded an action that did not change the state.
    Audit,
    /// A file was uploaded, or some were released or removed.
    Files,
    /// A record, a service or an election changed. [`crate::feeds::changes`] stores its name.
    Named {
        index: u32,
    },
    /// A group or a hook was created, changed or deleted.
    Queues,
    /// The policy or a check changed.
    Policy,
    /// An erasure of the disks was requested or prepared.
    DiskErasure,
    /// The unread counts changed for the followers of a thread.
    Thread {
        room: RoomId,
        thread: Seq,
    },
    /// Something changed that the room's members see only through the Matrix API.
    Timeline {
        room: RoomId,
    },
    /// The user's Matrix membership changed.
    MatrixMember {
        room: RoomId,
        user: UserId,
        is_joined: bool,
    },
    /// Something changed that only this user sees through the Matrix API.
    AccountData {
        user: UserId,
        room: RoomId,
    },
    /// The retained rows of a room changed, which only the search index follows. `seq` is a changed message, or 0.
    #[doc(hidden)]
    Retained {
        room: RoomId,
        seq: Seq,
    },
}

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
    let offset = |rev: Revision| u32::try_from(rev.0 - first.0).expect("an entry has fewer than 2^32 revisions");
    let touched = all.into_iter().map(|(rev, what)| (offset(rev), what)).collect();
    state.put(
        at::Journal { rev: first }.encode(space),
        JournalRow { at_ms, touched }.to_bytes(),
    );
    Ok(())
}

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

/// Deletes the journal up to and including `through`, in whole log entries only. The leader proposes it as root.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct TrimJournal {
    pub through: Revision,
}

impl Rules for TrimJournal {
    const PROPERTIES: Properties = Properties::new(JOURNAL, Guests::Refused).frees_space();

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        if !context.caller.is_root() {
            return Err(PrivilegedAction::TrimJournal.into());
        }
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

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("place", &self.place)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        if !context.caller.is_root() {
            return Err(PrivilegedAction::KeepPlace.into());
        }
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
