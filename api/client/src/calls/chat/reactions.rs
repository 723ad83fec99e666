//! Reactions to messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::endpoint::Json;
use crate::error::Error;
use crate::reading::{Level, PageFrom};
use crate::wire::Message;
use crate::wire::schema::{self, NAME_PATTERN};

schema::words! {
    /// An emoji or a short word of at most 64 bytes.
    ReactionKey {
        "type": "string", "minLength": 1, "maxLength": 64, "pattern": NAME_PATTERN,
        "format": "quorate-kind", "examples": ["👍"]
    }
}

/// A reaction to a message, and the number of users who reacted with it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reaction {
    #[schemars(with = "ReactionKey")]
    pub key: String,
    pub count: u64,
    /// Whether the caller is one of those users.
    pub mine: bool,
}

/// A user and their reactions to a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reactor {
    #[schemars(with = "schema::Name")]
    pub user: String,
    /// The user's id. Absent in the responses of older nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user_id: Option<u64>,
    pub keys: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReactionList {
    /// All reactions to the message.
    pub reactions: Vec<Reaction>,
    /// One page of the users who reacted.
    pub users: Vec<Reactor>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReactedMessage {
    #[serde(flatten)]
    pub message: Message,
    pub reactions: Vec<Reaction>,
}

/// A [`MessagePage`](crate::wire::MessagePage) that includes each message's reactions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReactedPage {
    pub messages: Vec<ReactedMessage>,
    pub first_seq: u64,
    pub last_seq: u64,
    pub more_before: bool,
    pub more_after: bool,
}

/// The `reaction` event of a stream, which arrives as [`EventBody::Change`](crate::EventBody::Change).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reacted {
    pub room: String,
    pub rev: u64,
    pub seq: u64,
    pub key: String,
    pub user: String,
    /// The number of users who currently have this reaction.
    pub count: u64,
    /// Whether the user removed the reaction instead of adding it.
    #[serde(default)]
    pub removed: bool,
}

crate::endpoints! {
    pub LIST_REACTIONS: GET "/v1/rooms/{room}/messages/{seq}/reactions" -> ReactionList;
    pub REACT: PUT "/v1/rooms/{room}/messages/{seq}/reactions/{key}";
    pub UNREACT: DELETE "/v1/rooms/{room}/messages/{seq}/reactions/{key}";
}

impl Client {
    /// Adds the caller's reaction, which is an emoji or a short word. Adding it again has no effect.
    pub async fn react(&self, room: &str, seq: u64, key: &str) -> Result<(), Error> {
        self.call(REACT, [&room, &seq, &key])?.await
    }

    /// Removes the caller's reaction.
    pub async fn unreact(&self, room: &str, seq: u64, key: &str) -> Result<(), Error> {
        self.call(UNREACT, [&room, &seq, &key])?.await
    }

    /// Removes another user's reaction. For owners and moderators.
    pub async fn remove_reaction(&self, room: &str, seq: u64, key: &str, user: &str) -> Result<(), Error> {
        self.call(UNREACT, [&room, &seq, &key])?.query("user", [user]).await
    }

    /// Like [`Client::remove_reaction`], but takes the user's id, which also works for a deleted user.
    pub async fn remove_reaction_by_id(&self, room: &str, seq: u64, key: &str, user_id: u64) -> Result<(), Error> {
        let request = self.call(UNREACT, [&room, &seq, &key])?;
        request.query("user_id", [user_id]).await
    }

    /// Like [`Client::history`], but includes the reactions to each message.
    pub async fn history_with_reactions(
        &self,
        room: &str,
        from: &PageFrom,
        limit: u32,
        level: Level,
    ) -> Result<ReactedPage, Error> {
        let request = self.history_request(room, from, limit, level)?;
        request.query("with", ["reactions"]).answer_as::<Json<_>>().await
    }

    /// Returns all reactions to a message and one page of the users who reacted. `limit` is 1 to 500.
    pub async fn reactions(
        &self,
        room: &str,
        seq: u64,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<ReactionList, Error> {
        self.call(LIST_REACTIONS, [&room, &seq])?.page(limit, cursor).await
    }
}
