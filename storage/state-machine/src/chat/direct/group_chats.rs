//! Group chats: direct rooms of three or more users.
//!
//! They are stored as direct rooms, so the same rules hold. The API calls their kind `group`, because released programs
//! rely on a `direct` room having one other member. The room's name lists the ids of its members, so no row is needed to
//! find it.

use std::collections::BTreeMap;

use super::{OpenDirect, room_with};
use crate::accounts::authentication::check_has_feed;
use crate::accounts::blocks;
use crate::chat::hiding;
use crate::chat::refusal::ChatRefusal;
use crate::chat::rooms::{self, NewRoom};
use crate::engine::apply::DirectRoom;
use crate::engine::prelude::*;
use crate::entity::{GROUP_CHAT_PREFIX, Role, RoomKind};
use crate::limits::DIRECT_MEMBERS_MAX;
use crate::lists::refusals::restrictions::Restriction;
use crate::names;
use crate::policy::quota::{self, Quota};

/// The cluster version that brought group chats.
const GROUP_CHATS: u32 = 7;

/// Like [`OpenDirect`], for the caller and several others. The same users get the same room, in any order.
///
/// Nobody owns the room, so no member can delete what the others have written.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// create-user cy
/// @ada OpenGroupChat 2 cy ben
/// @cy OpenGroupChat 4 ben cy ada ben
/// @ada OpenGroupChat 1 ben
/// @ada OpenGroupChat 1 ada
/// @ada OpenGroupChat 2 ben nobody
/// create-user di
/// @ada put-member direct:0:1:2:3 di
/// @di send direct:0:1:2:3 hello
/// @ada delete-room direct:0:1:2:3
/// @cy BlockUser ben true
/// @ben send direct:0:1:2:3 hello
/// @ben OpenGroupChat 2 cy di
/// @ada BlockUser ben true
/// @ben send direct:0:1:2:3 hello
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 user cy id=3 rev=3 created_at=0
/// 5 @4 made room direct:0:1:2:3 id=1 direct rev=4 by=ada members=3 seqs=0..0 created_at=0
/// 6 @4 room direct:0:1:2:3 id=1 direct rev=4 by=ada members=3 seqs=0..0 created_at=0
/// 7 @5 made room direct:1:2 id=2 direct rev=5 by=ada members=2 seqs=0..0 created_at=0
/// 8 @5 refused Invalid: a direct room has exactly two members, this one would have 1
/// 9 @5 refused NotFound: there is no user "nobody"
/// 10 @6 user di id=4 rev=6 created_at=0
/// 11 @6 refused Conflict: the members of the direct room "direct:0:1:2:3" are fixed
/// 12 @6 refused NotFound: there is no room "direct:0:1:2:3"
/// 13 @6 refused Forbidden: only owners may delete the room "direct:0:1:2:3"
/// 14 @7 changed
/// 15 @8 sent direct:0:1:2:3 seq=1 rev=8 at=0 by=ben
/// 16 @8 refused Forbidden: "cy" has blocked you
/// 17 @9 changed
/// 18 @9 refused Forbidden: "ada" has blocked you
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenGroupChat {
    /// The caller may be among them.
    pub users: Vec<String>,
}

impl Rules for OpenGroupChat {
    const PROPERTIES: Properties = Properties::new(GROUP_CHATS, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CreateRoom)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.users.sort_unstable();
        self.users.dedup();
        if self.users.len() > DIRECT_MEMBERS_MAX {
            return Err(Rejection::new(Code::BadRequest, ChatRefusal::GroupChatFull.text()));
        }
        self.users.iter().try_for_each(|name| names::check("users", name))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<DirectRoom>, Stop> {
        let (read, caller) = (context.read(), context.caller.clone());
        check_has_feed(&read, &caller)?;
        let mut others = BTreeMap::new();
        for name in &self.users {
            let named = read.require_user(&caller, name)?;
            others.insert(named.id, named);
        }
        others.remove(&caller.id);
        if others.len() >= DIRECT_MEMBERS_MAX {
            return Err(ChatRefusal::GroupChatFull.into());
        }
        if others.len() < 2 {
            let user = others.into_values().next().map_or(caller.name, |other| other.name);
            return OpenDirect { user }.apply(context);
        }
        let role = |is_guest| if is_guest { Role::Member } else { Role::Moderator };
        let mut members = vec![(caller.name.clone(), caller.id, role(caller.is_guest))];
        members.extend(others.values().map(|it| (it.name.clone(), it.id, role(it.is_guest))));
        members.sort_unstable_by_key(|(_, user, _)| *user);
        let users: Vec<_> = members.iter().map(|(name, user, _)| (*user, name.as_str())).collect();
        let first_name = (users.iter()).fold(GROUP_CHAT_PREFIX.to_owned(), |name, (user, _)| format!("{name}:{user}"));
        // A room of this name lacks a member who was deleted, and has come back without their rooms.
        let (mut name, mut found) = (first_name.clone(), None);
        for n in 2.. {
            let Some(taken) = read.room_named(&name)? else { break };
            if taken.kind == RoomKind::Direct {
                found = room_with(&read, taken.room, &users)?;
            }
            if found.is_some() {
                break;
            }
            name = format!("{first_name}:0:{n}");
        }
        if found.is_none() {
            // A guest would introduce people to each other.
            Restriction::Guest.unless(!caller.is_guest)?;
            for other in others.values() {
                blocks::check(&read, &caller, other)?;
            }
        }
        context.check_conditions(found.as_ref().map(|room| room.rev))?;
        if let Some(room) = found {
            hiding::set_hidden(context, &room.room, &caller.name, false)?;
            return Ok(Applied::new(DirectRoom { room, created: false }));
        }
        // The quota limits how many people a user can reach unasked.
        quota::charge(context, Quota::DirectRooms, others.len() as u64)?;
        let beginning = NewRoom {
            name,
            kind: RoomKind::Direct,
            title: None,
            attributes: None,
        };
        let room = rooms::insert(context, beginning, &members)?;
        Ok(Applied::new(DirectRoom { room, created: true }))
    }
}

impl Idempotent for OpenGroupChat {
    fn to_record(answer: &DirectRoom, now_ms: u64) -> StoredResult {
        OpenDirect::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<DirectRoom, Stop> {
        let user = now.who.name.clone();
        OpenDirect { user }.replay(kept, now)
    }
}
