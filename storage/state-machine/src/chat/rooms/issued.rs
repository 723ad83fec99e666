//! Rooms that an issuer gives to its people, and takes away.
//!
//! Only a change of what the issuer says changes a membership. So a member who leaves stays out, and a member whom the
//! issuer never gave the room stays in.

use crate::access::rooms::successors;
use crate::chat::members::{self, PutMember, RemoveMember};
use crate::engine::prelude::*;
use crate::entity::{Role, RoomKind};

/// Marks that an issuer has given a room to a user. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct IssuedRoomRow {}

/// Follows what the issuer says about one room, also in the rooms that have replaced it. The caller must be root.
pub(crate) fn follow<V: View>(
    context: &mut Context<'_, V>,
    issuer: &str,
    user: &ResolvedUser,
    (name, is_given): &(String, bool),
) -> Result<(), Stop> {
    let read = context.read();
    let Some(found) = read.room_named(name)?.filter(|found| found.kind != RoomKind::Direct) else {
        return Ok(());
    };
    let key = at::IssuedRoom {
        user: user.id,
        room: found.room,
        issuer,
    };
    if read.row(key)?.is_some() == *is_given {
        return Ok(());
    }
    set_member(context, name, user, *is_given, Some(key))?;
    // Without the mark, the issuer could not take the newer rooms away again.
    if *is_given && context.read().row(key)?.is_none() {
        return Ok(());
    }
    let newer = successors(&context.read(), found.room)?;
    for room in newer {
        // The issuer may also have given the new room by its own name.
        if context.read().row(at::IssuedRoom { room, ..key })?.is_none() {
            let name = context.read().room(room)?.name;
            set_member(context, &name, user, *is_given, None)?;
        }
    }
    Ok(())
}

/// Adds or removes the member, and with them the `mark`.
fn set_member<V: View>(
    context: &mut Context<'_, V>,
    name: &str,
    user: &ResolvedUser,
    is_given: bool,
    mark: Option<at::IssuedRoom<'_>>,
) -> Result<(), Stop> {
    context.next_revision();
    let (found, _) = members::find_target(context, name, &user.name)?;
    context.next_revision();
    let member = context.read().member(found.room, user.id, &user.name)?;
    let (room, user) = (name.to_owned(), user.name.clone());
    if is_given {
        // A ban does not stop the sign-in. The next sign-in tries again.
        if split_fatal(context.run_audited(PutMember { room, user, role: None }.into()))?.is_ok()
            && let Some(key) = mark
        {
            context.put_invisible(key, &IssuedRoomRow {});
        }
        return Ok(());
    }
    if let Some(key) = mark {
        context.delete_invisible(key);
    }
    let Some(member) = member else { return Ok(()) };
    // Even the last owner loses the room.
    if member.role == Role::Owner && !found.is_matrix.0 {
        members::replace_last_owner(context, found.room, &user)?;
        context.next_revision();
        members::set_role(context, found.room, &user, Role::Member)?;
    }
    context.run_audited(RemoveMember { room, user }.into())
}
