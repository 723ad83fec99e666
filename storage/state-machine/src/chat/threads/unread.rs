//! Counts a member's unread replies and mentions in threads. The counts are computed when they are read, so a reply
//! writes nothing for the followers of its thread.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::reading::last_reply_through;
use super::{LastReplyRow, ListThreads, Thread, ThreadReadRow, ThreadRow, render};
use crate::chat::mentions::{MENTIONS_COUNTED_MAX, ThreadMentionRow};
use crate::chat::uncounted::Uncounted;
use crate::engine::prelude::*;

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

/// Returns the newest `limit` threads of a room that the user follows. Also returns older followed threads that are among
/// the room's `limit` threads with the latest replies.
pub(crate) fn followed<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
    limit: usize,
) -> Result<BTreeSet<Seq>, Fatal> {
    let newest = |group: KeyGroup| {
        let range = group.range(read.space);
        read.view.scan(&range.start, &range.end, true, limit)
    };
    let mut threads = BTreeSet::new();
    for (key, _) in newest(KeyGroup::of::<at::Follow>((room, user)))? {
        threads.insert(at::Follow::decode(&key)?.thread);
    }
    if let Some(&oldest) = threads.first().filter(|_| threads.len() == limit) {
        for (_, value) in newest(KeyGroup::of::<at::LastAnswer>(room))? {
            let LastReplyRow { thread } = LastReplyRow::from_bytes(&value)?;
            if thread < oldest && read.row(at::Follow { room, user, thread })?.is_some() {
                threads.insert(thread);
            }
        }
    }
    Ok(threads)
}

/// Returns the followed threads in which a user's unread replies are counted.
pub(crate) fn counted<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
) -> Result<BTreeSet<Seq>, Fatal> {
    followed(read, room, user, THREADS_COUNTED_MAX)
}

/// Returns the threads of a room that the member follows and has not read, with the number of unread replies in each.
pub(crate) fn unread_replies<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
) -> Result<BTreeMap<Seq, u64>, Fatal> {
    unread_replies_in(read, room, member, counted(read, room, member.user)?)
}

/// Like [`unread_replies`], for the given threads.
pub(crate) fn unread_replies_in<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
    threads: BTreeSet<Seq>,
) -> Result<BTreeMap<Seq, u64>, Fatal> {
    let user = member.user;
    let mut counts = BTreeMap::new();
    for thread in threads {
        // The thread may have no reply yet, or retention may have removed it.
        if let Some(row) = read.row(at::Thread { room, seq: thread })? {
            let unread = Progress::of(read, (room, thread, &row), user, member.joined_seq)?.unread;
            counts.extend((unread > 0).then_some((thread, unread)));
        }
    }
    Ok(counts)
}

/// Returns whether the thread has replies that the member has not read.
pub(crate) fn has_unread<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, thread): (RoomId, Seq),
    member: &MemberRow,
) -> Result<bool, Fatal> {
    let Some(row) = read.row(at::Thread { room, seq: thread })? else {
        return Ok(false);
    };
    Ok(Progress::of(read, (room, thread, &row), member.user, member.joined_seq)?.unread > 0)
}

/// Returns the threads with replies that mention the member and that the member has not read there, with the number of
/// those replies. The newest threads are counted first, and the sum is at most [`MENTIONS_COUNTED_MAX`].
pub(crate) fn unread_mentions<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
) -> Result<BTreeMap<Seq, u64>, Fatal> {
    count_mentions(read, room, Seq(0)..Seq(u64::MAX), member)
}

/// Like [`unread_mentions`], for one thread.
pub(super) fn unread_mentions_in<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, thread): (RoomId, Seq),
    member: &MemberRow,
) -> Result<u64, Fatal> {
    let counts = count_mentions(read, room, thread..Seq(thread.0 + 1), member)?;
    Ok(counts.into_values().sum())
}

fn count_mentions<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    threads: Range<Seq>,
    member: &MemberRow,
) -> Result<BTreeMap<Seq, u64>, Fatal> {
    let (user, seq, mut mentions) = (member.user, Seq(0), Vec::new());
    let [from, to] = [threads.start, threads.end].map(|thread| {
        at::ThreadMention {
            room,
            user,
            thread,
            seq,
        }
        .encode(read.space)
    });
    read.view.visit(&from, &to, true, MENTIONS_CHECKED_MAX, &mut |key, _| {
        mentions.push(at::ThreadMention::decode(key)?);
        Ok(())
    })?;
    let (mut counts, mut left) = (BTreeMap::new(), MENTIONS_COUNTED_MAX);
    for of_thread in mentions.chunk_by(|one, other| one.thread == other.thread) {
        let thread = of_thread[0].thread;
        // Below cluster version 5, retention removed a thread with its root message. Nobody can read such a thread.
        if left > 0 && read.row(at::Thread { room, seq: thread })?.is_some() {
            let receipt = read.row(at::ThreadRead { room, user, thread })?.unwrap_or_default();
            let through = receipt.seq.max(member.joined_seq);
            let count = of_thread
                .iter()
                .filter(|mention| mention.seq > through)
                .count()
                .min(left);
            left -= count;
            counts.extend((count > 0).then_some((thread, count as u64)));
        }
    }
    Ok(counts)
}

/// Returns all threads that [`ListUnreadThreads`] lists. The counts look at fewer.
fn all_unread<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
) -> Result<BTreeSet<Seq>, Fatal> {
    let mut threads = BTreeSet::new();
    for thread in followed(read, room, member.user, usize::MAX)? {
        threads.extend(has_unread(read, (room, thread), member)?.then_some(thread));
    }
    let thread_of = |key: &[u8], _: ThreadMentionRow| Ok(at::ThreadMention::decode(key)?.thread);
    let mut mentioned = read.map_group(
        &KeyGroup::of::<at::ThreadMention>((room, member.user)),
        usize::MAX,
        thread_of,
    )?;
    mentioned.dedup();
    for thread in mentioned {
        threads.extend((unread_mentions_in(read, (room, thread), member)? > 0).then_some(thread));
    }
    Ok(threads)
}

/// Like [`ListThreads`], but lists only the threads with unread replies that the caller follows or is mentioned in.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListUnreadThreads(ListThreads);

impl From<ListThreads> for ListUnreadThreads {
    fn from(list: ListThreads) -> Self {
        Self(list)
    }
}

impl TypedQuery for ListUnreadThreads {
    type Answer = ListPage<Thread, Seq>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (name, limit) = (&self.0.room, self.0.limit as usize);
        let (found, history) = read.readable_room(who, name)?;
        let (room, mut by_last_reply) = (found.room, BTreeMap::new());
        if let Some(member) = read.member(room, who.id, &who.name)? {
            for thread in all_unread(read, room, &member)? {
                let row = read.require(at::Thread { room, seq: thread })?;
                by_last_reply.insert(row.last_seq, (thread, row));
            }
        }
        let mut rest = by_last_reply.range(..self.0.after.unwrap_or(Seq(u64::MAX))).rev();
        let page = rest.by_ref().take(limit);
        let items = page.map(|(_, &(thread, row))| render(&read.within(&history), room, name, thread, row, who));
        let items: Vec<Thread> = items.collect::<Result<_, Fatal>>()?;
        let next = rest.next().and(items.last()).map(|last| last.last_seq);
        Ok(ListPage { items, next })
    }
}
