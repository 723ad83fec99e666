//! Elections. `heartbeat/candidate.rs` has a candidate that renews itself automatically.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::attempt::decode;
use crate::calls::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::wire::{present, schema};

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutCandidate {
    #[schemars(with = "schema::HeartbeatTtl")]
    pub ttl_ms: u64,
    /// Data for others to read, such as the candidate's address.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockData")]
    pub data: Option<Value>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Election {
    #[schemars(with = "schema::Name")]
    pub election: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// The current leader. Absent if there is no candidate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<ElectionLeader>,
    /// The candidates in the order in which they entered, so the leader is first.
    pub candidates: Vec<Candidate>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ElectionLeader {
    #[schemars(with = "schema::Name")]
    pub id: String,
    /// The fencing token, for use in `If-Lock`. Each new leader gets a larger one.
    #[schemars(with = "schema::Token")]
    pub token: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockData")]
    pub data: Option<Value>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Candidate {
    #[schemars(with = "schema::Name")]
    pub id: String,
    /// The time until the candidate expires. Count it from just before you sent the request.
    pub expires_in_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockData")]
    pub data: Option<Value>,
}

impl Client {
    /// Enters a candidate in the election, or restarts its ttl.
    pub async fn put_candidate(&self, election: &str, id: &str, candidate: &PutCandidate) -> Result<Election, Error> {
        let path = path(&["elections", election, "candidates", id])?;
        let request = self.repeatable(Method::PUT, path, Some(json(candidate)));
        decode(&self.execute(&request).await?, true)
    }

    /// Withdraws a candidate. If it was the leader, the next candidate takes over immediately.
    pub async fn delete_candidate(&self, election: &str, id: &str) -> Result<(), Error> {
        let path = path(&["elections", election, "candidates", id])?;
        self.write_no_content(Method::DELETE, path).await
    }

    pub async fn election(&self, election: &str) -> Result<Election, Error> {
        self.read(path(&["elections", election])?).await
    }
}
