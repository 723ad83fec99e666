//! Moves the memberships of a renamed user to the new name, and tells their rooms. The rename does the first step, and
//! the leader's cleanup does the others. Meanwhile, [`crate::engine::member_names`] shows the new name everywhere.

use crate::accounts::users;
use crate::engine::member_names::{Rename, RenamesRow};
use crate::engine::prelude::*;
use crate::engine::version::SMALL_STEPS;

/// The number of rooms in one step, at about nine rows each.
const STEP_ROOMS_MAX: usize = 32;
/// The maximum number of unfinished renames. A list of members looks at each. A further rename takes no steps.
const UNFINISHED_MAX: usize = 64;

/// Call it when `from` has become a former name.
pub(crate) fn begin<V: View>(context: &mut Context<'_, V>, user: UserId, from: &str, to: &str) -> Result<(), Stop> {
    let (rev, mut renames) = (context.rev, context.read().renames()?);
    renames.retain(|rename| rename.user != user);
    if context.version >= SMALL_STEPS && renames.len() < UNFINISHED_MAX {
        let next = KeyGroup::of::<at::UserRoom>(user).range(context.space).start;
        renames.extend(step(context, Rename { user, rev, next }, to)?);
        store(context, renames);
        return Ok(());
    }
    for (_, RoomNameRow { room, .. }) in users::memberships(context, user, from)? {
        let member: MemberRow = context.read().require(at::Member { room, user: from })?;
        move_member(context, room, (from.to_owned(), MemberRow { rev, ..member }), to)?;
    }
    Ok(())
}

/// Does a step of the rename that has waited longest, if there is one.
pub(crate) fn continue_next<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let mut renames = context.read().renames()?;
    if renames.is_empty() {
        return Ok(());
    }
    let rename = renames.remove(0);
    if let Some(name) = context.read().name_of(rename.user)? {
        renames.extend(step(context, rename, &name)?);
    }
    store(context, renames);
    context.next_revision();
    Ok(())
}

/// Moves a membership before its step. Call it before an event about the member, so that the room knows the name.
pub(crate) fn catch_up<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Fatal> {
    let read = context.read();
    if !read.renames()?.is_empty()
        && let Some(user) = read.user_named(name)?.filter(|user| user.name == name)
        && let Some(unmoved) = read.unmoved_member(room, user.id)?
    {
        move_member(context, room, unmoved, name)?;
        context.next_revision();
    }
    Ok(())
}

/// Returns the rest of the work.
fn step<V: View>(context: &mut Context<'_, V>, rename: Rename, to: &str) -> Result<Option<Rename>, Fatal> {
    let end = KeyGroup::of::<at::UserRoom>(rename.user).range(context.space).end;
    let mut rows = context
        .state
        .scan(&rename.next, &end, false, STEP_ROOMS_MAX + 1)?
        .into_iter();
    let mut names = context.read().former_names(rename.user)?;
    for (_, value) in rows.by_ref().take(STEP_ROOMS_MAX) {
        let (read, room) = (context.read(), UserRoomRow::from_bytes(&value)?.room);
        // A deleted room may have left this row behind.
        if read.has_room(room)?
            && let Some(unmoved) = read.member_under(room, &rename, &mut names)?
        {
            move_member(context, room, unmoved, to)?;
        }
    }
    Ok(rows.next().map(|(next, _)| Rename { next, ..rename }))
}

fn move_member<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    (from, member): (String, MemberRow),
    to: &str,
) -> Result<(), Fatal> {
    context.announce(Change::BeforeMemberMove(room, member.user))?;
    context.delete(at::Member { room, user: &from });
    context.put(at::Member { room, user: to }, &member);
    let (user, role) = (to.to_owned(), member.role);
    context.emit_and_record(room, EventBody::Renamed { user, from, role })?;
    Ok(())
}

fn store<V: View>(context: &mut Context<'_, V>, renames: Vec<Rename>) {
    match renames.is_empty() {
        true => context.delete_invisible(at::Renames {}),
        false => context.put_invisible(at::Renames {}, &RenamesRow(renames)),
    }
}
