//! Tells a user's rooms of a new profile or of new keys. The command does the first step, and the leader's cleanup does
//! the others. A further change replaces the task and goes to the end of the queue, so a user has at most two tasks.

use crate::access::history::Membership;
use crate::engine::prelude::*;
use crate::matrix::devices::key_changes;

/// The rows that one command spends on this, however many users it changes.
const STEP_ROWS_MAX: usize = 1000;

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
    let next = RoomId(0);
    step(context, key, SpreadingRow { subject, earlier, next })
}

/// Does a step of the oldest task, if there is one.
pub(crate) fn continue_next<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    if let Some((key, value)) = context.read().first(&KeyGroup::all::<at::Spreading>())? {
        let key = at::Spreading::decode(&key)?;
        context.delete_invisible(key);
        step(context, key, SpreadingRow::from_bytes(&value)?)?;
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
        context.put_invisible(key, &SpreadingRow { next, ..task });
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
