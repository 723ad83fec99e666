//! Checks: outside services that see a user's message or edit before it is stored.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, string_enum};

/// What happens to a message if its check gives no valid answer in time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum OnFailure {
    Allow,
    #[default]
    Refuse,
}

string_enum!(OnFailure { "allow" => Allow, "refuse" => Refuse });

/// The settings of a check, which is a service that approves messages before they are stored. In Rust, start from
/// `Default::default()`, because later versions may add fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewCheck {
    #[schemars(with = "schema::HookUrl")]
    pub url: String,
    /// The only room to check. If absent, all rooms are checked.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    /// How long a send waits for the check, at most 3000. The default is 1000.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "u64", range(min = 1, max = 3000))]
    pub timeout_ms: Option<u64>,
    pub on_failure: OnFailure,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Check {
    #[schemars(with = "schema::Name")]
    pub check: String,
    pub url: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub room: Option<String>,
    pub timeout_ms: u64,
    pub on_failure: OnFailure,
    /// The secret that signs the requests. Only `putCheck` returns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CheckList {
    pub checks: Vec<Check>,
}

/// The body that a node posts to a check.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CheckRequest {
    pub check: String,
    pub event: CheckEvent,
    /// What the texts belong to, if they are no messages: `preview`, `forward`, `button`, `reaction`, `file`, `profile`,
    /// `room`, `ban` or `event`. Later versions may add values. `event` is `message` then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    /// Empty if the texts are shown outside of an existing room.
    pub room: String,
    pub sender: String,
    pub sender_id: u64,
    pub guest: bool,
    /// One message, or the messages of a batch.
    pub messages: Vec<CheckedMessage>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum CheckEvent {
    #[default]
    Message,
    Edit,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CheckedMessage {
    pub text: String,
    /// The message that an edit changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attributes: Option<Box<RawValue>>,
    /// The ids of the attached files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<String>,
}

/// The body with which a check answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "lowercase")]
#[non_exhaustive]
pub enum CheckAnswer {
    Allow,
    /// The sender sees the reason.
    Refuse {
        reason: Option<String>,
    },
    /// Stores these texts instead, one for each message of the request.
    Replace {
        texts: Vec<String>,
    },
}

crate::endpoints! {
    pub PUT_CHECK: PUT "/v1/checks/{check}" (NewCheck) -> Check;
    pub DELETE_CHECK: DELETE "/v1/checks/{check}";
    pub LIST_CHECKS: GET "/v1/checks" -> CheckList;
}

impl Client {
    /// Creates a check, or replaces its settings. Admins only.
    pub async fn put_check(&self, check: &str, settings: &NewCheck) -> Result<Check, Error> {
        self.call(PUT_CHECK, [&check])?.json(settings).await
    }

    /// Deletes a check. Admins only.
    pub async fn delete_check(&self, check: &str) -> Result<(), Error> {
        self.call(DELETE_CHECK, [&check])?.await
    }

    /// Returns all checks. Admins only.
    pub async fn checks(&self) -> Result<CheckList, Error> {
        self.call(LIST_CHECKS, [])?.await
    }
}
