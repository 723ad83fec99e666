//! The ids of hidden events in `m.room.pinned_events`. A user neither reads nor changes them.

use serde_json::Value;

use crate::access::event_ids::EventId;
use crate::access::event_kinds::PINNED_EVENTS;
use crate::access::room_state::{StoredContent, TimelineRow, parse};
use crate::access::stays::History;
use crate::ids::RoomId;

/// Returns any event as it is, and the room's pins without those that are hidden.
pub(crate) fn without_hidden(mut event: TimelineRow, room: RoomId, history: &History) -> TimelineRow {
    if event.kind == PINNED_EVENTS && event.state_key.as_deref() == Some("") && !history.is_whole() {
        let mut content = parse(event.inline_content());
        if let Some(Value::Array(ids)) = content.get_mut("pinned") {
            ids.retain(|id| !is_hidden(id, room, history));
        }
        event.content = StoredContent::Inline(content.to_string());
    }
    event
}

/// Returns the content that a user has written, with the hidden pins of the current content in their places.
pub(crate) fn with_hidden(mut written: Value, current: &Value, room: RoomId, history: &History) -> Value {
    let mut ids = written["pinned"].as_array().cloned().unwrap_or_default();
    ids.retain(|id| !is_hidden(id, room, history));
    for (index, id) in current["pinned"].as_array().into_iter().flatten().enumerate() {
        if is_hidden(id, room, history) {
            ids.insert(index.min(ids.len()), id.clone());
        }
    }
    if written["pinned"].is_array() || !ids.is_empty() {
        written["pinned"] = ids.into();
    }
    written
}

fn is_hidden(id: &Value, room: RoomId, history: &History) -> bool {
    let point = id.as_str().and_then(|id| EventId::parse_in(room, id));
    point.is_some_and(|point| match point.seq() {
        Some(seq) => !history.has_message(seq),
        None => point < history.last_start().point && !history.has_point(point),
    })
}
