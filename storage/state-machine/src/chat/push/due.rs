//! Searches the journal for the notifications that are due, according to the current state. It finds the users whom a
//! change may concern, and asks the [rule](super::rule) about each. The sending node checks open feeds and quiet hours.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::alerts::{self, Cause, NO_MESSAGE};
use super::calls::LatestCalls;
use super::keywords::Keywords;
use super::live::{LiveMessage, Room};
use super::notices::{push_of_alert, push_of_message};
use super::rule::Read;
use super::{NotifyAllRow, PushCursor, check_root, has_devices, levels, preferences};
use crate::chat::threads;
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX_ROOMS;
use crate::ids::Position;

/// The maximum number of journal changes that one query reads.
const CHANGES_MAX: usize = 8192;
/// The limit on the messages and users that one query examines. The query finishes the message that reaches the limit,
/// and the next query continues after it.
const CHECKS_MAX: usize = 8192;
/// If a batch of messages would cause more notifications than this, only its mentions and its last message cause any.
/// Otherwise the batch would delay all other notifications.
const BATCH_NOTIFICATIONS_MAX: u64 = 10_000;
/// Messages older than this cause no notifications, so that a node that has fallen behind catches up.
pub(super) const AGE_MS_MAX: u64 = 60 * 60 * 1000;

/// A notification that is due: one message or alert for one user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Due {
    pub room: RoomId,
    pub mark: PushCursor,
}

/// Finds the notifications that are due and that no node has yet reserved with `ClaimDue`. Root only: the leader runs
/// this query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindDue {
    /// The cursor up to which the caller has already searched and found nothing. It may be ahead of the stored cursor.
    pub after: PushCursor,
    pub through: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueRange {
    /// The stored cursor, at which the next `ClaimDue` command must begin.
    pub claimed: PushCursor,
    /// The due notifications, in cursor order.
    pub due: Vec<Due>,
    /// The revisions in which a call began to ring or was missed. These notify even users who have a feed open. So do
    /// those in which somebody was added to a room, because a feed does not say who has added its user.
    pub calls: Vec<Revision>,
    /// The end of the searched range. `due` is complete up to this cursor.
    pub end: PushCursor,
}

impl TypedQuery for FindDue {
    /// `None` if no user has a device.
    type Answer = Option<DueRange>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        self.find(context, false)
    }
}

impl FindDue {
    /// Searches from the cursor for calls, or else from the cursor for messages.
    pub(super) fn find(&self, context: &QueryContext<'_>, only_calls: bool) -> Result<Option<DueRange>, Stop> {
        let QueryContext { read, who, system } = context;
        check_root(who)?;
        let (Some(row), Some(start)) = (read.row(at::Notifier {})?, journal::start(read.view, read.space)?) else {
            return Ok(None);
        };
        let claimed = if only_calls { row.claimed_calls() } else { row.claimed };
        let after = self.after.max(claimed).max(PushCursor::after(start));
        // Start one revision earlier, because the cursor `after` may be in the middle of its revision.
        let from = Revision(after.rev.0.saturating_sub(1)).max(start);
        let from = Position::after(system.epoch, read.space, from);
        let changes = journal::after(read.view, read.space, from, CHANGES_MAX)?.unwrap_or_default();
        let through = match changes.last() {
            Some(last) if changes.len() >= CHANGES_MAX => self.through.min(last.rev),
            _ => self.through.min(system.revision),
        };
        let fresh = changes
            .iter()
            .filter(|change| change.rev <= through && system.elapsed_ms.saturating_sub(change.at_ms) <= AGE_MS_MAX);

        let (mut search, mut end) = (Search::default(), after.max(PushCursor::after(through)));
        let mut latest_calls = LatestCalls::default();
        for (step, cursor) in fresh.flat_map(steps_of).filter(|(_, end)| *end > after) {
            match step {
                Step::Alerts(_) if only_calls => {}
                Step::Alerts(users) => search.check_alerts(read, &users, cursor, after)?,
                Step::Message(batch) => {
                    let is_split = only_calls || row.calls.0.is_some();
                    if !is_split || latest_calls.has(read, batch.room, cursor.seq)? == only_calls {
                        search.check_message(read, batch, cursor, after)?;
                    }
                }
            }
            if search.checks >= CHECKS_MAX {
                end = cursor;
                break;
            }
        }
        let (due, calls) = (search.due, search.calls);
        Ok(Some(DueRange {
            claimed,
            due,
            calls,
            end,
        }))
    }
}

/// Marks an imported reply in a thread, so that it triggers no notification. Other imported messages need no marker,
/// because they are recognized by not counting as unread. That does not work for replies, which never count as unread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ImportedReplyRow {}

pub(crate) fn mark_imported_reply<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    // If no user has a push device, the reply needs no marker, because a device is never notified of messages older
    // than itself. The same holds for Matrix pushers, and for digests and the SMTP server.
    if has_devices(&*context.state, context.space)?
        || context.read().row(at::MailServer {})?.is_some()
        || (context.version >= MATRIX_ROOMS && context.read().first(&KeyGroup::all::<at::Pushers>())?.is_some())
    {
        context.put(at::ImportedAnswer { room, seq }, &ImportedReplyRow {});
    }
    Ok(())
}

// ---- Helpers ----

/// Messages that were sent together.
#[derive(Clone, Copy)]
struct Batch {
    room: RoomId,
    first: Seq,
    last: Seq,
}

enum Step {
    /// The users who may have got an alert, in the order of their ids.
    Alerts(Vec<UserId>),
    /// One message of this batch.
    Message(Batch),
}

/// Returns the steps of a change, each with the cursor after it. A change sends to or edits in at most one room, so the
/// cursors increase.
fn steps_of(change: &journal::Change) -> impl Iterator<Item = (Step, PushCursor)> {
    let (rev, mut users) = (change.rev, Vec::new());
    for touched in &change.touched {
        if let Touched::Invitation { user } | Touched::Data { user } | Touched::Joined { user, .. } = *touched {
            users.push(user);
        }
    }
    users.sort_unstable();
    users.dedup();
    let alerts = (!users.is_empty()).then(|| (Step::Alerts(users), PushCursor::after_message(rev, NO_MESSAGE)));
    let batches = change.touched.iter().filter_map(|touched| match *touched {
        Touched::Messages { room, first, last } => Some(Batch { room, first, last }),
        // An edit may add a mention, or end a streaming message or a call.
        Touched::Edited { room, seq } => Some(Batch {
            room,
            first: seq,
            last: seq,
        }),
        _ => None,
    });
    let messages = batches.flat_map(move |batch| {
        (batch.first.0..=batch.last.0).map(move |seq| (Step::Message(batch), PushCursor::after_message(rev, Seq(seq))))
    });
    alerts.into_iter().chain(messages)
}

#[derive(Default)]
struct Search {
    rooms: BTreeMap<RoomId, Audience>,
    due: Vec<Due>,
    calls: Vec<Revision>,
    checks: usize,
}

impl Search {
    fn check_alerts(
        &mut self,
        read: &Read<'_>,
        users: &[UserId],
        end: PushCursor,
        after: PushCursor,
    ) -> Result<(), Fatal> {
        self.checks += users.len();
        for &user in users {
            let mark = PushCursor { user, ..end };
            if mark > after
                && let Some(alert) = alerts::at_revision(read, user, mark.rev)?
                && push_of_alert(read, &alert, user)?.is_some()
            {
                self.due.push(Due { room: alert.room, mark });
                let is_added = matches!(alert.cause, Cause::Added { .. });
                self.calls.extend(is_added.then_some(mark.rev));
            }
        }
        Ok(())
    }

    fn check_message(
        &mut self,
        read: &Read<'_>,
        batch: Batch,
        message: PushCursor,
        after: PushCursor,
    ) -> Result<(), Fatal> {
        let Batch { room: id, first, last } = batch;
        self.checks += 1;
        let Audience {
            room,
            listeners,
            with_keywords,
        } = match self.rooms.entry(id) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(entry) => match Room::find(read, id)? {
                Some(room) => entry.insert(Audience::of(read, room, &mut self.checks)?),
                None => return Ok(()),
            },
        };
        let is_due = |said: &LiveMessage| said.completed_rev() == Some(message.rev) || said.edits.has_edit(message.rev);
        let Some(said) = LiveMessage::find(read, room, message.seq)?.filter(is_due) else {
            return Ok(());
        };
        let mut users = listeners.clone();
        if said.call.is_some() {
            users = members(read, id)?;
            self.calls.push(message.rev);
        }
        if let Some(thread) = said.row.thread.0.filter(|_| !room.is_direct) {
            users.extend(threads::possible_followers(read, (id, thread), usize::MAX)?);
            self.checks += users.len();
        }
        let is_flood =
            |users: usize| message.seq < last && (last.0 - first.0 + 1) * users as u64 > BATCH_NOTIFICATIONS_MAX;
        if is_flood(users.len()) {
            users.clear();
        }
        if !is_flood(with_keywords.len()) {
            for (user, keywords) in with_keywords.iter() {
                self.checks += keywords.cost(&said.row);
                users.extend(said.has_one_of(keywords).then_some(*user));
            }
        }
        if (users.is_empty() && said.mentioned.is_empty()) || !said.is_notifiable(read, room)? {
            return Ok(());
        }
        match said.mentions_room() {
            true => users = members(read, id)?,
            false => users.extend(&said.mentioned),
        }
        users.sort_unstable();
        users.dedup();
        self.checks += users.len();
        for user in users {
            let mark = PushCursor { user, ..message };
            if mark > after && push_of_message(read, room, &said, mark)?.is_some() {
                self.due.push(Due { room: id, mark });
            }
        }
        Ok(())
    }
}

/// The members whom a message may concern although it does not mention them. A search reads them once for each room.
struct Audience {
    room: Room,
    /// Those who may want all messages of the room.
    listeners: Vec<UserId>,
    with_keywords: Vec<(UserId, Keywords)>,
}

impl Audience {
    fn of(read: &Read<'_>, room: Room, checks: &mut usize) -> Result<Self, Fatal> {
        let (mut listeners, mut with_keywords) = (Vec::new(), Vec::new());
        if room.is_direct {
            listeners = members(read, room.id)?;
            listeners.extend(room.invitee);
        } else {
            let limit = usize::try_from(room.tail.members).unwrap_or(usize::MAX);
            let eager = read.map_group(&KeyGroup::all::<at::Eager>(), limit, |key, _: NotifyAllRow| {
                Ok(at::Eager::decode(key)?.user)
            })?;
            let having = preferences::users_with_keywords(read, limit)?;
            listeners.extend(levels::listeners(read, room.id)?);
            *checks += eager.len() + having.len() + listeners.len();
            let is_eager = |user| Ok(read.row(at::Eager { user })?.is_some());
            listeners.extend(members_among(read, &room, eager, is_eager)?);
            let has_keywords = |user| Ok(read.row(at::HasKeywords { user })?.is_some());
            for user in members_among(read, &room, having, has_keywords)? {
                with_keywords.push((user, Keywords::new(&preferences::of(read, user)?.keywords)));
            }
        }
        Ok(Self {
            room,
            listeners,
            with_keywords,
        })
    }
}

/// Returns the members who are in an index of users. `first` has as many of those as the room has members, or all of
/// them. So this iterates over the shorter of the two lists.
fn members_among(
    read: &Read<'_>,
    room: &Room,
    first: Vec<UserId>,
    is_listed: impl Fn(UserId) -> Result<bool, Fatal>,
) -> Result<Vec<UserId>, Fatal> {
    let mut found = Vec::new();
    if (first.len() as u64) < room.tail.members {
        for user in first {
            if let Some(name) = read.name_of(user)? {
                found.extend(read.member(room.id, user, &name)?.map(|_| user));
            }
        }
    } else {
        for user in members(read, room.id)? {
            found.extend(is_listed(user)?.then_some(user));
        }
    }
    Ok(found)
}

fn members(read: &Read<'_>, room: RoomId) -> Result<Vec<UserId>, Fatal> {
    let group = KeyGroup::of::<at::Member>(room);
    read.map_group(&group, usize::MAX, |_, member: MemberRow| Ok(member.user))
}
