//! Derives the schemas of request and response bodies from their Rust types.

use quorate_client::wire::HookEvent;
use quorate_client::wire::change_data::ChangeData;
use quorate_client::wire::schema::NUMBER_MAX;
use quorate_service::error::Kind;
use schemars::generate::{SchemaGenerator, SchemaSettings};
use schemars::transform::{RecursiveTransform, transform_subschemas};
use schemars::{JsonSchema, Schema};
use serde_json::{Map, Value, json};

use super::changes;
use crate::http::operation::SchemaOf;
use crate::http::problem::{KindExt, Written};

/// The schema extension that marks a merge patch. In a merge patch, null is allowed and removes a value. The objects
/// inside a merge patch need no mark if their names end in `Patch`.
const MERGE_PATCH: &str = "x-merge-patch";

/// Collects request and response schemas separately, because a field may be optional in only one of the two.
pub(super) struct Schemas {
    requests: SchemaGenerator,
    answers: SchemaGenerator,
}

impl Schemas {
    pub(super) fn new() -> Self {
        let settings = || {
            let mut settings = SchemaSettings::draft2020_12();
            settings.definitions_path = "/components/schemas".into();
            settings.meta_schema = None;
            settings.with_transform(RecursiveTransform(exact_numbers))
        };
        Self {
            requests: settings().for_deserialize().into_generator(),
            answers: settings().for_serialize().into_generator(),
        }
    }

    pub(super) fn for_request(&mut self, schema: SchemaOf) -> Value {
        schema(&mut self.requests).into()
    }

    pub(super) fn for_response(&mut self, schema: SchemaOf) -> Value {
        schema(&mut self.answers).into()
    }

    pub(super) fn for_type<T: JsonSchema>(&mut self) -> Value {
        self.requests.subschema_for::<T>().into()
    }

    pub(super) fn problem(&mut self) -> Value {
        self.answers.subschema_for::<Written>().into()
    }

    pub(super) fn hook_event(&mut self) -> Value {
        self.answers.subschema_for::<HookEvent>().into()
    }

    /// Returns all referenced schemas, for `components/schemas`.
    ///
    /// # Panics
    /// If a type has different schemas in requests and in responses. Such a type needs two names.
    pub(super) fn into_components(mut self) -> Map<String, Value> {
        let change_data = ChangeData::json_schema(&mut self.answers).to_value();
        let mut all = self.answers.take_definitions(true);
        for (name, schema) in self.requests.take_definitions(true) {
            if let Some(other) = all.insert(name.clone(), schema.clone()) {
                assert_eq!(other, schema, "two schemas are called {name}");
            }
        }
        for (name, schema) in &mut all {
            let schema: &mut Schema = schema.try_into().expect("a definition is a schema");
            if schema.get(MERGE_PATCH).is_none() && !name.ends_with("Patch") {
                absent_not_null(schema);
            } else {
                without_defaults(schema);
            }
        }
        let events = change_data["properties"].as_object().expect("a struct has properties");
        changes::type_data(&mut all, events);
        // openapi-python-client has its own class `File`, and prefers the title to the name.
        all["File"]["title"] = json!("FileInfo");
        let mut codes: Vec<&str> = Kind::ALL.map(Kind::code).to_vec();
        codes.sort_unstable();
        codes.dedup();
        if let Some(code) = all
            .get_mut("Problem")
            .and_then(|problem| problem.pointer_mut("/properties/code"))
        {
            code["enum"] = json!(codes);
        }
        all
    }
}

/// Removes the defaults from the schema of a merge patch. They only represent absent fields in Rust, and an absent
/// field leaves the value unchanged.
fn without_defaults(schema: &mut Schema) {
    schema.remove("default");
    transform_subschemas(&mut without_defaults, schema);
}

/// Removes Rust's integer formats, which mean nothing to callers. Limits `uint64` to the values that every language
/// represents exactly, unless the field has its own maximum.
fn exact_numbers(schema: &mut Schema) {
    let format = schema.get("format").and_then(Value::as_str).unwrap_or_default();
    if !format.starts_with("uint") {
        return;
    }
    if format == "uint64" && schema.get("maximum").is_none() {
        schema.insert("maximum".to_owned(), NUMBER_MAX.into());
    }
    schema.remove("format");
}

/// Removes null from the types of optional fields. Serde's `Option` accepts null, but the API requires omitting the
/// field.
fn absent_not_null(schema: &mut Schema) {
    // Reduce "X or null" to X, both in `type` and in `anyOf`. A schema that allows any JSON value lists more than two
    // types, and keeps null.
    if let Some(Value::Array(types)) = schema.get_mut("type")
        && types.len() == 2
    {
        types.retain(|one| one != "null");
        if let [one] = types.as_slice() {
            let one = one.clone();
            schema.insert("type".to_owned(), one);
        }
    }
    if let Some(Value::Array(choices)) = schema.get_mut("anyOf") {
        choices.retain(|choice| choice.get("type").is_none_or(|one| one != "null"));
        if let [one] = choices.as_slice() {
            let one = one.clone();
            schema.remove("anyOf");
            if let Value::Object(one) = one {
                for (key, value) in one {
                    schema.insert(key, value);
                }
            }
        }
    }
    transform_subschemas(&mut absent_not_null, schema);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_keeps_its_own_maximum() {
        let mut schema = schemars::json_schema!({"format": "uint64", "maximum": 3000});
        exact_numbers(&mut schema);
        assert_eq!(schema.get("maximum"), Some(&json!(3000)));
    }
}
