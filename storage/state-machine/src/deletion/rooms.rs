//! Deleting a room.

use crate::access::levels::{self, Removal};
use crate::access::upgrades;
use crate::chat::messages::forwards;
use crate::chat::rooms::{authorize, check_may_delete};
use crate::chat::{files, invitations};
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::engine::rows::DeletedRoomRow;
use crate::engine::version::{FEEDS, VERSION_FIRST};
use crate::feeds::changes;
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::lists::keys;
use crate::{names, undo};

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeleteRoom {
    pub room: String,
}

impl Rules for DeleteRoom {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteRoom).room(&self.room)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        delete(context, &self.room)
    }
}

fn delete<V: View>(context: &mut Context<'_, V>, name: &str) -> Result<Applied<Deleted>, Stop> {
    let found = authorize(context, name, |caller| caller.check_delete())?;
    check_may_delete(context, &found)?;
    levels::check_removal(&context.read(), &context.caller, &found, Removal::Room)?;
    upgrades::remember(context, found.room, name)?;
    match undo::rooms::retain(context, found)? {
        true => remove_retained(context, found.room, name)?,
        false => remove(context, found.room, name)?,
    }
    Ok(Applied::new(Deleted))
}

/// Deletes the room and its rows with range deletions, so that the cost does not grow with the history.
pub(crate) fn remove<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Stop> {
    // Clean up at most `MEMBERSHIPS_ENDED_MAX` members. Any further members keep this room in their index of rooms.
    // Readers skip those index rows, because the room id no longer exists.
    let members = KeyGroup::of::<at::Member>(room).range(context.space);
    let members = context
        .state
        .scan(&members.start, &members.end, false, MEMBERSHIPS_ENDED_MAX + 1)?;
    for (_, value) in members.iter().take(MEMBERSHIPS_ENDED_MAX) {
        let member = MemberRow::from_bytes(value).map_err(Fatal::from)?;
        unlist(context, room, name, member.user, member.is_known())?;
    }
    close(context, room, name, members.len() > MEMBERSHIPS_ENDED_MAX)?;
    Ok(delete_contents(context, room)?)
}

/// Like [`remove`], for a retained room. All readers see it gone at once, and its memberships end in steps.
pub(crate) fn remove_retained<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Fatal> {
    let has_more_members = undo::members::retain_of_room(context, room, undo::members::STEP_MEMBERS_MAX)?;
    close(context, room, name, has_more_members)
}

/// Takes a deleted room off a member's list. Tells the member if they know of the room.
pub(crate) fn unlist<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    name: &str,
    user: UserId,
    is_known: bool,
) -> Result<(), Fatal> {
    context.delete(at::UserRoom { user, room: name });
    if !is_known {
        return Ok(());
    }
    context.touch(Touched::Left { room, user });
    let left = PrivateEvent::Left { room: name.to_owned() };
    let gone = context.read().row(at::GoneRoom { room })?;
    match gone {
        // Feeds have shown this event since the deletion, so it keeps that place.
        Some(gone) => private_events::record_late(context, user, gone.rev, left),
        None => private_events::record(context, user, left),
    }
}

/// Deletes the rows through which a room is found, and tells its readers.
fn close<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str, has_more_members: bool) -> Result<(), Fatal> {
    if has_more_members && context.version >= FEEDS {
        let (name, rev) = (name.to_owned(), context.rev);
        context.put(at::GoneRoom { room }, &DeletedRoomRow { name, rev });
    }
    context.announce(Change::BeforeRoomDeletion(room))?;
    forwards::ending::report_room(context, room)?;
    invitations::end_for_room(context, room, name)?;
    context.delete(at::RoomTail { room });
    context.delete(at::Room { room });
    context.delete(at::RoomName { name });
    changes::record_deleted_room(context, name);
    context.emit(room, EventBody::RoomDeleted);
    Ok(())
}

pub(crate) fn delete_contents<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    files::drop_room(context, room)?;
    for group in keys::of_room(room) {
        context.delete_group(&group);
    }
    Ok(())
}
