//! Attributes: a JSON object on a user or room that the store does not interpret. It is stored as canonical text, so
//! that replicas and retries agree byte for byte. It is never parsed into a tree, which can take a hundred times the
//! memory of the text.

mod canonical;
mod sketch;

#[cfg(test)]
mod tests;

pub use self::sketch::{PairHash, Sketch};
use crate::lists::commands::Command;

impl Command {
    /// Converts JSON to the canonical form that commands carry: keys sorted, no white space. Returns `None` if the
    /// result is longer than `bytes_max` bytes, and an error message if the text is not valid JSON.
    pub fn canonical_json(text: &str, bytes_max: usize) -> Result<Option<String>, String> {
        canonical::canonicalize_request(text, bytes_max)
    }
}

/// The canonical text of an object.
pub(crate) struct Object(String);

/// Parses a JSON object, or returns an error message.
pub(crate) fn parse(text: &str) -> Result<Object, String> {
    object(canonical::canonicalize(text, usize::MAX)?)
}

fn object(canonical: Option<String>) -> Result<Object, String> {
    let object = canonical.filter(|text| text.starts_with('{'));
    object.map(Object).ok_or_else(|| "not a JSON object".to_owned())
}

/// Returns the canonical text and leaves the object empty.
pub(crate) fn take_text(object: &mut Object) -> String {
    std::mem::take(&mut object.0)
}

/// Returns the canonical text of any JSON value except null.
pub(crate) fn canonical_value(text: &str) -> Result<String, String> {
    match canonical::canonicalize(text, usize::MAX)? {
        Some(text) if text == "null" => Err("must not be null".to_owned()),
        Some(text) => Ok(text),
        None => Err("too long".to_owned()),
    }
}

/// Applies a JSON Merge Patch (RFC 7396). Both texts must be canonical.
pub(crate) fn merge(target: Option<&str>, patch: &str) -> Result<String, String> {
    // If `parse` fails, read the text with all keys as ordinary keys. An earlier patch may have moved `serde_json`'s
    // reserved key to the front of an object, where `parse` treats it specially.
    let read = |text| parse(text).or_else(|_| object(canonical::canonicalize_literal(text)?));
    let (target, patch, mut merged) = (read(target.unwrap_or("{}"))?, read(patch)?, String::new());
    merge_objects(&mut target.0.as_str(), &mut patch.0.as_str(), &mut merged);
    Ok(merged)
}

/// Returns whether a canonical object has a string, number or boolean that reads as `pair` in the form `KEY:VALUE`. Both
/// the key and the value may contain colons.
pub fn has_pair(object: &str, pair: &str) -> bool {
    pair_of_each_key(object).flatten().any(|own| own == pair)
}

/// Returns all that [`has_pair`] finds in a canonical object.
pub fn pairs(object: &str) -> Vec<String> {
    pair_of_each_key(object).flatten().collect()
}

/// Returns the JSON text of a key's value in a canonical object.
pub(crate) fn value_of<'a>(mut object: &'a str, key: &str) -> Option<&'a str> {
    while take_key(&mut object)? != key {
        take_value(&mut object);
    }
    Some(take_value(&mut object))
}

/// Yields `None` for a key whose value is an object, a list or null.
fn pair_of_each_key(mut object: &str) -> impl Iterator<Item = Option<String>> {
    std::iter::from_fn(move || {
        let (key, value) = (take_key(&mut object)?, take_value(&mut object));
        let pair = |value: &str| format!("{key}:{value}");
        Some(match value.as_bytes().first() {
            Some(b'"') => serde_json::from_str::<String>(value).ok().as_deref().map(pair),
            Some(b'{' | b'[' | b'n') => None,
            _ => Some(pair(value)),
        })
    })
}

/// Consumes one object from the start of each text and merges them in one pass. Their keys must be sorted. The parser
/// limits the nesting, which bounds the recursion.
fn merge_objects(target: &mut &str, patch: &mut &str, out: &mut String) {
    out.push('{');
    let (mut old, mut new) = (take_key(target), take_key(patch));
    while let Some(key) = old.iter().chain(&new).min().cloned() {
        let (is_old, is_new) = (old.as_ref() == Some(&key), new.as_ref() == Some(&key));
        if !(is_new && patch.starts_with("null")) {
            let comma = if out.ends_with('{') { "" } else { "," };
            out.extend([comma, &serde_json::Value::String(key).to_string(), ":"]);
        }
        if !is_new {
            out.push_str(take_value(target));
        } else if is_old && target.starts_with('{') && patch.starts_with('{') {
            merge_objects(target, patch, out);
        } else {
            if is_old {
                take_value(target);
            }
            if patch.starts_with('{') {
                merge_objects(&mut "{}", patch, out);
            } else {
                out.extend(Some(take_value(patch)).filter(|value| *value != "null"));
            }
        }
        if is_old {
            old = take_key(target);
        }
        if is_new {
            new = take_key(patch);
        }
    }
    out.push('}');
}

/// Consumes and returns an object's next key. At the end of the object, consumes the brace and returns `None`.
fn take_key(rest: &mut &str) -> Option<String> {
    if let Some(after) = rest.strip_prefix("{}").or(rest.strip_prefix('}')) {
        *rest = after;
        return None;
    }
    *rest = &rest[1..];
    let key = take_value(rest);
    *rest = &rest[1..];
    Some(serde_json::from_str(key).expect("a canonical key is a string"))
}

/// Consumes and returns one key or value of an object.
fn take_value<'a>(rest: &mut &'a str) -> &'a str {
    let (mut depth, mut in_string, mut is_escaped) = (0, false, false);
    let end = rest.bytes().position(|byte| {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => in_string = !in_string,
            _ if in_string => {}
            b':' | b',' | b'}' if depth == 0 => return true,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            _ => {}
        }
        false
    });
    let (value, after) = rest.split_at(end.expect("a canonical object has a closing brace"));
    *rest = after;
    value
}
