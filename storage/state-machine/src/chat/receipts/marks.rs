//! Marks a room as unread. The mark is private. It changes no receipt and no count, because programs rely on receipts
//! that never decrease. No receipt removes it, because one that was sent before the mark may arrive after it.

use crate::engine::prelude::*;
use crate::names;

/// The cluster version that brought the marks.
pub(crate) const UNREAD_MARKS: u32 = 6;

/// Sets or removes the caller's mark in a room.
///
/// ```script
/// raise-version 6
/// create-user ada
/// @ada create-room den group
/// @ada send den hello
/// @ada MarkUnread den Some 2
/// @ada MarkUnread den Some 1
/// @ada MarkUnread den Some 1
/// @ada MarkUnread den None
/// ---
/// 1 @0 version=6
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 room den id=1 group rev=2 by=ada members=1 seqs=0..0 created_at=0
/// 4 @3 sent den seq=1 rev=3 at=0 by=ada
/// 5 @3 refused Invalid: there is no message 2 yet: the last one is 1
/// 6 @4 changed
/// 7 @4 changed
/// 8 @5 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct MarkUnread {
    pub room: String,
    /// The first message to read again.
    pub from: Option<Seq>,
}

impl Rules for MarkUnread {
    const PROPERTIES: Properties = Properties::new(UNREAD_MARKS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.from == Some(Seq(0)) {
            return Err(Rejection::new(Code::BadRequest, "seq: must be at least 1"));
        }
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        let room = read.accessible_room(who, &self.room)?.room;
        let member = read
            .member(room, who.id, &who.name)?
            .ok_or(Refusal::NotAMember { room: self.room })?;
        context.check_conditions(Some(member.rev))?;
        let last = read.tail(room)?.last_seq;
        if let Some(seq) = self.from.filter(|seq| *seq > last) {
            return Err(Refusal::NoMessageYet { seq, last }.into());
        }
        if member.marked_unread.0 != self.from {
            let marked_unread = Since(self.from);
            super::store_own(
                context,
                room,
                &MemberRow {
                    marked_unread,
                    ..member
                },
            )?;
            context.announce(Change::MarkedUnread(room, self.from.is_some()))?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Like [`MarkUnread`], for a Matrix client, which names no message. Does nothing unless the caller is a member.
pub(crate) fn set_at_end<V: View>(context: &mut Context<'_, V>, room: RoomId, is_marked: bool) -> Result<(), Fatal> {
    let (read, who) = (context.read(), &context.caller);
    if let Some(tail) = read.row(at::RoomTail { room })?
        && let Some(member) = read.member(room, who.id, &who.name)?
        && member.marked_unread.0.is_some() != is_marked
    {
        let marked_unread = Since(is_marked.then_some(tail.last_seq.max(Seq(1))));
        super::store_own(
            context,
            room,
            &MemberRow {
                marked_unread,
                ..member
            },
        )?;
    }
    Ok(())
}
