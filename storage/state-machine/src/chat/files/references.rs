//! Counts the references to a file from messages and events (per room) and from avatars. A file without references is
//! queued for removal.

use super::access::{may_read, may_read_as_user};
use super::{FileRow, UNREFERENCED_TTL_MS, events, pack, unpack};
use crate::access::stays::History;
use crate::engine::file_id::FileId;
use crate::engine::owner_index;
use crate::engine::prelude::*;
use crate::engine::version::{AVATAR_ACCESS, DISK_ERASURE, FILES, HIDDEN_FILES};
use crate::entity::UserRole;
use crate::lists::totals::{self, Total};

/// An access check reads this many of a file's rooms, and beyond them only the caller's own. A message cannot bring the
/// file into a further room. Other Matrix events can, as a sticker does.
pub(crate) const FILE_ROOMS_MAX: u64 = 200;
/// The maximum number of other users' files that one send may bring into a room, because each needs an access check.
pub(super) const FORWARDED_MAX: u64 = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct FileRoomRow {
    pub(super) messages: u64,
    /// No later message of the room refers to the file. `None` if none has since cluster version 5.
    pub(super) last_seq: Since<5, Option<Seq>>,
    /// True if only other users than the uploader have sent the file to the room.
    pub(super) is_forwarded: Since<5, bool>,
    /// Whether a message has got the file since cluster version 6. Each such message has a `FileMessage` row.
    is_indexed: Since<6, bool>,
    /// What [`Self::last_unindexed`] returned at that time.
    last_unindexed: Since<6, Option<Seq>>,
    /// The number of Matrix events that name the file. Each has a `FileEvent` row.
    pub(super) events: Since<6, u64>,
    /// The user who has brought the file here, if that counts against their share.
    pub(super) counted_for: Since<7, Option<UserId>>,
}

impl FileRoomRow {
    /// Returns the last message that got the file before cluster version 6. It is 0 if that message is unknown.
    fn last_unindexed(&self) -> Option<Seq> {
        match self.is_indexed.0 {
            _ if self.messages == 0 => None,
            true => self.last_unindexed.0,
            false => Some(self.last_seq.0.unwrap_or_default()),
        }
    }

    /// Returns whether a user with this history may read one of the room's messages or events with the file.
    pub(super) fn is_readable<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        history: &History,
        at::FileRoom { file, room }: at::FileRoom,
    ) -> Result<bool, Fatal> {
        if history.is_whole() || self.last_unindexed().is_some_and(|seq| history.has_message(seq)) {
            return Ok(true);
        }
        for part in history.seqs(Seq(0)..Seq(u64::MAX)) {
            let [from, to] = [part.start, part.end].map(|seq| at::FileMessage { room, file, seq });
            if !read.rows(from..to, false, 1)?.is_empty() {
                return Ok(true);
            }
        }
        Ok(self.events.0 > 0 && events::is_readable(read, history, room, file)?)
    }
}

/// The number of references from one message. An edit adds its references before it removes the earlier ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FileMessageRow(u32);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomFileRow {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DroppedRoomRow {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UnreferencedRow {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReleasedRow {}

impl FileRow {
    fn is_unreferenced(&self) -> bool {
        self.rooms == 0
            && self.avatars == 0
            && self.retained_avatars.0 == 0
            && self.items.0.is_empty()
            && !self.is_kept.0
            && !self.is_shown_to_all()
    }
}

/// Keeps a new upload of the caller until the caller sends it in a message.
pub(crate) fn keep<V: View>(context: &mut Context<'_, V>, file: FileId) -> Result<(), Stop> {
    let row = context
        .read()
        .row(at::File { file })?
        .filter(|row| row.sender == context.caller.id);
    let row = row.ok_or(Refusal::NoFile { file })?;
    if row.is_unreferenced() {
        put(
            context,
            FileRow {
                is_kept: Since(true),
                ..row
            },
        );
        context.touch(Touched::Files);
    }
    Ok(())
}

/// Stops keeping an upload that the caller has uploaded and now names. The migration must first count its older references.
pub(super) fn end_keeping<V: View>(context: &Context<'_, V>, row: &mut FileRow) -> Result<(), Fatal> {
    if row.is_kept.0 && row.sender == context.caller.id {
        row.is_kept.0 = !owner_index::is_complete(&context.read())?;
    }
    Ok(())
}

/// Writes a file's row and updates its entry in the removal queue.
pub(super) fn put<V: View>(context: &mut Context<'_, V>, mut row: FileRow) {
    let file = row.file.id;
    if let Some(goes_ms) = row.remove_at_ms.take() {
        dequeue(context, at::Unnamed { goes_ms, file });
    }
    if row.is_unreferenced() {
        let unused_ms = context.now_ms().max(row.scheduled_ms.0);
        let goes_ms = unused_ms.saturating_add(UNREFERENCED_TTL_MS);
        context.put(at::Unnamed { goes_ms, file }, &UnreferencedRow {});
        row.remove_at_ms = Some(goes_ms);
    }
    context.put(at::File { file }, &row);
}

/// Makes the time for which a file without references is kept begin in `wait_ms` at the earliest. From cluster version
/// 7 on, that also holds if the file loses its references later.
pub(crate) fn delay_removal<V: View>(context: &mut Context<'_, V>, file: FileId, wait_ms: u64) -> Result<(), Fatal> {
    let Some(mut row) = context.read().row(at::File { file })? else {
        return Ok(());
    };
    let due_ms = context.now_ms().saturating_add(wait_ms);
    let scheduled_ms = context.since(due_ms);
    if let Some(goes_ms) = row.remove_at_ms {
        // Keep a `Released` row, so that an erasure of the disks still finds the file of a redacted message.
        context.delete(at::Unnamed { goes_ms, file });
        let goes_ms = due_ms.saturating_add(UNREFERENCED_TTL_MS);
        context.put(at::Unnamed { goes_ms, file }, &UnreferencedRow {});
        row.remove_at_ms = Some(goes_ms);
    } else if scheduled_ms == row.scheduled_ms {
        return Ok(());
    }
    context.put(at::File { file }, &FileRow { scheduled_ms, ..row });
    Ok(())
}

/// Like [`put`], for a file that has just lost a reference.
pub(super) fn put_released<V: View>(context: &mut Context<'_, V>, row: FileRow) {
    if row.is_unreferenced() && context.version >= DISK_ERASURE {
        context.put(at::Released { file: row.file.id }, &ReleasedRow {});
    }
    put(context, row);
}

/// Takes a file out of the removal queue.
pub(super) fn dequeue<V: View>(context: &mut Context<'_, V>, entry: at::Unnamed) {
    context.delete(entry);
    if context.version >= DISK_ERASURE {
        context.delete(at::Released { file: entry.file });
    }
}

/// Adds references to the files of the message `seq`, and returns the packed files for the message row. The caller must be
/// allowed to read the room. `forwarded` counts other users' files across the whole send.
pub(crate) fn add_references<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    seq: Seq,
    files: &[FileId],
    forwarded: &mut u64,
) -> Result<Vec<u8>, Stop> {
    let mut named = Vec::with_capacity(files.len());
    for &file in files {
        let read = context.read();
        let row = read.row(at::File { file })?.ok_or(Refusal::UnknownFile { file })?;
        let here = read.row(at::FileRoom { file, room })?;
        named.push(row.file.clone());
        check_forwarding(context, room, &row, here, forwarded)?;
        if here.is_none() && row.rooms < FILE_ROOMS_MAX && row.sender != context.caller.id {
            check_share(context, &row)?;
        }
        count_message(context, room, seq, &row, here)?;
        count_room(context, room, row, here)?;
    }
    Ok(pack(&named))
}

/// Checks that the caller may bring another user's file into the room, and counts it in `forwarded`.
fn check_forwarding<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    row: &FileRow,
    here: Option<FileRoomRow>,
    forwarded: &mut u64,
) -> Result<(), Stop> {
    let is_others = row.sender != context.caller.id && !context.caller.is_root();
    if !is_others || !here.map_or(Ok(true), |here| is_hidden(context, room, row.file.id, here))? {
        return Ok(());
    }
    // Ignore admin rights. Otherwise an admin could post the file to their own room and read it there unaudited.
    if !may_read_as_user(&context.read(), &context.caller, row)? {
        return Err(Refusal::UnknownFile { file: row.file.id }.into());
    }
    *forwarded += 1;
    if *forwarded > FORWARDED_MAX {
        return Err(Refusal::TooManyForwarded {
            files_max: FORWARDED_MAX,
        }
        .into());
    }
    Ok(())
}

pub(super) fn counted_for<V: View>(context: &Context<'_, V>) -> Since<7, Option<UserId>> {
    Since(totals::has_share(context).then_some(context.caller.id))
}

/// Keeps one reader from using up the rooms of another user's file.
pub(super) fn check_share<V: View>(context: &Context<'_, V>, row: &FileRow) -> Result<(), Stop> {
    Total::FileRooms.check_share(context, row.rooms as usize, || {
        let is_own = |_: &[u8], here: FileRoomRow| Ok(usize::from(here.counted_for.0 == Some(context.caller.id)));
        let group = KeyGroup::of::<at::FileRoom>(row.file.id);
        Ok(context
            .read()
            .map_group(&group, FILE_ROOMS_MAX as usize, is_own)?
            .iter()
            .sum())
    })
}

/// Counts the message `seq` among the room's messages with the file.
fn count_message<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    seq: Seq,
    row: &FileRow,
    here: Option<FileRoomRow>,
) -> Result<(), Fatal> {
    let is_forwarded = row.sender != context.caller.id && here.is_none_or(|here| here.is_forwarded.0);
    // An edit can add a file to a message that is older than others with the file.
    let last_seq = match here.map(|here| here.last_seq.0) {
        None => seq,
        Some(Some(known)) => seq.max(known),
        Some(None) => seq.max(context.read().tail(room)?.last_seq),
    };
    let here = FileRoomRow {
        messages: here.map_or(0, |here| here.messages) + 1,
        last_seq: context.since(Some(last_seq)),
        is_forwarded: context.since(is_forwarded),
        is_indexed: context.since(true),
        events: here.unwrap_or_default().events,
        last_unindexed: context.since(here.and_then(|here| here.last_unindexed())),
        counted_for: match here {
            Some(here) => here.counted_for,
            None if is_forwarded => counted_for(context),
            None => Since(None),
        },
    };
    let file = row.file.id;
    context.put(at::FileRoom { file, room }, &here);
    if here.is_indexed.0 {
        let key = at::FileMessage { room, file, seq };
        let count = context.read().row(key)?.map_or(0, |row| row.0);
        context.put(key, &FileMessageRow(count + 1));
    }
    Ok(())
}

/// Counts the room in the file's row if the file is new to the room. An upload is no longer [kept](keep) once its uploader
/// has sent it.
fn count_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    mut row: FileRow,
    here: Option<FileRoomRow>,
) -> Result<(), Stop> {
    let file = row.file.id;
    if here.is_none() {
        if row.rooms >= FILE_ROOMS_MAX {
            return Err(Refusal::FileInTooManyRooms {
                file,
                rooms_max: FILE_ROOMS_MAX,
            }
            .into());
        }
        row.rooms += 1;
        context.put(at::RoomFile { room, file }, &RoomFileRow {});
    }
    let ends_keeping = row.is_kept.0 && row.sender == context.caller.id;
    if here.is_none() || ends_keeping {
        row.is_kept.0 &= !ends_keeping;
        put(context, row);
    }
    Ok(())
}

/// Returns whether all the room's messages with the file are hidden from the caller, without an admin's rights.
fn is_hidden<V: View>(context: &Context<'_, V>, room: RoomId, file: FileId, here: FileRoomRow) -> Result<bool, Fatal> {
    let read = context.read();
    let found = read.require(at::RoomName {
        name: &read.room(room)?.name,
    })?;
    let mut who = context.caller.clone();
    if context.version >= HIDDEN_FILES {
        who.role = UserRole::User;
    }
    let history = History::of(&read, &who, &found)?;
    Ok(!here.is_readable(&read, &history, at::FileRoom { file, room })?)
}

/// Removes the file references of a message that is being redacted or removed.
pub(crate) fn remove_references<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    packed: &[u8],
) -> Result<(), Fatal> {
    for file in unpack(packed)?.into_iter().filter(|file| !file.is_removed()) {
        let file = file.id;
        let key = at::FileMessage { room, file, seq };
        match context.read().row(key)? {
            Some(FileMessageRow(count @ 2..)) => context.put(key, &FileMessageRow(count - 1)),
            Some(_) => context.delete(key),
            None => {}
        }
        let key = at::FileRoom { file, room };
        let row = context.read().require(key)?;
        match row.messages - 1 {
            0 if row.events.0 == 0 => release_from_room(context, room, file)?,
            messages => context.put(key, &FileRoomRow { messages, ..row }),
        }
    }
    Ok(())
}

/// Removes a room's reference to a file, once no message in the room refers to it.
pub(super) fn release_from_room<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    file: FileId,
) -> Result<(), Fatal> {
    context.delete(at::FileRoom { file, room });
    context.delete(at::RoomFile { room, file });
    // The file may have been deleted, and a repeated upload may have added its id again.
    if let Some(mut row) = context.read().row(at::File { file })? {
        row.rooms = row.rooms.saturating_sub(1);
        put_released(context, row);
    }
    Ok(())
}

/// Queues a deleted room, so that later `SweepFiles` commands remove its references to files. There may be too many
/// references to remove here.
pub(crate) fn drop_room<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    let range = KeyGroup::of::<at::RoomFile>(room).range(context.space);
    if context.version >= FILES && !context.state.scan(&range.start, &range.end, false, 1)?.is_empty() {
        context.put(at::DroppedRoom { room }, &DroppedRoomRow {});
    }
    Ok(())
}

/// Moves a user's avatar reference from one file to another. `from` and `to` may also be URLs or `None`.
pub(crate) fn change_avatar<V: View>(
    context: &mut Context<'_, V>,
    from: Option<&str>,
    to: Option<&str>,
) -> Result<(), Stop> {
    if from == to {
        return Ok(());
    }
    if let Some(Ok(file)) = to.map(str::parse) {
        let read = context.read();
        let mut row = read.row(at::File { file })?.ok_or(Refusal::UnknownFile { file })?;
        // All users can read an avatar. Ignore admin rights, as for a message.
        let is_allowed = match context.version < AVATAR_ACCESS || context.caller.is_root() {
            true => may_read(&read, &context.caller, &row)?,
            false => may_read_as_user(&read, &context.caller, &row)?,
        };
        if !is_allowed {
            return Err(Refusal::UnknownFile { file }.into());
        }
        row.avatars += 1;
        end_keeping(context, &mut row)?;
        put(context, row);
    }
    if let Some(Ok(file)) = from.map(str::parse)
        && let Some(mut row) = context.read().row(at::File { file })?
    {
        row.avatars = row.avatars.saturating_sub(1);
        put_released(context, row);
    }
    Ok(())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetainedAvatar {
    Hold,
    Restore,
    Release,
}

/// Counts the reference of a retained user to an avatar. Returns false if that was a file which no longer exists.
pub(crate) fn retained_avatar<V: View>(
    context: &mut Context<'_, V>,
    avatar: Option<&str>,
    change: RetainedAvatar,
) -> Result<bool, Fatal> {
    let Some(Ok(file)) = avatar.map(str::parse) else {
        return Ok(true);
    };
    let Some(mut row) = context.read().row(at::File { file })? else {
        return Ok(false);
    };
    row.retained_avatars.0 = match change {
        RetainedAvatar::Hold => row.retained_avatars.0 + 1,
        RetainedAvatar::Restore | RetainedAvatar::Release => row.retained_avatars.0.saturating_sub(1),
    };
    row.avatars += u64::from(change == RetainedAvatar::Restore);
    put_released(context, row);
    context.touch(Touched::Files);
    Ok(true)
}
