//! Knocks: users who ask for an invitation. A knock is only a member event, so it gives no right in the room.

use serde_json::json;

use crate::access::bans;
use crate::access::history::Membership;
use crate::access::rooms::takes_knocks;
use crate::chat::posting;
use crate::engine::prelude::*;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::rows::KnockRow;
use crate::matrix::timeline::Timeline;
use crate::policy::quota;

/// The maximum number of users who wait at a room, whose knocks end with it in one step. Further ones are refused.
pub(crate) const KNOCKS_MAX: usize = 500;
/// The same for the rooms at which one user waits.
pub(crate) const USER_KNOCKS_MAX: usize = 100;

/// Refuses the caller's knock, or counts it as a message.
pub(super) fn admit<V: View>(context: &mut Context<'_, V>, name: &str, found: &RoomNameRow) -> Result<(), Stop> {
    let (read, who) = (context.read(), &context.caller);
    MatrixRefusal::NotInRoom.unless(who.rights.public_rooms && takes_knocks(&read, found.room)?)?;
    bans::check(&read, who, name, found)?;
    posting::check_not_archived(found)?;
    let users = waiting(&read, found.room)?;
    MatrixRefusal::TooManyKnocks.unless(users.len() < KNOCKS_MAX || users.contains(&who.id))?;
    let (user, mut rooms) = (who.id, awaited(&read, who.id)?);
    rooms.retain(|room| *room != found.room);
    MatrixRefusal::TooManyKnocks.unless(rooms.len() < USER_KNOCKS_MAX)?;
    rooms.push(found.room);
    let mut account = read.require(at::MatrixUser { user })?;
    account.knocks.0 = rooms;
    context.put_invisible(at::MatrixUser { user }, &account);
    quota::charge_messages(context, 1, 0)
}

/// Ends the knocks at a room that is being deleted. They do not come back with it.
pub(crate) fn end_at_room<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let users = waiting(&context.read(), room)?;
    users.into_iter().try_for_each(|user| end(context, room, user))
}

/// Ends the knocks of a user who is being deleted.
pub(crate) fn end_of_user<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let rooms = awaited(&context.read(), user)?;
    rooms.into_iter().try_for_each(|room| end(context, room, user))
}

/// Returns the rooms at which the user waits.
fn awaited<V: View>(read: &Reader<'_, V>, user: UserId) -> Result<Vec<RoomId>, Fatal> {
    let mut rooms = Vec::new();
    for room in read.row(at::MatrixUser { user })?.unwrap_or_default().knocks.0 {
        rooms.extend(read.row(at::Knock { room, user })?.map(|_| room));
    }
    Ok(rooms)
}

fn end<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let mut timeline = Timeline::require(context, room)?;
    timeline.sender = user;
    timeline.put_member(user, Membership::Leave, json!({})).map(drop)
}

fn waiting<V: View>(read: &Reader<'_, V>, room: RoomId) -> Result<Vec<UserId>, Fatal> {
    let user = |key: &[u8], _: KnockRow| Ok(at::Knock::decode(key)?.user);
    read.map_group(&KeyGroup::of::<at::Knock>(room), KNOCKS_MAX, user)
}
