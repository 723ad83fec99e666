//! The contents of events and of account data, which are JSON objects. They are stored as text.

use serde_json::Value;

use crate::access::room_state::parse;
use crate::engine::rejection::{Code, Rejection};

/// The specification's limit for a whole event, less the space for the fields around the content.
pub const EVENT_BYTES_MAX: usize = (64 << 10) - 512;
/// The specification's limit for types, state keys and ids.
pub(super) const ID_BYTES_MAX: usize = 255;
/// Many parsers stop at 128 levels, and responses add some. One deeper event would make a whole sync unreadable.
const DEPTH_MAX: usize = 64;
/// The largest integer that every client reads exactly.
const INTEGER_MAX: u64 = (1 << 53) - 1;

pub(super) fn remove(content: &mut Value, keys: &[&str]) {
    if let Some(fields) = content.as_object_mut() {
        fields.retain(|key, _| !keys.contains(&key.as_str()));
    }
}

/// Returns a field of an object. If it is missing or is no object, it becomes an empty one.
pub(super) fn object_at<'a>(object: &'a mut Value, key: &str) -> &'a mut Value {
    let field = &mut object[key];
    if !field.is_object() {
        *field = parse("{}");
    }
    field
}

/// Returns the items of a list that are strings.
pub(super) fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Checks a content's size and form. The events of rooms must not have `fractions`.
pub(super) fn check(text: &str, bytes_max: usize, fractions: bool) -> Result<(), Rejection> {
    let bad = |detail: String| Rejection::new(Code::BadRequest, detail);
    if text.len() > bytes_max {
        let detail = format!("the content may have at most {bytes_max} bytes");
        return Err(Rejection::new(Code::TooLarge, detail));
    }
    let fields = serde_json::from_str(text).map_err(|_| bad("the content must be a JSON object".to_owned()))?;
    check_value(&Value::Object(fields), DEPTH_MAX, fractions).map_err(bad)
}

fn check_value(value: &Value, depth: usize, fractions: bool) -> Result<(), String> {
    let check_item = |item| check_value(item, depth - 1, fractions);
    match value {
        _ if depth == 0 => Err(format!("the content may be nested at most {DEPTH_MAX} levels deep")),
        Value::Array(items) => items.iter().try_for_each(check_item),
        Value::Object(fields) => fields.values().try_for_each(check_item),
        Value::Number(number) if !fractions && number.as_i64().is_none_or(|it| it.unsigned_abs() > INTEGER_MAX) => {
            Err("the numbers in an event must be integers of at most 53 bits".to_owned())
        }
        _ => Ok(()),
    }
}

/// Checks a type, a state key or a transaction id.
pub(super) fn check_id(what: &str, text: &str) -> Result<(), Rejection> {
    if text.len() > ID_BYTES_MAX {
        let detail = format!("{what} may have at most {ID_BYTES_MAX} bytes");
        return Err(Rejection::new(Code::TooLarge, detail));
    }
    match text.contains('\0') {
        true => Err(Rejection::new(Code::BadRequest, format!("{what} must not contain NUL"))),
        false => Ok(()),
    }
}
