//! A room's topic. From [`ONE_TOPIC`] on, the attribute `topic` and Matrix's `m.room.topic` follow each other.
//!
//! An empty text means that there is none. An attribute that is no text belongs to an app, and is no topic.

use serde_json::json;

use crate::access::event_kinds::TOPIC;
use crate::access::room_state::{self, TimelineRow};
use crate::attributes;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::version::ONE_TOPIC;
use crate::limits::ATTRIBUTES_BYTES_MAX;

pub(super) const KEY: &str = "topic";

pub(crate) fn of(room: &RoomRow) -> String {
    let value = room
        .attributes
        .as_deref()
        .and_then(|all| attributes::value_of(all, KEY));
    value
        .and_then(|json| serde_json::from_str(json).ok())
        .unwrap_or_default()
}

/// Returns whether the attribute has a value that is no text.
pub(crate) fn is_of_app(room: &RoomRow) -> bool {
    let all = room.attributes.as_deref().unwrap_or("{}");
    attributes::value_of(all, KEY).is_some_and(|json| !json.starts_with('"'))
}

/// Returns the topic that an event sets.
pub(crate) fn in_event(event: &TimelineRow) -> String {
    if event.kind != TOPIC || event.state_key.as_deref() != Some("") {
        return String::new();
    }
    let content = room_state::parse(event.inline_content());
    content[KEY].as_str().unwrap_or_default().to_owned()
}

pub(crate) fn in_matrix<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<String, Fatal> {
    let current = room_state::state_event(read, room, TOPIC, "")?;
    Ok(current.map(|(_, event)| in_event(&event)).unwrap_or_default())
}

/// Returns whether a canonical patch of attributes may change the topic.
pub(super) fn is_in(patch: &Patch<String>) -> bool {
    match patch {
        Patch::Keep => false,
        Patch::Remove => true,
        Patch::Set(text) => attributes::value_of(text, KEY).is_some(),
    }
}

/// Sets the attribute after a Matrix event, in a new revision. A topic that does not fit leaves the room without one.
pub(crate) fn set<V: View>(context: &mut Context<'_, V>, room: RoomId, topic: &str) -> Result<(), Fatal> {
    let (before, mut tail) = (context.read().room(room)?, context.read().tail(room)?);
    let with = |topic: Option<&str>| {
        let merged = attributes::merge(before.attributes.as_deref(), &json!({ "topic": topic }).to_string());
        merged.ok().filter(|all| all.len() <= ATTRIBUTES_BYTES_MAX)
    };
    let after = RoomRow {
        attributes: with(Some(topic).filter(|topic| !topic.is_empty())).or_else(|| with(None)),
        ..before.clone()
    };
    if context.version < ONE_TOPIC || after.attributes.is_none() || of(&after) == of(&before) {
        return Ok(());
    }
    context.next_revision();
    super::store_changed(context, room, &mut tail, &before, &after)
}

/// Removes the attribute if the event that has just been redacted was its source. `redacted` is from [`in_event`].
pub(crate) fn follow_redaction<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    redacted: &str,
) -> Result<(), Fatal> {
    let read = context.read();
    match !redacted.is_empty() && of(&read.room(room)?) == redacted && in_matrix(&read, room)?.is_empty() {
        true => set(context, room, ""),
        false => Ok(()),
    }
}
