//! A node's tables of the users with many rooms. All of them share one order of rooms, so a message moves one entry.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::{Filter, ListedRoom, RoomFacts, is_listed};
use crate::access::history::{MatrixMemberRow, Membership};
use crate::engine::prelude::*;
use crate::ids::Position;

/// The maximum numbers of rooms and of memberships, at about 250 and 40 bytes each. A user who does not fit is dropped
/// until the index is loaded again. Each list of that user then reads all their rooms.
const ROOMS_MAX: usize = 200_000;
const MEMBERSHIPS_MAX: usize = 2_000_000;

/// A room's last change and its facts, or `None` if it is deleted.
pub(super) type RoomState = Option<(Revision, RoomFacts)>;

/// Makes long lists of rooms cheap. Only one task may update it.
pub struct RoomIndex {
    pub(super) rooms_min: usize,
    /// The write lock is held only for work in memory.
    tables: RwLock<Tables>,
}

impl RoomIndex {
    /// The index leaves out the users who have been in fewer than `rooms_min` rooms.
    pub fn new(rooms_min: usize) -> Self {
        let tables = RwLock::default();
        Self { rooms_min, tables }
    }

    pub(super) fn read(&self) -> RwLockReadGuard<'_, Tables> {
        self.tables.read().expect("nothing panics while it holds the lock")
    }

    pub(super) fn write(&self) -> RwLockWriteGuard<'_, Tables> {
        self.tables.write().expect("nothing panics while it holds the lock")
    }
}

#[derive(Default)]
pub(super) struct Tables {
    /// The state that all entries show.
    pub(super) position: Option<Position>,
    /// The next user to load, or `None` if all are loaded.
    pub(super) next_user: Option<UserId>,
    pub(super) accounts: BTreeMap<UserId, Account>,
    /// The users who did not fit.
    pub(super) dropped: BTreeSet<UserId>,
    /// The listed rooms of the accounts.
    pub(super) rooms: BTreeMap<RoomId, Room>,
    order: BTreeSet<(Revision, RoomId)>,
    memberships: usize,
}

#[derive(Default)]
pub(super) struct Account {
    pub(super) joined: BTreeSet<RoomId>,
    /// The other rooms of the list, such as invitations, each with the revision of its member event.
    pub(super) pending: BTreeMap<RoomId, (Revision, Membership)>,
    pub(super) direct: BTreeSet<RoomId>,
    /// The numbers of the joined rooms that are not deleted.
    counts: BTreeMap<RoomFacts, usize>,
}

#[derive(Default)]
pub(super) struct Room {
    pub(super) state: RoomState,
    pub(super) members: BTreeSet<UserId>,
}

impl Account {
    pub(super) fn size(&self) -> usize {
        self.joined.len() + self.pending.len() + self.direct.len()
    }

    pub(super) fn has(&self, room: RoomId) -> bool {
        self.joined.contains(&room) || self.pending.contains_key(&room)
    }

    fn recount(&mut self, before: RoomState, after: RoomState) {
        if let Some((_, facts)) = before {
            let count = self.counts.remove(&facts).filter(|count| *count > 1);
            self.counts.extend(count.map(|count| (facts, count - 1)));
        }
        if let Some((_, facts)) = after {
            *self.counts.entry(facts).or_default() += 1;
        }
    }
}

impl Tables {
    pub(super) fn state(&self, room: RoomId) -> RoomState {
        self.rooms.get(&room)?.state
    }

    /// Returns `None` if the account's list does not have the room.
    pub(super) fn listing(&self, account: &Account, room: RoomId) -> Option<(ListedRoom, RoomFacts)> {
        let ((last, facts), is_joined) = (self.state(room)?, account.joined.contains(&room));
        let (rev, membership) = if is_joined {
            (last, Membership::Join)
        } else {
            *account.pending.get(&room)?
        };
        Some((
            ListedRoom {
                rev,
                room,
                is_joined,
                membership,
            },
            facts,
        ))
    }

    /// Returns the newest `limit` joined rooms that pass the filter, in any order, and the number of all that do.
    pub(super) fn newest(
        &self,
        account: &Account,
        limit: usize,
        except: &BTreeSet<RoomId>,
        passes: &Filter<'_>,
    ) -> Result<(Vec<ListedRoom>, usize), Fatal> {
        let (mut wanted, mut count) = (BTreeSet::new(), 0_usize);
        for (&facts, &rooms) in &account.counts {
            if passes(None, facts)? {
                wanted.insert(facts);
                count += rooms;
            }
        }
        let listed = |&room: &RoomId| {
            let (listed, facts) = self.listing(account, room)?;
            wanted.contains(&facts).then_some(listed)
        };
        count -= except.intersection(&account.joined).filter_map(listed).count();
        let limit = limit.min(count);
        // The walk through the node's order ends where going through the user's rooms would have been cheaper.
        let recent = self.order.iter().rev().take(account.joined.len()).map(|(_, room)| room);
        let own = recent.filter(|&room| account.joined.contains(room) && !except.contains(room));
        let mut rooms: Vec<ListedRoom> = own.filter_map(listed).take(limit).collect();
        if rooms.len() < limit {
            rooms = account.joined.difference(except).filter_map(listed).collect();
            rooms.select_nth_unstable_by_key(limit - 1, ListedRoom::order);
            rooms.truncate(limit);
        }
        Ok((rooms, count))
    }

    /// Does nothing unless an account lists the room.
    pub(super) fn set_room(&mut self, id: RoomId, after: RoomState) {
        let Some(room) = self.rooms.get_mut(&id) else { return };
        let before = std::mem::replace(&mut room.state, after);
        if let Some((rev, _)) = before {
            self.order.remove(&(rev, id));
        }
        self.order.extend(after.map(|(rev, _)| (rev, id)));
        if before.map(|(_, facts)| facts) != after.map(|(_, facts)| facts) {
            for user in &room.members {
                if let Some(account) = self.accounts.get_mut(user).filter(|it| it.joined.contains(&id)) {
                    account.recount(before, after);
                }
            }
        }
    }

    /// Does nothing unless the user has an account here. A new room counts as deleted until [`Self::set_room`].
    pub(super) fn set_member(&mut self, user: UserId, id: RoomId, row: Option<MatrixMemberRow>) {
        let Some(account) = self.accounts.get_mut(&user) else {
            return;
        };
        let set = |rooms: &mut BTreeSet<RoomId>, has: bool| if has { rooms.insert(id) } else { rooms.remove(&id) };
        let is_joined = row.as_ref().is_some_and(super::is_joined);
        self.memberships -= account.size();
        let pending = row.filter(|row| !is_joined && is_listed(row));
        account.pending.remove(&id);
        account
            .pending
            .extend(pending.map(|row| (id, (row.event.rev, row.membership))));
        set(&mut account.direct, row.as_ref().is_some_and(super::is_direct));
        let has_changed = set(&mut account.joined, is_joined);
        self.memberships += account.size();
        let state = self.rooms.get(&id).and_then(|room| room.state).filter(|_| has_changed);
        account.recount(state.filter(|_| !is_joined), state.filter(|_| is_joined));
        if account.has(id) {
            self.rooms.entry(id).or_default().members.insert(user);
        } else {
            self.leave(user, id);
        }
        if self.rooms.len() > ROOMS_MAX || self.memberships > MEMBERSHIPS_MAX {
            self.remove_account(user);
            self.dropped.insert(user);
        }
    }

    pub(super) fn remove_account(&mut self, user: UserId) {
        let account = self.accounts.remove(&user).unwrap_or_default();
        self.memberships -= account.size();
        account
            .joined
            .into_iter()
            .chain(account.pending.into_keys())
            .for_each(|room| self.leave(user, room));
    }

    fn leave(&mut self, user: UserId, id: RoomId) {
        let room = self.rooms.get_mut(&id);
        if room.is_some_and(|room| room.members.remove(&user) && room.members.is_empty()) {
            self.set_room(id, None);
            self.rooms.remove(&id);
        }
    }
}
