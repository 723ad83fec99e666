//! Elections. `heartbeat/candidate.rs` has a candidate that renews itself automatically.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::attempt::RetryPolicy;
use crate::client::Client;
use crate::error::Error;
use crate::wire::events::ElectionEvents;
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

crate::endpoints! {
    pub PUT_CANDIDATE: PUT "/v1/elections/{election}/candidates/{id}" (PutCandidate) -> Election;
    pub DELETE_CANDIDATE: DELETE "/v1/elections/{election}/candidates/{id}";
    pub GET_ELECTION: GET "/v1/elections/{election}" -> Election;
    pub STREAM_ELECTION: GET "/v1/elections/{election}/stream" -> ElectionEvents;
}

impl Client {
    /// Enters a candidate in the election, or restarts its ttl.
    pub async fn put_candidate(&self, election: &str, id: &str, candidate: &PutCandidate) -> Result<Election, Error> {
        let request = self.call(PUT_CANDIDATE, [&election, &id])?;
        request.json(candidate).own_key_or(RetryPolicy::Idempotent).await
    }

    /// Withdraws a candidate. If it was the leader, the next candidate takes over immediately.
    pub async fn delete_candidate(&self, election: &str, id: &str) -> Result<(), Error> {
        self.call(DELETE_CANDIDATE, [&election, &id])?.await
    }

    pub async fn election(&self, election: &str) -> Result<Election, Error> {
        self.call(GET_ELECTION, [&election])?.await
    }
}
