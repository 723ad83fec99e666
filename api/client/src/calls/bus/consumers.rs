//! Consumer groups. The loop that a group member runs is in `consumer.rs`.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::BusChange;
use crate::attempt::RetryPolicy;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// The settings of a consumer group. They replace all earlier settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutGroup {
    /// The position in the change feed to move the group to, which discards the group's pending changes. If absent, a
    /// new group starts at the current position and an existing group keeps its position.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::StartPosition")]
    pub position: Option<String>,
    /// If set, only changes in this room are delivered.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// If set, only these events are delivered.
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

/// A consumer group, with its settings and its progress.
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

/// The progress of a consumer group or hook.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Progress {
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// The position up to which all changes have been processed.
    #[schemars(with = "schema::Position")]
    pub position: String,
    /// How far processing is behind: the number of store revisions after `position`.
    pub behind: u64,
    pub pending: u64,
    /// The number of stored dead letters (changes whose delivery failed too often).
    pub dead: u64,
    /// The number of dead letters that were discarded, usually because there were too many.
    pub dropped: u64,
    pub delivered: u64,
    pub redelivered: u64,
    pub acked: u64,
    /// The most recent range of changes that expired before they could be delivered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost: Option<Lost>,
}

/// A range of changes that expired from the store before they were delivered.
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

/// A request for the next deliveries of a consumer group.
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
    /// The deliveries, in order within each room.
    pub deliveries: Vec<Delivery>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost: Option<Lost>,
}

/// A change that is assigned to one group member until the member acknowledges it, rejects it, or `visibility_ms` runs
/// out.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// The id for `ack` and `nack`. Each attempt has a new one.
    #[schemars(with = "schema::DeliveryId")]
    pub id: String,
    /// The number of this delivery attempt, starting at 1.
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

/// A request for more time to handle deliveries.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ExtendDeliveries {
    #[schemars(with = "Vec<schema::DeliveryId>", length(max = 1000))]
    pub ids: Vec<String>,
    #[schemars(with = "schema::Visibility")]
    pub visibility_ms: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Extended {
    /// The ids that were not extended, because their deliveries were settled or have been delivered again.
    #[schemars(with = "Vec<schema::DeliveryId>")]
    pub late: Vec<String>,
}

/// The response header of `ack` that counts the ids whose deliveries were no longer in flight.
pub const LATE_HEADER: &str = "x-quorate-late";

/// A request that rejects deliveries, so that they are delivered again. The deliveries that followed in the same room
/// are repeated too.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Nack {
    #[schemars(with = "Vec<schema::DeliveryId>", length(max = 1000))]
    pub ids: Vec<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::NackDelay")]
    pub delay_ms: Option<u64>,
    /// The reason for the failure. It is shown if the change fails too often and becomes a dead letter.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::BusReason")]
    pub reason: Option<String>,
}

/// A change whose delivery has failed too often and is no longer retried.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct DeadLetter {
    #[serde(flatten)]
    pub change: BusChange,
    pub attempts: u32,
    /// The reason for the last failure.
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
    /// The positions of the dead letters to deliver again. If absent, the oldest are chosen.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<schema::Position>", length(max = 1000))]
    pub positions: Option<Vec<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Requeued {
    pub requeued: u64,
    /// The number of dead letters that remain.
    pub left: u64,
}

crate::endpoints! {
    pub LIST_GROUPS: GET "/v1/consumers" -> GroupList;
    pub PUT_GROUP: PUT "/v1/consumers/{group}" (PutGroup) -> Group;
    pub GET_GROUP: GET "/v1/consumers/{group}" -> Group;
    pub DELETE_GROUP: DELETE "/v1/consumers/{group}";
    pub NEXT_DELIVERIES: POST "/v1/consumers/{group}/next" (Next) -> Deliveries;
    pub ACK: POST "/v1/consumers/{group}/ack" (Acknowledge);
    pub EXTEND_DELIVERIES: POST "/v1/consumers/{group}/extend" (ExtendDeliveries) -> Extended;
    pub NACK: POST "/v1/consumers/{group}/nack" (Nack);
    pub LIST_DEAD_LETTERS: GET "/v1/consumers/{group}/dead" -> DeadList;
    pub REQUEUE: POST "/v1/consumers/{group}/dead/requeue" (Requeue) -> Requeued;
}

impl Client {
    /// Creates a consumer group, or replaces its settings.
    pub async fn put_group(&self, group: &str, settings: &PutGroup) -> Result<Group, Error> {
        self.call(PUT_GROUP, [&group])?.json(settings).await
    }

    pub async fn group(&self, group: &str) -> Result<Group, Error> {
        self.call(GET_GROUP, [&group])?.await
    }

    /// Returns one page of consumer groups, sorted by name. `limit` is 1 to 500.
    pub async fn groups(&self, limit: u32, cursor: Option<&str>) -> Result<GroupList, Error> {
        self.call(LIST_GROUPS, [])?.page(limit, cursor).await
    }

    pub async fn delete_group(&self, group: &str) -> Result<(), Error> {
        self.call(DELETE_GROUP, [&group])?.await
    }

    /// Fetches the next deliveries. Retries use the same idempotency key, so they get the same deliveries after a
    /// failover.
    pub async fn next_deliveries(&self, group: &str, next: &Next) -> Result<Deliveries, Error> {
        self.call(NEXT_DELIVERIES, [&group])?
            .json(next)
            .waiting(Duration::from_millis(next.wait_ms.unwrap_or(0)))
            .await
    }

    /// Acknowledges deliveries as processed. The ids of expired deliveries are ignored.
    pub async fn ack(&self, group: &str, ids: Vec<String>) -> Result<(), Error> {
        self.ack_counting_late(group, ids).await.map(drop)
    }

    /// Like [`Client::ack`], and returns how many of the deliveries were no longer in flight. Another member may have
    /// handled those too.
    pub async fn ack_counting_late(&self, group: &str, ids: Vec<String>) -> Result<u64, Error> {
        let ack = self.call(ACK, [&group])?.json(&Acknowledge { ids });
        let request = ack.own_key_or(RetryPolicy::Idempotent).request;
        let headers = self.execute_for_headers(&request).await?;
        let late = headers
            .get(LATE_HEADER)
            .and_then(|late| late.to_str().ok()?.parse().ok());
        Ok(late.unwrap_or(0))
    }

    /// Keeps deliveries from being delivered again for `visibility_ms` from now.
    pub async fn extend(&self, group: &str, ids: Vec<String>, visibility_ms: u64) -> Result<Extended, Error> {
        let body = ExtendDeliveries { ids, visibility_ms };
        let request = self.call(EXTEND_DELIVERIES, [&group])?;
        request.json(&body).own_key_or(RetryPolicy::Idempotent).await
    }

    pub async fn nack(&self, group: &str, nack: &Nack) -> Result<(), Error> {
        let request = self.call(NACK, [&group])?;
        request.json(nack).own_key_or(RetryPolicy::Idempotent).await
    }

    /// Returns one page of the group's dead letters, oldest first. `limit` is 1 to 500.
    pub async fn dead_letters(&self, group: &str, limit: u32, cursor: Option<&str>) -> Result<DeadList, Error> {
        self.call(LIST_DEAD_LETTERS, [&group])?.page(limit, cursor).await
    }

    /// Queues dead letters for delivery again.
    pub async fn requeue(&self, group: &str, which: &Requeue) -> Result<Requeued, Error> {
        self.call(REQUEUE, [&group])?.json(which).await
    }
}
