//! A user's notes: a direct room whose only member is that user.

use super::{DirectRow, OpenDirect, free_name, room_with};
use crate::accounts::authentication::check_has_feed;
use crate::chat::hiding;
use crate::chat::rooms::{self, NewRoom};
use crate::engine::apply::DirectRoom;
use crate::engine::prelude::*;
use crate::entity::{Role, RoomKind};
use crate::policy::quota::{self, Quota};

/// The cluster version that brought notes.
const NOTES: u32 = 6;

/// Like [`OpenDirect`], for the caller's notes.
///
/// ```script
/// raise-version 6
/// create-user ada
/// create-user ben
/// @ada OpenNotes
/// @ada send direct:1:1 milk
/// @ada OpenNotes
/// @ada put-member direct:1:1 ben
/// @ben send direct:1:1 tea
/// ---
/// 1 @0 version=6
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 made room direct:1:1 id=1 direct rev=3 by=ada members=1 seqs=0..0 created_at=0 title="Notes"
/// 5 @4 sent direct:1:1 seq=1 rev=4 at=0 by=ada
/// 6 @4 room direct:1:1 id=1 direct rev=4 by=ada members=1 seqs=1..1 created_at=0 title="Notes"
/// 7 @4 refused Conflict: the members of the direct room "direct:1:1" are fixed
/// 8 @4 refused NotFound: there is no room "direct:1:1"
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenNotes;

impl Rules for OpenNotes {
    const PROPERTIES: Properties = Properties::new(NOTES, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CreateRoom)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<DirectRoom>, Stop> {
        let (read, user, name) = (context.read(), context.caller.id, context.caller.name.clone());
        check_has_feed(&read, &context.caller)?;
        let key = at::Direct { one: user, two: user };
        let found = match read.row(key)? {
            Some(DirectRow { room }) => room_with(&read, room, &[(user, name.as_str())])?,
            None => None,
        };
        context.check_conditions(found.as_ref().map(|room| room.rev))?;
        if let Some(room) = found {
            hiding::set_hidden(context, &room.room, &name, false)?;
            return Ok(Applied::new(DirectRoom { room, created: false }));
        }
        let beginning = NewRoom {
            name: free_name(&read, key)?,
            kind: RoomKind::Direct,
            // Without a title, clients would look for the name of a second member.
            title: Some("Notes".to_owned()),
            attributes: None,
        };
        quota::charge(context, Quota::DirectRooms, 1)?;
        let role = if context.caller.is_guest {
            Role::Member
        } else {
            Role::Owner
        };
        let room = rooms::insert(context, beginning, &[(name, user, role)])?;
        context.put(key, &DirectRow { room: room.id });
        Ok(Applied::new(DirectRoom { room, created: true }))
    }
}

/// Returns whether the room is the user's notes.
pub(crate) fn are_of<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, user: UserId) -> Result<bool, Fatal> {
    Ok(read.row(at::Direct { one: user, two: user })? == Some(DirectRow { room }))
}

impl Idempotent for OpenNotes {
    fn to_record(answer: &DirectRoom, now_ms: u64) -> StoredResult {
        OpenDirect::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<DirectRoom, Stop> {
        let user = now.who.name.clone();
        OpenDirect { user }.replay(kept, now)
    }
}
