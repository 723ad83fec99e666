//! Messages, edits, reactions and custom events. Where a native rule would refuse a part of a valid event, such as the
//! mention of a stranger, the event is kept and only its native form lacks that part.

use serde_json::Value;

use super::html::{self, Added};
use super::{SendEvent, mentions};
use crate::access::event_ids::{EventId, Point, parse_media_uri};
use crate::access::event_kinds::{ENCRYPTED, MESSAGE, MESSAGES, REACTION};
use crate::access::levels::Power;
use crate::access::room_state::{Relation, Transaction, parse, server_name};
use crate::access::stays::History;
use crate::accounts::blocks;
use crate::chat::edits::{self, UpdateMessage};
use crate::chat::files;
use crate::chat::mentions::INBOX;
use crate::chat::messages::buttons;
use crate::chat::messages::{NewMessage, SendMessages, clear_text, formatting, forwards};
use crate::chat::reactions::{self, React};
use crate::engine::apply::Response;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::version::{FORMATTING, STAYS};
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::content::ID_BYTES_MAX;
use crate::matrix::rows::{OriginalRow, SentEvent};
use crate::matrix::timeline::{Timeline, referrers};
use crate::matrix::{NativeRoom, messages, mirror, run_native};
use crate::policy::quota;

const NEW_CONTENT: &str = "m.new_content";

fn relation_of(content: &Value) -> Option<Relation> {
    let relation = &content["m.relates_to"];
    Some(
        match relation["rel_type"]
            .as_str()
            .filter(|_| relation["event_id"].is_string())?
        {
            "m.replace" => Relation::Edit,
            "m.annotation" => Relation::Annotation,
            _ => Relation::Other,
        },
    )
}

/// Returns whether the content is an edit whose new text the server can read.
pub(super) fn is_plain_edit(content: &Value) -> bool {
    relation_of(content) == Some(Relation::Edit) && content[NEW_CONTENT]["body"].is_string()
}

/// Returns the text that checks see: that of every event which a client shows as a message or an edit.
pub(super) fn checked_text<'a>(kind: &str, content: &'a Value) -> Option<&'a str> {
    let checked = if is_plain_edit(content) {
        &content[NEW_CONTENT]
    } else {
        content
    };
    MESSAGES
        .contains(&kind)
        .then(|| checked["body"].as_str().unwrap_or_default())
}

/// Returns the native text of a content: without the quote that older clients put before a reply, and empty for a file
/// without a caption.
pub(super) fn native_text(content: &Value, version: u32) -> &str {
    let body = content["body"].as_str().unwrap_or_default();
    let is_file = content["msgtype"].is_string() && content["url"].is_string();
    if is_file && content["filename"].as_str().is_none_or(|name| name == body) {
        return "";
    }
    // Such a quote begins with its sender. Any other quote is a part of the reply.
    let is_fallback = version < FORMATTING || body.starts_with("> <") || body.starts_with("> * <");
    let is_reply = content["m.relates_to"]["m.in_reply_to"].is_object() && body.starts_with("> ");
    body.split_once("\n\n")
        .filter(|_| is_reply && is_fallback)
        .map_or(body, |(_, reply)| reply)
}

pub(super) fn send<V: View>(
    context: &mut Context<'_, V>,
    room: &NativeRoom,
    event: &SendEvent,
    mut content: Value,
    transaction: Option<Transaction>,
) -> Result<Point, Stop> {
    let (read, kind, id) = (context.read(), event.kind.as_str(), room.found.room);
    let power = Power::of(&read, &context.caller, &room.found)?;
    MatrixRefusal::LevelTooLow.unless(power.may_send(&read, kind)?)?;
    blocks::check_direct(&read, &context.caller, &room.found)?;
    if kind != ENCRYPTED && MESSAGES.contains(&kind) {
        clear_text::check(&read, &room.found)?;
    }
    if let Some(text) = event
        .text
        .as_deref()
        .filter(|text| checked_text(kind, &content) != Some(text))
    {
        if is_plain_edit(&content) {
            messages::set_text(&mut content[NEW_CONTENT], text);
        }
        messages::set_text(&mut content, text);
    }
    let (relation, target) = (
        relation_of(&content),
        find_message(context, room, &content["m.relates_to"]["event_id"])?,
    );
    let target = target.filter(|(_, row)| row.text.is_some());
    referrers::check_thread(context, id, &content, target.as_ref().map(|(_, row)| row))?;
    let is_own = target.as_ref().is_some_and(|(_, row)| row.sender == context.caller.id);
    let edits_message = kind == MESSAGE && is_own && is_plain_edit(&content);
    match (kind, relation, &target) {
        (_, _, Some((seq, row))) if edits_message => {
            if read.unrestricted().row(at::Original { room: id, seq: *seq })?.is_none() {
                mirror::keep_original_text(context, id, *seq, row.clone());
            }
            if !row.buttons.0.is_empty()
                && let Some(text) = buttons::without_matrix_line(native_text(&content[NEW_CONTENT], context.version))
            {
                let html = html::without(&content[NEW_CONTENT], Added::LineFrom(buttons::MATRIX_LINE));
                messages::set_formatted(&mut content[NEW_CONTENT], &text, html);
                messages::set_text(&mut content, &text);
            }
            if let Some(text) = messages::without_assistant(row, native_text(&content[NEW_CONTENT], context.version)) {
                let label = messages::with_assistant(row, "").unwrap_or_default();
                let html = html::without(&content[NEW_CONTENT], Added::Words(label.trim_end()));
                messages::set_formatted(&mut content[NEW_CONTENT], &text, html);
                messages::set_text(&mut content, &text);
            }
            if row.forward_rev.0.is_some() {
                let text = forwards::edited_body(native_text(&content[NEW_CONTENT], context.version));
                let html = html::forwards::of_comment(&content[NEW_CONTENT], &text);
                messages::set_formatted(&mut content[NEW_CONTENT], &text, html);
                messages::set_text(&mut content, &text);
            }
            let mut update = UpdateMessage::new(room.name.clone(), *seq);
            update.text = Some(native_text(&content[NEW_CONTENT], context.version).to_owned());
            if context.version >= FORMATTING {
                let html = html::of_content(&content[NEW_CONTENT]);
                update.attributes = formatting::html_patch(row, html.as_deref(), context.version)?;
            }
            if context.version >= INBOX {
                let may_mention_room = row.thread.0.is_none() && power.may_mention_room();
                let wanted = mentions::of_message(context, id, &content[NEW_CONTENT], may_mention_room)?;
                update.mentions = mentions::after_edit(context, id, row, wanted)?;
            }
            run_native(context, update)?;
        }
        (REACTION, Some(Relation::Annotation), Some((seq, _))) => react(context, room, *seq, &content)?,
        (REACTION, Some(Relation::Annotation), None) => referrers::check_reaction(context, id, &content)?,
        (ENCRYPTED, Some(_), _) if content["m.relates_to"]["rel_type"] != "m.thread" => {}
        // An edit that changes no message is no message either, because clients hide it. Checks have seen only its new
        // text, so that also replaces its body.
        (_, Some(Relation::Edit), _) => {
            if let Some(text) = event.text.as_deref().filter(|_| is_plain_edit(&content)) {
                messages::set_text(&mut content, text);
            }
        }
        _ if MESSAGES.contains(&kind) => {
            // The native form of an earlier time is an import, which would not count as unread.
            let now_ms = context.wall_ms;
            context.wall_ms = event.sent_at_ms.map_or(now_ms, |at_ms| at_ms.min(now_ms));
            let sent = send_message(context, room, kind, &power, content, transaction);
            context.wall_ms = now_ms;
            return sent;
        }
        _ => {}
    }
    quota::charge_messages(context, u64::from(!context.has_changed()), event.content.len())?;
    let mut timeline = Timeline::require(context, id)?.with_transaction(transaction);
    Ok(match (relation, target) {
        // Only a plain edit by the author has changed the message.
        (Some(Relation::Edit), Some((seq, _))) if !edits_message => {
            timeline.add_related(kind, seq, Relation::Other, &content)?
        }
        (Some(relation), Some((seq, _))) => timeline.add_related(kind, seq, relation, &content)?,
        _ => timeline.add(kind, &content)?,
    })
}

/// Returns whether the event is a plain or an encrypted edit of one of the caller's messages.
pub(super) fn edits_own_message<V: View>(
    context: &Context<'_, V>,
    room: &NativeRoom,
    event: &SendEvent,
    content: &Value,
) -> Result<bool, Fatal> {
    let is_edit = match event.kind.as_str() {
        _ if event.state_key.is_some() => false,
        ENCRYPTED => relation_of(content) == Some(Relation::Edit),
        kind => kind == MESSAGE && is_plain_edit(content),
    };
    let is_own = |(_, row): (Seq, MessageRow)| row.sender == context.caller.id && row.text.is_some();
    Ok(is_edit && find_message(context, room, &content["m.relates_to"]["event_id"])?.is_some_and(is_own))
}

/// Returns the message with this event id, if it is in the room and the caller may read it.
fn find_message<V: View>(
    context: &Context<'_, V>,
    room: &NativeRoom,
    id: &Value,
) -> Result<Option<(Seq, MessageRow)>, Fatal> {
    let Some(point) = id.as_str().and_then(|id| EventId::parse_in(room.found.room, id)) else {
        return Ok(None);
    };
    let history = History::of(&context.read(), &context.caller, &room.found)?;
    messages::at_point(&context.read().within(&history), room.found.room, point)
}

/// Returns the thread that a relation names. A new member may reply in it although its first message is hidden.
fn find_thread<V: View>(context: &Context<'_, V>, room: &NativeRoom, relation: &Value) -> Result<Option<Seq>, Fatal> {
    let (id, event) = (room.found.room, &relation["event_id"]);
    let root = match event.as_str().and_then(|event| EventId::parse_in(id, event)) {
        _ if relation["rel_type"] != "m.thread" => None,
        Some(point) if context.version >= STAYS => messages::at_point(&context.read().unrestricted(), id, point)?,
        _ => find_message(context, room, event)?,
    };
    Ok(root.filter(|(_, root)| root.thread.0.is_none()).map(|(seq, _)| seq))
}

fn react<V: View>(context: &mut Context<'_, V>, room: &NativeRoom, seq: Seq, content: &Value) -> Result<(), Stop> {
    let key = content["m.relates_to"]["key"]
        .as_str()
        .filter(|key| key.len() <= ID_BYTES_MAX);
    let key = key.ok_or(MatrixRefusal::InvalidValue)?.to_owned();
    let own = at::Annotations {
        room: room.found.room,
        seq,
        user: context.caller.id,
    };
    let own = context.read().row(own)?.unwrap_or_default().0;
    MatrixRefusal::DuplicateReaction.unless(!own.iter().any(|(other, _)| reactions::is_same(other, &key)))?;
    MatrixRefusal::TooManyReactions.unless(own.len() < reactions::KEYS_MAX)?;
    if reactions::check_key(&key).is_ok() {
        run_native(
            context,
            React {
                room: room.name.clone(),
                seq,
                key,
                there: true,
            },
        )?;
    }
    Ok(())
}

fn send_message<V: View>(
    context: &mut Context<'_, V>,
    room: &NativeRoom,
    kind: &str,
    power: &Power,
    content: Value,
    transaction: Option<Transaction>,
) -> Result<Point, Stop> {
    let (relation, id) = (&content["m.relates_to"], room.found.room);
    let thread = find_thread(context, room, relation)?;
    let target = find_message(context, room, &relation["m.in_reply_to"]["event_id"])?;
    let file = readable_file(context, &content)?;
    let text = match native_text(&content, context.version) {
        "" if file.is_none() => content["body"].as_str().unwrap_or_default(),
        text => text,
    };
    let mentions = mentions::of_message(context, id, &content, thread.is_none() && power.may_mention_room())?;
    let html = html::of_content(&content).filter(|_| kind == MESSAGE && context.version >= FORMATTING);
    let message = NewMessage {
        attributes: formatting::with_html(None, html.as_deref())?,
        text: text.to_owned(),
        kind: (kind != MESSAGE).then(|| kind.to_owned()),
        reply_to: target
            .filter(|_| relation["is_falling_back"] != true)
            .map(|(seq, _)| seq),
        thread: Since(thread),
        mentions: Since(mentions),
        files: Since(file.into_iter().collect()),
        ..NewMessage::default()
    };
    let text_bytes = message.text.len() + message.attributes.as_ref().map_or(0, String::len);
    let messages = vec![message];
    let Response::Sent(sent) = run_native(
        context,
        SendMessages {
            room: room.name.clone(),
            messages,
            batch: false,
        },
    )?
    else {
        unreachable!("a send that is no batch answers with one message");
    };
    let (kind, content) = (kind.to_owned(), content.to_string());
    quota::charge_messages(context, 0, content.len().saturating_sub(text_bytes))?;
    let original = OriginalRow::Event(SentEvent {
        kind,
        content,
        transaction,
    });
    context.put(
        at::Original {
            room: id,
            seq: sent.seq,
        },
        &original,
    );
    Ok(Point::of_message(sent.rev, sent.seq, 0))
}

/// Gives a message the attachment whose bytes have arrived after it. Its Matrix event stays as it is.
pub(crate) fn attach_late_file<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    mut row: MessageRow,
    file: FileId,
) -> Result<(), Stop> {
    let Some(OriginalRow::Event(sent)) = context.read().unrestricted().row(at::Original { room, seq })? else {
        return Ok(());
    };
    let content = parse(&sent.content);
    if !row.files.0.is_empty() || readable_file(context, &content)? != Some(file) {
        return Ok(());
    }
    // Until now, the file's name has stood in for a missing caption.
    if row.edited_at_ms.is_none() && native_text(&content, context.version).is_empty() {
        row.text = Some(String::new());
    }
    row.files.0 = files::add_references(context, room, seq, &[file], &mut 0)?;
    row.has_edited_extras.0 = true;
    Ok(edits::store_amended(context, room, seq, row)?)
}

/// Returns the upload that a message names. `/v1` shows no picture for a sticker.
fn readable_file<V: View>(context: &Context<'_, V>, content: &Value) -> Result<Option<FileId>, Fatal> {
    let (read, url) = (
        context.read(),
        content["url"].as_str().filter(|_| content["msgtype"].is_string()),
    );
    let Some(url) = url else { return Ok(None) };
    let Some(file) = parse_media_uri(url, &server_name(&read)?) else {
        return Ok(None);
    };
    Ok(files::may_attach(&read, &context.caller, file)?.then_some(file))
}
