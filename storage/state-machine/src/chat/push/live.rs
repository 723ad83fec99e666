//! A room and a message as the [rule](super::rule) needs them. They are read once for all members.

use std::cell::OnceCell;
use std::sync::Arc;

use super::content::{Body, Content, Event};
use super::keywords::{Keywords, OwnWords};
use super::rule::{self, Concern, Read};
use crate::chat::calls::{CallRow, KIND_CALL};
use crate::chat::invitations::InvitationRow;
use crate::chat::mentions;
use crate::chat::mentions::edited::EverMentionedRow;
use crate::chat::messages::{KIND_SYSTEM, reminders};
use crate::chat::receipts::is_counted;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;

pub(crate) struct Room {
    pub(super) id: RoomId,
    pub(super) row: RoomRow,
    pub(super) tail: RoomTailRow,
    pub(super) is_direct: bool,
    /// In a direct chat whose second person has not joined yet, that person.
    pub(super) invitee: Option<UserId>,
}

impl Room {
    pub(super) fn find(read: &Read<'_>, id: RoomId) -> Result<Option<Self>, Fatal> {
        let (Some(row), Some(tail)) = (read.row(at::Room { room: id })?, read.row(at::RoomTail { room: id })?) else {
            return Ok(None);
        };
        let is_direct = rule::is_direct(read, &row, &tail)?;
        let mut invited = Vec::new();
        if is_direct && tail.members == 1 {
            invited = read.map_group(&KeyGroup::of::<at::Invitation>(id), 2, |key, _: InvitationRow| {
                Ok(at::Invitation::decode(key)?.user)
            })?;
        }
        Ok(Some(Self {
            id,
            row,
            tail,
            is_direct,
            invitee: invited.pop().filter(|_| invited.is_empty()),
        }))
    }
}

/// A message that still exists and is not redacted.
pub(crate) struct LiveMessage {
    pub(super) seq: Seq,
    pub(super) row: MessageRow,
    /// Root stands for the whole room.
    pub(super) mentioned: Vec<UserId>,
    pub(super) edits: EverMentionedRow,
    /// The call, if the message is the room's latest call, and that call rings or has rung.
    pub(super) call: Option<CallRow>,
    is_notifiable: OnceCell<bool>,
    words: OnceCell<OwnWords>,
    body: OnceCell<Arc<Body>>,
}

impl LiveMessage {
    pub(super) fn find(read: &Read<'_>, room: &Room, seq: Seq) -> Result<Option<Self>, Fatal> {
        let room = room.id;
        // The rule applies each user's history.
        let row = read.unrestricted().row(at::Message { room, seq })?;
        let Some(row) = row.filter(|row| row.redacted_at_ms.is_none()) else {
            return Ok(None);
        };
        let edits = match row.edited_at_ms {
            Some(_) => read.row(at::EverMentioned { room, seq })?.unwrap_or_default(),
            None => EverMentionedRow::default(),
        };
        let call = match row.kind == KIND_CALL {
            true => read
                .row(at::Call { room })?
                .filter(|call| call.seq == seq && call.rings()),
            false => None,
        };
        Ok(Some(Self {
            seq,
            mentioned: mentions::mentioned_users(read, row.mentions.0.as_deref())?,
            edits,
            call,
            is_notifiable: OnceCell::new(),
            row,
            words: OnceCell::new(),
            body: OnceCell::new(),
        }))
    }

    /// Returns the revision in which the message became complete, which is when it notifies. A call notifies when it
    /// starts, and again if it is missed.
    pub(super) fn completed_rev(&self) -> Option<Revision> {
        let missed_rev = self.call.as_ref().and_then(CallRow::missed_rev);
        match self.row.streaming.0 {
            Streaming::Never => missed_rev.or(Some(self.row.head.created_rev)),
            streaming => streaming.ended_rev(),
        }
    }

    /// Returns whether the message is neither an import nor a system message.
    pub(super) fn is_notifiable(&self, read: &Read<'_>, room: &Room) -> Result<bool, Fatal> {
        if let Some(known) = self.is_notifiable.get() {
            return Ok(*known);
        }
        let found = is_live_talk(read, (room.id, &room.tail), self.seq, &self.row)?;
        Ok(*self.is_notifiable.get_or_init(|| found))
    }

    pub(super) fn mentions_room(&self) -> bool {
        self.mentioned == [UserId::ROOT]
    }

    /// Nobody mentions themselves.
    pub(super) fn mentions(&self, user: UserId) -> bool {
        user != self.row.sender && (self.mentions_room() || self.mentioned.contains(&user))
    }

    /// Returns the edit that first mentioned the user, if the message still does.
    pub(super) fn edit_that_mentions(&self, user: UserId) -> Option<Revision> {
        self.edits.added_rev(user).filter(|_| self.mentions(user))
    }

    pub(super) fn has_one_of(&self, keywords: &Keywords) -> bool {
        !keywords.is_empty() && keywords.occur_in(self.words.get_or_init(|| OwnWords::of(&self.row)))
    }

    pub(super) fn is_ringing_for(&self, user: UserId) -> bool {
        self.call.as_ref().is_some_and(|call| call.rings_for(user))
    }

    pub(super) fn is_missed_call(&self) -> bool {
        self.call.as_ref().is_some_and(|call| call.missed_rev().is_some())
    }

    /// Keeps a body that was read from this message before, if it still holds.
    pub(super) fn reuse(&mut self, read: &Read<'_>, earlier: &Arc<Body>) -> Result<(), Fatal> {
        self.body = Body::of(read, &self.row, Some(earlier))?.into();
        Ok(())
    }

    /// Returns what to tell a user whom the message concerns.
    pub(super) fn content(&self, read: &Read<'_>, room: RoomId, user: UserId, why: Concern) -> Result<Content, Fatal> {
        let event = match why {
            Concern::Reminder => Event::Reminder,
            _ if self.is_ringing_for(user) => Event::RingingCall,
            _ if self.is_missed_call() => Event::MissedCall,
            _ => Event::Message,
        };
        if event == Event::Reminder
            && let Some(message) = reminders::quoted(read, (room, self.seq), &self.row)?
        {
            return Content::of_message(read, user, event, room, &self.row, Body::of(read, &message, None)?);
        }
        let body = match self.body.get() {
            Some(known) => known,
            None => {
                let body = Body::of(read, &self.row, None)?;
                self.body.get_or_init(|| body)
            }
        };
        Content::of_message(read, user, event, room, &self.row, Arc::clone(body))
    }
}

/// Returns whether the message exists, and is neither redacted, an import nor a system message.
pub(crate) fn is_notifiable(read: &Read<'_>, room: RoomId, seq: Seq) -> Result<bool, Fatal> {
    let row = read.unrestricted().row(at::Message { room, seq })?;
    match (read.row(at::RoomTail { room })?, row) {
        (Some(tail), Some(row)) if row.redacted_at_ms.is_none() => is_live_talk(read, (room, &tail), seq, &row),
        _ => Ok(false),
    }
}

fn is_live_talk(
    read: &Read<'_>,
    (room, tail): (RoomId, &RoomTailRow),
    seq: Seq,
    row: &MessageRow,
) -> Result<bool, Fatal> {
    if row.thread.0.is_some() {
        return Ok(row.kind != KIND_SYSTEM && read.row(at::ImportedAnswer { room, seq })?.is_none());
    }
    is_counted(read, (room, tail), seq, row.count.0)
}
