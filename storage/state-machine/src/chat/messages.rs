//! Sending messages. A send reads and writes a constant number of small rows for each message, whatever the room's
//! size, history or number of members.
//!
//! Conditions apply to the room: `If-Match` sends only if nothing in the room has changed since that revision, and
//! `If-None-Match: *` never sends, because the room exists.

#[doc(hidden)]
pub mod buttons;
#[doc(hidden)]
pub mod clear_text;
pub(crate) mod client_ids;
#[doc(hidden)]
pub mod due;
pub(crate) mod earlier_texts;
pub(crate) mod formatting;
#[doc(hidden)]
pub mod forwards;
#[doc(hidden)]
pub mod import;
pub(crate) mod node_data;
#[doc(hidden)]
pub mod reminders;
pub(crate) mod safe_html;
#[doc(hidden)]
pub mod scheduled;
pub(crate) mod sender;

use std::collections::BTreeSet;

use crate::access::event_kinds::MESSAGE;
use crate::accounts::blocks;
use crate::chat::history::times;
use crate::chat::mentions::{self, Mentions, MessageLocation};
use crate::chat::{files, hiding, posting, push, receipts, threads};
use crate::engine::apply::{SendResponse, Sent, SentBatch};
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::rows::{ClientIdRow, MessageHead};
use crate::engine::streaming::Streaming;
use crate::engine::version::{MATRIX_ROOMS, RECEIPTS, VERSION_FIRST};
use crate::limits::{ATTRIBUTES_BYTES_MAX, BATCH_MESSAGES_MAX, BODY_BYTES_MAX, MESSAGE_ATTRIBUTES_BYTES_MAX};
use crate::lists::refusals::restrictions::Restriction;
use crate::policy::quota;
use crate::{fields, names};

pub(crate) const KIND_DEFAULT: &str = "text";
/// The kind of system notices, such as a join or a new title. They never count as unread.
pub(crate) const KIND_SYSTEM: &str = "system";

/// Sends one message, or a batch atomically. A batch is one change and takes one revision.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SendMessages {
    pub room: String,
    pub messages: Vec<NewMessage>,
    /// Answer with [`SendResponse::Batch`] even for one message.
    pub batch: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct NewMessage {
    pub text: String,
    /// An id that the client chooses, of 1–128 bytes. If the same sender has already used it in this room, no second
    /// message is stored.
    pub client_id: Option<String>,
    /// Defaults to `text`.
    pub kind: Option<String>,
    pub reply_to: Option<Seq>,
    /// A JSON object as text.
    pub attributes: Option<String>,
    /// The sender of an imported message. Only admins and root may set it. It must be an existing user or `root`.
    pub sender: Option<String>,
    /// The original time of an imported message. Only admins and root may set it.
    pub sent_at_ms: Option<u64>,
    /// The root message of the thread, if this is a reply in a thread.
    pub thread: Since<4, Option<Seq>>,
    pub mentions: Since<4, Mentions>,
    /// The attached files. The caller must be allowed to read them.
    pub files: Since<4, Vec<FileId>>,
}

impl NewMessage {
    fn check(&mut self) -> Result<(), Rejection> {
        fields::text(&self.text)?;
        fields::optional(&self.client_id, fields::client_id)?;
        fields::optional(&self.kind, fields::kind)?;
        fields::optional(&self.sender, |name| names::check("sender", name))?;
        self.sent_at_ms.map_or(Ok(()), fields::sent_at_ms)?;
        if self.reply_to.is_some_and(|seq| seq.0 == 0) {
            return Err(Rejection::new(Code::BadRequest, "reply_to: must be at least 1"));
        }
        self.mentions.0.check(self.thread.0.is_some())?;
        files::check_list(&self.files.0)?;
        if let Some(text) = &mut self.attributes {
            *text = fields::canonical_attributes(text, MESSAGE_ATTRIBUTES_BYTES_MAX)?;
        }
        Ok(())
    }
}

impl SendMessages {
    /// Checks message attributes against the smaller size limit that applies below cluster version [`RECEIPTS`]. All
    /// nodes must enforce that limit while the cluster may contain an older build. Call this after the command's own
    /// check.
    pub(crate) fn check_before_receipts(&self) -> Result<(), Rejection> {
        let mut attributes = self.messages.iter().filter_map(|message| message.attributes.as_deref());
        attributes.try_for_each(|text| fields::attributes_bytes(text, ATTRIBUTES_BYTES_MAX))
    }
}

impl Rules for SendMessages {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let is_imported = |message: &NewMessage| message.sender.is_some() || message.sent_at_ms.is_some();
        if !self.messages.iter().any(is_imported) {
            return Audit::NONE;
        }
        let sender = self.messages.first().and_then(|message| message.sender.as_ref());
        let is_one = self.messages.iter().all(|message| message.sender.as_ref() == sender);
        let sender = sender.filter(|_| is_one).cloned().map(AuditDetail::User);
        Audit::of(AuditAction::ImportMessages).room(&self.room).with(sender)
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        let mut kinds = self.messages.iter().map(|message| message.kind.as_deref());
        Restriction::SystemMessages.unless(who.rights.system_messages || kinds.all(|kind| kind != Some(KIND_SYSTEM)))
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let too_large = |detail| Err(Rejection::new(Code::TooLarge, detail));
        names::check("room", &self.room)?;
        let count = self.messages.len();
        if count == 0 || (!self.batch && count > 1) {
            let detail = "a batch must have at least one message, and a single send exactly one";
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        if count > BATCH_MESSAGES_MAX {
            return too_large(format!(
                "a batch may have at most {BATCH_MESSAGES_MAX} messages, but this one has {count}"
            ));
        }
        self.messages.iter_mut().try_for_each(NewMessage::check)?;
        if self.messages.iter().map(|message| message.text.len()).sum::<usize>() > BODY_BYTES_MAX {
            return too_large(format!("a batch may have at most {BODY_BYTES_MAX} bytes of text"));
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<SendResponse>, Stop> {
        // A Matrix event has been checked with its type.
        let is_clear_text = !context.writes_own_events();
        if context.caller.assistant.is_some() {
            let room = context.read().accessible_room(&context.caller, &self.room)?.room;
            return receipts::keeping_unread(context, room, |context| send(context, self, is_clear_text));
        }
        send(context, self, is_clear_text)
    }
}

impl Idempotent for SendMessages {
    fn to_record(answer: &SendResponse, _now_ms: u64) -> StoredResult {
        match answer {
            SendResponse::One(sent) => StoredResult::Sent {
                seq: sent.seq,
                rev: sent.rev,
                sent_at_ms: sent.sent_at_ms,
            },
            SendResponse::Batch(sent) => StoredResult::SentBatch {
                runs: runs(&sent.seqs),
                rev: sent.rev,
            },
        }
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<SendResponse, Stop> {
        let room = self.room.clone();
        match kept {
            StoredResult::Sent { seq, rev, sent_at_ms } => {
                let named = self.messages.first().and_then(|message| message.sender.as_ref());
                Ok(SendResponse::One(Sent {
                    room,
                    seq,
                    rev,
                    sent_at_ms,
                    sender: named.unwrap_or(&now.who.name).clone(),
                }))
            }
            StoredResult::SentBatch { runs, rev } => {
                let runs = runs.iter();
                let seqs = runs
                    .flat_map(|(first, count)| (first.0..first.0 + count).map(Seq))
                    .collect();
                Ok(SendResponse::Batch(SentBatch { room, seqs, rev }))
            }
            _ => Err(Refusal::KeyUsed.into()),
        }
    }
}

/// Compresses seqs into runs of consecutive numbers, each as (first, count).
fn runs(seqs: &[Seq]) -> Vec<(Seq, u64)> {
    let mut runs: Vec<(Seq, u64)> = Vec::new();
    for seq in seqs {
        match runs.last_mut() {
            Some((first, count)) if first.0 + *count == seq.0 => *count += 1,
            _ => runs.push((*seq, 1)),
        }
    }
    runs
}

// ---- Helpers ----

/// Stores the messages. `is_clear_text` says whether they hold words of the sender that an encrypted room may refuse.
pub(crate) fn send<V: View>(
    context: &mut Context<'_, V>,
    command: SendMessages,
    is_clear_text: bool,
) -> Result<Applied<SendResponse>, Stop> {
    let SendMessages {
        room: room_name,
        messages,
        batch,
    } = command;
    let (needed, version) = (RECEIPTS, context.version);
    let is_new = |message: &NewMessage| {
        message.thread != Since(None) || message.mentions != Since(Mentions::Nobody) || !message.files.0.is_empty()
    };
    if version < needed && messages.iter().any(is_new) {
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    let read = context.read();
    let found = read.accessible_room(&context.caller, &room_name)?;
    blocks::check_direct(&read, &context.caller, &found)?;
    let imports = messages
        .iter()
        .any(|message| message.sender.is_some() || message.sent_at_ms.is_some());
    if imports && !context.caller.is_admin() {
        return Err(PrivilegedAction::SendForOthers.into());
    }
    let mentions = messages.iter().map(|message| &message.mentions.0);
    mentions::check_mention_room(context, &room_name, &found, mentions)?;
    let room = found.room;
    let mut before = read.tail(room)?;
    // Matrix shows a native message of any kind as a plain one.
    let is_event = context.writes_own_events() && context.version >= MATRIX_ROOMS;
    let event_kind = messages
        .first()
        .and_then(|message| message.kind.as_deref())
        .filter(|_| is_event);
    // A repeated send gets its first answer, even if the room has become read-only since.
    let mut admitted = posting::check_sender(&read, &context.caller, &found, event_kind.unwrap_or(MESSAGE));
    if is_clear_text {
        admitted = admitted.and_then(|()| clear_text::check(&read, &found));
    }
    if let Err(refusal) = admitted
        && has_new_message(context, room, &before, &messages)?
    {
        return Err(refusal);
    }
    context.check_conditions(Some(before.rev))?;
    let is_shown_again = found.has_hidden.0 && has_new_message(context, room, &before, &messages)?;
    if is_shown_again {
        hiding::show_before(context, (&room_name, found), &messages)?;
        before = context.read().tail(room)?;
    }

    let mut tail = before;
    let mut sent = Vec::with_capacity(messages.len());
    // Users whose unread counts change in a way that clients cannot derive from the new messages.
    let mut recounted: BTreeSet<UserId> = BTreeSet::new();
    let (mut forwarded, mut sent_bytes) = (0, 0);
    for message in messages {
        sent.push(send_one(
            context,
            (&room_name, &found),
            &mut tail,
            message,
            &mut recounted,
            &mut forwarded,
            &mut sent_bytes,
        )?);
    }
    if !recounted.is_empty() {
        tail.feed_rev = Since(context.rev);
    }
    for user in recounted {
        context.touch(Touched::Receipt { room, user });
    }

    let replayed = tail == before;
    if !replayed {
        let count = tail.last_seq.0 - before.last_seq.0;
        posting::charge_slow_mode(context, &found, count)?;
        quota::charge_messages(context, count, sent_bytes)?;
        tail.rev = context.rev;
        context.put(at::RoomTail { room }, &tail);
        let first = Seq(before.last_seq.0 + 1);
        context.emit(
            room,
            EventBody::Messages {
                first,
                last: tail.last_seq,
            },
        );
    }
    let rev = sent
        .iter()
        .map(|sent| sent.rev)
        .max()
        .expect("a checked command has at least one message");
    let answer = if batch {
        SendResponse::Batch(SentBatch {
            room: room_name,
            seqs: sent.iter().map(|sent| sent.seq).collect(),
            rev,
        })
    } else {
        let StoredMessage {
            seq,
            rev,
            sent_at_ms,
            sender,
        } = sent.swap_remove(0);
        SendResponse::One(Sent {
            room: room_name,
            seq,
            rev,
            sent_at_ms,
            sender,
        })
    };
    let replayed = replayed && !is_shown_again;
    Ok(Applied { answer, replayed })
}

/// Returns whether the caller has not sent one of the messages before.
fn has_new_message<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    tail: &RoomTailRow,
    messages: &[NewMessage],
) -> Result<bool, Stop> {
    let sender = context.caller.id;
    for message in messages {
        let Some(client_id) = &message.client_id else {
            return Ok(true);
        };
        let key = at::ClientId {
            room,
            sender,
            client_id,
        };
        if client_ids::find(context, tail, key)?.is_none() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A stored message: either a new one, or an earlier one with the same client id.
struct StoredMessage {
    seq: Seq,
    rev: Revision,
    sent_at_ms: u64,
    sender: String,
}

fn send_one<V: View>(
    context: &mut Context<'_, V>,
    (room_name, found): (&str, &RoomNameRow),
    tail: &mut RoomTailRow,
    message: NewMessage,
    recounted: &mut BTreeSet<UserId>,
    forwarded: &mut u64,
    sent_bytes: &mut usize,
) -> Result<StoredMessage, Stop> {
    let room = found.room;
    let (sender, present_name) = match message.sender {
        None => (context.caller.clone(), None),
        Some(name) => sender_named(context, name)?,
    };
    if let Some(client_id) = &message.client_id {
        let key = at::ClientId {
            room,
            sender: sender.id,
            client_id,
        };
        if let Some(seq) = client_ids::find(context, tail, key)? {
            return find_duplicate(context, room, seq, client_id, &message.text, &message.files.0);
        }
    }
    if let Some(reply_to) = message.reply_to
        && !(tail.first_seq..=tail.last_seq).contains(&reply_to)
    {
        return Err(Refusal::UnknownReplyTo { seq: reply_to }.into());
    }
    if let Some(thread) = message.thread.0 {
        threads::check(context, room, tail, thread)?;
    }

    let kind = message.kind.unwrap_or_else(|| KIND_DEFAULT.to_owned());
    let counts = context.version >= RECEIPTS
        && message.sent_at_ms.is_none()
        && message.thread.0.is_none()
        && kind != KIND_SYSTEM;
    if tail.uncounted_through.0.is_none() {
        tail.uncounted_through = context.since(Some(tail.last_seq));
    }
    tail.count.0 += u64::from(counts);
    let seq = Seq(tail.last_seq.0 + 1);
    let sent_at_ms = message.sent_at_ms.unwrap_or(context.wall_ms);
    tail.last_seq = seq;
    tail.sent_at_max_ms = tail.sent_at_max_ms.max(sent_at_ms);
    if let Some(client_id) = &message.client_id {
        context.put(
            at::ClientId {
                room,
                sender: sender.id,
                client_id,
            },
            &ClientIdRow { seq },
        );
    }
    let mut called = mentions::resolve(
        context,
        room_name,
        found,
        message.mentions.0,
        message.sent_at_ms.is_some(),
    )?;
    let is_import = message.sent_at_ms.is_some();
    if counts || (message.thread.0.is_some() && !is_import) {
        // Only the first message of a batch mentions by id, which bounds the work of one command.
        if *sent_bytes == 0 {
            recounted.extend(mentions::by_id::add(
                context,
                room,
                message.attributes.as_deref(),
                &mut called,
            )?);
        }
        let thread = message.thread.0;
        mentions::put(context, MessageLocation { room, thread, seq }, sender.id, &called);
    } else if message.thread.0.is_some() {
        // An imported reply adds no unread mentions. Clients cannot see that from the message, so send the mentioned
        // users their unread counts.
        recounted.extend(&called.users);
        push::mark_imported_reply(context, room, seq)?;
    }
    let name = present_name.as_ref().unwrap_or(&sender.name);
    if let Some(thread) = message.thread.0 {
        let reply = threads::Reply {
            thread,
            seq,
            sender: (sender.id, name),
            mentioned: &called.users,
            counts: !is_import && kind != KIND_SYSTEM,
        };
        if threads::add_reply(context, found, tail, reply)? {
            recounted.insert(sender.id);
        }
    } else if counts {
        receipts::read_by_sender(context, room, sender.id, tail)?;
    }
    let mut row = MessageRow {
        head: MessageHead {
            created_rev: context.rev,
            sent_at_max_ms: tail.sent_at_max_ms,
        },
        rev: context.rev,
        sent_at_ms,
        sender: sender.id,
        sender_name: sender.name,
        kind,
        client_id: message.client_id,
        reply_to: message.reply_to,
        attributes: message.attributes,
        text: Some(message.text),
        edited_at_ms: None,
        redacted_at_ms: None,
        thread: message.thread,
        mentions: Since(called.text),
        count: tail.count,
        files: Since(files::add_references(context, room, seq, &message.files.0, forwarded)?),
        streaming: Since::default(),
        has_edited_extras: Since(false),
        forward_rev: Since(None),
        assistant: Since(sender.assistant.map(|it| it.name)),
        buttons: Since::default(),
        is_forwarded: Since(false),
        node_data: Since(None),
    };
    formatting::admit_attributes(context, &mut row, is_import)?;
    times::index(context, room, seq, &row);
    let texts = [&row.text, &row.attributes, &row.client_id, &row.mentions.0];
    *sent_bytes += texts.into_iter().flatten().map(String::len).sum::<usize>() + row.files.0.len();
    context.put(at::Message { room, seq }, &row);
    Ok(StoredMessage {
        seq,
        rev: context.rev,
        sent_at_ms,
        sender: row.sender_name,
    })
}

/// Returns the earlier message with this client id. Refuses the send if its text or files differ.
fn find_duplicate<V: View>(
    context: &Context<'_, V>,
    room: RoomId,
    seq: Seq,
    client_id: &str,
    text: &str,
    files: &[FileId],
) -> Result<StoredMessage, Stop> {
    let row: MessageRow = context
        .message_unrestricted(room, seq)?
        .ok_or_else(|| Fatal::Corrupt(format!("message {seq} of room {room} is missing")))?;
    if original_text(&context.read(), room, seq, &row)?.is_some_and(|first| first != text) {
        let client_id = client_id.to_owned();
        return Err(Refusal::ClientIdUsed { client_id, seq }.into());
    }
    if row.text.is_some() && !row.has_edited_extras.0 && !files::are_same(&context.read(), &row.files.0, files)? {
        let client_id = client_id.to_owned();
        return Err(Refusal::ClientIdOfOtherFiles { client_id, seq }.into());
    }
    Ok(StoredMessage {
        seq,
        rev: row.head.created_rev,
        sent_at_ms: row.sent_at_ms,
        sender: row.sender_name,
    })
}

/// Returns the original text of a message. `None` after a redaction and for a streaming message: the text is unknown,
/// so any retry counts as a match.
pub(crate) fn original_text<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    row: &MessageRow,
) -> Result<Option<String>, Stop> {
    if row.streaming.0 != Streaming::Never {
        return Ok(None);
    }
    if row.text.is_none() || row.edited_at_ms.is_none() {
        return Ok(row.text.clone());
    }
    let rev = row.head.created_rev;
    let key = at::MessageRevision { room, seq, rev };
    let first = earlier_texts::EarlierTexts::default().with_text(read, key, read.unrestricted().require(key)?)?;
    Ok(Some(first.text))
}

/// Resolves the sender of an import. Returns the sender under the given name, which may be a former one, and the user's
/// current name.
fn sender_named<V: View>(
    context: &Context<'_, V>,
    name: String,
) -> Result<(AuthenticatedCaller, Option<String>), Stop> {
    if name == names::ROOT {
        return Ok((AuthenticatedCaller::new(UserId::ROOT, name), None));
    }
    match context.read().user_named(&name)? {
        Some(ResolvedUser { id, name: now, .. }) => Ok((AuthenticatedCaller::new(id, name), Some(now))),
        None => Err(Refusal::UnknownSender { user: name }.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_make_a_run() {
        let seqs = |numbers: &[u64]| numbers.iter().copied().map(Seq).collect::<Vec<_>>();
        assert_eq!(runs(&seqs(&[1, 2, 3])), [(Seq(1), 3)]);
        assert_eq!(
            runs(&seqs(&[4, 6, 5, 7, 8, 8])),
            [(Seq(4), 1), (Seq(6), 1), (Seq(5), 1), (Seq(7), 2), (Seq(8), 1)]
        );
    }
}
