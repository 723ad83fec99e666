//! Tests what generators of clients need from the OpenAPI document. `cluster-scripts/checks/generators` runs them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::openapi::operations;
use crate::contract;

/// Returns every JSON object in the value, except those in examples.
fn objects(value: &Value) -> Vec<&Value> {
    match value {
        Value::Object(fields) => {
            let inner = fields.iter().filter(|(key, _)| *key != "examples");
            inner.flat_map(|(_, value)| objects(value)).chain([value]).collect()
        }
        Value::Array(items) => items.iter().flat_map(objects).collect(),
        _ => Vec::new(),
    }
}

fn schemas(document: &Value) -> &Map<String, Value> {
    document["components"]["schemas"].as_object().unwrap()
}

fn has_type(schema: &Value, wanted: &str) -> bool {
    let types = &schema["type"];
    types == wanted || types.as_array().is_some_and(|types| types.contains(&wanted.into()))
}

/// Returns the JSON objects that describe what a client can receive.
fn received(document: &Value) -> Vec<&Value> {
    let mut pending = vec![&document["webhooks"]];
    for (_, _, operation) in operations(document) {
        let responses = operation["responses"].as_object().unwrap().values();
        pending.extend(responses.map(|one| one.pointer("/x-quorate-frames/server").unwrap_or(one)));
    }
    let (mut found, mut followed) = (Vec::new(), BTreeSet::new());
    while let Some(part) = pending.pop() {
        for object in objects(part) {
            found.push(object);
            if let Some(reference) = object["$ref"].as_str().filter(|reference| followed.insert(*reference)) {
                pending.push(document.pointer(&reference[1..]).unwrap());
            }
        }
    }
    found
}

#[tokio::test]
async fn every_integer_has_a_width_that_holds_its_values() {
    let document = contract::document().await;
    for schema in objects(document).into_iter().filter(|one| has_type(one, "integer")) {
        let fits = |bound: &str| schema[bound].as_i64().is_some_and(|bound| i32::try_from(bound).is_ok());
        let is_narrow = fits("minimum") && fits("maximum");
        assert_eq!(schema["format"], if is_narrow { "int32" } else { "int64" }, "{schema}");
    }
    let age = &schemas(document)["RetentionPatch"]["properties"]["age_ms"];
    assert_eq!(age["format"], "int64");
}

#[tokio::test]
async fn answers_may_gain_fields_and_requests_may_not() {
    let document = contract::document().await;
    let mut structs = received(document);
    structs.retain(|one| one["properties"].is_object() && (has_type(one, "object") || one["allOf"].is_array()));
    assert!(structs.len() > 100, "{}", structs.len());
    for schema in structs {
        let others = &schema["additionalProperties"];
        assert!(*others == true || others.is_object(), "{schema}");
        assert_ne!(schema["unevaluatedProperties"], false, "{schema}");
        assert!(schema["allOf"].is_null(), "Go would refuse new fields: {schema}");
    }
    let schemas = schemas(document);
    assert_eq!(schemas["RoomPatch"]["additionalProperties"], false);
    assert_eq!(schemas["MembersMay"]["x-quorate-closed-in-requests"], true);
}

/// Enums in answers get no new words (docs/COMPATIBILITY.md), so what a later version may extend must not be one.
#[tokio::test]
async fn answers_may_have_new_events_kinds_and_causes() {
    let document = contract::document().await;
    let event = json!({"event": "later", "position": "1.1.1", "data": {"a": 1}});
    for (place, value) in [
        ("BusChange", &event),
        ("FeedEvent", &event),
        ("Message/properties/kind", &json!("later")),
        ("Problem/properties/cause", &json!("later")),
    ] {
        let pointer = format!("/components/schemas/{place}");
        assert_eq!(contract::mismatch(document, &pointer, value), None, "{place}");
    }
}

/// Go has the most collisions: one package holds all types, functions and constants.
#[tokio::test]
async fn the_names_that_generators_derive_do_not_collide() {
    let document = contract::document().await;
    let mut owners = BTreeMap::new();
    // Some languages ignore case, and so do some file systems.
    let mut declare = |name: String, owner: &str| {
        let other = owners.insert(name.to_lowercase(), owner.to_owned());
        assert_eq!(other, None, "{name} also comes from {owner}");
    };
    for name in ["APIClient", "APIKey", "APIResponse", "BasicAuth", "Configuration"] {
        declare(name.to_owned(), "the generator");
    }
    for (name, schema) in schemas(document).iter().filter(|(_, one)| one["x-internal"] != true) {
        for prefix in ["", "New", "Nullable", "NewNullable"] {
            declare(format!("{prefix}{name}"), name);
        }
        for index in 0..schema["enum"].as_array().map_or(0, Vec::len) {
            let constant = schema["x-enum-varnames"][index].as_str();
            declare(constant.expect("each word has a name").to_owned(), name);
        }
        // A field shares its struct with the methods of the other fields.
        let fields = schema["properties"].as_object().into_iter().flat_map(Map::keys);
        for field in fields.map(|field| field.replace('_', "")) {
            for (before, after) in [("", ""), ("Get", ""), ("Get", "Ok"), ("Set", ""), ("Has", "")] {
                declare(format!("{name}.{before}{field}{after}"), &field);
            }
        }
    }
    for (_, path, operation) in operations(document) {
        declare(
            format!("Api{}Request", operation["operationId"].as_str().unwrap()),
            path,
        );
    }
}

#[tokio::test]
async fn a_renamed_schema_keeps_its_former_name() {
    let schemas = schemas(contract::document().await);
    for (former, name) in [("NewRoom", "RoomInput"), ("NewMessage", "MessageInput")] {
        let target = format!("#/components/schemas/{name}");
        assert_eq!(schemas[former]["anyOf"][0]["$ref"], target);
        assert_eq!(schemas[name]["title"], former);
    }
}

#[tokio::test]
async fn go_can_read_all_patterns_and_defaults() {
    for schema in objects(contract::document().await) {
        let pattern = schema["pattern"].as_str().unwrap_or_default();
        for unknown in [r"\u", "(?=", "(?!", "(?<"] {
            assert!(!pattern.contains(unknown), "{pattern}");
        }
        let is_schema = schema["type"].is_string() || schema["$ref"].is_string();
        assert!(!is_schema || !schema["default"].is_object(), "{schema}");
    }
}
