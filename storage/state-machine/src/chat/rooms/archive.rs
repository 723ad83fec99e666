//! Archived rooms. Nobody adds anything to them. People can still read them, join, leave, and remove things.

use crate::chat::refusal::ChatRefusal;
use crate::engine::prelude::*;
use crate::entity::Role;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::names;
use crate::policy::quota;

/// The cluster version that brought archived rooms.
const ARCHIVE: u32 = 6;

/// Archives a room, or opens it again. For its owners.
///
/// ```script
/// raise-version 6
/// create-user ada
/// create-user ben
/// @ada create-room den group members=ben
/// @ben send den hello
/// @ben ArchiveRoom den true
/// @ada ArchiveRoom den true
/// send den more
/// @ben React den 1 tea true
/// @ada PinMessage den 1 true
/// @ada update-room den title=Den
/// @ben redact den 1
/// @ada ArchiveRoom den false
/// @ben send den again
/// ---
/// 1 @0 version=6
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=1 group rev=3 by=ada members=2 seqs=0..0 created_at=0
/// 5 @4 sent den seq=1 rev=4 at=0 by=ben
/// 6 @4 refused Forbidden: only owners may archive or unarchive a room
/// 7 @5 changed
/// 8 @5 refused Forbidden cause=read_only: the room is archived: an owner can unarchive it
/// 9 @5 refused Forbidden cause=read_only: the room is archived: an owner can unarchive it
/// 10 @5 refused Forbidden cause=read_only: the room is archived: an owner can unarchive it
/// 11 @5 refused Forbidden cause=read_only: the room is archived: an owner can unarchive it
/// 12 @6 deleted
/// 13 @7 changed
/// 14 @8 sent den seq=2 rev=8 at=0 by=ben
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ArchiveRoom {
    pub room: String,
    pub archived: bool,
}

impl Rules for ArchiveRoom {
    const PROPERTIES: Properties = Properties::new(ARCHIVE, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let action = match self.archived {
            true => AuditAction::ArchiveRoom,
            false => AuditAction::UnarchiveRoom,
        };
        Audit::of(action).room(&self.room)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let found = read.accessible_room(&context.caller, &self.room)?;
        if read.role(&context.caller, found.room)? != Some(Role::Owner) {
            return Err(ChatRefusal::ArchiveForbidden.into());
        }
        let (before, mut tail) = (read.room(found.room)?, read.tail(found.room)?);
        context.check_conditions(Some(tail.rev))?;
        if found.is_direct() {
            return Err(ModerationRefusal::PostingInDirectRoom.into());
        }
        let is_archived = Since(self.archived);
        if found.is_archived != is_archived {
            quota::charge_messages(context, 1, 0)?;
            context.put(at::RoomName { name: &self.room }, &RoomNameRow { is_archived, ..found });
            let after = RoomRow {
                is_archived,
                ..before.clone()
            };
            super::store_changed(context, found.room, &mut tail, &before, &after)?;
        }
        Ok(Applied::new(Changed))
    }
}
