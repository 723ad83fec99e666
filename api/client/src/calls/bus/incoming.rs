//! Incoming hooks: secret URLs that post to a room.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewIncoming {
    #[schemars(with = "schema::Name")]
    pub name: String,
    /// The member in whose name messages are posted. Defaults to the caller. Only admins may name someone else.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub sender: Option<String>,
}

/// A new incoming hook with its URL, which is not shown again.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IncomingWithUrl {
    #[schemars(with = "schema::Name")]
    pub name: String,
    #[schemars(with = "schema::Name")]
    pub sender: String,
    /// The secret URL. Anyone who knows it can post to the room.
    pub url: String,
}

/// Omits the URL.
impl std::fmt::Debug for IncomingWithUrl {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IncomingWithUrl")
            .field("name", &self.name)
            .field("sender", &self.sender)
            .finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Incoming {
    #[schemars(with = "schema::Name")]
    pub name: String,
    /// The member in whose name messages are posted. Absent if that user was deleted, or if the admin who named them
    /// is no longer an admin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub sender: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IncomingList {
    pub incoming: Vec<Incoming>,
}

crate::endpoints! {
    pub CREATE_INCOMING: POST "/v1/rooms/{room}/incoming" (NewIncoming) -> IncomingWithUrl;
    pub LIST_INCOMING: GET "/v1/rooms/{room}/incoming" -> IncomingList;
    pub DELETE_INCOMING: DELETE "/v1/rooms/{room}/incoming/{name}";
}

impl Client {
    /// Creates an incoming hook. If the name exists, the hook gets a new URL and the old one stops working.
    ///
    /// The call has no idempotency key, so after an attempt that may have arrived it fails with
    /// [`Error::OutcomeUnknown`] instead of retrying. A delayed first attempt could otherwise replace the URL that the
    /// retry returned.
    pub async fn create_incoming(&self, room: &str, new: &NewIncoming) -> Result<IncomingWithUrl, Error> {
        self.call(CREATE_INCOMING, [&room])?.json(new).unrepeatable().await
    }

    /// Returns all incoming hooks of the room, without their URLs.
    pub async fn incoming(&self, room: &str) -> Result<IncomingList, Error> {
        self.call(LIST_INCOMING, [&room])?.await
    }

    pub async fn delete_incoming(&self, room: &str, name: &str) -> Result<(), Error> {
        self.call(DELETE_INCOMING, [&room, &name])?.await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;
    use crate::testing::{FakeNode, Reply, dead_url};

    #[tokio::test]
    async fn creating_a_hook_is_retried_only_if_nothing_was_sent() {
        let node = FakeNode::start(|_, _| Reply::Close).await;
        let client = Client::new(&[dead_url().await, node.url.clone()], Options::default()).unwrap();
        let error = client
            .create_incoming("tea", &NewIncoming::default())
            .await
            .unwrap_err();
        assert!(error.outcome_unknown(), "{error}");
        assert!(error.to_string().contains("(not safe to repeat: "), "{error}");
        assert!(!error.to_string().contains("(safe to repeat"), "{error}");
        assert_eq!(node.received().iter().filter(|asked| asked.method == "POST").count(), 1);
    }
}
