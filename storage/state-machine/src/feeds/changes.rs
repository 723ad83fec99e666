//! The change feed: all changes of the store in one order, for external services.
//!
//! The feed reads the journal, which holds references to what changed but no content. An [`Item`] is one such
//! reference, small enough for a consumer group to store. [`RenderChanges`] adds the current content.

mod follower;
pub(crate) mod index;
pub(crate) mod room_index;
mod views;

use std::collections::BTreeSet;

pub use self::follower::GetFollowerTopics;
pub(crate) use self::follower::{WAKE_INTERVAL_REVISIONS, topics};
use self::room_index::RoomIndex;
#[doc(hidden)]
pub use self::views::RenderForHook;
pub use self::views::{ChangeView, Content, RenderChanges};
use crate::bus::consumers::{DELIVERIES_MAX, QueueRefusal, bots, check_range};
use crate::chat::messages::buttons::BUTTONS;
use crate::chat::{previews, streaming};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::rows::SystemRow;
use crate::engine::version::BUS;
use crate::feeds::user_feed;
use crate::ids::Position;
use crate::lists::events::Topic;
use crate::names;

/// The maximum number of revisions that one query scans. At the limit, the response reports that there is more.
const SCAN_REVISIONS_MAX: usize = 4096;
/// The number of revisions read from the journal at a time.
const REVISIONS_PER_READ: usize = 64;
/// After a skip of at least this many revisions, a reader of one room reads only one log entry.
const SKIP_WORTHWHILE_REVISIONS: u64 = 8;

macro_rules! kinds {
    ($($(#[$attribute:meta])* $kind:ident = $name:literal,)*) => {
        /// The kind of a change. Tags are never reused, so add new kinds at the end.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
        pub enum ChangeKind {
            $($(#[$attribute])* $kind,)*
        }

        impl ChangeKind {
            pub const ALL: &[ChangeKind] = &[$(ChangeKind::$kind),*];

            /// Returns the event's name in the API.
            pub fn name(self) -> &'static str {
                match self {
                    $(ChangeKind::$kind => $name,)*
                }
            }
        }
    };
}

kinds! {
    Message = "message",
    Edit = "edit",
    Redact = "redact",
    Reaction = "reaction",
    Pin = "pin",
    Member = "member",
    Room = "room",
    RoomDeleted = "room_deleted",
    Receipt = "receipt",
    User = "user",
    Account = "account",
    Report = "report",
    Files = "files",
    Record = "record",
    Lock = "lock",
    Election = "election",
    Service = "service",
    #[doc(hidden)]
    Press = "press",
}

impl ChangeKind {
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }
}

/// One change without its content. A batch of messages yields one item per message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Item {
    /// The position from which to continue after this change. It is unique to the change.
    pub position: Position,
    pub kind: ChangeKind,
    touched: Touched,
}

impl Item {
    /// Returns the room in which the change happened, if any.
    pub fn room(&self) -> Option<RoomId> {
        room_of(self.touched)
    }
}

fn room_of(touched: Touched) -> Option<RoomId> {
    match touched {
        Touched::Messages { room, .. }
        | Touched::Edited { room, .. }
        | Touched::Redacted { room, .. }
        | Touched::InRoom { room }
        | Touched::Room { room }
        | Touched::RoomDeleted { room }
        | Touched::Press { room, .. }
        | Touched::Receipt { room, .. } => Some(room),
        _ => None,
    }
}

/// Which changes a reader wants.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct ChangeSelector {
    pub room: Option<String>,
    /// The wanted kinds. `None` means all kinds, including those of future releases.
    pub events: Option<BTreeSet<ChangeKind>>,
}

impl ChangeSelector {
    pub(crate) fn check(&self) -> Result<(), Rejection> {
        self.room.as_ref().map_or(Ok(()), |room| names::check("room", room))
    }

    /// Returns the cluster version that the wanted kinds need, if older builds do not know one of them.
    pub(crate) fn version(&self) -> Option<u32> {
        self.events.as_ref()?.contains(&ChangeKind::Press).then_some(BUTTONS)
    }

    /// Builds a filter by resolving the room name to an id. A later room with the same name will not match.
    pub(crate) fn filter<V: View + ?Sized>(self, read: &Reader<'_, V>) -> Result<Filter, Stop> {
        if let Some(needed) = self.version()
            && let version = read.version()?
            && version < needed
        {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        let find = |name: &String| -> Result<_, Stop> {
            Ok(read
                .room_named(name)?
                .ok_or_else(|| Refusal::NoRoom { room: name.clone() })?)
        };
        let room = self.room.as_ref().map(find).transpose()?;
        Ok(Filter {
            room: room.map(|found| found.room),
            wanted: self,
            bot: Since(None),
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Filter {
    pub(crate) room: Option<RoomId>,
    pub(crate) wanted: ChangeSelector,
    /// The bot whose group this is. It gets only the changes of its rooms.
    pub(crate) bot: Since<5, Option<UserId>>,
}

impl Filter {
    pub(crate) fn matches(&self, item: &Item) -> bool {
        self.matches_room(item.touched) && self.matches_kind(item.kind)
    }

    /// Returns the only rooms whose changes can be delivered, if they are known.
    fn rooms<V: View + ?Sized>(&self, read: &Reader<'_, V>) -> Result<Option<Vec<RoomId>>, Fatal> {
        match (self.room, self.bot.0) {
            (None, Some(bot)) => bots::rooms(read, bot),
            (room, _) => Ok(room.map(|room| vec![room])),
        }
    }

    /// Returns whether it is certain that none of the filter's rooms has changed after the revision.
    fn is_quiet<V: View + ?Sized>(&self, read: &Reader<'_, V>, after: Revision) -> Result<bool, Fatal> {
        let Some(rooms) = self.rooms(read)? else {
            return Ok(false);
        };
        for room in rooms {
            let tail = read.row(at::RoomTail { room })?;
            if tail.is_none_or(|tail| tail.rev.max(tail.feed_rev.0) > after) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn matches_room(&self, touched: Touched) -> bool {
        self.room.is_none() || self.room == room_of(touched)
    }

    fn matches_kind(&self, kind: ChangeKind) -> bool {
        match &self.wanted.events {
            Some(events) => events.contains(&kind),
            None => self.bot.0.is_none() || bots::KINDS.contains(&kind),
        }
    }

    /// Returns whether the change is in a room that the group's bot may not read.
    fn is_hidden<V: View + ?Sized>(&self, read: &Reader<'_, V>, rev: Revision, change: Touched) -> Result<bool, Fatal> {
        match (self.bot.0, room_of(change)) {
            (Some(bot), Some(room)) => Ok(!bots::is_member(read, bot, room, rev)?),
            _ => Ok(false),
        }
    }

    /// Returns whether a change that matches is still left out, because of what the state says about it.
    fn leaves_out<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        rev: Revision,
        change: Touched,
    ) -> Result<bool, Fatal> {
        if let Some(bot) = self.bot.0
            && bots::is_own(read, bot, change)?
        {
            return Ok(true);
        }
        match change {
            // A bot that answers edits would answer a message with a link twice.
            Touched::Edited { room, seq }
                if self.bot.0.is_some() && previews::revision_before(read, (room, seq), rev)?.is_some() =>
            {
                Ok(true)
            }
            Touched::Press { author, .. } => Ok(self.bot.0.is_some_and(|bot| bot != author)),
            Touched::Edited { room, seq } => streaming::is_superseded(read, room, seq, rev),
            _ => Ok(false),
        }
    }
}

/// Where a reader begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Start {
    Now,
    /// At the oldest retained change.
    Oldest,
    After(Position),
}

impl Start {
    /// Resolves the start to a position. Refuses a position that is older than the journal, but accepts one that is
    /// ahead of this state.
    pub(crate) fn position<V: View + ?Sized>(self, read: &Reader<'_, V>, system: &SystemRow) -> Result<Position, Stop> {
        let (needed, version) = (BUS, read.version()?);
        let oldest = journal::start(read.view, read.space)?.ok_or(Refusal::VersionTooLow { needed, version })?;
        let position = match self {
            Start::Now => return Ok(Position::after(system.epoch, read.space, system.revision)),
            Start::Oldest => return Ok(Position::after(system.epoch, read.space, oldest)),
            Start::After(position) => position,
        };
        if (position.epoch, position.space) != (system.epoch, read.space) {
            return Err(Refusal::OtherEpoch { position }.into());
        }
        if last_complete(position).revision < oldest {
            return Err(QueueRefusal::ChangesGone { position }.into());
        }
        Ok(position)
    }
}

/// Returns the end of the last revision that a reader at `position` has seen completely.
fn last_complete(position: Position) -> Position {
    let back = u64::from(position.index != Position::WHOLE);
    let revision = Revision(position.revision.0.saturating_sub(back));
    Position::after(position.epoch, position.space, revision)
}

/// The progress of a journal scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ScanProgress {
    /// The position to continue from. It never passes the journal's end. During apply, the journal does not yet include
    /// the current entry.
    pub(crate) next: Position,
    /// Whether the scan stopped before the journal's end.
    pub(crate) more: bool,
    /// The time of the first revision after the scan's start, on the replicated clock.
    pub(crate) first_at_ms: Option<u64>,
}

/// Calls `visit` for each wanted change after a position, until it returns false or `looked_max` revisions have been
/// scanned. Revisions skipped by means of an index do not count. Returns `None` if the journal does not reach back
/// to the position. Changes that are hidden from `viewer` are left out.
pub(crate) fn scan<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (after, filter): (Position, &Filter),
    viewer: Option<UserId>,
    looked_max: usize,
    mut visit: impl FnMut(Item) -> bool,
) -> Result<Option<ScanProgress>, Fatal> {
    let mut walked = ScanProgress {
        next: after,
        more: true,
        first_at_ms: None,
    };
    if filter.is_quiet(read, last_complete(after).revision)? {
        return skip_to_end(read, after);
    }
    let room_index = RoomIndex::of(read, filter.room)?;
    let mut limit = if room_index.is_some() { 1 } else { REVISIONS_PER_READ };
    let (mut looked, mut kinds_checked_at) = (0, 0);
    while looked < looked_max {
        let Some(changes) = journal::after(read.view, read.space, last_complete(walked.next), limit)? else {
            return Ok(None);
        };
        let is_last = changes.len() < limit;
        looked += changes.len();
        for change in changes {
            walked.first_at_ms.get_or_insert(change.at_ms);
            let whole = Position::after(after.epoch, after.space, change.rev);
            let seen = if change.rev == after.revision { after.index } else { 0 };
            if let Some(next) = scan_revision(read, (whole, seen), &change.touched, (filter, viewer), &mut visit)? {
                return Ok(Some(ScanProgress { next, ..walked }));
            }
            walked.next = whole;
        }
        if is_last {
            walked.more = false;
            break;
        }
        if looked - kinds_checked_at >= REVISIONS_PER_READ {
            kinds_checked_at = looked;
            let seen = walked.next.revision;
            let Some(skipped) = index::skip(read, filter, seen)? else {
                walked.next.revision = journal::last(read.view, read.space)?.unwrap_or(seen);
                walked.more = false;
                break;
            };
            walked.next.revision = skipped;
        }
        if let Some(room_index) = &room_index {
            let seen = walked.next.revision;
            walked.next.revision = room_index.skip(read, seen)?;
            // Where the room's changes lie close together, reading on is cheaper than asking the index for each.
            limit = match walked.next.revision.0 - seen.0 >= SKIP_WORTHWHILE_REVISIONS {
                true => 1,
                false => REVISIONS_PER_READ.min(limit * 2),
            };
        }
    }
    Ok(Some(walked))
}

/// Skips to the end of the journal of changes without reading the rows in between. So a hook for a room without changes
/// stays cheap while other rooms are busy.
fn skip_to_end<V: View + ?Sized>(read: &Reader<'_, V>, after: Position) -> Result<Option<ScanProgress>, Fatal> {
    let Some(first) = journal::after(read.view, read.space, last_complete(after), 1)? else {
        return Ok(None);
    };
    let last = journal::last(read.view, read.space)?.filter(|last| *last >= after.revision);
    Ok(Some(ScanProgress {
        next: last.map_or(after, |last| Position::after(after.epoch, after.space, last)),
        more: false,
        first_at_ms: first.first().map(|change| change.at_ms),
    }))
}

/// Visits the wanted changes of one revision. Returns the position at which `visit` stopped, if it did. Positions
/// inside the revision are numbered in the same way as in a user's feed.
fn scan_revision<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (whole, seen): (Position, u32),
    parts: &[Touched],
    (filter, viewer): (&Filter, Option<UserId>),
    visit: &mut impl FnMut(Item) -> bool,
) -> Result<Option<Position>, Fatal> {
    let all: u32 = parts.iter().map(user_feed::index_count).sum();
    let mut end = 0;
    for &part in parts {
        let begin = end;
        end += user_feed::index_count(&part);
        if end <= seen || !filter.matches_room(part) || filter.is_hidden(read, whole.revision, part)? {
            continue;
        }
        let Some(kind) = kind_of(read, whole.revision, part)?.filter(|kind| filter.matches_kind(*kind)) else {
            continue;
        };
        if let Some(user) = viewer
            && !views::is_readable(read, user, whole.revision, part)?
        {
            continue;
        }
        let first_index = match part {
            Touched::Messages { .. } => begin.max(seen) + 1,
            _ => end,
        };
        for index in first_index..=end {
            let touched = match part {
                Touched::Messages { room, first, .. } => {
                    let seq = Seq(first.0 + u64::from(index - begin - 1));
                    let (first, last) = (seq, seq);
                    Touched::Messages { room, first, last }
                }
                other => other,
            };
            if filter.leaves_out(read, whole.revision, touched)? {
                continue;
            }
            let position = if index == all {
                whole
            } else {
                Position { index, ..whole }
            };
            if !visit(Item {
                position,
                kind,
                touched,
            }) {
                return Ok(Some(position));
            }
        }
    }
    Ok(None)
}

/// Returns the kind of one part of a change. Returns `None` if the feed omits the part, or if another part of the same
/// change covers it.
fn kind_of<V: View + ?Sized>(read: &Reader<'_, V>, rev: Revision, part: Touched) -> Result<Option<ChangeKind>, Fatal> {
    Ok(match part {
        // The row is missing if the room was deleted, or if the change only started a bulk redaction. The messages of a
        // bulk redaction are reported one by one.
        Touched::InRoom { room } => read
            .unrestricted()
            .row(at::Feed { room, rev, index: 0 })?
            .map(|row| kind_in_room(&row.body)),
        Touched::Named { index } => read.require(at::Named { rev, index })?.named.kind(),
        other => kind_from_journal(other),
    })
}

/// Returns the kind of an event that the journal records as [`Touched::InRoom`].
fn kind_in_room(body: &EventBody) -> ChangeKind {
    match body {
        EventBody::Reaction { .. } => ChangeKind::Reaction,
        EventBody::Pin { .. } => ChangeKind::Pin,
        _ => ChangeKind::Member,
    }
}

/// Returns the kind of a change if the journal alone determines it.
fn kind_from_journal(part: Touched) -> Option<ChangeKind> {
    Some(match part {
        Touched::Messages { .. } => ChangeKind::Message,
        Touched::Edited { .. } => ChangeKind::Edit,
        Touched::Redacted { .. } => ChangeKind::Redact,
        Touched::Room { .. } => ChangeKind::Room,
        Touched::RoomDeleted { .. } => ChangeKind::RoomDeleted,
        Touched::Receipt { .. } => ChangeKind::Receipt,
        Touched::User { .. } => ChangeKind::User,
        Touched::Session { .. } | Touched::Data { .. } | Touched::Invitation { .. } => ChangeKind::Account,
        Touched::Report { .. } => ChangeKind::Report,
        Touched::Files => ChangeKind::Files,
        Touched::Press { .. } => ChangeKind::Press,
        Touched::Lock { .. } => ChangeKind::Lock,
        Touched::InRoom { .. }
        | Touched::Named { .. }
        | Touched::Joined { .. }
        | Touched::Left { .. }
        | Touched::Unread { .. }
        | Touched::Thread { .. }
        | Touched::Audit
        | Touched::Retained { .. }
        | Touched::DiskErasure
        | Touched::Timeline { .. }
        | Touched::MatrixMember { .. }
        | Touched::AccountData { .. }
        | Touched::Queues
        | Touched::Policy => return None,
    })
}

/// Reads a page of the change feed. For admins and services.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListChanges {
    pub from: Start,
    pub wanted: ChangeSelector,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangesPage {
    pub changes: Vec<ChangeView>,
    pub next: Position,
    /// Whether the reader should ask again at once. This can be true for an empty page, if the filter matched none of
    /// the scanned changes.
    pub more: bool,
}

impl TypedQuery for ListChanges {
    type Answer = ChangesPage;

    fn may_take_long(&self) -> bool {
        self.from != Start::Now
    }

    fn check(&self) -> Result<(), Rejection> {
        self.wanted.check()?;
        check_range("limit", self.limit, 1..=DELIVERIES_MAX)
    }

    /// For a position that is ahead of this state, returns an empty page with the same position.
    fn answer(&mut self, QueryContext { read, system, who }: &QueryContext<'_>) -> Result<ChangesPage, Stop> {
        who.check_bus()?;
        let filter = self.wanted.clone().filter(read)?;
        let after = self.from.position(read, system)?;
        let mut items = Vec::new();
        let walked = scan(read, (after, &filter), None, SCAN_REVISIONS_MAX, |item| {
            items.push(item);
            items.len() < self.limit as usize
        })?;
        let (next, more) = walked.map_or((after, false), |walked| (walked.next, walked.more));
        let changes = views::render_up_to_limit(read, system.elapsed_ms, &items)?;
        let next = match changes.last() {
            Some(last) if changes.len() < items.len() => last.item.position,
            _ => next,
        };
        let is_at_end = next == Position::after(system.epoch, read.space, system.revision);
        let more = (more || changes.len() < items.len()) && !is_at_end;
        Ok(ChangesPage { changes, next, more })
    }
}

/// A changed object that has a name but no numeric id for the journal. Tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) enum NamedObject {
    Record { collection: String, key: String },
    Service { service: String, instance: String },
    Election { election: String },
    DeletedRoom { room: String },
    Erased(Option<ChangeKind>),
}

impl NamedObject {
    pub(crate) fn kind(&self) -> Option<ChangeKind> {
        match self {
            NamedObject::Record { .. } => Some(ChangeKind::Record),
            NamedObject::Service { .. } => Some(ChangeKind::Service),
            NamedObject::Election { .. } => Some(ChangeKind::Election),
            NamedObject::DeletedRoom { .. } => None,
            NamedObject::Erased(kind) => *kind,
        }
    }
}

/// The name of a changed object. The row is kept as long as its revision is in the journal.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NamedRow {
    pub(crate) named: NamedObject,
}

/// Records in the journal that the current revision changes a named object.
pub(crate) fn record_name<V: View>(context: &mut Context<'_, V>, named: NamedObject) -> Result<(), Fatal> {
    let rev = context.rev;
    let range = KeyGroup::of::<at::Named>(rev).range(context.space);
    let index = match context.state.scan(&range.start, &range.end, true, 1)?.pop() {
        Some((key, _)) => at::Named::decode(&key)?.index + 1,
        None => 0,
    };
    if let Some(kind) = named.kind() {
        context.wake(Topic::Changes(None, kind));
    }
    context.put(at::Named { rev, index }, &NamedRow { named });
    context.touch(Touched::Named { index });
    Ok(())
}

/// Stores the name of the room that the current revision deletes.
pub(crate) fn record_deleted_room<V: View>(context: &mut Context<'_, V>, room: &str) {
    if context.version >= BUS {
        let (rev, named) = (context.rev, NamedObject::DeletedRoom { room: room.to_owned() });
        context.put(at::Named { rev, index: 0 }, &NamedRow { named });
    }
}

/// Deletes the names and index rows of revisions before `kept_from`, after the journal was trimmed.
pub(crate) fn trim<V: View>(context: &mut Context<'_, V>, kept_from: Revision) -> Result<(), Fatal> {
    let from = KeyGroup::all::<at::Named>().range(context.space).start;
    let to = KeyGroup::of::<at::Named>(kept_from).range(context.space).start;
    if !context.state.scan(&from, &to, false, 1)?.is_empty() {
        context.state.delete_range(from, to);
    }
    room_index::trim(context, kept_from)?;
    index::trim(context, kept_from)
}
