//! The caller's rooms, the most recently changed first.
//!
//! The store has no such order, because a send would have to write it for each member. So a node keeps an `index` in
//! memory, which `updating` fills. A reader takes the rooms that have changed since the last update from its own
//! snapshot. It gets the same answer with any index, and without one.

mod index;
mod updating;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

pub use self::index::RoomIndex;
use self::index::{Account, Tables};
use super::Snapshot;
use crate::access::event_kinds::{CREATE, ENCRYPTION};
use crate::access::history::{MatrixMemberRow, Membership};
use crate::access::room_state::state_content;
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::entity::RoomKind;

/// If the index is further behind for each of the caller's rooms, it is cheaper to read the rooms than the journal.
const REVISIONS_PER_ROOM_MAX: u64 = 16;

/// A room in the caller's list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListedRoom {
    /// A revision that is not before the last event that the caller sees, and that does not decrease.
    pub rev: Revision,
    pub room: RoomId,
    pub is_joined: bool,
    pub membership: Membership,
}

impl ListedRoom {
    /// Sorts the most recently changed room first.
    pub fn order(&self) -> Reverse<(Revision, RoomId)> {
        Reverse((self.rev, self.room))
    }
}

/// What filters need to know of a room. An invitation shows it too.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RoomFacts {
    pub is_encrypted: bool,
    /// Whether this is a native direct room with both its members.
    pub is_direct: bool,
    type_hash: u64,
}

impl RoomFacts {
    pub fn has_type(self, kind: Option<&str>) -> bool {
        self.type_hash == hash(kind)
    }
}

fn hash(kind: Option<&str>) -> u64 {
    let mut hasher = DefaultHasher::new();
    kind.hash(&mut hasher);
    hasher.finish()
}

/// Decides whether a list has a room. `None` stands for all joined rooms with these facts, except the special ones.
type Filter<'a> = dyn Fn(Option<ListedRoom>, RoomFacts) -> Result<bool, Fatal> + 'a;

/// Returns the room whose place in a list may have changed, and the user whose membership may have.
fn subject(touched: Touched) -> Option<(RoomId, Option<UserId>)> {
    match touched {
        Touched::MatrixMember { room, user, .. } | Touched::Joined { room, user } | Touched::Left { room, user } => {
            Some((room, Some(user)))
        }
        Touched::Messages { room, .. }
        | Touched::Edited { room, .. }
        | Touched::Redacted { room, .. }
        | Touched::InRoom { room }
        | Touched::Room { room }
        | Touched::RoomDeleted { room }
        | Touched::Unread { room, .. }
        | Touched::Timeline { room }
        | Touched::Retained { room, .. } => Some((room, None)),
        _ => None,
    }
}

impl Snapshot<'_> {
    /// Returns the first `limit` rooms that pass the filter, and the number of all that do. The filter is asked about
    /// each of the `special` rooms by itself.
    #[doc(hidden)]
    pub fn list_rooms(
        &self,
        limit: usize,
        special: &BTreeSet<RoomId>,
        passes: &Filter<'_>,
    ) -> Result<(Vec<ListedRoom>, usize), Fatal> {
        let indexed = self.ask_index(|tables, account, changed| {
            let mut apart = special | &changed;
            apart.extend(account.pending.keys());
            let known = apart
                .difference(&changed)
                .filter_map(|room| tables.listing(account, *room));
            let known: Vec<_> = known.collect();
            Ok((tables.newest(account, limit, &apart, passes)?, known, changed))
        })?;
        let ((mut rooms, mut count), mut others, rows) = match indexed {
            Some((newest, known, changed)) => (newest, known, self.member_rows_of(changed)?),
            None => ((Vec::new(), 0), Vec::new(), self.member_rows()?),
        };
        for (room, own) in rows {
            if let Some(listed) = self.listing(room, &own)? {
                others.push((listed, self.room_facts(room)?));
            }
        }
        for (listed, facts) in others {
            if passes(Some(listed), facts)? {
                rooms.push(listed);
                count += 1;
            }
        }
        rooms.sort_unstable_by_key(ListedRoom::order);
        rooms.truncate(limit);
        Ok((rooms, count))
    }

    /// Returns the first `limit` rooms of [`Self::rooms_by_recency`].
    #[doc(hidden)]
    pub fn recent_rooms(&self, limit: usize) -> Result<Vec<(Revision, RoomId)>, Fatal> {
        if !self.has_many_rooms() {
            return Ok(self.rooms_by_recency()?.into_iter().take(limit).collect());
        }
        let (rooms, _) = self.list_rooms(limit, &BTreeSet::new(), &|_, _| Ok(true))?;
        Ok(rooms.into_iter().map(|listed| (listed.rev, listed.room)).collect())
    }

    /// Returns `None` if the caller's list does not have the room.
    #[doc(hidden)]
    pub fn listed_room(&self, room: RoomId) -> Result<Option<ListedRoom>, Fatal> {
        let own = self.read.row(at::MatrixMember {
            user: self.who.id,
            room,
        })?;
        own.map_or(Ok(None), |own| self.listing(room, &own))
    }

    pub fn joined_rooms(&self) -> Result<Vec<RoomId>, Fatal> {
        let indexed = self.ask_index(|tables, account, changed| {
            let known = account.joined.difference(&changed).copied();
            let rooms: Vec<RoomId> = known.filter(|room| tables.state(*room).is_some()).collect();
            Ok((rooms, changed))
        })?;
        let (mut rooms, rows) = match indexed {
            Some((rooms, changed)) => (rooms, self.member_rows_of(changed)?),
            None => (Vec::new(), self.member_rows()?),
        };
        for (room, row) in rows {
            if is_joined(&row) && self.read.require(at::MatrixRoom { room })?.deleted.is_none() {
                rooms.push(room);
            }
        }
        rooms.sort_unstable();
        Ok(rooms)
    }

    /// Returns the caller's native direct rooms, also the former ones.
    pub(super) fn direct_room_ids(&self) -> Result<Vec<RoomId>, Fatal> {
        let (mut rooms, rows) = match self.ask_index(|_, account, changed| Ok((&account.direct - &changed, changed)))? {
            Some((known, changed)) => (known, self.member_rows_of(changed)?),
            None => (BTreeSet::new(), self.member_rows()?),
        };
        rooms.extend(rows.into_iter().filter(|(_, row)| is_direct(row)).map(|(room, _)| room));
        Ok(rooms.into_iter().collect())
    }

    /// Returns whether the index has the caller.
    pub(super) fn has_many_rooms(&self) -> bool {
        self.index
            .is_some_and(|index| index.read().accounts.contains_key(&self.who.id))
    }

    /// Calls `ask` with the caller's account, and with those of its rooms that have changed since the last update.
    /// Returns `None` if the index lacks the caller, is far behind this snapshot, or is ahead of it.
    fn ask_index<T>(
        &self,
        ask: impl FnOnce(&Tables, &Account, BTreeSet<RoomId>) -> Result<T, Fatal>,
    ) -> Result<Option<T>, Fatal> {
        let Some(tables) = self.index.map(RoomIndex::read) else {
            return Ok(None);
        };
        let Some(account) = tables.accounts.get(&self.who.id) else {
            return Ok(None);
        };
        let Some(entries) = self.journal_after_index(&tables, account.size() as u64 * REVISIONS_PER_ROOM_MAX)? else {
            return Ok(None);
        };
        let subjects = entries.into_iter().flat_map(|entry| entry.touched).filter_map(subject);
        let own = subjects.filter(|(room, user)| *user == Some(self.who.id) || account.has(*room));
        ask(&tables, account, own.map(|(room, _)| room).collect()).map(Some)
    }

    fn journal_after_index(&self, tables: &Tables, revisions_max: u64) -> Result<Option<Vec<journal::Change>>, Fatal> {
        match tables.position {
            Some(after) if self.position.revision.0 <= after.revision.0 + revisions_max => {
                journal::after(self.read.view, self.read.space, after, usize::MAX)
            }
            _ => Ok(None),
        }
    }

    fn member_rows_of(&self, rooms: BTreeSet<RoomId>) -> Result<Vec<(RoomId, MatrixMemberRow)>, Fatal> {
        let (user, mut rows) = (self.who.id, Vec::new());
        for room in rooms {
            rows.extend(self.read.row(at::MatrixMember { user, room })?.map(|row| (room, row)));
        }
        Ok(rows)
    }

    pub(super) fn listing(&self, room: RoomId, own: &MatrixMemberRow) -> Result<Option<ListedRoom>, Fatal> {
        if !is_listed(own) {
            return Ok(None);
        }
        let is_joined = is_joined(own);
        Ok(self.last_room_change(room)?.map(|last| ListedRoom {
            rev: if is_joined { last } else { own.event.rev },
            room,
            is_joined,
            membership: own.membership,
        }))
    }

    /// Returns `None` if the room is deleted.
    fn last_room_change(&self, room: RoomId) -> Result<Option<Revision>, Fatal> {
        let row = self.read.require(at::MatrixRoom { room })?;
        Ok(match row.deleted {
            Some(_) => None,
            None => Some(self.read.tail(room)?.rev.max(row.event_rev)),
        })
    }

    /// See [`RoomFacts::is_direct`]. The room must be in the caller's list.
    #[doc(hidden)]
    pub fn is_native_direct(&self, room: RoomId) -> Result<bool, Fatal> {
        let row = self.read.row(at::Room { room })?;
        Ok(row.is_some_and(|row| row.kind == RoomKind::Direct) && self.read.tail(room)?.members > 1)
    }

    fn room_facts(&self, room: RoomId) -> Result<RoomFacts, Fatal> {
        let create = state_content(&self.read, room, CREATE)?;
        let encryption = state_content(&self.read, room, ENCRYPTION)?;
        Ok(RoomFacts {
            is_encrypted: encryption["algorithm"].as_str().is_some_and(|name| !name.is_empty()),
            is_direct: self.is_native_direct(room)?,
            type_hash: hash(create["type"].as_str().filter(|kind| !kind.is_empty())),
        })
    }
}

fn is_listed(own: &MatrixMemberRow) -> bool {
    !own.is_hidden.0 && !matches!(own.membership, Membership::Leave | Membership::Ban)
}

fn is_joined(own: &MatrixMemberRow) -> bool {
    !own.is_hidden.0 && own.membership == Membership::Join
}

fn is_direct(own: &MatrixMemberRow) -> bool {
    !own.is_hidden.0 && own.is_direct
}
