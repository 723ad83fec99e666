//! Retained rooms. The messages and other contents stay under their keys. The rows through which readers find a room
//! move into one [`RetainedRoomRow`].

use super::{Subject, members};
use crate::access::rooms::is_direct_name;
use crate::accounts::erased::is_erased;
use crate::bus::consumers::{self, QueueKind, RetainedQueue};
use crate::bus::hooks::Paused;
use crate::chat::{checks, invitations};
use crate::deletion::rooms::{delete_contents, remove_retained};
use crate::engine::prelude::*;
use crate::ids::Epoch;
use crate::limits::MEMBERSHIPS_ENDED_MAX;
use crate::lists::changes::PendingChange;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::lists::retained::RetainedRoomRow;
use crate::lists::traces;
use crate::moderation::bulk_redactions::PURGES_MAX;
use crate::policy::enforce::has_strict_deletion;

/// The number of deletions that a room lists. At the limit, the two oldest count as one.
const ABSENCES_MAX: usize = 16;

/// Retains a room that is about to be deleted. Returns false if undo is off.
pub(crate) fn retain<V: View>(context: &mut Context<'_, V>, named: RoomNameRow) -> Result<bool, Fatal> {
    match super::enqueue(context, Subject::Room(named.room))? {
        Some(deletion) => store_retained(context, named, deletion).map(|()| true),
        None => Ok(false),
    }
}

/// Replaces a name that an erased user chose. Clients know a room by its name, so the room is deleted and comes back.
/// It keeps its name if that takes more than one step, or if other work on its members is under way.
pub(crate) fn erase_name<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Stop> {
    let read = context.read();
    let row = read.room(room)?;
    let named = read.require(at::RoomName { name: &row.name })?;
    if name_on_return(&read, &row, &named)? == row.name
        || read.tail(room)?.members > MEMBERSHIPS_ENDED_MAX as u64
        || read.row(at::RoomTask { room })?.is_some()
        || read.row(at::MatrixBackfill {})?.is_some()
    {
        return Ok(());
    }
    let deletion = context.rev;
    store_retained(context, named, deletion)?;
    remove_retained(context, room, &row.name)?;
    context.next_revision();
    restore(context, room, None)
}

/// Returns the room's name, or under `strict_deletion` a neutral one in place of one that an erased user chose.
fn name_on_return<V: View + ?Sized>(read: &Reader<'_, V>, row: &RoomRow, named: &RoomNameRow) -> Result<String, Fatal> {
    if named.is_matrix.0
        || is_direct_name(&row.name)
        || !has_strict_deletion(read)?
        || !is_erased(read, row.created_by)?
    {
        return Ok(row.name.clone());
    }
    let (mut name, mut number) = (format!("room-{}", named.room), 1);
    while read.room_named(&name)?.is_some_and(|other| other.room != named.room) {
        number += 1;
        name = format!("room-{}-{number}", named.room);
    }
    Ok(name)
}

fn store_retained<V: View>(context: &mut Context<'_, V>, named: RoomNameRow, deletion: Revision) -> Result<(), Fatal> {
    let room = named.room;
    let marks = KeyGroup::of::<at::Purging>(room).range(context.space);
    let row = RetainedRoomRow {
        deletion,
        epoch: context.system.epoch,
        room: context.read().room(room)?,
        named,
        tail: context.read().tail(room)?,
        redactions: context.state.scan(&marks.start, &marks.end, false, PURGES_MAX)?,
        hooks: Vec::new(),
        matrix: Default::default(),
    };
    context.delete_rows(marks)?;
    context.put(at::RetainedRoom { room }, &row);
    context.announce(Change::RoomRetained(room))
}

pub(super) fn restore<V: View>(context: &mut Context<'_, V>, room: RoomId, name: Option<String>) -> Result<(), Stop> {
    let read = context.read();
    let mut row = read.require(at::RetainedRoom { room })?;
    let before = row.room.clone();
    let name = name.map_or_else(|| name_on_return(&read, &before, &row.named), Ok)?;
    if read.room_named(&name)?.is_some() {
        return Err(Refusal::RoomExists { room: name }.into());
    }
    if read.row(at::RoomTask { room })?.is_some() {
        return Err(ModerationRefusal::DeletionRunning.into());
    }
    if name != before.name {
        if is_direct_name(&name) {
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
    traces::forget_erased(context, &mut row)?;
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
    context.submit(PendingChange::RoomReturned(room, row.matrix, &before))?;
    invitations::restore_for_room(context, room, &name)?;
    restore_hooks(context, row.hooks, row.epoch)?;
    if name != before.name {
        rename_in_queues(context, room, &name)?;
        checks::rename_room(context, room, &name)?;
    }
    members::continue_room(context, room)?;
    Ok(context.announce(Change::MembersReturned)?)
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
    delete_contents(context, room)?;
    context.touch(Touched::Retained { room, seq: Seq(0) });
    super::record_purge(context, deletion)
}
