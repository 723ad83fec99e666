//! Retained rooms. The messages and other contents stay under their keys. The rows through which readers find a room
//! move into one [`RetainedRoomRow`].

use bincode::{Decode, Encode};

use super::{Subject, members};
use crate::accounts::erasure;
use crate::bus::consumers::{self, Queue, QueueKind, QueueRow, RetainedQueue};
use crate::bus::hooks::Paused;
use crate::chat::{direct, invitations, rooms};
use crate::engine::apply::Context;
use crate::engine::codec::Since;
use crate::engine::keys::{KeyGroup, at};
use crate::engine::read::Reader;
use crate::engine::refusal::Refusal;
use crate::engine::rejection::{Fatal, Stop};
use crate::engine::rows::{RoomNameRow, RoomRow, RoomTailRow};
use crate::engine::view::{Pair, View};
use crate::event::EventBody;
use crate::feeds::journal::Touched;
use crate::ids::{Epoch, Revision, RoomId, Seq};
use crate::matrix::undo::{self as matrix, RetainedListing};
use crate::moderation::bulk_redactions::PURGES_MAX;
use crate::moderation::checks;
use crate::moderation::refusal::ModerationRefusal;

/// The number of deletions that a room lists. At the limit, the two oldest count as one.
const ABSENCES_MAX: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RetainedRoomRow {
    pub(crate) deletion: Revision,
    epoch: Epoch,
    pub(crate) room: RoomRow,
    named: RoomNameRow,
    pub(crate) tail: RoomTailRow,
    /// The marks of unfinished bulk redactions, which go on if the room comes back.
    redactions: Vec<Pair>,
    /// The hooks that have delivered the deletion.
    pub(crate) hooks: Vec<RetainedQueue>,
    matrix: RetainedListing,
}

/// Retains a room that is about to be deleted. Returns false if undo is off.
pub(crate) fn retain<V: View>(context: &mut Context<'_, V>, named: RoomNameRow) -> Result<bool, Fatal> {
    let room = named.room;
    let Some(deletion) = super::enqueue(context, Subject::Room(room))? else {
        return Ok(false);
    };
    let marks = KeyGroup::of::<at::Purging>(room).range(context.space);
    let row = RetainedRoomRow {
        deletion,
        epoch: context.system.epoch,
        room: context.read().room(room)?,
        named,
        tail: context.read().tail(room)?,
        redactions: context.state.scan(&marks.start, &marks.end, false, PURGES_MAX)?,
        hooks: Vec::new(),
        matrix: matrix::retain_room(context, room)?,
    };
    context.delete_rows(marks)?;
    context.put(at::RetainedRoom { room }, &row);
    Ok(true)
}

/// Ends a hook that has delivered the deletion of its room. It is retained if the room is.
pub(crate) fn end_hook<V: View>(context: &mut Context<'_, V>, queue: Queue, hook: QueueRow) -> Result<(), Fatal> {
    if let Some(room) = hook.filter.room
        && let Some(mut row) = context.read().row(at::RetainedRoom { room })?
    {
        row.hooks.push(RetainedQueue::take(context, queue, hook));
        context.put_invisible(at::RetainedRoom { room }, &row);
        return Ok(());
    }
    consumers::delete(context, &queue, &hook)
}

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
    row.tail = context.read().tail(room)?;
    context.delete_invisible(at::Room { room });
    context.delete_invisible(at::RoomTail { room });
    context.put_invisible(at::RetainedRoom { room }, &row);
    result
}

pub(super) fn restore<V: View>(context: &mut Context<'_, V>, room: RoomId, name: Option<String>) -> Result<(), Stop> {
    let read = context.read();
    let mut row = read.require(at::RetainedRoom { room })?;
    let before = row.room.clone();
    let name = name.unwrap_or_else(|| before.name.clone());
    if read.room_named(&name)?.is_some() {
        return Err(Refusal::RoomExists { room: name }.into());
    }
    if read.row(at::RoomTask { room })?.is_some() {
        return Err(ModerationRefusal::DeletionRunning.into());
    }
    if name != before.name {
        if direct::is_reserved(&name) {
            return Err(Refusal::ReservedName { name }.into());
        }
        (row.room.name, row.tail.rev) = (name.clone(), context.rev);
        row.room.absences.0 = vec![Revision(0)..context.rev];
    } else {
        let absences = &mut row.room.absences.0;
        if absences.len() == ABSENCES_MAX {
            let oldest = absences.remove(0);
            absences[0].start = oldest.start;
        }
        absences.push(Revision(row.deletion.0 + 1)..context.rev);
    }
    // A running erasure may have passed the rooms, and not reached the retained ones.
    erasure::forget_erased(context, &mut row)?;
    (row.tail.members, row.tail.owners) = (0, 0);
    row.named.undeleted_rev = Since(context.rev);
    context.delete(at::RetainedRoom { room });
    context.delete(at::GoneRoom { room });
    context.put(at::RoomName { name: &name }, &row.named);
    context.put(at::Room { room }, &row.room);
    context.put(at::RoomTail { room }, &row.tail);
    for (key, value) in row.redactions {
        context.state.put(key, value);
    }
    context.emit_and_record(room, EventBody::Room)?;
    matrix::restore_room(context, room, row.matrix, &before)?;
    invitations::restore_for_room(context, room, &name)?;
    restore_hooks(context, row.hooks, row.epoch)?;
    if name != before.name {
        rename_in_queues(context, room, &name)?;
        checks::rename_room(context, room, &name)?;
    }
    members::continue_room(context, room)?;
    Ok(crate::matrix::continue_backfill(context)?)
}

fn restore_hooks<V: View>(context: &mut Context<'_, V>, hooks: Vec<RetainedQueue>, epoch: Epoch) -> Result<(), Fatal> {
    for mut retained in hooks {
        // A restored cluster must call nobody, because it may be a trial.
        if let Some(hook) = retained.row.hook.as_mut().filter(|_| epoch != context.system.epoch) {
            hook.paused = Some(Paused::Restored);
        }
        retained.restore(context)?;
    }
    Ok(())
}

fn rename_in_queues<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Fatal> {
    for kind in [QueueKind::Group, QueueKind::Hook] {
        for (queue, mut row) in consumers::all(&context.read(), kind)? {
            if row.filter.room == Some(room) {
                row.filter.wanted.room = Some(name.to_owned());
                consumers::save(context, &queue, &row);
            }
        }
    }
    Ok(())
}

pub(crate) fn purge<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let RetainedRoomRow { deletion, hooks, .. } = context.read().require(at::RetainedRoom { room })?;
    hooks.iter().try_for_each(|hook| hook.purge(context))?;
    rooms::delete_contents(context, room)?;
    context.touch(Touched::Retained { room, seq: Seq(0) });
    super::record_purge(context, deletion)
}
