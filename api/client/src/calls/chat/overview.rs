//! The overview of the caller's rooms, and the feed of events from all of them.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::members::Role;
use super::messages::Message;
use super::moderation::Invitation;
use super::rooms::Room;
use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::path::{path, with_query};
use crate::wire::schema;

/// A room with the caller's membership details and unread counts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Summary {
    #[serde(flatten)]
    pub room: Room,
    /// The caller's role in the room.
    pub role: Role,
    /// The seq of the room's newest message at the time when the caller joined.
    #[schemars(with = "schema::Seq")]
    pub joined_seq: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_message: Option<Message>,
    /// The seq up to which the caller has read.
    #[serde(default)]
    #[schemars(with = "schema::Seq")]
    pub read: u64,
    /// The number of unread messages.
    #[serde(default)]
    pub unread: u64,
    /// The number of unread messages that mention the caller, counted up to 100.
    #[serde(default)]
    pub mentions: u64,
    /// The number of unread replies in the threads that the caller follows.
    #[serde(default)]
    pub thread_unread: u64,
    /// The number of replies that mention the caller and are unread in their thread, counted up to 100.
    #[serde(default)]
    pub thread_mentions: u64,
    /// Whether the caller has turned off notifications for this room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub muted: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Overview {
    /// The position from which to follow the feed to keep this overview up to date.
    pub position: String,
    /// The caller's rooms, most recently active first.
    pub rooms: Vec<Summary>,
    /// The caller's pending invitations. Only on the first page.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub invitations: Vec<Invitation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// An event in the caller's feed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FeedEvent {
    /// The kind of event, such as `message`.
    pub event: String,
    /// The position from which to resume after this event.
    pub position: String,
    pub data: serde_json::Value,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Sync {
    pub events: Vec<FeedEvent>,
    /// The position to pass to the next request.
    pub position: String,
    /// Whether more events are already available.
    pub more: bool,
}

impl Client {
    /// Returns one page of the caller's rooms, most recently active first, each with its last message.
    pub async fn overview(&self, limit: u32, cursor: Option<&str>) -> Result<Overview, Error> {
        self.read(crate::calls::list(path(&["overview"])?, limit, cursor)).await
    }

    /// Returns an overview that contains only this room.
    pub async fn summary(&self, room: &str) -> Result<Overview, Error> {
        let query = [("room", Some(room.to_owned()))];
        self.read(with_query(path(&["overview"])?, &query)).await
    }

    /// Returns the events in the caller's feed after `position`. If there are none yet, waits up to `wait` for one.
    pub async fn sync(&self, position: Option<&str>, wait: Duration) -> Result<Sync, Error> {
        let query = [
            ("position", position.map(str::to_owned)),
            ("wait_ms", Some(wait.as_millis().to_string())),
        ];
        let request = Request::read(with_query(path(&["sync"])?, &query)).waiting(wait);
        decode(&self.execute(&request).await?, false)
    }
}
