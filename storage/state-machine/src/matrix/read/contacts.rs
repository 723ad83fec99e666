//! Finds those whose presence concerns a user.

use std::collections::BTreeSet;

use super::Snapshot;
use crate::accounts::blocks;
use crate::engine::prelude::*;

/// The number of the caller's rooms that are searched.
const ROOMS_MAX: usize = 50;
/// The number of their members that are read. Rooms often have the same ones.
const MEMBERS_READ_MAX: usize = 200;

impl Snapshot<'_> {
    /// Returns at most `limit` members of the caller's rooms, from the smallest room on.
    #[doc(hidden)]
    pub fn contacts(&self, limit: usize) -> Result<BTreeSet<UserId>, Fatal> {
        let (read, mut rooms) = (&self.read, BTreeSet::new());
        let own = KeyGroup::of::<at::UserRoom>(self.who.id);
        for room in read.map_group(&own, ROOMS_MAX, |_, row: UserRoomRow| Ok(row.room))? {
            if read.has_room(room)? {
                rooms.insert((read.tail(room)?.members, room));
            }
        }
        let (mut found, mut members_read) = (BTreeSet::new(), 0);
        for (members, room) in rooms {
            members_read += members as usize;
            if found.len() + members as usize <= limit && members_read <= MEMBERS_READ_MAX {
                let group = KeyGroup::of::<at::Member>(room);
                found.extend(read.map_group(&group, limit, |_, row: MemberRow| Ok(row.user))?);
            }
        }
        Ok(found)
    }

    #[doc(hidden)]
    pub fn hides_presence(&self, contact: UserId) -> Result<bool, Fatal> {
        blocks::is_blocked_openly(&self.read, self.who.id, contact)
    }
}
