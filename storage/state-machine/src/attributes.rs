//! Attributes: a JSON object that users and rooms carry and the store does not understand. It is
//! kept as canonical text, so that replicas and retries agree byte for byte. It never becomes a tree, which can take a
//! hundred times the memory of its text.

mod canonical;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::command::Command;

impl Command {
    /// JSON as commands carry it: keys sorted, no white space. None if it has more than `bytes_max` bytes in that form.
    /// The error says why the text is not JSON.
    pub fn canonical_json(text: &str, bytes_max: usize) -> Result<Option<String>, String> {
        canonical::of_request(text, bytes_max)
    }
}

/// The canonical text of an object.
pub(crate) struct Object(String);

/// The object in the text, or why there is none.
pub(crate) fn parse(text: &str) -> Result<Object, String> {
    object(canonical::of(text, usize::MAX)?)
}

fn object(canonical: Option<String>) -> Result<Object, String> {
    let object = canonical.filter(|text| text.starts_with('{'));
    object.map(Object).ok_or_else(|| "not a JSON object".to_owned())
}

/// Takes the text out.
pub(crate) fn write(object: &mut Object) -> String {
    std::mem::take(&mut object.0)
}

/// Canonical text of any value but null.
pub(crate) fn canonical_value(text: &str) -> Result<String, String> {
    match canonical::of(text, usize::MAX)? {
        Some(text) if text == "null" => Err("null is no value".to_owned()),
        Some(text) => Ok(text),
        None => Err("too long".to_owned()),
    }
}

/// JSON Merge Patch (RFC 7396) of two canonical texts.
pub(crate) fn merge(target: Option<&str>, patch: &str) -> Result<String, String> {
    // An earlier patch may have left a key first that `parse` takes for more than a key.
    let read = |text| parse(text).or_else(|_| object(canonical::literally(text)?));
    Ok(merge_objects(&read(target.unwrap_or("{}"))?.0, &read(patch)?.0))
}

/// The parser bounds the nesting, and so the recursion.
fn merge_objects(target: &str, patch: &str) -> String {
    let mut merged: BTreeMap<String, Cow<'_, str>> = members(target).map(|(key, value)| (key, value.into())).collect();
    for (key, value) in members(patch) {
        let before = merged.remove(&key).filter(|before| before.starts_with('{'));
        if value.starts_with('{') {
            merged.insert(key, merge_objects(before.as_deref().unwrap_or("{}"), value).into());
        } else if value != "null" {
            merged.insert(key, value.into());
        }
    }
    let written = |(key, value)| format!("{}:{value}", serde_json::Value::String(key));
    format!("{{{}}}", merged.into_iter().map(written).collect::<Vec<_>>().join(","))
}

/// The keys of a canonical object, each with the text of its value.
fn members(object: &str) -> impl Iterator<Item = (String, &str)> {
    let (mut depth, mut in_string, mut is_escaped) = (0, false, false);
    let mut parts = object[1..object.len() - 1].split(move |character| {
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '"' => in_string = !in_string,
            _ if in_string => {}
            '[' | '{' => depth += 1,
            ']' | '}' => depth -= 1,
            ':' | ',' => return depth == 0,
            _ => {}
        }
        false
    });
    std::iter::from_fn(move || {
        let (key, value) = (parts.next()?, parts.next()?);
        Some((serde_json::from_str(key).expect("a canonical key is a string"), value))
    })
}
