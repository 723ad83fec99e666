//! Who may read a file: its sender, whoever may read a message that names it, and everybody if it is an avatar.

use super::naming::FILE_ROOMS_MAX;
use super::{File, FileId, FileRow, LinkKey};
use crate::entity::UserRole;
use crate::ids::UserId;
use crate::keys::{Group, Place, at};
use crate::query::{Ask, State};
use crate::read::{Reader, Who};
use crate::refusal::Refusal;
use crate::rejection::{Fatal, Rejection, Stop, settle};
use crate::view::View;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetFile {
    pub file: FileId,
    /// Root asks whether this user may read it: a link is worth no more than the rights of whoever made it.
    pub on_behalf_of: Option<UserId>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Readable {
    pub file: File,
    pub reader: UserId,
    pub link_key: LinkKey,
}

impl Ask for GetFile {
    type Answer = Readable;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, State { read, who, .. }: &State<'_>) -> Result<Readable, Stop> {
        let file = self.file;
        let row = read.row(at::File { file })?.ok_or(Refusal::NoFile { file })?;
        // A copy, because the audit has told of the link when it was made.
        let other = match self.on_behalf_of.filter(|_| who.is_root()) {
            None => None,
            Some(UserId::ROOT) => Some(who.clone()),
            Some(id) => {
                let user = read.row(at::User { user: id })?.ok_or(Refusal::FileOfOthers { file })?;
                Some(Who {
                    id,
                    name: user.name,
                    role: user.role.0,
                    ..who.clone()
                })
            }
        };
        let who = other.as_ref().unwrap_or(who);
        if !may_read(read, who, &row)? {
            return Err(Refusal::FileOfOthers { file }.into());
        }
        Ok(Readable {
            file: row.file,
            reader: who.id,
            link_key: row.link_key,
        })
    }
}

/// The audit tells only of what an admin could not have read as a plain user.
pub(super) fn may_read<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who, row: &FileRow) -> Result<bool, Fatal> {
    if is_for(read, who, row)? {
        return Ok(true);
    }
    who.was_admin.set(who.is_admin());
    Ok(who.is_admin())
}

/// Without the rights of an admin. Costs a few rows for each room that names the file, however many messages do.
pub(super) fn is_for<V: View + ?Sized>(read: &Reader<'_, V>, who: &Who, row: &FileRow) -> Result<bool, Fatal> {
    if row.sender == who.id || row.avatars > 0 {
        return Ok(true);
    }
    let plain = Who {
        role: UserRole::User,
        ..who.clone()
    };
    let range = Group::of::<at::FileRoom>(row.file.id).range(read.space);
    for (key, _) in read
        .view
        .scan(&range.start, &range.end, false, FILE_ROOMS_MAX as usize)?
    {
        let room = at::FileRoom::decode(&key)?.room;
        // A deleted room is listed until the sweep comes to it.
        let Some(room) = read.row(at::Room { room })? else {
            continue;
        };
        let found = read.must(at::RoomName { name: &room.name })?;
        if settle(read.check_inside(&plain, &room.name, &found))?.is_ok() && !plain.was_admin.take() {
            return Ok(true);
        }
    }
    Ok(false)
}
