//! Messages: sending and reading.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::endpoint::Json;
use crate::endpoint::request_builder::RequestBuilder;
use crate::error::Error;
use crate::reading::{Level, PageFrom};
use crate::wire::events::RoomEvents;
use crate::wire::{Attributes, Mentions, SEND_BATCH, SEND_MESSAGE, present, schema};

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
    /// A running total of the room's messages that can count as unread, up to and including this one. The total leaves
    /// out imported messages, `system` messages and replies in threads. Absent if 0.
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
    /// Whether a streaming message ended because nothing was appended for a minute, or was imported unfinished.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// The name of the assistant that wrote the message for its sender. Only the server and imports set this field.
    /// The assistant chose the name, so show it beside the sender's, and never in its place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assistant: Option<String>,
    /// Whether the message shows another one, which `GET /v1/rooms/{room}/messages/{seq}/forwarded` returns.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forward: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub buttons: Vec<super::Button>,
    /// The sanitised HTML of a Matrix client, to show in place of the text unless it is empty. It is empty if only an
    /// app has set the attribute `matrix_html`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub html: Option<String>,
    /// The revision that added the preview of the message's link. Absent if there is no preview.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u64")]
    pub preview_rev: Option<u64>,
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

crate::endpoints! {
    pub LIST_MESSAGES: GET "/v1/rooms/{room}/messages" -> MessagePage;
    pub GET_MESSAGE: GET "/v1/rooms/{room}/messages/{seq}" -> Message;
    pub OPEN_SOCKET: GET "/v1/ws";
    pub STREAM_ROOM: GET "/v1/rooms/{room}/stream" -> RoomEvents;
}

impl Client {
    pub async fn send(&self, room: &str, message: &NewMessage) -> Result<Sent, Error> {
        self.call(SEND_MESSAGE, [&room])?.json(message).await
    }

    /// Sends 1 to 1000 messages atomically: either all are stored or none.
    pub async fn send_batch(&self, room: &str, messages: Vec<BatchMessage>) -> Result<SentBatch, Error> {
        self.call(SEND_BATCH, [&room])?.json(&Batch { messages }).await
    }

    /// Returns one page of a room's history, oldest first. `limit` is 1 to 500.
    pub async fn history(&self, room: &str, from: &PageFrom, limit: u32, level: Level) -> Result<MessagePage, Error> {
        self.history_request(room, from, limit, level)?.await
    }

    pub async fn message(&self, room: &str, seq: u64, level: Level) -> Result<Message, Error> {
        let request = self.call(GET_MESSAGE, [&room, &seq])?;
        request.query("level", level.parameter()).await
    }

    pub(super) fn history_request(
        &self,
        room: &str,
        from: &PageFrom,
        limit: u32,
        level: Level,
    ) -> Result<RequestBuilder<'_, (), Json<MessagePage>>, Error> {
        let request = self.call(LIST_MESSAGES, [&room])?;
        let request = match from {
            PageFrom::Newest => request,
            PageFrom::After(seq) => request.query("after", [seq]),
            PageFrom::Before(seq) => request.query("before", [seq]),
            PageFrom::Around(seq) => request.query("around", [seq]),
            PageFrom::At(time) => request.query("at", [time]),
        };
        Ok(request.query("limit", [limit]).query("level", level.parameter()))
    }
}
