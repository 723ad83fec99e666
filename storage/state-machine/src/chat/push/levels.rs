//! A member's notification level for one room. It replaces the user's level there. A muted room has the level `Nothing`.

use super::NotifyLevel;
use crate::access::bans;
use crate::chat::mentions::INBOX;
use crate::engine::prelude::*;

/// Lists a member who wants all messages of a room, so that the leader need not read all members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ListenerRow {}

/// Sets the caller's level for a room, and unmutes it.
///
/// ```script
/// raise-version 6
/// create-user alice
/// @alice create-room lobby group
/// @alice PutRoomLevel lobby Some true
/// @alice PutRoomLevel lobby Some true
/// @alice PutRoomLevel lobby None
/// PutRoomLevel lobby None
/// ---
/// 1 @0 version=6
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 room lobby id=1 group rev=2 by=alice members=1 seqs=0..0 created_at=0
/// 4 @3 changed
/// 5 @3 changed
/// 6 @4 changed
/// 7 @4 refused NotAMember: you are not a member of the room "lobby"
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutRoomLevel {
    pub room: String,
    /// True for all messages, false for mentions, and `None` for the user's level.
    pub wants_all: Option<bool>,
}

impl Rules for PutRoomLevel {
    const PROPERTIES: Properties = Properties::new(INBOX, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        crate::names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let found = read.require_room(&context.caller, &self.room)?;
        bans::check(&read, &context.caller, &self.room, &found)?;
        let (room, user, name) = (found.room, context.caller.id, context.caller.name.clone());
        let Some(mut member) = read.member(room, user, &name)? else {
            return Err(Refusal::NotAMember { room: self.room }.into());
        };
        context.check_conditions(Some(member.rev))?;
        if member.muted.0 || member.wants_all.0 != self.wants_all {
            let mut tail = read.tail(room)?;
            tail.feed_rev = Since(context.rev);
            (member.muted.0, member.wants_all.0, member.level_rev.0) = (false, self.wants_all, context.rev);
            context.update_member(room, &name, &member)?;
            context.put(at::RoomTail { room }, &tail);
            match self.wants_all {
                Some(true) => context.put(at::Listener { room, user }, &ListenerRow {}),
                _ => context.delete(at::Listener { room, user }),
            }
            context.touch(Touched::Receipt { room, user });
        }
        Ok(Applied::new(Changed))
    }
}

/// Lists the caller's rooms that have their own level, except hidden ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListRoomLevels;

impl TypedQuery for ListRoomLevels {
    type Answer = Vec<(String, NotifyLevel)>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let mut levels = Vec::new();
        for room in read.listed_rooms(who.id)? {
            if let Some(level) = read.member(room, who.id, &who.name)?.as_ref().and_then(of_room) {
                levels.extend(read.row(at::Room { room })?.map(|row| (row.name, level)));
            }
        }
        Ok(levels)
    }
}

/// Returns the level that the member has chosen for the room.
pub(crate) fn of_room(member: &MemberRow) -> Option<NotifyLevel> {
    match member.wants_all.0 {
        _ if member.muted.0 => Some(NotifyLevel::Nothing),
        Some(true) => Some(NotifyLevel::All),
        Some(false) => Some(NotifyLevel::Mentions),
        None => None,
    }
}

/// Returns the users who have chosen all messages of the room. It may include deleted users.
pub(super) fn listeners<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<UserId>, Fatal> {
    let group = KeyGroup::of::<at::Listener>(room);
    read.map_group(&group, usize::MAX, |key, _: ListenerRow| {
        Ok(at::Listener::decode(key)?.user)
    })
}
