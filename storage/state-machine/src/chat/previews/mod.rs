//! Previews of links (docs/api/previews.md). A preview is a part of its message, and is deleted with it.
//!
//! The message's `preview_rev` tells clients that there is one. The content has a row of its own, so that a writer
//! cannot forge it and pages of messages stay small.
//!
//! Apply parses neither Markdown nor HTML, so the leader decides which link of a formatted message is the first. Apply
//! only knows the `evident_link`. Any other link's preview is tied to one revision of the message.

pub mod fetching;
pub mod links;
pub mod switch;
mod version_6;

use serde_json::{Value, json};

use crate::access::roles::RoomAccess;
use crate::access::stays::History;
use crate::chat::edits;
use crate::chat::messages::formatting::{dialect_of, html_of};
use crate::chat::messages::node_data::{PREVIEW, Parts, Stored};
use crate::engine::prelude::*;
use crate::engine::version::{APPS_ATTRIBUTES, SHOWN_LINKS};
use crate::{attributes, names};

/// A longer link gets no preview.
pub const LINK_BYTES_MAX: usize = 2048;
const PREVIEWS: u32 = 6;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LinkPreview {
    /// The address to which the link leads.
    pub url: String,
    pub title: String,
    pub description: Option<String>,
    pub site: Option<String>,
    pub jpeg: Option<Vec<u8>>,
}

impl LinkPreview {
    /// Returns the texts that the site has chosen.
    #[doc(hidden)]
    pub fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        [&mut self.title]
            .into_iter()
            .chain(&mut self.description)
            .chain(&mut self.site)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LinkPreviewRow {
    pub(super) preview: LinkPreview,
    /// The revision that added the preview, and the message's revision before that.
    rev: Revision,
    previous_rev: Revision,
}

/// Reads a message's preview. For anyone who may read the message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetLinkPreview {
    pub room: String,
    pub seq: Seq,
}

impl TypedQuery for GetLinkPreview {
    type Answer = Option<LinkPreview>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let found = read.require_room(who, &self.room)?;
        read.require_message(who, &found, &self.room, self.seq)?;
        read.check_room_access(who, &self.room, &found)?;
        let (room, seq, history) = (found.room, self.seq, History::of(read, who, &found)?);
        let row = read.within(&history).row(at::LinkPreview { room, seq })?;
        Ok(row.map(|row| row.preview))
    }
}

/// Removes a message's preview, and prevents later ones. For those who may redact the message. From version 7 on, the
/// sender can undo only their own removal.
///
/// ```script
/// raise-version 6
/// create-user alice
/// create-user bob
/// @alice create-room lobby public
/// @alice send lobby https://a.example/
/// @bob RemoveLinkPreview lobby 1
/// @alice RemoveLinkPreview lobby 1
/// ---
/// 1 @0 version=6
/// 2 @1 user alice id=1 rev=1 created_at=0
/// 3 @2 user bob id=2 rev=2 created_at=0
/// 4 @3 room lobby id=1 public rev=3 by=alice members=1 seqs=0..0 created_at=0
/// 5 @4 sent lobby seq=1 rev=4 at=0 by=alice
/// 6 @4 refused Forbidden: only the sender, owners and moderators may redact messages in the room "lobby"
/// 7 @5 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RemoveLinkPreview {
    pub room: String,
    pub seq: Seq,
}

impl Rules for RemoveLinkPreview {
    const PROPERTIES: Properties = Properties::new(PREVIEWS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::RemoveLinkPreview)
            .room(&self.room)
            .message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who, seq) = (context.read(), &context.caller, self.seq);
        let found = read.require_room(who, &self.room)?;
        let mut row = read.require_message(who, &found, &self.room, seq)?;
        RoomAccess::of(&read, who, &self.room, &found)?.check_redact(row.sender == who.id)?;
        check_conditions(context, (found.room, seq), &row)?;
        let forbids =
            context.version >= APPS_ATTRIBUTES && row.sender != who.id && !Stored::of(&row).is_preview_forbidden();
        if may_have_link(&row, context.version) && (forbids || !is_unwanted(&row)) {
            set_state(&mut row, &Value::Bool(false), context.version)?;
            if forbids {
                let mut parts = Parts::of(&row)?;
                parts.forbid_preview();
                parts.store(&mut row)?;
            }
            edits::store_amended(context, found.room, seq, row)?;
            context.delete(at::LinkPreview { room: found.room, seq });
        }
        Ok(Applied::new(Changed))
    }
}

/// If `rev` added the message's preview, returns the revision that the message had before.
pub(crate) fn revision_before<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, seq): (RoomId, Seq),
    rev: Revision,
) -> Result<Option<Revision>, Fatal> {
    let row = read.unrestricted().row(at::LinkPreview { room, seq })?;
    Ok(row.filter(|row| row.rev == rev).map(|row| row.previous_rev))
}

/// Checks the conditions of a change to a message. A preview that has arrived in between is no conflict.
pub(crate) fn check_conditions<V: View>(
    context: &Context<'_, V>,
    message: (RoomId, Seq),
    row: &MessageRow,
) -> Result<(), Stop> {
    let result = context.check_conditions(Some(row.rev));
    if matches!(result, Ok(()) | Err(Stop::Fatal(_))) {
        return result;
    }
    match revision_before(&context.read(), message, row.rev)? {
        Some(previous) if context.check_conditions(Some(previous)).is_ok() => Ok(()),
        _ => result,
    }
}

/// Removes the preview if an edit has changed the link or the attribute. `row` is the message after the edit.
pub(crate) fn follow_edit<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    row: &mut MessageRow,
) -> Result<(), Fatal> {
    // Storing a preview sets this flag, so most edits need no further read.
    if !row.has_edited_extras.0 {
        return Ok(());
    }
    let key = at::LinkPreview { room, seq };
    let Some(LinkPreviewRow { preview, .. }) = context.read().unrestricted().row(key)? else {
        return Ok(());
    };
    if has_preview(row, context.version) {
        if !is_unwanted(row) && evident_link(row, context.version) == Some(preview.url) {
            return Ok(());
        }
        set_state(row, &Value::Null, context.version)?;
    }
    context.delete(key);
    Ok(())
}

/// Returns the address of the first link, unless the message's formatting may hide it or lead elsewhere.
fn evident_link(row: &MessageRow, version: u32) -> Option<String> {
    let text = row.text.as_deref()?;
    if version < SHOWN_LINKS {
        return version_6::first(text).map(str::to_owned);
    }
    let link = links::find(text).next()?;
    let before = &text[..link.start];
    let is_evident = match html_of(row) {
        Some(html) => links::find(&html).next().is_some_and(|first| first.text == link.text),
        // The link may be the label of another one, or in a block of code.
        None if dialect_of(row).is_some() => {
            let line = before.rsplit('\n').next().unwrap_or_default();
            before.rfind('[') <= before.rfind(']')
                && !before.contains("~~~")
                && !(line.starts_with("    ") || line.starts_with('\t'))
        }
        None => true,
    };
    Some(link.address()).filter(|address| is_evident && address.len() <= LINK_BYTES_MAX)
}

fn may_have_link(row: &MessageRow, version: u32) -> bool {
    let Some(text) = row.text.as_deref() else {
        return false;
    };
    if version < SHOWN_LINKS {
        return version_6::first(text).is_some();
    }
    let html = html_of(row);
    let mut sources = [text].into_iter().chain(html.as_deref());
    sources.any(|source| links::find_also_in_code(source).next().is_some()) || has_preview(row, version)
}

fn is_unwanted(row: &MessageRow) -> bool {
    Stored::of(row).refuses_preview()
}

fn has_preview(row: &MessageRow, version: u32) -> bool {
    if version >= APPS_ATTRIBUTES {
        return Stored::of(row).preview_rev().is_some();
    }
    let all: Value = serde_json::from_str(row.attributes.as_deref().unwrap_or("{}")).unwrap_or_default();
    all[PREVIEW].is_number()
}

/// `value` is the revision of the preview, `false` if the message must get none, or null.
fn set_state(row: &mut MessageRow, value: &Value, version: u32) -> Result<(), Fatal> {
    if version >= APPS_ATTRIBUTES {
        let mut parts = Parts::of(row)?;
        parts.set_preview(value);
        parts.store(row)?;
    } else {
        let patch = json!({ PREVIEW: value }).to_string();
        let merged = attributes::merge(row.attributes.as_deref(), &patch).map_err(Fatal::Corrupt)?;
        row.attributes = (merged != "{}").then_some(merged);
    }
    row.has_edited_extras.0 = true;
    Ok(())
}
