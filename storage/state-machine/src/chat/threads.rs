//! Threads: replies to a message that are shown apart from the room's conversation. Replies are ordinary messages of
//! the room with their own seqs, but do not count as unread in the room. Each thread has its own read receipts
//! (`reading`), followers (`following`) and unread counts (`unread`).

mod following;
mod order;
mod reading;
mod trimming;
mod unread;

pub use self::following::FollowThread;
pub(crate) use self::following::{
    FollowRow, FollowerRow, follow_on_edit, followed_at, followers_among, possible_followers,
};
pub(crate) use self::order::latest;
pub(crate) use self::reading::last_reply_through;
pub use self::reading::{ReadThread, ThreadReadRow};
use self::trimming::RemovedRoot;
pub(crate) use self::trimming::trim;
pub use self::unread::ListUnreadThreads;
use self::unread::{Progress, unread_mentions_in};
pub(crate) use self::unread::{counted, followed, has_unread, unread_mentions, unread_replies, unread_replies_in};
use crate::access::content::ContentReader;
use crate::access::stays::History;
use crate::chat::direct::notes;
use crate::chat::history::StoredPage;
use crate::chat::push::preferences::PREFERENCES;
use crate::chat::uncounted::Uncounted;
use crate::engine::prelude::*;
use crate::engine::version::FOLLOWED_THREADS;
use crate::entity::Message;
use crate::names;

/// The summary of a thread, keyed by its root message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct ThreadRow {
    /// The number of the last reply, which includes the removed ones.
    replies: u64,
    last_seq: Seq,
    /// The seq of the last reply from before cluster version 5. `None` if no reply has been sent since that version.
    /// See [`Self::unindexed_through`].
    unindexed_through: Since<5, Option<Seq>>,
    /// The highest number of a reply that is [`Uncounted`], or 0.
    last_uncounted: Since<5, u64>,
    /// How many replies retention has removed.
    removed: Since<5, u64>,
    removed_root: Since<5, Option<RemovedRoot>>,
}

impl ThreadRow {
    /// Returns the number of replies that retention has not removed.
    fn reply_count(&self) -> u64 {
        self.replies - self.removed.0
    }

    /// Returns the last reply from before cluster version 5, or 0. Mentions up to it may have no [`at::ThreadMention`].
    pub(crate) fn unindexed_through(&self) -> Seq {
        self.unindexed_through.0.unwrap_or(self.last_seq)
    }

    /// Returns false if no reply is redacted.
    pub(crate) fn may_have_redactions(&self) -> bool {
        self.last_uncounted.0 > 0 || self.unindexed_through() > Seq(0)
    }

    /// Returns whether those who follow because of the root message have their rows.
    fn has_first_followers(&self) -> bool {
        self.unindexed_through.0.is_some()
    }

    fn last_reply(&self) -> ThreadReadRow {
        let (seq, number) = (self.last_seq, self.replies);
        ThreadReadRow { seq, number }
    }
}

/// An entry in the index of a thread's replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ReplyRow {
    /// The reply's number within its thread, starting at 1.
    pub(crate) number: u64,
}

/// Maps the last reply of a thread to the thread, so that threads can be listed by latest activity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LastReplyRow {
    pub(crate) thread: Seq,
}

/// Checks that the message `thread` can be the root of a thread: it must not be in a thread itself, and it must exist
/// unless its thread has outlived it.
pub(crate) fn check<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    thread: Seq,
) -> Result<(), Stop> {
    if thread < tail.first_seq && context.read().row(at::Thread { room, seq: thread })?.is_some() {
        return Ok(());
    }
    let known = (tail.first_seq..=tail.last_seq).contains(&thread);
    let message = match known {
        true => context.message_unrestricted(room, thread)?,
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

/// A new message in a thread.
pub(crate) struct Reply<'a> {
    pub(crate) thread: Seq,
    pub(crate) seq: Seq,
    /// The sender's id and current name.
    pub(crate) sender: (UserId, &'a str),
    pub(crate) mentioned: &'a [UserId],
    /// False for an import or a system message, which is not unread for anybody.
    pub(crate) counts: bool,
}

/// Adds a reply to its thread, and marks the thread as read for its sender. Returns whether that cleared any unread
/// mention of the sender. The calling code must store `tail`.
pub(crate) fn add_reply<V: View>(
    context: &mut Context<'_, V>,
    found: &RoomNameRow,
    tail: &mut RoomTailRow,
    reply: Reply<'_>,
) -> Result<bool, Fatal> {
    let (room, thread, seq, (sender, name)) = (found.room, reply.thread, reply.seq, reply.sender);
    let before = context
        .read()
        .row(at::Thread { room, seq: thread })?
        .unwrap_or_default();
    if before.replies > 0 {
        let last = before.last_seq;
        context.delete(at::LastAnswer { room, seq: last });
    }
    let number = before.replies + 1;
    let mut row = ThreadRow {
        replies: number,
        last_seq: seq,
        unindexed_through: context.since(Some(before.unindexed_through())),
        ..before
    };
    if context.version >= FOLLOWED_THREADS {
        if !before.has_first_followers() {
            following::add_first_followers(context, found, thread, seq)?;
        }
        let users = reply.mentioned.iter().copied().chain([sender]);
        following::add(context, (room, thread), users, seq)?;
        if !reply.counts {
            Uncounted::in_thread(room, thread).insert(context, number)?;
            row.last_uncounted = Since(number);
        }
        mark_room(context, tail);
        context.touch(Touched::Thread { room, thread });
    }
    context.put(at::Thread { room, seq: thread }, &row);
    context.put(at::LastAnswer { room, seq }, &LastReplyRow { thread });
    context.put(at::Answer { room, thread, seq }, &ReplyRow { number });
    let Some(member) = context.read().member(room, sender, name)? else {
        return Ok(false);
    };
    if context.is_caller_absent {
        let progress = Progress::of(&context.read(), (room, thread, &row), sender, member.joined_seq)?;
        let is_reminder = context.version >= PREFERENCES && notes::are_of(&context.read(), room, sender)?;
        if is_reminder || progress.unread > u64::from(reply.counts) {
            return Ok(false);
        }
    }
    let read = reading::put_read(context, tail, &member, (room, thread, &row), row.last_reply())?;
    Ok(read.cleared_mentions)
}

/// Records in `tail` that this change affects the unread counts of threads.
fn mark_room<V: View>(context: &Context<'_, V>, tail: &mut RoomTailRow) {
    (tail.feed_rev, tail.has_threads) = (Since(context.rev), Since(true));
}

/// Takes a redacted reply out of the unread counts.
pub(crate) fn uncount_reply<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    thread: Seq,
    seq: Seq,
) -> Result<(), Fatal> {
    // Below cluster version 5, retention removed a thread with its root message, but kept the later replies.
    let Some(ReplyRow { number }) = context.read().row(at::Answer { room, thread, seq })? else {
        return Ok(());
    };
    if Uncounted::in_thread(room, thread).insert(context, number)? {
        let key = at::Thread { room, seq: thread };
        let mut row = context.read().require(key)?;
        row.last_uncounted.0 = row.last_uncounted.0.max(number);
        context.put(key, &row);
        context.touch(Touched::Thread { room, thread });
    }
    Ok(())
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
    /// The root message of the thread, or a redacted stand-in if it is removed or the reader may not read it.
    pub message: Message,
    pub replies: u64,
    pub last_seq: Seq,
    /// The seq of the last reply that the reader has read or that was sent before the reader joined, or 0 if none.
    pub read: Seq,
    pub unread: u64,
    pub following: bool,
    /// The number of replies after `read` that mention the reader, up to 100.
    pub mentions: u64,
}

/// Returns the number of a thread's replies that the reader may read, and the last of them.
pub(crate) fn readable_replies<V: View + ?Sized>(
    ContentReader { read, history }: &ContentReader<'_, V>,
    (room, thread): (RoomId, Seq),
    row: &ThreadRow,
) -> Result<(u64, Seq), Fatal> {
    let all = thread..Seq(row.last_seq.0 + 1);
    let parts = history.seqs(all.clone());
    if parts.first() == Some(&all) {
        return Ok((row.reply_count(), row.last_seq));
    }
    let (mut count, mut last_seq) = (0, Seq(0));
    for part in parts {
        let [from, to] = [part.start, part.end].map(|seq| at::Answer { room, thread, seq });
        if let Some((_, first)) = read.rows(from..to, false, 1)?.pop()
            && let Some((key, last)) = read.rows(from..to, true, 1)?.pop()
        {
            (count, last_seq) = (count + last.number - first.number + 1, key.seq);
        }
    }
    Ok((count, last_seq))
}

pub(crate) fn render<V: View + ?Sized>(
    content @ ContentReader { read, history }: &ContentReader<'_, V>,
    room: RoomId,
    name: &str,
    thread: Seq,
    row: ThreadRow,
    who: &AuthenticatedCaller,
) -> Result<Thread, Fatal> {
    let (name, user) = (name.to_owned(), who.id);
    let member = read.member(room, user, &who.name)?;
    let joined_seq = member.as_ref().map(|member| member.joined_seq);
    let progress = Progress::of(read, (room, thread, &row), user, joined_seq.unwrap_or_default())?;
    let (replies, last_seq) = readable_replies(content, (room, thread), &row)?;
    let removed = row.removed_root.0.filter(|_| history.has_message(thread));
    Ok(Thread {
        message: match content.row(at::Message { room, seq: thread })? {
            Some(root) => root.entity(name, thread),
            None => removed.unwrap_or_default().stand_in(name, thread),
        },
        replies,
        last_seq,
        read: order::readable_through(content, (room, thread), progress.read)?.unwrap_or_default(),
        unread: progress.unread,
        following: read.row(at::Follow { room, user, thread })?.is_some(),
        mentions: match member.filter(|_| progress.read < row.last_seq) {
            Some(member) => unread_mentions_in(read, (room, thread), &member)?,
            None => 0,
        },
    })
}

/// Lists the threads of a room, those with the newest replies first. For anyone who may read the room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListThreads {
    pub room: String,
    /// The `next` of the previous page.
    pub after: Option<Seq>,
    pub limit: u32,
}

impl TypedQuery for ListThreads {
    type Answer = ListPage<Thread, Seq>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    /// Returns true, because the last replies of many threads may be hidden.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (found, history) = read.readable_room(who, &self.room)?;
        let room = found.room;
        let (before, limit) = (self.after.unwrap_or(Seq(u64::MAX)), self.limit as usize);
        let (rows, mut items) = (latest(&read.within(&history), room, before, limit + 1)?, Vec::new());
        for &(_, thread) in rows.iter().take(limit) {
            let row = read.require(at::Thread { room, seq: thread })?;
            items.push(render(&read.within(&history), room, &self.room, thread, row, who)?);
        }
        let next = (rows.len() > limit).then(|| rows[limit - 1].0);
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

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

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
        let history = History::of(read, who, &found)?;
        let content = read.within(&history);
        let summary = render(&content, room, &self.room, thread, row, who)?;
        if summary.replies == 0 {
            let room = self.room.clone();
            return Err(Refusal::NoThread { room, seq: thread }.into());
        }
        let first = Seq(self.after.map_or(0, |seq| seq.0.saturating_add(1)));
        let (limit, mut rows) = (self.limit as usize, Vec::new());
        for part in history.seqs(first..Seq(u64::MAX)) {
            let [from, to] = [part.start, part.end].map(|seq| at::Answer { room, thread, seq });
            rows.extend(read.rows(from..to, false, limit + 1 - rows.len())?);
        }
        let answers = rows.iter().take(limit).map(|&(at::Answer { seq, .. }, _)| {
            Ok(content
                .require(at::Message { room, seq })?
                .entity(self.room.clone(), seq))
        });
        let items: Vec<Message> = answers.collect::<Result<_, Fatal>>()?;
        let next = items.last().filter(|_| rows.len() > limit).map(|last| last.seq);
        Ok(ThreadPage {
            thread: summary,
            answers: ListPage { items, next },
        })
    }
}

/// Returns the number of replies in the thread of a message on a page, and the seq of the last one. `None` if the
/// message has no thread.
pub fn on_page(page: &StoredPage<'_>, seq: Seq) -> Result<Option<(u64, Seq)>, Fatal> {
    let (content, room) = (page.content(), page.room);
    let Some(row) = content.read.row(at::Thread { room, seq })? else {
        return Ok(None);
    };
    Ok(Some(readable_replies(&content, (room, seq), &row)?).filter(|(count, _)| *count > 0))
}
