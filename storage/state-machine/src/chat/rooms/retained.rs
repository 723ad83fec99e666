//! Reaches the rooms whose deletion can still be undone.

use crate::engine::prelude::*;

/// Returns the rows of a room that exists or is retained.
pub(crate) fn find<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
) -> Result<Option<(RoomRow, RoomTailRow)>, Fatal> {
    Ok(match read.row(at::Room { room })? {
        Some(row) => Some((row, read.tail(room)?)),
        None => read.row(at::RetainedRoom { room })?.map(|row| (row.room, row.tail)),
    })
}

/// Runs work that must also reach a retained room, such as retention or an erasure. To `work`, such a room exists,
/// without its name and its members. No reader is told of its changes.
pub(crate) fn open<'a, V: View, T, E: From<Fatal>>(
    context: &mut Context<'a, V>,
    room: RoomId,
    work: impl FnOnce(&mut Context<'a, V>) -> Result<T, E>,
) -> Result<T, E> {
    let Some(mut row) = context.read().row(at::RetainedRoom { room })? else {
        return work(context);
    };
    context.put_invisible(at::Room { room }, &row.room);
    context.put_invisible(at::RoomTail { room }, &row.tail);
    context.retained_room = Some(room);
    let result = work(context);
    context.retained_room = None;
    (row.room, row.tail) = (context.read().room(room)?, context.read().tail(room)?);
    context.delete_invisible(at::Room { room });
    context.delete_invisible(at::RoomTail { room });
    context.put_invisible(at::RetainedRoom { room }, &row);
    result
}

/// Returns a member whom the steps have yet to bring back.
pub(crate) fn returning_member<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
) -> Result<Option<MemberRow>, Fatal> {
    Ok(read.row(at::RetainedMember { room, user })?.map(|row| row.member))
}
