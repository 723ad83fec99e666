//! Finds which users to notify of which messages, according to the current state. The sending node checks open feeds
//! and quiet hours itself.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use bincode::{Decode, Encode};

use super::{Mark, Notify, QuietHours, Target, check_node, devices, has_devices};
use crate::apply::Context;
use crate::entity::RoomKind;
use crate::ids::{Position, Revision, RoomId, Seq, UserId};
use crate::journal::{self, Touched};
use crate::keys::{Group, Place, at};
use crate::messages::KIND_UNCOUNTED;
use crate::query::{Ask, State};
use crate::read::Reader;
use crate::receipts::Reading;
use crate::rejection::{Fatal, Rejection, Stop};
use crate::rows::{MemberRow, MessageRow, RoomRow, RoomTailRow, Row};
use crate::view::View;
use crate::{blocks, mentions};

/// The maximum number of journal changes that one query reads.
const CHANGES_MAX: usize = 8192;
/// The limit on the messages and users that one query examines. The query finishes the message that reaches the limit,
/// and the next query continues after it.
const LOOKS_MAX: usize = 8192;
/// A batch that would cause more notifications than this notifies only of its mentions and its last message. Otherwise
/// it would delay all other notifications.
const OF_BATCH_MAX: u64 = 10_000;
/// Older messages are skipped, so that a node that has fallen behind catches up.
const AGE_MS_MAX: u64 = 60 * 60 * 1000;
/// The maximum length of a notification's text and title. Even with every character escaped, a notification fits the 4
/// KiB limit of web push.
const SHOWN_CHARS_MAX: usize = 200;

type Read<'a> = Reader<'a, dyn View + 'a>;

/// A notification that is due: one message for one user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Due {
    pub room: RoomId,
    pub mark: Mark,
}

/// Finds the notifications that are due after the last claim. Root only: the leader asks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindDue {
    /// The mark up to which the caller has already searched and found nothing. It may be ahead of the last claim.
    pub after: Mark,
    pub through: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stretch {
    /// Where the next claim must begin.
    pub claimed: Mark,
    /// The due notifications, ordered by mark.
    pub due: Vec<Due>,
    /// The end of the searched range. `due` is complete up to this mark.
    pub end: Mark,
}

impl Ask for FindDue {
    /// `None` if no user has a device.
    type Answer = Option<Stretch>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, system }: &State<'_>) -> Result<Self::Answer, Stop> {
        check_node(who)?;
        let (Some(row), Some(start)) = (read.row(at::Notifier {})?, journal::start(read.view, read.space)?) else {
            return Ok(None);
        };
        let after = self.after.max(row.claimed).max(Mark::after(start));
        // Start one revision earlier, because the mark may be in the middle of its revision.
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

        let (mut search, mut end) = (Search::default(), after.max(Mark::after(through)));
        for (batch, message) in messages {
            search.look_at(read, batch, message, after)?;
            if search.looks >= LOOKS_MAX {
                end = message;
                break;
            }
        }
        let (claimed, due) = (row.claimed, search.due);
        Ok(Some(Stretch { claimed, due, end }))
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
pub struct Notice {
    pub due: Due,
    pub user: String,
    pub room: String,
    pub title: Option<String>,
    pub thread: Option<Seq>,
    pub sender: String,
    /// The beginning of the message's text.
    pub text: String,
    pub reason: Reason,
    pub quiet_hours: Option<QuietHours>,
    /// The endpoints of the user's devices, without duplicates.
    pub targets: Vec<Target>,
}

/// Builds the notices for those of the given notifications that are still due. Root only: the sending node asks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetNotices<'a> {
    pub due: &'a [Due],
}

impl Ask for GetNotices<'_> {
    type Answer = Vec<Notice>;

    fn may_take_long(&self) -> bool {
        self.due.len() > 1
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, .. }: &State<'_>) -> Result<Vec<Notice>, Stop> {
        check_node(who)?;
        let mut notices = Vec::new();
        for due in self.due {
            if let Some(room) = Room::find(read, due.room)?
                && let Some(said) = Said::find(read, due.room, due.mark.seq)?
                && said.is_news(read, &room)?
            {
                notices.extend(notice(read, &room, &said, *due)?);
            }
        }
        Ok(notices)
    }
}

/// Marks an imported reply in a thread. Other imports are recognized because they do not count as unread, but no reply
/// in a thread counts as unread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ImportedAnswerRow {}

pub(crate) fn note_imported_answer<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    // Without devices no marker is needed, because a device is never notified of messages older than itself.
    if has_devices(&*context.state, context.space)? {
        context.put(at::ImportedAnswer { room, seq }, &ImportedAnswerRow {});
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

/// Returns the messages of a change, each as its batch and the mark after it. A change sends to at most one room, so
/// the marks increase.
fn messages_of(change: &journal::Change) -> impl Iterator<Item = (Batch, Mark)> {
    let rev = change.rev;
    let batches = change.touched.iter().filter_map(|touched| match *touched {
        Touched::Messages { room, first, last } => Some(Batch { room, first, last }),
        _ => None,
    });
    batches.flat_map(move |batch| {
        (batch.first.0..=batch.last.0).map(move |seq| (batch, Mark::after_message(rev, Seq(seq))))
    })
}

#[derive(Default)]
struct Search {
    /// The rooms seen so far, each with the members who are notified of all its messages.
    rooms: BTreeMap<RoomId, (Room, Vec<UserId>)>,
    due: Vec<Due>,
    looks: usize,
}

impl Search {
    fn look_at(&mut self, read: &Read<'_>, batch: Batch, message: Mark, after: Mark) -> Result<(), Fatal> {
        let Batch { room: id, first, last } = batch;
        self.looks += 1;
        let (room, listeners) = match self.rooms.entry(id) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => {
                let Some(room) = Room::find(read, id)? else {
                    return Ok(());
                };
                let listeners = room.listeners(read, &mut self.looks)?;
                place.insert((room, listeners))
            }
        };
        let Some(said) = Said::find(read, id, message.seq)? else {
            return Ok(());
        };
        let is_flood = message.seq < last && (last.0 - first.0 + 1) * listeners.len() as u64 > OF_BATCH_MAX;
        let listeners = if is_flood { &[] } else { listeners.as_slice() };
        if (listeners.is_empty() && said.called.is_empty()) || !said.is_news(read, room)? {
            return Ok(());
        }
        let mut users = match said.calls_all() {
            true => room.members(read)?,
            false => [listeners, said.called.as_slice()].concat(),
        };
        users.sort_unstable();
        users.dedup();
        self.looks += users.len();
        for user in users {
            let mark = Mark { user, ..message };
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
        let range = Group::of::<at::Member>(self.id).range(read.space);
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
    fn listeners(&self, read: &Read<'_>, looks: &mut usize) -> Result<Vec<UserId>, Fatal> {
        if self.row.kind == RoomKind::Direct {
            return self.members(read);
        }
        let members = usize::try_from(self.tail.members).unwrap_or(usize::MAX);
        let range = Group::all::<at::Eager>().range(read.space);
        let eager = read.view.scan(&range.start, &range.end, false, members)?;
        *looks += eager.len();
        let mut listeners = Vec::new();
        if eager.len() < members {
            for (key, _) in eager {
                let at::Eager { user } = Place::decode(&key)?;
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
struct Said {
    seq: Seq,
    row: MessageRow,
    called: Vec<UserId>,
}

impl Said {
    fn find(read: &Read<'_>, room: RoomId, seq: Seq) -> Result<Option<Self>, Fatal> {
        let row = read.row(at::Message { room, seq })?;
        let Some(row) = row.filter(|row| row.redacted_at_ms.is_none()) else {
            return Ok(None);
        };
        let called = mentions::called(read, row.mentions.0.as_deref())?;
        Ok(Some(Self { seq, row, called }))
    }

    fn calls_all(&self) -> bool {
        self.called == [UserId::ROOT]
    }

    /// Returns whether the message is neither an import nor a system message.
    fn is_news(&self, read: &Read<'_>, Room { id, tail, .. }: &Room) -> Result<bool, Fatal> {
        let (room, seq) = (*id, self.seq);
        if self.row.thread.0.is_some() {
            return Ok(self.row.kind != KIND_UNCOUNTED && read.row(at::ImportedAnswer { room, seq })?.is_none());
        }
        let seq = Seq(seq.0 - 1);
        let before = read.row(at::Message { room, seq })?;
        Ok(self.row.count.0 > before.map_or(tail.gone.0, |before| before.count.0))
    }
}

/// Builds the notice for one user and one message. `None` if the user should not be notified.
fn notice(read: &Read<'_>, room: &Room, said: &Said, due: Due) -> Result<Option<Notice>, Fatal> {
    let Mark { rev, user, .. } = due.mark;
    let mut targets: Vec<Target> = Vec::new();
    for device in devices::of_user(read, user)? {
        if device.created_rev < rev && !targets.contains(&device.target) {
            targets.push(device.target);
        }
    }
    if targets.is_empty() || user == said.row.sender {
        return Ok(None);
    }
    let reason = match room.row.kind {
        RoomKind::Direct => Reason::Direct,
        _ if said.calls_all() || said.called.contains(&user) => Reason::Mention,
        _ => Reason::Message,
    };
    let settings = read.row(at::Wishes { user })?.unwrap_or_default();
    let is_wanted = match settings.wishes.level {
        Notify::All => true,
        Notify::Mentions => reason != Reason::Message,
        Notify::Nothing => false,
    };
    // Skip messages older than the settings, so that new settings do not release notifications that the old ones
    // suppressed.
    if !is_wanted || settings.rev > rev || blocks::is_blocked(read, said.row.sender, user)? {
        return Ok(None);
    }
    let name = read.user(user)?.name;
    match read.member(room.id, user, &name)? {
        Some(member) if !member.muted.0 && is_unread(read, room, said, &member)? => Ok(Some(Notice {
            due,
            user: name,
            room: room.row.name.clone(),
            title: room.row.title.as_deref().map(cut),
            thread: said.row.thread.0,
            sender: said.row.sender_name.clone(),
            text: cut(said.row.text.as_deref().unwrap_or_default()),
            reason,
            quiet_hours: settings.wishes.quiet_hours,
            targets,
        })),
        _ => Ok(None),
    }
}

fn is_unread(read: &Read<'_>, room: &Room, said: &Said, member: &MemberRow) -> Result<bool, Fatal> {
    let mut through = Reading::of(&room.tail, member).read.max(member.joined_seq);
    let (room, user) = (room.id, member.user);
    if let Some(thread) = said.row.thread.0
        && let Some(row) = read.row(at::ThreadRead { room, user, thread })?
    {
        through = through.max(row.seq);
    }
    Ok(through < said.seq)
}

fn cut(text: &str) -> String {
    match text.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
