//! Asynchronous uploads. A client reserves a file's id, and may name it in events before the bytes have arrived.

use std::collections::BTreeSet;

use super::MEDIA;
use crate::access::event_ids::Point;
use crate::access::room_state;
use crate::chat::{checks, files};
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::version::SANCTIONS;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::rows::OriginalRow;
use crate::matrix::send::attach_late_file;

/// How long an id waits for its bytes, on the replicated clock.
pub const RESERVATION_TTL_MS: u64 = 24 * 3_600_000;
/// The maximum number of a user's reservations. Further ones are refused.
const USER_RESERVATIONS_MAX: usize = 20;
/// The maximum number of events that wait for one file. Further ones give no access to it.
const EVENTS_MAX: usize = 32;
/// Each new reservation checks this many others, and deletes the expired ones.
const SWEPT_MAX: usize = 4;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReservationRow {
    user: UserId,
    expires_ms: u64,
    /// The user's events that name the file, as keys of `EventFiles`.
    events: Vec<(RoomId, Seq, Point)>,
}

/// Reserves a random id for an upload of the caller.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReserveUpload {
    pub file: FileId,
}

impl Rules for ReserveUpload {
    const PROPERTIES: Properties = Properties::new(MEDIA, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        crate::matrix::begin(context)?;
        let (file, user, now_ms) = (self.file, context.caller.id, context.now_ms());
        let read = context.read();
        if read.row(at::File { file })?.is_some() || read.row(at::Reservation { file })?.is_some() {
            return Err(Refusal::UploadAgain.into());
        }
        let mut media = read.row(at::UserMedia { user })?.unwrap_or_default();
        for earlier in std::mem::take(&mut media.reserved) {
            media
                .reserved
                .extend(reserver(&read, earlier, now_ms)?.map(|_| earlier));
        }
        MatrixRefusal::TooManyReservations.unless(media.reserved.len() < USER_RESERVATIONS_MAX)?;
        // Ids are random, so the rows after this one are a fair sample.
        let [from, to] = [file, FileId([u8::MAX; 16])].map(|file| at::Reservation { file });
        for (key, other) in read.rows(from..to, false, SWEPT_MAX)? {
            if other.expires_ms <= now_ms {
                context.delete(key);
            }
        }
        media.reserved.push(file);
        context.put(at::UserMedia { user }, &media);
        let row = ReservationRow {
            user,
            expires_ms: now_ms.saturating_add(RESERVATION_TTL_MS),
            events: Vec::new(),
        };
        context.put(at::Reservation { file }, &row);
        context.touch(Touched::Files);
        Ok(Applied::new(Changed))
    }
}

/// Ends the reservation of a file that the caller has now uploaded. The events and the avatar that have waited get it.
/// Without them the file is kept, like any other upload.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FinishUpload {
    pub file: FileId,
}

impl Rules for FinishUpload {
    const PROPERTIES: Properties = Properties::new(MEDIA, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        crate::matrix::begin(context)?;
        let (file, user, read) = (self.file, context.caller.id, context.read());
        let is_uploaded = read.row(at::File { file })?.is_some_and(|row| row.sender == user);
        let row = read
            .row(at::Reservation { file })?
            .filter(|row| is_uploaded && row.user == user);
        let events = row.ok_or(Refusal::NoFile { file })?.events;
        context.delete(at::Reservation { file });
        context.touch(Touched::Files);
        super::avatars::adopt(context, file)?;
        if events.is_empty() {
            files::keep(context, file)?;
        }
        for (room, seq, point) in events {
            let read = context.read();
            let message = read.unrestricted().row(at::Message { room, seq })?;
            let is_there = message.as_ref().map_or(seq == Seq(0), |it| it.redacted_at_ms.is_none());
            if is_there && read.has_room(room)? {
                if let Some(message) = message {
                    remove_unchecked_name(context, (room, seq), file)?;
                    attach_late_file(context, (room, seq), message, file)?;
                }
                files::events::release(context, at::EventFiles { room, seq, point })?;
                super::attach(context, room, point)?;
            }
        }
        Ok(Applied::new(Changed))
    }
}

/// The room's checks saw the message before the file had a name. So the file keeps only a name that the message shows.
fn remove_unchecked_name<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    file: FileId,
) -> Result<(), Fatal> {
    let read = context.read();
    if context.version >= SANCTIONS
        && !checks::applying(&read, &context.caller, room)?.is_empty()
        && let Some(OriginalRow::Event(sent)) = read.unrestricted().row(at::Original { room, seq })?
    {
        let (content, mut row) = (room_state::parse(&sent.content), read.require(at::File { file })?);
        let is_shown = |name: &String| content["filename"] == *name || content["body"] == *name;
        if row.file.name.take_if(|name| !is_shown(name)).is_some() {
            context.put(at::File { file }, &row);
        }
    }
    Ok(())
}

/// Returns the user who may still upload the file.
pub(crate) fn reserver<V: View + ?Sized>(
    read: &Reader<'_, V>,
    file: FileId,
    now_ms: u64,
) -> Result<Option<UserId>, Fatal> {
    let row = read.row(at::Reservation { file })?;
    Ok(row.filter(|row| row.expires_ms > now_ms).map(|row| row.user))
}

/// Makes an event wait for those of its files that its sender has reserved.
pub(super) fn note_event<V: View>(
    context: &mut Context<'_, V>,
    event: at::EventFiles,
    sender: UserId,
    named: &BTreeSet<FileId>,
) -> Result<(), Fatal> {
    let event = (event.room, event.seq, event.point);
    for &file in named {
        if let Some(mut row) = context.read().row(at::Reservation { file })?
            && row.user == sender
            && row.events.len() < EVENTS_MAX
            && !row.events.contains(&event)
        {
            row.events.push(event);
            context.put_invisible(at::Reservation { file }, &row);
        }
    }
    Ok(())
}
