//! Writes the answers that hold stored JSON. The types of `wire` would need it as a tree; here it is passed on as text.

use serde::Serialize;
use serde::de::IgnoredAny;

/// A JSON object that is being written. Names of fields need no escapes.
#[derive(Default)]
pub(crate) struct Object(Vec<u8>);

impl Object {
    /// Goes on with an object that is written already, and has a field.
    pub(crate) fn reopen(mut json: Vec<u8>) -> Self {
        json.pop();
        Self(json)
    }

    pub(crate) fn field(mut self, name: &str, value: &impl Serialize) -> Self {
        self.name(name);
        serde_json::to_writer(&mut self.0, value).expect("it has only texts and numbers");
        self
    }

    pub(crate) fn optional(self, name: &str, value: Option<impl Serialize>) -> Self {
        match value {
            Some(value) => self.field(name, &value),
            None => self,
        }
    }

    /// Left out if there is none.
    pub(crate) fn object(self, name: &str, object: impl Into<Option<Self>>) -> Self {
        match object.into() {
            Some(object) => self.written(name, &object.end()),
            None => self,
        }
    }

    pub(crate) fn list(mut self, name: &str, objects: impl Iterator<Item = Self>) -> Self {
        self.name(name);
        self.0.push(b'[');
        for (n, object) in objects.enumerate() {
            self.0.extend((n > 0).then_some(b','));
            self.0.extend_from_slice(&object.end());
        }
        self.0.push(b']');
        self
    }

    /// A stored value, if there is one.
    pub(crate) fn stored(self, name: &str, text: Option<&str>) -> Self {
        // Released builds could store this key, and a client that uses `serde_json` would fail on the whole answer.
        let is_readable = |text: &&str| is_json(text) && !text.contains(r#"{"$serde_json::private::RawValue""#);
        match text.filter(is_readable) {
            Some(text) => self.written(name, text.as_bytes()),
            None => self,
        }
    }

    pub(crate) fn written(mut self, name: &str, json: &[u8]) -> Self {
        self.name(name);
        self.0.extend_from_slice(json);
        self
    }

    /// It must have a field by now.
    pub(crate) fn end(mut self) -> Vec<u8> {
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

/// Stored text was checked before. If it is damaged all the same, it is left out, so that the rest of a page can be read.
pub(crate) fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}
