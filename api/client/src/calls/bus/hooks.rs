//! Outgoing hooks, with which the leader posts changes to a URL. Receivers verify the requests with `signature.rs`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Progress;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, string_enum};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutHook {
    #[schemars(with = "schema::HookUrl")]
    pub url: String,
    /// If set, only changes in this room are sent. Required if the caller is only a room owner, not an admin or
    /// service.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// If set, only these events are sent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::ChangeEvents")]
    pub events: Option<Vec<String>>,
}

/// An outgoing hook, with its settings and its progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Hook {
    #[schemars(with = "schema::Name")]
    pub hook: String,
    pub url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<String>>,
    /// The reason why the hook is paused, if it is. `PUT` resumes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paused: Option<String>,
    #[serde(flatten)]
    pub progress: Progress,
}

/// A hook and its signing secret, as returned by `PUT`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HookWithSecret {
    #[serde(flatten)]
    pub hook: Hook,
    /// The signing secret in the Standard Webhooks format: `whsec_` followed by the key in base64.
    pub secret: String,
}

/// Omits the secret.
impl std::fmt::Debug for HookWithSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("HookWithSecret")
            .field("hook", &self.hook)
            .finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HookList {
    pub hooks: Vec<Hook>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum HookDeliveryState {
    #[default]
    Pending,
    Failed,
    Delivered,
}

string_enum!(HookDeliveryState { "pending" => Pending, "failed" => Failed, "delivered" => Delivered });

impl HookDeliveryState {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Failed => "failed",
            Self::Delivered => "delivered",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HookDelivery {
    /// The delivery's id, which is the position of its change in the change feed.
    #[schemars(with = "schema::Position")]
    pub id: String,
    pub state: HookDeliveryState,
    pub event: String,
    pub attempts: u32,
    /// The reason for the last failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HookDeliveryList {
    pub deliveries: Vec<HookDelivery>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The request body that is posted to a hook's URL.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HookEvent {
    /// The kind of change, such as `message`.
    #[serde(rename = "type")]
    pub event: String,
    #[schemars(with = "schema::Time")]
    pub timestamp: String,
    #[schemars(with = "schema::Position")]
    pub position: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// Whether the content has since been deleted or hidden from the reader. If so, `data` is `{}`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gone: bool,
    pub data: Value,
}

crate::endpoints! {
    pub LIST_HOOKS: GET "/v1/hooks" -> HookList;
    pub PUT_HOOK: PUT "/v1/hooks/{hook}" (PutHook) -> HookWithSecret;
    pub GET_HOOK: GET "/v1/hooks/{hook}" -> Hook;
    pub DELETE_HOOK: DELETE "/v1/hooks/{hook}";
    pub LIST_HOOK_DELIVERIES: GET "/v1/hooks/{hook}/deliveries" -> HookDeliveryList;
    pub RETRY_HOOK_DELIVERY: POST "/v1/hooks/{hook}/deliveries/{id}/retry";
}

impl Client {
    /// Creates a hook, or replaces its settings and resumes it. The secret stays the same, unless an admin takes the
    /// hook over from a room owner.
    pub async fn put_hook(&self, hook: &str, settings: &PutHook) -> Result<HookWithSecret, Error> {
        self.call(PUT_HOOK, [&hook])?.json(settings).await
    }

    pub async fn hook(&self, hook: &str) -> Result<Hook, Error> {
        self.call(GET_HOOK, [&hook])?.await
    }

    /// Returns one page of hooks, sorted by name. `limit` is 1 to 500.
    pub async fn hooks(&self, limit: u32, cursor: Option<&str>) -> Result<HookList, Error> {
        self.call(LIST_HOOKS, [])?.page(limit, cursor).await
    }

    pub async fn delete_hook(&self, hook: &str) -> Result<(), Error> {
        self.call(DELETE_HOOK, [&hook])?.await
    }

    /// Returns one page of the hook's deliveries in the given state. `limit` is 1 to 500.
    pub async fn hook_deliveries(
        &self,
        hook: &str,
        state: HookDeliveryState,
        limit: u32,
        cursor: Option<&str>,
    ) -> Result<HookDeliveryList, Error> {
        let request = self.call(LIST_HOOK_DELIVERIES, [&hook])?;
        request.query("state", [state.as_str()]).page(limit, cursor).await
    }

    /// Sends a failed or already delivered change again.
    pub async fn retry_hook_delivery(&self, hook: &str, id: &str) -> Result<(), Error> {
        self.call(RETRY_HOOK_DELIVERY, [&hook, &id])?.await
    }
}
