//! Encodes stored messages as JSON directly into a response buffer.
//!
//! Pages of history are the most frequent request, so this code avoids intermediate copies and writes field names as
//! literals. The output is identical to what serde produces for [`wire::Message`].

use std::ops::Range;

use quorate_client::wire;
use quorate_state_machine::{Fatal, Mentions, Message, MessageRef, PageSink, Seq, StoredPage};
use serde::Serialize;

use crate::http::json::{Object, is_json};
use crate::render::buttons;
use crate::render::files;
use crate::render::message_cache::MessageCache;
use crate::render::time::Rfc3339;

/// The maximum space reserved in advance for a page. With very long messages, the buffer grows again as needed.
const PAGE_RESERVE_BYTES_MAX: usize = 64 << 10;
/// The initial size of a page's buffer: enough for the page's own fields and one short message.
const PAGE_RESERVE_BYTES_MIN: usize = 512;

/// Appends the message to `out` as a JSON object.
pub(crate) fn write(out: &mut Vec<u8>, message: &MessageRef<'_>) {
    let MessageRef {
        room,
        seq,
        rev,
        sender,
        sender_id,
        sent_at_ms,
        kind,
        text,
        client_id,
        reply_to,
        attributes,
        edited_at_ms,
        redacted_at_ms,
        thread,
        mentions,
        count,
        files,
        streaming,
        has_edited_extras: _,
        is_forward,
        assistant,
        buttons,
        node_data: _,
    } = *message;
    out.extend_from_slice(b"{\"room\":");
    string(out, room);
    out.extend_from_slice(b",\"seq\":");
    write_serialized(out, &seq.0);
    out.extend_from_slice(b",\"rev\":");
    write_serialized(out, &rev.0);
    out.extend_from_slice(b",\"sender\":");
    string(out, sender);
    if let Some(sender_id) = sender_id {
        out.extend_from_slice(b",\"sender_id\":");
        write_serialized(out, &sender_id.0);
    }
    out.extend_from_slice(b",\"sent_at\":");
    time(out, sent_at_ms);
    out.extend_from_slice(b",\"kind\":");
    string(out, kind);
    if let Some(text) = text {
        out.extend_from_slice(b",\"text\":");
        string(out, text);
    }
    if let Some(client_id) = client_id {
        out.extend_from_slice(b",\"client_id\":");
        string(out, client_id);
    }
    if let Some(reply_to) = reply_to {
        out.extend_from_slice(b",\"reply_to\":");
        write_serialized(out, &reply_to.0);
    }
    if let Some(thread) = thread {
        out.extend_from_slice(b",\"thread\":");
        write_serialized(out, &thread.0);
    }
    if let Some(mentions) = render_mentions(mentions) {
        out.extend_from_slice(b",\"mentions\":");
        write_serialized(out, &mentions);
    }
    if !files.is_empty() {
        out.extend_from_slice(b",\"files\":");
        write_serialized(out, &files::of_message(files));
    }
    if count > 0 {
        out.extend_from_slice(b",\"count\":");
        write_serialized(out, &count);
    }
    if let Some(edited_at_ms) = edited_at_ms {
        out.extend_from_slice(b",\"edited_at\":");
        time(out, edited_at_ms);
    }
    if let Some(redacted_at_ms) = redacted_at_ms {
        out.extend_from_slice(b",\"redacted_at\":");
        time(out, redacted_at_ms);
    }
    if let Some(flag) = streaming.flag() {
        out.extend_from_slice(b",\"streaming\":");
        write_serialized(out, &flag);
    }
    if streaming.is_interrupted() {
        out.extend_from_slice(b",\"interrupted\":true");
    }
    if let Some(assistant) = assistant {
        out.extend_from_slice(b",\"assistant\":");
        string(out, assistant);
    }
    if is_forward {
        out.extend_from_slice(b",\"forward\":true");
    }
    if let buttons @ [_, ..] = &buttons::of_message(buttons)[..] {
        out.extend_from_slice(b",\"buttons\":");
        write_serialized(out, buttons);
    }
    // Attributes were validated before they were stored, but corrupt ones must not break the whole page.
    let attributes = attributes.filter(|text| text.starts_with('{') && is_json(text));
    let sound = MessageRef { attributes, ..*message };
    if let Some(html) = sound.html() {
        out.extend_from_slice(b",\"html\":");
        string(out, &html);
    }
    if let Some(rev) = sound.preview_rev() {
        out.extend_from_slice(b",\"preview_rev\":");
        write_serialized(out, &rev.0);
    }
    if let Some(attributes) = attributes {
        out.extend_from_slice(b",\"attributes\":");
        out.extend_from_slice(attributes.as_bytes());
    }
    out.push(b'}');
}

/// Encodes the message as an object that can be embedded in another response.
pub(crate) fn message(message: Message) -> Object {
    let mut out = Vec::new();
    write(&mut out, &message.borrowed());
    Object::reopen(out)
}

/// Writes the page's messages from `seq` on, with a comma before each except the page's first. Returns the byte range
/// of each message in `out`.
pub(crate) fn write_from(page: &StoredPage<'_>, seq: u64, out: &mut Vec<u8>) -> Result<Vec<Range<usize>>, Fatal> {
    let Range { start, end } = page.seqs();
    let mut spans: Vec<Range<usize>> = Vec::with_capacity(page.len());
    page.visit(seq..end, &mut |message| {
        if message.seq.0 > start {
            out.push(b',');
        }
        let begin = out.len();
        write(out, message);
        if spans.is_empty() {
            reserve(out, out.len() - begin, page.len());
        }
        spans.push(begin..out.len());
    })?;
    Ok(spans)
}

/// Reserves space for a page, assuming that all its messages are about `message_bytes` long.
pub(crate) fn reserve(out: &mut Vec<u8>, message_bytes: usize, messages: usize) {
    out.reserve((message_bytes * messages / 8 * 9).min(PAGE_RESERVE_BYTES_MAX));
}

/// A function that writes one optional field of a message in a page, preceded by a comma.
pub(crate) type ExtraField = fn(&StoredPage<'_>, Seq, &mut Vec<u8>) -> Result<(), Fatal>;

/// A page of history, which is encoded while it is read from the state.
pub(crate) struct PageBody<'a> {
    out: Vec<u8>,
    cache: &'a MessageCache,
    extras: Vec<ExtraField>,
}

impl<'a> PageBody<'a> {
    pub(crate) fn new(kept: &'a MessageCache, extras: Vec<ExtraField>) -> Self {
        let out = Vec::new();
        Self {
            out,
            cache: kept,
            extras,
        }
    }

    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.out
    }
}

impl PageSink for PageBody<'_> {
    /// Returns how many database rows each message counts as: one for the message itself, and two for each extra field.
    fn rows_per_message(&self) -> u32 {
        u32::try_from(1 + 2 * self.extras.len()).expect("there are only a few extras")
    }

    fn take(&mut self, page: &StoredPage<'_>) -> Result<(), Fatal> {
        let out = &mut self.out;
        // A read that turns out to be large is restarted, so the buffer may hold an earlier attempt.
        out.clear();
        out.reserve(PAGE_RESERVE_BYTES_MIN);
        out.extend_from_slice(b"{\"messages\":[");
        match self.extras.is_empty() {
            true => self.cache.write(page, out)?,
            false => write_with_extras(page, &self.extras, out)?,
        }
        let ends = page.ends();
        out.extend_from_slice(b"],\"first_seq\":");
        write_serialized(out, &ends.first_seq.0);
        out.extend_from_slice(b",\"last_seq\":");
        write_serialized(out, &ends.last_seq.0);
        out.extend_from_slice(b",\"more_before\":");
        write_serialized(out, &ends.more_before);
        out.extend_from_slice(b",\"more_after\":");
        write_serialized(out, &ends.more_after);
        out.push(b'}');
        Ok(())
    }
}

/// Writes the page's messages with extra fields. This bypasses the cache, which does not hold those fields.
fn write_with_extras(page: &StoredPage<'_>, extras: &[ExtraField], out: &mut Vec<u8>) -> Result<(), Fatal> {
    let Range { start, end } = page.seqs();
    for seq in start..end {
        if seq > start {
            out.push(b',');
        }
        page.visit(seq..seq + 1, &mut |message| write(out, message))?;
        out.pop();
        for extra in extras {
            extra(page, Seq(seq), out)?;
        }
        out.push(b'}');
    }
    Ok(())
}

fn time(out: &mut Vec<u8>, ms: u64) {
    out.push(b'"');
    out.extend_from_slice(Rfc3339::from_ms(ms).as_bytes());
    out.push(b'"');
}

fn string(out: &mut Vec<u8>, text: &str) {
    if needs_escapes(text.as_bytes()) {
        return write_serialized(out, text);
    }
    out.push(b'"');
    out.extend_from_slice(text.as_bytes());
    out.push(b'"');
}

/// Returns whether JSON must escape any of the bytes. It checks all of them without returning early, so that the loop
/// can be vectorized.
fn needs_escapes(bytes: &[u8]) -> bool {
    bytes.iter().fold(false, |found, byte| {
        found | (*byte < b' ') | (*byte == b'"') | (*byte == b'\\')
    })
}

fn write_serialized<T: Serialize + ?Sized>(out: &mut Vec<u8>, value: &T) {
    serde_json::to_writer(out, value).expect("these values always serialize into memory");
}

/// Converts a message's stored mentions to their wire form.
pub(crate) fn render_mentions(text: Option<&str>) -> Option<wire::Mentions> {
    match Mentions::of_text(text) {
        Mentions::Nobody => None,
        Mentions::Room => Some(wire::Mentions::Room),
        Mentions::Users(users) => Some(wire::Mentions::Users(users)),
    }
}

/// Converts a message to its wire type, which tests use as the reference encoding.
#[cfg(test)]
pub(crate) fn to_wire(message: Message) -> wire::Message {
    use crate::render::time::format_ms;

    wire::Message {
        html: message.borrowed().html(),
        preview_rev: message.borrowed().preview_rev().map(|rev| rev.0),
        room: message.room,
        seq: message.seq.0,
        rev: message.rev.0,
        sender: message.sender,
        sender_id: message.sender_id.0.map(|id| id.0),
        sent_at: format_ms(message.sent_at_ms),
        kind: message.kind,
        text: message.text,
        client_id: message.client_id,
        reply_to: message.reply_to.map(|seq| seq.0),
        thread: message.thread.0.map(|seq| seq.0),
        mentions: render_mentions(message.mentions.0.as_deref()),
        files: files::of_message(&message.files.0),
        count: message.count.0,
        edited_at: message.edited_at_ms.map(format_ms),
        redacted_at: message.redacted_at_ms.map(format_ms),
        streaming: message.streaming.0.flag(),
        interrupted: message.streaming.0.is_interrupted(),
        assistant: message.assistant.0,
        forward: message.is_forward.0,
        buttons: buttons::of_message(&message.buttons.0),
        attributes: message.attributes.and_then(|text| serde_json::from_str(&text).ok()),
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::chat::streaming::Streaming;
    use quorate_state_machine::engine::codec::Since;
    use quorate_state_machine::{Message, Revision, Seq, UserId};

    use super::*;

    fn written(message: &Message) -> String {
        let mut out = Vec::new();
        write(&mut out, &message.borrowed());
        String::from_utf8(out).unwrap()
    }

    fn message() -> Message {
        Message {
            room: "茶".to_owned(),
            seq: Seq(7),
            rev: Revision(8),
            sender: "ada".to_owned(),
            sent_at_ms: 1_767_225_600_123,
            kind: "text".to_owned(),
            text: Some("hello".to_owned()),
            client_id: None,
            reply_to: None,
            attributes: None,
            edited_at_ms: None,
            redacted_at_ms: None,
            sender_id: Since(Some(UserId(9))),
            thread: Since(None),
            mentions: Since(None),
            files: Since(Vec::new()),
            count: Since(0),
            streaming: Since::default(),
            has_edited_extras: Since(false),
            is_forward: Since(false),
            assistant: Since(None),
            buttons: Since::default(),
            node_data: Since(None),
        }
    }

    #[test]
    fn the_bytes_are_those_of_serde() {
        let mut texts: Vec<String> = ["", "刚到,香得很。", "a\"b", "a\\b", "a/b", "\u{7f}\u{80}\u{2028}", "😀"]
            .map(str::to_owned)
            .to_vec();
        // Test each character that needs escaping, and its neighbours, at various offsets in the text.
        for code in (0..0x30).chain(0x58..0x60) {
            let character = char::from(code);
            for position in [0, 1, 15, 16, 17, 31, 32, 33, 64] {
                texts.push(format!("{}{character}{}", "x".repeat(position), "y".repeat(40)));
            }
        }
        for text in texts {
            let mut full = message();
            full.room.clone_from(&text);
            full.sender.clone_from(&text);
            full.kind.clone_from(&text);
            full.client_id = Some(text.clone());
            full.text = Some(text);
            assert_eq!(written(&full), serde_json::to_string(&to_wire(full)).unwrap());
        }
    }

    #[test]
    fn absent_fields_are_omitted_and_the_order_is_kept() {
        let full = Message {
            text: None,
            client_id: Some("c".to_owned()),
            reply_to: Some(Seq(u64::MAX)),
            attributes: Some("{\"a\":[1,2.5,1000.0,null],\"b\":{}}".to_owned()),
            edited_at_ms: Some(0),
            redacted_at_ms: Some(u64::MAX),
            rev: Revision(u64::MAX),
            thread: Since(Some(Seq(3))),
            mentions: Since(Some("ada bob".to_owned())),
            count: Since(70),
            is_forward: Since(true),
            assistant: Since(Some("Tea".to_owned())),
            node_data: Since(Some(r#"{"link_preview":7,"matrix_html":"<b>\"</b>"}"#.to_owned())),
            streaming: Since(Streaming::Interrupted(Revision(9))),
            ..message()
        };
        assert_eq!(written(&full), serde_json::to_string(&to_wire(full.clone())).unwrap());
        for attributes in ["", "[]", "{"] {
            let broken = Message {
                attributes: Some(attributes.to_owned()),
                ..full.clone()
            };
            assert!(!written(&broken).contains("attributes"));
            assert_eq!(written(&broken), serde_json::to_string(&to_wire(broken)).unwrap());
        }
        assert_eq!(
            written(&message()),
            "{\"room\":\"茶\",\"seq\":7,\"rev\":8,\"sender\":\"ada\",\"sender_id\":9,\"sent_at\":\"2026-01-01T00:00:00.123Z\",\
             \"kind\":\"text\",\"text\":\"hello\"}"
        );
    }
}
