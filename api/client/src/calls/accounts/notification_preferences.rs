//! A user's preferences for notifications: a pause, keywords, a language, and whether mails quote messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::schema;

/// The preferences for all of a user's devices and mails.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct NotificationPreferences {
    /// Nothing notifies the user before this time. It may be in the past.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub paused_until: Option<String>,
    /// Words or phrases that notify like a mention.
    pub keywords: Vec<String>,
    /// The language of notifications and mails, as a BCP 47 tag.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub language: Option<String>,
    /// Whether mails may hold the text of messages.
    pub mail_has_text: bool,
}

impl Default for NotificationPreferences {
    fn default() -> Self {
        Self {
            paused_until: None,
            keywords: Vec::new(),
            language: None,
            mail_has_text: true,
        }
    }
}

/// The preferences to change. Those that are left out stay as they are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("x-merge-patch" = true))]
#[non_exhaustive]
pub struct NotificationPreferencesPatch {
    /// Pauses all notifications until this time. Null ends the pause.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<schema::Time>")]
    pub paused_until: Option<Option<String>>,
    /// Replaces all keywords. Blanks around a keyword and repeated keywords are dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Vec<String>", length(max = 50))]
    #[schemars(inner(
        length(max = 64),
        regex(pattern = r"^[^\x00-\x1f\x7f-\x9f]*[^\s\x00-\x1f\x7f-\x9f][^\x00-\x1f\x7f-\x9f]*$")
    ))]
    pub keywords: Option<Vec<String>>,
    /// A BCP 47 tag, such as `de` or `pt-BR`. Null removes the language.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>", length(max = 35))]
    #[schemars(regex(pattern = r"^[A-Za-z]{2,8}(-[A-Za-z0-9]{1,8})*$"))]
    pub language: Option<Option<String>>,
    /// Whether mails may hold the text of messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    pub mail_has_text: Option<bool>,
}

crate::endpoints! {
    pub GET_NOTIFICATION_PREFERENCES: GET "/v1/me/notifications/preferences" -> NotificationPreferences;
    pub UPDATE_NOTIFICATION_PREFERENCES: PATCH "/v1/me/notifications/preferences" (NotificationPreferencesPatch);
}

impl Client {
    /// Needs cluster version 7.
    pub async fn notification_preferences(&self) -> Result<NotificationPreferences, Error> {
        self.call(GET_NOTIFICATION_PREFERENCES, [])?.await
    }

    /// Changes the given preferences of the caller, and keeps the others. Needs cluster version 7.
    pub async fn update_notification_preferences(&self, patch: &NotificationPreferencesPatch) -> Result<(), Error> {
        self.call(UPDATE_NOTIFICATION_PREFERENCES, [])?.json(patch).await
    }
}
