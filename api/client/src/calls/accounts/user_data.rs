//! Private key-value data of each user.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::Client;
use crate::error::Error;
use crate::wire::{WriteIf, schema};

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

crate::endpoints! {
    pub LIST_DATA: GET "/v1/me/data" -> DataList;
    pub GET_DATA: GET "/v1/me/data/{name}" -> Data;
    pub PUT_DATA: PUT "/v1/me/data/{name}" (NewData);
    pub DELETE_DATA: DELETE "/v1/me/data/{name}";
}

impl Client {
    /// Returns the keys of the caller's private data, without the values.
    pub async fn data_keys(&self) -> Result<DataList, Error> {
        self.call(LIST_DATA, [])?.await
    }

    pub async fn data(&self, key: &str) -> Result<Data, Error> {
        self.call(GET_DATA, [&key])?.await
    }

    /// Stores a value that only the caller can read.
    pub async fn put_data(&self, key: &str, value: Value) -> Result<(), Error> {
        self.put_data_if(key, value, WriteIf::Always).await
    }

    /// Like `put_data`, but fails with `precondition_failed` if another device has written first.
    pub async fn put_data_if(&self, key: &str, value: Value, condition: WriteIf) -> Result<(), Error> {
        self.call(PUT_DATA, [&key])?
            .json(&NewData { value })
            .map(|request| condition.guard(request))
            .await
    }

    pub async fn delete_data(&self, key: &str) -> Result<(), Error> {
        self.call(DELETE_DATA, [&key])?.await
    }
}
