//! Typing indicators and presence.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, string_enum};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum PresenceState {
    /// The user has a feed of events open, or had one open within the last minute.
    #[default]
    Online,
    /// The user has set their state to away, or their Matrix clients are idle.
    Away,
    Offline,
}

string_enum!(PresenceState { "online" => Online, "away" => Away, "offline" => Offline });

/// The presence that the caller sets. In Rust, start from `Default::default()`, because later versions may add fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewPresence {
    pub state: PresenceState,
    /// A status text, such as `in a meeting`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::DisplayName")]
    pub status: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Presence {
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub state: PresenceState,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::DisplayName")]
    pub status: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PresenceList {
    pub presence: Vec<Presence>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Typing {
    pub typing: bool,
}

crate::endpoints! {
    pub PUT_TYPING: PUT "/v1/rooms/{room}/typing" (Typing);
    pub PUT_PRESENCE: PUT "/v1/presence" (NewPresence);
    pub GET_PRESENCE: GET "/v1/presence" -> PresenceList;
}

impl Client {
    /// Sets whether the caller is typing in a room. It expires after 6 seconds, so repeat the call every 3 seconds.
    pub async fn typing(&self, room: &str, typing: bool) -> Result<(), Error> {
        let body = Typing { typing };
        self.call(PUT_TYPING, [&room])?.json(&body).idempotent().await
    }

    /// Sets the caller's presence. It lasts until a minute after the caller's last feed closes.
    pub async fn put_presence(&self, presence: &NewPresence) -> Result<(), Error> {
        self.call(PUT_PRESENCE, [])?.json(presence).idempotent().await
    }

    /// Returns the presence of up to 100 users.
    pub async fn presence(&self, users: &[&str]) -> Result<Vec<Presence>, Error> {
        if users.is_empty() {
            return Ok(Vec::new());
        }
        Ok(self.call(GET_PRESENCE, [])?.query("name", users).await?.presence)
    }
}
