//! Changes as JSON, for the feed, deliveries, dead letters and hooks. The bytes have the form of `wire::BusChange`, but the
//! data is written only once, as streams write it.

use quorate_state_machine::changes::{Content, Shown};
use quorate_state_machine::{Revision, RoomChangeBody};
use serde::Serialize;
use serde_json::json;

use crate::time::format_ms;
use crate::{shown, sse};

/// A JSON object that is being written. Names of fields need no escapes.
#[derive(Default)]
pub(crate) struct Object(Vec<u8>);

impl Object {
    pub(crate) fn field(mut self, name: &str, value: &impl Serialize) -> Self {
        self.name(name);
        serde_json::to_writer(&mut self.0, value).expect("it has only texts and numbers");
        self
    }

    pub(crate) fn optional(self, name: &str, value: Option<impl Serialize>) -> Self {
        match value {
            Some(value) => self.field(name, &value),
            None => self,
        }
    }

    pub(crate) fn list(mut self, name: &str, objects: impl Iterator<Item = Self>) -> Self {
        self.name(name);
        self.0.push(b'[');
        for (n, object) in objects.enumerate() {
            self.0.extend((n > 0).then_some(b','));
            self.0.extend(object.end());
        }
        self.0.push(b']');
        self
    }

    /// Adds the fields of a change.
    pub(crate) fn change(self, change: Shown) -> Self {
        self.field("event", &change.item.kind.name()).rest_of(change)
    }

    /// It must have a field by now.
    pub(crate) fn end(mut self) -> Vec<u8> {
        self.0.push(b'}');
        self.0
    }

    fn rest_of(self, Shown { item, room, content }: Shown) -> Self {
        let data = data(item.position.revision, room.as_deref().unwrap_or_default(), content);
        self.field("position", &item.position.to_string())
            .optional("room", room)
            .optional("gone", data.is_none().then_some(true))
            .written("data", data.as_deref().unwrap_or(b"{}"))
    }

    fn written(mut self, name: &str, json: &[u8]) -> Self {
        self.name(name);
        self.0.extend_from_slice(json);
        self
    }

    fn name(&mut self, name: &str) {
        self.0.extend(if self.0.is_empty() { b"{\"" } else { b",\"" });
        self.0.extend(name.as_bytes());
        self.0.extend(b"\":");
    }
}

/// What a hook posts: a `wire::HookEvent`. Only messages record when they changed, so other events have the time of sending.
pub(super) fn hook_event(change: Shown, now_ms: u64) -> Vec<u8> {
    let at_ms = match &change.content {
        Content::InRoom(RoomChangeBody::Message(message)) => Some(message.sent_at_ms),
        Content::InRoom(RoomChangeBody::Edited(message)) => message.edited_at_ms,
        Content::InRoom(RoomChangeBody::Redacted(message)) => message.redacted_at_ms,
        _ => None,
    };
    Object::default()
        .field("type", &change.item.kind.name())
        .field("timestamp", &format_ms(at_ms.unwrap_or(now_ms)))
        .rest_of(change)
        .end()
}

/// None: the content is gone.
fn data(rev: Revision, room: &str, content: Content) -> Option<Vec<u8>> {
    let data = match content {
        Content::InRoom(body) => return sse::told(room, rev, body).map(|(_, data)| data),
        Content::User(user) => return Some(sse::json(&shown::user(*user))),
        Content::Record(record) => {
            let object = Object::default()
                .field("collection", &record.collection)
                .field("key", &record.key)
                .field("rev", &record.rev.0);
            return Some(object.written("value", record.value.as_bytes()).end());
        }
        Content::Gone => return None,
        Content::RoomDeleted(id) => json!({"room": room, "room_id": id.0}),
        Content::Receipt(it) => json!({"room": room, "user": it.user, "delivered": it.delivered.0, "read": it.read.0}),
        Content::UserDeleted(user) => json!({"user_id": user.0, "deleted": true}),
        Content::Account { user, part } => json!({"user_id": user.0, "part": part}),
        Content::RecordDeleted { collection, key } => json!({"collection": collection, "key": key, "deleted": true}),
        Content::Lock(lock) => json!({ "lock": lock }),
        Content::Election(election) => json!({ "election": election }),
        Content::Service { service, instance } => json!({"service": service, "instance": instance}),
        Content::Nothing => json!({}),
    };
    Some(sse::json(&data))
}
