//! Phones, and the credentials with which the nodes reach them through Firebase or Apple.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, secret_debug};

/// An app on a phone, which gets notifications through Firebase or Apple.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Phone {
    /// The name under which an admin has stored the app's credentials.
    #[schemars(with = "schema::Name")]
    pub app: String,
    /// The registration token of Firebase, or Apple's device token in hexadecimal.
    #[schemars(with = "schema::PhoneToken")]
    pub token: String,
    /// The token of Apple's PushKit, to which notifications of incoming calls are sent.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::PhoneToken")]
    pub voip_token: Option<String>,
}

impl Phone {
    pub fn new(app: impl Into<String>, token: impl Into<String>) -> Self {
        Self {
            app: app.into(),
            token: token.into(),
            voip_token: None,
        }
    }
}

/// The push credentials and settings of a mobile app. Set either `firebase` or `apple`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewPushApp {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "FirebaseCredentials")]
    pub firebase: Option<FirebaseCredentials>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "AppleCredentials")]
    pub apple: Option<AppleCredentials>,
    /// A URL to use instead of Firebase's or Apple's. The server must speak HTTP/2.
    /// The URL has no query or fragment. It needs HTTPS, unless its host is a private IP address.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::PushUrl")]
    pub url: Option<String>,
    /// Whether to leave the text, the room's title and the file's name out of what Firebase or Apple receives.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hide_text: bool,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct FirebaseCredentials {
    /// The text of the service account's JSON file.
    #[schemars(length(min = 1, max = 8192))]
    pub service_account: String,
}

impl FirebaseCredentials {
    pub fn new(service_account: impl Into<String>) -> Self {
        Self {
            service_account: service_account.into(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct AppleCredentials {
    /// The text of the `.p8` file.
    pub key: String,
    #[schemars(regex(pattern = r"^[A-Za-z0-9]{10}$"), example = &"ABC123DEFG")]
    pub key_id: String,
    #[schemars(regex(pattern = r"^[A-Za-z0-9]{10}$"), example = &"DEF123GHIJ")]
    pub team_id: String,
    /// The app's bundle ID, without the team ID in front.
    #[schemars(regex(pattern = r"^[A-Za-z0-9][A-Za-z0-9_.:-]{0,254}$"), example = &"org.example.chat")]
    pub topic: String,
    /// Whether to use Apple's sandbox. Apps that are run from Xcode need it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sandbox: bool,
}

impl AppleCredentials {
    pub fn new(key: &str, key_id: &str, team_id: &str, topic: &str) -> Self {
        Self {
            key: key.to_owned(),
            key_id: key_id.to_owned(),
            team_id: team_id.to_owned(),
            topic: topic.to_owned(),
            sandbox: false,
        }
    }
}

/// The push settings of a mobile app, without its private key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PushApp {
    #[schemars(with = "schema::Name")]
    pub app: String,
    /// `firebase` or `apple`.
    pub service: String,
    pub url: String,
    /// The service account for Firebase, or the team ID for Apple.
    pub account: String,
    pub key_id: String,
    /// The project for Firebase, or the app's bundle ID for Apple.
    pub topic: String,
    pub hide_text: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PushAppList {
    pub apps: Vec<PushApp>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PushTest {
    /// The token of the phone that gets the test notification.
    #[schemars(with = "schema::PhoneToken")]
    pub token: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PushTestResult {
    /// Whether the service has accepted the notification.
    pub accepted: bool,
    /// Why the notification was not accepted, and what to check.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub reason: Option<String>,
}

secret_debug!(Phone, FirebaseCredentials, AppleCredentials, PushTest);

crate::endpoints! {
    pub PUT_PUSH_APP: PUT "/v1/push/apps/{app}" (NewPushApp);
    pub DELETE_PUSH_APP: DELETE "/v1/push/apps/{app}";
    pub LIST_PUSH_APPS: GET "/v1/push/apps" -> PushAppList;
    pub TEST_PUSH_APP: POST "/v1/push/apps/{app}/test" (PushTest) -> PushTestResult;
}

impl Client {
    /// Stores or replaces the credentials of an app for phones. For admins.
    pub async fn put_push_app(&self, app: &str, settings: &NewPushApp) -> Result<(), Error> {
        self.call(PUT_PUSH_APP, [&app])?.json(settings).await
    }

    /// Deletes the credentials of an app. Its devices stay. For admins.
    pub async fn delete_push_app(&self, app: &str) -> Result<(), Error> {
        self.call(DELETE_PUSH_APP, [&app])?.await
    }

    /// Lists the apps for phones. For admins.
    pub async fn push_apps(&self) -> Result<PushAppList, Error> {
        self.call(LIST_PUSH_APPS, [])?.await
    }

    /// Sends a test notification to the phone with this token. For admins.
    pub async fn test_push_app(&self, app: &str, token: &str) -> Result<PushTestResult, Error> {
        let test = PushTest {
            token: token.to_owned(),
        };
        self.call(TEST_PUSH_APP, [&app])?.json(&test).idempotent().await
    }
}
