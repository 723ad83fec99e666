//! Forwarding a message (docs/adr/0056-forwards.md).
//!
//! A forward is an ordinary message with a reference to its original. Nothing of the original is copied, so nothing needs
//! to be removed when the original goes. [`reading`] follows the reference, and `ending` tells clients.

pub(crate) mod ending;
pub mod reading;
pub mod restoring;

use super::{KIND_SYSTEM, NewMessage, SendMessages, has_new_message};
use crate::access::encryption;
use crate::access::event_kinds::ENCRYPTED;
use crate::chat::calls::KIND_CALL;
use crate::chat::refusal::ChatRefusal;
use crate::chat::{files, posting, previews, receipts};
use crate::engine::apply::SendResponse;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::streaming::Streaming;
use crate::entity::UserRole;
use crate::limits::TEXT_BYTES_MAX;
use crate::{attributes, names};

/// The cluster version that brought forwards and reminders.
pub(super) const FORWARDS: u32 = 7;
/// The most messages that one forward shows: its original, the original of that, and so on. A longer chain is refused.
const DEPTH_MAX: usize = 4;
/// The last line of a forward's text, for clients that do not know forwards.
pub(crate) const LAST_LINE: &str = "[Forwarded message]";
/// The attributes that say how a text is formatted. Their order is stored, so new ones go last.
const FORMATS: [(&str, &str); 3] = [("format", "markdown"), ("dialect", "typed"), ("logs", "fenced")];

/// What a forward shows: a message as it was when it was forwarded.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ForwardRow {
    room: RoomId,
    seq: Seq,
    /// The revision of the forward.
    rev: Revision,
    /// The next edit stores the forwarded text under this revision or a later one.
    text_rev: Revision,
    /// A bit for each of [`FORMATS`] that the original had.
    formats: u32,
    files: Vec<FileId>,
}

impl ForwardRow {
    /// Refers to the message as it is now.
    fn of(Forwardable { at, row, .. }: &Forwardable, rev: Revision) -> Result<Self, Fatal> {
        Ok(Self {
            room: at.0,
            seq: at.1,
            rev,
            text_rev: row.edited_at_ms.map_or(row.head.created_rev, |_| row.rev),
            formats: FORMATS.iter().rev().fold(0, |bits, (key, value)| {
                let all = row.attributes.as_deref().unwrap_or("{}");
                bits << 1 | u32::from(attributes::has_pair(all, &format!("{key}:{value}")))
            }),
            files: files::unpack(&row.files.0)?.iter().map(|file| file.id).collect(),
        })
    }
}

/// Sends a message that shows another one. For anyone who may read that one without an admin's rights.
///
/// ```script
/// raise-version 7
/// create-user ada
/// create-user ben
/// @ada create-room den group
/// @ada create-room lobby public
/// @ada send den secret
/// @ben ForwardMessage lobby 1 look None None None None None None false den 1 None
/// @ada ForwardMessage lobby 1 look Some once None None None None None false den 1 None
/// # Checks have seen another state of the message.
/// @ada ForwardMessage lobby 1 look None None None None None None false den 1 Some 1
/// # A chain is bounded.
/// @ben ForwardMessage lobby 1 two None None None None None None false lobby 1 None
/// @ben ForwardMessage lobby 1 three None None None None None None false lobby 2 None
/// @ben ForwardMessage lobby 1 four None None None None None None false lobby 3 None
/// @ben ForwardMessage lobby 1 five None None None None None None false lobby 4 None
/// # Only a repetition succeeds after the redaction.
/// @ada redact den 1
/// @ada ForwardMessage lobby 1 look Some once None None None None None false den 1 None
/// @ada ForwardMessage lobby 1 look None None None None None None false den 1 None
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ben id=2 rev=2 created_at=0
/// 4 @3 room den id=1 group rev=3 by=ada members=1 seqs=0..0 created_at=0
/// 5 @4 room lobby id=2 public rev=4 by=ada members=1 seqs=0..0 created_at=0
/// 6 @5 sent den seq=1 rev=5 at=0 by=ada
/// 7 @5 refused NotAMember: you are not a member of the room "den"
/// 8 @6 sent lobby seq=1 rev=6 at=0 by=ada
/// 9 @6 refused Conflict: the message has just changed: forward it again
/// 10 @7 sent lobby seq=2 rev=7 at=0 by=ben
/// 11 @8 sent lobby seq=3 rev=8 at=0 by=ben
/// 12 @9 sent lobby seq=4 rev=9 at=0 by=ben
/// 13 @9 refused Conflict: the message was passed on too often: forward the first message instead
/// 14 @10 deleted
/// 15 @10 replayed sent lobby seq=1 rev=6 at=0 by=ada
/// 16 @10 refused Conflict: the message is redacted, encrypted or still being written, or it shows a call or a notice
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ForwardMessage {
    /// The comment, which may be empty, and the room that gets the forward.
    pub send: SendMessages,
    pub original: (String, Seq),
    /// The revision of the original that checks have seen, if any have.
    pub checked_rev: Option<Revision>,
}

impl Rules for ForwardMessage {
    const PROPERTIES: Properties = Properties::new(FORWARDS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        self.send.check_rights(who)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("original.room", &self.original.0)?;
        let mut messages = self.send.messages.iter();
        if self.send.batch || messages.any(|it| it.sender.is_some() || it.sent_at_ms.is_some()) {
            let detail = "neither a batch nor an import can be a forward";
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        for NewMessage { text, .. } in &mut self.send.messages {
            add_last_line(text);
        }
        self.send.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SendResponse>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        let found = read.accessible_room(who, &self.send.room)?;
        let tail = read.tail(found.room)?;
        if !has_new_message(context, found.room, &tail, &self.send.messages)? {
            return self.send.apply(context);
        }
        let readable = read_as_user(&read, who, &self.original.0, self.original.1)?;
        posting::check_message(&read, who, &found)?;
        context.check_conditions(Some(tail.rev))?;
        if encryption::is_encrypted(&read, found.room)? {
            return Err(ChatRefusal::Encrypted.into());
        }
        let original = Forwardable::new(&read, readable, self.original.1)?;
        let (at, rev) = (original.at, original.row.rev);
        if let Some(checked) = self.checked_rev.filter(|checked| *checked != rev)
            && previews::revision_before(&read, at, rev)? != Some(checked)
        {
            return Err(ChatRefusal::ChangedWhileChecked.into());
        }
        let send = |context: &mut Context<'_, V>| {
            let applied = self.send.apply(context)?;
            let seq = context.read().tail(found.room)?.last_seq;
            attach(context, (found.room, seq), Some(original))?;
            Ok(applied)
        };
        // People forward from another room, so they have not seen this one. In their notes, the forward would be unread.
        match tail.members > 1 {
            true => receipts::keeping_unread(context, found.room, send),
            false => send(context),
        }
    }
}

impl Idempotent for ForwardMessage {
    fn to_record(answer: &SendResponse, now_ms: u64) -> StoredResult {
        SendMessages::to_record(answer, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<SendResponse, Stop> {
        self.send.replay(stored, now)
    }
}

/// A message that the caller may forward.
pub(crate) struct Forwardable {
    pub(crate) at: (RoomId, Seq),
    pub(crate) row: MessageRow,
    /// The places of the messages that it shows, if it is a forward itself.
    pub(crate) inner: Vec<(RoomId, Seq)>,
}

impl Forwardable {
    pub(crate) fn find<V: View + ?Sized>(
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        room_name: &str,
        seq: Seq,
    ) -> Result<Self, Stop> {
        Self::new(read, read_as_user(read, who, room_name, seq)?, seq)
    }

    /// Takes the result of [`read_as_user`]. A command checks its conditions between the two.
    pub(super) fn new<V: View + ?Sized>(
        read: &Reader<'_, V>,
        (room, row): (RoomId, MessageRow),
        seq: Seq,
    ) -> Result<Self, Stop> {
        if row.text.is_none()
            || row.streaming.0 == Streaming::Running
            || [KIND_SYSTEM, KIND_CALL, ENCRYPTED].contains(&row.kind.as_str())
        {
            return Err(ChatRefusal::NotForwardable.into());
        }
        let inner = reading::chain_of(read, (room, seq))?;
        if inner.len() >= DEPTH_MAX {
            return Err(ChatRefusal::ForwardTooDeep.into());
        }
        let at = (room, seq);
        Ok(Self { at, row, inner })
    }
}

/// Ignores an admin's rights. Otherwise an admin could forward any message to their notes, and read it there unaudited.
pub(super) fn read_as_user<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room_name: &str,
    seq: Seq,
) -> Result<(RoomId, MessageRow), Stop> {
    let plain = AuthenticatedCaller {
        role: UserRole::User,
        ..who.clone()
    };
    let who = if who.is_root() { who } else { &plain };
    let found = read.accessible_room(who, room_name)?;
    Ok((found.room, read.require_message(who, &found, room_name, seq)?))
}

/// Turns a message that this revision has stored into a forward. Without an original, it is one that has ended.
pub(super) fn attach<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    original: Option<Forwardable>,
) -> Result<(), Fatal> {
    let rev = context.rev;
    let mut message = context.read().unrestricted().require(at::Message { room, seq })?;
    message.forward_rev.0 = Some(rev);
    context.put(at::Message { room, seq }, &message);
    let Some(original) = original else {
        return Ok(());
    };
    let reference = ForwardRow::of(&original, rev)?;
    link(context, (room, seq), original, &reference)
}

/// Stores the reference of a forward, and notes the forward at each message that it shows.
fn link<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    original: Forwardable,
    reference: &ForwardRow,
) -> Result<(), Fatal> {
    context.put(at::Forward { room, seq }, reference);
    ending::begin(context, original.at, original.row)?;
    for shown in original.inner.into_iter().chain([original.at]) {
        ending::note_forward(context, shown, (room, seq));
    }
    Ok(())
}

fn add_last_line(text: &mut String) {
    if !text.ends_with(LAST_LINE) {
        *text += if text.is_empty() { "" } else { "\n\n" };
        *text += LAST_LINE;
    }
}

/// Returns the text that an edit gives a forward. Only a comment of the largest size leaves no room for the last line.
pub(crate) fn edited_text(comment: String) -> String {
    let mut text = comment.clone();
    add_last_line(&mut text);
    if text.len() <= TEXT_BYTES_MAX { text } else { comment }
}

/// Like [`edited_text`], for a Matrix client. Its editor also holds the quotation, which must not become a part of the
/// comment. Element escapes the signs of Markdown there.
pub(crate) fn edited_body(body: &str) -> String {
    let (mut lines, mut is_below) = (Vec::new(), false);
    for line in body.lines() {
        let plain = line.trim_ascii().replace('\\', "");
        if plain == LAST_LINE {
            is_below = true;
        } else if !(is_below && (plain.is_empty() || plain.starts_with('>'))) {
            lines.push(line);
        }
    }
    edited_text(lines.join("\n").trim_ascii_end().to_owned())
}
