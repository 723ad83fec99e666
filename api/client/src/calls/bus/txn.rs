//! Transactions: several writes that are applied together or not at all.

use schemars::JsonSchema;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Attributes, present, schema, string_enum};

/// A transaction. If all conditions hold, the operations in `then` run; otherwise those in `else`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Txn {
    #[serde(
        rename = "if",
        default,
        deserialize_with = "objects",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(length(max = 128))]
    pub conditions: Vec<TxnCondition>,
    #[serde(deserialize_with = "objects")]
    #[schemars(length(max = 128))]
    pub then: Vec<TxnOperation>,
    #[serde(
        rename = "else",
        default,
        deserialize_with = "objects",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(length(max = 128))]
    pub otherwise: Vec<TxnOperation>,
}

/// A condition on a record, user, room, message or lock. Set either `rev` or `absent: true`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TxnCondition {
    /// The path of a record, user, room, message or lock, without a query.
    #[schemars(with = "schema::TxnPath")]
    pub path: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Rev")]
    pub rev: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub absent: Option<bool>,
}

impl TxnCondition {
    pub fn has_rev(path: impl Into<String>, rev: u64) -> Self {
        Self {
            path: path.into(),
            rev: Some(rev),
            absent: None,
        }
    }

    pub fn is_absent(path: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            rev: None,
            absent: Some(true),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE", try_from = "String")]
#[schemars(!try_from)]
pub enum TxnMethod {
    Post,
    Put,
    Patch,
    Delete,
}

string_enum!(TxnMethod { "POST" => Post, "PUT" => Put, "PATCH" => Patch, "DELETE" => Delete });

impl TxnMethod {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Post => "POST",
            Self::Put => "PUT",
            Self::Patch => "PATCH",
            Self::Delete => "DELETE",
        }
    }
}

/// One write in a transaction, with the same method, path and body as a separate request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TxnOperation {
    pub method: TxnMethod,
    #[schemars(with = "schema::TxnPath")]
    pub path: String,
    /// It must match the schema of the route. Omit it if the route takes no body.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::AnyValue")]
    pub body: Option<Value>,
}

impl TxnOperation {
    pub fn new(method: TxnMethod, path: impl Into<String>, body: Option<Value>) -> Self {
        Self {
            method,
            path: path.into(),
            body,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TxnOutcome {
    /// Whether all conditions held, so that `then` ran instead of `else`.
    pub succeeded: bool,
    /// The result of each operation that ran.
    pub results: Vec<TxnResult>,
    /// The revision of the last change.
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The response that the operation would have received as a separate request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TxnResult {
    pub status: u16,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::AnyValue")]
    pub body: Option<Value>,
}

/// Deserializes a list whose items must be JSON objects. By default, serde also reads a struct from an array.
fn objects<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<Vec<T>, D::Error> {
    Vec::<Attributes>::deserialize(deserializer)?
        .into_iter()
        .map(|object| serde_json::from_value(object.into()).map_err(D::Error::custom))
        .collect()
}

crate::endpoints! {
    pub TRANSACT: POST "/v1/txn" (Txn) -> TxnOutcome;
}

impl Client {
    /// Runs a transaction, which applies all operations of one branch or none. A failed condition is not an error; see
    /// [`TxnOutcome::succeeded`]. A refused operation is an error, whose `detail` names the operation.
    pub async fn txn(&self, txn: &Txn) -> Result<TxnOutcome, Error> {
        self.call(TRANSACT, [])?.json(txn).await
    }
}
