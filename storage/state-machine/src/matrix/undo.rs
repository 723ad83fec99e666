//! The Matrix side of [undoing a deletion](crate::undo). A room's deletion and its return have no events: `/sync` tells
//! each member of them. A deleted user has left with an event, and so returns with one.

use serde_json::{Value, json};

use super::devices::key_changes;
use super::rows::{AliasRow, MatrixReceiptsRow, PublishedRow};
use super::send::nicknames;
use super::timeline::Timeline;
use super::{directory, enable, mirror};
use crate::access::event_ids::Point;
use crate::access::event_kinds::MEMBER;
use crate::access::history::{MatrixMemberRow, Membership, Stay};
use crate::access::room_state::{self, state_event};
use crate::engine::prelude::*;
use crate::entity::Role;

/// How Matrix clients found a room before it was deleted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct RetainedListing {
    aliases: Vec<(String, AliasRow)>,
    is_published: bool,
    /// Whether the deletion has interrupted the room's backfill.
    was_in_backfill: bool,
}

/// Adds the listing to the row of a room that has just been retained.
pub(super) fn retain_room<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let read = context.read();
    let with_row = |alias: String| {
        read.require(at::Alias { alias: &alias })
            .map(|row| (alias.clone(), row))
    };
    let mut retained = read.require(at::RetainedRoom { room })?;
    retained.matrix = RetainedListing {
        aliases: directory::aliases_of(&read, room)?
            .into_iter()
            .map(with_row)
            .collect::<Result<_, _>>()?,
        is_published: read.row(at::Published { room })?.is_some(),
        was_in_backfill: read.row(at::MatrixBackfill {})?.is_some_and(|task| task.room == room),
    };
    context.delete(at::Published { room });
    context.put(at::RetainedRoom { room }, &retained);
    Ok(())
}

/// Call it when the room's native rows are back. `before` is its row at the time of the deletion.
pub(crate) fn restore_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    listing: RetainedListing,
    before: &RoomRow,
) -> Result<(), Stop> {
    if context.read().row(at::Matrix {})?.is_none() {
        return Ok(());
    }
    let needs_backfill = listing.was_in_backfill || context.read().row(at::MatrixRoom { room })?.is_none();
    if needs_backfill {
        enable::backfill_room(context, room)?;
    }
    let mut timeline = Timeline::require(context, room)?;
    timeline.row.deleted = None;
    if needs_backfill {
        timeline.row.backfilled = Since(Some(timeline.rev));
    }
    timeline.store(Touched::Timeline { room });
    for (alias, row) in &listing.aliases {
        match directory::resolve(&context.read(), alias)?.is_none_or(|found| found == room) {
            true => context.put(at::Alias { alias }, row),
            false => context.delete(at::RoomAlias { room, alias }),
        }
    }
    directory::erase_aliases(context, room)?;
    directory::remove_lost_aliases(context, room)?;
    if listing.is_published {
        context.put(at::Published { room }, &PublishedRow {});
    }
    let after = context.read().room(room)?;
    Ok(mirror::room_changed(context, room, before, &after)?)
}

/// Call it when a membership is back. `retained` is the member's row at the time of the deletion.
pub(super) fn rejoin<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    retained: Option<MatrixMemberRow>,
) -> Result<(), Fatal> {
    let joined = retained.filter(|row| row.membership == Membership::Join);
    let (Some((event, stay)), Some(now)) = (
        joined.and_then(|row| Some((row.event, row.stay?))),
        context.read().row(at::MatrixMember { user, room })?,
    ) else {
        return add_first_event(context, room, user);
    };
    match now.membership {
        Membership::Join => return_with_room(context, room, user, now)?,
        _ => return_after_leave(context, room, user, (event, stay))?,
    }
    match context.read().require(at::MatrixRoom { room })?.is_native {
        true => mirror::member_changed(context, room, user),
        false => Ok(()),
    }
}

/// Gives a member the room again, and tells the room what has changed about the member meanwhile.
fn return_with_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    row: MatrixMemberRow,
) -> Result<(), Fatal> {
    let read = context.read();
    let name = &read.room(room)?.name;
    let undeleted = read.require(at::RoomName { name })?.undeleted_rev.0;
    // The members of earlier steps have fetched this user's keys already.
    if read.row(at::MatrixUser { user })?.unwrap_or_default().keys_rev > undeleted {
        key_changes::announce(context, user)?;
    }
    let profile = profile_since(context, room, user, row.event)?;
    let mut timeline = Timeline::require(context, room)?;
    timeline.mark_returned(user, row);
    if let Some(profile) = profile {
        timeline.sender = user;
        timeline.put_member(user, Membership::Join, profile)?;
    }
    Ok(())
}

/// Repeats the join of a user who was deleted.
fn return_after_leave<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    (event, before): (Point, Stay),
) -> Result<(), Fatal> {
    let key = at::MatrixMember { user, room };
    Timeline::require(context, room)?.repeat_member(user, Membership::Join, event)?;
    // The member may read as much of the history as before.
    let (row, began) = (
        context.read().require(key)?,
        Since(before.began.0.or(Some(before.joined))),
    );
    let stay = Some(Stay {
        joined: row.event,
        began,
        ..before
    });
    context.put_invisible(key, &MatrixMemberRow { stay, ..row });
    Ok(())
}

/// Returns the user's profile, if it has changed after the event.
fn profile_since<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    event: Point,
) -> Result<Option<Value>, Fatal> {
    let has_changed = context
        .read()
        .row(at::MatrixUser { user })?
        .unwrap_or_default()
        .profile_rev
        .0
        > event.rev;
    has_changed
        .then(|| nicknames::profile_in(context, room, user, event))
        .transpose()
}

/// Call it when an invitation is back.
pub(super) fn reinvite<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let row = context.read().row(at::MatrixMember { user, room })?;
    if let Some(row) = row.filter(|row| row.membership == Membership::Invite) {
        Timeline::require(context, room)?.mark_returned(user, row);
        return Ok(());
    }
    // The earlier event is repeated, because clients show who has sent it.
    match last_invitation(&context.read(), room, user)? {
        Some(point) => Timeline::require(context, room)?.repeat_member(user, Membership::Invite, point),
        None => add_first_event(context, room, user),
    }
}

/// Handles a membership or an invitation from before Matrix was enabled. If the room was deleted then too, the event
/// goes where the backfill would have put it.
fn add_first_event<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let (read, key) = (context.read(), at::MatrixMember { user, room });
    let backfilled = read.row(at::MatrixRoom { room })?.and_then(|row| row.backfilled.0);
    if backfilled.is_none() || read.row(key)?.is_some() {
        return mirror::member_changed(context, room, user);
    }
    enable::backfill_member(context, room, user)?;
    enable::mark_backfilled(context, room)?;
    if let Some(row) = context.read().row(key)? {
        Timeline::require(context, room)?.mark_returned(user, row);
    }
    Ok(())
}

/// Gives a user the receipts back that they had in the room before they were deleted.
pub(super) fn restore_receipts<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    user: UserId,
    mut receipts: MatrixReceiptsRow,
) -> Result<(), Fatal> {
    receipts.0.iter_mut().for_each(|receipt| receipt.rev = context.rev);
    context.put_invisible(at::MatrixReceipts { room, user }, &receipts);
    if let Some(mut timeline) = Timeline::open(context, room)? {
        timeline.row.receipt_rev = timeline.rev;
        timeline.store(Touched::Timeline { room });
    }
    Ok(())
}

/// Returns the invitation before the leave of a deleted user.
fn last_invitation<V: View>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<Option<Point>, Fatal> {
    let current = state_event(read, room, MEMBER, &user.to_string())?;
    let Some(point) = current.and_then(|(_, event)| event.previous) else {
        return Ok(None);
    };
    let event = read.unrestricted().require(at::Timeline { room, point })?;
    Ok((room_state::parse(event.inline_content())["membership"] == Membership::Invite.word()).then_some(point))
}

/// Ends a membership or an invitation that does not come back with its room.
pub(super) fn leave<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let (read, key) = (context.read(), at::MatrixMember { user, room });
    let Some((_, event)) = state_event(&read, room, MEMBER, &user.to_string())? else {
        return Ok(());
    };
    let is_purged = read.row(key)?.is_none();
    let was_invited = room_state::parse(event.inline_content())["membership"] == Membership::Invite.word();
    let mut timeline = Timeline::require(context, room)?;
    timeline.sender = user;
    timeline.row.invited -= u64::from(is_purged && was_invited);
    timeline.put_member(user, Membership::Leave, json!({}))?;
    if timeline.row.is_native {
        timeline.mirror_role(user, Role::Member, false)?;
    }
    if is_purged {
        context.delete_invisible(key);
    }
    Ok(())
}

impl<V: View> Timeline<'_, '_, V> {
    /// Makes `/sync` show the room to the user again.
    fn mark_returned(&mut self, user: UserId, mut row: MatrixMemberRow) {
        (row.returned, row.is_forgotten) = (Since(Some(self.rev)), false);
        self.store_member_without_event(user, &row);
    }

    /// Appends the user's member event again. It gets the user's profile, if that has changed since.
    fn repeat_member(&mut self, user: UserId, membership: Membership, point: Point) -> Result<(), Fatal> {
        let (read, room) = (self.context.read(), self.room);
        let event = read.unrestricted().require(at::Timeline { room, point })?;
        let profile = profile_since(self.context, room, user, point)?.filter(|_| membership == Membership::Join);
        let content = profile.unwrap_or_else(|| room_state::parse(event.inline_content()));
        self.sender = event.sender;
        self.put_member(user, membership, content).map(drop)
    }
}
