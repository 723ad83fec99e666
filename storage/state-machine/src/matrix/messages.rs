//! The points of messages, and the contents that Matrix clients get for native ones.

use serde_json::{Value, json};

use super::content;
use super::rows::OriginalRow;
use super::timeline::related_key;
use crate::access::content::ContentReader;
use crate::access::event_ids::{EventId, PARTS, Point, media_uri};
use crate::access::room_state::{self, Relation};
use crate::chat::files::{self, File, MESSAGE_FILES_MAX};
use crate::chat::mentions::{self, Mentions};
use crate::chat::messages::KIND_SYSTEM;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::rows::MessageHead;
use crate::engine::version::SANCTIONS;
use crate::limits::MESSAGE_REVISIONS_MAX;

/// The length of an edit's `body`, which only clients that do not know edits show.
const EDIT_FALLBACK_BYTES_MAX: usize = 200;
/// What clients show in place of a deleted file.
const DELETED_FILE: &str = "A deleted file";
const _: () = assert!(MESSAGE_FILES_MAX as u64 <= PARTS);

/// Returns the point of a message's first event, or `None` if retention has removed the message.
pub(super) fn point_of<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, seq: Seq) -> Result<Option<Point>, Fatal> {
    let mut point = None;
    read.view
        .look(&at::Message { room, seq }.encode(read.space), &mut |value| {
            point = Some(Point::of_message(MessageHead::decode(value)?.created_rev, seq, 0));
            Ok(())
        })?;
    Ok(point)
}

/// Returns the message that has an event at this point.
pub(super) fn at_point<V: View + ?Sized>(
    content: &ContentReader<'_, V>,
    room: RoomId,
    point: Point,
) -> Result<Option<(Seq, MessageRow)>, Fatal> {
    let Some(seq) = point.seq() else { return Ok(None) };
    let row = content.row(at::Message { room, seq })?;
    Ok(row
        .filter(|row| row.head.created_rev == point.rev)
        .map(|row| (seq, row)))
}

/// Returns the number of a message's events.
pub(super) fn part_count(row: &MessageRow, original: Option<&OriginalRow>) -> Result<usize, Fatal> {
    match original {
        Some(OriginalRow::Event(_)) => Ok(1),
        _ => Ok(files::unpack(&row.files.0)?.len().max(1)),
    }
}

fn text_type(row: &MessageRow) -> &'static str {
    let is_notice = row.kind == KIND_SYSTEM || row.kind == "call";
    if is_notice { "m.notice" } else { "m.text" }
}

/// Returns the text after a line that names the assistant, if one wrote the message. Matrix has no field for that.
pub(super) fn with_assistant(row: &MessageRow, text: &str) -> Option<String> {
    let name = row.assistant.0.as_ref()?;
    Some(format!("(via assistant {name})\n\n{text}"))
}

/// Puts that line before the text of an edit, and `added` after it. The HTML gets the same, and so stays.
pub(super) fn add_lines(row: &MessageRow, content: &mut Value, added: &str) {
    let first = as_html(&with_assistant(row, "").unwrap_or_default());
    let html = content["formatted_body"].as_str();
    let html = html.map(|html| format!("{first}{html}{}", as_html(added)));
    let text = format!("{}{added}", content["body"].as_str().unwrap_or_default());
    set_formatted(content, &with_assistant(row, &text).unwrap_or(text), html);
}

/// Turns lines that the nodes add into a quotation of those that begin with `>`, and a paragraph for each other one.
fn as_html(lines: &str) -> String {
    let escaped = lines.replace('&', "&amp;").replace('<', "&lt;");
    let (quoted, others): (Vec<_>, Vec<_>) = escaped.lines().partition(|line| line.starts_with("> "));
    let quoted: Vec<_> = quoted.iter().map(|line| &line["> ".len()..]).collect();
    let quotation = (!quoted.is_empty()).then(|| format!("<blockquote>{}</blockquote>", quoted.join("<br>")));
    let others = others
        .iter()
        .map(|line| line.trim_ascii())
        .filter(|line| !line.is_empty());
    quotation
        .into_iter()
        .chain(others.map(|line| format!("<p>{line}</p>")))
        .collect()
}

/// Like [`set_text`], but gives the content this HTML in the format that it has.
pub(super) fn set_formatted(content: &mut Value, text: &str, html: Option<String>) {
    let format = content["format"].clone();
    set_text(content, text);
    if let Some(html) = html.filter(|_| format.is_string()) {
        (content["format"], content["formatted_body"]) = (format, html.into());
    }
}

/// Removes the assistant's line from an edit, because a Matrix client sends back the text that it has shown.
pub(super) fn without_assistant(row: &MessageRow, text: &str) -> Option<String> {
    let line = with_assistant(row, "")?;
    Some(text.strip_prefix(line.trim_end())?.trim_start_matches('\n').to_owned())
}

/// A cheaper [`native_contents`] for a message that has nothing but a text.
pub(super) fn bare_content(row: &MessageRow, text: &str) -> Option<String> {
    let is_bare = row.files.0.is_empty() && row.mentions.0.is_none() && row.thread.0.or(row.reply_to).is_none();
    is_bare.then(|| {
        let (body, kind) = (Value::from(text), text_type(row));
        format!(r#"{{"body":{body},"m.mentions":{{}},"msgtype":"{kind}"}}"#)
    })
}

/// Returns the content of each event of a native message: one for each file, the first with the text as its caption.
pub(super) fn native_contents<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    row: &MessageRow,
    text: &str,
) -> Result<Vec<Value>, Fatal> {
    let mut contents = Vec::new();
    for file in files::unpack(&row.files.0)? {
        contents.push(file_content(&file, &room_state::server_name(read)?));
    }
    if contents.is_empty() {
        contents.push(json!({ "msgtype": text_type(row), "body": text }));
    } else if !text.is_empty() {
        contents[0]["body"] = text.into();
    }
    contents[0]["m.mentions"] = match Mentions::of_text(row.mentions.0.as_deref()) {
        Mentions::Nobody => json!({}),
        Mentions::Room => json!({ "room": true }),
        Mentions::Users(_) => {
            let mentioned = mentions::mentioned_users(read, row.mentions.0.as_deref())?;
            let ids = mentioned.into_iter().map(|user| room_state::id_of(read, user));
            json!({ "user_ids": ids.collect::<Result<Vec<_>, _>>()? })
        }
    };
    let id_of = |seq: Option<Seq>| -> Result<Option<String>, Fatal> {
        let point = seq.map(|seq| point_of(read, room, seq)).transpose()?.flatten();
        Ok(point.map(|point| EventId::new(room, point).to_string()))
    };
    let relation = match (id_of(row.thread.0)?, id_of(row.reply_to)?) {
        (None, None) => return Ok(contents),
        (None, Some(target)) => json!({ "m.in_reply_to": { "event_id": target } }),
        (Some(root), target) => json!({
            "rel_type": "m.thread",
            "event_id": root,
            "is_falling_back": target.is_none(),
            "m.in_reply_to": { "event_id": target.as_ref().unwrap_or(&root) },
        }),
    };
    for content in &mut contents {
        content["m.relates_to"] = relation.clone();
    }
    Ok(contents)
}

fn file_content(file: &File, server_name: &str) -> Value {
    if file.is_removed() {
        return json!({ "msgtype": "m.notice", "body": DELETED_FILE });
    }
    let msgtype = match file.media_type.split_once('/') {
        Some((kind @ ("image" | "video" | "audio"), _)) => format!("m.{kind}"),
        _ => "m.file".to_owned(),
    };
    let mut info = json!({ "mimetype": file.media_type, "size": file.content.bytes });
    if let Some((width, height)) = file.pixels {
        (info["w"], info["h"]) = (width.into(), height.into());
    }
    let (name, url) = (file.name.as_deref().unwrap_or("file"), media_uri(file.id, server_name));
    json!({ "msgtype": msgtype, "body": name, "filename": name, "url": url, "info": info })
}

/// Removes the name and the other details of a deleted file from the stored events of a message. A caption stays.
pub(super) fn forget_file<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    seq: Seq,
    file: FileId,
) -> Result<(), Fatal> {
    if context.version < SANCTIONS || context.read().row(at::Matrix {})?.is_none() {
        return Ok(());
    }
    let uri = media_uri(file, &room_state::server_name(&context.read())?);
    let key = at::Original { room, seq };
    if let Some(OriginalRow::Event(mut sent)) = context.read().unrestricted().row(key)?
        && let Some(kept) = without_file(&room_state::parse(&sent.content), &uri)
    {
        sent.content = kept.to_string();
        context.put(key, &OriginalRow::Event(sent));
    }
    let [from, to] = [Point::START, Point::END].map(|point| related_key(room, seq, Relation::Edit, point));
    for (key, mut edit) in context
        .read()
        .unrestricted()
        .rows(from..to, true, MESSAGE_REVISIONS_MAX)?
    {
        let before = room_state::parse(&edit.content);
        if let Some(kept) = without_file(&before["m.new_content"], &uri)
            && let Some(target) = point_of(&context.read(), room, seq)?
        {
            let added = before.get("m.mentions").cloned().unwrap_or_else(|| json!({}));
            edit.content = edit_content(EventId::new(room, target), kept, &added).to_string();
            context.put(key, &edit);
        }
    }
    Ok(())
}

/// Returns the notice that replaces a content with this file. `None` if the content is about something else.
fn without_file(content: &Value, uri: &str) -> Option<Value> {
    if content["url"] != uri {
        return None;
    }
    let has_caption = content["filename"].is_string() && content["filename"] != content["body"];
    let caption = content["body"].as_str().filter(|_| has_caption);
    let mut kept = json!({ "msgtype": "m.notice", "body": caption.unwrap_or(DELETED_FILE) });
    for field in ["m.mentions", "m.relates_to"] {
        if let Some(value) = content.get(field) {
            kept[field] = value.clone();
        }
    }
    Some(kept)
}

/// Replaces the text of a content, and removes the formatted form of the earlier text.
pub(super) fn set_text(content: &mut Value, text: &str) {
    content::remove(content, &["format", "formatted_body"]);
    if content["url"].is_string() && !content["filename"].is_string() {
        content["filename"] = content["body"].take();
    }
    content["body"] = match content["filename"].as_str() {
        Some(name) if text.is_empty() => name.into(),
        _ => text.into(),
    };
}

/// Returns the `m.mentions` of the edit with this revision. It names only those whom the edit notifies.
pub(super) fn added_mentions<V: View + ?Sized>(
    read: &Reader<'_, V>,
    (room, seq): (RoomId, Seq),
    row: &MessageRow,
    rev: Revision,
) -> Result<Value, Fatal> {
    let mut ids = Vec::new();
    for user in mentions::mentioned_users(read, row.mentions.0.as_deref())? {
        if mentions::edited::added_rev(read, room, seq, user)? == Some(rev) {
            if user == UserId::ROOT {
                return Ok(json!({ "room": true }));
            }
            ids.push(room_state::id_of(read, user)?);
        }
    }
    Ok(if ids.is_empty() {
        json!({})
    } else {
        json!({ "user_ids": ids })
    })
}

/// Returns the content of an edit that gives the target this new content.
pub(super) fn edit_content(target: EventId, mut new_content: Value, added: &Value) -> Value {
    content::remove(&mut new_content, &["m.relates_to"]);
    let text = new_content["body"].as_str().unwrap_or_default();
    json!({
        "msgtype": "m.text",
        "body": format!("* {}", &text[..text.floor_char_boundary(EDIT_FALLBACK_BYTES_MAX)]),
        "m.mentions": added,
        "m.new_content": new_content,
        "m.relates_to": { "rel_type": "m.replace", "event_id": target.to_string() },
    })
}
