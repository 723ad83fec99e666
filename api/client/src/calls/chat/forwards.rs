//! Forwards of messages, and reminders.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::download::Download;
use crate::error::Error;
use crate::wire::{Attributes, File, GET_FILE, Post, Sent, present, schema};

/// Names a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MessagePlace {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
}

impl MessagePlace {
    pub fn new(room: impl Into<String>, seq: u64) -> Self {
        let room = room.into();
        Self { room, seq }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewForward {
    /// A message that the caller may read without an admin's rights.
    pub original: MessagePlace,
    /// What the caller says about it. It must not have `streaming`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Post")]
    pub comment: Option<Post>,
}

/// A message as it was when it was forwarded.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ForwardedMessage {
    pub sender: String,
    pub sender_id: u64,
    /// The name of the assistant that wrote the message for its sender.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assistant: Option<String>,
    #[schemars(with = "schema::Time")]
    pub sent_at: String,
    pub text: String,
    /// Only those that say how to show the text, such as `format`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Attributes")]
    pub attributes: Option<Attributes>,
    /// To download one, name the forward in the query parameters `room` and `seq`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<File>,
    /// Like `seq` and `thread`, it is present only if the caller may read the message in its own room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub seq: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub thread: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Forwarded {
    /// The original, then its own original if it is a forward too, and so on. At most four.
    pub messages: Vec<ForwardedMessage>,
    /// Whether the list ends early, because the next message is no longer available.
    pub gone: bool,
}

/// What a forward showed in a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RestoredForward {
    /// Without it, the forward says that its original is gone.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MessagePlace")]
    pub original: Option<MessagePlace>,
    /// If the original was edited after the forward, it shows its first earlier text from this revision on.
    #[serde(default)]
    pub text_rev: u64,
    /// The fingerprints of the comment, and of each text and file that the forward may show. They come from the backup.
    #[schemars(length(min = 1, max = 45), inner(length(min = 1, max = 32)))]
    pub known: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewReminder {
    /// At most 366 days ahead.
    #[schemars(with = "schema::GivenTime")]
    pub remind_at: String,
    /// It is required without `about`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Text")]
    pub text: Option<String>,
    /// A message that the caller may forward.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "MessagePlace")]
    pub about: Option<MessagePlace>,
}

/// A reminder that has not arrived.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Reminder {
    #[schemars(with = "schema::Name")]
    pub name: String,
    #[schemars(with = "schema::Time")]
    pub remind_at: String,
    pub text: String,
    /// It is absent also if the message's room was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub about: Option<MessagePlace>,
    /// Why it will not arrive, as for a scheduled message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ReminderList {
    /// The earliest first.
    pub reminders: Vec<Reminder>,
}

crate::endpoints! {
    pub FORWARD_MESSAGE: POST "/v1/rooms/{room}/forwards" (NewForward) -> Sent;
    pub GET_FORWARDED: GET "/v1/rooms/{room}/messages/{seq}/forwarded" -> Forwarded;
    pub RESTORE_FORWARD: POST "/v1/rooms/{room}/messages/{seq}/restore-forward" (RestoredForward);
    pub LIST_REMINDERS: GET "/v1/me/reminders" -> ReminderList;
    pub PUT_REMINDER: PUT "/v1/me/reminders/{name}" (NewReminder);
    pub CANCEL_REMINDER: DELETE "/v1/me/reminders/{name}";
}

impl Client {
    /// Forwards a message to `room`. For a person, get the room from [`Self::direct`].
    pub async fn forward(&self, room: &str, original: MessagePlace, comment: Option<Post>) -> Result<Sent, Error> {
        let body = NewForward { original, comment };
        self.call(FORWARD_MESSAGE, [&room])?.json(&body).await
    }

    /// Returns what a forward shows. Ask only if the message has `forward` set.
    pub async fn forwarded(&self, room: &str, seq: u64) -> Result<Forwarded, Error> {
        self.call(GET_FORWARDED, [&room, &seq])?.await
    }

    /// Makes an imported message a forward again. It is a step of `quorate backup restore --room`, for admins.
    pub async fn restore_forward(&self, room: &str, seq: u64, forward: &RestoredForward) -> Result<(), Error> {
        self.call(RESTORE_FORWARD, [&room, &seq])?.json(forward).await
    }

    /// Starts downloading a file that the forward shows.
    pub async fn download_forwarded(&self, id: &str, forward: &MessagePlace) -> Result<Download, Error> {
        let file = self.call(GET_FILE, [&id])?.query("room", [&forward.room]);
        Download::begin(self.clone(), file.query("seq", [forward.seq]).request).await
    }

    pub async fn reminders(&self) -> Result<ReminderList, Error> {
        self.call(LIST_REMINDERS, [])?.await
    }

    /// Sets a reminder for `at` (RFC 3339), or replaces the one with this name. It needs a text, a message or both.
    pub async fn remind(
        &self,
        name: &str,
        at: &str,
        text: Option<&str>,
        about: Option<MessagePlace>,
    ) -> Result<(), Error> {
        let (remind_at, text) = (at.to_owned(), text.map(str::to_owned));
        let body = NewReminder { remind_at, text, about };
        self.call(PUT_REMINDER, [&name])?.json(&body).await
    }

    /// Fails with `not_found` if the reminder has already arrived.
    pub async fn cancel_reminder(&self, name: &str) -> Result<(), Error> {
        self.call(CANCEL_REMINDER, [&name])?.await
    }
}
