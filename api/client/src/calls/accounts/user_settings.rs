//! Blocking users, direct rooms, and muting rooms.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::calls::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::wire::{Room, schema};

/// A user whom the caller has blocked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Blocked {
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BlockedList {
    pub blocked: Vec<Blocked>,
}

/// The caller's personal settings for a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoomSettings {
    /// Whether notifications from the room are turned off.
    pub muted: bool,
}

impl Client {
    /// Blocks a user, so that the caller gets no direct messages, invitations or mentions from them.
    pub async fn block(&self, user: &str) -> Result<(), Error> {
        self.write_no_content(Method::PUT, path(&["me", "blocked", user])?)
            .await
    }

    pub async fn unblock(&self, user: &str) -> Result<(), Error> {
        self.write_no_content(Method::DELETE, path(&["me", "blocked", user])?)
            .await
    }

    pub async fn blocked(&self) -> Result<BlockedList, Error> {
        self.read(path(&["me", "blocked"])?).await
    }

    /// Returns the caller's direct room with `user`, creating it if needed.
    pub async fn direct(&self, user: &str) -> Result<Room, Error> {
        self.write(Method::PUT, path(&["direct", user])?, None).await
    }

    /// Turns the caller's notifications from a room off or back on.
    pub async fn mute(&self, room: &str, muted: bool) -> Result<(), Error> {
        let path = path(&["rooms", room, "settings"])?;
        self.write_body_no_content(Method::PUT, path, json(&RoomSettings { muted }))
            .await
    }
}
