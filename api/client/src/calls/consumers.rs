//! Consumer groups. The loop of a member is in `consumer.rs`.

use std::time::Duration;

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{BusChange, json, list};
use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::wire::{present, schema};

/// The settings of a group. They replace the earlier ones as a whole.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutGroup {
    /// Moves an existing group and drops what is pending. Absent: a new group begins now, and an existing one stays.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::StartPosition")]
    pub position: Option<String>,
    /// Only the changes of this room.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// Only these events.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::ChangeEvents")]
    pub events: Option<Vec<String>>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Visibility")]
    pub visibility_ms: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::AttemptsMax")]
    pub attempts_max: Option<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    #[schemars(with = "schema::Name")]
    pub group: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<String>>,
    #[schemars(with = "schema::Visibility")]
    pub visibility_ms: u64,
    #[schemars(with = "schema::AttemptsMax")]
    pub attempts_max: u32,
    #[serde(flatten)]
    pub progress: Progress,
}

/// How far a group or a hook has come.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Progress {
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// All changes up to here are done.
    #[schemars(with = "schema::Position")]
    pub position: String,
    /// Revisions of the store after `position`.
    pub behind: u64,
    pub pending: u64,
    /// Dead letters that are kept.
    pub dead: u64,
    /// Dead letters that were dropped because there were too many.
    pub dropped: u64,
    pub delivered: u64,
    pub redelivered: u64,
    pub acked: u64,
    /// The last changes that were no longer kept when their turn came.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost: Option<Lost>,
}

/// The changes between these positions are no longer kept, and were not delivered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Lost {
    #[schemars(with = "schema::Position")]
    pub from: String,
    #[schemars(with = "schema::Position")]
    pub to: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupList {
    pub consumers: Vec<Group>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// What a member asks for.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Next {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::DeliveriesMax")]
    pub max: Option<u32>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::PollWait")]
    pub wait_ms: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Deliveries {
    /// In order within each room.
    pub deliveries: Vec<Delivery>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost: Option<Lost>,
}

/// A change that one member has until it acknowledges it, gives it back, or its time is over.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// New with each attempt.
    #[schemars(with = "schema::DeliveryId")]
    pub id: String,
    /// From 1.
    pub attempt: u32,
    #[serde(flatten)]
    pub change: BusChange,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Acknowledge {
    #[schemars(with = "Vec<schema::DeliveryId>", length(max = 1000))]
    pub ids: Vec<String>,
}

/// Gives deliveries back, together with the later ones of their rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nack {
    #[schemars(with = "Vec<schema::DeliveryId>", length(max = 1000))]
    pub ids: Vec<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NackDelay")]
    pub delay_ms: Option<u64>,
    /// Shown with the dead letter.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::BusReason")]
    pub reason: Option<String>,
}

/// A change that has failed too often.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeadLetter {
    #[serde(flatten)]
    pub change: BusChange,
    pub attempts: u32,
    /// Of the last failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeadList {
    pub dead: Vec<DeadLetter>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Requeue {
    /// Absent: the oldest dead letters.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<schema::Position>")]
    pub positions: Option<Vec<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Requeued {
    pub requeued: u64,
    /// Dead letters that remain.
    pub left: u64,
}

impl Client {
    /// Makes the group, or replaces its settings.
    pub async fn put_group(&self, group: &str, settings: &PutGroup) -> Result<Group, Error> {
        let path = path(&["consumers", group])?;
        self.write(Method::PUT, path, Some(json(settings))).await
    }

    pub async fn group(&self, group: &str) -> Result<Group, Error> {
        self.read(path(&["consumers", group])?).await
    }

    /// One page, by name; `limit` 1 to 500.
    pub async fn groups(&self, limit: u32, cursor: Option<&str>) -> Result<GroupList, Error> {
        self.read(list(path(&["consumers"])?, limit, cursor)).await
    }

    pub async fn delete_group(&self, group: &str) -> Result<(), Error> {
        self.write_silently(Method::DELETE, path(&["consumers", group])?).await
    }

    /// Takes the next deliveries. All attempts share one key, so a failover gives the same deliveries.
    pub async fn next_deliveries(&self, group: &str, next: &Next) -> Result<Deliveries, Error> {
        let path = path(&["consumers", group, "next"])?;
        let request = Request::write(Method::POST, path, Some(json(next)), self.next_key())
            .waiting(Duration::from_millis(next.wait_ms.unwrap_or(0)));
        decode(&self.execute(&request).await?, true)
    }

    /// Says that the deliveries are done. Ids whose time is over are ignored.
    pub async fn ack(&self, group: &str, ids: Vec<String>) -> Result<(), Error> {
        let path = path(&["consumers", group, "ack"])?;
        let request = self.repeatable(Method::POST, path, Some(json(&Acknowledge { ids })));
        self.execute(&request).await.map(drop)
    }

    pub async fn nack(&self, group: &str, nack: &Nack) -> Result<(), Error> {
        let request = self.repeatable(Method::POST, path(&["consumers", group, "nack"])?, Some(json(nack)));
        self.execute(&request).await.map(drop)
    }

    /// One page, the oldest first; `limit` 1 to 500.
    pub async fn dead_letters(&self, group: &str, limit: u32, cursor: Option<&str>) -> Result<DeadList, Error> {
        self.read(list(path(&["consumers", group, "dead"])?, limit, cursor))
            .await
    }

    /// Has dead letters delivered again.
    pub async fn requeue(&self, group: &str, which: &Requeue) -> Result<Requeued, Error> {
        let path = path(&["consumers", group, "dead", "requeue"])?;
        self.write(Method::POST, path, Some(json(which))).await
    }
}
