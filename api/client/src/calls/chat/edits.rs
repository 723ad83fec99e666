//! Editing and redacting messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Attributes, EDIT_MESSAGE, Mentions, Message, schema};

/// The new text of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MessageEdit {
    #[schemars(with = "schema::Text")]
    pub text: String,
}

/// An earlier text of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessageRevision {
    /// The store revision at which this text was written.
    pub rev: u64,
    pub text: String,
    /// The time of the send or edit that wrote this text.
    pub at: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RevisionList {
    /// The earlier texts, oldest first.
    pub revisions: Vec<MessageRevision>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The `edit` event of a stream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Edited {
    pub room: String,
    pub seq: u64,
    /// The revision of this edit. The message may have been edited again since.
    pub rev: u64,
    /// The message's text when the event is delivered. Absent if the message has since been redacted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The time of the message's last edit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edited_at: Option<String>,
    /// The users that the message currently mentions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mentions: Option<Mentions>,
    /// The message's files, if they may differ from those that it was sent with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<crate::wire::File>")]
    pub files: Option<Vec<crate::wire::File>>,
    /// The message's attributes, if they may differ from those that it was sent with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
    /// `true` while a streaming message grows, and `false` in the event that finishes or interrupts it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub streaming: Option<bool>,
    /// Whether a streaming message ended because nothing was appended for a minute.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// The message's buttons, if it has ever had any. An empty list means that they were removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<crate::wire::Button>")]
    pub buttons: Option<Vec<crate::wire::Button>>,
    /// The message's current `html`. Absent if it has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub html: Option<String>,
    /// The message's current `preview_rev`. Absent if it has no preview.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u64")]
    pub preview_rev: Option<u64>,
}

/// The `redact` event of a stream.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Redacted {
    pub room: String,
    pub seq: u64,
    pub rev: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redacted_at: Option<String>,
    /// The name that replaces the sender's, if the sender was erased.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<String>,
}

crate::endpoints! {
    pub REDACT_MESSAGE: DELETE "/v1/rooms/{room}/messages/{seq}";
    pub LIST_REVISIONS: GET "/v1/rooms/{room}/messages/{seq}/revisions" -> RevisionList;
}

impl Client {
    /// Replaces a message's text and returns the updated message. The earlier text can still be read, unless the
    /// message was still streaming.
    pub async fn edit(&self, room: &str, seq: u64, text: &str) -> Result<Message, Error> {
        let body = MessageEdit { text: text.to_owned() };
        self.call(EDIT_MESSAGE, [&room, &seq])?.json(&body).await
    }

    /// Permanently removes a message's content and its earlier texts.
    pub async fn redact(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(REDACT_MESSAGE, [&room, &seq])?.await
    }

    /// Returns one page of a message's earlier texts, oldest first. `limit` is 1 to 500.
    pub async fn revisions(
        &self,
        room: &str,
        seq: u64,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<RevisionList, Error> {
        self.call(LIST_REVISIONS, [&room, &seq])?.page(limit, cursor).await
    }
}
