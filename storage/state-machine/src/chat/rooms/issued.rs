//! Rooms that an issuer gives to its people, and takes away.
//!
//! Only a change of what the issuer says changes a membership. So a member who leaves stays out, and a member whom the
//! issuer never gave the room stays in.

use crate::access::upgrades;
use crate::accounts::identities::Identity;
use crate::accounts::issuers::login::ROOMS_MAX;
use crate::chat::members::{self, PutMember, RemoveMember};
use crate::chat::rooms::closing;
use crate::engine::prelude::*;
use crate::entity::{Role, RoomKind};

/// Marks that an issuer has given a room to a user. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct IssuedRoomRow {}

/// The cluster version from which the marks follow an issuer that has moved.
const MOVED_ISSUERS: u32 = 7;

/// Follows what the issuer says about one room, also in the rooms that have replaced it. `issuers` has the issuer's
/// present name, and then its former ones. The caller must be root.
pub(crate) fn follow<V: View>(
    context: &mut Context<'_, V>,
    issuers: &[&str],
    user: &ResolvedUser,
    (name, is_given): &(String, bool),
) -> Result<(), Stop> {
    let read = context.read();
    let found = read.room_named(name)?.filter(|found| found.kind != RoomKind::Direct);
    // If a new room has the name of a deleted one, the issuer gives only the new room, but still takes both away.
    let deleted = upgrades::replaced(&read, name)?.filter(|_| found.is_none() || !is_given);
    let rooms = [
        found.map(|found| (found.room, Some(name.as_str()))),
        deleted.map(|room| (room, None)),
    ];
    (rooms.into_iter().flatten()).try_for_each(|room| follow_room(context, issuers, user, room, *is_given))
}

/// A deleted room has no `name`. Its mark stays, and stands for its successors.
fn follow_room<V: View>(
    context: &mut Context<'_, V>,
    issuers: &[&str],
    user: &ResolvedUser,
    (room, name): (RoomId, Option<&str>),
    is_given: bool,
) -> Result<(), Stop> {
    let (key, is_marked) = find_mark(context, issuers, user.id, room)?;
    if is_marked == is_given {
        return Ok(());
    }
    let newer = upgrades::successors(&context.read(), room)?;
    // A closed room leaves no mark, so the first sign-in after it has opened gives it.
    if is_given && closing::is_closed_to_logins(&context.read(), *newer.last().unwrap_or(&room))? {
        return Ok(());
    }
    match name {
        Some(name) => set_member(context, name, user, is_given, Some(key))?,
        None if is_given => context.put_invisible(key, &IssuedRoomRow {}),
        None => context.delete_invisible(key),
    }
    // Without the mark, the issuer could not take the newer rooms away again.
    if is_given && context.read().row(key)?.is_none() {
        return Ok(());
    }
    for room in newer {
        // The issuer may also have given the new room by its own name.
        if !find_mark(context, issuers, user.id, room)?.1 {
            let name = context.read().room(room)?.name;
            set_member(context, &name, user, is_given, None)?;
        }
    }
    Ok(())
}

/// Returns the key of the mark, and whether the mark exists. A mark under a former name of the issuer moves to that key.
fn find_mark<'a, V: View>(
    context: &mut Context<'_, V>,
    issuers: &[&'a str],
    user: UserId,
    room: RoomId,
) -> Result<(at::IssuedRoom<'a>, bool), Fatal> {
    let mut keys = issuers.iter().map(|&issuer| at::IssuedRoom { user, room, issuer });
    let key = keys.next().expect("an issuer has a present name");
    for former in keys {
        if context.version >= MOVED_ISSUERS && context.read().row(former)?.is_some() {
            context.delete_invisible(former);
            context.put_invisible(key, &IssuedRoomRow {});
        }
    }
    Ok((key, context.read().row(key)?.is_some()))
}

/// Takes away the rooms that the issuers of these identities have given, or all issuers. The next sign-in gives them
/// again. The caller must be root.
pub(crate) fn withdraw<V: View>(
    context: &mut Context<'_, V>,
    user: &ResolvedUser,
    identities: Option<&[Identity]>,
) -> Result<(), Stop> {
    if context.read().user(user.id)?.is_deleting.0 {
        return Ok(());
    }
    for (key, _) in context
        .read()
        .pairs(&KeyGroup::of::<at::IssuedRoom>(user.id), ROOMS_MAX)?
    {
        let mark = at::IssuedRoom::decode(&key)?;
        if identities.is_some_and(|all| all.iter().all(|identity| identity.issuer != mark.issuer)) {
            continue;
        }
        for room in [mark.room]
            .into_iter()
            .chain(upgrades::successors(&context.read(), mark.room)?)
        {
            if let Some(row) = context.read().row(at::Room { room })? {
                set_member(context, &row.name, user, false, Some(mark))?;
            }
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
    if member.role == Role::Owner && members::gets_new_owner(context.version, &found) {
        members::replace_last_owner(context, found.room, &user)?;
        context.next_revision();
        members::set_role(context, found.room, &user, Role::Member)?;
    }
    context.run_audited(RemoveMember { room, user }.into())
}
