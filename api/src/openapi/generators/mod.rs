//! Prepares the finished document for generators of clients. Each rule applies to all schemas, so a new route or type
//! needs nothing here. `cluster-scripts/checks/generators` runs the generators.

mod answers;
mod forms;
mod names;

use schemars::Schema;
use serde_json::Value;

const SCHEMAS: &str = "#/components/schemas/";

pub(super) fn prepare(document: &mut Value) {
    for_each_root(document, &mut forms::rewrite);
    answers::open(document);
    names::separate(document);
}

/// Visits each schema in this part of the document that is not inside another schema.
fn for_each_root(part: &mut Value, visit: &mut impl FnMut(&mut Schema)) {
    let Value::Object(fields) = part else {
        let items = part.as_array_mut().into_iter().flatten();
        return items.for_each(|item| for_each_root(item, visit));
    };
    for (key, value) in fields {
        match key.as_str() {
            "schema" | "x-quorate-events" => visit(as_schema(value)),
            "schemas" | "x-quorate-frames" => values(value).map(as_schema).for_each(&mut *visit),
            _ => for_each_root(value, visit),
        }
    }
}

fn as_schema(value: &mut Value) -> &mut Schema {
    value.try_into().expect("a schema is an object or a boolean")
}

fn values(object: &mut Value) -> impl Iterator<Item = &mut Value> {
    object
        .as_object_mut()
        .into_iter()
        .flat_map(|fields| fields.values_mut())
}
