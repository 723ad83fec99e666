//! Tells a user's rooms of a new profile or of new keys. The command does the first step, and the leader's cleanup does
//! the others. A further change replaces the task and goes to the end of the queue, so a user has at most two tasks.

use crate::access::history::Membership;
use crate::engine::prelude::*;
use crate::matrix::devices::key_changes;

/// The rows that one command spends on this, however many users it changes.
const STEP_ROWS_MAX: usize = 1000;
/// This many of the oldest tasks take turns. Further ones wait until one of them ends.
const TURNS_MAX: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Subject {
    Profile,
    Keys,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SpreadingRow {
    pub(crate) subject: Subject,
    /// The revision of the user's previous change of this kind.
    earlier: Revision,
    /// The first room that has not been told.
    next: RoomId,
    last_step: Revision,
}

pub(crate) fn begin<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    subject: Subject,
    earlier: Revision,
) -> Result<(), Fatal> {
    let [replaced, key] = [earlier, context.rev].map(|rev| at::Spreading {
        rev,
        user,
        subject: subject as u32,
    });
    if context.read().row(replaced)?.is_some() {
        context.delete_invisible(replaced);
    }
    let task = SpreadingRow {
        subject,
        earlier,
        next: RoomId(0),
        last_step: context.rev,
    };
    step(context, key, task)
}

/// Returns whether some rooms still lack the user's latest profile.
pub(crate) fn has_profile_task<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let Some(row) = read.row(at::MatrixUser { user })? else {
        return Ok(false);
    };
    let (rev, subject) = (row.profile_rev.0, Subject::Profile as u32);
    Ok(read.row(at::Spreading { rev, user, subject })?.is_some())
}

/// Does a step of the task that has waited longest, if there is one.
pub(crate) fn continue_next<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let all = KeyGroup::all::<at::Spreading>().range(context.space);
    let tasks = context
        .read()
        .map_rows(all, false, TURNS_MAX, |key, task: SpreadingRow| {
            Ok((at::Spreading::decode(key)?, task))
        })?;
    if let Some((key, task)) = tasks.into_iter().min_by_key(|(_, task)| task.last_step) {
        context.delete_invisible(key);
        step(context, key, task)?;
        context.next_revision();
    }
    Ok(())
}

fn step<V: View>(context: &mut Context<'_, V>, key: at::Spreading, task: SpreadingRow) -> Result<(), Fatal> {
    let room_rows = match task.subject {
        // Its scans take as long as many rows.
        Subject::Profile => 50,
        Subject::Keys => 8,
    };
    let (user, rooms_max) = (key.user, (STEP_ROWS_MAX - context.spread_rows) / room_rows);
    let [from, to] = [task.next, RoomId(u64::MAX)].map(|room| at::MatrixMember { user, room });
    let mut rows = context.read().rows(from..to, false, rooms_max + 1)?.into_iter();
    for (at::MatrixMember { room, .. }, member) in rows.by_ref().take(rooms_max) {
        context.spread_rows += room_rows;
        match (task.subject, member.membership) {
            (Subject::Profile, Membership::Join) if is_listed(&context.read(), room, user)? => {
                super::show_profile(context, room, user)?;
            }
            // Members also encrypt for those who are invited.
            (Subject::Keys, Membership::Join | Membership::Invite) => {
                key_changes::emit_in_room(context, room, user, task.earlier)?
            }
            _ => {}
        }
    }
    if let Some((at::MatrixMember { room: next, .. }, _)) = rows.next() {
        let last_step = context.rev;
        context.put_invisible(
            key,
            &SpreadingRow {
                next,
                last_step,
                ..task
            },
        );
    }
    Ok(())
}

/// A retained membership is not listed. It gets the profile when it returns.
fn is_listed<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<bool, Fatal> {
    let Some(RoomRow { name, .. }) = read.row(at::Room { room })? else {
        return Ok(false);
    };
    let listed = read.row(at::UserRoom { user, room: &name })?;
    Ok(listed.is_some_and(|listed| listed.room == room))
}
