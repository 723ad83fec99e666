//! Pinned messages.

use reqwest::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::path::path;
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

impl Client {
    /// Returns a room's pinned messages, of which there are at most 100.
    pub async fn pins(&self, room: &str) -> Result<PinList, Error> {
        self.read(path(&["rooms", room, "pins"])?).await
    }

    /// Pins a message. Pinning it again has no effect.
    pub async fn pin(&self, room: &str, seq: u64) -> Result<(), Error> {
        let path = path(&["rooms", room, "messages", &seq.to_string(), "pin"])?;
        self.write_no_content(Method::PUT, path).await
    }

    pub async fn unpin(&self, room: &str, seq: u64) -> Result<(), Error> {
        let path = path(&["rooms", room, "messages", &seq.to_string(), "pin"])?;
        self.write_no_content(Method::DELETE, path).await
    }
}
