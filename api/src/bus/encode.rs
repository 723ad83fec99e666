//! Encodes changes as JSON for the change feed, deliveries, dead letters and hooks. The output has the format of
//! `wire::BusChange`, but the data is encoded only once, in the same way as for streams.

use quorate_state_machine::feeds::changes::{ChangeView, Content};
use quorate_state_machine::{Revision, RoomChangeBody};
use serde_json::json;

use crate::http::json::Object;
use crate::render::time::format_ms;
use crate::render::views;
use crate::streams::sse;

impl Object {
    /// Adds the fields of a change.
    pub(crate) fn change(self, change: ChangeView) -> Self {
        self.field("event", &change.item.kind.name()).rest_of(change)
    }

    fn rest_of(self, ChangeView { item, room, content }: ChangeView) -> Self {
        let data = data(item.position.revision, room.as_deref().unwrap_or_default(), content);
        self.field("position", &item.position.to_string())
            .optional("room", room)
            .optional("gone", data.is_none().then_some(true))
            .encoded("data", data.as_deref().unwrap_or(b"{}"))
    }
}

/// Encodes the body that a webhook posts, a `wire::HookEvent`. Messages and presses use the time that is stored with
/// them. Other events have no stored time, so they use `now_ms`.
pub(super) fn hook_event(change: ChangeView, now_ms: u64) -> Vec<u8> {
    let at_ms = match &change.content {
        Content::InRoom(RoomChangeBody::Message(message)) => Some(message.sent_at_ms),
        Content::InRoom(RoomChangeBody::Edited(message)) => message.edited_at_ms,
        Content::InRoom(RoomChangeBody::Redacted(message)) => message.redacted_at_ms,
        Content::Press(press) => Some(press.at_ms),
        _ => None,
    };
    Object::default()
        .field("type", &change.item.kind.name())
        .field("timestamp", &format_ms(at_ms.unwrap_or(now_ms)))
        .rest_of(change)
        .finish()
}

/// Encodes the `data` field. Returns `None` if the content is gone.
fn data(rev: Revision, room: &str, content: Content) -> Option<Vec<u8>> {
    let data = match content {
        Content::InRoom(body) => return sse::encode_change(room, rev, body).map(|(_, data)| data),
        Content::User(user) => return Some(views::user(*user).finish()),
        Content::Record(record) => {
            let object = Object::default()
                .field("collection", &record.collection)
                .field("key", &record.key)
                .field("rev", &record.rev.0);
            return Some(object.encoded("value", record.value.as_bytes()).finish());
        }
        Content::Press(press) => return Some(sse::json(&crate::render::buttons::press(*press))),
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
