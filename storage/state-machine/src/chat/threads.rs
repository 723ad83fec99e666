//! Threads: replies to a message that are shown apart from the room's conversation. Replies are ordinary messages of
//! the room with their own seqs, but do not count as unread in the room.

use std::ops::Range;

use bincode::{Decode, Encode};

use crate::chat::history::StoredPage;
use crate::chat::mentions::{self, MessageLocation};
use crate::chat::receipts::ReadState;
use crate::engine::apply::{Applied, Changed, CommandProperties, Context, Rules};
use crate::engine::codec::Since;
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::query::{ListPage, QueryContext, TypedQuery, check_limit, is_long};
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::refusal::Refusal;
use crate::engine::rejection::{Fatal, Rejection, Stop};
use crate::engine::rows::{MemberRow, RoomNameRow, RoomTailRow, Row};
use crate::engine::version::RECEIPTS;
use crate::engine::view::View;
use crate::entity::Message;
use crate::feeds::journal::Touched;
use crate::ids::{RoomId, Seq, UserId};
use crate::moderation::bans;
use crate::names;

/// Each time a member reads a thread, up to this many of the member's read receipts for removed threads are deleted.
const STALE_RECEIPTS_REMOVED_MAX: usize = 10;
/// The maximum number of the reader's mentions, newest first, that are checked when a thread is marked as read.
const MENTIONS_READ_MAX: usize = 1000;
/// The number of mentions read per scan, for replies that are too old to be in the index of mentions by thread.
const MENTIONS_PER_SCAN: usize = 20;

/// The summary of a thread, keyed by its root message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ThreadRow {
    replies: u64,
    last_seq: Seq,
    /// The seq of the last reply from before cluster version 5. `None` if no reply has been sent since that version.
    /// See [`Self::unindexed_through`].
    unindexed_through: Since<5, Option<Seq>>,
}

impl ThreadRow {
    /// Returns the last reply from before cluster version 5, or 0. Mentions up to it may have no [`at::ThreadMention`].
    fn unindexed_through(&self) -> Seq {
        self.unindexed_through.0.unwrap_or(self.last_seq)
    }

    pub(crate) fn last_seq(&self) -> Seq {
        self.last_seq
    }
}

/// An entry in the index of a thread's replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ReplyRow {
    /// The reply's number within its thread, starting at 1.
    number: u64,
}

/// Maps the last reply of a thread to the thread, so that threads can be listed by latest activity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LastReplyRow {
    thread: Seq,
}

/// How far a member has read a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ThreadReadRow {
    pub(crate) seq: Seq,
    /// The ordinal number of the reply `seq` within its thread, starting at 1.
    number: u64,
}

/// Checks that the message `thread` can be the root of a thread: it must exist and must not be in a thread itself.
pub(crate) fn check<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    thread: Seq,
) -> Result<(), Stop> {
    let known = (tail.first_seq..=tail.last_seq).contains(&thread);
    let message = match known {
        true => context.read_uncached(at::Message { room, seq: thread })?,
        false => None,
    };
    match message {
        None => Err(Refusal::UnknownThread { seq: thread }.into()),
        Some(message) => match message.thread.0 {
            Some(thread) => Err(Refusal::ThreadInThread { thread }.into()),
            None => Ok(()),
        },
    }
}

/// Adds the message `seq` to the thread, and marks the thread as read for its sender. Returns whether that cleared any
/// unread mention of the sender.
pub(crate) fn add_reply<V: View>(
    context: &mut Context<'_, V>,
    (room, tail): (RoomId, &RoomTailRow),
    thread: Seq,
    seq: Seq,
    (sender, name): (UserId, &str),
) -> Result<bool, Fatal> {
    let before = context.read().row(at::Thread { room, seq: thread })?;
    if let Some(before) = before {
        let last = before.last_seq;
        context.delete(at::LastAnswer { room, seq: last });
    }
    let number = before.map_or(0, |before| before.replies) + 1;
    let row = ThreadRow {
        replies: number,
        last_seq: seq,
        unindexed_through: context.since(Some(before.map_or(Seq(0), |before| before.unindexed_through()))),
    };
    context.put(at::Thread { room, seq: thread }, &row);
    context.put(at::LastAnswer { room, seq }, &LastReplyRow { thread });
    context.put(at::Answer { room, thread, seq }, &ReplyRow { number });
    match context.read().member(room, sender, name)? {
        Some(member) => {
            let read = put_read(
                context,
                tail,
                &member,
                (room, thread, &row),
                ThreadReadRow { seq, number },
            )?;
            Ok(read.cleared_mentions)
        }
        None => Ok(false),
    }
}

/// The effects of marking a thread as read.
struct ReadEffects {
    further: bool,
    /// Whether any unread mention of the member was cleared.
    cleared_mentions: bool,
}

/// Marks the thread as read up to `row.seq`, and clears the member's mentions up to that reply.
fn put_read<V: View>(
    context: &mut Context<'_, V>,
    tail: &RoomTailRow,
    member: &MemberRow,
    (room, thread, all): (RoomId, Seq, &ThreadRow),
    row: ThreadReadRow,
) -> Result<ReadEffects, Fatal> {
    let user = member.user;
    let key_of = |thread| at::ThreadRead { room, user, thread }.encode(context.space);
    let before = context.read().row(at::ThreadRead { room, user, thread })?;
    let further = before.is_none_or(|before| before.seq < row.seq);
    if further {
        // Also delete a few of the member's receipts for threads that retention has removed.
        let (from, to) = (key_of(Seq(0)), key_of(tail.first_seq));
        for (key, _) in context.state.scan(&from, &to, false, STALE_RECEIPTS_REMOVED_MAX)? {
            context.delete(at::ThreadRead::decode(&key)?);
        }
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
            mentions::delete(context, MessageLocation { room, thread, seq }, user);
        }
    }
    Ok(ReadEffects {
        further,
        cleared_mentions: is_called,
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
    const PROPERTIES: CommandProperties = CommandProperties {
        since: RECEIPTS,
        long: false,
        frees_space: false,
    };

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
        if self.seq > all.last_seq {
            let (seq, last) = (self.seq, all.last_seq);
            return Err(Refusal::NoMessageYet { seq, last }.into());
        }
        // Find the last reply at or before `self.seq`.
        let key_of = |seq| at::Answer { room, thread, seq }.encode(read.space);
        let (from, to) = (key_of(Seq(0)), key_of(Seq(self.seq.0.saturating_add(1))));
        let last = read.view.scan(&from, &to, true, 1)?.pop();
        let Some((key, value)) = last else {
            return Ok(Applied::new(Changed));
        };
        let seq = at::Answer::decode(&key)?.seq;
        let number = ReplyRow::from_bytes(&value).map_err(Fatal::from)?.number;
        let mut tail = read.tail(room)?;
        let read = put_read(
            context,
            &tail,
            &member,
            (room, thread, &all),
            ThreadReadRow { seq, number },
        )?;
        if read.further || read.cleared_mentions {
            tail.feed_rev.0 = context.rev;
            context.put(at::RoomTail { room }, &tail);
            context.touch(Touched::Receipt { room, user });
        }
        Ok(Applied::new(Changed))
    }
}

fn require_thread<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    found: &RoomNameRow,
    name: &str,
    seq: Seq,
) -> Result<ThreadRow, Stop> {
    read.row(at::Thread { room: found.room, seq })?.ok_or_else(|| {
        let room = name.to_owned();
        read.refuse_about_contents(who, name, found, Refusal::NoThread { room, seq })
    })
}

/// A thread as seen by one reader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Thread {
    /// The root message of the thread.
    pub message: Message,
    pub replies: u64,
    pub last_seq: Seq,
    /// The seq of the last reply that the reader has read, or 0 if none.
    pub read: Seq,
    pub unread: u64,
}

fn render<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    name: &str,
    thread: Seq,
    row: ThreadRow,
    user: UserId,
) -> Result<Thread, Fatal> {
    let seen = read.row(at::ThreadRead { room, user, thread })?;
    Ok(Thread {
        message: read
            .require(at::Message { room, seq: thread })?
            .entity(name.to_owned(), thread),
        replies: row.replies,
        last_seq: row.last_seq,
        read: seen.map_or(Seq(0), |seen| seen.seq),
        unread: row.replies - seen.map_or(0, |seen| seen.number),
    })
}

/// Lists the threads of a room, those with the newest replies first. For anyone who may read the room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListThreads {
    pub room: String,
    /// The `last_seq` of the last thread on the previous page.
    pub after: Option<Seq>,
    pub limit: u32,
}

impl TypedQuery for ListThreads {
    type Answer = ListPage<Thread, Seq>;

    fn may_take_long(&self) -> bool {
        is_long(self.limit.saturating_mul(4))
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let found = read.require_room(who, &self.room)?;
        read.check_room_access(who, &self.room, &found)?;
        let room = found.room;
        let range = KeyGroup::of::<at::LastAnswer>(room).range(read.space);
        let to = self
            .after
            .map_or(range.end, |seq| at::LastAnswer { room, seq }.encode(read.space));
        let limit = self.limit as usize;
        let rows = read.view.scan(&range.start, &to, true, limit + 1)?;
        let threads = rows.iter().take(limit).map(|(_, value)| {
            let LastReplyRow { thread } = LastReplyRow::from_bytes(value)?;
            let row = read.require(at::Thread { room, seq: thread })?;
            render(read, room, &self.room, thread, row, who.id)
        });
        let items: Vec<Thread> = threads.collect::<Result<_, Fatal>>()?;
        let next = items.last().filter(|_| rows.len() > limit).map(|last| last.last_seq);
        Ok(ListPage { items, next })
    }
}

/// Reads one thread and a page of its replies, oldest first. For anyone who may read the room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetThread {
    pub room: String,
    pub thread: Seq,
    pub after: Option<Seq>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ThreadPage {
    pub thread: Thread,
    pub answers: ListPage<Message, Seq>,
}

impl TypedQuery for GetThread {
    type Answer = ThreadPage;

    fn may_take_long(&self) -> bool {
        is_long(self.limit.saturating_mul(2))
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<ThreadPage, Stop> {
        let found = read.require_room(who, &self.room)?;
        let (room, thread) = (found.room, self.thread);
        let row = require_thread(read, who, &found, &self.room, thread)?;
        read.check_room_access(who, &self.room, &found)?;
        let key_of = |seq| at::Answer { room, thread, seq }.encode(read.space);
        let from = key_of(Seq(self.after.map_or(0, |seq| seq.0.saturating_add(1))));
        let limit = self.limit as usize;
        let rows = read.view.scan(&from, &key_of(Seq(u64::MAX)), false, limit + 1)?;
        let answers = rows.iter().take(limit).map(|(key, _)| {
            let seq = at::Answer::decode(key)?.seq;
            Ok(read.require(at::Message { room, seq })?.entity(self.room.clone(), seq))
        });
        let items: Vec<Message> = answers.collect::<Result<_, Fatal>>()?;
        let next = items.last().filter(|_| rows.len() > limit).map(|last| last.seq);
        Ok(ThreadPage {
            thread: render(read, room, &self.room, thread, row, who.id)?,
            answers: ListPage { items, next },
        })
    }
}

/// Returns the number of replies in the thread of a message on a page, and the seq of the last one. `None` if the
/// message has no thread.
pub fn on_page(page: &StoredPage<'_>, seq: Seq) -> Result<Option<(u64, Seq)>, Fatal> {
    let read = Reader {
        view: page.view,
        space: page.space,
    };
    let row = read.row(at::Thread { room: page.room, seq })?;
    Ok(row.map(|row| (row.replies, row.last_seq)))
}
