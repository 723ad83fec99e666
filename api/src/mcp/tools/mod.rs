//! The tools. Each is the struct of its arguments, whose doc comments are the description that a language model reads.

mod directory;
mod reading;
mod search;
mod unread;
mod writing;

use std::sync::{Arc, LazyLock};

use futures::future::BoxFuture;
use rmcp::model::{JsonObject, ToolAnnotations};
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::failure::Failure;
use super::v1::V1;
use super::view::Next;

const LIMIT_DEFAULT: u32 = 30;
/// The most items of a page. A greater `limit` is lowered to it.
const LIMIT_MAX: u32 = 100;

pub(super) static ALL: LazyLock<[Entry; 10]> = LazyLock::new(|| {
    [
        Entry::of::<unread::GetUnread>(),
        Entry::of::<unread::ListMentions>(),
        Entry::of::<search::SearchMessages>(),
        Entry::of::<reading::ReadRoom>(),
        Entry::of::<reading::ReadThread>(),
        Entry::of::<reading::ReadMessage>(),
        Entry::of::<directory::ListRooms>(),
        Entry::of::<directory::FindPeople>(),
        Entry::of::<writing::SendMessage>(),
        Entry::of::<writing::React>(),
    ]
});

trait Tool: DeserializeOwned + JsonSchema + Send + 'static {
    const NAME: &str;
    const TITLE: &str;
    const WRITES: bool = false;
    type Answer: Serialize + JsonSchema;

    fn run(self, v1: &V1) -> impl Future<Output = Result<Self::Answer, Failure>> + Send;
}

pub(super) struct Entry {
    pub(super) tool: rmcp::model::Tool,
    pub(super) writes: bool,
    pub(super) run: fn(&V1, JsonObject) -> BoxFuture<'_, Result<Value, Failure>>,
}

impl Entry {
    fn of<T: Tool>() -> Self {
        let mut input = schema::<T>(SchemaSettings::draft2020_12());
        let description = input.remove("description").unwrap_or_default();
        let output = schema::<T::Answer>(SchemaSettings::draft2020_12().for_serialize());
        let annotations = ToolAnnotations::new()
            .read_only(!T::WRITES)
            .destructive(false)
            .idempotent(true)
            // Other people write what a tool reads, and read what it writes.
            .open_world(true);
        let tool = rmcp::model::Tool::new(T::NAME, description.as_str().unwrap_or_default().to_owned(), input)
            .with_title(T::TITLE)
            .with_raw_output_schema(Arc::new(output))
            .with_annotations(annotations);
        Self {
            tool,
            writes: T::WRITES,
            run: run::<T>,
        }
    }
}

fn run<T: Tool>(v1: &V1, mut arguments: JsonObject) -> BoxFuture<'_, Result<Value, Failure>> {
    // Some models fill in every argument, and mean "none" by these values.
    arguments.retain(|_, value| !value.is_null() && *value != "");
    Box::pin(async move {
        let tool: T = serde_path_to_error::deserialize(Value::Object(arguments))
            .map_err(|error| Failure::arguments(error.to_string()))?;
        Ok(serde_json::to_value(tool.run(v1).await?)?)
    })
}

fn schema<T: JsonSchema>(mut settings: SchemaSettings) -> JsonObject {
    (settings.inline_subschemas, settings.meta_schema) = (true, None);
    let generator = settings.with_transform(RecursiveTransform(simplify)).into_generator();
    let mut schema = std::mem::take(generator.into_root_schema_for::<T>().ensure_object());
    schema.remove("title");
    schema
}

/// Leaves the part of JSON Schema that all clients understand: one type for a value, and no formats of numbers.
fn simplify(schema: &mut Schema) {
    let Some(schema) = schema.as_object_mut() else { return };
    schema.remove("format");
    if let Some(kind) = schema.get_mut("type").filter(|kind| kind.is_array()) {
        *kind = kind[0].take();
    }
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace('\n', " ");
    }
}

fn limit_of(asked: Option<u32>) -> u32 {
    asked.unwrap_or(LIMIT_DEFAULT).clamp(1, LIMIT_MAX)
}

/// Returns the call that repeats this one with another cursor, or nothing after the last page.
fn next_page<T: Tool + Serialize>(tool: &T, cursor: Option<String>) -> Result<Vec<Next>, Failure> {
    let Some(cursor) = cursor else { return Ok(Vec::new()) };
    let mut arguments = serde_json::to_value(tool)?;
    arguments["cursor"] = cursor.into();
    Ok(vec![Next::new("the next page", T::NAME, arguments)])
}
