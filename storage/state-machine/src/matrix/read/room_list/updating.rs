//! Loads the index of rooms in steps, and keeps it up to date from the journal. A step reads all that it needs from one
//! snapshot before it changes the index, so the index always shows one state.

use std::collections::{BTreeMap, BTreeSet};

use super::index::{RoomIndex, RoomState, Tables};
use super::{Snapshot, is_listed, subject};
use crate::access::history::MatrixMemberRow;
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;

/// An index that is further behind is loaded again, as is one that the journal does not reach.
const REVISIONS_MAX: u64 = 200_000;
/// A step loads the users of this many memberships.
const STEP_MEMBERSHIPS: usize = 2000;

#[derive(Default)]
struct Update {
    added: Vec<UserId>,
    deleted: Vec<UserId>,
    members: Vec<(UserId, RoomId, Option<MatrixMemberRow>)>,
    rooms: BTreeMap<RoomId, RoomState>,
    next_user: Option<UserId>,
}

impl RoomIndex {
    /// Brings the index to this state, and loads some more users. Returns whether all are loaded. Root only: the node
    /// asks.
    pub fn update(&self, state: &Snapshot<'_>) -> Result<bool, Stop> {
        MatrixRefusal::OnlyAdmins.unless(state.who.is_root())?;
        // The journal does not show the backfill.
        MatrixRefusal::Disabled.unless(crate::matrix::is_ready(&state.read)?)?;
        let entries = state.journal_after_index(&self.read(), REVISIONS_MAX)?;
        if entries.is_none() {
            let mut tables = self.write();
            *tables = Tables::default();
            tables.next_user = Some(UserId(0));
        }
        let update = Update::read(state, self, entries.unwrap_or_default())?;

        let mut tables = self.write();
        for user in update.added {
            tables.accounts.entry(user).or_default();
        }
        for user in update.deleted {
            tables.remove_account(user);
        }
        for (user, room, row) in update.members {
            tables.set_member(user, room, row);
        }
        for (room, now) in update.rooms {
            tables.set_room(room, now);
        }
        tables.position = Some(state.position);
        tables.next_user = update.next_user;
        Ok(update.next_user.is_none())
    }
}

impl Update {
    fn read(state: &Snapshot<'_>, index: &RoomIndex, entries: Vec<journal::Change>) -> Result<Self, Fatal> {
        let (tables, mut update) = (index.read(), Self::default());
        let mut users = update.follow(state, &tables, entries)?;
        if let Some(first) = tables.next_user {
            let [from, to] = [first, UserId(u64::MAX)].map(|user| at::MatrixMember { user, room: RoomId(0) });
            let rows = state.read.rows(from..to, false, STEP_MEMBERSHIPS)?;
            users.extend(rows.iter().map(|(key, _)| key.user));
            update.next_user = rows.get(STEP_MEMBERSHIPS - 1).map(|(key, _)| UserId(key.user.0 + 1));
        }
        users.retain(|user| !tables.accounts.contains_key(user) && !tables.dropped.contains(user));
        for user in users {
            let member = |key: &[u8], row: MatrixMemberRow| Ok((user, at::MatrixMember::decode(key)?.room, Some(row)));
            let rows = state
                .read
                .map_group(&KeyGroup::of::<at::MatrixMember>(user), usize::MAX, member)?;
            if rows.len() >= index.rooms_min && state.read.row(at::User { user })?.is_some() {
                update.added.push(user);
                update.members.extend(rows);
            }
        }
        // A known room is set again, because its last member may leave before this one joins.
        for &(_, room, row) in &update.members {
            if row.is_none_or(|row| !is_listed(&row)) || update.rooms.contains_key(&room) {
                continue;
            }
            let now = match tables.rooms.get(&room) {
                Some(known) => known.state,
                None => read_room(state, room)?,
            };
            update.rooms.insert(room, now);
        }
        Ok(update)
    }

    /// Reads the entries of the index that have changed. Returns the other users who may belong in it now.
    fn follow(
        &mut self,
        state: &Snapshot<'_>,
        tables: &Tables,
        entries: Vec<journal::Change>,
    ) -> Result<BTreeSet<UserId>, Fatal> {
        let (mut rooms, mut members, mut users) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for entry in entries {
            for touched in entry.touched {
                if let Touched::User { user } = touched
                    && tables.accounts.contains_key(&user)
                    && state.read.row(at::User { user })?.is_none()
                {
                    self.deleted.push(user);
                }
                let Some((room, user)) = subject(touched) else { continue };
                members.extend(user.map(|user| (user, room)));
                let Some(known) = tables.rooms.get(&room) else { continue };
                if let (Touched::Messages { .. }, Some((_, facts))) = (touched, known.state) {
                    self.rooms.insert(room, Some((entry.rev, facts)));
                } else if (rooms.insert(room) && known.state.is_none())
                    || matches!(touched, Touched::RoomDeleted { .. })
                {
                    // The journal does not show who has left a room while it was deleted.
                    members.extend(known.members.iter().map(|user| (*user, room)));
                }
            }
        }
        for room in rooms {
            self.rooms.insert(room, read_room(state, room)?);
        }
        for (user, room) in members {
            if tables.accounts.contains_key(&user) {
                self.members
                    .push((user, room, state.read.row(at::MatrixMember { user, room })?));
            } else {
                users.insert(user);
            }
        }
        Ok(users)
    }
}

fn read_room(state: &Snapshot<'_>, room: RoomId) -> Result<RoomState, Fatal> {
    Ok(match state.last_room_change(room)? {
        Some(rev) => Some((rev, state.room_facts(room)?)),
        None => None,
    })
}
