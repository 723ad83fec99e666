//! Keeps the clear text of writers who do not know of a room's encryption out of that room.
//!
//! A plain send is accepted, because programs rely on that, and can see that the room is encrypted. The policy's
//! `refuse_clear_text` refuses it too.

use super::SendMessages;
use super::buttons::SendButtons;
use super::scheduled::PutScheduled;
use crate::access::encryption;
use crate::access::event_kinds::ENCRYPTED;
use crate::chat::edits::{EditMessage, UpdateMessage};
use crate::chat::refusal::ChatRefusal;
use crate::chat::streaming::StartStreaming;
use crate::engine::apply::{Response, SendResponse};
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::engine::version::ONE_ROOM_MODEL;
use crate::lists::commands::Command;

/// Runs a command that writes a text, unless its room is encrypted. Tags are never reused.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// matrix-enable x
/// @ada matrix-create {"users":{"@ada:x":100}}
/// @ada IfUnencrypted 0 matrix:1 1 before Some first None None None None None false
/// @ada matrix-state 1 m.room.encryption {"algorithm":"a"}
/// @ada IfUnencrypted 0 matrix:1 1 after None None None None None None false
/// @ada IfUnencrypted 2 matrix:1 1 edited
/// # A repeated send gets its first answer, and an outsider learns nothing.
/// @ada IfUnencrypted 0 matrix:1 1 before Some first None None None None None false
/// @ben IfUnencrypted 0 matrix:1 1 after None None None None None None false
/// @ada send matrix:1 knowingly
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 changed
/// 5 @4 $1-4-e0
/// 6 @5 sent matrix:1 seq=1 rev=5 at=0 by=ada
/// 7 @6 $1-6-e0
/// 8 @6 refused Conflict cause=encrypted: the room is end-to-end encrypted, and this text would not be: use a Matrix client, such as Element
/// 9 @6 refused Conflict cause=encrypted: the room is end-to-end encrypted, and this text would not be: use a Matrix client, such as Element
/// 10 @6 replayed sent matrix:1 seq=1 rev=5 at=0 by=ada
/// 11 @6 refused NotAMember: you are not a member of the room "matrix:1"
/// 12 @7 sent matrix:1 seq=2 rev=7 at=0 by=ada
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum IfUnencrypted {
    Send(SendMessages),
    Stream(StartStreaming),
    Edit(EditMessage),
    Update(UpdateMessage),
    Schedule(PutScheduled),
    Buttons(SendButtons),
}

/// Evaluates the expression for the command inside.
macro_rules! with_inner {
    ($guarded:expr, $inner:ident => $result:expr) => {
        match $guarded {
            IfUnencrypted::Send($inner) => $result,
            IfUnencrypted::Stream($inner) => $result,
            IfUnencrypted::Edit($inner) => $result,
            IfUnencrypted::Update($inner) => $result,
            IfUnencrypted::Schedule($inner) => $result,
            IfUnencrypted::Buttons($inner) => $result,
        }
    };
}

impl IfUnencrypted {
    /// Adds the condition to a command that writes a text. Returns any other command as it is.
    pub fn around(command: Command) -> Command {
        Command::IfUnencrypted(match command {
            Command::SendMessages(inner) => Self::Send(inner),
            Command::StartStreaming(inner) => Self::Stream(inner),
            Command::EditMessage(inner) => Self::Edit(inner),
            Command::UpdateMessage(inner) => Self::Update(inner),
            Command::PutScheduled(inner) => Self::Schedule(inner),
            Command::SendButtons(inner) => Self::Buttons(inner),
            other => return other,
        })
    }

    pub fn into_inner(self) -> Command {
        with_inner!(self, inner => inner.into())
    }

    pub fn room(&self) -> &str {
        match self {
            Self::Send(SendMessages { room, .. })
            | Self::Edit(EditMessage { room, .. })
            | Self::Update(UpdateMessage { room, .. })
            | Self::Schedule(PutScheduled { room, .. }) => room,
            Self::Stream(stream) => &stream.send.room,
            Self::Buttons(buttons) => &buttons.send.room,
        }
    }
}

impl Rules for IfUnencrypted {
    const PROPERTIES: Properties = Properties::new(ONE_ROOM_MODEL, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        with_inner!(self, inner => inner.audit())
    }

    fn check(&mut self) -> Result<(), Rejection> {
        with_inner!(self, inner => Rules::check(inner))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Response>, Stop> {
        let read = context.read();
        let is_encrypted = match read.room_named(self.room())? {
            Some(found) => found.is_matrix.0 && encryption::is_encrypted(&read, found.room)?,
            None => false,
        };
        // The command runs first, so that its own refusals and repetitions count. A refusal undoes what it has written.
        let ran = context.run(self.into_inner(), false)?;
        if is_encrypted && !ran.replayed {
            return Err(ChatRefusal::Encrypted.into());
        }
        let (answer, replayed) = (ran.response, ran.replayed);
        Ok(Applied { answer, replayed })
    }
}

impl Idempotent for IfUnencrypted {
    fn to_record(answer: &Response, now_ms: u64) -> StoredResult {
        match answer {
            Response::Message(message) => EditMessage::to_record(message, now_ms),
            other => match SendResponse::try_from(other.clone()) {
                Ok(sent) => SendMessages::to_record(&sent, now_ms),
                Err(_) => PutScheduled::to_record(&Changed, now_ms),
            },
        }
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Response, Stop> {
        with_inner!(self, inner => inner.replay(stored, now).map(Response::from))
    }
}

/// Refuses an unencrypted text if the policy keeps it out of the room.
pub(crate) fn check<V: View + ?Sized>(read: &Reader<'_, V>, found: &RoomNameRow) -> Result<(), Stop> {
    match found.is_matrix.0 && encryption::refuses_clear_text(read, found.room)? {
        true => Err(ChatRefusal::ClearText.into()),
        false => Ok(()),
    }
}

/// Like [`check`], for a change through `/v1`. Under any policy, it refuses to change an encrypted message, and one that
/// was still streaming when the encryption began.
pub(crate) fn check_change<V: View + ?Sized>(
    read: &Reader<'_, V>,
    found: &RoomNameRow,
    message: &MessageRow,
) -> Result<(), Stop> {
    let is_unfinished = matches!(message.streaming.0, Streaming::Running | Streaming::Interrupted(_));
    if found.is_matrix.0
        && (is_unfinished || message.kind == ENCRYPTED)
        && let Some(rev) = encryption::encrypted_at(read, found.room)?
        && (message.kind == ENCRYPTED || message.head.created_rev < rev)
    {
        return Err(ChatRefusal::Encrypted.into());
    }
    check(read, found)
}
