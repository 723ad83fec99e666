//! Pressing a button. A press has one row, which goes with its message, or else once the journal has passed it.
//!
//! It is no event of the room, because members do not see it. The journal and a private event of the message's author
//! refer to the row.

use super::{BUTTONS, check_id, unpack};
use crate::chat::refusal::ChatRefusal;
use crate::chat::{posting, previews};
use crate::engine::journal;
use crate::engine::prelude::*;
use crate::engine::private_events::{self, PrivateEvent};
use crate::names;
use crate::policy::quota;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PressRow {
    pub(crate) user: UserId,
    button: String,
    option: Option<String>,
    message_rev: Revision,
    at_ms: u64,
}

/// A press, as the message's author gets it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Press {
    pub room: String,
    pub seq: Seq,
    pub rev: Revision,
    /// The revision that the message had when its button was pressed.
    pub message_rev: Revision,
    pub button: String,
    pub option: Option<String>,
    /// The present name of the user who pressed.
    pub user: String,
    pub user_id: UserId,
    pub at_ms: u64,
}

/// Presses a button, or chooses an option of a list. For anyone who may write in the room.
///
/// ```script
/// raise-version 7
/// create-user bot
/// create-user ada
/// create-user ben
/// @ada create-room ops group
/// @ada put-member ops bot
/// @bot SendButtons ops 1 Deploy? None None None None None None false 2 yes Yes 0 0 to Where 0 1 eu Europe
/// @ada PressButton ops 1 yes None
/// @ada PressButton ops 1 to Some eu
/// # The message must offer exactly this.
/// @ada PressButton ops 1 no None
/// @ada PressButton ops 1 to None
/// @ada PressButton ops 1 to Some us
/// @ada PressButton ops 1 yes Some eu
/// @ben PressButton ops 1 yes None
/// # An author who was removed learns nothing more about the room.
/// @ada remove-member ops bot
/// @ada PressButton ops 1 yes None
/// @ada redact ops 1
/// @ada PressButton ops 1 yes None
/// ---
/// 1 @0 version=7
/// 2 @1 user bot id=1 rev=1 created_at=0
/// 3 @2 user ada id=2 rev=2 created_at=0
/// 4 @3 user ben id=3 rev=3 created_at=0
/// 5 @4 room ops id=1 group rev=4 by=ada members=1 seqs=0..0 created_at=0
/// 6 @5 joined member bot rev=5 joined_at=0 joined_seq=0
/// 7 @6 sent ops seq=1 rev=6 at=0 by=bot
/// 8 @7 changed
/// 9 @8 changed
/// 10 @8 refused Conflict: the message has no such button or option: it may have changed, and a list needs an `option`
/// 11 @8 refused Conflict: the message has no such button or option: it may have changed, and a list needs an `option`
/// 12 @8 refused Conflict: the message has no such button or option: it may have changed, and a list needs an `option`
/// 13 @8 refused Conflict: the message has no such button or option: it may have changed, and a list needs an `option`
/// 14 @8 refused NotAMember: you are not a member of the room "ops"
/// 15 @9 deleted
/// 16 @9 refused Conflict: the author of the message has left, so nobody would get the press
/// 17 @10 deleted
/// 18 @10 refused Conflict: the message has no such button or option: it may have changed, and a list needs an `option`
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PressButton {
    pub room: String,
    pub seq: Seq,
    pub button: String,
    pub option: Option<String>,
}

impl Rules for PressButton {
    const PROPERTIES: Properties = Properties::new(BUTTONS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_id("button", &self.button)?;
        self.option.as_ref().map_or(Ok(()), |id| check_id("option", id))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who, seq) = (context.read(), &context.caller, self.seq);
        let found = read.accessible_room(who, &self.room)?;
        let message = read.require_message(who, &found, &self.room, seq)?;
        posting::check_message(&read, who, &found)?;
        let (room, author) = (found.room, message.sender);
        previews::check_conditions(context, (room, seq), &message)?;
        let is_offered = unpack(&message.buttons.0)?.iter().any(|button| {
            let has_option = |id: &String| button.options.iter().any(|option| option.id == *id);
            button.id == self.button && self.option.as_ref().map_or(button.options.is_empty(), has_option)
        });
        if !is_offered {
            return Err(ChatRefusal::NoSuchButton.into());
        }
        if !may_read(&read, author, (&self.room, &found), context.now_ms())? {
            return Err(ChatRefusal::AuthorGone.into());
        }
        let row = PressRow {
            user: who.id,
            button: self.button,
            option: self.option,
            message_rev: message.rev,
            at_ms: context.wall_ms,
        };
        quota::charge_messages(
            context,
            1,
            row.button.len() + row.option.as_ref().map_or(0, String::len),
        )?;
        let rev = context.rev;
        context.put(at::Press { room, seq, rev }, &row);
        // Consumer groups and hooks skip the journal while this revision stays the same.
        let mut tail = context.read().tail(room)?;
        tail.feed_rev.0 = rev;
        context.put(at::RoomTail { room }, &tail);
        private_events::record(context, author, PrivateEvent::Pressed { room, seq })?;
        context.touch(Touched::Press { room, seq, author });
        Ok(Applied::new(Changed))
    }
}

/// Returns whether the author of a message still has access to its room. A suspension may end, so it does not count.
fn may_read<V: View + ?Sized>(
    read: &Reader<'_, V>,
    author: UserId,
    (name, found): (&str, &RoomNameRow),
    now_ms: u64,
) -> Result<bool, Fatal> {
    let Some(row) = read.row(at::User { user: author })?.filter(|row| !row.is_deleting.0) else {
        return Ok(author == UserId::ROOT);
    };
    let author = read.caller_of(ResolvedUser::of(author, row), now_ms)?;
    Ok(split_fatal(read.check_room_access(&author, name, found))?.is_ok())
}

/// Returns a press, unless its message, its room or its user is gone. The caller decides who gets it.
pub(crate) fn find<V: View + ?Sized>(read: &Reader<'_, V>, key: at::Press) -> Result<Option<Press>, Fatal> {
    let (Some(row), Some(room)) = (read.unrestricted().row(key)?, read.row(at::Room { room: key.room })?) else {
        return Ok(None);
    };
    let user = match row.user {
        UserId::ROOT => Some(names::ROOT.to_owned()),
        user => read.row(at::User { user })?.map(|user| user.name),
    };
    Ok(user.map(|user| Press {
        room: room.name,
        seq: key.seq,
        rev: key.rev,
        message_rev: row.message_rev,
        button: row.button,
        option: row.option,
        user,
        user_id: row.user,
        at_ms: row.at_ms,
    }))
}

/// Returns whether the journal has passed the press, so that no reader can reach it any more.
pub(crate) fn is_unused<V: View + ?Sized>(read: &Reader<'_, V>, key: at::Press) -> Result<bool, Fatal> {
    Ok(journal::start(read.view, read.space)?.is_some_and(|start| key.rev <= start))
}
