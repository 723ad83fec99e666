//! Streaming messages, whose text grows while the sender writes it (docs/adr/0029-streaming-messages.md).
//!
//! [`StartStreaming`] sends such a message. The node that receives appended text passes it to readers by gossip, and
//! stores it now and then with a [`Checkpoint`]. An edit ends the message ([`crate::chat::edits::UpdateMessage`]), or
//! else its timer does.

use crate::chat::messages::clear_text;
use crate::chat::messages::{NewMessage, SendMessages};
use crate::chat::refusal::ChatRefusal;
use crate::chat::{checks, posting};
use crate::engine::apply::{SendResponse, timers};
use crate::engine::prelude::*;
pub use crate::engine::streaming::Streaming;
use crate::engine::version::STREAMING;
use crate::entity::Role;
use crate::limits::TEXT_BYTES_MAX;
use crate::lists::keys::Expiring;
use crate::policy::quota::{self, Quota};
use crate::{fields, names};

/// The shortest time between two checkpoints of a message.
pub const CHECKPOINT_INTERVAL_MS: u64 = 2000;
/// A message is interrupted this long after its last checkpoint.
pub const IDLE_MS_MAX: u64 = 60_000;

/// Exists while a message is [`Streaming::Running`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct StreamingRow {
    /// The time of the start or of the last checkpoint, on the replicated clock.
    stored_ms: u64,
    checkpoints: u64,
    is_stop_requested: bool,
}

impl StreamingRow {
    pub(crate) fn expires_ms(self) -> u64 {
        self.stored_ms.saturating_add(IDLE_MS_MAX)
    }
}

/// Sends one message whose text will grow.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct StartStreaming {
    pub send: SendMessages,
}

impl StartStreaming {
    pub fn new(send: SendMessages) -> Self {
        Self { send }
    }
}

impl Rules for StartStreaming {
    const PROPERTIES: Properties = Properties::new(STREAMING, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        self.send.check_rights(who)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let is_import = |it: &NewMessage| it.sender.is_some() || it.sent_at_ms.is_some();
        match self.send.batch || self.send.messages.iter().any(is_import) {
            true => Err(Rejection::new(
                Code::BadRequest,
                "neither a batch nor an import can be streaming",
            )),
            false => self.send.check(),
        }
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SendResponse>, Stop> {
        let applied = self.send.apply(context)?;
        if let (SendResponse::One(sent), false) = (&applied.answer, applied.replayed) {
            let (room, seq) = (
                context.read().require(at::RoomName { name: &sent.room })?.room,
                sent.seq,
            );
            let mut message = context.read().unrestricted().require(at::Message { room, seq })?;
            message.streaming.0 = Streaming::Running;
            context.put(at::Message { room, seq }, &message);
            let row = StreamingRow {
                stored_ms: context.now_ms(),
                checkpoints: 0,
                is_stop_requested: false,
            };
            context.put(at::Streaming { room, seq }, &row);
            timers::set(context, row.expires_ms(), Expiring::Message(room, seq))?;
        }
        Ok(applied)
    }
}

impl Idempotent for StartStreaming {
    fn to_record(answer: &SendResponse, now_ms: u64) -> StoredResult {
        SendMessages::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<SendResponse, Stop> {
        self.send.replay(stored, now)
    }
}

/// Text to add to a streaming message.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Chunk {
    /// The number of the message's bytes before `text`.
    pub offset: u64,
    pub text: String,
}

impl Chunk {
    pub fn new(offset: u64, text: String) -> Self {
        Self { offset, text }
    }

    /// Returns the length of the message with this chunk.
    pub fn end(&self) -> u64 {
        self.offset.saturating_add(self.text.len() as u64)
    }

    pub fn check(&self) -> Result<(), Rejection> {
        if self.end() > TEXT_BYTES_MAX as u64 {
            let detail =
                format!("a text may have at most {TEXT_BYTES_MAX} bytes: finish this message, and send another");
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        fields::text(&self.text)
    }

    /// Returns what the chunk adds to a text of `length` bytes, which may be nothing. Returns `None` if the chunk
    /// begins beyond that text, or has no character boundary at its end.
    pub fn after(&self, length: u64) -> Option<&str> {
        let known = length.checked_sub(self.offset)?.min(self.text.len() as u64);
        self.text.get(known as usize..)
    }
}

/// Stores appended text and restarts the message's timer. It is safe to repeat.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Checkpoint {
    pub room: String,
    pub seq: Seq,
    pub chunk: Chunk,
}

impl Checkpoint {
    pub fn new(room: String, seq: Seq, chunk: Chunk) -> Self {
        Self { room, seq, chunk }
    }
}

impl Rules for Checkpoint {
    const PROPERTIES: Properties = Properties::new(STREAMING, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        self.chunk.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let seq = self.seq;
        let (room, mut message, before) = require_own(&context.read(), &context.caller, &self.room, seq)?;
        context.check_conditions(Some(message.rev))?;
        let text = message.text.get_or_insert_default();
        let added = self.chunk.after(text.len() as u64).ok_or(ChatRefusal::WrongOffset)?;
        if !added.is_empty() {
            text.push_str(added);
            quota::charge(context, Quota::Bytes, text.len() as u64)?;
            store(context, room, seq, message)?;
        }
        let row = StreamingRow {
            stored_ms: context.now_ms(),
            checkpoints: before.checkpoints + 1,
            ..before
        };
        context.put_invisible(at::Streaming { room, seq }, &row);
        let timer = Expiring::Message(room, seq);
        timers::reschedule(context, before.expires_ms(), row.expires_ms(), timer)?;
        Ok(Applied::new(Changed))
    }
}

/// Asks the writer of a streaming message to stop. The writer learns of it from [`GetProgress`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct RequestStop {
    pub room: String,
    pub seq: Seq,
}

impl RequestStop {
    pub fn new(room: String, seq: Seq) -> Self {
        Self { room, seq }
    }
}

impl Rules for RequestStop {
    const PROPERTIES: Properties = Properties::new(STREAMING, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who, seq) = (context.read(), &context.caller, self.seq);
        let found = read.require_room(who, &self.room)?;
        let message = read.require_message(who, &found, &self.room, seq)?;
        read.check_room_access(who, &self.room, &found)?;
        let room = found.room;
        let is_allowed = match (read.role(who, room)?, message.reply_to) {
            _ if message.sender == who.id => true,
            (Some(Role::Owner | Role::Moderator), _) => true,
            (_, Some(seq)) => read
                .unrestricted()
                .row(at::Message { room, seq })?
                .is_some_and(|it| it.sender == who.id),
            (role, None) => role.is_some(),
        };
        if !is_allowed {
            return Err(ChatRefusal::StopForbidden.into());
        }
        posting::check_message(&read, who, &found)?;
        context.check_conditions(Some(message.rev))?;
        if let Some(mut row) = read.row(at::Streaming { room, seq })? {
            row.is_stop_requested = true;
            context.put_invisible(at::Streaming { room, seq }, &row);
        }
        Ok(Applied::new(Changed))
    }
}

/// Checks that the caller may append to a streaming message, and tells how much of it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct GetProgress {
    pub room: String,
    pub seq: Seq,
    /// The length to which the caller wants the text to grow. The quota must allow that.
    pub length: u64,
    /// The node's estimate of the replicated clock. The stored clock does not advance while nothing is written.
    pub now_ms: u64,
}

impl GetProgress {
    pub fn new(room: String, seq: Seq, length: u64, now_ms: u64) -> Self {
        Self {
            room,
            seq,
            length,
            now_ms,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Progress {
    pub room: RoomId,
    pub sender: UserId,
    pub members: u64,
    /// The length of the stored text.
    pub committed: u64,
    /// The number of checkpoints so far.
    pub checkpoints: u64,
    /// The time until the next checkpoint may be proposed.
    pub due_in_ms: u64,
    pub is_stop_requested: bool,
    /// Whether a check must see the caller's texts before anybody else does.
    pub is_checked: bool,
    /// Whether the policy limits the caller's messages.
    pub is_limited: bool,
}

impl TypedQuery for GetProgress {
    type Answer = Progress;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Progress, Stop> {
        let (room, message, row) = require_own(read, who, &self.room, self.seq)?;
        let (committed, now_ms) = (
            message.text.map_or(0, |text| text.len() as u64),
            self.now_ms.max(who.now_ms),
        );
        if self.length > committed {
            quota::after(read, who, now_ms, Quota::Bytes, self.length)?;
        }
        Ok(Progress {
            room,
            sender: who.id,
            members: read.tail(room)?.members,
            committed,
            checkpoints: row.checkpoints,
            due_in_ms: CHECKPOINT_INTERVAL_MS.saturating_sub(now_ms.saturating_sub(row.stored_ms)),
            is_stop_requested: row.is_stop_requested,
            is_checked: !checks::applying(read, who, room)?.is_empty(),
            is_limited: who.rights.messages_per_minute.is_some(),
        })
    }
}

/// Returns a message that is streaming, if the caller has sent it and may still write in its room.
fn require_own<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
    seq: Seq,
) -> Result<(RoomId, MessageRow, StreamingRow), Stop> {
    let found = read.require_room(who, name)?;
    let message = read.require_message(who, &found, name, seq)?;
    read.check_room_access(who, name, &found)?;
    if message.sender != who.id {
        return Err(ChatRefusal::AppendForbidden.into());
    }
    posting::check_message(read, who, &found)?;
    clear_text::check_change(read, &found, &message)?;
    let room = found.room;
    let row = read.row(at::Streaming { room, seq })?;
    Ok((room, message, row.ok_or(ChatRefusal::NotStreaming { seq })?))
}

/// Stores a change to a message that was streaming before it. Its event replaces that of the previous change, so that a
/// reader who catches up gets the text only once more.
pub(super) fn store<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    seq: Seq,
    mut message: MessageRow,
) -> Result<(), Fatal> {
    let rev = std::mem::replace(&mut message.rev, context.rev);
    if rev != message.head.created_rev {
        context.delete(at::Feed { room, rev, index: 0 });
    }
    if message.streaming.0 != Streaming::Running {
        let row = context.read().require(at::Streaming { room, seq })?;
        context.delete(at::Streaming { room, seq });
        timers::unset(context, row.expires_ms(), Expiring::Message(room, seq));
        context.announce(Change::BeforeEdit(room, seq, None, &message))?;
    } else {
        context.announce(Change::Streamed)?;
    }
    context.put(at::Message { room, seq }, &message);
    context.emit_and_record(room, EventBody::Edited { seq })
}

/// Returns whether [`store`] has replaced the event of this edit.
pub(crate) fn is_superseded<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    rev: Revision,
) -> Result<bool, Fatal> {
    if read.unrestricted().row(at::Feed { room, rev, index: 0 })?.is_some() {
        return Ok(false);
    }
    let message = read.unrestricted().row(at::Message { room, seq })?;
    Ok(message.is_some_and(|message| message.streaming.0 != Streaming::Never))
}

/// Interrupts a message whose timer has expired. The timer outlives a message that was redacted or deleted.
pub(crate) fn expire<V: View>(context: &mut Context<'_, V>, at_ms: u64, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    let what = Expiring::Message(room, seq);
    context.delete_invisible(at::Expiry { at_ms, what });
    if context.read().row(at::Streaming { room, seq })?.is_some() {
        context.next_revision();
        let mut message = context.read().unrestricted().require(at::Message { room, seq })?;
        message.streaming.0 = Streaming::Interrupted(context.rev);
        store(context, room, seq, message)?;
        context.next_revision();
    }
    Ok(())
}
