//! Finds which users to notify of which messages, according to the current state. The sending node checks open feeds
//! and quiet hours itself.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::calls::LatestCalls;
use super::devices::Endpoints;
use super::{NotifyLevel, PushCursor, QuietHours, Target, check_root, has_devices, levels};
use crate::access::stays::History;
use crate::accounts::blocks;
use crate::accounts::devices::Channel;
use crate::chat::calls::{self, CallRow, KIND_CALL};
use crate::chat::mentions::edited::EverMentionedRow;
use crate::chat::messages::KIND_SYSTEM;
use crate::chat::messages::formatting::notified_text;
use crate::chat::receipts::{ReadState, is_counted};
use crate::chat::{files, mentions, threads};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::engine::version::MATRIX_ROOMS;
use crate::entity::RoomKind;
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
/// The maximum length of a notification's text and title. Even with every character escaped, a notification fits the 4
/// KiB limit of web push.
const PREVIEW_CHARS_MAX: usize = 200;

type Read<'a> = Reader<'a, dyn View + 'a>;

/// A notification that is due: one message for one user.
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
    /// The revisions in which a call began to ring or was missed. These notify even users who have a feed open.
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
        let messages = fresh.flat_map(messages_of).filter(|(_, end)| *end > after);

        let (mut search, mut end) = (Search::default(), after.max(PushCursor::after(through)));
        let mut latest_calls = LatestCalls::default();
        for (batch, message) in messages {
            if (only_calls || row.calls.0.is_some()) && latest_calls.has(read, batch.room, message.seq)? != only_calls {
                continue;
            }
            search.check_message(read, batch, message, after)?;
            if search.checks >= CHECKS_MAX {
                end = message;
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    Mention,
    Direct,
    Message,
}

/// The content and the targets of a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    pub due: Due,
    pub user: String,
    pub room: String,
    pub title: Option<String>,
    pub thread: Option<Seq>,
    pub sender: String,
    /// The beginning of the message's text.
    pub text: String,
    /// The name of the message's first file that is not deleted. It is empty if that file has no name.
    pub file: Option<String>,
    pub reason: Reason,
    /// Whether the message is a call that rings for the user.
    pub is_ringing: bool,
    /// Whether the message is a call that nobody has answered.
    #[doc(hidden)]
    pub is_missed: bool,
    /// The wall time of the message.
    #[doc(hidden)]
    pub sent_at_ms: u64,
    pub quiet_hours: Option<QuietHours>,
    /// The endpoints of the user's devices, without duplicates.
    pub targets: Vec<Target>,
    /// Those of `targets` that want the notification at least once, each with the name of its device.
    pub at_least_once: Vec<(String, Target)>,
    /// Those of `targets` whose channel is not plain. If a target is listed twice, the first entry counts.
    #[doc(hidden)]
    pub channels: Vec<(Target, Channel)>,
}

/// Builds the content and the targets of those given notifications that are still due. Root only: the sending node runs
/// this query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetNotices<'a> {
    pub due: &'a [Due],
}

impl TypedQuery for GetNotices<'_> {
    type Answer = Vec<Notification>;

    fn may_take_long(&self) -> bool {
        self.due.len() > 1
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Notification>, Stop> {
        check_root(who)?;
        let mut notices = Vec::new();
        for due in self.due {
            if let Some(room) = Room::find(read, due.room)?
                && let Some(said) = LiveMessage::find(read, due.room, due.mark.seq)?
                && said.is_notifiable(read, &room)?
            {
                notices.extend(notice(read, &room, &said, *due)?);
            }
        }
        Ok(notices)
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

/// Returns whether the message exists, and is neither redacted, an import nor a system message.
pub(crate) fn is_notifiable(read: &Read<'_>, room: RoomId, seq: Seq) -> Result<bool, Fatal> {
    match (Room::find(read, room)?, LiveMessage::find(read, room, seq)?) {
        (Some(room), Some(message)) => message.is_notifiable(read, &room),
        _ => Ok(false),
    }
}

// ---- Helpers ----

/// Messages that were sent together.
#[derive(Clone, Copy)]
struct Batch {
    room: RoomId,
    first: Seq,
    last: Seq,
}

/// Returns one item for each message of a change: the message's batch, and the cursor after the message. A change sends
/// to or edits in at most one room, so the cursors increase.
fn messages_of(change: &journal::Change) -> impl Iterator<Item = (Batch, PushCursor)> {
    let rev = change.rev;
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
    batches.flat_map(move |batch| {
        (batch.first.0..=batch.last.0).map(move |seq| (batch, PushCursor::after_message(rev, Seq(seq))))
    })
}

#[derive(Default)]
struct Search {
    /// The rooms seen so far, each with the members who are notified of all its messages.
    rooms: BTreeMap<RoomId, (Room, Vec<UserId>)>,
    due: Vec<Due>,
    calls: Vec<Revision>,
    checks: usize,
}

impl Search {
    fn check_message(
        &mut self,
        read: &Read<'_>,
        batch: Batch,
        message: PushCursor,
        after: PushCursor,
    ) -> Result<(), Fatal> {
        let Batch { room: id, first, last } = batch;
        self.checks += 1;
        let (room, listeners) = match self.rooms.entry(id) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(entry) => {
                let Some(room) = Room::find(read, id)? else {
                    return Ok(());
                };
                let listeners = room.subscribers(read, &mut self.checks)?;
                entry.insert((room, listeners))
            }
        };
        let said = LiveMessage::find(read, id, message.seq)?;
        let Some(said) =
            said.filter(|said| said.completed_rev() == Some(message.rev) || said.edits.has_edit(message.rev))
        else {
            return Ok(());
        };
        let mut listeners = listeners.clone();
        if said.call.is_some() {
            listeners = room.members(read)?;
            self.calls.push(message.rev);
        }
        if let Some(thread) = said.row.thread.0.filter(|_| room.row.kind != RoomKind::Direct) {
            listeners.extend(threads::possible_followers(read, (id, thread), usize::MAX)?);
            self.checks += listeners.len();
        }
        let is_flood = message.seq < last && (last.0 - first.0 + 1) * listeners.len() as u64 > BATCH_NOTIFICATIONS_MAX;
        let listeners = if is_flood { &[] } else { listeners.as_slice() };
        if (listeners.is_empty() && said.mentioned.is_empty()) || !said.is_notifiable(read, room)? {
            return Ok(());
        }
        let mut users = match said.mentions_room() {
            true => room.members(read)?,
            false => [listeners, said.mentioned.as_slice()].concat(),
        };
        users.sort_unstable();
        users.dedup();
        self.checks += users.len();
        for user in users {
            let mark = PushCursor { user, ..message };
            let due = Due { room: id, mark };
            if mark > after && notice(read, room, &said, due)?.is_some() {
                self.due.push(due);
            }
        }
        Ok(())
    }
}

struct Room {
    id: RoomId,
    row: RoomRow,
    tail: RoomTailRow,
}

impl Room {
    fn find(read: &Read<'_>, id: RoomId) -> Result<Option<Self>, Fatal> {
        let (row, tail) = (read.row(at::Room { room: id })?, read.row(at::RoomTail { room: id })?);
        Ok(row.zip(tail).map(|(row, tail)| Self { id, row, tail }))
    }

    fn members(&self, read: &Read<'_>) -> Result<Vec<UserId>, Fatal> {
        let range = KeyGroup::of::<at::Member>(self.id).range(read.space);
        let mut members = Vec::new();
        read.view
            .visit(&range.start, &range.end, false, usize::MAX, &mut |_, value| {
                members.push(MemberRow::from_bytes(value)?.user);
                Ok(())
            })?;
        Ok(members)
    }

    /// Returns the members who are notified even of messages that do not mention them. Iterates over the shorter of two
    /// lists: the room's members, or all users who want every message.
    fn subscribers(&self, read: &Read<'_>, looks: &mut usize) -> Result<Vec<UserId>, Fatal> {
        if self.row.kind == RoomKind::Direct {
            return self.members(read);
        }
        let members = usize::try_from(self.tail.members).unwrap_or(usize::MAX);
        let eager = read.pairs(&KeyGroup::all::<at::Eager>(), members)?;
        *looks += eager.len();
        let mut listeners = levels::listeners(read, self.id)?;
        *looks += listeners.len();
        if eager.len() < members {
            for (key, _) in eager {
                let at::Eager { user } = RowKey::decode(&key)?;
                listeners.extend(read.member(self.id, user, &read.user(user)?.name)?.map(|_| user));
            }
        } else {
            for user in self.members(read)? {
                listeners.extend(read.row(at::Eager { user })?.map(|_| user));
            }
        }
        Ok(listeners)
    }
}

/// A message that still exists and is not redacted.
struct LiveMessage {
    seq: Seq,
    row: MessageRow,
    mentioned: Vec<UserId>,
    edits: EverMentionedRow,
    /// The text of the notifications. It is made once for all users.
    text: OnceCell<String>,
    /// The call, if the message is the room's latest call, and that call rings or has rung.
    call: Option<CallRow>,
}

impl LiveMessage {
    fn find(read: &Read<'_>, room: RoomId, seq: Seq) -> Result<Option<Self>, Fatal> {
        // The message is read once for all users. `notice` applies each user's history.
        let row = read.unrestricted().row(at::Message { room, seq })?;
        let Some(row) = row.filter(|row| row.redacted_at_ms.is_none()) else {
            return Ok(None);
        };
        let called = mentions::mentioned_users(read, row.mentions.0.as_deref())?;
        let edits = match row.edited_at_ms {
            Some(_) => read.row(at::EverMentioned { room, seq })?.unwrap_or_default(),
            None => EverMentionedRow::default(),
        };
        let call = match row.kind == KIND_CALL {
            true => read
                .row(at::Call { room })?
                .filter(|call| call.seq == seq && call.rings()),
            false => None,
        };
        Ok(Some(Self {
            seq,
            row,
            call,
            mentioned: called,
            text: OnceCell::new(),
            edits,
        }))
    }

    /// Returns the revision in which the message became complete, which is when it notifies. A call notifies when it
    /// starts, and again if it is missed.
    fn completed_rev(&self) -> Option<Revision> {
        let missed_rev = self.call.as_ref().and_then(CallRow::missed_rev);
        match self.row.streaming.0 {
            Streaming::Never => missed_rev.or(Some(self.row.head.created_rev)),
            streaming => streaming.ended_rev(),
        }
    }

    fn mentions_room(&self) -> bool {
        self.mentioned == [UserId::ROOT]
    }

    /// Returns whether the message is neither an import nor a system message.
    fn is_notifiable(&self, read: &Read<'_>, Room { id, tail, .. }: &Room) -> Result<bool, Fatal> {
        let (room, seq) = (*id, self.seq);
        if self.row.thread.0.is_some() {
            return Ok(self.row.kind != KIND_SYSTEM && read.row(at::ImportedAnswer { room, seq })?.is_none());
        }
        is_counted(read, (room, tail), seq, self.row.count.0)
    }
}

/// Builds the notification for one user and one message. `None` if the user should not be notified.
fn notice(read: &Read<'_>, room: &Room, said: &LiveMessage, due: Due) -> Result<Option<Notification>, Fatal> {
    let PushCursor { rev, user, .. } = due.mark;
    let Endpoints {
        targets,
        at_least_once,
        channels,
    } = Endpoints::of(read, user, rev)?;
    if targets.is_empty() || user == said.row.sender {
        return Ok(None);
    }
    let call = said.call.as_ref();
    if call.is_some_and(|call| !call.is_unanswered_by(user)) {
        return Ok(None);
    }
    let is_ringing = call.is_some_and(|call| call.rings_for(user));
    if let Some(call) = call {
        let Some(who) = read.caller_by_id(user, read.system()?.elapsed_ms)? else {
            return Ok(None);
        };
        if !calls::may_join(read, &who, &room.row.name)? || (is_ringing && calls::is_abandoned(read, room.id, call)?) {
            return Ok(None);
        }
    }
    let is_mentioned = said.mentions_room() || said.mentioned.contains(&user);
    // An edit notifies only those whom it adds. The send no longer notifies them, or a quick edit would notify twice.
    let edit = said.edits.added_rev(user).filter(|_| is_mentioned);
    if edit != said.edits.has_edit(rev).then_some(rev) {
        return Ok(None);
    }
    let reason = match room.row.kind {
        RoomKind::Direct => Reason::Direct,
        _ if is_mentioned => Reason::Mention,
        _ => Reason::Message,
    };
    let follows = match said.row.thread.0 {
        Some(thread) => threads::followed_at(read, (room.id, thread), user, said.seq)?,
        None => false,
    };
    let settings = read.row(at::Wishes { user })?.unwrap_or_default();
    let account = read.user(user)?;
    let Some(member) = read.member(room.id, user, &account.name)? else {
        return Ok(None);
    };
    let is_wanted = match levels::effective(read, &member)? {
        NotifyLevel::All => true,
        NotifyLevel::Mentions => reason != Reason::Message || follows || call.is_some(),
        NotifyLevel::Nothing => false,
    };
    // Also skip a message that was sent before the user last changed the push settings. Otherwise new settings could
    // trigger notifications that the old ones suppressed.
    if !is_wanted || settings.rev.max(member.level_rev.0) > rev || blocks::is_blocked(read, said.row.sender, user)? {
        return Ok(None);
    }
    if !account.may_act() || !History::of_member(read, user, room.id)?.has_message(said.seq) {
        return Ok(None);
    }
    let (seq, id) = (said.seq, room.id);
    // In a large room, a mention of the whole room has no row for each member.
    let is_unseen_edit =
        edit.is_some() && (said.mentions_room() || read.row(at::EditMention { room: id, user, seq })?.is_some());
    let is_read_in_thread = follows || (edit.is_some() && said.row.thread.0.is_some());
    if call.is_none() && !is_unseen_edit && !is_unread(read, room, said, &member, is_read_in_thread)? {
        return Ok(None);
    }
    Ok(Some(Notification {
        due,
        user: account.name,
        room: room.row.name.clone(),
        title: room.row.title.as_deref().map(truncate),
        thread: said.row.thread.0,
        sender: said.row.sender_name.clone(),
        text: said.text.get_or_init(|| truncate(&notified_text(&said.row))).clone(),
        file: files::first_name(&said.row.files.0)?,
        reason,
        is_ringing,
        is_missed: call.is_some_and(|call| call.missed_rev().is_some()),
        sent_at_ms: said.row.sent_at_ms,
        quiet_hours: settings.settings.quiet_hours,
        targets,
        at_least_once,
        channels,
    }))
}

/// Returns whether the member has not read the message. A reply in a followed thread must be read in that thread.
fn is_unread(
    read: &Read<'_>,
    room: &Room,
    said: &LiveMessage,
    member: &MemberRow,
    follows: bool,
) -> Result<bool, Fatal> {
    let mut through = match follows {
        true => member.joined_seq,
        false => ReadState::of(&room.tail, member).read.max(member.joined_seq),
    };
    let (room, user) = (room.id, member.user);
    if let Some(thread) = said.row.thread.0
        && let Some(row) = read.row(at::ThreadRead { room, user, thread })?
    {
        through = through.max(row.seq);
    }
    Ok(through < said.seq)
}

fn truncate(text: &str) -> String {
    match text.char_indices().nth(PREVIEW_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
