//! Encodes the events of a user feed, once for all their recipients.

use std::sync::Arc;

use bytes::Bytes;
use quorate_state_machine::receipts::MemberReceipts;
use quorate_state_machine::{FeedEvent, FeedEventBody, Message, Position, PrivateEvent, RoomChangeBody, Unread};

use crate::http::json::{self, Object};
use crate::render::views;
use crate::streams::sse;

/// The approximate size of an event without its data: its name, position and framing.
pub(crate) const FRAME_BYTES: usize = 96;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct EncodedEvent {
    pub(crate) event: &'static str,
    /// The position at which a reader resumes after this event.
    pub(crate) position: Position,
    /// The event's data as JSON.
    pub(crate) data: Bytes,
}

impl EncodedEvent {
    /// Returns a bookmark, which says that all of the user's events up to `position` were delivered.
    pub(crate) fn bookmark(position: Position) -> Self {
        Self::of("bookmark", position, &serde_json::json!({ "rev": position.revision.0 }))
    }

    /// Returns the event that says that the reader's position has expired. The reader must start again from the
    /// overview.
    pub(crate) fn expired(state: Position) -> Self {
        let data = serde_json::json!({ "rev": state.revision.0, "oldest": state.to_string() });
        Self::of("expired", state, &data)
    }

    fn of(event: &'static str, position: Position, data: &serde_json::Value) -> Self {
        Self {
            event,
            position,
            data: sse::json(data).into(),
        }
    }
}

/// Returns the approximate size of the events as sent to a reader.
pub(crate) fn bytes_of(events: &[EncodedEvent]) -> usize {
    events.iter().map(|event| FRAME_BYTES + event.data.len()).sum()
}

/// Estimates the number of bytes that [`encode`] has to process.
pub(super) fn work_bytes(news: &FeedEvent) -> usize {
    let len = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let of_message = |message: &Message| len(&message.text) + len(&message.attributes);
    let contents = match &news.body {
        FeedEventBody::Room { change, .. } => match change {
            RoomChangeBody::Message(message) | RoomChangeBody::Edited(message) => of_message(message),
            RoomChangeBody::Room(room) => len(&room.attributes),
            _ => 0,
        },
        FeedEventBody::Joined { summary, .. } => {
            len(&summary.room.attributes) + summary.last_message.as_ref().map_or(0, of_message)
        }
        FeedEventBody::Profile(user) => len(&user.attributes),
        _ => 0,
    };
    FRAME_BYTES + contents
}

/// Formats the event as a WebSocket frame.
pub(crate) fn event_frame(written: &EncodedEvent) -> String {
    let EncodedEvent { event, position, data } = written;
    let data = std::str::from_utf8(data).expect("JSON is UTF-8");
    format!(r#"{{"type":"event","event":"{event}","position":"{position}","data":{data}}}"#)
}

pub(crate) fn encode(news: FeedEvent) -> Option<EncodedEvent> {
    let FeedEvent { position, body, .. } = news;
    let rev = position.revision.0;
    let (event, data) = match body {
        FeedEventBody::Room { room, change } => sse::encode_change(&room, position.revision, change)?,
        FeedEventBody::Joined { user, summary } => {
            let joined = Object::default()
                .field("room", &summary.room.room)
                .field("rev", &rev)
                .field("user", &user)
                .field("role", &json::role(summary.role))
                .object("summary", views::summary(*summary));
            ("member", joined.finish())
        }
        FeedEventBody::Receipt { room, reading } => {
            let MemberReceipts { user, delivered, read } = reading;
            let receipt = serde_json::json!({
                "room": room, "rev": rev, "user": user, "delivered": delivered.0, "read": read.0
            });
            ("receipt", sse::json(&receipt))
        }
        FeedEventBody::Unread { room, unread } => {
            let Unread {
                read,
                unread,
                mentions,
                last_seq,
                muted,
            } = unread;
            let counted = serde_json::json!({
                "room": room, "rev": rev, "read": read.0, "unread": unread, "mentions": mentions, "last_seq": last_seq.0,
                "muted": muted
            });
            ("read", sse::json(&counted))
        }
        FeedEventBody::Own(PrivateEvent::Left { room }) => {
            ("left", sse::json(&serde_json::json!({ "room": room, "rev": rev })))
        }
        FeedEventBody::Own(PrivateEvent::Data { key }) => {
            ("data", sse::json(&serde_json::json!({ "key": key, "rev": rev })))
        }
        FeedEventBody::Own(PrivateEvent::Invitation { room, invited }) => {
            let invitation = serde_json::json!({ "room": room, "rev": rev, "invited": invited });
            ("invitation", sse::json(&invitation))
        }
        FeedEventBody::Own(PrivateEvent::Blocked { user, blocked }) => {
            let block = serde_json::json!({ "user": user, "rev": rev, "blocked": blocked });
            ("blocked", sse::json(&block))
        }
        FeedEventBody::Profile(user) => ("user", views::user(Arc::unwrap_or_clone(user)).finish()),
        FeedEventBody::AllProfiles => ("user", sse::json(&serde_json::json!({ "all": true, "rev": rev }))),
        FeedEventBody::Own(PrivateEvent::SessionEnded { session }) => {
            let ended = serde_json::json!({ "session": session.0, "ended": true, "rev": rev });
            ("session", sse::json(&ended))
        }
    };
    Some(EncodedEvent {
        event,
        position,
        data: data.into(),
    })
}
