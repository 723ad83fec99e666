//! Whether a message concerns the caller.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::schema;

/// What the rule for notifications says about a message and the caller.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct MessageConcern {
    /// Why the message concerns the caller: `reminder`, `call`, `mention`, `direct`, `keyword`, `thread`, or `message`
    /// for any other message of their rooms. Later releases may add values. It is absent if the message does not
    /// concern them, for example because they have blocked its sender.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concern: Option<String>,
    /// Whether the message notifies the caller now, given their levels, pause, quiet hours and read position.
    pub notifies: bool,
    /// The revision of the send or the edit that notifies. Only if `notifies` is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Rev")]
    pub rev: Option<u64>,
}

crate::endpoints! {
    pub GET_MESSAGE_CONCERN: GET "/v1/rooms/{room}/messages/{seq}/concern" -> MessageConcern;
}

impl Client {
    /// Returns whether a message notifies the caller, and why. A user with an open feed gets no push notifications, so
    /// their client can ask this before it shows its own.
    pub async fn message_concern(&self, room: &str, seq: u64) -> Result<MessageConcern, Error> {
        self.call(GET_MESSAGE_CONCERN, [&room, &seq])?.await
    }
}
