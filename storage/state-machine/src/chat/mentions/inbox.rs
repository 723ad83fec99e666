//! Lists a user's mentions and threads of all rooms. A page merges the indexes of the rooms, so a send writes nothing
//! for it. It reads a bounded number of rows in each room, besides a binary search for its cursor.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{MENTIONS_COUNTED_MAX, edited};
use crate::access::stays::History;
use crate::chat::history::search;
use crate::chat::push::rule::{self, Happening};
use crate::chat::receipts::ReadState;
use crate::chat::threads::{self, Thread};
use crate::engine::prelude::*;
use crate::entity::Message;

/// A page sorts this many of the threads that a user follows in a room. If there are more, it also searches this many of
/// the room's threads.
const THREADS_SORTED_MAX: usize = 2000;

/// The revision and the seq of a message. They order the messages of all rooms, because a revision sends to one room.
pub type Cursor = (Revision, Seq);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Selection {
    pub only_unread: bool,
    pub before: Option<Cursor>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mention {
    pub message: Message,
    /// The send or the edit that first mentioned the user.
    pub rev: Revision,
    pub is_unread: bool,
}

/// Lists the messages that mention the caller, newest first. A page may be short although more follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListMentions(pub Selection);

impl TypedQuery for ListMentions {
    type Answer = ListPage<Mention, Cursor>;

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
        check_limit(self.0.limit)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (read, user, selection) = (&state.read, state.who.id, self.0);
        let find = |joined: &JoinedRoom, end: Seq| -> Result<BTreeMap<Seq, bool>, Fatal> {
            let (room, limit, mut seqs) = (joined.id, selection.limit as usize + 1, Vec::new());
            if !selection.only_unread {
                for part in joined.history.seqs(joined.tail.first_seq..end) {
                    seqs.extend(newest(read, room, &joined.member, part.clone(), limit)?);
                    let [from, to] = [part.start, part.end].map(|seq| at::ReadMention { room, user, seq });
                    seqs.extend(read.rows(from..to, true, limit)?.into_iter().map(|(key, _)| key.seq));
                }
            }
            let unread = unread_before(read, room, (&joined.tail, &joined.member), end, (limit, usize::MAX))?;
            seqs.extend(unread.iter().copied());
            Ok(seqs.into_iter().map(|seq| (seq, unread.contains(&seq))).collect())
        };
        let page = merge(state, selection, find, |joined, seq, is_unread| {
            let room = joined.id;
            let row = read.within(&joined.history).require(at::Message { room, seq })?;
            if rule::concern(read, user, Happening::Mention(&row))?.is_none() {
                return Ok(None);
            }
            let rev = edited::added_rev(read, room, seq, user)?.unwrap_or(row.head.created_rev);
            let message = row.entity(read.room(room)?.name, seq);
            Ok(Some(Mention {
                message,
                rev,
                is_unread,
            }))
        });
        Ok(page?)
    }
}

/// Lists the threads that the caller follows, those with the newest replies first. A page may be short although more
/// follow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListFollowed(pub Selection);

impl TypedQuery for ListFollowed {
    type Answer = ListPage<Thread, Cursor>;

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
        check_limit(self.0.limit)
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (read, who, selection) = (&state.read, &state.who, self.0);
        let find = |joined: &JoinedRoom, end: Seq| -> Result<BTreeMap<Seq, Option<Seq>>, Fatal> {
            let (room, mut by_last_reply) = (joined.id, BTreeMap::new());
            let followed = threads::followed(read, room, who.id, THREADS_SORTED_MAX)?;
            let is_wanted = |thread: Seq| match selection.only_unread {
                true => threads::has_unread(read, (room, thread), &joined.member),
                false => Ok(true),
            };
            if followed.len() >= THREADS_SORTED_MAX {
                // The user may follow more, so search the room's next threads. The last of them take up places on the
                // page even if they are not followed. So the page ends before the threads that were not searched.
                let (user, searched) = (who.id, THREADS_SORTED_MAX + selection.limit as usize + 1);
                let next = threads::latest(&read.within(&joined.history), room, end, searched)?;
                for (index, (last, thread)) in next.into_iter().enumerate() {
                    let is_listed = read.row(at::Follow { room, user, thread })?.is_some() && is_wanted(thread)?;
                    let listed = is_listed.then_some(thread);
                    if listed.is_some() || index >= THREADS_SORTED_MAX {
                        by_last_reply.insert(last, listed);
                    }
                }
            }
            for seq in followed {
                if let Some(row) = read.row(at::Thread { room, seq })?
                    && is_wanted(seq)?
                {
                    let (_, last) = threads::readable_replies(&read.within(&joined.history), (room, seq), &row)?;
                    by_last_reply.insert(last, Some(seq));
                }
            }
            Ok(by_last_reply)
        };
        let page = merge(state, selection, find, |joined, _, listed| {
            let Some(seq) = listed else {
                return Ok(None);
            };
            let room = joined.id;
            let (name, row) = (read.room(room)?.name, read.require(at::Thread { room, seq })?);
            threads::render(&read.within(&joined.history), room, &name, seq, row, who).map(Some)
        });
        Ok(page?)
    }
}

/// Returns the messages of a room with an unread mention of the member. The member may not be allowed to read all.
pub(crate) fn unread_seqs<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    member: &MemberRow,
) -> Result<BTreeSet<Seq>, Fatal> {
    let end = Seq(tail.last_seq.0 + 1);
    unread_before(
        read,
        room,
        (tail, member),
        end,
        (MENTIONS_COUNTED_MAX, MENTIONS_COUNTED_MAX),
    )
}

/// Like [`unread_seqs`], with the newest `page` mentions before `end`. The mentions in threads and by edits are not in
/// that order, so it reads up to `limit` of each. Their rows end when they are read.
fn unread_before<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    (tail, member): (&RoomTailRow, &MemberRow),
    end: Seq,
    (page, limit): (usize, usize),
) -> Result<BTreeSet<Seq>, Fatal> {
    let unread = Seq(ReadState::of(tail, member).read.0 + 1)..end;
    let mut seqs = BTreeSet::from_iter(newest(read, room, member, unread, page)?);
    seqs.extend(edited::unread(read, room, member, limit)?);
    if tail.has_threads.0 {
        let (user, seq) = (member.user, Seq(0));
        let [from, to] = [Seq(0), Seq(u64::MAX)].map(|thread| at::ThreadMention {
            room,
            user,
            thread,
            seq,
        });
        for (at::ThreadMention { thread, seq, .. }, _) in read.rows(from..to, true, limit)? {
            let receipt = read.row(at::ThreadRead { room, user, thread })?.unwrap_or_default();
            seqs.extend((seq > receipt.seq.max(member.joined_seq)).then_some(seq));
        }
    }
    Ok(seqs)
}

/// Returns the newest `limit` mentions of the member, and as many of the whole room since the member joined.
fn newest<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    member: &MemberRow,
    seqs: Range<Seq>,
    limit: usize,
) -> Result<Vec<Seq>, Fatal> {
    let mut found = Vec::new();
    for (user, first) in [(member.user, Seq(0)), (UserId::ROOT, Seq(member.joined_seq.0 + 1))] {
        let [from, to] = [seqs.start.max(first), seqs.end].map(|seq| at::Mention { room, user, seq });
        found.extend(read.rows(from..to, true, limit)?.into_iter().map(|(key, _)| key.seq));
    }
    Ok(found)
}

struct JoinedRoom {
    id: RoomId,
    tail: RoomTailRow,
    member: MemberRow,
    history: History,
}

/// Builds a page. `find` returns messages of one room, each with a value for `render`. They must include the newest
/// ones before the given seq.
fn merge<F, T>(
    QueryContext { read, who, .. }: &QueryContext<'_>,
    Selection { before, limit, .. }: Selection,
    find: impl Fn(&JoinedRoom, Seq) -> Result<BTreeMap<Seq, F>, Fatal>,
    render: impl Fn(&JoinedRoom, Seq, F) -> Result<Option<T>, Fatal>,
) -> Result<ListPage<T, Cursor>, Fatal> {
    let advance = |joined: &JoinedRoom, rest: &mut BTreeMap<Seq, F>| -> Result<Option<(Cursor, F)>, Fatal> {
        while let Some((seq, value)) = rest.pop_last() {
            if let Some(row) = read.within(&joined.history).row(at::Message { room: joined.id, seq })? {
                return Ok(Some(((row.head.created_rev, seq), value)));
            }
        }
        Ok(None)
    };
    // Each room has one entry, under its newest message that is not yet listed.
    let mut queue = BTreeMap::new();
    for id in read.listed_rooms(who.id)?.into_iter().filter(|id| who.reaches(*id)) {
        let (Some(tail), Some(member)) = (
            read.row(at::RoomTail { room: id })?,
            read.member(id, who.id, &who.name)?,
        ) else {
            continue;
        };
        let end = match before {
            None => Seq(tail.last_seq.0 + 1),
            Some((rev, seq)) => match read.unrestricted().row(at::Message { room: id, seq })? {
                Some(row) if row.head.created_rev == rev => seq,
                _ => search(read, id, &tail, |head| head.created_rev >= rev)?,
            },
        };
        let history = History::of_caller(read, who, id)?;
        let joined = JoinedRoom {
            id,
            tail,
            member,
            history,
        };
        let mut rest = find(&joined, end)?;
        rest.retain(|seq, _| *seq < end);
        if let Some((cursor, value)) = advance(&joined, &mut rest)? {
            queue.insert(cursor, (value, joined, rest));
        }
    }
    let (mut items, mut last) = (Vec::new(), None);
    for _ in 0..limit {
        let Some((cursor, (value, joined, mut rest))) = queue.pop_last() else {
            break;
        };
        items.extend(render(&joined, cursor.1, value)?);
        last = Some(cursor);
        if let Some((cursor, value)) = advance(&joined, &mut rest)? {
            queue.insert(cursor, (value, joined, rest));
        }
    }
    let next = last.filter(|_| !queue.is_empty());
    Ok(ListPage { items, next })
}
