//! Encodes responses that contain stored JSON. The `wire` types would need that JSON as a tree. This writer copies it
//! as text.

use serde::Serialize;
use serde::de::IgnoredAny;

/// A JSON object under construction. Field names are not escaped, so they must not contain special characters.
#[derive(Default)]
pub(crate) struct Object(Vec<u8>);

impl Object {
    /// Reopens an encoded object to add more fields. The object must not be empty.
    pub(crate) fn reopen(mut json: Vec<u8>) -> Self {
        json.pop();
        Self(json)
    }

    pub(crate) fn field(mut self, name: &str, value: &impl Serialize) -> Self {
        self.name(name);
        serde_json::to_writer(&mut self.0, value).expect("the value has only strings and numbers");
        self
    }

    pub(crate) fn optional(self, name: &str, value: Option<impl Serialize>) -> Self {
        match value {
            Some(value) => self.field(name, &value),
            None => self,
        }
    }

    /// Adds a nested object, or nothing if `object` is `None`.
    pub(crate) fn object(self, name: &str, object: impl Into<Option<Self>>) -> Self {
        match object.into() {
            Some(object) => self.encoded(name, &object.finish()),
            None => self,
        }
    }

    pub(crate) fn list(mut self, name: &str, objects: impl Iterator<Item = Self>) -> Self {
        self.name(name);
        self.0.push(b'[');
        for (n, object) in objects.enumerate() {
            self.0.extend((n > 0).then_some(b','));
            self.0.extend_from_slice(&object.finish());
        }
        self.0.push(b']');
        self
    }

    /// Adds a stored JSON value, or nothing if it is absent or unreadable.
    pub(crate) fn stored(self, name: &str, text: Option<&str>) -> Self {
        // Earlier releases could store JSON with `serde_json`'s private key. Omit such a value, because a client that
        // uses `serde_json` would fail to parse the whole response.
        let is_readable = |text: &&str| is_json(text) && !text.contains(r#"{"$serde_json::private::RawValue""#);
        match text.filter(is_readable) {
            Some(text) => self.encoded(name, text.as_bytes()),
            None => self,
        }
    }

    pub(crate) fn encoded(mut self, name: &str, json: &[u8]) -> Self {
        self.name(name);
        self.0.extend_from_slice(json);
        self
    }

    /// Closes the object and returns its bytes. The object must have at least one field.
    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.0.push(b'}');
        self.0
    }

    fn name(&mut self, name: &str) {
        self.0
            .extend_from_slice(if self.0.is_empty() { b"{\"" } else { b",\"" });
        self.0.extend_from_slice(name.as_bytes());
        self.0.extend_from_slice(b"\":");
    }
}

/// Returns whether `text` is valid JSON. Stored text was validated when it was written. If it is corrupt anyway,
/// callers omit it so that the rest of the page stays readable.
pub(crate) fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}
