//! The JSON bodies of the contract (docs/API.md), shared by the server and the client.
//! Optional fields are absent, never null. Requests refuse unknown fields; answers may gain some.

pub mod events;
pub mod schema;
pub mod socket;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

pub use crate::calls::*;

/// Attributes: any JSON object.
pub type Attributes = serde_json::Map<String, serde_json::Value>;

/// RFC 9457, as every error of the API is written.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Problem {
    #[serde(rename = "type")]
    pub type_: String,
    pub title: String,
    pub status: u16,
    pub detail: String,
    pub code: String,
    pub request_id: String,
    pub retryable: bool,
    /// `not_applied` or `unknown`.
    pub outcome: String,
}

/// Reads an optional field of a request: absent is none (by `default`), null is an error.
pub(crate) fn present<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    T::deserialize(deserializer).map(Some)
}

/// An enum of plain words is read from a string only: serde's own would also take `{"word": null}`.
macro_rules! word {
    ($name:ident { $($word:literal => $variant:ident),* }) => {
        impl TryFrom<String> for $name {
            type Error = String;

            fn try_from(word: String) -> Result<Self, String> {
                match word.as_str() {
                    $($word => Ok(Self::$variant),)*
                    // Only its beginning, because the word may be as large as a whole request.
                    _ => Err(format!("{:?} is none of {}", &word[..word.floor_char_boundary(64)], [$($word),*].join(", "))),
                }
            }
        }
    };
}

pub(crate) use word;
