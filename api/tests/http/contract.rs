//! Checks the responses that tests receive against `/openapi.json`. The status must be documented for the route, and
//! the media type and body must match. So the tests of this crate also test the OpenAPI document.

use std::cell::RefCell;
use std::path::Path;
use std::sync::OnceLock;

use boon::{Compiler, Draft, Schemas, UrlLoader};
use http::HeaderMap;
use http_body_util::BodyExt;
use quorate_api::{ApiConfig, router};
use serde_json::Value;
use tempfile::NamedTempFile;
use tokio::sync::OnceCell;
use tower::ServiceExt;

use crate::harness::request;
use crate::memory::MemoryReplica;

/// This, followed by a JSON pointer, is the URL of a schema in the document.
const URL: &str = "http://quorate";

/// The schemas that list the events of a stream.
const EVENTS: [&str; 4] = ["RoomEvents", "FeedEvents", "LockEvents", "ElectionEvents"];

/// Returns the OpenAPI document as a node serves it.
pub(crate) async fn document() -> &'static Value {
    static DOCUMENT: OnceCell<Value> = OnceCell::const_new();
    let parse = async || serde_json::from_slice(&served_document().await).unwrap();
    DOCUMENT.get_or_init(parse).await
}

/// Describes how the value differs from the schema at this JSON pointer. Each schema is compiled at its first use,
/// because compiling all of them takes longer than most tests.
pub(crate) fn mismatch(document: &'static Value, pointer: &str, value: &Value) -> Option<String> {
    thread_local! {
        static COMPILED: RefCell<Option<(Compiler, Schemas)>> = const { RefCell::new(None) };
    }
    COMPILED.with_borrow_mut(|compiled| {
        let (compiler, schemas) = compiled.get_or_insert_with(|| {
            let mut compiler = Compiler::new();
            compiler.set_default_draft(Draft::V2020_12);
            compiler.enable_format_assertions();
            compiler.use_loader(Box::new(SchemaLoader(document)));
            (compiler, Schemas::new())
        });
        let index = compiler.compile(&format!("{URL}{pointer}"), schemas).unwrap();
        schemas.validate(value, index).err().map(|error| format!("{error:#}"))
    })
}

/// Loads one schema at a time, because copying the whole document takes longer than most tests.
struct SchemaLoader(&'static Value);

impl UrlLoader for SchemaLoader {
    fn load(&self, url: &str) -> Result<Value, Box<dyn std::error::Error>> {
        let pointer = url.strip_prefix(URL).ok_or("the URL is outside the document")?;
        let pointer = pointer.replace("%7B", "{").replace("%7D", "}");
        let mut schema = self.0.pointer(&pointer).ok_or("there is no such schema")?.clone();
        prepare(&mut schema);
        Ok(schema)
    }
}

/// Turns references into URLs for [`SchemaLoader`]. Also refuses unknown fields wherever a request does, because only
/// the answers of later versions may have them.
fn prepare(value: &mut Value) {
    if let Some(pointer) = value["$ref"].as_str().and_then(|it| it.strip_prefix('#')) {
        value["$ref"] = format!("{URL}{pointer}").into();
    }
    if value["x-quorate-closed-in-requests"] == true {
        value["additionalProperties"] = false.into();
    }
    match value {
        Value::Object(fields) => fields.values_mut().for_each(prepare),
        Value::Array(items) => items.iter_mut().for_each(prepare),
        _ => {}
    }
}

#[tokio::test]
async fn the_schemas_of_all_responses_compile() {
    let document = document().await;
    let mut pointers = schema_pointers(document);
    pointers.retain(|pointer| mismatch(document, pointer, &Value::Null).is_some());
    assert!(pointers.len() > 100, "only these refuse null: {pointers:?}");
}

/// Fetches the document, or reads the copy that an earlier run of this executable has left. nextest starts a process
/// for each test, and generating the document takes longer than most tests.
async fn served_document() -> Vec<u8> {
    let executable = std::env::current_exe().unwrap();
    let copy = executable.with_extension("openapi.json");
    let modified = |path: &Path| path.metadata().and_then(|file| file.modified()).ok();
    if modified(&copy) > modified(&executable) {
        return std::fs::read(copy).unwrap();
    }
    // Do not use `Node` here, because it calls this module to check its responses.
    let router = router(MemoryReplica::new(), ApiConfig::default());
    let asked = request("GET", "/openapi.json", &[], axum::body::Body::empty());
    let body = router.oneshot(asked).await.unwrap().into_body();
    let indented = body.collect().await.unwrap().to_bytes();
    // Every test parses the copy, and much of the served document is indentation.
    let document = serde_json::from_slice::<Value>(&indented).unwrap().to_string();
    let partial = NamedTempFile::new_in(executable.parent().unwrap()).unwrap();
    std::fs::write(&partial, &document).unwrap();
    partial.persist(copy).unwrap();
    document.into()
}

/// Returns the JSON pointers to the schemas of JSON responses, WebSocket frames and stream events.
fn schema_pointers(document: &Value) -> Vec<String> {
    let mut responses: Vec<(String, &Value)> = Vec::new();
    for (name, response) in document["components"]["responses"].as_object().unwrap() {
        responses.push((format!("/components/responses/{}", escape(name)), response));
    }
    for (path, item) in document["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            for (status, response) in operation["responses"].as_object().unwrap() {
                responses.push((format!("/paths/{}/{method}/responses/{status}", escape(path)), response));
            }
        }
    }
    let media_types = responses.iter().flat_map(|(pointer, response)| {
        let content = response["content"].as_object().into_iter().flatten();
        content.map(move |(media_type, _)| (pointer, media_type))
    });
    media_types
        .filter(|(_, media_type)| media_type.ends_with("json"))
        .map(|(pointer, media_type)| format!("{pointer}/content/{}/schema", escape(media_type)))
        .chain([frames("client"), frames("server")])
        .chain(EVENTS.into_iter().flat_map(|events| {
            let names = document["components"]["schemas"][events]["properties"]
                .as_object()
                .unwrap();
            names.keys().map(move |name| data_of(events, name))
        }))
        .collect()
}

/// Returns the route that matches the path. A parameter matches any segment, and the route with the fewest parameters
/// wins.
pub(crate) fn route_of<'a>(document: &'a Value, path: &str) -> Option<(&'a str, &'a Value)> {
    /// The segments of a route. A parameter is `None`.
    type Segments = Vec<Option<String>>;
    static ROUTES: OnceLock<Vec<(String, Segments)>> = OnceLock::new();
    let paths = document["paths"].as_object().unwrap();
    let routes = ROUTES.get_or_init(|| {
        let literal = |part: &str| (!part.starts_with('{')).then(|| part.to_owned());
        let mut routes: Vec<(String, Segments)> = paths
            .keys()
            .map(|pattern| (pattern.clone(), pattern.split('/').map(literal).collect()))
            .collect();
        routes.sort_by_cached_key(|(pattern, _)| pattern.matches('{').count());
        routes
    });
    let segments: Vec<&str> = path.split('?').next().unwrap().split('/').collect();
    let (pattern, _) = routes.iter().find(|(_, parts)| {
        parts.len() == segments.len()
            && parts
                .iter()
                .zip(&segments)
                .all(|(part, segment)| part.as_deref().is_none_or(|part| part == *segment))
    })?;
    Some((pattern.as_str(), &paths[pattern.as_str()]))
}

/// Panics if the document does not allow this response.
pub(crate) async fn check(method: &str, path: &str, status: u16, headers: &HeaderMap, body: &[u8]) {
    let document = document().await;
    let Some((route, item)) = route_of(document, path) else {
        assert_eq!(status, 404, "{method} {path} is not a documented route");
        return;
    };
    let method = if method == "HEAD" { "GET" } else { method };
    let Some(operation) = item.get(method.to_ascii_lowercase()) else {
        assert_eq!(status, 405, "{method} {path} is not a documented operation");
        return;
    };
    let what = format!("{method} {route} answered {status}");
    let mut pointer = format!(
        "/paths/{}/{}/responses/{status}",
        escape(route),
        method.to_ascii_lowercase()
    );
    let mut response = &operation["responses"][status.to_string()];
    if let Some(shared) = response["$ref"].as_str() {
        pointer = shared.strip_prefix('#').unwrap().to_owned();
        response = document.pointer(&pointer).unwrap();
    }
    assert!(response.is_object(), "{what}, which is not documented");
    for name in response["headers"]
        .as_object()
        .into_iter()
        .flat_map(|headers| headers.keys())
    {
        // These headers are optional. `X-Quorate-Level` is absent if the request's level could not be parsed.
        let sometimes = [
            "ETag",
            "Idempotency-Replayed",
            "Link",
            "Location",
            "RateLimit",
            "RateLimit-Policy",
            "Retry-After",
            "X-Quorate-Late",
            "X-Quorate-Level",
        ];
        assert!(
            sometimes.contains(&name.as_str()) || headers.contains_key(name.as_str()),
            "{what} without {name}"
        );
    }
    let Some(content) = response["content"].as_object() else {
        assert!(body.is_empty(), "{what} with a body, which is not documented");
        return;
    };
    let given = headers.get("content-type").map(|value| value.to_str().unwrap());
    let Some(media_type) = given.filter(|given| content.contains_key(*given)) else {
        let known: Vec<_> = content.keys().collect();
        // For streams and text, compare the media type without its parameters, such as `charset`.
        let essence = given.and_then(|given| given.split(';').next());
        assert!(
            known
                .iter()
                .any(|known| *known == "*/*" || known.split(';').next() == essence),
            "{what} as {given:?}, not as {known:?}"
        );
        return;
    };
    if !media_type.ends_with("json") || body.is_empty() {
        return;
    }
    let pointer = format!("{pointer}/content/{}/schema", escape(media_type));
    let value: Value = serde_json::from_slice(body).unwrap();
    validate(document, &pointer, &value, &what);
}

/// Returns the JSON pointer to the schema of the WebSocket frames that `side` (client or server) sends.
fn frames(side: &str) -> String {
    format!("/paths/~1v1~1ws/get/responses/101/x-quorate-frames/{side}")
}

/// Panics if the document does not allow a node to send this WebSocket frame.
pub(crate) async fn check_frame(frame: &Value) {
    validate(document().await, &frames("server"), frame, "a frame");
}

/// Returns the JSON pointer to the schema of an event's data.
fn data_of(events: &str, event: &str) -> String {
    format!("/components/schemas/{events}/properties/{event}")
}

/// Panics if the document does not allow this event. `events` is one of [`EVENTS`].
pub(crate) async fn check_event(events: &str, event: &str, data: &Value) {
    let (document, pointer) = (document().await, data_of(events, event));
    assert!(
        document.pointer(&pointer).is_some(),
        "the event {event} is not documented"
    );
    validate(document, &pointer, data, event);
}

/// Returns whether the document allows a client to send this WebSocket frame.
pub(crate) async fn is_valid_client_frame(frame: &Value) -> bool {
    mismatch(document().await, &frames("client"), frame).is_none()
}

fn validate(document: &'static Value, pointer: &str, value: &Value, what: &str) {
    if let Some(error) = mismatch(document, pointer, value) {
        panic!("{what}: {error}\n{value}");
    }
}

/// Escapes a key for use in a JSON pointer inside a URL fragment.
fn escape(key: &str) -> String {
    let key = key.replace('~', "~0").replace('/', "~1");
    key.replace('{', "%7B").replace('}', "%7D")
}
