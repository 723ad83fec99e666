//! Undoing the deletion of a room or a user.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// The deletion of a room or a user, which can still be undone.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Deletion {
    /// The number of the deletion.
    #[schemars(with = "schema::Rev")]
    pub deletion: u64,
    #[schemars(extend("enum" = ["room", "user"]))]
    pub kind: String,
    /// The id of the room or the user.
    pub id: u64,
    #[schemars(with = "schema::Name")]
    pub name: String,
    /// The name that the room gets if the deletion is undone. Present only if the policy's `strict_deletion` replaces a
    /// name that an erased user chose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_name: Option<String>,
    /// The room's title, or the user's display name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// Who deleted it. Absent if that account is gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    #[schemars(with = "schema::Time")]
    pub deleted_at: String,
    /// When the deletion becomes final. Low disk space can make it final earlier.
    #[schemars(with = "schema::Time")]
    pub until: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct DeletionList {
    /// Oldest first.
    pub deletions: Vec<Deletion>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Undeletion {
    /// A new name for the restored room or user. Required if the old name has been taken since.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub name: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Undo {
    /// How long a deletion can be undone.
    pub within_ms: u64,
    /// The largest allowed `within_ms`: half of the leader's `--erase-within`.
    pub within_ms_max: u64,
    /// Whether memberships or Matrix events of any room or user are still being restored or removed.
    pub running: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewUndo {
    /// How long a deletion can be undone. This also applies to earlier deletions that are not final yet. With 0,
    /// deletions are final at once.
    pub within_ms: u64,
}

crate::endpoints! {
    pub LIST_DELETIONS: GET "/v1/deletions" -> DeletionList;
    pub UNDELETE: POST "/v1/deletions/{deletion}/undelete" (Undeletion);
    pub GET_UNDO: GET "/v1/undo" -> Undo;
    pub SET_UNDO: PUT "/v1/undo" (NewUndo);
}

impl Client {
    /// Returns one page of the deletions that can be undone. Admins only. `limit` is 1 to 500.
    pub async fn deletions(&self, limit: u32, cursor: Option<&str>) -> Result<DeletionList, Error> {
        self.call(LIST_DELETIONS, [])?.page(limit, cursor).await
    }

    /// Brings a deleted room or user back, under its old name unless `name` is given. Admins only.
    pub async fn undelete(&self, deletion: u64, name: Option<&str>) -> Result<(), Error> {
        let name = name.map(str::to_owned);
        self.call(UNDELETE, [&deletion])?.json(&Undeletion { name }).await
    }

    /// Returns how long a deletion can be undone. Admins only.
    pub async fn undo(&self) -> Result<Undo, Error> {
        self.call(GET_UNDO, [])?.await
    }

    /// Sets how long a deletion can be undone. Admins only.
    pub async fn set_undo(&self, within_ms: u64) -> Result<(), Error> {
        self.call(SET_UNDO, [])?.json(&NewUndo { within_ms }).await
    }
}
