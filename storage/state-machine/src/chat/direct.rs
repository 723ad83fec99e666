//! Finds or creates the direct room of two users.

#[doc(hidden)]
pub mod group_chats;
#[doc(hidden)]
pub mod notes;

use std::collections::BTreeSet;
use std::ops::Range;

use crate::access::rooms::DIRECT_NAME_PREFIX;
use crate::accounts::blocks;
use crate::chat::hiding;
use crate::chat::rooms::{self, NewRoom};
use crate::engine::apply::DirectRoom;
use crate::engine::prelude::*;
use crate::engine::version::{MODERATION, SMALL_STEPS};
use crate::entity::{Role, Room, RoomKind, is_group_chat};
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::names;
use crate::policy::quota::{self, Quota};

/// With more rooms than this, it pays to scan both users' lists and to look up only the rooms that they share.
const LOOKUPS_MAX: usize = 32;

/// The direct room of two users. The key has the lower user id first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct DirectRow {
    pub(crate) room: RoomId,
}

/// Returns the direct room of the caller and another user, and creates it if there is none. If the caller has
/// hidden it, it is shown again.
///
/// A new room begins hidden for a user who ignores the caller in Matrix. If the ignoring is from before cluster version
/// 7, the room lacks that user. Released programs expect a refusal only for a block of `/v1`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenDirect {
    pub user: String,
}

/// The range in which those names sort: the prefix, followed by a digit.
pub(crate) const GENERATED_NAMES: Range<&str> = "direct:0".."direct::";

impl Rules for OpenDirect {
    const PROPERTIES: Properties = Properties::new(MODERATION, Guests::Allowed).long().in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CreateRoom).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<DirectRoom>, Stop> {
        let read = context.read();
        let named = read.require_user(&context.caller, &self.user)?;
        let (user, other) = (context.caller.id, named.id);
        let (one, two) = (user.min(other), user.max(other));
        let key = at::Direct { one, two };
        let is_ignored = blocks::is_ignored(&read, &context.caller, other)?;
        let both = [(user, context.caller.name.as_str()), (other, &named.name)];
        let member_count = if is_ignored { 1 } else { 2 };
        let noted = match read.row(key)? {
            Some(DirectRow { room }) => room_with(&read, room, &both[..member_count])?,
            None => None,
        };
        let is_noted = noted.is_some();
        let found = match noted {
            // Fall back to the oldest direct room that the two users created with an explicit name.
            None if user != other => oldest(&read, (user, &context.caller.name), &named)?,
            noted => noted,
        };
        if found.is_none() && !is_ignored {
            blocks::check(&read, &context.caller, &named)?;
        }
        context.check_conditions(found.as_ref().map(|room| room.rev))?;
        if user == UserId::ROOT || user == other {
            return Err(Refusal::DirectRoomOf { members: 1 }.into());
        }
        if let Some(room) = found {
            if !is_noted {
                context.put_invisible(key, &DirectRow { room: room.id });
            }
            let name = context.caller.name.clone();
            hiding::set_hidden(context, &room.room, &name, false)?;
            return Ok(Applied::new(DirectRoom { room, created: false }));
        }
        let name = free_name(&read, key)?;
        quota::charge(context, Quota::DirectRooms, 1)?;
        let role = |is_guest| if is_guest { Role::Member } else { Role::Owner };
        let members = [
            (context.caller.name.clone(), user, role(context.caller.is_guest)),
            (named.name, other, role(named.is_guest)),
        ];
        let beginning = NewRoom {
            name,
            kind: RoomKind::Direct,
            title: None,
            attributes: None,
        };
        let room = rooms::insert(context, beginning, &members[..member_count])?;
        context.put(key, &DirectRow { room: room.id });
        Ok(Applied::new(DirectRoom { room, created: true }))
    }
}

fn free_name<V: View + ?Sized>(read: &Reader<'_, V>, at::Direct { one, two }: at::Direct) -> Result<String, Fatal> {
    let mut name = format!("{DIRECT_NAME_PREFIX}{one}:{two}");
    for n in 2.. {
        if read.room_named(&name)?.is_none() {
            break;
        }
        name = format!("{DIRECT_NAME_PREFIX}{one}:{two}:{n}");
    }
    Ok(name)
}

/// Returns the room if these users are members of it.
fn room_with<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    users: &[(UserId, &str)],
) -> Result<Option<Room>, Fatal> {
    let Some(row) = read.row(at::Room { room })? else {
        return Ok(None);
    };
    for &(user, name) in users {
        if read.member(room, user, name)?.is_none() {
            return Ok(None);
        }
    }
    Ok(Some(row.entity(room, &read.tail(room)?)))
}

/// Compares the numbers of rooms, at a cost that follows the smaller one. Returns false if both are large.
fn has_fewer_rooms<V: View + ?Sized>(read: &Reader<'_, V>, one: UserId, other: UserId) -> Result<bool, Fatal> {
    for limit in [16, 128, 1024] {
        let of_one = read.pairs(&KeyGroup::of::<at::UserRoom>(one), limit)?.len();
        let of_other = read.pairs(&KeyGroup::of::<at::UserRoom>(other), limit)?.len();
        if of_one.min(of_other) < limit {
            return Ok(of_one < of_other);
        }
    }
    Ok(false)
}

/// Returns the user's rooms, if they are fewer than `limit`.
fn rooms_if_fewer<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    limit: usize,
) -> Result<Option<BTreeSet<RoomId>>, Fatal> {
    let group = KeyGroup::of::<at::UserRoom>(user);
    let rooms = read.map_group(&group, limit, |_, row: UserRoomRow| Ok(row.room))?;
    Ok((rooms.len() < limit).then(|| rooms.into_iter().collect()))
}

fn oldest<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (user, name): (UserId, &str),
    other: &ResolvedUser,
) -> Result<Option<Room>, Fatal> {
    let mut both = [(user, name), (other.id, other.name.as_str())];
    if read.version()? >= SMALL_STEPS && has_fewer_rooms(read, other.id, user)? {
        both.reverse();
    }
    let [(listed, _), (partner, partner_name)] = both;
    let mut found: Option<RoomId> = None;
    let rooms = read.pairs(&KeyGroup::of::<at::UserRoom>(listed), MEMBERSHIPS_ENDED_MAX)?;
    let of_partner = match rooms.len() > LOOKUPS_MAX && read.version()? >= SMALL_STEPS {
        true => rooms_if_fewer(read, partner, 2 * rooms.len())?,
        false => None,
    };
    for (key, value) in rooms {
        let (at::UserRoom { room: room_name, .. }, row) = (RowKey::decode(&key)?, UserRoomRow::from_bytes(&value)?);
        if of_partner.as_ref().is_some_and(|rooms| !rooms.contains(&row.room)) {
            continue;
        }
        let direct = read
            .room_named(room_name)?
            .filter(|found| found.room == row.room && found.kind == RoomKind::Direct);
        if direct.is_some()
            && found.is_none_or(|found| row.room < found)
            && read.member(row.room, partner, partner_name)?.is_some()
            && !is_group_chat(RoomKind::Direct, room_name, read.tail(row.room)?.members)
        {
            found = Some(row.room);
        }
    }
    match found {
        Some(room) => room_with(read, room, &both),
        None => Ok(None),
    }
}

impl Idempotent for OpenDirect {
    fn to_record(DirectRoom { room, created }: &DirectRoom, _now_ms: u64) -> StoredResult {
        let (id, rev) = (room.id, room.rev);
        match created {
            true => StoredResult::RoomCreated {
                id,
                rev,
                at_ms: room.created_at_ms,
                members: room.member_count,
            },
            false => StoredResult::RoomUpdated { id, rev },
        }
    }

    /// Answers a retry with the room's current state.
    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<DirectRoom, Stop> {
        let (id, rev, created) = match kept {
            StoredResult::RoomCreated { id, rev, .. } => (id, rev, true),
            StoredResult::RoomUpdated { id, rev } => (id, rev, false),
            _ => return Err(Refusal::KeyUsed.into()),
        };
        let room = rooms::current_room(now, id, rev)?;
        Ok(DirectRoom { room, created })
    }
}
