//! How the events of a user's feed are written: once for all who hear of them.

use std::sync::Arc;

use bytes::Bytes;
use quorate_state_machine::receipts::MemberReading;
use quorate_state_machine::{News, NewsBody, Own, Position, Unread};

use crate::json::{self, Object};
use crate::{shown, sse};

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Written {
    pub(crate) event: &'static str,
    /// Who has seen it goes on here.
    pub(crate) position: Position,
    /// JSON.
    pub(crate) data: Bytes,
}

impl Written {
    /// Everything that concerns the user was delivered up to here.
    pub(crate) fn bookmark(position: Position) -> Self {
        Self::of("bookmark", position, &serde_json::json!({ "rev": position.revision.0 }))
    }

    /// What happened after the reader's position is no longer kept; he begins again with the overview.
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

/// The event as a frame of a socket.
pub(crate) fn event_frame(written: &Written) -> String {
    let Written { event, position, data } = written;
    let data = std::str::from_utf8(data).expect("JSON is UTF-8");
    format!(r#"{{"type":"event","event":"{event}","position":"{position}","data":{data}}}"#)
}

pub(crate) fn written(news: News) -> Option<Written> {
    let News { position, body, .. } = news;
    let rev = position.revision.0;
    let (event, data) = match body {
        NewsBody::Room { room, change } => sse::told(&room, position.revision, change)?,
        NewsBody::Joined { user, summary } => {
            let joined = Object::default()
                .field("room", &summary.room.room)
                .field("rev", &rev)
                .field("user", &user)
                .field("role", &json::role(summary.role))
                .object("summary", shown::summary(*summary));
            ("member", joined.end())
        }
        NewsBody::Receipt { room, reading } => {
            let MemberReading { user, delivered, read } = reading;
            let receipt = serde_json::json!({
                "room": room, "rev": rev, "user": user, "delivered": delivered.0, "read": read.0
            });
            ("receipt", sse::json(&receipt))
        }
        NewsBody::Unread { room, unread } => {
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
        NewsBody::Own(Own::Left { room }) => ("left", sse::json(&serde_json::json!({ "room": room, "rev": rev }))),
        NewsBody::Own(Own::Data { key }) => ("data", sse::json(&serde_json::json!({ "key": key, "rev": rev }))),
        NewsBody::Own(Own::Invitation { room, invited }) => {
            let invitation = serde_json::json!({ "room": room, "rev": rev, "invited": invited });
            ("invitation", sse::json(&invitation))
        }
        NewsBody::Own(Own::Blocked { user, blocked }) => {
            let block = serde_json::json!({ "user": user, "rev": rev, "blocked": blocked });
            ("blocked", sse::json(&block))
        }
        NewsBody::Profile(user) => ("user", shown::user(Arc::unwrap_or_clone(user)).end()),
        NewsBody::AllProfiles => ("user", sse::json(&serde_json::json!({ "all": true, "rev": rev }))),
        NewsBody::Own(Own::SessionEnded { session }) => {
            let ended = serde_json::json!({ "session": session.0, "ended": true, "rev": rev });
            ("session", sse::json(&ended))
        }
    };
    Some(Written {
        event,
        position,
        data: data.into(),
    })
}
