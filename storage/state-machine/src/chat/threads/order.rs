//! Orders threads by the last reply that the reader may read. The index has only the very last reply of each thread, so
//! a thread whose last reply is hidden must be moved to an earlier place.

use std::collections::BTreeMap;

use super::{LastReplyRow, last_reply_through};
use crate::access::content::ContentReader;
use crate::engine::prelude::*;

/// A page looks at this many threads whose last reply is hidden, and moves at most [`MOVED_MAX`]. Others are not listed.
const HIDDEN_MAX: usize = 10_000;
const MOVED_MAX: usize = 500;

/// Returns the last readable reply and the root of up to `limit` threads, starting with the newest reply before `before`.
pub(crate) fn latest<V: View + ?Sized>(
    content @ ContentReader { read, history }: &ContentReader<'_, V>,
    room: RoomId,
    before: Seq,
    limit: usize,
) -> Result<Vec<(Seq, Seq)>, Fatal> {
    let (all, key_of) = (read.tail(room)?.seqs(), |seq| at::LastAnswer { room, seq });
    let (mut threads, mut gap_end) = (BTreeMap::new(), all.end);
    let (mut hidden_left, mut moves) = (HIDDEN_MAX, 0..MOVED_MAX);
    for part in history.seqs(all).into_iter().rev() {
        for (key, LastReplyRow { thread }) in read.rows(key_of(part.end)..key_of(gap_end), false, hidden_left)? {
            hidden_left -= 1;
            if thread < part.end && moves.next().is_some() {
                let last = readable_through(content, (room, thread), key.seq)?;
                threads.extend(last.filter(|last| *last < before).map(|last| (last, thread)));
            }
        }
        let rows = read.rows(key_of(part.start)..key_of(part.end.min(before)), true, limit)?;
        threads.extend(rows.into_iter().map(|(key, row)| (key.seq, row.thread)));
        if threads.range(part.start..).count() >= limit {
            break;
        }
        gap_end = part.start;
    }
    Ok(threads.into_iter().rev().take(limit).collect())
}

/// Returns the thread's last readable reply up to `reply`, which is one of its replies or 0.
pub(super) fn readable_through<V: View + ?Sized>(
    ContentReader { read, history }: &ContentReader<'_, V>,
    (room, thread): (RoomId, Seq),
    mut reply: Seq,
) -> Result<Option<Seq>, Fatal> {
    while !history.has_message(reply) {
        let Some(part) = history.seqs(thread..reply).pop() else {
            return Ok(None);
        };
        let Some(earlier) = last_reply_through(read, (room, thread), Seq(part.end.0 - 1))? else {
            return Ok(None);
        };
        reply = earlier.seq;
    }
    Ok(Some(reply))
}
