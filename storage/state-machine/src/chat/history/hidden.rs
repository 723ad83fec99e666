//! Native groups that hide their history. A member then reads only their stays (`access/stays.rs`). Those who were
//! members before keep the whole history.

use std::ops::Range;

use crate::access::event_ids::Point;
use crate::access::stays::{Bound, History, QUICK_MEMBERS_MAX};
use crate::chat::history::visibility::{bound_at, may_hide};
use crate::chat::posting::UpdatePosting;
use crate::chat::rooms;
use crate::engine::prelude::*;
use crate::engine::version::STAYS;
use crate::entity::{Room, RoomKind};

/// Like [`UpdatePosting`], and also says whether the group hides its history. For owners.
///
/// ```script
/// raise-version 6
/// create-user ada
/// create-user ben
/// @ada create-room den group
/// @ada send den before
/// @ada update-room den hide_history=1
/// @ada put-member den ben role=moderator
/// @ada send den after
/// @ben history den
/// @ben update-room den hide_history=0
/// @ada update-room den hide_history=0
/// @ben history den
/// @ada create-room hall public
/// @ada update-room hall hide_history=1
/// ---
/// 1 @0 version=6
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=1 group rev=3 by=ada members=1 seqs=0..0 created_at=0
/// 5 @4 sent den seq=1 rev=4 at=0 by=ada
/// 6 @5 room den id=1 group rev=5 by=ada members=1 seqs=1..1 created_at=0 hides_history=true
/// 7 @6 joined moderator ben rev=6 joined_at=0 joined_seq=1
/// 8 @7 sent den seq=2 rev=7 at=0 by=ada
/// 9 2 ada "after" rev=7 at=0 count=2
/// 9 2..2
/// 10 @7 refused Forbidden: only owners may hide or show the history of a group
/// 11 @8 room den id=1 group rev=8 by=ada members=2 seqs=1..2 created_at=0
/// 12 1 ada "before" rev=4 at=0 count=1
/// 12 2 ada "after" rev=7 at=0 count=2
/// 12 1..2
/// 13 @9 room hall id=2 public rev=9 by=ada members=1 seqs=0..0 created_at=0
/// 14 @9 refused Conflict: hide_history is only for groups, and not for those that a Matrix client has created
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct HideHistory {
    pub posting: UpdatePosting,
    pub hide: bool,
}

impl Rules for HideHistory {
    const PROPERTIES: Properties = Properties::new(STAYS, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let UpdatePosting { update, send, slow_ms } = &self.posting;
        update.audit_with(send.is_some(), slow_ms.is_some(), true)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.posting.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        let UpdatePosting { update, send, slow_ms } = self.posting;
        rooms::update(context, update, send, slow_ms, Some(self.hide))
    }
}

impl Idempotent for HideHistory {
    fn to_record(room: &Room, now_ms: u64) -> StoredResult {
        UpdatePosting::to_record(room, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        self.posting.replay(stored, now)
    }
}

/// Call it when a user joins a room.
pub(crate) fn begin_stay<V: View>(
    context: &mut Context<'_, V>,
    found: &RoomNameRow,
    user: UserId,
) -> Result<(), Fatal> {
    if found.hides_history.0 {
        let (read, room) = (context.read(), found.room);
        let start = Bound::after_messages(Point::before(context.rev), &read.tail(room)?);
        let earlier = History::stored(&read, user, room)?.unwrap_or(History::NONE);
        earlier.with(start..Bound::END).store(context, user, room);
    } else if has_stays(context, found) {
        context.delete_invisible(at::Stays { room: found.room, user });
    }
    Ok(())
}

/// Hides from a member of a direct room what was sent after the revision and until now. The room then hides its history
/// for good, which changes nothing for the other member.
pub(crate) fn hide_since<V: View>(
    context: &mut Context<'_, V>,
    (name, mut found): (&str, RoomNameRow),
    user: UserId,
    since: Revision,
) -> Result<(), Fatal> {
    let (read, room) = (context.read(), found.room);
    let (before, tail) = (&read.room(room)?, read.tail(room)?);
    let end = bound_at(&read, room, &tail, Point::after(since))?;
    let start = Bound::after_messages(Point::before(context.rev), &tail);
    let earlier = History::of_member(&read, user, room)?.until(end);
    earlier.with(start..Bound::END).store(context, user, room);
    let mut row = before.clone();
    (row.hides_history, found.hides_history) = (Since(true), Since(true));
    context.put(at::Room { room }, &row);
    context.put(at::RoomName { name }, &found);
    let after = &row;
    context.announce(Change::RoomChanged { room, before, after })
}

/// Returns whether the room is a native group. It records each leave, because it may hide its history before the user
/// returns.
fn has_stays<V: View>(context: &Context<'_, V>, found: &RoomNameRow) -> bool {
    context.version >= STAYS && found.kind == RoomKind::Group && !found.is_matrix.0
}

/// Call it when a membership ends.
pub(crate) fn end_stay<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let read = context.read();
    let name = &read.room(room)?.name;
    if read.room_named(name)?.is_some_and(|found| has_stays(context, &found)) {
        let end = Bound::after_messages(Point::after(context.rev), &read.tail(room)?);
        History::of_member(&read, user, room)?
            .until(end)
            .store(context, user, room);
    }
    Ok(())
}

/// Returns the messages that a member may read without an admin's rights, in any kind of room. The oldest message that
/// the room has counts as 1.
pub fn readable_parts(view: &dyn View, room: RoomId, user: UserId) -> Result<Vec<Range<u64>>, Fatal> {
    let space = SpaceId::MAIN;
    let read = Reader { view, space };
    let all = read.tail(room)?.seqs();
    let parts = History::of_member(&read, user, room)?.seqs(all.clone());
    let number = |seq: Seq| seq.0 - all.start.0 + 1;
    Ok(parts.iter().map(|part| number(part.start)..number(part.end)).collect())
}

/// Returns those of a room's members who may not read one of its messages. Root only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListExcluded {
    pub room: RoomId,
    pub seq: Seq,
    pub members: Vec<UserId>,
    /// Whether the answer is `None` if many members would have to be read.
    pub must_be_quick: bool,
}

impl TypedQuery for ListExcluded {
    type Answer = Option<Vec<UserId>>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        !self.must_be_quick
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::KeepPlace.only_if(who.is_root())?;
        let mut excluded = Vec::new();
        if may_hide(read, self.room, self.seq)? {
            if self.must_be_quick && self.members.len() > QUICK_MEMBERS_MAX {
                return Ok(None);
            }
            for &user in &self.members {
                if !History::of_member(read, user, self.room)?.has_message(self.seq) {
                    excluded.push(user);
                }
            }
        }
        Ok(Some(excluded))
    }
}
