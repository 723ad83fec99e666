//! Records whose devices or keys have changed, in each Matrix room of that user. So a sync finds these changes with the
//! room's other changes. Native rooms are never encrypted, and get no such rows.

use crate::access::history::{MatrixMemberRow, Membership};
use crate::engine::prelude::*;
use crate::engine::version::SMALL_STEPS;
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::matrix::PutAccountData;
use crate::matrix::create::NAME_PREFIX;
use crate::matrix::mirror::spreading::{self, Subject};
use crate::matrix::timeline::Timeline;

/// Below [`SMALL_STEPS`], only this many rooms are told.
const ROOMS_MAX: usize = MEMBERSHIPS_ENDED_MAX;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KeyChangeRow {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LastKeyChangeRow(Revision);

/// Tells the user's own devices, and all who share a Matrix room with the user, to ask for the user's keys again.
pub(crate) fn announce<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let (read, rev) = (context.read(), context.rev);
    let Some(mut account) = read.row(at::MatrixUser { user })?.filter(|it| it.keys_rev != rev) else {
        return Ok(());
    };
    let earlier = std::mem::replace(&mut account.keys_rev, rev);
    context.put(at::MatrixUser { user }, &account);
    wake(context, user);
    if context.version >= SMALL_STEPS {
        return spreading::begin(context, user, Subject::Keys, earlier);
    }
    let read = context.read();
    let names = [NAME_PREFIX.to_owned(), format!("{NAME_PREFIX}{}", char::MAX)];
    let [from, to] = names.map(|name| at::UserRoom { user, room: &name }.encode(read.space));
    let mut rooms = read.map_rows(from..to, false, ROOMS_MAX, |_, row: UserRoomRow| Ok(row.room))?;
    // Members also encrypt for those who are invited.
    let invited = |key: &[u8], row: MatrixMemberRow| {
        Ok((row.membership == Membership::Invite).then_some(at::MatrixMember::decode(key)?.room))
    };
    let known = read.map_group(&KeyGroup::of::<at::MatrixMember>(user), ROOMS_MAX, invited)?;
    rooms.extend(known.into_iter().flatten().take(ROOMS_MAX - rooms.len()));
    rooms
        .into_iter()
        .try_for_each(|room| emit_in_room(context, room, user, earlier))
}

/// Records the change in one room, in place of the user's previous change, which had the revision `earlier`.
pub(crate) fn emit_in_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    mut earlier: Revision,
) -> Result<(), Fatal> {
    let Some(mut timeline) = Timeline::open(context, room)?.filter(|it| !it.row.is_native) else {
        return Ok(());
    };
    let rev = timeline.rev;
    timeline.row.keys_rev = rev;
    timeline.store(Touched::Timeline { room });
    // A step tells a room later than the change was made.
    if context.version >= SMALL_STEPS {
        let key = at::LastKeyChange { room, user };
        earlier = context.read().row(key)?.map_or(earlier, |last| last.0);
        context.put_invisible(key, &LastKeyChangeRow(rev));
    }
    let [from, to] = [earlier, rev].map(|rev| at::KeyChange { room, rev, user });
    context.delete_invisible(from);
    context.put_invisible(to, &KeyChangeRow {});
    Ok(())
}

/// Wakes the user's syncs, after a change that belongs to no room.
pub(crate) fn wake<V: View>(context: &mut Context<'_, V>, user: UserId) {
    let room = PutAccountData::GLOBAL;
    context.touch(Touched::AccountData { user, room });
}
