//! Reminders: messages that users schedule to their own notes.
//!
//! A reminder of a message keeps only that message's place. When it is due it arrives as a [forward](super::forwards), if
//! the user may still read the message.

use super::NewMessage;
use super::forwards::{self, FORWARDS, Forwardable, read_as_user};
use super::scheduled::{self, Draft, Failure, PutScheduled};
use crate::chat::direct::notes::{self, OpenNotes};
use crate::engine::prelude::*;
use crate::{fields, names};

/// The text of a reminder of a message, unless the user gives one.
const TEXT_DEFAULT: &str = "Reminder about a message";

/// Sets a reminder for the caller, or replaces the scheduled message with this name.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// @ada create-room den group
/// @ada send den secret
/// @ben PutReminder a 1000 answer Some den 1
/// @ada PutReminder a 1000 answer Some den 1
/// @ada PutReminder b 1000 dentist None
/// # A reminder is never too late.
/// SendScheduled 1000 6 1 0 None at=7200000
/// @ada send direct:1:1 second
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=1 group rev=3 by=ada members=1 seqs=0..0 created_at=0
/// 5 @4 sent den seq=1 rev=4 at=0 by=ada
/// 6 @4 refused NotAMember: you are not a member of the room "den"
/// 7 @6 changed
/// 8 @7 changed
/// 9 @9 changed
/// 10 @10 sent direct:1:1 seq=2 rev=10 at=7200000 by=ada
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PutReminder {
    pub name: String,
    pub at_ms: u64,
    pub text: String,
    /// A message that the caller may forward.
    pub about: Option<(String, Seq)>,
}

impl Rules for PutReminder {
    const PROPERTIES: Properties = Properties::new(FORWARDS, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("name", &self.name)?;
        match &self.about {
            Some((room, _)) => names::check("about.room", room)?,
            None if self.text.is_empty() => {
                return Err(Rejection::new(Code::BadRequest, "a reminder needs `text` or `about`"));
            }
            None => {}
        }
        fields::text(&self.text)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let readable = match self.about {
            Some((room, seq)) => Some((read_as_user(&context.read(), &context.caller, &room, seq)?, seq)),
            None => None,
        };
        // The conditions are about the reminder, and not about the notes.
        let conditions = std::mem::take(&mut context.conditions);
        let room = OpenNotes.apply(context)?.answer.room.room;
        context.conditions = conditions;
        context.next_revision();
        let (read, user, name) = (context.read(), context.caller.id, self.name.as_str());
        context.check_conditions(read.row(at::Scheduled { user, name })?.map(|row| row.rev))?;
        let about = match readable {
            Some((message, seq)) => Some(subject_of(context, Forwardable::new(&read, message, seq)?)?),
            None => None,
        };
        let message = NewMessage {
            text: match self.text.is_empty() {
                true => TEXT_DEFAULT.to_owned(),
                false => self.text,
            },
            ..NewMessage::default()
        };
        let put = PutScheduled {
            name: self.name,
            room,
            send_at_ms: Some(self.at_ms),
            draft: Box::new(Draft::of(message)),
        };
        put.store(context, Some(about))
    }
}

/// A reminder of an earlier reminder leads to that one's message, so that it can be put off any number of times.
fn subject_of<V: View>(context: &Context<'_, V>, message: Forwardable) -> Result<(RoomId, Seq), Fatal> {
    let (read, who) = (context.read(), &context.caller);
    if let Some((room, seq)) = message.inner.first().copied()
        && notes::are_of(&read, message.at.0, who.id)?
        && split_fatal(read_as_user(&read, who, &read.room(room)?.name, seq))?.is_ok()
    {
        return Ok((room, seq));
    }
    Ok(message.at)
}

/// Makes the message that the caller has just sent to their notes show the one that it reminds of.
pub(super) fn attach<V: View>(
    context: &mut Context<'_, V>,
    notes: RoomId,
    (room, seq): (RoomId, Seq),
) -> Result<(), Fatal> {
    let read = context.read();
    let original = match read.row(at::Room { room })? {
        Some(room) => split_fatal(Forwardable::find(&read, &context.caller, &room.name, seq))?.ok(),
        None => None,
    };
    let sent = read.tail(notes)?.last_seq;
    forwards::attach(context, (notes, sent), original)
}

/// Returns the message that a notification quotes in place of a reminder that has no text of the user's. Returns `None`
/// unless the user may still read that message in its own room.
pub(crate) fn quoted<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, seq): (RoomId, Seq),
    reminder: &MessageRow,
) -> Result<Option<MessageRow>, Fatal> {
    if reminder.text.as_deref() != Some(TEXT_DEFAULT) {
        return Ok(None);
    }
    let (chain, _) = forwards::reading::follow(read, read.unrestricted().row(at::Forward { room, seq })?)?;
    let who = read.caller_by_id(reminder.sender, read.system()?.elapsed_ms)?;
    let (Some((room, seq)), Some(who)) = (chain.first().map(|it| it.at), who) else {
        return Ok(None);
    };
    let readable = split_fatal(read_as_user(read, &who, &read.room(room)?.name, seq))?;
    Ok(readable.ok().map(|(_, message)| message))
}

/// Lists the caller's reminders that have not arrived, the earliest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListReminders;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reminder {
    pub name: String,
    pub at_ms: u64,
    pub text: String,
    /// `None` also if the message's room was deleted.
    pub about: Option<(String, Seq)>,
    pub failure: Option<Failure>,
    pub rev: Revision,
}

impl TypedQuery for ListReminders {
    type Answer = Vec<Reminder>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Vec<Reminder>, Stop> {
        let mut all = Vec::new();
        for (name, row) in scheduled::of_user(read, who.id)? {
            if !notes::are_of(read, row.room, who.id)? {
                continue;
            }
            let about = match row.about.0 {
                Some((room, seq)) => read.row(at::Room { room })?.map(|room| (room.name, seq)),
                None => None,
            };
            all.push(Reminder {
                name,
                at_ms: row.send_at_ms,
                text: row.draft_mentioning(Vec::new()).text,
                about,
                failure: row.failure_in(system.epoch),
                rev: row.rev,
            });
        }
        all.sort_by_key(|one| (one.at_ms, one.rev));
        Ok(all)
    }
}
