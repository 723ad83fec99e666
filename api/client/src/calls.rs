//! The API calls, with one method each and one file per topic. Each file also has the JSON types of its calls, which
//! the server uses too.

mod accounts;
mod backup;
mod backup_schedule;
mod bus;
mod chat;
mod cluster;
mod disk_erasure;
mod enforcement;
mod file_store;
mod matrix;
mod undo;

use std::time::Duration;

use bytes::Bytes;
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::accounts::*;
pub use self::backup::*;
pub use self::backup_schedule::*;
pub use self::bus::*;
pub use self::chat::*;
pub use self::cluster::*;
pub use self::disk_erasure::*;
pub use self::enforcement::*;
pub use self::file_store::*;
pub use self::matrix::*;
pub use self::undo::*;
use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::path::with_query;

const JSON: &str = "application/json";

/// Any call can fail with any [`Error`], except that reads never fail with [`Error::OutcomeUnknown`].
impl Client {
    pub(crate) async fn read<T: DeserializeOwned>(&self, path: String) -> Result<T, Error> {
        decode(&self.execute(&Request::read(path)).await?, false)
    }

    pub(crate) async fn write<T: DeserializeOwned>(
        &self,
        method: Method,
        path: String,
        body: Option<(&'static str, Bytes)>,
    ) -> Result<T, Error> {
        decode(
            &self
                .execute(&Request::write(method, path, body, self.next_key()))
                .await?,
            true,
        )
    }

    /// Performs a write whose response has no body.
    pub(crate) async fn write_no_content(&self, method: Method, path: String) -> Result<(), Error> {
        self.execute(&Request::write(method, path, None, self.next_key()))
            .await
            .map(drop)
    }

    pub(crate) async fn write_body_no_content(
        &self,
        method: Method,
        path: String,
        body: (&'static str, Bytes),
    ) -> Result<(), Error> {
        self.execute(&Request::write(method, path, Some(body), self.next_key()))
            .await
            .map(drop)
    }

    /// Builds a write that is safe to repeat, with an idempotency key only if the caller chose one. The cluster stores
    /// each key for a day, which would be wasteful for heartbeats sent every few seconds.
    pub(crate) fn repeatable(&self, method: Method, path: String, body: Option<(&'static str, Bytes)>) -> Request {
        match &self.key {
            Some(key) => Request::write(method, path, body, key.clone()),
            None => Request::idempotent(method, path, body),
        }
    }

    /// Returns the caller's idempotency key if there is one, or else a new random key.
    pub(crate) fn next_key(&self) -> String {
        self.key.clone().unwrap_or_else(|| uuid::Uuid::new_v4().to_string())
    }
}

pub(crate) fn json<T: Serialize>(value: &T) -> (&'static str, Bytes) {
    (
        JSON,
        serde_json::to_vec(value)
            .expect("wire types have only string keys")
            .into(),
    )
}

pub(crate) fn list(path: String, limit: u32, cursor: Option<&str>) -> String {
    with_query(
        path,
        &[
            ("limit", Some(limit.to_string())),
            ("cursor", cursor.map(str::to_owned)),
        ],
    )
}

/// Converts a duration to whole milliseconds. Returns `None` if it is less than 1 ms.
pub(crate) fn millis(time: Duration) -> Option<u64> {
    Some(u64::try_from(time.as_millis()).unwrap_or(u64::MAX)).filter(|millis| *millis > 0)
}
