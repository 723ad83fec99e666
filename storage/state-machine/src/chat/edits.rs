//! Editing and redacting messages.
//!
//! Conditions such as `If-Match` refer to the message. The room's revision stays the same, because none of the room's
//! fields change. A send that is conditional on the room therefore does not fail when another user fixes a typo. The
//! message's seq does not change either, nor do the fields by which messages are looked up by revision or time
//! (`MessageHead`).

use crate::access::content::decode_unrestricted;
use crate::access::event_kinds::MESSAGES;
use crate::access::roles::RoomAccess;
use crate::access::stays::History;
use crate::chat::mentions::{self, Mentions, MessageLocation};
use crate::chat::messages::buttons::{self, Button};
use crate::chat::messages::clear_text;
use crate::chat::messages::formatting;
use crate::chat::messages::{KIND_DEFAULT, KIND_SYSTEM, client_ids, earlier_texts, forwards};
use crate::chat::refusal::ChatRefusal;
use crate::chat::{calls, files, posting, previews, receipts, streaming, threads};
use crate::engine::command::Patch;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::rows::MessageRevisionRow;
use crate::engine::streaming::Streaming;
use crate::engine::version::{
    LOCKS_SESSIONS_EDITS, MODERATION_TOOLS, OWNERS, RECEIPTS, STREAMING, UNCOPIED_TEXTS, UNCOUNTED_REDACTIONS,
};
use crate::entity::{Message, MessageRevision};
use crate::limits::{MESSAGE_ATTRIBUTES_BYTES_MAX, MESSAGE_REVISIONS_MAX};
use crate::lists::keys;
use crate::lists::refusals::EntityKind;
use crate::policy::enforce::hides_earlier_texts;
use crate::policy::{self, quota};
use crate::{fields, names};

/// Replaces a message's text. The earlier text stays readable in the message's revisions.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EditMessage {
    pub room: String,
    pub seq: Seq,
    pub text: String,
    /// The message's new mentions. `None` leaves them unchanged.
    pub mentions: Since<4, Option<Mentions>>,
}

impl Rules for EditMessage {
    const PROPERTIES: Properties = Properties::new(LOCKS_SESSIONS_EDITS, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::EditMessage).room(&self.room).message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_target(&self.room, self.mentions.0.as_ref())?;
        fields::text(&self.text)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Box<Message>>, Stop> {
        let update = UpdateMessage {
            text: Some(self.text),
            mentions: self.mentions.0,
            ..UpdateMessage::new(self.room, self.seq)
        };
        edit(context, update)
    }
}

impl Idempotent for EditMessage {
    fn to_record(message: &Box<Message>, _now_ms: u64) -> StoredResult {
        StoredResult::MessageEdited { rev: message.rev }
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Message>, Stop> {
        replay_edit(&self.room, self.seq, kept, now)
    }
}

/// Like [`EditMessage`], but can also change the attributes and files, and end a streaming message. A field that is
/// `None` stays unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct UpdateMessage {
    pub room: String,
    pub seq: Seq,
    pub text: Option<String>,
    pub mentions: Option<Mentions>,
    /// A merge patch for the attributes: `Set` holds a JSON object as text that is merged in.
    pub attributes: Patch<String>,
    pub files: Option<Vec<FileId>>,
    /// Whether `text` is the final text of a streaming message.
    pub finishes: bool,
    #[doc(hidden)]
    pub buttons: Since<7, Option<Vec<Button>>>,
}

impl UpdateMessage {
    /// Creates an update that changes nothing.
    pub fn new(room: String, seq: Seq) -> Self {
        Self {
            room,
            seq,
            text: None,
            mentions: None,
            attributes: Patch::Keep,
            files: None,
            finishes: false,
            buttons: Since(None),
        }
    }
}

impl Rules for UpdateMessage {
    const PROPERTIES: Properties = Properties::new(STREAMING, Guests::Allowed).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::EditMessage).room(&self.room).message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_target(&self.room, self.mentions.as_ref())?;
        fields::optional(&self.text, fields::text)?;
        // Appended text that is not stored yet may be on another node, so only the writer knows the final text.
        if self.finishes && self.text.is_none() {
            let detail = "text: send the whole final text together with `streaming: false`";
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        if let Patch::Set(text) = &mut self.attributes {
            *text = fields::canonical_attributes(text, MESSAGE_ATTRIBUTES_BYTES_MAX)?;
        }
        self.buttons.0.as_deref().map_or(Ok(()), buttons::check)?;
        self.files.as_deref().map_or(Ok(()), files::check_list)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Box<Message>>, Stop> {
        edit(context, self)
    }
}

impl Idempotent for UpdateMessage {
    fn to_record(message: &Box<Message>, now_ms: u64) -> StoredResult {
        EditMessage::to_record(message, now_ms)
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Message>, Stop> {
        replay_edit(&self.room, self.seq, kept, now)
    }
}

/// Removes a message's text, attributes, files and earlier texts. The remaining row shows that a message was sent, and
/// prevents the reuse of its client id.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RedactMessage {
    pub room: String,
    pub seq: Seq,
}

impl Rules for RedactMessage {
    const PROPERTIES: Properties = Properties::new(LOCKS_SESSIONS_EDITS, Guests::Allowed)
        .frees_space()
        .in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::RedactMessage).room(&self.room).message(self.seq)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        redact(context, &self.room, self.seq)
    }
}

/// Lists a message's earlier texts, oldest first, without the current text. For anyone who may read the message. Under
/// `strict_deletion`, the list is empty except for the sender and those who may redact the message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListRevisions {
    pub room: String,
    pub seq: Seq,
    pub after: Option<Revision>,
    pub limit: u32,
}

impl TypedQuery for ListRevisions {
    type Answer = ListPage<MessageRevision, Revision>;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let found = read.require_room(who, &self.room)?;
        let message = read.require_message(who, &found, &self.room, self.seq)?;
        read.check_room_access(who, &self.room, &found)?;
        // Moderators keep them, or an edit would hide an abuse from them.
        if message.sender != who.id
            && hides_earlier_texts(read)?
            && (RoomAccess::of(read, who, &self.room, &found)?.check_redact(false)).is_err()
        {
            let (items, next) = (Vec::new(), None);
            return Ok(ListPage { items, next });
        }
        let (room, seq) = (found.room, self.seq);
        let after = self
            .after
            .map(|rev| at::MessageRevision { room, seq, rev }.encode(read.space));
        let history = History::of(read, who, &found)?;
        let texts = earlier_texts::EarlierTexts::default();
        let revision = |key: &[u8], value: &[u8]| {
            let key @ at::MessageRevision { rev, .. } = RowKey::decode(key)?;
            let row = read.within(&history).decode(key, value)?;
            let row = row.map(|row| texts.with_text(read, key, row)).transpose()?;
            Ok(row.map(|MessageRevisionRow { text, at_ms, .. }| MessageRevision { rev, text, at_ms }))
        };
        let group = KeyGroup::of::<at::MessageRevision>((room, seq));
        Ok(list(read, group, after, self.limit, revision, |last| last.rev)?)
    }
}

// ---- Helpers ----

fn check_target(room: &str, mentions: Option<&Mentions>) -> Result<(), Rejection> {
    names::check("room", room)?;
    mentions.map_or(Ok(()), |mentions| mentions.check(false))
}

/// Answers a retry with the message's current state, because the original response is not stored. So the caller must
/// still be allowed to read it.
fn replay_edit<V: View>(
    room: &str,
    seq: Seq,
    kept: StoredResult,
    now: &mut ReplayContext<'_, V>,
) -> Result<Box<Message>, Stop> {
    let StoredResult::MessageEdited { rev } = kept else {
        return Err(Refusal::KeyUsed.into());
    };
    let read = now.read();
    if let Some(found) = read.find_room(now.who, room)? {
        read.check_room_access(now.who, room, &found)?;
    }
    let what = EntityKind::Message;
    let message = read.message_named(now.who, room, seq, rev)?;
    Ok(Box::new(message.ok_or(Refusal::GoneSince { what, rev })?))
}

fn edit<V: View>(context: &mut Context<'_, V>, command: UpdateMessage) -> Result<Applied<Box<Message>>, Stop> {
    let UpdateMessage {
        room: room_name,
        seq,
        text,
        mentions,
        attributes,
        files,
        finishes,
        buttons,
    } = command;
    let (needed, version) = (RECEIPTS, context.version);
    if version < needed && mentions.is_some() {
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    if version < buttons::BUTTONS && buttons.0.is_some() {
        let needed = buttons::BUTTONS;
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    let read = context.read();
    let found = read.require_room(&context.caller, &room_name)?;
    let mut row = read.require_message(&context.caller, &found, &room_name, seq)?;
    let own = row.sender == context.caller.id || context.caller.is_admin();
    RoomAccess::of(&read, &context.caller, &room_name, &found)?.check_edit(own)?;
    posting::check_message(&read, &context.caller, &found)?;
    mentions::check_mention_room(context, &room_name, &found, mentions.iter())?;
    previews::check_conditions(context, (found.room, seq), &row)?;
    if row.text.is_none() {
        return Err(Refusal::EditOfRedacted { room: room_name, seq }.into());
    }
    calls::check_edit(&read, found.room, seq, &row.kind)?;
    if !context.writes_own_events() {
        clear_text::check_change(&read, &found, &row)?;
    }
    let (room, before) = (found.room, row.clone());
    let text = match row.forward_rev.0 {
        Some(_) => text.map(forwards::edited_text),
        None => text,
    };
    row.text = text.or(row.text.take());
    row.streaming.0 = match before.streaming.0 {
        Streaming::Running | Streaming::Interrupted(_) if finishes => Streaming::Finished(context.rev),
        Streaming::Running if row.text != before.text => return Err(ChatRefusal::StillStreaming { seq }.into()),
        // The slower of two writers must not replace an answer that is finished.
        Streaming::Finished(_) if finishes && row.text != before.text => {
            return Err(ChatRefusal::NotStreaming { seq }.into());
        }
        unchanged => unchanged,
    };
    let mut called = match mentions {
        Some(Mentions::Room) if row.thread.0.is_some() => return Err(Refusal::RoomMentionInThread.into()),
        Some(mentions) => Some(mentions::resolve(context, &room_name, &found, mentions, false)?),
        None => None,
    };
    formatting::patch_attributes(context, &mut row, &before, attributes)?;
    if let Some(called) = &mut called {
        mentions::by_id::add(context, room, row.attributes.as_deref(), called)?;
    }
    let called = called.filter(|called| called.text != row.mentions.0);
    if let Some(files) = files {
        replace_files(context, (room, seq), &mut row, &files)?;
    }
    if let Some(wanted) = &buttons.0 {
        buttons::replace(&mut row, wanted);
    }
    if row == before && called.is_none() {
        return Ok(Applied::new(Box::new(row.entity(room_name, seq))));
    }

    let was_streaming = before.streaming.0 == Streaming::Running;
    let mut bytes = row.text.as_ref().map_or(0, String::len);
    if (&row.attributes, &row.files) != (&before.attributes, &before.files) {
        row.has_edited_extras.0 = true;
        bytes += row.attributes.as_ref().map_or(0, String::len) + row.files.0.len();
    }
    if row.node_data != before.node_data {
        bytes += row.node_data.0.as_ref().map_or(0, String::len);
    }
    if row.buttons != before.buttons {
        bytes += row.buttons.0.len();
    }
    if !was_streaming {
        if row.is_forwarded.0 && row.text != before.text {
            forwards::ending::follow_edit(context, room, seq)?;
        }
        keep_revision(context, (room, &room_name), seq, &before, row.text.as_deref())?;
        row.edited_at_ms = Some(context.wall_ms);
    }
    quota::charge_messages(context, 1, bytes)?;
    if context.version >= MODERATION_TOOLS {
        // Those who have reported the earlier text can report the new one too.
        context.delete_if_any(&KeyGroup::of::<at::Reported>((room, seq)))?;
    }
    if let Some(called) = called {
        let thread = row.thread.0;
        let site = MessageLocation { room, thread, seq };
        mentions::edited::replace(context, site, &row, &called)?;
        threads::follow_on_edit(context, (room, seq), &row, &called.users)?;
        row.mentions = Since(called.text);
    }
    previews::follow_edit(context, (room, seq), &mut row)?;
    if was_streaming {
        streaming::store(context, room, seq, row.clone())?;
        row.rev = context.rev;
    } else {
        row.rev = context.rev;
        context.announce(Change::BeforeEdit(room, seq, Some(&before), &row))?;
        context.put(at::Message { room, seq }, &row);
        context.emit_and_record(room, EventBody::Edited { seq })?;
    }
    Ok(Applied::new(Box::new(row.entity(room_name, seq))))
}

fn replace_files<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    row: &mut MessageRow,
    wanted: &[FileId],
) -> Result<(), Stop> {
    if files::unpack(&row.files.0)?.iter().map(|file| &file.id).eq(wanted) {
        return Ok(());
    }
    // Add before removing, so that a file which stays never loses its last reference.
    let packed = files::add_references(context, room, seq, wanted, &mut 0)?;
    Ok(files::remove_references(
        context,
        (room, seq),
        &std::mem::replace(&mut row.files.0, packed),
    )?)
}

/// Adds the text that a message had before an edit to its revisions. `text` is the one after the edit.
fn keep_revision<V: View>(
    context: &mut Context<'_, V>,
    (room, room_name): (RoomId, &str),
    seq: Seq,
    before: &MessageRow,
    text: Option<&str>,
) -> Result<(), Stop> {
    let number = match before.edited_at_ms {
        Some(_) => last_number(context, room, seq)? + 1,
        None => 1,
    };
    if number as usize > MESSAGE_REVISIONS_MAX {
        let (room, edits_max) = (room_name.to_owned(), MESSAGE_REVISIONS_MAX as u64);
        return Err(Refusal::TooManyEdits { room, seq, edits_max }.into());
    }
    // The first text is always stored under the revision of the send, even if the message was amended since.
    let rev = if number == 1 {
        before.head.created_rev
    } else {
        before.rev
    };
    let is_same = context.version >= UNCOPIED_TEXTS && before.text.as_deref() == text;
    let revision = MessageRevisionRow {
        number,
        text: before.text.clone().filter(|_| !is_same).unwrap_or_default(),
        is_same_as_next: Since(is_same),
        at_ms: before.edited_at_ms.unwrap_or(before.sent_at_ms),
    };
    context.put(at::MessageRevision { room, seq, rev }, &revision);
    Ok(())
}

fn redact<V: View>(context: &mut Context<'_, V>, room_name: &str, seq: Seq) -> Result<Applied<Deleted>, Stop> {
    let read = context.read();
    let found = read.require_room(&context.caller, room_name)?;
    let mut row = read.require_message(&context.caller, &found, room_name, seq)?;
    if row.redacted_at_ms.is_some() {
        let room = room_name.to_owned();
        let refusal = Refusal::RedactedAlready { room, seq };
        return Err(read.refuse_about_contents(&context.caller, room_name, &found, refusal));
    }
    let own = row.sender == context.caller.id;
    RoomAccess::of(&read, &context.caller, room_name, &found)?.check_redact(own)?;
    previews::check_conditions(context, (found.room, seq), &row)?;
    let is_strict = context.version >= OWNERS && policy::current(&read)?.strict_deletion.0;
    if is_strict {
        erase_labels(context, (found.room, seq), &mut row)?;
    }
    store_redacted(context, (found.room, seq), row, keys::parts_of_message())?;
    Ok(Applied::new(Deleted))
}

/// Removes the `client_id` and a custom `kind`, which the sender has chosen.
pub(crate) fn erase_labels<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    row: &mut MessageRow,
) -> Result<(), Fatal> {
    if ![KIND_SYSTEM, "call"]
        .iter()
        .chain(&MESSAGES)
        .any(|kind| *kind == row.kind)
    {
        KIND_DEFAULT.clone_into(&mut row.kind);
    }
    client_ids::erase(context, (room, seq), row);
    let mut tail = context.read().tail(room)?;
    tail.has_hashed_ids.0 |= row.client_id.is_some();
    context.put(at::RoomTail { room }, &tail);
    Ok(())
}

/// Removes all content from a message, stores it and reports the redaction. `parts` has the tags under which the
/// message may have further rows.
pub(crate) fn store_redacted<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    mut row: MessageRow,
    parts: impl IntoIterator<Item = Tag>,
) -> Result<(), Fatal> {
    context.announce(Change::BeforeRedaction(room, seq))?;
    for tag in parts {
        let seqs = seq..Seq(seq.0 + 1);
        match tag {
            <at::EventFiles as RowKey>::TAG => files::events::release_of_messages(context, room, seqs)?,
            <at::Forwarded as RowKey>::TAG if row.is_forwarded.0 => forwards::ending::end(context, room, seq)?,
            <at::Forwarded as RowKey>::TAG => {}
            _ => context.delete_rows(keys::seq_range(context.space, tag, room, seqs))?,
        }
    }
    let thread = row.thread.0;
    mentions::remove_all(
        context,
        MessageLocation { room, thread, seq },
        row.mentions.0.take().as_deref(),
    )?;
    if context.version >= UNCOUNTED_REDACTIONS {
        match thread {
            Some(thread) => threads::uncount_reply(context, room, thread, seq)?,
            None => receipts::uncount(context, room, seq, &row)?,
        }
    }
    files::remove_references(context, (room, seq), &std::mem::take(&mut row.files.0))?;
    row.rev = context.rev;
    (row.text, row.assistant.0) = (None, None);
    row.buttons.0.clear();
    (row.attributes, row.node_data.0) = (None, None);
    (row.forward_rev.0, row.is_forwarded.0) = (None, false);
    if row.streaming.0 == Streaming::Running {
        row.streaming.0 = Streaming::Finished(context.rev);
    }
    row.redacted_at_ms.get_or_insert(context.wall_ms);
    context.put(at::Message { room, seq }, &row);
    context.emit_and_record(room, EventBody::Redacted { seq })
}

/// Stores a message from which the store itself has removed a name or a file, and reports it as edited.
pub(crate) fn store_amended<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    seq: Seq,
    mut row: MessageRow,
) -> Result<(), Fatal> {
    context.next_revision();
    row.rev = context.rev;
    context.announce(Change::BeforeEdit(room, seq, None, &row))?;
    context.put(at::Message { room, seq }, &row);
    context.emit_and_record(room, EventBody::Edited { seq })
}

/// Returns the number of earlier texts of an edited message. The newest one stores that number, so they need not be
/// counted.
fn last_number<V: View>(context: &Context<'_, V>, room: RoomId, seq: Seq) -> Result<u32, Fatal> {
    let range = KeyGroup::of::<at::MessageRevision>((room, seq)).range(context.space);
    let last = context.state.scan(&range.start, &range.end, true, 1)?;
    let Some((_, value)) = last.first() else {
        let detail = format!("message {seq} of room {room} was edited, and its earlier text is missing");
        return Err(Fatal::Corrupt(detail));
    };
    Ok(decode_unrestricted::<MessageRevisionRow>(value)?.number)
}
