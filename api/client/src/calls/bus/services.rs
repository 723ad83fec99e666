//! The service registry. Heartbeats are in `heartbeat/instance.rs`, and long polls in `discovery.rs`.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::RetryPolicy;
use crate::calls::millis;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{Attributes, present, schema, string_enum};

/// The health that an instance reports. `passing` and `warning` count as healthy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum InstanceHealth {
    #[default]
    Passing,
    Warning,
    Critical,
}

string_enum!(InstanceHealth { "passing" => Passing, "warning" => Warning, "critical" => Critical });

impl InstanceHealth {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Passing => "passing",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutInstance {
    #[schemars(with = "schema::InstanceAddress")]
    pub address: String,
    #[schemars(with = "schema::HeartbeatTtl")]
    pub ttl_ms: u64,
    /// The instance's health. Defaults to `passing`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "InstanceHealth")]
    pub health: Option<InstanceHealth>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Instance {
    #[schemars(with = "schema::Name")]
    pub instance: String,
    #[schemars(with = "schema::InstanceAddress")]
    pub address: String,
    pub health: InstanceHealth,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Service {
    #[schemars(with = "schema::Name")]
    pub service: String,
    /// The position to pass to a later request to wait for the next change to the service.
    #[schemars(with = "schema::Position")]
    pub position: String,
    pub instances: Vec<Instance>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceSummary {
    #[schemars(with = "schema::Name")]
    pub service: String,
    pub instances: u64,
    pub healthy: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceList {
    pub services: Vec<ServiceSummary>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// Selects the instances to read. The default is all instances, without waiting.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ServiceQuery {
    /// Whether to return only healthy instances.
    pub healthy: bool,
    /// The position from an earlier response.
    pub position: Option<String>,
    /// How long the node waits for a change after `position`, up to a minute.
    pub wait: Duration,
}

crate::endpoints! {
    pub PUT_INSTANCE: PUT "/v1/services/{service}/{instance}" (PutInstance) -> Instance;
    pub DELETE_INSTANCE: DELETE "/v1/services/{service}/{instance}";
    pub GET_SERVICE: GET "/v1/services/{service}" -> Service;
    pub LIST_SERVICES: GET "/v1/services" -> ServiceList;
}

impl Client {
    /// Registers an instance, or updates it and restarts its ttl.
    pub async fn put_instance(&self, service: &str, instance: &str, said: &PutInstance) -> Result<Instance, Error> {
        let request = self.call(PUT_INSTANCE, [&service, &instance])?;
        request.json(said).own_key_or(RetryPolicy::Idempotent).await
    }

    pub async fn delete_instance(&self, service: &str, instance: &str) -> Result<(), Error> {
        self.call(DELETE_INSTANCE, [&service, &instance])?.await
    }

    /// Returns the instances of a service. The list is empty for an unknown service.
    pub async fn service(&self, service: &str, query: &ServiceQuery) -> Result<Service, Error> {
        self.call(GET_SERVICE, [&service])?
            .query("healthy", query.healthy.then_some(true))
            .query("position", &query.position)
            .query("wait_ms", millis(query.wait))
            .waiting(query.wait)
            .await
    }

    /// Returns one page of services, sorted by name. `limit` is 1 to 500.
    pub async fn services(&self, limit: u32, cursor: Option<&str>) -> Result<ServiceList, Error> {
        self.call(LIST_SERVICES, [])?.page(limit, cursor).await
    }
}
