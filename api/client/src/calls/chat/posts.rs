//! Sending and editing messages with threads, mentions and files.

mod buttons;

use schemars::JsonSchema;
use serde::de::{Error as _, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use self::buttons::*;
use crate::client::Client;
use crate::endpoint::BodyFor;
use crate::error::Error;
use crate::wire::schema::{self, NAME_PATTERN};
use crate::wire::{Attributes, Batch, BatchMessage, Message, MessageEdit, NewMessage, Sent, SentBatch, present};

/// The users that a message mentions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mentions {
    /// Everyone in the room, written as `"room"` in JSON.
    Room,
    /// At most 50 members.
    Users(Vec<String>),
}

const ROOM: &str = "room";

schema::words! {
    /// The names of the mentioned members, or `"room"` to mention everyone in the room.
    MentionsSchema {
        "anyOf": [
            { "type": "array", "maxItems": 50, "items": {
                "type": "string", "minLength": 1, "maxLength": 128, "pattern": NAME_PATTERN, "format": "quorate-name"
            } },
            { "type": "string", "const": "room" }
        ],
        "examples": [["ada"]]
    }
}

impl JsonSchema for Mentions {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Mentions".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        MentionsSchema::json_schema(generator)
    }
}

impl Serialize for Mentions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Mentions::Room => ROOM.serialize(serializer),
            Mentions::Users(users) => users.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Mentions {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;

        impl<'de> Visitor<'de> for Either {
            type Value = Mentions;

            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a list of users, or \"room\"")
            }

            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Mentions, E> {
                match text {
                    ROOM => Ok(Mentions::Room),
                    _ => Err(E::custom("expected a list of users or \"room\"")),
                }
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut names: A) -> Result<Mentions, A::Error> {
                let mut users = Vec::new();
                while let Some(name) = names.next_element::<String>()? {
                    if users.len() == schema::MENTIONS_MAX {
                        return Err(A::Error::custom("a message can mention at most 50 users"));
                    }
                    users.push(name);
                }
                Ok(Mentions::Users(users))
            }
        }

        deserializer.deserialize_any(Either)
    }
}

/// A message to send, with an optional thread, mentions and files. In Rust, create it with `Post::new`, because later
/// versions may add fields.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NewMessage")]
#[non_exhaustive]
pub struct Post {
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
    /// The seq of a thread's root message, to send this message as a reply in that thread. Such a reply cannot mention
    /// `"room"`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub thread: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Mentions")]
    pub mentions: Option<Mentions>,
    /// The ids of the files to attach. The sender must be allowed to read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<schema::FileId>", length(max = 10), extend("uniqueItems" = true))]
    pub files: Vec<String>,
    /// Whether text will be appended to the message until an edit finishes it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub streaming: bool,
    /// Buttons and lists to show below the message. A message cannot have them while it starts streaming, nor in a
    /// forward or a schedule. An edit can add them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10))]
    pub buttons: Vec<Button>,
}

impl Post {
    pub fn new(text: impl Into<String>) -> Self {
        let text = text.into();
        Self {
            text,
            ..Self::default()
        }
    }
}

impl From<NewMessage> for Post {
    fn from(message: NewMessage) -> Self {
        let NewMessage {
            text,
            client_id,
            kind,
            reply_to,
            attributes,
        } = message;
        Self {
            text,
            client_id,
            kind,
            reply_to,
            attributes,
            ..Self::default()
        }
    }
}

/// A message in a batch. Root and admins may set `sender` and `sent_at` to import messages.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "BatchMessage")]
#[non_exhaustive]
pub struct BatchPost {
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
    /// The HTML of a message that has `sent_at`, or an empty text for none. Without this field, the attribute
    /// `matrix_html` of such a message is its HTML. It needs cluster version 7, and cannot be part of a transaction.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub html: Option<String>,
    /// The name of the assistant that wrote the message. It is reduced to a few plain words, and needs a letter or a
    /// digit. The conditions of `html` apply.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub assistant: Option<String>,
    /// Buttons and lists, whose presses go to the message's sender. The conditions of `html` apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 10))]
    pub buttons: Vec<Button>,
    /// Whether it was a streaming message that its writer has not finished. The conditions of `html` apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// The seq of a thread's root message, to send this message as a reply in that thread. Such a reply cannot mention
    /// `"room"`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub thread: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Mentions")]
    pub mentions: Option<Mentions>,
    /// The ids of the files to attach. The sender must be allowed to read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<schema::FileId>", length(max = 10), extend("uniqueItems" = true))]
    pub files: Vec<String>,
}

impl From<Post> for BatchPost {
    fn from(post: Post) -> Self {
        let Post {
            text,
            client_id,
            kind,
            reply_to,
            attributes,
            thread,
            mentions,
            files,
            streaming: _,
            buttons,
        } = post;
        Self {
            text,
            client_id,
            kind,
            reply_to,
            attributes,
            sender: None,
            sent_at: None,
            html: None,
            assistant: None,
            interrupted: false,
            buttons,
            thread,
            mentions,
            files,
        }
    }
}

impl From<BatchMessage> for BatchPost {
    fn from(message: BatchMessage) -> Self {
        let BatchMessage {
            text,
            client_id,
            kind,
            reply_to,
            attributes,
            sender,
            sent_at,
        } = message;
        Self {
            text,
            client_id,
            kind,
            reply_to,
            attributes,
            sender,
            sent_at,
            ..Self::default()
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Batch")]
pub struct PostBatch {
    #[schemars(length(min = 1, max = 1000))]
    pub messages: Vec<BatchPost>,
}

/// The new text and mentions of a message. It may gain fields, so create it with [`Edit::new`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Edit {
    #[schemars(with = "schema::Text")]
    pub text: String,
    /// The new mentions. If absent, they stay unchanged. An empty list removes them.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Mentions")]
    pub mentions: Option<Mentions>,
}

impl Edit {
    pub fn new(text: impl Into<String>) -> Self {
        let (text, mentions) = (text.into(), None);
        Self { text, mentions }
    }
}

/// A merge patch (RFC 7396) for a message. Omitted fields are unchanged.
#[derive(Debug, Clone, Default, PartialEq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "MessageEdit", extend("minProperties" = 1, "examples" = [{"text": "hello, everyone"}]))]
#[schemars(extend("x-merge-patch" = true))]
#[non_exhaustive]
pub struct MessagePatch {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Text")]
    pub text: Option<String>,
    /// An empty list removes the mentions.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Mentions")]
    pub mentions: Option<Mentions>,
    /// Attributes to merge into those of the message. An attribute set to null is removed. `"attributes": null` removes
    /// all of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Attributes>")]
    pub attributes: Option<Option<Attributes>>,
    /// The ids of all files that the message is to have.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<schema::FileId>", length(max = 10), extend("uniqueItems" = true))]
    pub files: Option<Vec<String>>,
    /// `false` finishes a streaming message. The edit must then include the final `text`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool", extend("enum" = [false]))]
    pub streaming: Option<bool>,
    /// All buttons that the message is to have. An empty list removes them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<Button>", length(max = 10))]
    pub buttons: Option<Vec<Button>>,
}

crate::endpoints! {
    pub EDIT_MESSAGE: PATCH "/v1/rooms/{room}/messages/{seq}" (MessagePatch) -> Message;
    pub SEND_MESSAGE: POST "/v1/rooms/{room}/messages" (Post) -> Sent;
    pub SEND_BATCH: POST "/v1/rooms/{room}/messages/batch" (PostBatch) -> SentBatch;
}

impl BodyFor<Post> for NewMessage {}
impl BodyFor<PostBatch> for Batch {}
impl BodyFor<MessagePatch> for MessageEdit {}
impl BodyFor<MessagePatch> for Edit {}

impl Client {
    /// Like [`Client::edit_post`], but can also change attributes, files and buttons, and finish a streaming message.
    pub async fn patch_message(&self, room: &str, seq: u64, patch: &MessagePatch) -> Result<Message, Error> {
        self.call(EDIT_MESSAGE, [&room, &seq])?.json(patch).await
    }

    /// Like [`Client::send`], but also supports threads, mentions and files.
    pub async fn post(&self, room: &str, post: &Post) -> Result<Sent, Error> {
        self.call(SEND_MESSAGE, [&room])?.json(post).await
    }

    /// Like [`Client::send_batch`], but also supports threads, mentions and files.
    pub async fn post_batch(&self, room: &str, messages: Vec<BatchPost>) -> Result<SentBatch, Error> {
        self.call(SEND_BATCH, [&room])?.json(&PostBatch { messages }).await
    }

    /// Like [`Client::edit`], but can also change the mentions.
    pub async fn edit_post(&self, room: &str, seq: u64, edit: &Edit) -> Result<Message, Error> {
        self.call(EDIT_MESSAGE, [&room, &seq])?.json(edit).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mentions_are_names_or_the_room() {
        let read = |text: &str| serde_json::from_str::<Mentions>(text);
        assert_eq!(read("\"room\"").expect("the word"), Mentions::Room);
        let users = Mentions::Users(vec!["ada".to_owned()]);
        assert_eq!(read("[\"ada\"]").expect("a list"), users);
        assert_eq!(serde_json::to_string(&users).expect("text"), "[\"ada\"]");
        assert_eq!(serde_json::to_string(&Mentions::Room).expect("text"), "\"room\"");
        for wrong in ["\"ada\"", "[1]", "null", "{}", "7"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
