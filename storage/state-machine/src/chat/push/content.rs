//! What a notification or a digest tells one reader. The service turns it into words, because the rules parse no
//! Markdown and know no language.

use std::sync::{Arc, OnceLock};

use super::preferences;
use crate::access::event_kinds::ENCRYPTED;
use crate::access::listing;
use crate::access::rooms::DIRECT_NAME_PREFIX;
use crate::chat::calls::KIND_CALL;
use crate::chat::files;
use crate::chat::invitations::InvitationRow;
use crate::chat::mentions::Mentions;
pub use crate::chat::messages::formatting::Dialect;
pub use crate::chat::messages::safe_html::{Run, runs_of};
use crate::chat::messages::{formatting, safe_html};
use crate::engine::prelude::*;
use crate::entity::{RoomKind, is_group_chat};

/// The rest of a longer text is never shown. Many notifications may wait, and each holds this much.
const SOURCE_BYTES_MAX: usize = 8 << 10;
/// A room without a title is named after this many of its members.
const PEOPLE_NAMED_MAX: usize = 3;
const FILES_NAMED_MAX: usize = 5;

type Read<'a> = Reader<'a, dyn View + 'a>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Content {
    pub event: Event,
    /// The inviter for an invitation, and the reader for a reminder or a failed scheduled message.
    pub sender: Person,
    pub label: RoomLabel,
    pub body: Arc<Body>,
    /// The reader's language, as a tag such as `zh-CN`.
    pub language: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    Message,
    RingingCall,
    MissedCall,
    Invitation,
    Added,
    Reminder,
    FailedScheduled,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    pub user: String,
    pub display_name: String,
}

/// What the reader calls a room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoomLabel {
    /// The title, or else a name that a person has chosen.
    Named(String),
    /// A direct chat of either API, with the other person.
    Direct(Person),
    Notes,
    /// A room whose name the server has made up: some of the other members, and the number of the rest.
    People(Vec<Person>, u64),
    /// The room has no name that the reader may see.
    Unnamed,
}

/// The part of a message that is the same for all readers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Body {
    pub text: Text,
    /// The users whom the message mentions, each under the name that it uses.
    pub mentioned: Vec<Person>,
    /// The names of the first files that are not deleted. A name may be empty.
    pub files: Vec<String>,
    /// The name of the assistant that wrote the message for its sender.
    pub assistant: Option<String>,
    pub memo: Memo,
}

/// Saves work that would be repeated for each device. It does not count when bodies are compared.
#[derive(Debug, Clone, Default)]
pub struct Memo {
    /// The revision of the message from which the text was made.
    rev: Option<Revision>,
    /// The words that the service has made of the text.
    pub words: OnceLock<String>,
}

impl PartialEq for Memo {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Memo {}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Text {
    /// There is no text, or the reader must not get it this way.
    #[default]
    Absent,
    Plain(String),
    Markdown(String, Dialect),
    /// Sanitised HTML, which [`runs_of`] reads.
    Html(String),
    Encrypted,
    Call {
        is_video: bool,
        is_missed: bool,
    },
}

impl Content {
    /// Reads a message, a call or a reminder for a member of the room. The caller has checked that they may read it.
    pub(crate) fn of_message(
        read: &Read<'_>,
        reader: UserId,
        event: Event,
        room: RoomId,
        message: &MessageRow,
        body: Arc<Body>,
    ) -> Result<Self, Fatal> {
        let sender = Person::find(read, message.sender)?.unwrap_or_else(|| Person::named(&message.sender_name));
        let label = RoomLabel::for_member(read, reader, room)?;
        Self::new(read, reader, event, sender, label, body)
    }

    /// The invited user learns no other member than the inviter.
    pub(crate) fn of_invitation(
        read: &Read<'_>,
        reader: UserId,
        room: RoomId,
        invitation: &InvitationRow,
    ) -> Result<Self, Fatal> {
        let inviter = invitation.shown_inviter(read, reader)?;
        let inviter = inviter.map(|user| Person::find(read, user));
        let sender = inviter
            .transpose()?
            .flatten()
            .unwrap_or_else(|| Person::named(&invitation.by));
        let row = read.room(room)?;
        let label = match chosen_name(read, room, &row)? {
            Some(name) => RoomLabel::Named(name),
            None if is_direct(read, &row)? => RoomLabel::Direct(sender.clone()),
            None => RoomLabel::Unnamed,
        };
        Self::new(read, reader, Event::Invitation, sender, label, Arc::default())
    }

    pub(crate) fn of_addition(read: &Read<'_>, reader: UserId, room: RoomId, by: UserId) -> Result<Self, Fatal> {
        let sender = Person::find(read, by)?.unwrap_or_else(|| Person::named(""));
        let label = RoomLabel::for_member(read, reader, room)?;
        Self::new(read, reader, Event::Added, sender, label, Arc::default())
    }

    /// The room may be deleted, and the reader may have left it.
    pub(crate) fn of_failed_scheduled(read: &Read<'_>, reader: UserId, room: RoomId) -> Result<Self, Fatal> {
        let sender = Person::find(read, reader)?.unwrap_or_else(|| Person::named(""));
        let label = match read.has_room(room)? && read.member(room, reader, &sender.user)?.is_some() {
            true => RoomLabel::for_member(read, reader, room)?,
            false => RoomLabel::Unnamed,
        };
        Self::new(read, reader, Event::FailedScheduled, sender, label, Arc::default())
    }

    /// Leaves out the text and the names of the files.
    pub fn without_text(mut self) -> Self {
        if !matches!(self.body.text, Text::Call { .. }) {
            self.body = Arc::default();
        }
        self
    }

    /// Leaves out the room's title and its members.
    pub fn without_label(mut self) -> Self {
        if matches!(self.label, RoomLabel::Named(_) | RoomLabel::People(..)) {
            self.label = RoomLabel::Unnamed;
        }
        self
    }

    fn new(
        read: &Read<'_>,
        reader: UserId,
        event: Event,
        sender: Person,
        label: RoomLabel,
        body: Arc<Body>,
    ) -> Result<Self, Fatal> {
        Ok(Self {
            event,
            sender,
            label,
            body,
            language: preferences::of(read, reader)?.language,
        })
    }
}

impl Body {
    /// Read it once for all readers of a message. Returns `earlier`, a body of the same message, if nothing has changed.
    pub(crate) fn of(read: &Read<'_>, message: &MessageRow, earlier: Option<&Arc<Self>>) -> Result<Arc<Self>, Fatal> {
        let mut mentioned = Vec::new();
        if let Mentions::Users(names) = Mentions::of_text(message.mentions.0.as_deref()) {
            for user in names {
                if let Some(found) = read.user_named(&user)? {
                    let display_name = read.user(found.id)?.display_name;
                    mentioned.push(Person { user, display_name });
                }
            }
        }
        let kept = files::unpack(&message.files.0)?.into_iter();
        let names = kept.filter(|it| !it.is_removed()).map(|it| it.name.unwrap_or_default());
        let files: Vec<String> = names.take(FILES_NAMED_MAX).collect();
        if let Some(same) = earlier.filter(|it| it.is_of(message) && it.mentioned == mentioned && it.files == files) {
            return Ok(Arc::clone(same));
        }
        Ok(Arc::new(Self {
            text: Text::of(message),
            mentioned,
            files,
            assistant: message.assistant.0.clone(),
            memo: Memo {
                rev: Some(message.rev),
                words: OnceLock::new(),
            },
        }))
    }

    /// Returns whether the message is unchanged since this body was read from it.
    pub(super) fn is_of(&self, message: &MessageRow) -> bool {
        self.memo.rev == Some(message.rev)
    }
}

impl Text {
    fn of(message: &MessageRow) -> Self {
        let text = message.text.as_deref().unwrap_or_default();
        if text.is_empty() {
            return match message.kind == ENCRYPTED {
                true => Self::Encrypted,
                false => Self::Absent,
            };
        }
        if message.kind == KIND_CALL {
            // `CallRow::text` writes these.
            let lower = text.to_ascii_lowercase();
            let call = lower.strip_prefix("missed ").unwrap_or(&lower);
            if matches!(call, "voice call" | "video call") {
                let (is_video, is_missed) = (call == "video call", call != lower);
                return Self::Call { is_video, is_missed };
            }
        }
        let html = formatting::html_of(message).filter(|safe| !safe_html::without_spoilers(safe).is_empty());
        match (html, formatting::dialect_of(message)) {
            (Some(html), _) => Self::Html(beginning_of(&html)),
            (None, Some(dialect)) => Self::Markdown(beginning_of(text), dialect),
            (None, None) => Self::Plain(beginning_of(text)),
        }
    }
}

impl Person {
    /// For root, and for a user who is deleted.
    pub fn named(user: &str) -> Self {
        Self {
            user: user.to_owned(),
            display_name: user.to_owned(),
        }
    }

    pub(crate) fn find<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<Option<Self>, Fatal> {
        Ok(read.row(at::User { user })?.map(|row| Self {
            user: row.name,
            display_name: row.display_name,
        }))
    }
}

impl RoomLabel {
    fn for_member(read: &Read<'_>, reader: UserId, room: RoomId) -> Result<Self, Fatal> {
        let row = read.room(room)?;
        let own_ids = [reader.0.to_string(), reader.0.to_string()];
        let ids = row.name.strip_prefix(DIRECT_NAME_PREFIX).unwrap_or_default();
        if row.kind == RoomKind::Direct && ids.split(':').take(2).eq(&own_ids) {
            return Ok(Self::Notes);
        }
        if let Some(name) = chosen_name(read, room, &row)? {
            return Ok(Self::Named(name));
        }
        let group = KeyGroup::of::<at::Member>(room);
        let members = read.map_group(&group, PEOPLE_NAMED_MAX + 1, |_, member: MemberRow| Ok(member.user))?;
        let mut people = Vec::new();
        for user in members.into_iter().filter(|it| *it != reader).take(PEOPLE_NAMED_MAX) {
            people.extend(Person::find(read, user)?);
        }
        let further = read.tail(room)?.members.saturating_sub(people.len() as u64 + 1);
        Ok(match people.as_slice() {
            [] => Self::Unnamed,
            [peer] if is_direct(read, &row)? => Self::Direct(peer.clone()),
            _ => Self::People(people, further),
        })
    }
}

/// Returns `None` for the direct room of a pair, and for a group chat or a Matrix room without a title.
fn chosen_name(read: &Read<'_>, room: RoomId, row: &RoomRow) -> Result<Option<String>, Fatal> {
    let is_direct = row.kind == RoomKind::Direct;
    if is_direct && !is_group_chat(row.kind, &row.name, read.tail(room)?.members) {
        return Ok(None);
    }
    match row.title.as_ref().filter(|title| !title.trim().is_empty()) {
        Some(title) => Ok(Some(title.clone())),
        None => Ok((!is_direct && !listing::is_matrix(read, room, row)?).then(|| row.name.clone())),
    }
}

fn is_direct(read: &Read<'_>, row: &RoomRow) -> Result<bool, Fatal> {
    Ok(read.room_named(&row.name)?.is_some_and(|found| found.is_direct()))
}

fn beginning_of(source: &str) -> String {
    source[..source.floor_char_boundary(SOURCE_BYTES_MAX)].to_owned()
}
