//! Counts a member's unread replies and mentions in threads. The counts are computed when they are read, so a reply
//! writes nothing for the followers of its thread.

use std::collections::BTreeSet;

use super::reading::last_reply_through;
use super::{LastReplyRow, ThreadReadRow, ThreadRow};
use crate::chat::mentions::MENTIONS_COUNTED_MAX;
use crate::chat::uncounted::Uncounted;
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::read::Reader;
use crate::engine::rejection::Fatal;
use crate::engine::rows::{MemberRow, Row};
use crate::engine::view::View;
use crate::ids::{RoomId, Seq, UserId};

/// A member's unread replies in a room are counted in this many of the newest threads that the member follows. Older
/// ones count only while they are among this many threads of the room with the latest replies.
const THREADS_COUNTED_MAX: usize = 200;
/// The maximum number of a member's mentions that are checked. Most are unread, but an edit can add one to a reply
/// that the member has read.
const MENTIONS_CHECKED_MAX: usize = 1000;

/// How far a user has read a thread.
pub(super) struct Progress {
    /// The last reply that counts as read, or 0.
    pub(super) read: Seq,
    pub(super) unread: u64,
}

impl Progress {
    /// Replies up to `joined_seq` count as read, and so do those that retention has removed.
    pub(super) fn of<V: View + ?Sized>(
        read: &Reader<'_, V>,
        (room, thread, row): (RoomId, Seq, &ThreadRow),
        user: UserId,
        joined_seq: Seq,
    ) -> Result<Self, Fatal> {
        let receipt = read.row(at::ThreadRead { room, user, thread })?.unwrap_or_default();
        let ThreadReadRow { seq, number } = if receipt.seq.max(thread) >= joined_seq {
            receipt
        } else if row.last_seq <= joined_seq {
            row.last_reply()
        } else {
            last_reply_through(read, (room, thread), joined_seq)?.unwrap_or(receipt)
        };
        let number = number.max(row.removed.0);
        let uncounted = Uncounted::in_thread(room, thread).count_after(read, number, row.last_uncounted.0)?;
        Ok(Self {
            read: seq,
            unread: row.replies.saturating_sub(number + uncounted),
        })
    }
}

/// Counts the unread replies in the threads of a room that the member follows.
pub(crate) fn unread_replies<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
) -> Result<u64, Fatal> {
    let user = member.user;
    let newest = |group: KeyGroup| {
        let range = group.range(read.space);
        read.view.scan(&range.start, &range.end, true, THREADS_COUNTED_MAX)
    };
    let mut threads = BTreeSet::new();
    for (key, _) in newest(KeyGroup::of::<at::Follow>((room, user)))? {
        threads.insert(at::Follow::decode(&key)?.thread);
    }
    if let Some(&oldest) = threads.first().filter(|_| threads.len() == THREADS_COUNTED_MAX) {
        for (_, value) in newest(KeyGroup::of::<at::LastAnswer>(room))? {
            let LastReplyRow { thread } = LastReplyRow::from_bytes(&value)?;
            if thread < oldest && read.row(at::Follow { room, user, thread })?.is_some() {
                threads.insert(thread);
            }
        }
    }
    let mut count = 0;
    for thread in threads {
        // The thread may have no reply yet, or retention may have removed it.
        if let Some(row) = read.row(at::Thread { room, seq: thread })? {
            count += Progress::of(read, (room, thread, &row), user, member.joined_seq)?.unread;
        }
    }
    Ok(count)
}

/// Counts the replies that mention the member and that the member has not read in their thread, up to
/// [`MENTIONS_COUNTED_MAX`].
pub(crate) fn unread_mentions<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
) -> Result<u64, Fatal> {
    let user = member.user;
    let range = KeyGroup::of::<at::ThreadMention>((room, user)).range(read.space);
    let mut mentions = Vec::new();
    read.view
        .visit(&range.start, &range.end, true, MENTIONS_CHECKED_MAX, &mut |key, _| {
            mentions.push(at::ThreadMention::decode(key)?);
            Ok(())
        })?;
    let mut count = 0;
    for of_thread in mentions.chunk_by(|one, other| one.thread == other.thread) {
        let thread = of_thread[0].thread;
        // Below cluster version 5, retention removed a thread with its root message. Nobody can read such a thread.
        if count < MENTIONS_COUNTED_MAX && read.row(at::Thread { room, seq: thread })?.is_some() {
            let receipt = read.row(at::ThreadRead { room, user, thread })?.unwrap_or_default();
            let through = receipt.seq.max(member.joined_seq);
            count += of_thread.iter().filter(|mention| mention.seq > through).count();
        }
    }
    Ok(count.min(MENTIONS_COUNTED_MAX) as u64)
}
