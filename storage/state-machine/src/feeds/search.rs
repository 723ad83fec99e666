//! The queries behind full-text search. The search index only suggests messages. These queries check that the caller
//! may read them, and match their current text. `users` and `rooms` do the same for searches of names.

mod name_changes;
#[doc(hidden)]
pub mod public;
mod rooms;
mod texts;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

pub use self::name_changes::{GetNameChanges, NameChanges, NameList, NameProgress, Names};
pub use self::rooms::{FilterRooms, GetSuggestedRooms};
pub use self::texts::{MessageId, RoomTextChanges, Text, TextChanges, first_kept, texts};
pub use self::users::{GetSuggestedUsers, NameMatch};
use crate::access::stays::History;
use crate::chat::files::{self, File};
use crate::chat::previews::links;
use crate::engine::prelude::*;
use crate::engine::version::JOURNAL;
use crate::entity::Message;
use crate::feeds::overview::ListMemberships;
use crate::lists::refusals::restrictions::Restriction;
use crate::{attributes, names};

/// A page of results ends after this many bytes of text have been read.
const READ_BYTES_MAX: usize = 1 << 20;

/// Refuses a caller who may not search the list, before a node reads its index of names. Returns the caller's id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckNameSearch(pub NameList);

impl TypedQuery for CheckNameSearch {
    type Answer = UserId;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { who, .. }: &QueryContext<'_>) -> Result<UserId, Stop> {
        Restriction::PublicRooms.unless(self.0 != NameList::OpenRooms || who.rights.public_rooms)?;
        Ok(who.id)
    }
}

/// Resolves the rooms and the sender to which a search is limited.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetScope {
    /// If `None`, the search covers the caller's rooms, or all rooms for root.
    pub room: Option<String>,
    pub sender: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scope {
    pub caller: UserId,
    /// `None` means all rooms.
    pub rooms: Option<BTreeSet<RoomId>>,
    pub sender: Option<UserId>,
}

impl TypedQuery for GetScope {
    type Answer = Scope;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.room.is_none()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.room.iter().try_for_each(|room| names::check("room", room))?;
        self.sender.iter().try_for_each(|user| names::check("sender", user))
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Scope, Stop> {
        let QueryContext { read, who, .. } = state;
        let (needed, version) = (JOURNAL, read.version()?);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        let sender = match self.sender.as_deref() {
            None => None,
            Some(names::ROOT) => Some(UserId::ROOT),
            // An assistant with chosen rooms must not learn who exists outside them. So an unknown name gets an id that
            // nobody has, and finds nothing.
            Some(name) if who.assistant.as_ref().is_some_and(|it| it.rooms.is_some()) => {
                Some(read.visible_user(who, name)?.map_or(UserId(u64::MAX), |user| user.id))
            }
            Some(name) => Some(read.require_user(who, name)?.id),
        };
        let rooms = match &self.room {
            Some(name) => {
                let found = read.accessible_room(who, name)?;
                Some(BTreeSet::from([found.room]))
            }
            None if who.is_root() => None,
            None => {
                let own = ListMemberships.answer(state)?.rooms.into_iter();
                Some(own.filter(|room| who.reaches(*room)).collect())
            }
        };
        Ok(Scope {
            caller: who.id,
            rooms,
            sender,
        })
    }
}

/// Returns the name of the caller's direct room with a user, if they have opened one.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FindDirectRoom(pub String);

impl TypedQuery for FindDirectRoom {
    type Answer = Option<String>;

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.0)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<String>, Stop> {
        let other = read.require_user(who, &self.0)?.id;
        let (one, two) = (who.id.min(other), who.id.max(other));
        // Somebody whom the caller ignores has a direct room without the caller.
        match read.row(at::Direct { one, two })?.map(|row| row.room) {
            Some(room) if who.reaches(room) && read.member(room, who.id, &who.name)?.is_some() => {
                Ok(read.row(at::Room { room })?.map(|row| row.name))
            }
            _ => Ok(None),
        }
    }
}

/// The number of retained rooms that the index leaves out. [`GetHits`] drops the messages of further ones.
const RETAINED_ROOMS_MAX: usize = 1000;

/// The first message that the caller may read, in those rooms of a [`Scope`] that hide earlier ones.
pub type FirstSeqs = BTreeMap<RoomId, Seq>;

/// Like [`GetScope`], and also returns the [`FirstSeqs`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct GetReadableScope(GetScope);

impl From<GetScope> for GetReadableScope {
    fn from(question: GetScope) -> Self {
        Self(question)
    }
}

impl TypedQuery for GetReadableScope {
    type Answer = (Scope, FirstSeqs);

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.0.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (scope, readable) = GetReadableSeqs(self.0.clone()).answer(state)?;
        let first = |parts: Vec<Range<Seq>>| parts.first().map_or(Seq(u64::MAX), |part| part.start);
        Ok((
            scope,
            readable.into_iter().map(|(room, parts)| (room, first(parts))).collect(),
        ))
    }
}

/// The messages that the caller may read, in those rooms of a [`Scope`] that hide some.
#[doc(hidden)]
pub type ReadableSeqs = BTreeMap<RoomId, Vec<Range<Seq>>>;

/// Like [`GetScope`], and also returns the [`ReadableSeqs`]. Without them, hidden messages could use up the index's suggestions.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetReadableSeqs(pub GetScope);

impl TypedQuery for GetReadableSeqs {
    type Answer = (Scope, ReadableSeqs);

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.0.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        self.0.check()
    }

    fn answer(&mut self, state @ QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (scope, mut readable) = (self.0.answer(state)?, ReadableSeqs::new());
        for &room in scope.rooms.iter().flatten() {
            let history = History::of_caller(read, who, room)?;
            if history.last_start().seq > Seq(1) {
                readable.insert(room, history.seqs(Seq(1)..Seq(u64::MAX)));
            }
        }
        // The index keeps the messages of the deleted rooms that can come back.
        if scope.rooms.is_none() {
            let [from, to] = [0, u64::MAX].map(|room| at::RetainedRoom { room: RoomId(room) });
            let retained = read.rows(from..to, false, RETAINED_ROOMS_MAX)?;
            readable.extend(retained.into_iter().map(|(key, _)| (key.room, Vec::new())));
        }
        Ok((scope, readable))
    }
}

/// Returns the first `limit` suggested messages that the caller may read and whose current text matches `find`.
/// If the text alone does not match, `find` gets it again, followed by the names of the message's files.
pub struct GetHits<F> {
    pub suggested: Vec<MessageId>,
    pub limit: usize,
    pub find: F,
}

#[derive(Debug)]
pub struct Hits<T> {
    pub hits: Vec<Hit<T>>,
    /// Whether the remaining suggestions may contain more hits.
    pub more: bool,
}

#[derive(Debug)]
pub struct Hit<T> {
    /// The index of the message in `suggested`.
    pub place: usize,
    pub message: Message,
    pub found: T,
    /// Whether the caller may read the message only as an admin. The audit records this.
    pub as_admin: bool,
}

impl<T: Send, F: Fn(&str) -> Option<T> + Send> TypedQuery for GetHits<F> {
    type Answer = Hits<T>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        !self.suggested.is_empty()
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Hits<T>, Stop> {
        self.read_hits(state, &MessageFilter::default())
    }
}

/// What a message must have besides its words. The default accepts every message.
#[doc(hidden)]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MessageFilter {
    pub has_file: bool,
    pub has_image: bool,
    pub has_link: bool,
    /// `KEY:VALUE`, for a top-level attribute that is a string, a number or a boolean.
    pub attribute: Option<String>,
}

impl MessageFilter {
    fn accepts(&self, text: &str, files: &[File], attributes: Option<&str>) -> bool {
        let has = |pair: &str| attributes.is_some_and(|all| attributes::has_pair(all, pair));
        let is_image = |file: &File| !file.is_removed() && file.media_type.starts_with("image/");
        (!self.has_file || texts::has_file(files))
            && (!self.has_image || files.iter().any(is_image))
            && (!self.has_link || links::find_also_in_code(text).next().is_some())
            && self.attribute.as_deref().is_none_or(has)
    }
}

/// Like [`GetHits`], for the messages that pass the filter now.
#[doc(hidden)]
pub struct GetFilteredHits<F>(pub GetHits<F>, pub MessageFilter);

impl<T: Send, F: Fn(&str) -> Option<T> + Send> TypedQuery for GetFilteredHits<F> {
    type Answer = Hits<T>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        !self.0.suggested.is_empty()
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Hits<T>, Stop> {
        self.0.read_hits(state, &self.1)
    }
}

impl<T, F: Fn(&str) -> Option<T>> GetHits<F> {
    fn read_hits(&self, state: &QueryContext<'_>, filter: &MessageFilter) -> Result<Hits<T>, Stop> {
        let QueryContext { read, who, .. } = state;
        let (mut hits, mut bytes) = (Vec::new(), 0);
        for (index, &(room, seq)) in self.suggested.iter().enumerate() {
            if bytes >= READ_BYTES_MAX {
                return Ok(Hits { hits, more: true });
            }
            let Some(name) = read.row(at::Room { room })?.map(|row| row.name) else {
                continue;
            };
            let named = read.require(at::RoomName { name: &name })?;
            if split_fatal(read.check_room_access(who, &name, &named))?.is_err() {
                continue;
            }
            let as_admin = who.used_admin_access.take();
            let history = History::of(read, who, &named)?;
            let Some(row) = read.within(&history).row(at::Message { room, seq })? else {
                continue;
            };
            bytes += row.text.iter().chain(&row.attributes).map(String::len).sum::<usize>();
            let Some(text) = &row.text else { continue };
            let files = files::unpack(&row.files.0)?;
            if !filter.accepts(text, &files, row.attributes.as_deref()) {
                continue;
            }
            let with_files = match (texts::file_names(&files), text.is_empty()) {
                (names, _) if names.is_empty() => None,
                (names, true) => Some(names),
                (names, false) => Some(format!("{text}\n{names}")),
            };
            let Some(found) = (self.find)(text).or_else(|| (self.find)(&with_files?)) else {
                continue;
            };
            if hits.len() == self.limit {
                return Ok(Hits { hits, more: true });
            }
            hits.push(Hit {
                place: index,
                message: row.entity(name, seq),
                found,
                as_admin,
            });
        }
        Ok(Hits { hits, more: false })
    }
}
