//! Keeps apart the names that a generator derives from the schemas. In Go, all types, their constructors and the words
//! of all enums share one package.
//!
//! Both rules also apply where nothing collides yet, so that a later schema never changes the name of an earlier one.

use serde_json::{Map, Value, json};

use super::{SCHEMAS, values};

pub(super) fn separate(document: &mut Value) {
    rename_references(document);
    let schemas = document["components"]["schemas"].as_object_mut();
    let schemas = schemas.expect("the document has schemas");
    rename_schemas(schemas);
    for (name, schema) in schemas {
        name_words(name, schema);
    }
}

/// Returns `RoomInput` for `NewRoom`, because `NewRoom` is the constructor of `Room` in Go.
fn input_name(name: &str) -> Option<String> {
    let rest = name.strip_prefix("New")?;
    rest.starts_with(char::is_uppercase).then(|| format!("{rest}Input"))
}

fn rename_references(value: &mut Value) {
    let name = value["$ref"].as_str().and_then(|path| path.strip_prefix(SCHEMAS));
    if let Some(name) = name.and_then(input_name) {
        value["$ref"] = format!("{SCHEMAS}{name}").into();
    }
    match value {
        Value::Array(items) => items.iter_mut().for_each(rename_references),
        _ => values(value).for_each(rename_references),
    }
}

/// Renames the schemas, and keeps each former name for the generators that have no collision.
///
/// # Panics
/// If a schema already has the new name.
fn rename_schemas(schemas: &mut Map<String, Value>) {
    let names = schemas.keys().filter_map(|old| Some((old.clone(), input_name(old)?)));
    for (old, new) in names.collect::<Vec<_>>() {
        // openapi-typescript exports this alias, and openapi-generator skips it because of `x-internal`.
        // With only one choice, openapi-python-client would define the schema's inner classes twice.
        let target = json!({"$ref": format!("{SCHEMAS}{new}")});
        let about = format!("Another name for `{new}`.");
        let alias = json!({"description": about, "anyOf": [target, target], "x-internal": true});
        let mut schema = std::mem::replace(&mut schemas[&old], alias);
        // openapi-python-client prefers the title to the name.
        schema["title"] = old.into();
        assert!(!schemas.contains_key(&new), "two schemas are called {new}");
        schemas.insert(new, schema);
    }
}

/// Names each word of an enum after the enum, as in `ROOM_KIND_GROUP`.
fn name_words(name: &str, schema: &mut Value) {
    let Some(words) = schema["enum"].as_array() else {
        return;
    };
    let mut prefix = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !prefix.is_empty() {
            prefix.push('_');
        }
        prefix.push(letter);
    }
    // The last name is for the word that openapi-generator adds with `enumUnknownDefaultCase`. It also makes
    // openapi-python-client ignore the list, so that `RoomKind.GROUP` keeps its name there.
    let words = words.iter().filter_map(Value::as_str);
    let names = words.chain(["unknown_default_open_api"]).map(|word| {
        let word = word.replace(|sign: char| !sign.is_ascii_alphanumeric(), "_");
        format!("{prefix}_{word}").to_uppercase()
    });
    schema["x-enum-varnames"] = names.collect();
}
