//! The buttons of a message, and pressing them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema, string_enum};

schema::words! {
    /// Names a button within its message, or an option within its list. People do not see it.
    ButtonId { "type": "string", "pattern": "^[!-~]{1,100}$", "examples": ["approve"] }
    /// Plain text of up to 200 bytes, without control characters. It must have more than spaces.
    ButtonLabel {
        "type": "string", "minLength": 1, "maxLength": 200, "pattern": schema::LABEL_PATTERN,
        "format": "quorate-button-label", "examples": ["Approve"]
    }
}

/// A button below a message. With `options`, it is a list to choose from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Button {
    #[schemars(with = "ButtonId")]
    pub id: String,
    #[schemars(with = "ButtonLabel")]
    pub label: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ButtonStyle")]
    pub style: Option<ButtonStyle>,
    /// The lists of a message may have 50 options in all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 50))]
    pub options: Vec<ButtonOption>,
}

impl Button {
    pub fn new(id: impl Into<String>, label: impl Into<String>) -> Self {
        Self {
            id: id.into(),
            label: label.into(),
            ..Self::default()
        }
    }
}

/// `primary` marks the usual answer, and `danger` one that is hard to undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", try_from = "String")]
#[schemars(!try_from)]
#[non_exhaustive]
pub enum ButtonStyle {
    Primary,
    Danger,
}

string_enum!(ButtonStyle { "primary" => Primary, "danger" => Danger });

/// One option of a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct ButtonOption {
    #[schemars(with = "ButtonId")]
    pub id: String,
    #[schemars(with = "ButtonLabel")]
    pub label: String,
}

impl ButtonOption {
    pub fn new(id: impl Into<String>, label: impl Into<String>) -> Self {
        let (id, label) = (id.into(), label.into());
        Self { id, label }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewPress {
    #[schemars(with = "ButtonId")]
    pub button: String,
    /// The chosen option. It is required for a list, and refused for any other button.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ButtonId")]
    pub option: Option<String>,
}

/// A user has pressed a button of a message. Only the message's author, admins and services get this event.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Press {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    /// Identifies the press. It is the same in each delivery.
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// The message's `rev` at the time of the press. An edit with this `If-Match` answers only the first press.
    #[schemars(with = "schema::Rev")]
    pub message_rev: u64,
    #[schemars(with = "ButtonId")]
    pub button: String,
    /// The chosen option, if the button is a list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "ButtonId")]
    pub option: Option<String>,
    /// The present name of the user who pressed.
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub user_id: u64,
    #[schemars(with = "schema::Time")]
    pub pressed_at: String,
}

crate::endpoints! {
    pub PRESS_BUTTON: POST "/v1/rooms/{room}/messages/{seq}/presses" (NewPress);
}

impl Client {
    /// Presses a button of a message, or chooses an `option` of a list. The author gets a [`Press`] as the data of the
    /// event `press`.
    pub async fn press(&self, room: &str, seq: u64, button: &str, option: Option<&str>) -> Result<(), Error> {
        let (button, option) = (button.to_owned(), option.map(str::to_owned));
        let request = self.call(PRESS_BUTTON, [&room, &seq])?;
        request.json(&NewPress { button, option }).await
    }
}
