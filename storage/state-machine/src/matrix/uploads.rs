//! Uploads of Matrix clients. The server cannot see which files encrypted events name. So an upload stays, readable by
//! every user who knows its random id, until its sender names it in a plain event or makes it an avatar.

pub(crate) mod avatars;
pub(crate) mod reservations;

use std::collections::BTreeSet;

use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::rows::OriginalRow;
use super::timeline::related_key;
use super::users;
use crate::access::event_ids::Point;
use crate::access::event_kinds::MEMBER;
use crate::access::room_state::{StoredContent, parse, server_name};
use crate::chat::files;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX, OWNERS};

const SCHEME: &str = "mxc://";
/// The cluster version that brings reserved uploads, and avatars that are no files here.
pub const MEDIA: u32 = 6;

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct UserMediaRow {
    /// The URI of an avatar that is no file here.
    pub(crate) avatar: Option<String>,
    /// The ids that the user has reserved. Some may have ended.
    reserved: Vec<FileId>,
}

/// Keeps a file that the caller has just uploaded, although nothing refers to it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct KeepUpload {
    pub file: FileId,
}

impl KeepUpload {
    pub fn new(file: FileId) -> Self {
        Self { file }
    }
}

impl Rules for KeepUpload {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        super::begin(context)?;
        files::keep(context, self.file)?;
        Ok(Applied::new(Changed))
    }
}

/// Counts the references of a stored event to the uploads that it names.
pub(super) fn attach<V: View>(context: &mut Context<'_, V>, room: RoomId, point: Point) -> Result<(), Fatal> {
    let read = context.read();
    let content = read.unrestricted();
    let (seq, sender, named) = if let Some(seq) = point.seq() {
        let Some(OriginalRow::Event(event)) = content.row(at::Original { room, seq })? else {
            return Ok(());
        };
        (
            seq,
            content.require(at::Message { room, seq })?.sender,
            named_in(&read, &event.content)?,
        )
    } else {
        let Some(event) = content.row(at::Timeline { room, point })? else {
            return Ok(());
        };
        let mut named = named_in(&read, event.inline_content())?;
        if let StoredContent::Related(seq, relation) = event.content
            && let Some(row) = content.row(related_key(room, seq, relation, point))?
        {
            named = named_in(&read, &row.content)?;
        }
        // The profile refers to its avatar, however many rooms show it.
        if let Some(user) = event.subject().filter(|_| event.kind == MEMBER) {
            named = &named - &named_in(&read, &users::profile(&read, user)?.to_string())?;
        }
        (event.message().unwrap_or_default(), event.sender, named)
    };
    let event = at::EventFiles { room, seq, point };
    reservations::note_event(context, event, sender, &named)?;
    files::events::attach(context, event, sender, named)
}

/// Counts the references of an item of account data whose content has changed.
pub(super) fn follow_item<V: View>(
    context: &mut Context<'_, V>,
    key: at::AccountData<'_>,
    before: &str,
    after: &str,
) -> Result<(), Fatal> {
    if context.version < OWNERS {
        return Ok(());
    }
    let (before, after) = (named_in(&context.read(), before)?, named_in(&context.read(), after)?);
    let item = (key.user, xxh3_64(&key.encode(context.space)));
    before
        .symmetric_difference(&after)
        .try_for_each(|file| files::events::set_in_item(context, item, *file, after.contains(file)))
}

/// Returns whether a content, or an encoded row, may name an upload.
pub(super) fn may_be_named_in(bytes: &[u8]) -> bool {
    bytes.windows(SCHEME.len()).any(|window| window == SCHEME.as_bytes())
}

fn named_in<V: View>(read: &Reader<'_, V>, content: &str) -> Result<BTreeSet<FileId>, Fatal> {
    let prefix = format!("{SCHEME}{}/", server_name(read)?);
    let id = |rest: &str| rest.get(..2 * size_of::<FileId>())?.parse().ok();
    if !content.contains(&prefix) {
        return Ok(BTreeSet::new());
    }
    let mut content = parse(content);
    remove_encrypted_files(&mut content);
    Ok(content.to_string().split(&prefix).skip(1).filter_map(id).collect())
}

/// An encrypted file that is forwarded to a plain room is still needed where it came from. Its key protects it.
fn remove_encrypted_files(value: &mut Value) {
    match value {
        _ if value["key"].is_object() && value["iv"].is_string() => *value = Value::Null,
        Value::Object(fields) => fields.values_mut().for_each(remove_encrypted_files),
        Value::Array(items) => items.iter_mut().for_each(remove_encrypted_files),
        _ => {}
    }
}
