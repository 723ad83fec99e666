//! Encodes the events of a user feed, once for all their recipients.

use std::sync::Arc;

use bytes::Bytes;
use quorate_client::wire;
use quorate_service::sync::hub::{EncodedEvent, Encoding};
use quorate_service::sync::presence::PresenceChange;
use quorate_service::sync::signals::Signal;
use quorate_state_machine::chat::receipts::MemberReceipts;
use quorate_state_machine::{FeedEvent, FeedEventBody, Position, PrivateEvent, Revision, Unread};

use crate::http::json::{self, Object};
use crate::render::views;
use crate::streams::sse;

pub(crate) const ENCODING: Encoding = Encoding {
    event: encode,
    typing,
    presence,
    delta: |delta| sse::json(delta).into(),
    signal,
};

/// Returns a bookmark, which says that all of the user's events up to `position` were delivered.
pub(crate) fn bookmark(position: Position) -> EncodedEvent {
    let data = sse::json(&serde_json::json!({ "rev": position.revision.0 })).into();
    EncodedEvent {
        event: "bookmark",
        position,
        data,
    }
}

/// Returns the event that says that the reader's position is too old to resume from. The client must then reload the
/// overview of the user's rooms, and follow the feed from there.
pub(crate) fn expired(position: Position) -> EncodedEvent {
    let data = sse::json(&serde_json::json!({ "rev": position.revision.0, "oldest": position.to_string() })).into();
    EncodedEvent {
        event: "expired",
        position,
        data,
    }
}

/// Returns the event that says that the user left the room at `rev`, which may lie after `position`.
pub(super) fn left(room: &str, rev: Revision, position: Position) -> EncodedEvent {
    EncodedEvent {
        event: "left",
        position,
        data: sse::json(&serde_json::json!({ "room": room, "rev": rev.0 })).into(),
    }
}

fn typing(room: &str, user: &str, typing: bool) -> Bytes {
    sse::json(&serde_json::json!({ "room": room, "user": user, "typing": typing })).into()
}

fn signal(signal: &Signal) -> Bytes {
    let object = Object::default()
        .field("room", &signal.room)
        .field("sender", &signal.sender)
        .field("type", &signal.type_)
        .optional("to", signal.to.as_ref())
        .stored("data", signal.data.as_deref());
    object.finish().into()
}

pub(super) fn presence(change: &PresenceChange) -> Bytes {
    let (state, status) = change.view.clone();
    let user = change.name().to_owned();
    sse::json(&wire::Presence { user, state, status }).into()
}

/// Formats the event as a WebSocket frame.
pub(crate) fn event_frame(written: &EncodedEvent) -> String {
    let EncodedEvent { event, position, data } = written;
    let data = std::str::from_utf8(data).expect("JSON is UTF-8");
    format!(r#"{{"type":"event","event":"{event}","position":"{position}","data":{data}}}"#)
}

pub(crate) fn encode(feed_event: FeedEvent) -> Option<EncodedEvent> {
    let FeedEvent { position, body, .. } = feed_event;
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
                thread_unread,
                thread_mentions,
                marked_unread,
                first_unread,
                edit_mentions,
                wants_all,
            } = unread;
            let mut counted = serde_json::json!({
                "room": room, "rev": rev, "read": read.0, "unread": unread, "mentions": mentions, "last_seq": last_seq.0,
                "muted": muted, "thread_unread": thread_unread, "thread_mentions": thread_mentions
            });
            if edit_mentions > 0 {
                counted["edit_mentions"] = edit_mentions.into();
            }
            if let Some(wants_all) = wants_all {
                counted["level"] = serde_json::json!(crate::render::views::room_level(wants_all));
            }
            if let Some(seq) = first_unread {
                counted["first_unread"] = seq.0.into();
            }
            if let Some(seq) = marked_unread {
                counted["marked_unread"] = seq.0.into();
            }
            ("read", sse::json(&counted))
        }
        FeedEventBody::Own(PrivateEvent::Left { room }) => return Some(left(&room, position.revision, position)),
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
        FeedEventBody::Press(press) => ("press", sse::json(&crate::render::buttons::press(*press))),
        FeedEventBody::Own(PrivateEvent::Pressed { .. }) => return None,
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
