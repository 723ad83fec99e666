//! Records whose devices or keys have changed, in each Matrix room of that user. So a sync finds these changes with the
//! room's other changes. Native rooms are never encrypted, and get no such rows.

use crate::access::history::{MatrixMemberRow, Membership};
use crate::engine::prelude::*;
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::matrix::PutAccountData;
use crate::matrix::create::NAME_PREFIX;
use crate::matrix::timeline::Timeline;

/// The maximum number of rooms that are told. Members of the user's further rooms miss the change.
const ROOMS_MAX: usize = MEMBERSHIPS_ENDED_MAX;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct KeyChangeRow {}

/// Tells the user's own devices, and all who share a Matrix room with the user, to ask for the user's keys again.
pub(crate) fn announce<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let (read, rev) = (context.read(), context.rev);
    let Some(mut account) = read.row(at::MatrixUser { user })?.filter(|it| it.keys_rev != rev) else {
        return Ok(());
    };
    let names = [NAME_PREFIX.to_owned(), format!("{NAME_PREFIX}{}", char::MAX)];
    let [from, to] = names.map(|name| at::UserRoom { user, room: &name }.encode(read.space));
    let mut rooms = read.map_rows(from..to, false, ROOMS_MAX, |_, row: UserRoomRow| Ok(row.room))?;
    // Members also encrypt for those who are invited.
    let invited = |key: &[u8], row: MatrixMemberRow| {
        Ok((row.membership == Membership::Invite).then_some(at::MatrixMember::decode(key)?.room))
    };
    let known = read.map_group(&KeyGroup::of::<at::MatrixMember>(user), ROOMS_MAX, invited)?;
    rooms.extend(known.into_iter().flatten().take(ROOMS_MAX - rooms.len()));
    let earlier = std::mem::replace(&mut account.keys_rev, rev);
    context.put(at::MatrixUser { user }, &account);
    wake(context, user);
    for room in rooms {
        if let Some(mut timeline) = Timeline::open(context, room)?.filter(|it| !it.row.is_native) {
            let [from, to] = [earlier, rev].map(|rev| at::KeyChange { room, rev, user });
            timeline.context.delete_invisible(from);
            timeline.context.put_invisible(to, &KeyChangeRow {});
            timeline.row.keys_rev = rev;
            timeline.store(Touched::Timeline { room });
        }
    }
    Ok(())
}

/// Wakes the user's syncs, after a change that belongs to no room.
pub(crate) fn wake<V: View>(context: &mut Context<'_, V>, user: UserId) {
    let room = PutAccountData::GLOBAL;
    context.touch(Touched::AccountData { user, room });
}
