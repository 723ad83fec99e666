//! Streaming messages and signals. The loop that writes a streaming message is in `writer.rs`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, string_enum};

/// Text to add to a streaming message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Append {
    /// The number of UTF-8 bytes of the message before `text`.
    #[schemars(range(max = 65_536))]
    pub offset: u64,
    #[schemars(with = "schema::Text")]
    pub text: String,
}

impl Append {
    pub fn new(offset: u64, text: impl Into<String>) -> Self {
        Self {
            offset,
            text: text.into(),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Appended {
    /// The number of bytes that this node has accepted. It is the `offset` of the next append, and may be less than was
    /// sent.
    pub received: u64,
    /// The number of bytes that are stored on a majority of the nodes.
    pub committed: u64,
    /// Whether somebody has asked the writer to finish the message.
    pub stop: bool,
}

impl Appended {
    pub fn new(received: u64, committed: u64, stop: bool) -> Self {
        Self {
            received,
            committed,
            stop,
        }
    }
}

/// A piece of text that was just appended to a streaming message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Delta {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    /// The number of UTF-8 bytes of the message before `text`.
    pub offset: u64,
    pub text: String,
}

impl Delta {
    pub fn new(room: String, seq: u64, offset: u64, text: String) -> Self {
        Self {
            room,
            seq,
            offset,
            text,
        }
    }

    /// Applies the delta to the text of a message that is streaming. Returns whether the text has grown.
    pub fn apply(&self, text: &mut String) -> bool {
        let known = usize::try_from(self.offset)
            .ok()
            .and_then(|offset| text.len().checked_sub(offset));
        let added = known.and_then(|known| self.text.get(known..)).unwrap_or_default();
        text.push_str(added);
        !added.is_empty()
    }
}

/// Short-lived data for the members of a room. It is never stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewSignal {
    /// A name that the app chooses.
    #[serde(rename = "type")]
    #[schemars(with = "schema::Kind")]
    pub type_: String,
    /// The only member who gets the signal. If absent, the signal is for all members. Required in a room with more than
    /// 1000 members.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub to: Option<String>,
    /// Any JSON of up to 16 KiB.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::AnyValue")]
    pub data: Option<Value>,
}

impl NewSignal {
    pub fn new(type_: impl Into<String>) -> Self {
        Self {
            type_: type_.into(),
            to: None,
            data: None,
        }
    }
}

/// The `signal` event of a feed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Signal {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Name")]
    pub sender: String,
    #[serde(rename = "type")]
    pub type_: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub to: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Value")]
    pub data: Option<Value>,
}

/// Optional kinds of events, which a client requests in `with` when it opens its feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum FeedExtra {
    Deltas,
    Signals,
}

string_enum!(FeedExtra { "deltas" => Deltas, "signals" => Signals });

impl FeedExtra {
    pub fn name(self) -> &'static str {
        match self {
            Self::Deltas => "deltas",
            Self::Signals => "signals",
        }
    }
}

crate::endpoints! {
    pub APPEND: POST "/v1/rooms/{room}/messages/{seq}/append" (Append) -> Appended;
    pub STOP_STREAMING: POST "/v1/rooms/{room}/messages/{seq}/stop";
    pub SEND_SIGNAL: POST "/v1/rooms/{room}/signals" (NewSignal);
}

impl Client {
    /// Appends text to a streaming message. [`Client::post_streaming`] does this for you.
    pub async fn append(&self, room: &str, seq: u64, append: &Append) -> Result<Appended, Error> {
        self.call(APPEND, [&room, &seq])?.json(append).idempotent().await
    }

    /// Asks the writer of a streaming message to finish it.
    pub async fn stop_streaming(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(STOP_STREAMING, [&room, &seq])?.await
    }

    /// Sends a signal. It may be lost, or arrive twice.
    pub async fn signal(&self, room: &str, signal: &NewSignal) -> Result<(), Error> {
        self.call(SEND_SIGNAL, [&room])?.json(signal).idempotent().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delta_only_makes_a_text_grow() {
        let mut text = "a 茶".to_owned();
        let mut apply = |offset, added: &str| Delta::new("r".to_owned(), 1, offset, added.to_owned()).apply(&mut text);
        assert!(!apply(0, "a") && !apply(6, "gap") && !apply(2, "茶"));
        assert!(apply(2, "茶 is") && apply(8, " hot"));
        assert_eq!(text, "a 茶 is hot");
    }
}
