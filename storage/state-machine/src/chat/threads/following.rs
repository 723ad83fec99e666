//! Who follows a thread. Followers are notified of its replies, and have them in their `thread_unread`.
//!
//! A member follows by writing the root message, by replying, by being mentioned, or with [`FollowThread`]. Both
//! members of a direct room follow its threads. Most messages never get a reply, so those who follow because of the
//! root message get their rows only with the first reply ([`add_first_followers`]).

use std::collections::BTreeSet;

use super::mark_room;
use crate::access::bans;
use crate::accounts::blocks;
use crate::chat::mentions;
use crate::engine::prelude::*;
use crate::engine::version::FOLLOWED_THREADS;
use crate::entity::RoomKind;
use crate::limits::DIRECT_MEMBERS_MAX;
use crate::names;

/// A thread from before cluster version 5 gets its followers from this many of its newest replies. The search also
/// stops once it has found this many users.
const OLD_REPLIES_READ_MAX: usize = 100;

/// Records that a member follows a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FollowRow {
    /// The member is notified only of replies from this seq on.
    since: Seq,
}

/// An entry in the index of followers by thread. Without a [`FollowRow`], the user has left the room, or has declined
/// the thread before its first reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FollowerRow {}

/// Makes the caller follow a thread, or stop following it. The root message needs no reply yet.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct FollowThread {
    pub room: String,
    pub thread: Seq,
    pub following: bool,
}

impl FollowThread {
    pub fn new(room: String, thread: Seq, following: bool) -> Self {
        Self {
            room,
            thread,
            following,
        }
    }
}

impl Rules for FollowThread {
    const PROPERTIES: Properties = Properties::new(FOLLOWED_THREADS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, user, thread) = (context.read(), context.caller.id, self.thread);
        let found = read.require_room(&context.caller, &self.room)?;
        bans::check(&read, &context.caller, &self.room, &found)?;
        let room = found.room;
        let Some(member) = read.member(room, user, &context.caller.name)? else {
            return Err(Refusal::NotAMember { room: self.room }.into());
        };
        let row = read.row(at::Thread { room, seq: thread })?;
        if row.is_none() {
            let root = read.require_message(&context.caller, &found, &self.room, thread)?;
            if root.thread.0.is_some() {
                let (room, seq) = (self.room, thread);
                return Err(Refusal::NoThread { room, seq }.into());
            }
        }
        context.check_conditions(Some(member.rev))?;

        let (follow, follower) = (at::Follow { room, user, thread }, at::Follower { room, thread, user });
        let has_first_followers = row.is_some_and(|row| row.has_first_followers());
        // Until the thread has its first followers, a `Follower` row keeps the user from becoming one of them.
        let wanted = (self.following, self.following || !has_first_followers);
        if wanted == (read.row(follow)?.is_some(), read.row(follower)?.is_some()) {
            return Ok(Applied::new(Changed));
        }
        let mut tail = read.tail(room)?;
        let since = Seq(tail.last_seq.0 + 1);
        match wanted.0 {
            true => context.put(follow, &FollowRow { since }),
            false => context.delete(follow),
        }
        match wanted.1 {
            true => context.put(follower, &FollowerRow {}),
            false => context.delete(follower),
        }
        mark_room(context, &mut tail);
        context.put(at::RoomTail { room }, &tail);
        context.touch(Touched::Receipt { room, user });
        Ok(Applied::new(Changed))
    }
}

/// Makes those of the users who are members follow the thread, from the reply `since` on.
pub(super) fn add<V: View>(
    context: &mut Context<'_, V>,
    (room, thread): (RoomId, Seq),
    users: impl IntoIterator<Item = UserId>,
    since: Seq,
) -> Result<(), Fatal> {
    for user in users {
        let (read, follow) = (context.read(), at::Follow { room, user, thread });
        if read.row(follow)?.is_none()
            && let Some(account) = read.row(at::User { user })?
            && read.member(room, user, &account.name)?.is_some()
        {
            context.put(follow, &FollowRow { since });
            context.put(at::Follower { room, thread, user }, &FollowerRow {});
        }
    }
    Ok(())
}

/// Adds those who follow because of what was written before the reply `seq`. That reply is the thread's first one, or
/// its first one since cluster version 5.
pub(super) fn add_first_followers<V: View>(
    context: &mut Context<'_, V>,
    found: &RoomNameRow,
    thread: Seq,
    seq: Seq,
) -> Result<(), Fatal> {
    let (read, room) = (context.read(), found.room);
    let mut users = BTreeSet::new();
    if found.kind == RoomKind::Direct {
        for (_, value) in read.pairs(&KeyGroup::of::<at::Member>(room), DIRECT_MEMBERS_MAX)? {
            users.insert(MemberRow::from_bytes(&value)?.user);
        }
    }
    let range = KeyGroup::of::<at::Answer>((room, thread)).range(read.space);
    let mut messages = vec![thread];
    for (key, _) in read.view.scan(&range.start, &range.end, true, OLD_REPLIES_READ_MAX)? {
        messages.push(at::Answer::decode(&key)?.seq);
    }
    for seq in messages {
        if users.len() < OLD_REPLIES_READ_MAX
            && let Some(message) = read.unrestricted().row(at::Message { room, seq })?
        {
            users.insert(message.sender);
            for user in mentions::mentioned_users(&read, message.mentions.0.as_deref())? {
                users.extend((!blocks::is_blocked_secretly(&read, message.sender, user)?).then_some(user));
            }
        }
    }
    let mut undecided = Vec::new();
    for user in users {
        if read.row(at::Follower { room, thread, user })?.is_none() {
            undecided.push(user);
        }
    }
    add(context, (room, thread), undecided, seq)
}

/// Makes the users follow whom an edit of a reply or a root message newly mentions. `before` is the unedited message.
pub(crate) fn follow_on_edit<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    before: &MessageRow,
    mentioned: &[UserId],
) -> Result<(), Fatal> {
    let (read, thread) = (context.read(), before.thread.0.unwrap_or(seq));
    if context.version < FOLLOWED_THREADS || read.row(at::Thread { room, seq: thread })?.is_none() {
        return Ok(());
    }
    let earlier = mentions::mentioned_users(&read, before.mentions.0.as_deref())?;
    let mut tail = read.tail(room)?;
    let added = mentioned.iter().copied().filter(|user| !earlier.contains(user));
    add(context, (room, thread), added, Seq(tail.last_seq.0 + 1))?;
    mark_room(context, &mut tail);
    context.put(at::RoomTail { room }, &tail);
    Ok(())
}

/// Returns whether the user followed the thread when the reply `seq` was sent, and still does.
pub(crate) fn followed_at<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, thread): (RoomId, Seq),
    user: UserId,
    seq: Seq,
) -> Result<bool, Fatal> {
    let row = read.row(at::Follow { room, user, thread })?;
    Ok(row.is_some_and(|row| row.since <= seq))
}

/// Returns up to `limit` users, ordered by id, who may follow the thread. Only an [`at::Follow`] row proves it.
pub(crate) fn possible_followers<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, thread): (RoomId, Seq),
    limit: usize,
) -> Result<Vec<UserId>, Fatal> {
    let range = KeyGroup::of::<at::Follower>((room, thread)).range(read.space);
    let mut users = Vec::new();
    read.view.visit(&range.start, &range.end, false, limit, &mut |key, _| {
        users.push(at::Follower::decode(key)?.user);
        Ok(())
    })?;
    Ok(users)
}

/// Returns those of the users who follow the thread. The cost depends on the shorter of the two lists.
pub(crate) fn followers_among<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, thread): (RoomId, Seq),
    users: &BTreeSet<UserId>,
) -> Result<Vec<UserId>, Fatal> {
    if users.is_empty() {
        return Ok(Vec::new());
    }
    let mut possible = possible_followers(read, (room, thread), users.len())?;
    match possible.len() < users.len() {
        true => possible.retain(|user| users.contains(user)),
        false => possible = users.iter().copied().collect(),
    }
    let mut followers = Vec::new();
    for user in possible {
        followers.extend(read.row(at::Follow { room, user, thread })?.map(|_| user));
    }
    Ok(followers)
}
