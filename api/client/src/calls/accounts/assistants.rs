//! The assistants that a person has connected to `/mcp`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::schema;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Assistant {
    /// The number of the connection, which is also that of its session.
    pub assistant: u64,
    /// What the assistant calls itself. Nobody has checked it.
    pub name: String,
    /// The host that got the access, or a URL scheme with its parts reversed. A program on the person's own machine has an
    /// address that ends with `localhost`.
    pub address: String,
    /// Whether it may also send messages and react.
    pub write: bool,
    /// Whether it has all rooms that the person may read, also later ones.
    pub all_rooms: bool,
    /// The chosen rooms that still exist. Empty with `all_rooms`.
    pub rooms: Vec<String>,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    /// It can be about an hour too early. Absent until a use has been recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub last_used_at: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AssistantList {
    /// Oldest first.
    pub assistants: Vec<Assistant>,
    /// The URL to give to an assistant. Absent while assistants are turned off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

crate::endpoints! {
    pub LIST_ASSISTANTS: GET "/v1/me/assistants" -> AssistantList;
    pub DISCONNECT_ASSISTANT: DELETE "/v1/me/assistants/{assistant}";
}

impl Client {
    /// Lists the assistants that the caller has connected.
    pub async fn assistants(&self) -> Result<AssistantList, Error> {
        self.call(LIST_ASSISTANTS, [])?.await
    }

    /// Ends the access of one of the caller's assistants.
    pub async fn disconnect_assistant(&self, assistant: u64) -> Result<(), Error> {
        self.call(DISCONNECT_ASSISTANT, [&assistant])?.await
    }
}
