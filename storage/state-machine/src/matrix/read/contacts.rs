//! Finds those whose presence concerns a user.

use std::collections::BTreeSet;

use super::Snapshot;
use crate::engine::prelude::*;

/// The number of the caller's rooms that are searched.
const ROOMS_MAX: usize = 50;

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
        let mut found = BTreeSet::new();
        for (members, room) in rooms {
            if found.len() + members as usize <= limit {
                let group = KeyGroup::of::<at::Member>(room);
                found.extend(read.map_group(&group, limit, |_, row: MemberRow| Ok(row.user))?);
            }
        }
        Ok(found)
    }
}
