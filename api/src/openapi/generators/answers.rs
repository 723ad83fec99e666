//! States that answers may gain fields. JSON Schema assumes that, but generated clients in Go and Java refuse unknown
//! fields unless the schema has `additionalProperties: true`.

use std::collections::BTreeSet;

use schemars::Schema;
use schemars::transform::{RecursiveTransform, Transform};
use serde_json::Value;

use super::{SCHEMAS, as_schema, for_each_root, values};

/// Marks an object of an answer in which a request must not have unknown fields.
const CLOSED_IN_REQUESTS: &str = "x-quorate-closed-in-requests";

/// Opens every object that a client can receive. Objects that only requests contain stay closed.
pub(super) fn open(document: &mut Value) {
    let mut pending = Vec::new();
    let mut open_root = |schema: &mut Schema| open_objects(schema, &mut pending);
    for operation in values(&mut document["paths"]).flat_map(values) {
        for response in values(&mut operation["responses"]) {
            match response.pointer_mut("/x-quorate-frames/server") {
                Some(frames) => open_root(as_schema(frames)),
                None => for_each_root(response, &mut open_root),
            }
        }
    }
    for_each_root(&mut document["components"]["responses"], &mut open_root);
    for_each_root(&mut document["webhooks"], &mut open_root);

    let mut opened = BTreeSet::new();
    while let Some(name) = pending.pop() {
        if opened.insert(name.clone()) {
            open_objects(as_schema(&mut document["components"]["schemas"][&name]), &mut pending);
        }
    }
}

/// Opens the objects in the schema, and adds the names of the schemas that it refers to.
fn open_objects(schema: &mut Schema, names: &mut Vec<String>) {
    RecursiveTransform(|schema: &mut Schema| {
        let reference = schema.get("$ref").and_then(Value::as_str);
        names.extend(reference.and_then(|path| path.strip_prefix(SCHEMAS)).map(str::to_owned));
        // A schema without a type only narrows another one.
        let is_object = schema.get("type").is_some();
        let others = schema.get("additionalProperties");
        if !is_object || schema.get("properties").is_none() || others.is_some_and(|others| *others != false) {
            return;
        }
        if schema.insert("additionalProperties".to_owned(), true.into()).is_some() {
            schema.insert(CLOSED_IN_REQUESTS.to_owned(), true.into());
        }
    })
    .transform(schema);
}
