//! Types the `data` of changes by their event. In Rust it is plain JSON, so the derived schemas say nothing about it.

use serde_json::{Map, Value, json};

/// The schemas that contain a change, each with the field that names the event.
const SCHEMAS: [(&str, &str); 4] = [
    ("BusChange", "event"),
    ("Delivery", "event"),
    ("DeadLetter", "event"),
    ("HookEvent", "type"),
];

/// Replaces each of these schemas with one choice for each event. `events` has the schema of each event's data.
///
/// Each choice repeats the common fields, because openapi-python-client cannot combine `allOf` with choices. It uses
/// the titles as class names, and refuses a field of a choice that is an object without a `$ref`.
///
/// The known events form a `oneOf` of their own, because a generated client in Go compares the event only there. It
/// tries the choices of an `anyOf` in alphabetical order, so `known` comes before `other`.
pub(super) fn type_data(schemas: &mut Map<String, Value>, events: &Map<String, Value>) {
    let known: Vec<&String> = events.keys().collect();
    for (name, tag) in SCHEMAS {
        let mut common = schemas.remove(name).expect("a response or a hook has this schema");
        let description = common.as_object_mut().and_then(|common| common.remove("description"));
        let mut choices = Vec::new();
        for (event, data) in events {
            let mut choice = common.clone();
            choice["title"] = json!(format!("{name} {event}"));
            choice["properties"][tag] = json!({"type": "string", "const": event});
            choice["properties"]["data"] = data.clone();
            // A client in Go would otherwise check the data's patterns, which a later version may widen.
            choice["properties"]["data"]["x-go-custom-tag"] = json!(r#"validate:"-""#);
            choices.push(choice);
        }
        // Without this choice, a generated client would fail on a whole page that has one new event.
        let mut other = common;
        other["title"] = json!(format!("{name} other"));
        other["description"] =
            json!("A change whose content no longer exists, or a kind of event that a later version adds.");
        other["properties"]["data"] = json!({"$ref": "#/components/schemas/NoData"});
        other["if"]["properties"][tag] = json!({"enum": known});
        other["then"] = json!({"required": ["gone"]});
        let choices = json!([{"title": format!("{name} known"), "oneOf": choices}, other]);
        schemas.insert(name.to_owned(), json!({"description": description, "anyOf": choices}));
    }
}
