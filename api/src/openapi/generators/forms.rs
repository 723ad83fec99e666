//! Rewrites the forms that generators refuse or misread. A schema allows the same values afterwards.

use schemars::Schema;
use schemars::transform::{RecursiveTransform, ReplaceBoolSchemas, Transform};
use serde_json::{Value, json};

pub(super) fn rewrite(schema: &mut Schema) {
    let mut true_as_object = ReplaceBoolSchemas::default();
    true_as_object.skip_additional_properties = true;
    true_as_object.transform(schema);
    for rule in [with_items, one_enum, with_width, without_object_default, plain_pattern] {
        RecursiveTransform(rule).transform(schema);
    }
}

/// Gives `items` to an array that has none.
fn with_items(schema: &mut Schema) {
    if schema.get("type").is_some_and(|one| one == "array") && schema.get("items").is_none() {
        schema.insert("items".to_owned(), json!({}));
    }
}

/// Turns a choice of words into one `enum`. Schemars writes such a choice if a variant has a doc comment.
fn one_enum(schema: &mut Schema) {
    let Some(choices) = schema.get("oneOf").and_then(Value::as_array).cloned() else {
        return;
    };
    if choices.iter().any(|choice| choice["type"] != "string") {
        return;
    }
    let own = schema.get("description").and_then(Value::as_str);
    let mut about: Vec<String> = own.map(str::to_owned).into_iter().collect();
    let mut words: Vec<Value> = Vec::new();
    for choice in &choices {
        words.extend(choice["enum"].as_array().into_iter().flatten().cloned());
        words.extend(choice.get("const").cloned());
        if let (Some(word), Some(text)) = (choice["const"].as_str(), choice["description"].as_str()) {
            about.push(format!("`{word}`: {text}"));
        }
    }
    schema.remove("oneOf");
    schema.insert("type".to_owned(), json!("string"));
    schema.insert("enum".to_owned(), Value::Array(words));
    schema.insert("description".to_owned(), json!(about.join(" ")));
}

/// Gives a number its width. Without a format, Go, Java and Kotlin use 32 bits.
fn with_width(schema: &mut Schema) {
    let is = |wanted: &str| match schema.get("type") {
        Some(Value::Array(types)) => types.iter().filter(|one| *one != "null").eq([wanted]),
        one => one.is_some_and(|one| one == wanted),
    };
    let is_narrow = |bound: &str| {
        let number = schema.get(bound).and_then(Value::as_i64);
        number.is_some_and(|number| i32::try_from(number).is_ok())
    };
    let format = match (is("integer"), is("number")) {
        (true, _) if is_narrow("minimum") && is_narrow("maximum") => "int32",
        (true, _) => "int64",
        (_, true) => "double",
        _ => return,
    };
    schema.insert("format".to_owned(), format.into());
}

/// Removes a default that is an object, which openapi-generator copies into Go as JSON. The object's fields have
/// defaults of their own.
fn without_object_default(schema: &mut Schema) {
    if schema.get("default").is_some_and(Value::is_object) {
        schema.remove("default");
    }
}

/// Replaces the escapes `\uXXXX` in a pattern. Go does not know them, so its client would refuse every value.
fn plain_pattern(schema: &mut Schema) {
    let Some(Value::String(pattern)) = schema.get_mut("pattern") else {
        return;
    };
    let mut plain = String::new();
    let mut rest = pattern.as_str();
    while let Some((before, after)) = rest.split_once('\\') {
        plain.push_str(before);
        let digits = after.strip_prefix('u').and_then(|digits| digits.get(..4));
        let code = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        let (written, length) = match code.and_then(char::from_u32) {
            Some(sign) if sign <= '\u{ff}' => (format!("\\x{:02x}", u32::from(sign)), "uXXXX".len()),
            Some(sign) => (sign.to_string(), "uXXXX".len()),
            None if after.starts_with('\\') => (r"\\".to_owned(), 1),
            None => (r"\".to_owned(), 0),
        };
        plain.push_str(&written);
        rest = &after[length..];
    }
    *pattern = plain + rest;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unicode_escapes_of_a_pattern_change() {
        let mut schema = schemars::json_schema!({"pattern": r"^[^\u0000-\u00a0\u3000]\.\\u0041$"});
        plain_pattern(&mut schema);
        assert_eq!(schema.as_value()["pattern"], "^[^\\x00-\\xa0\u{3000}]\\.\\\\u0041$");
    }
}
