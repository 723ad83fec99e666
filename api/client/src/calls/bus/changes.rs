//! The change feed: every change to the store, in order.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::calls::millis;
use crate::client::Client;
use crate::error::Error;
use crate::wire::schema;

/// The first 17 of [`CHANGE_KINDS`]. The length is a part of the type, so this list does not grow.
pub const CHANGE_EVENTS: [&str; 17] = *CHANGE_KINDS.first_chunk().expect("no kind is ever removed");

/// The event names that changes can have and that filters accept. Later versions may add more.
pub const CHANGE_KINDS: &[&str] = &[
    "message",
    "edit",
    "redact",
    "reaction",
    "pin",
    "member",
    "room",
    "room_deleted",
    "receipt",
    "user",
    "account",
    "report",
    "files",
    "record",
    "lock",
    "election",
    "service",
    "press",
];

/// One change to the store, with the current content of the changed object.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BusChange {
    #[schemars(with = "schema::Position")]
    pub position: String,
    /// The kind of change, such as `message`. Later versions may add more.
    pub event: String,
    /// The room of the change. Absent outside rooms, and may be absent if `gone` is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// Whether the content has since been deleted or hidden from the reader. If so, `data` is `{}`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gone: bool,
    pub data: Value,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangePage {
    pub changes: Vec<BusChange>,
    /// The position to pass to the next request.
    #[schemars(with = "schema::Position")]
    pub position: String,
    /// Whether more changes may already be available.
    pub more: bool,
}

/// Selects the changes to read. The default is all changes from now on, without waiting.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChangeQuery {
    /// Where to start: `now`, `start`, or the position from an earlier response.
    pub position: Option<String>,
    /// The maximum number of changes, from 1 to 1,000. `None` means 100.
    pub limit: Option<u32>,
    /// How long the node waits for the first change, up to a minute.
    pub wait: Duration,
    pub room: Option<String>,
    /// The events to include. An empty list includes all.
    pub events: Vec<String>,
}

crate::endpoints! {
    pub LIST_CHANGES: GET "/v1/changes" -> ChangePage;
}

impl Client {
    /// Returns one page of changes. It is refused with `position_expired` if the store no longer keeps the changes
    /// after the position.
    pub async fn changes(&self, query: &ChangeQuery) -> Result<ChangePage, Error> {
        self.call(LIST_CHANGES, [])?
            .query("position", &query.position)
            .query("limit", query.limit)
            .query("wait_ms", millis(query.wait))
            .query("room", &query.room)
            .query("events", (!query.events.is_empty()).then(|| query.events.join(",")))
            .waiting(query.wait)
            .await
    }
}
