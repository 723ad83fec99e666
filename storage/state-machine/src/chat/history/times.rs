//! Finds messages by their time. Most are in the order of their times, so a binary search finds them. Only the others,
//! which come from imports and bridges, have an index.

use super::search;
use crate::access::content::ContentReader;
use crate::engine::prelude::*;
use crate::engine::version::STAYS;

/// The maximum number of hidden messages that a search passes in the index. It then goes by the other messages.
const HIDDEN_MAX: usize = 10_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct BackdatedRow {}

/// Returns the message's key in the index, if it has one.
pub(crate) fn key(version: u32, room: RoomId, seq: Seq, row: &MessageRow) -> Option<at::Backdated> {
    let at_ms = row.sent_at_ms;
    (version >= STAYS && at_ms < row.head.sent_at_max_ms).then_some(at::Backdated { room, at_ms, seq })
}

pub(crate) fn index<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq, row: &MessageRow) {
    if let Some(key) = key(context.version, room, seq, row) {
        context.put_invisible(key, &BackdatedRow {});
    }
}

/// Returns a few messages. Among them is the earliest readable one from this time on, or if `backwards` the latest one
/// before this time.
pub(crate) fn candidates<V: View + ?Sized>(
    content: &ContentReader<'_, V>,
    room: RoomId,
    at_ms: u64,
    backwards: bool,
) -> Result<Vec<Seq>, Fatal> {
    let (read, history) = (&content.read, content.history);
    let tail = read.tail(room)?;
    let first_from = |at_ms: u64| search(read, room, &tail, |head| head.sent_at_max_ms >= at_ms);
    let (all, split, mut seqs) = (tail.seqs(), first_from(at_ms)?, Vec::new());
    for part in history.seqs(if backwards { all.start..split } else { split..all.end }) {
        let seq = if backwards { Seq(part.end.0 - 1) } else { part.start };
        let row = content.require(at::Message { room, seq })?;
        seqs.push(seq);
        // The nearest message that is in order has set this maximum, or sets the next one.
        if row.sent_at_ms < row.head.sent_at_max_ms {
            seqs.push(first_from(
                row.head.sent_at_max_ms.saturating_add(u64::from(!backwards)),
            )?);
        }
    }
    let times = if backwards { [0, at_ms] } else { [at_ms, u64::MAX] };
    let [from, to] = times.map(|at_ms| at::Backdated {
        room,
        at_ms,
        seq: Seq(0),
    });
    let limit = if history.is_whole() { 1 } else { HIDDEN_MAX };
    let backdated = read.rows(from..to, backwards, limit)?;
    seqs.extend(
        backdated
            .iter()
            .map(|(key, _)| key.seq)
            .find(|seq| history.has_message(*seq)),
    );
    Ok(seqs)
}
