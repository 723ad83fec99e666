//! Erasing a user, and exporting all that is stored about one.

use std::io::Write;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{DELETE_USER, schema};

/// A running or finished erasure of a user, with what it has removed so far.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Erasure {
    /// The user's id.
    pub id: u64,
    /// The user's name. Absent once the erasure is done.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub user: Option<String>,
    /// The admin who asked for it. Absent if that admin was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// Absent while the erasure is running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub done_at: Option<String>,
    pub messages: u64,
    pub reactions: u64,
    pub files: u64,
    pub rooms: u64,
    /// True if nothing was erased, because the name in the request did not match the deleted account with this id.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unmatched: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ErasureList {
    /// Ordered by user id.
    pub erasures: Vec<Erasure>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

crate::endpoints! {
    pub LIST_ERASURES: GET "/v1/erasures" -> ErasureList;
    pub EXPORT_USER: GET "/v1/users/{user}/export";
}

impl Client {
    /// Starts erasing a user with all that the user made. With `id`, the account may already be deleted. Admins only.
    pub async fn erase_user(&self, user: &str, id: Option<u64>) -> Result<(), Error> {
        let request = self.call(DELETE_USER, [&user])?;
        request.query("erase", [true]).query("id", id).await
    }

    /// Returns one page of the erasures. Admins only. `limit` is 1 to 500.
    pub async fn erasures(&self, limit: u32, cursor: Option<&str>) -> Result<ErasureList, Error> {
        self.call(LIST_ERASURES, [])?.page(limit, cursor).await
    }

    /// Returns the erasure of the user with this id, if there is one. Admins only.
    pub async fn erasure(&self, id: u64) -> Result<Option<Erasure>, Error> {
        Ok(self.call(LIST_ERASURES, [])?.query("id", [id]).await?.erasures.pop())
    }

    /// Returns the last erasure of a user who had this name. Admins only. Erasures before cluster version 6 are not found.
    pub async fn erasure_of_name(&self, user: &str) -> Result<Option<Erasure>, Error> {
        match self.call(LIST_ERASURES, [])?.query("user", [user]).await {
            Ok(mut list) => Ok(list.erasures.pop()),
            // The name is invalid, or a node of an older release lacks the parameter or the route.
            Err(error) if matches!(error.code(), Some("bad_request" | "not_found")) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Writes a zip of all that is stored about a user to `out`, and returns its size. For that user and for admins. The
    /// call has no deadline, and fails if the node does.
    pub async fn export_user(&self, user: &str, out: &mut (impl Write + Send)) -> Result<u64, Error> {
        let mut opened = self.open(&self.call(EXPORT_USER, [&user])?.request).await?;
        let failed = |detail: String| Error::Unavailable { detail, problem: None };
        let mut bytes = 0;
        while let Some(piece) =
            (opened.response.chunk().await).map_err(|_| failed(format!("the export stopped after {bytes} bytes")))?
        {
            out.write_all(&piece)
                .map_err(|error| failed(format!("failed to write the export: {error}")))?;
            bytes += piece.len() as u64;
        }
        Ok(bytes)
    }
}
