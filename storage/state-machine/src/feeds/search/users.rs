//! Decides which of the users that a node's index of names suggests the caller may find.

use std::collections::BTreeSet;

use crate::accounts::users::render;
use crate::engine::prelude::*;
use crate::entity::User;
use crate::policy::UserSearch;
use crate::policy::enforce::SHARED_ROOMS_SEARCHED_MAX;

/// The number of memberships that are read in advance from the caller's rooms, beginning with the smallest room.
const MEMBERS_READ_MAX: u64 = 10_000;
/// The number of times that a suggested user is looked for in one of the caller's other rooms. Users who would need
/// more count as sharing no room.
const LOOKUPS_MAX: usize = 10_000;

/// How well a name matches a query, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum NameMatch {
    /// The query is the name.
    Name,
    /// Each word of the query is a whole word.
    Words,
    Beginnings,
}

/// Returns the first `limit` suggested users that the policy lets the caller find.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct GetSuggestedUsers {
    pub suggested: Vec<(NameMatch, u64)>,
    pub limit: u32,
}

impl GetSuggestedUsers {
    pub fn new(suggested: Vec<(NameMatch, u64)>, limit: u32) -> Self {
        Self { suggested, limit }
    }
}

impl TypedQuery for GetSuggestedUsers {
    type Answer = ListPage<User, (NameMatch, String)>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        !self.suggested.is_empty()
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let QueryContext { read, who, .. } = state;
        let (mut items, mut last, mut shared) = (Vec::new(), None, None);
        for &(quality, id) in &self.suggested {
            let user = UserId(id);
            let needs_shared_room = match who.rights.find_users {
                UserSearch::All => false,
                UserSearch::ByName => quality != NameMatch::Name,
                UserSearch::SharedRooms => true,
            };
            if needs_shared_room {
                let shared = match &mut shared {
                    Some(shared) => shared,
                    None => shared.insert(SharedRooms::read(state)?),
                };
                if !shared.contains(state, user)? {
                    continue;
                }
            }
            let Some(row) = read.row(at::User { user })?.filter(|row| !row.is_deleting.0) else {
                continue;
            };
            if items.len() == self.limit as usize {
                return Ok(ListPage { items, next: last });
            }
            last = Some((quality, row.name.clone()));
            items.push(render(row, user, who));
        }
        Ok(ListPage { items, next: None })
    }
}

/// The users who share a room with the caller. Unlike the policy's check of one user, this is cheap for each of many
/// suggested users.
struct SharedRooms {
    members: BTreeSet<UserId>,
    /// The rooms whose members are not in `members`.
    large: Vec<RoomId>,
    lookups_left: usize,
}

impl SharedRooms {
    fn read(QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self, Fatal> {
        let (own, mut rooms) = (KeyGroup::of::<at::UserRoom>(who.id).range(read.space), Vec::new());
        for (_, value) in read.view.scan(&own.start, &own.end, false, SHARED_ROOMS_SEARCHED_MAX)? {
            let room = UserRoomRow::from_bytes(&value)?.room;
            // Deleting a very large room may leave rows in its members' room indexes.
            rooms.extend(read.row(at::RoomTail { room })?.map(|tail| (tail.members, room)));
        }
        rooms.retain(|(_, room)| who.reaches(*room));
        rooms.sort_unstable();
        let (mut members, mut large, mut total) = (BTreeSet::from([who.id]), Vec::new(), 0);
        for (count, room) in rooms {
            total += count;
            if total > MEMBERS_READ_MAX {
                large.push(room);
                continue;
            }
            let range = KeyGroup::of::<at::Member>(room).range(read.space);
            let limit = MEMBERS_READ_MAX as usize;
            read.view
                .visit(&range.start, &range.end, false, limit, &mut |_, value| {
                    members.insert(MemberRow::from_bytes(value)?.user);
                    Ok(())
                })?;
        }
        // The largest room is the most likely to have a given user.
        large.reverse();
        Ok(Self {
            members,
            large,
            lookups_left: LOOKUPS_MAX,
        })
    }

    fn contains(&mut self, QueryContext { read, .. }: &QueryContext<'_>, user: UserId) -> Result<bool, Fatal> {
        if self.members.contains(&user) {
            return Ok(true);
        }
        let rooms = &self.large[..self.large.len().min(self.lookups_left)];
        if rooms.is_empty() {
            return Ok(false);
        }
        let Some(name) = read.name_of(user)? else {
            return Ok(false);
        };
        for &room in rooms {
            self.lookups_left -= 1;
            if read.member(room, user, &name)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
