//! Private events in a user's feed, such as leaving a room, the end of a session, or a change of the user's data. An
//! event is kept for as long as the journal reaches back. Older ones are deleted when the user's next event is written.

use bincode::{Decode, Encode};

use crate::engine::apply::Context;
use crate::engine::journal;
use crate::engine::read::Reader;
use crate::engine::rejection::Fatal;
use crate::engine::version::FEEDS;
use crate::engine::view::View;
use crate::ids::{Revision, RoomId, Seq, UserId};
use crate::lists::keys::{KeyGroup, RowKey, at};

/// A private event. Stored variant tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum PrivateEvent {
    /// The user left the room or was removed from it, or the room was deleted.
    Left {
        room: String,
    },
    /// The user's data under this key was changed or deleted.
    Data {
        key: String,
    },
    SessionEnded {
        session: Revision,
    },
    /// The user was invited to the room, or the invitation has ended.
    Invitation {
        room: String,
        invited: bool,
    },
    /// The user has blocked or unblocked somebody.
    Blocked {
        user: String,
        blocked: bool,
    },
    /// A button of the user's message was pressed. A feed shows the row of the press instead.
    #[doc(hidden)]
    Pressed {
        room: RoomId,
        seq: Seq,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PrivateEventRow {
    pub(crate) what: PrivateEvent,
}

/// The maximum number of old events that a new one deletes. It is more than one, so that a backlog shrinks.
const SWEPT_MAX: usize = 4;
/// The index of an event that was stored after its revision. A revision deletes at most one room.
const LATE: u32 = u32::MAX;

/// Stores a private event. Events of the same change keep the order of the calls.
pub(crate) fn record<V: View>(context: &mut Context<'_, V>, user: UserId, what: PrivateEvent) -> Result<(), Fatal> {
    if context.version < FEEDS || user == UserId::ROOT {
        return Ok(());
    }
    let range = KeyGroup::of::<at::Own>(user).range(context.space);
    let newest = context.state.last_written(&range.start, &range.end);
    let newest = newest.map(at::Own::decode).transpose()?;
    let index = match newest {
        Some(newest) if newest.rev == context.rev => newest.index + 1,
        _ => 0,
    };
    if index == 0 {
        sweep(context, user)?;
    }
    let rev = context.rev;
    context.put(at::Own { user, rev, index }, &PrivateEventRow { what });
    Ok(())
}

/// Stores a member's event of the deletion of a large room, which happened in the earlier revision `rev`.
pub(crate) fn record_late<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    rev: Revision,
    what: PrivateEvent,
) -> Result<(), Fatal> {
    sweep(context, user)?;
    context.put(at::Own { user, rev, index: LATE }, &PrivateEventRow { what });
    Ok(())
}

/// Returns what [`record_late`] has stored.
pub(crate) fn late<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    rev: Revision,
) -> Result<Option<PrivateEvent>, Fatal> {
    let row = read.row(at::Own { user, rev, index: LATE })?;
    Ok(row.map(|row| row.what))
}

fn sweep<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let range = KeyGroup::of::<at::Own>(user).range(context.space);
    let start = journal::start(context.state, context.space)?.unwrap_or(Revision(0));
    for (key, _) in context.state.scan(&range.start, &range.end, false, SWEPT_MAX)? {
        let mark = at::Own::decode(&key)?;
        if mark.rev <= start {
            context.delete(mark);
        }
    }
    Ok(())
}

/// Returns up to `limit` private events of the user, starting at revision `rev`.
pub(crate) fn since<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    rev: Revision,
    limit: usize,
) -> Result<Vec<(at::Own, PrivateEvent)>, Fatal> {
    let from = at::Own { user, rev, index: 0 }.encode(read.space);
    let to = KeyGroup::of::<at::Own>(user).range(read.space).end;
    read.map_rows(from..to, false, limit, |key, row: PrivateEventRow| {
        Ok((at::Own::decode(key)?, row.what))
    })
}

/// Returns the user's private events of one revision.
pub(crate) fn at_revision<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    rev: Revision,
) -> Result<Vec<PrivateEvent>, Fatal> {
    let key_of = |rev| at::Own { user, rev, index: 0 }.encode(read.space);
    let (from, to) = (key_of(rev), key_of(Revision(rev.0 + 1)));
    read.map_rows(from..to, false, usize::MAX, |_, row: PrivateEventRow| Ok(row.what))
}
