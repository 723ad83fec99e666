//! The queries for the export of all that is stored about one user. For that user and for admins.

use serde_json::json;

use crate::access::bans::BanRow;
use crate::access::content::{borrow_unrestricted, decode_unrestricted};
use crate::chat::files::{File, FileRow};
use crate::chat::messages::earlier_texts::EarlierTexts;
use crate::chat::reactions;
use crate::chat::rooms::authors::RoomAuthorsRow;
use crate::chat::rooms::retained;
use crate::engine::owner_index::{OwnedRows, Owner};
use crate::engine::prelude::*;
use crate::engine::rows::MessageRevisionRow;
use crate::engine::version::ERASURE;
use crate::entity::{Message, MessageRevision};
use crate::lists::keys::Key;
use crate::moderation::reports::subjects::Subject;
use crate::moderation::reports::{Report, ReportRow};
use crate::names;

/// What a read counts for that finds no row.
const EMPTY_READ_BYTES: usize = 256;
/// A page ends once the rows that it has read have this size.
const PAGE_BYTES_MAX: usize = 512 << 10;

/// Answers a query as if `user` had asked it, even if that user is suspended.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct AsUser<Q> {
    pub user: String,
    /// The id that the user must have, once it is known. The name may pass to another user between two queries.
    pub id: Option<UserId>,
    pub query: Q,
}

impl<Q> AsUser<Q> {
    pub fn new(user: String, id: Option<UserId>, query: Q) -> Self {
        Self { user, id, query }
    }
}

impl<Q: TypedQuery> TypedQuery for AsUser<Q> {
    type Answer = Q::Answer;

    fn may_take_long(&self) -> bool {
        self.query.may_take_long()
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        self.query.check()
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Q::Answer, Stop> {
        // An older version could not record the export in the audit.
        let (needed, version) = (ERASURE, read.version()?);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        let user = read.require_user(who, &self.user)?;
        if self.id.is_some_and(|id| id != user.id) {
            return Err(Refusal::NoUser {
                user: self.user.clone(),
            }
            .into());
        }
        if !who.is_admin() && who.id != user.id {
            return Err(Refusal::OnlySelfOrAdmin {
                user: self.user.clone(),
            }
            .into());
        }
        let who = match who.id == user.id {
            true => who.clone(),
            false => AuthenticatedCaller {
                session: who.session,
                ..read.caller_of(user, who.now_ms)?
            },
        };
        let read = Reader {
            view: read.view,
            space: read.space,
        };
        self.query.answer(&QueryContext {
            read,
            system: system.clone(),
            who,
        })
    }
}

/// A kind of thing that users make.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Made {
    Messages,
    EarlierTexts,
    Reactions,
    Reports,
    Files,
    /// The titles and attributes of rooms.
    #[doc(hidden)]
    RoomTexts,
    #[doc(hidden)]
    Bans,
}

/// Lists what the caller has made, in all rooms, also in those that the caller can no longer read, and in those that
/// can still be undeleted. A page may be empty although more follow.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListMade {
    pub kind: Made,
    /// The `next` of the previous page, or nothing for the first page.
    pub from: Vec<u8>,
}

impl ListMade {
    pub fn new(kind: Made, from: Vec<u8>) -> Self {
        Self { kind, from }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MadePage {
    pub items: Vec<MadeItem>,
    pub next: Option<Vec<u8>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum MadeItem {
    Message(Box<Message>),
    EarlierText {
        room: String,
        seq: Seq,
        revision: MessageRevision,
    },
    Reactions {
        room: String,
        seq: Seq,
        keys: Vec<String>,
    },
    Report(Box<Report>),
    File(File),
    /// A JSON object as text.
    #[doc(hidden)]
    Json(String),
}

impl TypedQuery for ListMade {
    type Answer = MadePage;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<MadePage, Stop> {
        let own = |tag| (tag, tag);
        let tags = match self.kind {
            Made::Messages => own(at::Message::TAG),
            Made::EarlierTexts => (at::Message::TAG, at::MessageRevision::TAG),
            Made::Reactions => own(at::Reacted::TAG),
            Made::Reports => own(at::Report::TAG),
            Made::Files => own(at::File::TAG),
            Made::RoomTexts => own(at::RoomAuthors::TAG),
            Made::Bans => own(at::Ban::TAG),
        };
        let owners = [Owner::user(state.who.id)];
        let rows = OwnedRows::of_parents(&state.read, &owners, tags, &self.from)?;
        let texts = EarlierTexts::default();
        Ok(page(rows, |key, value| item(state, &texts, key, value))?)
    }
}

/// Returns the items of the next rows.
pub(crate) fn page<V: View + ?Sized>(
    mut rows: OwnedRows<'_, V>,
    item: impl Fn(Key<'_>, &[u8]) -> Result<Option<MadeItem>, Fatal>,
) -> Result<MadePage, Fatal> {
    let (mut items, mut bytes) = (Vec::new(), 0);
    while bytes < PAGE_BYTES_MAX {
        let Some(pairs) = rows.read_some()? else {
            return Ok(MadePage { items, next: None });
        };
        bytes += EMPTY_READ_BYTES;
        for (key, value) in &pairs {
            let made = Key::decode(key).map_or(Ok(None), |(_, key)| item(key, value))?;
            bytes += key.len()
                + match &made {
                    Some(MadeItem::Json(text)) => text.len(),
                    Some(MadeItem::EarlierText { revision, .. }) => value.len().max(revision.text.len()),
                    _ => value.len(),
                };
            items.extend(made);
        }
    }
    let next = Some(rows.from);
    Ok(MadePage { items, next })
}

/// Returns the item of a row, if the caller made it.
fn item(
    QueryContext { read, who, .. }: &QueryContext<'_>,
    texts: &EarlierTexts,
    key: Key<'_>,
    value: &[u8],
) -> Result<Option<MadeItem>, Fatal> {
    Ok(Some(match key {
        Key::Message(at::Message { room, seq }) if borrow_unrestricted(value)?.sender == who.id => {
            let Some((room, _)) = retained::find(read, room)? else {
                return Ok(None);
            };
            MadeItem::Message(Box::new(
                decode_unrestricted::<MessageRow>(value)?.entity(room.name, seq),
            ))
        }
        Key::MessageRevision(key @ at::MessageRevision { room, seq, rev })
            if read.unrestricted().require(at::Message { room, seq })?.sender == who.id =>
        {
            let Some((room, _)) = retained::find(read, room)? else {
                return Ok(None);
            };
            let MessageRevisionRow { text, at_ms, .. } = texts.with_text(read, key, decode_unrestricted(value)?)?;
            let (room, revision) = (room.name, MessageRevision { rev, text, at_ms });
            MadeItem::EarlierText { room, seq, revision }
        }
        Key::Reacted(key) if key.user == who.id => {
            let Some((room, _)) = retained::find(read, key.room)? else {
                return Ok(None);
            };
            MadeItem::Reactions {
                room: room.name,
                seq: key.seq,
                keys: reactions::keys_of(read, key)?,
            }
        }
        Key::Report(at::Report { rev }) => {
            let row = decode_unrestricted::<ReportRow>(value)?;
            if row.by_id.0 != Some(who.id) {
                return Ok(None);
            }
            // The reported message is somebody else's. A reported room or user may be hidden from the caller by now.
            MadeItem::Report(Box::new(Report {
                message: None,
                copy: None,
                further_texts: Vec::new(),
                subject: row.subject.0.map(Subject::without_names),
                ..row.entity(&read.unrestricted(), rev)?
            }))
        }
        Key::RoomAuthors(key) => {
            let Some((room, _)) = retained::find(read, key.room)? else {
                return Ok(None);
            };
            let Some(written) = RoomAuthorsRow::from_bytes(value)?.written_by(&room, who.id) else {
                return Ok(None);
            };
            MadeItem::Json(format!(r#"{{"room":{},{}"#, json!(room.name), &written[1..]))
        }
        Key::Ban(key) => match BanRow::from_bytes(value)? {
            row if row.by_id.0 == Some(who.id) => {
                let Some((room, _)) = retained::find(read, key.room)? else {
                    return Ok(None);
                };
                let ban = json!({ "room": room.name, "user_id": key.user.0, "reason": row.reason });
                MadeItem::Json(ban.to_string())
            }
            _ => return Ok(None),
        },
        Key::File(_) => match FileRow::from_bytes(value)? {
            row if row.sender == who.id => MadeItem::File(row.file),
            _ => return Ok(None),
        },
        _ => return Ok(None),
    }))
}
