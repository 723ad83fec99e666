//! Finds the checks that a send or another text must pass. It is on this floor because either may be a Matrix event.

use crate::access::event_kinds::MESSAGE;
use crate::access::roles::RoomAccess;
use crate::accounts::blocks;
use crate::chat::checks::{Check, applying, of_all_rooms};
use crate::chat::messages::forwards::Forwardable;
use crate::chat::messages::forwards::reading::{Original, follow};
use crate::chat::{files, messages, posting};
use crate::engine::apply::dedup;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::matrix::SendEvent;
use crate::names;
use crate::policy::quota::{self, Quota};

/// An idempotency record that expires within this time may be gone when the command is applied.
const RECORD_MARGIN_MS: u64 = 60_000;

/// Finds the checks that a send or an edit of the caller must pass. It refuses a caller who may not write to the room
/// now, so that such a caller cannot make the node call a check.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct PlanChecks {
    pub room: String,
    pub idempotency_key: Option<String>,
    /// The client id of each message. The list is empty for an edit.
    pub client_ids: Vec<Option<String>>,
    /// The message that an edit changes.
    pub edited: Option<Seq>,
    /// The Matrix event that is sent. It stands for `room`.
    pub event: Option<SendEvent>,
    /// The node's estimate of the replicated clock. The stored clock does not advance while nothing is written.
    pub now_ms: u64,
    /// The files that the messages name.
    #[doc(hidden)]
    pub files: Vec<FileId>,
    /// The message that is forwarded.
    #[doc(hidden)]
    pub original: Option<(String, Seq)>,
}

impl TypedQuery for PlanChecks {
    /// `None` if the command can be proposed as it is.
    type Answer = Option<CheckPlan>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.client_ids.len().max(self.files.len()) > 10
    }

    fn check(&self) -> Result<(), Rejection> {
        self.event
            .as_ref()
            .map_or_else(|| names::check("room", &self.room), |_| Ok(()))
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<CheckPlan>, Stop> {
        let (sender, now_ms) = (who.id, self.now_ms.max(who.now_ms));
        let key = self.idempotency_key.as_deref();
        // An admin is a plain user of the Matrix API.
        let plain = self
            .event
            .as_ref()
            .map(|_| crate::matrix::caller(read, who))
            .transpose()?;
        let who = plain.as_ref().unwrap_or(who);
        if who.may_use_bus() || dedup::is_recorded(read, sender, key, now_ms + RECORD_MARGIN_MS)? {
            return Ok(None);
        }
        if let Some(event) = &self.event {
            let Some(room) = event.room_to_check(read, who)? else {
                return Ok(None);
            };
            self.room = room;
        }
        let found = read.require_room(who, &self.room)?;
        let room = found.room;
        let checks = applying(read, who, room)?;
        if checks.is_empty() {
            return Ok(None);
        }
        let who = &AuthenticatedCaller { now_ms, ..who.clone() };
        read.check_room_access(who, &self.room, &found)?;
        blocks::check_direct(read, who, &found)?;
        if let Some(seq) = self.edited {
            let own = read.require_message(who, &found, &self.room, seq)?.sender == sender;
            RoomAccess::of(read, who, &self.room, &found)?.check_edit(own)?;
        }
        let mut repeated = Vec::new();
        for (index, client_id) in self.client_ids.iter().enumerate() {
            if let Some(client_id) = client_id
                && let Some(seq) = messages::client_ids::find_in(
                    read,
                    at::ClientId {
                        room,
                        sender,
                        client_id,
                    },
                )?
                && let Some(row) = read.unrestricted().row(at::Message { room, seq })?
            {
                repeated.push((index, messages::original_text(read, room, seq, &row)?));
            }
        }
        let new = (self.client_ids.len() - repeated.len()) as u64;
        if new > 0 {
            posting::check_slow_mode(read, who, &found, new, now_ms)?;
        }
        if new > 0 || self.edited.is_some() || self.event.is_some() {
            let kind = self.event.as_ref().map_or(MESSAGE, |event| event.kind.as_str());
            posting::check_sender(read, who, &found, kind)?;
            quota::after(read, who, now_ms, Quota::Messages, new.max(1))?;
        }
        let mut file_names = Vec::new();
        for &file in &self.files {
            if files::may_attach(read, who, file)? {
                file_names.extend(read.require(at::File { file })?.file.name);
            }
        }
        let mut forwarded = None;
        if let Some((room, seq)) = self.original.as_ref().filter(|_| new > 0) {
            let Forwardable {
                at: (room, seq), row, ..
            } = Forwardable::find(read, who, room, *seq)?;
            let (inner, _) = follow(read, read.unrestricted().row(at::Forward { room, seq })?)?;
            let names = files::unpack(&row.files.0)?.into_iter().filter_map(|file| file.name);
            let texts = row.text.into_iter().filter(|text| !text.is_empty()).chain(names);
            let inner = inner.into_iter().flat_map(Original::into_texts);
            forwarded = Some((row.rev, texts.chain(inner).collect()));
        }
        Ok(Some(CheckPlan {
            forwarded,
            checks: checks.into_iter().map(Check::from).collect(),
            room: self.room.clone(),
            sender: who.name.clone(),
            sender_id: sender,
            is_guest: who.is_guest,
            repeated,
            file_names,
        }))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CheckPlan {
    /// The checks to ask, in order. There is at least one.
    pub checks: Vec<Check>,
    pub room: String,
    pub sender: String,
    pub sender_id: UserId,
    pub is_guest: bool,
    /// For each message that is already stored, its index and the text that it got. The text is `None` after a
    /// redaction.
    pub repeated: Vec<(usize, Option<String>)>,
    /// The names of the files that the caller may attach.
    #[doc(hidden)]
    pub file_names: Vec<String>,
    /// The revision of a forward's original, and all that the forward shows of it.
    #[doc(hidden)]
    pub forwarded: Option<(Revision, Vec<String>)>,
}

/// Where a text that is no message will be shown.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TextPlace {
    /// Outside of any existing room, as a profile is.
    NoRoom,
    /// The same, through the Matrix API.
    NoMatrixRoom,
    /// The same, for a text that no user has written, or none who has an account yet. Root only.
    Anonymous,
    Room(String),
    Event(Box<SendEvent>),
    /// In the preview of a link that this user has sent to the room. Root only.
    Preview(RoomId, UserId),
}

/// Like [`PlanChecks`], for a text that is no message. It refuses a caller who has no access to the room.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanTextChecks {
    pub destination: TextPlace,
    pub idempotency_key: Option<String>,
    pub now_ms: u64,
}

impl TypedQuery for PlanTextChecks {
    type Answer = Option<CheckPlan>;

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
        match &self.destination {
            TextPlace::Room(room) => names::check("room", room),
            _ => Ok(()),
        }
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<CheckPlan>, Stop> {
        let (now_ms, key) = (self.now_ms.max(who.now_ms), self.idempotency_key.as_deref());
        if dedup::is_recorded(read, who.id, key, now_ms + RECORD_MARGIN_MS)? {
            return Ok(None);
        }
        let is_for_root = matches!(self.destination, TextPlace::Anonymous | TextPlace::Preview(..));
        PrivilegedAction::Sweep.only_if(!is_for_root || who.is_root())?;
        let writer = match self.destination {
            TextPlace::Anonymous => Some(AuthenticatedCaller::new(UserId::ROOT, String::new())),
            TextPlace::Preview(_, user) => read.caller_by_id(user, now_ms)?,
            TextPlace::NoMatrixRoom | TextPlace::Event(_) => Some(crate::matrix::caller(read, who)?),
            TextPlace::NoRoom | TextPlace::Room(_) => Some(AuthenticatedCaller { now_ms, ..who.clone() }),
        };
        let Some(writer) = writer.filter(|writer| self.destination == TextPlace::Anonymous || !writer.may_use_bus())
        else {
            return Ok(None);
        };
        let (room, checks) = match &self.destination {
            TextPlace::NoRoom | TextPlace::NoMatrixRoom | TextPlace::Anonymous => (String::new(), of_all_rooms(read)?),
            TextPlace::Room(name) => {
                let found = read.require_room(&writer, name)?;
                let checks = applying(read, &writer, found.room)?;
                if !checks.is_empty() {
                    read.check_room_access(&writer, name, &found)?;
                }
                (name.clone(), checks)
            }
            TextPlace::Event(event) => match event.room_of_texts(read, &writer)? {
                Some(name) => (name, applying(read, &writer, event.room)?),
                None => return Ok(None),
            },
            &TextPlace::Preview(room, _) => match read.row(at::Room { room })? {
                Some(row) => (row.name, applying(read, &writer, room)?),
                None => return Ok(None),
            },
        };
        Ok((!checks.is_empty()).then(|| CheckPlan {
            checks: checks.into_iter().map(Check::from).collect(),
            room,
            sender: writer.name,
            sender_id: writer.id,
            is_guest: writer.is_guest,
            repeated: Vec::new(),
            file_names: Vec::new(),
            forwarded: None,
        }))
    }
}
