//! Finds the rooms that have changed for a user. A node follows the journal and gives each sync a [`Hint`], so that quiet
//! rooms cost no read. Without a hint, the answer comes from lasting rows, so a sync token never expires.

use std::collections::BTreeSet;

use super::{RoomView, Snapshot};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::ids::Position;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::PutAccountData;
use crate::matrix::rows::AccountDataRow;

/// The number of revisions that one query reads from the journal.
const REVISIONS_MAX: usize = 500;
/// After more revisions than this, it is cheaper to send a room's counts than to find out whether they have changed.
const RECOUNT_REVISIONS_MAX: u64 = 100;

/// A change that a sync may have to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// A change for all members of the room.
    Room(RoomId),
    RoomDeleted(RoomId),
    /// A change that only this user sees. The room is [`PutAccountData::GLOBAL`] if it concerns none.
    Private(UserId, RoomId),
    /// The user's membership has changed. The flag says whether the user is now a member.
    Membership(UserId, RoomId, bool),
    /// A session of the user may have ended.
    Account(UserId),
    /// Somebody has new keys, and some of their rooms may not have been told yet.
    #[doc(hidden)]
    Spreading,
}

impl Change {
    fn of(touched: Touched) -> Option<Self> {
        Some(match touched {
            Touched::Messages { room, .. } | Touched::Timeline { room } => Self::Room(room),
            Touched::RoomDeleted { room } => Self::RoomDeleted(room),
            Touched::AccountData { user, room } | Touched::Receipt { user, room } => Self::Private(user, room),
            Touched::MatrixMember { room, user, is_joined } => Self::Membership(user, room, is_joined),
            Touched::Session { user } | Touched::User { user } => Self::Account(user),
            _ => return None,
        })
    }
}

/// The changes after a position, and the position after them.
type Changes = (Vec<(Revision, Change)>, Position);

fn changes_after<V: View + ?Sized>(read: &Reader<'_, V>, after: Position) -> Result<Option<Changes>, Fatal> {
    let Some(entries) = journal::after(read.view, read.space, after, REVISIONS_MAX)? else {
        return Ok(None);
    };
    let last = entries.last().map_or(after.revision, |entry| entry.rev);
    let items = entries
        .iter()
        .flat_map(|entry| entry.touched.iter().map(|touched| (entry.rev, *touched)));
    let changes = items.filter_map(|(rev, touched)| Some((rev, Change::of(touched)?)));
    let mut changes: Vec<_> = changes.collect();
    // A change of keys always touches its owner's global account data, so only then can a task have begun to spread
    // it. The task is stored under that revision.
    let is_global = |(_, change): &(_, Change)| matches!(change, Change::Private(_, PutAccountData::GLOBAL));
    if changes.iter().any(is_global) {
        let (user, subject) = (UserId::ROOT, 0);
        let [from, to] = [after.revision.0, last.0 + 1].map(|rev| at::Spreading {
            rev: Revision(rev),
            user,
            subject,
        });
        changes.extend(read.rows(from..to, false, 1)?.pop().map(|_| (last, Change::Spreading)));
    }
    Ok(Some((changes, Position::after(after.epoch, after.space, last))))
}

/// Reads the next changes from the journal. The answer is `None` if the journal does not reach back that far. Root only:
/// the node asks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct FollowChanges {
    pub after: Position,
}

impl FollowChanges {
    pub fn new(after: Position) -> Self {
        Self { after }
    }
}

impl TypedQuery for FollowChanges {
    type Answer = Option<Changes>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        MatrixRefusal::OnlyAdmins.unless(who.is_root())?;
        Ok(changes_after(read, self.after)?)
    }
}

/// What a node knows of a user's changes since a sync token.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hint {
    /// No other room has changed for the user between the token and `through`.
    pub rooms: BTreeSet<RoomId>,
    pub through: Revision,
    /// False if there has been no [`Change::Private`] for the user in that time.
    #[doc(hidden)]
    pub may_have_private: bool,
    /// False if there has been no [`Change::Spreading`] in that time.
    #[doc(hidden)]
    pub may_have_spreading: bool,
}

impl Hint {
    pub fn new(rooms: BTreeSet<RoomId>, through: Revision) -> Self {
        Self {
            rooms,
            through,
            may_have_private: true,
            may_have_spreading: true,
        }
    }
}

impl RoomView<'_> {
    /// Returns whether the caller's counts may have changed without an event or a receipt, as by muting in `/v1`.
    #[doc(hidden)]
    pub fn may_have_new_counts(&self, since: Revision) -> Result<bool, Fatal> {
        let Snapshot {
            read, who, position, ..
        } = self.snapshot;
        let revisions = self.tail.feed_rev.0.0.saturating_sub(since.0);
        if !(1..=RECOUNT_REVISIONS_MAX).contains(&revisions) {
            return Ok(revisions > 0);
        }
        let after = Position {
            revision: since,
            ..*position
        };
        let is_own = |it: Touched| matches!(it, Touched::Receipt { room, user } if room == self.id && user == who.id);
        let entries = journal::after(read.view, read.space, after, revisions as usize)?;
        Ok(entries.is_none_or(|entries| entries.into_iter().flat_map(|entry| entry.touched).any(is_own)))
    }
}

impl Snapshot<'_> {
    /// Returns whether the caller's list of ignored users has changed after `since`.
    #[doc(hidden)]
    pub fn has_new_ignored_users(&self, since: Revision) -> Result<bool, Fatal> {
        let list = self.read.row(crate::matrix::ignoring::key(self.who.id))?;
        Ok(list.is_some_and(|list| list.rev > since))
    }

    /// Returns the rooms that may have changed for the caller after `since`.
    pub fn changed_rooms(&self, since: Revision, hint: Option<&Hint>) -> Result<BTreeSet<RoomId>, Fatal> {
        Ok(self.changes(since, hint)?.rooms)
    }

    /// Returns what may have changed for the caller between `since` and this state.
    #[doc(hidden)]
    pub fn changes(&self, since: Revision, hint: Option<&Hint>) -> Result<Hint, Fatal> {
        // With many rooms, the journal after a recent token is the shorter way.
        let is_recent = self.position.revision.0.saturating_sub(since.0) <= REVISIONS_MAX as u64;
        let empty = (hint.is_none() && is_recent && self.has_many_rooms()).then(|| Hint::new(BTreeSet::new(), since));
        if let Some(hint) = hint.cloned().or(empty)
            && let Some(complete) = self.complete(since, hint)?
        {
            return Ok(complete);
        }
        Ok(Hint::new(self.rooms_with_rows_after(since)?, self.position.revision))
    }

    /// Adds the changes that the hint lacks. Returns `None` if one read of the journal does not have them all.
    fn complete(&self, since: Revision, mut hint: Hint) -> Result<Option<Hint>, Fatal> {
        let (me, revision) = (self.who.id, since.max(hint.through));
        hint.through = self.position.revision;
        if revision == hint.through {
            return Ok(Some(hint));
        }
        let found = changes_after(
            &self.read,
            Position {
                revision,
                ..self.position
            },
        )?;
        let Some((changes, _)) = found.filter(|(_, end)| *end == self.position) else {
            return Ok(None);
        };
        for (_, change) in changes {
            match change {
                Change::Room(room) | Change::RoomDeleted(room) if !hint.rooms.contains(&room) => {
                    hint.rooms.extend(self.member_row(room)?.map(|_| room));
                }
                Change::Private(user, room) | Change::Membership(user, room, _) if user == me => {
                    hint.rooms.insert(room);
                    hint.may_have_private = true;
                }
                Change::Spreading => hint.may_have_spreading = true,
                _ => {}
            }
        }
        Ok(Some(hint))
    }

    fn rooms_with_rows_after(&self, since: Revision) -> Result<BTreeSet<RoomId>, Fatal> {
        let (read, me) = (&self.read, self.who.id);
        let changed =
            |key: &[u8], row: AccountDataRow| Ok((row.rev > since).then_some(at::AccountData::decode(key)?.room));
        let with_data = read.map_group(&KeyGroup::of::<at::AccountData>(me), usize::MAX, changed)?;
        let mut rooms: BTreeSet<RoomId> = with_data.into_iter().flatten().collect();
        // The caller's keys or inbox may have changed.
        rooms.insert(PutAccountData::GLOBAL);
        for (room, _) in self.member_rows()? {
            let row = read.require(at::MatrixRoom { room })?;
            let last = match row.deleted {
                Some(deletion) => deletion.rev,
                None => read.tail(room).map(|tail| tail.rev.max(tail.feed_rev.0))?,
            };
            let last = last.max(row.backfilled.0.unwrap_or_default());
            rooms.extend((last.max(row.event_rev).max(row.receipt_rev).max(row.keys_rev) > since).then_some(room));
        }
        Ok(rooms)
    }
}
