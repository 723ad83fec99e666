//! Finds the users whose keys a client must fetch again, and those whose keys it no longer needs.

use std::collections::BTreeSet;

use super::{Hint, Snapshot, StateScope};
use crate::access::event_ids::Point;
use crate::access::event_kinds::{ENCRYPTION, MEMBER};
use crate::access::history::Membership;
use crate::access::room_state;
use crate::engine::prelude::*;
use crate::matrix::devices::cross_signing::UserSignatureRow;
use crate::matrix::mirror::spreading::Subject;
use crate::matrix::{PutAccountData, users};

/// A user who joins an unencrypted room is told of its members only if it has at most this many.
const PLAIN_ROOM_MEMBERS_MAX: u64 = 100;
/// The maximum number of rows that are read to learn whether users still share a room. Further users are not reported as
/// gone, so the client only keeps keys that it does not need.
const SHARED_ROOM_READS_MAX: usize = 10_000;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct DeviceLists {
    pub changed: Vec<String>,
    pub left: Vec<String>,
}

#[derive(Default)]
struct Found {
    changed: BTreeSet<UserId>,
    departed: BTreeSet<UserId>,
}

impl Snapshot<'_> {
    /// Returns the changes after `since`. `rooms` is the result of [`Self::changed_rooms`].
    pub fn device_lists(&self, since: Revision, rooms: &BTreeSet<RoomId>) -> Result<DeviceLists, Fatal> {
        self.device_lists_of(since, &Hint::new(rooms.clone(), self.position.revision))
    }

    /// Like [`Self::device_lists`], for the result of [`Self::changes`].
    #[doc(hidden)]
    pub fn device_lists_of(&self, since: Revision, changes: &Hint) -> Result<DeviceLists, Fatal> {
        let (me, mut found) = (self.who.id, Found::default());
        for &room in &changes.rooms {
            match room {
                PutAccountData::GLOBAL => self.find_own(since, &mut found)?,
                room => self.find_in_room(room, since, &mut found)?,
            }
        }
        if changes.may_have_spreading {
            self.find_spreading(since, &mut found)?;
        }
        found
            .departed
            .retain(|user| *user != me && !found.changed.contains(user));
        let mut left = Vec::new();
        if !found.departed.is_empty() {
            let own_rooms = self.joined_rooms()?;
            let checked = SHARED_ROOM_READS_MAX / own_rooms.len().max(1);
            'users: for user in found.departed.into_iter().take(checked) {
                for &room in &own_rooms {
                    let row = self.read.row(at::MatrixMember { user, room })?;
                    if row.is_some_and(|row| matches!(row.membership, Membership::Join | Membership::Invite)) {
                        continue 'users;
                    }
                }
                left.push(self.user_id(user)?);
            }
        }
        let changed = found.changed.into_iter().map(|user| self.user_id(user));
        let changed = changed.collect::<Result<_, _>>()?;
        Ok(DeviceLists { changed, left })
    }

    /// Finds the changes that have yet to reach the caller's rooms. Those beyond the limit come with their steps.
    fn find_spreading(&self, since: Revision, found: &mut Found) -> Result<(), Fatal> {
        let (read, user, subject) = (&self.read, UserId::ROOT, 0);
        let [from, to] = [Point::after(since).rev, Point::END.rev].map(|rev| at::Spreading { rev, user, subject });
        let mut tasks = read.rows(from..to, false, SHARED_ROOM_READS_MAX)?;
        tasks.retain(|(key, task)| task.subject == Subject::Keys && !found.changed.contains(&key.user));
        if tasks.is_empty() {
            return Ok(());
        }
        let own_rooms = self.joined_rooms()?;
        tasks.truncate(SHARED_ROOM_READS_MAX.div_ceil(own_rooms.len().max(1)));
        for (at::Spreading { user, .. }, _) in tasks {
            for &room in &own_rooms {
                let row = read.row(at::MatrixMember { user, room })?;
                if row.is_some_and(|row| matches!(row.membership, Membership::Join | Membership::Invite))
                    && read.row(at::MatrixRoom { room })?.is_some_and(|row| !row.is_native)
                {
                    found.changed.insert(user);
                    break;
                }
            }
        }
        Ok(())
    }

    fn find_own(&self, since: Revision, found: &mut Found) -> Result<(), Fatal> {
        let user = self.who.id;
        let account = self.read.require(at::MatrixUser { user })?;
        found.changed.extend((account.keys_rev > since).then_some(user));
        if account.signed_rev > since {
            let signed = |key: &[u8], row: UserSignatureRow| {
                Ok((row.rev > since).then_some(at::UserSignature::decode(key)?.other))
            };
            let others = self
                .read
                .map_group(&KeyGroup::of::<at::UserSignature>(user), usize::MAX, signed)?;
            found.changed.extend(others.into_iter().flatten());
        }
        Ok(())
    }

    fn find_in_room(&self, id: RoomId, since: Revision, found: &mut Found) -> Result<(), Fatal> {
        let (read, start) = (&self.read, Point::after(since));
        let row = self.room_row(id)?;
        if row.is_none_or(|row| row.is_native || row.keys_rev.max(row.state_rev) <= since) {
            return Ok(());
        }
        let (Some(own), Some(room)) = (self.membership(id)?, self.find_room(id)?) else {
            return Ok(());
        };
        let is_joined = own.membership == Membership::Join;
        if !is_joined && (own.joined.is_none() || own.departed < Some(start)) {
            return Ok(());
        }
        if is_joined {
            let [from, to] = [start.rev, Point::END.rev].map(|rev| at::KeyChange {
                room: id,
                rev,
                user: UserId::ROOT,
            });
            let changes = read.rows(from..to, false, usize::MAX)?;
            found.changed.extend(changes.into_iter().map(|(key, _)| key.user));
        }
        let concerns_all = (!is_joined || own.joined >= Some(start))
            && (room.tail.members <= PLAIN_ROOM_MEMBERS_MAX || room.state_event(ENCRYPTION, "", Point::END)?.is_some());
        let scope = match concerns_all {
            true => StateScope::Members(usize::MAX),
            false => StateScope::ChangedFrom(start),
        };
        for event in room
            .state(scope, Point::END)?
            .iter()
            .filter(|event| event.kind == MEMBER)
        {
            let user = users::find(read, event.state_key.as_deref().unwrap_or_default())?;
            let is_present = matches!(
                room_state::parse(&event.content)["membership"].as_str(),
                Some("join" | "invite")
            );
            if is_present && is_joined {
                found.changed.extend(user);
            } else if is_present || event.id.point >= start {
                found.departed.extend(user);
            }
        }
        Ok(())
    }
}
