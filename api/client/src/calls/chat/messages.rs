//! Messages: sending and reading.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::calls::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::{path, with_query};
use crate::reading::{Level, PageFrom};
use crate::wire::{Attributes, Mentions, present, schema};

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMessage {
    #[schemars(with = "schema::Text")]
    pub text: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::ClientId")]
    pub client_id: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Kind")]
    pub kind: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub reply_to: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
}

/// A message in a batch. Root and admins may set `sender` and `sent_at` to import messages.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BatchMessage {
    #[schemars(with = "schema::Text")]
    pub text: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::ClientId")]
    pub client_id: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Kind")]
    pub kind: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub reply_to: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub sender: Option<String>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::GivenTime")]
    pub sent_at: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Batch {
    #[schemars(length(min = 1, max = 1000))]
    pub messages: Vec<BatchMessage>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Sent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Seq")]
    pub seq: u64,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::Time")]
    pub sent_at: String,
    #[schemars(with = "schema::Name")]
    pub sender: String,
    pub status: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SentBatch {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Seq")]
    pub first_seq: u64,
    #[schemars(with = "schema::Seq")]
    pub last_seq: u64,
    #[schemars(with = "Vec<schema::Seq>")]
    pub seqs: Vec<u64>,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Message {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Seq")]
    pub seq: u64,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::Name")]
    pub sender: String,
    /// The sender's user id, which survives renames; 0 for root. It can be absent while the cluster still has nodes of
    /// an older release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender_id: Option<u64>,
    #[schemars(with = "schema::Time")]
    pub sent_at: String,
    #[schemars(with = "schema::Kind")]
    pub kind: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Text")]
    pub text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::ClientId")]
    pub client_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub reply_to: Option<u64>,
    /// The seq of the thread's root message, if this message is a reply in a thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub thread: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Mentions")]
    pub mentions: Option<Mentions>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<super::File>,
    /// A running total: how many of the room's messages, up to and including this one, are of the kind that can count
    /// as unread. Absent if 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub edited_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub redacted_at: Option<String>,
    /// `true` while a streaming message grows, and `false` when it has ended. Absent for other messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub streaming: Option<bool>,
    /// Whether a streaming message ended because nothing was appended for a minute.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct MessagePage {
    pub messages: Vec<Message>,
    #[schemars(with = "schema::Seq")]
    pub first_seq: u64,
    #[schemars(with = "schema::Seq")]
    pub last_seq: u64,
    pub more_before: bool,
    pub more_after: bool,
}

impl Client {
    pub async fn send(&self, room: &str, message: &NewMessage) -> Result<Sent, Error> {
        self.write(Method::POST, path(&["rooms", room, "messages"])?, Some(json(message)))
            .await
    }

    /// Sends 1 to 1000 messages atomically: either all are stored or none.
    pub async fn send_batch(&self, room: &str, messages: Vec<BatchMessage>) -> Result<SentBatch, Error> {
        let body = json(&Batch { messages });
        self.write(Method::POST, path(&["rooms", room, "messages", "batch"])?, Some(body))
            .await
    }

    /// Returns one page of a room's history, oldest first. `limit` is 1 to 500.
    pub async fn history(&self, room: &str, from: &PageFrom, limit: u32, level: Level) -> Result<MessagePage, Error> {
        self.read(history_path(room, from, limit, level, None)?).await
    }

    pub async fn message(&self, room: &str, seq: u64, level: Level) -> Result<Message, Error> {
        let path = path(&["rooms", room, "messages", &seq.to_string()])?;
        self.read(with_query(path, &[("level", level.parameter())])).await
    }
}

pub(super) fn history_path(
    room: &str,
    from: &PageFrom,
    limit: u32,
    level: Level,
    with: Option<&str>,
) -> Result<String, Error> {
    let position = match from {
        PageFrom::Newest => ("after", None),
        PageFrom::After(seq) => ("after", Some(seq.to_string())),
        PageFrom::Before(seq) => ("before", Some(seq.to_string())),
        PageFrom::Around(seq) => ("around", Some(seq.to_string())),
        PageFrom::At(time) => ("at", Some(time.clone())),
    };
    let parameters = [
        position,
        ("limit", Some(limit.to_string())),
        ("level", level.parameter()),
        ("with", with.map(str::to_owned)),
    ];
    Ok(with_query(path(&["rooms", room, "messages"])?, &parameters))
}
