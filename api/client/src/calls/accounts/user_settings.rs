//! Blocking users, direct rooms, and muting rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Room, schema};

/// A user whom the caller has blocked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Blocked {
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Time")]
    pub at: String,
    /// The user is only ignored in Matrix, and is refused nothing. Blocking them changes that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignored: bool,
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

/// The people of a direct chat.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct DirectUsers {
    /// The other members, in any order. The caller may be listed too. A chat has at most 9 members.
    #[schemars(with = "Vec<schema::Name>")]
    pub users: Vec<String>,
}

crate::endpoints! {
    pub OPEN_GROUP_CHAT: PUT "/v1/direct" (DirectUsers) -> Room;
    pub OPEN_DIRECT: PUT "/v1/direct/{user}" -> Room;
    pub BLOCK: PUT "/v1/me/blocked/{user}";
    pub UNBLOCK: DELETE "/v1/me/blocked/{user}";
    pub LIST_BLOCKED: GET "/v1/me/blocked" -> BlockedList;
    pub PUT_ROOM_SETTINGS: PUT "/v1/rooms/{room}/settings" (RoomSettings);
}

impl Client {
    /// Blocks a user, so that the caller gets no direct messages, invitations or mentions from them.
    pub async fn block(&self, user: &str) -> Result<(), Error> {
        self.call(BLOCK, [&user])?.await
    }

    pub async fn unblock(&self, user: &str) -> Result<(), Error> {
        self.call(UNBLOCK, [&user])?.await
    }

    pub async fn blocked(&self) -> Result<BlockedList, Error> {
        self.call(LIST_BLOCKED, [])?.await
    }

    /// Returns the caller's direct room with `user`, creating it if needed.
    pub async fn direct(&self, user: &str) -> Result<Room, Error> {
        self.call(OPEN_DIRECT, [&user])?.await
    }

    /// Returns the direct chat of the caller and up to 8 `users`, creating it if needed. Their order does not matter.
    pub async fn direct_with(&self, users: &[&str]) -> Result<Room, Error> {
        let users = users.iter().map(|user| (*user).to_owned()).collect();
        self.call(OPEN_GROUP_CHAT, [])?.json(&DirectUsers { users }).await
    }

    /// Turns the caller's notifications from a room off or back on.
    pub async fn mute(&self, room: &str, muted: bool) -> Result<(), Error> {
        let body = RoomSettings { muted };
        self.call(PUT_ROOM_SETTINGS, [&room])?.json(&body).await
    }
}
