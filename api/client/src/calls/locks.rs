//! Locks, as they are written; the calls are those of `lock.rs`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::wire::{present, schema, word};

/// How a lock is taken.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
pub enum LockMode {
    #[default]
    Exclusive,
    /// Together with others who share it; from cluster version 4 on.
    Shared,
}

word!(LockMode { "exclusive" => Exclusive, "shared" => Shared });

/// Who wants a lock, for how long, and how long he waits for it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AcquireLock {
    /// A label for people, 1 to 128 bytes.
    #[schemars(with = "schema::LockOwner")]
    pub owner: String,
    /// 100 to 3,600,000, counted from the grant.
    #[schemars(with = "schema::LockTtl")]
    pub ttl_ms: u64,
    /// 0 to 3,600,000; absent or 0: now or never.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockWait")]
    pub wait_ms: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockModeAsked")]
    pub mode: Option<LockMode>,
    /// Any JSON value but null, at most 4 KiB: what a holder says of himself.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockData")]
    pub data: Option<serde_json::Value>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RenewLock {
    #[schemars(with = "schema::Token")]
    pub token: u64,
    /// Absent: the one that it was taken with.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::LockTtl")]
    pub ttl_ms: Option<u64>,
}

/// A lock that the caller holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeldLock {
    pub lock: String,
    pub owner: String,
    /// The fencing token: it grows with every grant.
    pub token: u64,
    pub mode: LockMode,
    /// Counted from before the request was sent; 0: it may be lost already.
    pub expires_in_ms: u64,
}

/// A lock as everybody sees it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Lock {
    pub lock: String,
    pub mode: LockMode,
    pub holders: Vec<LockHolder>,
    /// First come, first served; the first hundred of them.
    pub queue: Vec<LockWaiter>,
    /// How many wait, shown or not.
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

// The next types are what nodes answer. `Lock`, `LockWaiter` and `LockList` read a part of the same JSON: programs write
// them out whole, so they cannot gain fields.

/// A lock as everybody sees it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Lock")]
pub struct LockStatus {
    pub lock: String,
    /// How it is held; `exclusive` if it is free.
    pub mode: LockMode,
    /// The exclusive holder, or the first hundred of those who share it.
    pub holders: Vec<LockHolder>,
    /// How many hold it, shown or not.
    #[serde(default)]
    pub holder_count: u64,
    /// First come, first served; the first hundred of them.
    pub queue: Vec<QueuedWaiter>,
    /// How many wait, shown or not.
    pub waiters: u64,
    pub last_token: u64,
    pub rev: u64,
    /// The last time that it was broken.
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

/// Somebody ended all holders of a lock.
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
