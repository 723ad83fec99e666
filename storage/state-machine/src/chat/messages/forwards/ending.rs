//! Tells clients when the original of a forward goes, comes back or loses a file, by reporting the forward as edited.
//!
//! An original can have any number of forwards, so the command only leaves a task for the leader's cleanup. Access does
//! not depend on these steps: [`super::reading`] looks at the original each time.

use std::ops::Range;

use super::reading::follow;
use crate::chat::edits;
use crate::chat::rooms::retained;
use crate::engine::prelude::*;
use crate::policy::enforce::hides_earlier_texts;

/// The number of forwards that one step reports. Each takes about 20 rows, and is written again with its whole comment.
const STEP_FORWARDS_MAX: usize = 16;

/// Exists while the forwards of a message may show it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ForwardedRow {
    /// Forwards from before this revision have ended.
    since: Revision,
}

/// The revision of the forward.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ForwardOfRow(Revision);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ForwardTaskRow {
    /// The seq of the next original, and the place of its next forward.
    next: (Seq, RoomId, Seq),
    /// The first original that the task is not about.
    end: Seq,
}

impl ForwardTaskRow {
    fn forwards<V: View>(
        &self,
        context: &Context<'_, V>,
        room: RoomId,
        limit: usize,
    ) -> Result<Vec<(at::ForwardOf, ForwardOfRow)>, Fatal> {
        let places = [self.next, (self.end, RoomId(0), Seq(0))];
        let [start, end] = places.map(|(seq, to, forward)| at::ForwardOf { room, seq, to, forward });
        context.read().rows(start..end, false, limit)
    }
}

/// Lets forwards from this revision on show the message. `message` is its present row.
pub(super) fn begin<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    mut message: MessageRow,
) -> Result<(), Fatal> {
    if context.read().row(at::Forwarded { room, seq })?.is_none() {
        let since = context.rev;
        context.put(at::Forwarded { room, seq }, &ForwardedRow { since });
        message.is_forwarded.0 = true;
        context.put_invisible(at::Message { room, seq }, &message);
    }
    Ok(())
}

/// Notes that a forward of this revision shows the message.
pub(super) fn note_forward<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    (to, forward): (RoomId, Seq),
) {
    let rev = context.rev;
    context.put(at::ForwardOf { room, seq, to, forward }, &ForwardOfRow(rev));
}

/// Returns whether a forward of this revision will never show the message again.
pub(super) fn has_ended<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, seq): (RoomId, Seq),
    rev: Revision,
) -> Result<bool, Fatal> {
    Ok(read.row(at::Forwarded { room, seq })?.is_none_or(|row| row.since > rev))
}

/// Ends the forwards of a message.
pub(crate) fn end<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    if context.read().row(at::Forwarded { room, seq })?.is_some() {
        context.delete_invisible(at::Forwarded { room, seq });
        report(context, room, seq..Seq(seq.0 + 1))?;
    }
    Ok(())
}

/// A new text ends the forwards, if the policy hides earlier texts.
pub(crate) fn follow_edit<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    if hides_earlier_texts(&context.read())? {
        report(context, room, seq..Seq(seq.0 + 1))?;
    }
    Ok(())
}

/// Call it when a room is deleted, and when it comes back.
pub(crate) fn report_room<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    report(context, room, Seq(0)..Seq(u64::MAX))
}

/// Leaves a task if one of these messages has a forward.
pub(crate) fn report<V: View>(context: &mut Context<'_, V>, room: RoomId, seqs: Range<Seq>) -> Result<(), Fatal> {
    let (rev, seq) = (context.rev, seqs.start);
    let task = ForwardTaskRow {
        next: (seq, RoomId(0), Seq(0)),
        end: seqs.end,
    };
    if !task.forwards(context, room, 1)?.is_empty() {
        context.put_invisible(at::ForwardTask { rev, room, seq }, &task);
    }
    Ok(())
}

/// Does a step of the oldest task, if there is one.
pub(crate) fn continue_next<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    let Some((key, value)) = context.read().first(&KeyGroup::all::<at::ForwardTask>())? else {
        return Ok(());
    };
    let (key, task) = (at::ForwardTask::decode(&key)?, ForwardTaskRow::from_bytes(&value)?);
    let mut forwards = task.forwards(context, key.room, STEP_FORWARDS_MAX + 1)?.into_iter();
    for (entry, ForwardOfRow(rev)) in forwards.by_ref().take(STEP_FORWARDS_MAX) {
        if has_ended(&context.read(), (entry.room, entry.seq), rev)? || is_replaced(&context.read(), entry)? {
            context.delete_invisible(entry);
        }
        retained::open(context, entry.to, |context| amend(context, entry.to, entry.forward))?;
    }
    match forwards.next() {
        Some((entry, _)) => {
            let next = (entry.seq, entry.to, entry.forward);
            context.put_invisible(key, &ForwardTaskRow { next, ..task });
        }
        None => context.delete_invisible(key),
    }
    Ok(())
}

/// Returns whether an edit has ended the forward. It is reported once, so that further edits cause no work.
fn is_replaced<V: View + ?Sized>(read: &Reader<'_, V>, entry: at::ForwardOf) -> Result<bool, Fatal> {
    if !hides_earlier_texts(read)? {
        return Ok(false);
    }
    let (room, seq) = (entry.to, entry.forward);
    let (chain, _) = follow(read, read.unrestricted().row(at::Forward { room, seq })?)?;
    Ok(chain
        .iter()
        .any(|it| it.at == (entry.room, entry.seq) && it.is_replaced))
}

fn amend<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    let row = context.read().unrestricted().row(at::Message { room, seq })?;
    let Some(mut row) = row.filter(|row| row.forward_rev.0.is_some()) else {
        return Ok(());
    };
    row.forward_rev.0 = Some(context.rev);
    edits::store_amended(context, room, seq, row)
}

/// Returns whether the forward of an entry is gone itself.
pub(crate) fn is_unused<V: View + ?Sized>(read: &Reader<'_, V>, entry: at::ForwardOf) -> Result<bool, Fatal> {
    let (room, seq) = (entry.to, entry.forward);
    Ok(read.unrestricted().row(at::Forward { room, seq })?.is_none())
}
