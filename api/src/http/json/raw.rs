//! Arbitrary JSON that callers store: attributes, values and data. It is passed from the body to the command as text.

use quorate_state_machine::Command;
use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

/// Any JSON value as canonical text. `None` if the text exceeds `BYTES_MAX` bytes, in which case the route returns 413.
#[derive(Debug)]
pub(crate) struct CanonicalValue<const BYTES_MAX: usize>(pub(crate) Option<String>);

/// Like `CanonicalValue`, but the value must be an object.
#[derive(Debug, Serialize)]
pub(crate) struct CanonicalObject<const BYTES_MAX: usize>(pub(crate) CanonicalValue<BYTES_MAX>);

/// A struct parsed from an object that may have duplicate fields at any depth. The last duplicate wins.
pub(crate) struct LastWins<T>(pub(crate) T);

impl<'de, const BYTES_MAX: usize> Deserialize<'de> for CanonicalValue<BYTES_MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <&RawValue>::deserialize(deserializer)?.get();
        Command::canonical_json(text, BYTES_MAX)
            .map(Self)
            .map_err(D::Error::custom)
    }
}

impl<const BYTES_MAX: usize> Serialize for CanonicalValue<BYTES_MAX> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let raw = self.0.as_deref().map(serde_json::from_str::<&RawValue>);
        raw.transpose().map_err(S::Error::custom)?.serialize(serializer)
    }
}

impl<'de, const BYTES_MAX: usize> Deserialize<'de> for CanonicalObject<BYTES_MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        canonical_object(deserializer, BYTES_MAX).map(|text| Self(CanonicalValue(text)))
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for LastWins<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = canonical_object(deserializer, usize::MAX)?.unwrap_or_default();
        super::parse_object(&text).map(Self).map_err(|message| {
            // Drop the line and column. They refer to the canonical text, which the caller never sees.
            D::Error::custom(message.rsplit_once(" at line ").map_or(&*message, |(what, _)| what))
        })
    }
}

fn canonical_object<'de, D: Deserializer<'de>>(deserializer: D, bytes_max: usize) -> Result<Option<String>, D::Error> {
    let not_an_object = || D::Error::custom("invalid type, expected a JSON object");
    let text = <&RawValue>::deserialize(deserializer)?.get();
    if !text.starts_with('{') {
        return Err(not_an_object());
    }
    match Command::canonical_json(text, bytes_max).map_err(D::Error::custom)? {
        // Canonicalization replaces an object that has `serde_json`'s private `RawValue` key with the JSON inside it.
        // So the result may not be an object, even though the input was.
        Some(text) if !text.starts_with('{') => Err(not_an_object()),
        text => Ok(text),
    }
}
