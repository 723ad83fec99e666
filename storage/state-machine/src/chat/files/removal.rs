//! Deleting a file that messages may still refer to.
//!
//! The file and its content go at once. Each message holds a copy of the file's name and digest, so the rooms that refer
//! to the file are then searched, backwards from the last message that named it. The first step is usually the only one. The leader proposes the
//! others (`lists/cleanup.rs`).

use super::{File, FileRoomRow, FileRow, access, deleted, pack, pictures, references, unpack};
use crate::access::content::{borrow_unrestricted, decode_unrestricted};
use crate::accounts::blocks;
use crate::chat::contents::{self, Content, Digest};
use crate::chat::edits;
use crate::chat::messages::forwards;
use crate::chat::rooms::retained;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::version::ERASURE;
use crate::lists::refusals::moderation::ModerationRefusal;

/// The number of messages that one step reads. Each may have 80 KiB.
const MESSAGES_PER_STEP_MAX: usize = 200;

/// The room that is being searched, and the seq before which the search continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct RemovedFileRow(Option<(RoomId, Seq)>);

impl File {
    /// Returns whether this is what a message keeps of a deleted file: only its id.
    pub fn is_removed(&self) -> bool {
        self.media_type.is_empty()
    }

    fn removed(id: FileId) -> Self {
        Self {
            id,
            content: Content {
                digest: Digest([0; 32]),
                bytes: 0,
            },
            media_type: String::new(),
            name: None,
            pixels: None,
        }
    }
}

/// Deletes a file. For the user who uploaded it, and for admins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct DeleteFile {
    pub file: FileId,
}

impl DeleteFile {
    pub fn new(file: FileId) -> Self {
        Self { file }
    }
}

impl Rules for DeleteFile {
    const PROPERTIES: Properties = Properties::new(ERASURE, Guests::Allowed).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteFile).name(self.file)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let (read, who, file) = (context.read(), &context.caller, self.file);
        let row = read.row(at::File { file })?.ok_or(Refusal::NoFile { file })?;
        if row.sender != who.id && !who.is_admin() {
            return Err(match access::may_read_as_user(&read, who, &row)? {
                true => ModerationRefusal::FileOfAnother.into(),
                false => access::unreadable(who, file),
            });
        }
        check_not_blocked(&read, who, &row)?;
        context.check_conditions(None)?;
        remove_now(context, &row)?;
        step(context, file, RemovedFileRow::default())?;
        Ok(Applied::new(Deleted))
    }
}

/// Refuses a caller who has sent the file to a direct room whose other member has blocked them.
fn check_not_blocked<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    file: &FileRow,
) -> Result<(), Stop> {
    for (at::FileRoom { room, .. }, here) in access::rooms_to_check(read, who.id, file)? {
        if let Some(row) = read.row(at::Room { room })?
            && !here.is_forwarded.0
            && read.member(room, who.id, &who.name)?.is_some()
        {
            blocks::check_direct(read, who, &read.require(at::RoomName { name: &row.name })?)?;
        }
    }
    Ok(())
}

/// Deletes a file whatever refers to it, and leaves the messages to later steps.
pub(crate) fn remove_now<V: View>(context: &mut Context<'_, V>, row: &FileRow) -> Result<(), Fatal> {
    let (file, user) = (row.file.id, row.sender);
    delete_rows(context, row)?;
    pictures::end_uses(context, row)?;
    context.touch(Touched::Files);
    if row.rooms > 0 {
        context.put_invisible(at::RemovedFile { file }, &RemovedFileRow::default());
    }
    let sender = context.read().row(at::User { user })?;
    if let Some(mut sender) = sender.filter(|sender| sender.avatar.0 == Some(file.to_string())) {
        (sender.avatar.0, sender.rev) = (None, context.rev);
        context.put(at::User { user }, &sender);
        context.touch(Touched::User { user });
        context.announce(Change::ProfileChanged(user))?;
    }
    Ok(())
}

/// Deletes a file's own rows, and releases its content.
pub(super) fn delete_rows<V: View>(context: &mut Context<'_, V>, row: &FileRow) -> Result<(), Fatal> {
    let file = row.file.id;
    context.delete(at::File { file });
    if let Some(goes_ms) = row.remove_at_ms {
        references::dequeue(context, at::Unnamed { goes_ms, file });
    }
    let content_added = contents::release(context, row.file.content.digest)?;
    deleted::enqueue(context, row, content_added)
}

/// Does the next step for a deleted file, if one is left.
pub(crate) fn continue_removal<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    match context.read().first(&KeyGroup::all::<at::RemovedFile>())? {
        Some((key, value)) => step(context, at::RemovedFile::decode(&key)?.file, Row::from_bytes(&value)?),
        None => Ok(()),
    }
}

fn step<V: View>(
    context: &mut Context<'_, V>,
    file: FileId,
    RemovedFileRow(cursor): RemovedFileRow,
) -> Result<(), Fatal> {
    let rooms = KeyGroup::of::<at::FileRoom>(file);
    let mut next = None;
    if let Some((key, value)) = context.read().first(&rooms)? {
        let end = FileRoomRow::from_bytes(&value)?
            .last_seq
            .0
            .map_or(Seq(u64::MAX), |last| Seq(last.0 + 1));
        let room = at::FileRoom::decode(&key)?.room;
        let before = cursor
            .filter(|(searched, _)| *searched == room)
            .map_or(end, |(_, seq)| seq);
        next =
            retained::open(context, room, |context| search_room(context, file, room, before))?.map(|seq| (room, seq));
    }
    match context.read().first(&rooms)? {
        Some(_) => context.put_invisible(at::RemovedFile { file }, &RemovedFileRow(next)),
        None => context.delete_invisible(at::RemovedFile { file }),
    }
    Ok(())
}

/// Marks the file as removed in a bounded number of messages before the seq `before`. Returns the last seq it read.
fn search_room<V: View>(
    context: &mut Context<'_, V>,
    file: FileId,
    room: RoomId,
    before: Seq,
) -> Result<Option<Seq>, Fatal> {
    let key_of = |seq| at::Message { room, seq }.encode(context.space);
    let rows = context
        .state
        .scan(&key_of(Seq(0)), &key_of(before), true, MESSAGES_PER_STEP_MAX)?;
    if rows.is_empty() {
        // The room was deleted. In any other room, the last message that names the file has released the reference.
        references::release_from_room(context, room, file)?;
        context.touch(Touched::Files);
    }
    let mut last = None;
    for (key, value) in &rows {
        let seq = *last.insert(at::Message::decode(key)?.seq);
        let mut files = unpack(borrow_unrestricted(value)?.files.0)?;
        let Some(found) = files.iter_mut().find(|found| found.id == file && !found.is_removed()) else {
            continue;
        };
        let removed = std::mem::replace(found, File::removed(file));
        let mut row = decode_unrestricted::<MessageRow>(value)?;
        row.files.0 = pack(&files);
        // Only cluster version 7 sets this mark.
        let is_forwarded = row.is_forwarded.0;
        edits::store_amended(context, room, seq, row)?;
        if is_forwarded {
            forwards::ending::report(context, room, seq..Seq(seq.0 + 1))?;
        }
        context.announce(Change::FileRemoved(room, seq, file))?;
        references::remove_references(context, (room, seq), &pack(&[removed]))?;
    }
    // Other events that name the file keep their sender's words for it.
    if context
        .read()
        .row(at::FileRoom { file, room })?
        .is_some_and(|row| row.messages == 0)
    {
        references::release_from_room(context, room, file)?;
        context.touch(Touched::Files);
    }
    Ok(last)
}
