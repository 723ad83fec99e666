//! Where users are notified, and of what.

use reqwest::Method;
use schemars::JsonSchema;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize};

use super::json;
use crate::client::Client;
use crate::error::Error;
use crate::path::path;
use crate::wire::{Attributes, present, schema, word};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PushKey {
    /// In base64url: the `applicationServerKey` of a browser's subscription.
    pub public_key: String,
}

/// Where a device is reached: one of the two.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PushTarget {
    /// A web hook, which gets each notification as JSON in a POST.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub url: Option<String>,
    #[serde(default, deserialize_with = "object", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "WebPush")]
    pub web_push: Option<WebPush>,
}

impl PushTarget {
    pub fn web_hook(url: impl Into<String>) -> Self {
        Self {
            url: Some(url.into()),
            web_push: None,
        }
    }

    pub fn web_push(subscription: WebPush) -> Self {
        Self {
            url: None,
            web_push: Some(subscription),
        }
    }
}

/// What a browser's `PushSubscription.toJSON()` gives. Its other fields are ignored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebPush {
    pub endpoint: String,
    #[serde(deserialize_with = "object")]
    pub keys: WebPushKeys,
}

/// Both in base64url.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebPushKeys {
    pub p256dh: String,
    pub auth: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeviceKind {
    WebHook,
    WebPush,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PushDevice {
    #[schemars(with = "schema::Name")]
    pub device: String,
    pub kind: DeviceKind,
    /// The web hook, or the endpoint of the subscription.
    pub url: String,
    /// The device is removed when this session ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Rev")]
    pub session: Option<u64>,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeviceList {
    pub devices: Vec<PushDevice>,
}

/// Which messages notify. `mentions` includes all messages of direct rooms.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
pub enum NotificationLevel {
    All,
    #[default]
    Mentions,
    Nothing,
}

word!(NotificationLevel { "all" => All, "mentions" => Mentions, "nothing" => Nothing });

/// A part of each day without notifications. It may pass midnight.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct QuietHours {
    /// Such as `22:00`.
    pub from: String,
    /// Such as `07:00`.
    pub to: String,
    /// Such as `Europe/Berlin`.
    pub time_zone: String,
}

/// For all devices of a user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NotificationSettings {
    pub level: NotificationLevel,
    #[serde(default, deserialize_with = "object", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "QuietHours")]
    pub quiet_hours: Option<QuietHours>,
}

/// What a device gets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    /// The same on all devices of the user.
    pub id: String,
    /// Who is notified.
    pub user: String,
    pub room: String,
    /// The room's.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    pub seq: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub thread: Option<u64>,
    pub sender: String,
    /// The first 200 characters, and `…` if there are more.
    pub text: String,
    pub reason: NotificationReason,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NotificationReason {
    Mention,
    Direct,
    Message,
}

/// From an object only: serde would also read a struct from an array, and an option from null.
fn object<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<T, D::Error> {
    serde_json::from_value(Attributes::deserialize(deserializer)?.into()).map_err(D::Error::custom)
}

impl Client {
    /// The key that browsers subscribe with. It never changes.
    pub async fn push_key(&self) -> Result<PushKey, Error> {
        self.read(path(&["push", "key"])?).await
    }

    /// Where the caller is notified.
    pub async fn devices(&self) -> Result<DeviceList, Error> {
        self.read(path(&["me", "devices"])?).await
    }

    /// Has the caller's notifications sent there, until this client's session ends.
    pub async fn put_device(&self, device: &str, target: &PushTarget) -> Result<(), Error> {
        let path = path(&["me", "devices", device, "push"])?;
        self.write_body_silently(Method::PUT, path, json(target)).await
    }

    pub async fn delete_device(&self, device: &str) -> Result<(), Error> {
        let path = path(&["me", "devices", device, "push"])?;
        self.write_silently(Method::DELETE, path).await
    }

    pub async fn notification_settings(&self) -> Result<NotificationSettings, Error> {
        self.read(path(&["me", "notifications"])?).await
    }

    /// Replaces them as a whole.
    pub async fn put_notification_settings(&self, settings: &NotificationSettings) -> Result<(), Error> {
        let path = path(&["me", "notifications"])?;
        self.write_body_silently(Method::PUT, path, json(settings)).await
    }
}
