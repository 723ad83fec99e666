//! The calls of the contract, one method each, in the files of their concepts; and beside them the JSON that they carry,
//! which the server writes and reads by the same types.

mod backup;
mod cluster;
mod edits;
mod files;
mod identities;
mod inbox;
mod locks;
mod members;
mod messages;
mod moderation;
mod notifications;
mod passwords;
mod people;
mod pins;
mod posts;
mod presence;
mod reactions;
mod receipts;
mod rooms;
mod search;
mod sessions;
mod threads;
mod user_data;
mod users;

use bytes::Bytes;
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::backup::*;
pub use self::cluster::*;
pub use self::edits::*;
pub use self::files::*;
pub use self::identities::*;
pub use self::inbox::*;
pub use self::locks::*;
pub use self::members::*;
pub use self::messages::*;
pub use self::moderation::*;
pub use self::notifications::*;
pub use self::passwords::*;
pub use self::people::*;
pub use self::pins::*;
pub use self::posts::*;
pub use self::presence::*;
pub use self::reactions::*;
pub use self::receipts::*;
pub use self::rooms::*;
pub use self::search::*;
pub use self::sessions::*;
pub use self::threads::*;
pub use self::user_data::*;
pub use self::users::*;
use crate::attempt::{Request, decode};
use crate::client::Client;
use crate::error::Error;
use crate::path::with_query;

const JSON: &str = "application/json";

/// Every call may end with any [`Error`]; reads never with [`Error::OutcomeUnknown`].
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

    /// A write whose answer has no body.
    pub(crate) async fn write_silently(&self, method: Method, path: String) -> Result<(), Error> {
        self.execute(&Request::write(method, path, None, self.next_key()))
            .await
            .map(drop)
    }

    pub(crate) async fn write_body_silently(
        &self,
        method: Method,
        path: String,
        body: (&'static str, Bytes),
    ) -> Result<(), Error> {
        self.execute(&Request::write(method, path, Some(body), self.next_key()))
            .await
            .map(drop)
    }

    /// A new key for each logical write, unless the caller chose one.
    pub(crate) fn next_key(&self) -> String {
        self.key.clone().unwrap_or_else(|| uuid::Uuid::new_v4().to_string())
    }
}

pub(crate) fn json<T: Serialize>(value: &T) -> (&'static str, Bytes) {
    (
        JSON,
        serde_json::to_vec(value)
            .expect("wire types have no keys but strings")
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
