//! Every change of the store, in order.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::millis;
use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::path::{path, with_query};
use crate::wire::schema;

/// The events that changes have, and that filters may name.
pub const CHANGE_EVENTS: [&str; 17] = [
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
];

/// One change of the store, with the present content of what changed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct BusChange {
    #[schemars(with = "schema::Position")]
    pub position: String,
    /// For example `message`. Later versions may add events.
    pub event: String,
    /// Absent for changes outside rooms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// The content no longer exists, and `data` is `{}`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gone: bool,
    pub data: Value,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ChangePage {
    pub changes: Vec<BusChange>,
    /// The next request goes on from here.
    #[schemars(with = "schema::Position")]
    pub position: String,
    /// More has happened already.
    pub more: bool,
}

/// Which changes to read. The default is all of them from now on, without waiting.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ChangeQuery {
    /// `now`, `start`, or the position of an earlier answer.
    pub position: Option<String>,
    /// 1 to 1,000; none: 100.
    pub limit: Option<u32>,
    /// How long the node waits for the first change, up to a minute.
    pub wait: Duration,
    pub room: Option<String>,
    /// Empty: all events.
    pub events: Vec<String>,
}

impl Client {
    /// One page of changes. Refused as `position_expired` if the position is older than what is kept.
    pub async fn changes(&self, query: &ChangeQuery) -> Result<ChangePage, Error> {
        let parameters = [
            ("position", query.position.clone()),
            ("limit", query.limit.map(|limit| limit.to_string())),
            ("wait_ms", millis(query.wait).map(|wait| wait.to_string())),
            ("room", query.room.clone()),
            ("events", (!query.events.is_empty()).then(|| query.events.join(","))),
        ];
        let request = Request::read(with_query(path(&["changes"])?, &parameters)).waiting(query.wait);
        decode(&self.execute(&request).await?, false)
    }
}
