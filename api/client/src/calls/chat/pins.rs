//! Pinned messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{Message, schema};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Pin {
    pub message: Message,
    #[schemars(with = "schema::Name")]
    pub pinned_by: String,
    #[schemars(with = "schema::Time")]
    pub pinned_at: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PinList {
    /// The pinned messages, oldest message first.
    pub pins: Vec<Pin>,
}

crate::endpoints! {
    pub LIST_PINS: GET "/v1/rooms/{room}/pins" -> PinList;
    pub PIN_MESSAGE: PUT "/v1/rooms/{room}/messages/{seq}/pin";
    pub UNPIN_MESSAGE: DELETE "/v1/rooms/{room}/messages/{seq}/pin";
}

impl Client {
    /// Returns a room's pinned messages, of which there are at most 100.
    pub async fn pins(&self, room: &str) -> Result<PinList, Error> {
        self.call(LIST_PINS, [&room])?.await
    }

    /// Pins a message. Pinning it again has no effect.
    pub async fn pin(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(PIN_MESSAGE, [&room, &seq])?.await
    }

    pub async fn unpin(&self, room: &str, seq: u64) -> Result<(), Error> {
        self.call(UNPIN_MESSAGE, [&room, &seq])?.await
    }
}
