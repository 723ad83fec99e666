//! Private key-value data of each user.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::calls::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::wire::schema;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewData {
    /// Any JSON value except null.
    pub value: Value,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Data {
    #[schemars(with = "schema::Name")]
    pub key: String,
    pub value: Value,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DataKey {
    #[schemars(with = "schema::Name")]
    pub key: String,
    pub bytes: u64,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DataList {
    pub keys: Vec<DataKey>,
}

impl Client {
    /// Returns the keys of the caller's private data, without the values.
    pub async fn data_keys(&self) -> Result<DataList, Error> {
        self.read(path(&["me", "data"])?).await
    }

    pub async fn data(&self, key: &str) -> Result<Data, Error> {
        self.read(path(&["me", "data", key])?).await
    }

    /// Stores a value that only the caller can read.
    pub async fn put_data(&self, key: &str, value: Value) -> Result<(), Error> {
        let (path, body) = (path(&["me", "data", key])?, json(&NewData { value }));
        self.write_body_no_content(Method::PUT, path, body).await
    }

    pub async fn delete_data(&self, key: &str) -> Result<(), Error> {
        self.write_no_content(Method::DELETE, path(&["me", "data", key])?).await
    }
}
