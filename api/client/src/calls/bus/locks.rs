//! The JSON types of locks. The calls are in `lock.rs`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::wire::events::LockEvents;
use crate::wire::{present, schema, string_enum};

/// Whether a lock has one holder or can have several.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
pub enum LockMode {
    #[default]
    Exclusive,
    /// Held together with other shared holders. Requires cluster version 4 or later.
    Shared,
}

string_enum!(LockMode { "exclusive" => Exclusive, "shared" => Shared });

/// A request to acquire a lock.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AcquireLock {
    /// A human-readable label for the holder, 1 to 128 bytes.
    #[schemars(with = "schema::LockOwner")]
    pub owner: String,
    /// How long the lock lasts after the grant unless renewed: 100 to 3,600,000 ms.
    #[schemars(with = "schema::LockTtl")]
    pub ttl_ms: u64,
    /// How long to wait for the lock: 0 to 3,600,000 ms. If absent or 0, the request does not wait.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockWait")]
    pub wait_ms: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockModeAsked")]
    pub mode: Option<LockMode>,
    /// Information about the holder for others to read: any JSON value except null, at most 4 KiB.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockData")]
    pub data: Option<serde_json::Value>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RenewLock {
    #[schemars(with = "schema::Token")]
    pub token: u64,
    /// The new ttl. If absent, the ttl with which the lock was acquired.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockTtl")]
    pub ttl_ms: Option<u64>,
}

/// A lock that the caller holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeldLock {
    pub lock: String,
    pub owner: String,
    /// The fencing token, which increases with every grant.
    pub token: u64,
    pub mode: LockMode,
    /// The time until the lock expires. Count it from just before you sent the request. If 0, the lock may already be
    /// lost.
    pub expires_in_ms: u64,
}

/// The holders and waiters of a lock.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Lock {
    pub lock: String,
    pub mode: LockMode,
    pub holders: Vec<LockHolder>,
    /// The first 100 waiters, in the order in which they will get the lock.
    pub queue: Vec<LockWaiter>,
    /// The total number of waiters, including those not listed in `queue`.
    pub waiters: u64,
    pub last_token: u64,
    pub rev: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LockHolder {
    pub owner: String,
    pub token: u64,
    pub expires_in_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockData")]
    pub data: Option<serde_json::Value>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LockWaiter {
    pub owner: String,
    pub waiting_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LockList {
    pub locks: Vec<Lock>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

// The following types hold the full responses about locks. `Lock`, `LockWaiter` and `LockList` parse a subset of the
// same JSON. Those three cannot gain fields, because that would break programs that build them with struct literals.

/// The holders and waiters of a lock.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Lock")]
pub struct LockStatus {
    pub lock: String,
    /// The mode in which the lock is held, or `exclusive` if it is free.
    pub mode: LockMode,
    /// The exclusive holder, or the first 100 shared holders.
    pub holders: Vec<LockHolder>,
    /// The total number of holders, including those not listed in `holders`.
    #[serde(default)]
    pub holder_count: u64,
    /// The first 100 waiters, in the order in which they will get the lock.
    pub queue: Vec<QueuedWaiter>,
    /// The total number of waiters, including those not listed in `queue`.
    pub waiters: u64,
    pub last_token: u64,
    pub rev: u64,
    /// The most recent forced release of the lock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken: Option<LockBroken>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "LockWaiter")]
pub struct QueuedWaiter {
    pub owner: String,
    pub waiting_ms: u64,
    #[serde(default)]
    pub mode: LockMode,
}

/// A record of who forcibly released a lock, and why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LockBroken {
    #[schemars(with = "schema::Name")]
    pub by: String,
    pub reason: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "LockList")]
pub struct LockStatusList {
    pub locks: Vec<LockStatus>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

crate::endpoints! {
    pub LIST_LOCKS: GET "/v1/locks" -> LockStatusList;
    pub ACQUIRE_LOCK: PUT "/v1/locks/{lock}" (AcquireLock) -> HeldLock;
    pub GET_LOCK: GET "/v1/locks/{lock}" -> LockStatus;
    pub RELEASE_LOCK: DELETE "/v1/locks/{lock}";
    pub RENEW_LOCK: POST "/v1/locks/{lock}/renew" (RenewLock) -> HeldLock;
    pub STREAM_LOCK: GET "/v1/locks/{lock}/stream" -> LockEvents;
}
