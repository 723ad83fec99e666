//! Records: JSON values under keys, with revisions.

use reqwest::header::{HeaderValue, IF_MATCH, IF_NONE_MATCH};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::attempt::Request;
use crate::client::Client;
use crate::endpoint::path;
use crate::error::Error;
use crate::wire::{present, schema};

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutRecord {
    /// Any JSON value of up to 64 KiB.
    #[schemars(with = "schema::AnyValue")]
    pub value: Value,
    /// The time after which the record is deleted. If absent, it never expires.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::RecordTtl")]
    pub ttl_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Record {
    #[schemars(with = "schema::Name")]
    pub collection: String,
    #[schemars(with = "schema::RecordKey")]
    pub key: String,
    #[schemars(with = "schema::AnyValue")]
    pub value: Value,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// The time until the record expires. Absent if it has no ttl, and in the change feed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_in_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RecordList {
    pub records: Vec<Record>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The condition for writing a record. If it does not hold, the write is refused with status 412.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum WriteIf {
    #[default]
    Always,
    /// Write only if the record has this revision.
    Rev(u64),
    /// Write only if the record does not exist.
    Absent,
}

impl WriteIf {
    pub(crate) fn guard(self, request: Request) -> Request {
        match self {
            Self::Always => request,
            Self::Rev(rev) => {
                let tag = HeaderValue::from_str(&format!("\"{rev}\"")).expect("digits in quotes are ASCII");
                request.header(IF_MATCH, tag)
            }
            Self::Absent => request.header(IF_NONE_MATCH, HeaderValue::from_static("*")),
        }
    }
}

/// Returns the API path of a record, for use in the conditions and operations of a transaction.
///
/// # Errors
/// [`Error::Invalid`] if the collection or key is empty, `.` or `..`, which cannot be used in a URL path.
pub fn record_path(collection: &str, key: &str) -> Result<String, Error> {
    path::fill(GET_RECORD.path, &[&collection, &key])
}

crate::endpoints! {
    pub PUT_RECORD: PUT "/v1/records/{collection}/{key}" (PutRecord) -> Record;
    pub GET_RECORD: GET "/v1/records/{collection}/{key}" -> Record;
    pub DELETE_RECORD: DELETE "/v1/records/{collection}/{key}";
    pub LIST_RECORDS: GET "/v1/records/{collection}" -> RecordList;
}

impl Client {
    pub async fn put_record(
        &self,
        collection: &str,
        key: &str,
        record: &PutRecord,
        when: WriteIf,
    ) -> Result<Record, Error> {
        let request = self.call(PUT_RECORD, [&collection, &key])?.json(record);
        request.map(|request| when.guard(request)).await
    }

    pub async fn record(&self, collection: &str, key: &str) -> Result<Record, Error> {
        self.call(GET_RECORD, [&collection, &key])?.await
    }

    /// Deletes a record. If `rev` is given, the record must have that revision.
    pub async fn delete_record(&self, collection: &str, key: &str, rev: Option<u64>) -> Result<(), Error> {
        let when = rev.map_or(WriteIf::Always, WriteIf::Rev);
        let request = self.call(DELETE_RECORD, [&collection, &key])?;
        request.map(|request| when.guard(request)).await
    }

    /// Returns one page of a collection's records, sorted by key. `limit` is 1 to 500.
    pub async fn records(
        &self,
        collection: &str,
        prefix: Option<&str>,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<RecordList, Error> {
        let request = self.call(LIST_RECORDS, [&collection])?;
        request.query("prefix", prefix).page(limit, cursor).await
    }
}
