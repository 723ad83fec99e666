//! Read receipts of threads, and the mentions that they clear.

use std::ops::Range;

use super::{ReplyRow, ThreadRow, readable_replies, require_thread};
use crate::access::bans;
use crate::access::stays::History;
use crate::chat::mentions::{self, MessageLocation};
use crate::chat::receipts::ReadState;
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX_ROOMS, RECEIPTS, STAYS};
use crate::names;

/// Each time a member reads a thread, this many of the member's oldest receipts and followed threads are checked. Those
/// of removed threads are deleted.
const STALE_ROWS_CHECKED_MAX: usize = 10;
/// The maximum number of the reader's mentions, newest first, that are checked when a thread is marked as read.
const MENTIONS_READ_MAX: usize = 1000;
/// The number of mentions read per scan, for replies that are too old to be in the index of mentions by thread.
const MENTIONS_PER_SCAN: usize = 20;

/// How far a member has read a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct ThreadReadRow {
    pub(crate) seq: Seq,
    /// The ordinal number of the reply `seq` within its thread, starting at 1.
    pub(super) number: u64,
}

/// The effects of marking a thread as read.
pub(super) struct ReadEffects {
    further: bool,
    /// Whether any unread mention of the member was cleared.
    pub(super) cleared_mentions: bool,
}

/// Marks the thread as read up to `row.seq`, and clears the member's mentions up to that reply.
pub(super) fn put_read<V: View>(
    context: &mut Context<'_, V>,
    tail: &RoomTailRow,
    member: &MemberRow,
    (room, thread, all): (RoomId, Seq, &ThreadRow),
    row: ThreadReadRow,
) -> Result<ReadEffects, Fatal> {
    let user = member.user;
    let before = context.read().row(at::ThreadRead { room, user, thread })?;
    let further = before.is_none_or(|before| before.seq < row.seq);
    if further {
        let receipt = |thread| at::ThreadRead { room, user, thread };
        delete_stale(context, (room, tail), receipt, |key| key.thread)?;
        let follow = |thread| at::Follow { room, user, thread };
        delete_stale(context, (room, tail), follow, |key| key.thread)?;
        context.put(at::ThreadRead { room, user, thread }, &row);
    }
    let behind = ReadState::of(tail, member).read.max(thread);
    let unindexed = Seq(behind.0 + 1)..Seq(row.seq.min(all.unindexed_through()).0 + 1);
    let mut calls = unindexed_mentions(context, (room, thread), user, unindexed)?;
    calls.extend(indexed_mentions(context, (room, thread), user, row.seq)?);
    let is_called = calls.iter().any(|seq| *seq > behind);
    // Delete the mentions only if the thread's receipt has advanced, or if one of them is still unread. Mentions that
    // the member has already read in the room are not counted, so deleting only those is not worth a new revision.
    if further || is_called {
        for seq in calls {
            let thread = Some(thread);
            mentions::mark_read(context, MessageLocation { room, thread, seq }, user);
        }
    }
    Ok(ReadEffects {
        further,
        cleared_mentions: is_called || (further && member.has_edit_mentions.0),
    })
}

/// Returns the newest [`MENTIONS_READ_MAX`] replies up to `last` that mention the user, from the index by thread.
fn indexed_mentions<V: View>(
    context: &Context<'_, V>,
    (room, thread): (RoomId, Seq),
    user: UserId,
    last: Seq,
) -> Result<Vec<Seq>, Fatal> {
    let [from, to] = [Seq(0), Seq(last.0 + 1)].map(|seq| {
        at::ThreadMention {
            room,
            user,
            thread,
            seq,
        }
        .encode(context.space)
    });
    let rows = context.state.scan(&from, &to, true, MENTIONS_READ_MAX)?;
    rows.iter()
        .map(|(key, _)| Ok(at::ThreadMention::decode(key)?.seq))
        .collect()
}

/// Returns the thread's replies that mention the user, without the index by thread. Only the user's newest
/// [`MENTIONS_READ_MAX`] mentions within `seqs` are considered.
fn unindexed_mentions<V: View>(
    context: &Context<'_, V>,
    (room, thread): (RoomId, Seq),
    user: UserId,
    seqs: Range<Seq>,
) -> Result<Vec<Seq>, Fatal> {
    let newest_calls = |from, to, limit| -> Result<Vec<Seq>, Fatal> {
        let key_of = |seq| at::Mention { room, user, seq }.encode(context.space);
        let rows = context.state.scan(&key_of(from), &key_of(to), true, limit)?;
        rows.iter().map(|(key, _)| Ok(at::Mention::decode(key)?.seq)).collect()
    };
    let answer = |seq| at::Answer { room, thread, seq }.encode(context.space);
    let (mut found, mut end) = (Vec::new(), seqs.end);
    for _ in 0..MENTIONS_READ_MAX.div_ceil(MENTIONS_PER_SCAN) {
        let calls = newest_calls(seqs.start, end, MENTIONS_PER_SCAN)?;
        for &seq in &calls {
            if context.state.get_once(&answer(seq))?.is_some() {
                found.push(seq);
            }
        }
        // Continue at the thread's previous reply. The mentions in between are outside this thread, so skip them all.
        let Some(&oldest) = calls.get(MENTIONS_PER_SCAN - 1) else {
            break;
        };
        match context.state.scan(&answer(seqs.start), &answer(oldest), true, 1)?.pop() {
            Some((key, _)) => end = Seq(at::Answer::decode(&key)?.seq.0 + 1),
            None => break,
        }
    }
    // Apply `MENTIONS_READ_MAX` to all of the user's mentions in the range, including those outside this thread that
    // the loop skipped.
    if let Some(&oldest) = found.last() {
        let counted = newest_calls(oldest, seqs.end, MENTIONS_READ_MAX)?;
        found.retain(|seq| Some(seq) >= counted.last());
    }
    Ok(found)
}

/// Advances the caller's read receipt in a thread. It never moves backwards.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReadThread {
    pub room: String,
    pub thread: Seq,
    pub seq: Seq,
}

impl Rules for ReadThread {
    const PROPERTIES: Properties = Properties::new(RECEIPTS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, user) = (context.read(), context.caller.id);
        let found = read.require_room(&context.caller, &self.room)?;
        let (room, thread) = (found.room, self.thread);
        let all = require_thread(&read, &context.caller, &found, &self.room, thread)?;
        bans::check(&read, &context.caller, &self.room, &found)?;
        let Some(member) = read.member(room, user, &context.caller.name)? else {
            return Err(Refusal::NotAMember { room: self.room }.into());
        };
        context.check_conditions(Some(member.rev))?;
        // A Matrix receipt names any event, so the last reply before it may be hidden.
        let history = match context.version >= STAYS && !context.writes_own_events() {
            true => History::of(&read, &context.caller, &found)?,
            false => History::UNRESTRICTED,
        };
        let (_, last) = readable_replies(&read.within(&history), (room, thread), &all)?;
        if last == Seq(0) {
            return Err(Refusal::NoThread {
                room: self.room,
                seq: thread,
            }
            .into());
        }
        if self.seq > last {
            return Err(Refusal::NoMessageYet { seq: self.seq, last }.into());
        }
        let Some(receipt) = last_reply_through(&read, (room, thread), self.seq)? else {
            return Ok(Applied::new(Changed));
        };
        let mut tail = read.tail(room)?;
        let read = put_read(context, &tail, &member, (room, thread, &all), receipt)?;
        if read.further || read.cleared_mentions {
            tail.feed_rev.0 = context.rev;
            context.put(at::RoomTail { room }, &tail);
            context.touch(Touched::Receipt { room, user });
        }
        // A reply through Matrix moves the position, but only a receipt clears the counts of a Matrix room.
        if read.further || read.cleared_mentions || (found.is_matrix.0 && context.version >= MATRIX_ROOMS) {
            context.announce(Change::Read(room, Some(thread), receipt.seq))?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Returns the receipt for the thread's last reply at or before `seq`. `None` if there is no such reply.
pub(crate) fn last_reply_through<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, thread): (RoomId, Seq),
    seq: Seq,
) -> Result<Option<ThreadReadRow>, Fatal> {
    let [from, to] = [Seq(0), Seq(seq.0 + 1)].map(|seq| at::Answer { room, thread, seq }.encode(read.space));
    let Some((key, value)) = read.view.scan(&from, &to, true, 1)?.pop() else {
        return Ok(None);
    };
    let (seq, number) = (at::Answer::decode(&key)?.seq, ReplyRow::from_bytes(&value)?.number);
    Ok(Some(ThreadReadRow { seq, number }))
}

/// Deletes a few of the member's rows for threads that retention has removed. `key_of` returns the key of the row for a
/// thread, and `thread_of` is its inverse.
fn delete_stale<V: View, K: for<'k> RowKey<'k>>(
    context: &mut Context<'_, V>,
    (room, tail): (RoomId, &RoomTailRow),
    key_of: impl Fn(Seq) -> K,
    thread_of: impl Fn(K) -> Seq,
) -> Result<(), Fatal> {
    if tail.first_seq == Seq(1) {
        return Ok(());
    }
    let [from, to] = [Seq(0), tail.first_seq].map(|thread| key_of(thread).encode(context.space));
    for (key, _) in context.state.scan(&from, &to, false, STALE_ROWS_CHECKED_MAX)? {
        let seq = thread_of(K::decode(&key)?);
        if context.read().row(at::Thread { room, seq })?.is_none() {
            context.delete(key_of(seq));
        }
    }
    Ok(())
}
