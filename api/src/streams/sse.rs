//! Encodes the items of a room's stream as Server-Sent Events.

use bytes::BytesMut;
use quorate_client::wire;
use quorate_service::sync::hub::FRAME_BYTES;
use quorate_state_machine::accounts::erasure::ERASED_NAME;
use quorate_state_machine::{EventBody, FieldValue, Message, Position, Revision, Room, RoomChange, RoomChangeBody};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use crate::http::json::Object;
use crate::render::files;
use crate::render::time::format_ms;
use crate::render::{buttons, message, views};

/// The data of an event that is not about a message: the room, the revision, and the event's own fields.
struct EventData<'a> {
    room: &'a str,
    rev: u64,
    facts: Vec<(&'static str, FieldValue<'a>)>,
}

impl<'a> EventData<'a> {
    fn new(room: &'a str, rev: u64) -> Self {
        let facts = Vec::new();
        Self { room, rev, facts }
    }
}

impl Serialize for EventData<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(2 + self.facts.len()))?;
        map.serialize_entry("room", self.room)?;
        map.serialize_entry("rev", &self.rev)?;
        for (name, fact) in &self.facts {
            match fact {
                FieldValue::Text(text) => map.serialize_entry(name, text)?,
                FieldValue::Number(number) => map.serialize_entry(name, number)?,
                FieldValue::Flag(flag) => map.serialize_entry(name, flag)?,
            }
        }
        map.end()
    }
}

/// Appends the event for one change. Returns `true` if the change deleted the room, which ends the stream.
pub(crate) fn change(frames: &mut BytesMut, room: &str, change: RoomChange) -> bool {
    let RoomChange { position, body } = change;
    let is_last = matches!(&body, RoomChangeBody::Event(event) if matches!(event.body, EventBody::RoomDeleted));
    if let Some((event, data)) = encode_change(room, position.revision, body) {
        encoded_frame(frames, event, Some(position), &data);
    }
    is_last
}

/// Returns the event name and JSON data for a change, or `None` if streams do not report it.
pub(crate) fn encode_change(room: &str, rev: Revision, body: RoomChangeBody) -> Option<(&'static str, Vec<u8>)> {
    Some(match body {
        RoomChangeBody::Message(message) => ("message", message::message(*message).finish()),
        RoomChangeBody::Edited(message) => ("edit", edited(rev, *message)),
        RoomChangeBody::Redacted(message) => ("redact", json(&redacted(rev, *message))),
        RoomChangeBody::Room(room) => ("room", views::room(Room { rev, ..*room }).finish()),
        RoomChangeBody::Event(event) => {
            let (name, facts) = event.body.stream_fields()?;
            let rev = event.rev.0;
            (name, json(&EventData { room, rev, facts }))
        }
    })
}

pub(crate) fn json(data: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(data).expect("events hold only strings and numbers")
}

/// Appends a bookmark, which says that everything up to `position` has been delivered.
pub(crate) fn bookmark(frames: &mut BytesMut, room: &str, position: Position) {
    frame(
        frames,
        "bookmark",
        Some(position),
        &EventData::new(room, position.revision.0),
    );
}

/// Appends the event for a deleted room. This is used when a query finds that the room is gone, instead of returning
/// the deletion as one of the room's changes.
pub(crate) fn deleted(frames: &mut BytesMut, room: &str, state: Position) {
    let notice = EventData {
        facts: vec![("deleted", FieldValue::Flag(true))],
        ..EventData::new(room, state.revision.0)
    };
    frame(frames, "room", Some(state), &notice);
}

/// Appends an `expired` event. The reader's position is too old to resume from, so the reader must reload with GET.
pub(crate) fn expired(frames: &mut BytesMut, room: &str, state: Position) {
    let oldest = state.to_string();
    let notice = EventData {
        facts: vec![("oldest", FieldValue::Text(&oldest))],
        ..EventData::new(room, state.revision.0)
    };
    frame(frames, "expired", None, &notice);
}

/// Appends a `slow_consumer` event to a room's stream. `last` is the last position sent, if any, from which the reader
/// can resume.
pub(crate) fn slow_consumer(frames: &mut BytesMut, room: &str, last: Option<Position>) {
    let rev = last.map_or(0, |position| position.revision.0);
    frame(frames, "slow_consumer", last, &EventData::new(room, rev));
}

/// Appends a `slow_consumer` event to a feed. `last` is the last position sent, if any, from which the reader can
/// resume.
pub(crate) fn feed_slow_consumer(frames: &mut BytesMut, last: Option<Position>) {
    let data = serde_json::json!({ "rev": last.map_or(0, |position| position.revision.0) });
    frame(frames, "slow_consumer", last, &data);
}

/// Appends a keep-alive comment, which readers ignore.
pub(crate) fn keep_alive(frames: &mut BytesMut) {
    frames.extend_from_slice(b": keep-alive\n\n");
}

fn frame(frames: &mut BytesMut, event: &str, id: Option<Position>, data: &impl Serialize) {
    encoded_frame(frames, event, id, &json(data));
}

pub(crate) fn encoded_frame(frames: &mut BytesMut, event: &str, id: Option<Position>, data: &[u8]) {
    use std::fmt::Write;
    // Reserve the whole frame. Otherwise the final newlines could double the buffer of a long frame.
    frames.reserve(FRAME_BYTES + data.len());
    writeln!(frames, "event: {event}").expect("writing to memory cannot fail");
    if let Some(id) = id {
        writeln!(frames, "id: {id}").expect("writing to memory cannot fail");
    }
    frames.extend_from_slice(b"data: ");
    // JSON escapes newlines, so the data is a single line.
    frames.extend_from_slice(data);
    frames.extend_from_slice(b"\n\n");
}

/// Returns the data of an `edit` event: the revision of the edit, and the current content of the message.
fn edited(rev: Revision, message: Message) -> Vec<u8> {
    let (streaming, has_extras) = (message.streaming.0, message.has_edited_extras.0);
    let files = Some(files::of_message(&message.files.0));
    let edited = json(&wire::Edited {
        html: message.borrowed().html(),
        preview_rev: message.borrowed().preview_rev().map(|rev| rev.0),
        files: files.filter(|files| has_extras || files.iter().any(|file| file.removed)),
        room: message.room,
        seq: message.seq.0,
        rev: rev.0,
        text: message.text,
        edited_at: message.edited_at_ms.map(format_ms),
        mentions: message::render_mentions(message.mentions.0.as_deref()),
        attributes: None,
        streaming: streaming
            .flag()
            .filter(|is_running| *is_running || streaming.ended_rev() == Some(rev)),
        interrupted: streaming.is_interrupted(),
        buttons: (!message.buttons.0.is_empty()).then(|| buttons::of_message(&message.buttons.0)),
    });
    let attributes = has_extras.then(|| message.attributes.as_deref().unwrap_or("{}"));
    Object::reopen(edited).stored("attributes", attributes).finish()
}

fn redacted(rev: Revision, message: Message) -> wire::Redacted {
    wire::Redacted {
        room: message.room,
        seq: message.seq.0,
        rev: rev.0,
        redacted_at: message.redacted_at_ms.map(format_ms),
        sender: Some(message.sender).filter(|sender| sender == ERASED_NAME),
    }
}
