//! Generates the OpenAPI 3.1 document from the operations. Definitions that several operations share appear once, under
//! `components`.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::header;
use quorate_service::error::Kind;
use serde_json::{Map, Value, json};

use super::schemas::Schemas;
use super::{generators, parameters};
use crate::http::operation::{BodyKind, Content, Operation, REDIRECT, ResponseSpec, RouteKind};
use crate::http::problem::KindExt;

const ABOUT: &str = "A replicated chat store. Send requests to any node, unless a route says otherwise. Fields \
without a value are omitted, not null, except in a merge patch. Requests with unknown fields are refused, unless a \
route says otherwise. Responses may gain new fields in later versions. An unlisted path returns 404, and an unlisted \
method returns 405 with `Allow`. See docs/API.md and docs/BUS.md for details.";

pub(super) const OCTET_STREAM: &str = "application/octet-stream";

pub(super) fn generate(operations: &[Arc<Operation>]) -> Value {
    let mut writer = Writer {
        schemas: Schemas::new(),
        parameters: BTreeMap::new(),
        headers: BTreeMap::new(),
        responses: BTreeMap::new(),
    };
    let mut paths: Map<String, Value> = Map::new();
    let mut tags: Vec<&str> = Vec::new();
    for operation in operations {
        let method = operation.method.as_str().to_ascii_lowercase();
        let written = writer.operation(operation);
        let path = paths.entry(operation.path).or_insert_with(|| json!({}));
        path[method] = written;
        if !tags.contains(&operation.tag) {
            tags.push(operation.tag);
        }
    }
    let tags: Vec<Value> = tags.iter().map(|name| json!({"name": name})).collect();
    let hook = json!({
        "summary": "A change, posted to a hook's URL",
        "requestBody": {"required": true, "content": {"application/json": {"schema": writer.schemas.hook_event()}}},
        "responses": {"2XX": {"description": "The change counts as delivered."}},
    });
    let mut document = json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Quorate",
            "version": env!("CARGO_PKG_VERSION"),
            "summary": "A replicated, highly available chat store",
            "description": ABOUT,
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
        },
        "servers": [{"url": "/", "description": "The node that served this document."}],
        "tags": tags,
        "paths": paths,
        "webhooks": {"change": {"post": hook}},
        "components": {
            "schemas": writer.schemas.into_components(),
            "parameters": writer.parameters,
            "headers": writer.headers,
            "responses": writer.responses,
            "securitySchemes": {
                "session": {
                    "type": "http",
                    "scheme": "bearer",
                    "description": "A session token. With `--auth open`, X-Quorate-User can name the caller instead.",
                },
            },
        },
    });
    generators::prepare(&mut document);
    document
}

struct Writer {
    schemas: Schemas,
    parameters: BTreeMap<String, Value>,
    headers: BTreeMap<String, Value>,
    responses: BTreeMap<String, Value>,
}

impl Writer {
    fn operation(&mut self, operation: &Operation) -> Value {
        let mut written = json!({
            "operationId": operation.id,
            "tags": [operation.tag],
            "summary": operation.summary,
            "parameters": self.parameters(operation),
            "responses": self.responses(operation),
        });
        if !operation.description.is_empty() {
            written["description"] = operation.description.into();
        }
        if operation.allowed_in_transactions {
            written["x-quorate-in-transactions"] = true.into();
        }
        if operation.rule != RouteKind::Probe {
            // The token is optional (`{}`), because a cluster that does not enforce authentication needs none.
            written["security"] = json!([{"session": []}, {}]);
        }
        if operation.rule == RouteKind::Write(BodyKind::Streamed) {
            written["requestBody"] = json!({"required": true, "content": binary(OCTET_STREAM)});
        }
        if let (RouteKind::Write(rule), Some(schema)) = (operation.rule, operation.body) {
            let content = json!({"schema": self.schemas.for_request(schema)});
            let mut body = json!({
                "required": rule != BodyKind::OptionalJson,
                "content": {"application/json": content},
            });
            if rule == BodyKind::MergePatch {
                body["content"]["application/merge-patch+json"] = content;
                body["description"] =
                    "The body is a JSON merge patch (RFC 7396): omitted fields are kept, null removes a value \
                     or restores its default, and attributes merge recursively."
                        .into();
            }
            written["requestBody"] = body;
        }
        written
    }

    fn parameters(&mut self, operation: &Operation) -> Vec<Value> {
        let in_path = operation
            .path
            .split('/')
            .filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'));
        let mut parameters: Vec<Value> = in_path
            .map(|name| parameters::in_path(name, operation, &mut self.schemas))
            .collect();
        parameters.extend(operation.query.iter().map(parameters::in_query));
        for name in &operation.headers {
            parameters.push(parameters::in_header(name, operation));
        }
        parameters
            .into_iter()
            .map(|parameter| {
                let mut key = key_of(&parameter);
                // Two operations may use the same parameter name with different meanings, as search does with `before`.
                // The later operation then gets its own key.
                if parameter["in"] != "header" && self.parameters.get(&key).is_some_and(|first| *first != parameter) {
                    key = format!("{key}-of-{}", operation.id);
                }
                add_component(&mut self.parameters, "parameters", &key, parameter)
            })
            .collect()
    }

    fn responses(&mut self, operation: &Operation) -> Map<String, Value> {
        let mut responses = Map::new();
        for answer in &operation.responses {
            responses.insert(answer.status.to_string(), self.response(operation, answer));
        }
        if operation.takes(REDIRECT) {
            let mut headers = operation.standard_headers();
            headers.push(header::LOCATION);
            let redirect = ResponseSpec {
                status: 307,
                content: Content::Nothing,
                headers,
            };
            responses.insert("307".to_owned(), self.response(operation, &redirect));
        }
        let mut by_status: BTreeMap<u16, Vec<Kind>> = BTreeMap::new();
        for kind in &operation.errors {
            by_status.entry(kind.status().as_u16()).or_default().push(*kind);
        }
        for (status, kinds) in by_status {
            responses.insert(status.to_string(), self.error(operation, status, &kinds));
        }
        responses
    }

    fn response(&mut self, operation: &Operation, answer: &ResponseSpec) -> Value {
        let about = match answer.status {
            201 => "Created.",
            202 if operation.id == "putMember" => "The user is invited, and becomes a member by accepting.",
            202 => "Accepted. The work continues in the background.",
            101 => "The connection is upgraded to a WebSocket.",
            204 => "Success, with no body.",
            206 => "The requested range.",
            304 => "Not modified.",
            307 => "Repeat the request at the leader's URL in `Location`. Sent only with `redirect=true`.",
            _ => "Success.",
        };
        let mut written = json!({"description": about, "headers": self.headers(&answer.headers)});
        match answer.content {
            Content::Nothing => {}
            Content::Json(schema) => {
                written["content"] = json!({"application/json": {"schema": self.schemas.for_response(schema)}});
            }
            Content::Text(media_type) if media_type.starts_with("text/") => {
                written["content"] = json!({media_type: {"schema": {"type": "string"}}});
            }
            Content::Text(media_type) => written["content"] = binary(media_type),
            Content::File => written["content"] = binary("*/*"),
            Content::Zip => written["content"] = binary("application/zip"),
            Content::Bytes => written["content"] = binary(OCTET_STREAM),
            // OpenAPI cannot describe WebSocket frames, so use an extension.
            Content::Socket { requests, answers } => {
                written["x-quorate-frames"] = json!({
                    "client": self.schemas.for_response(requests),
                    "server": self.schemas.for_response(answers),
                });
            }
            // OpenAPI 3.1 cannot describe the events of a stream, so use an extension.
            Content::Events(events) => {
                let about = "Frames of `event:`, `id:` (a position) and `data:` (one line of JSON). \
                             `x-quorate-events` has the schema of each event's data.";
                written["content"] = json!({"text/event-stream": {
                    "schema": {"type": "string", "description": about},
                    "x-quorate-events": self.schemas.for_response(events),
                }});
            }
        }
        written
    }

    /// Describes the errors that share one status, and lists their codes.
    fn error(&mut self, operation: &Operation, status: u16, kinds: &[Kind]) -> Value {
        let mut kinds = kinds.to_vec();
        kinds.sort_by_key(|kind| kind.code());
        let mut codes: Vec<&str> = kinds.iter().map(|kind| kind.code()).collect();
        codes.dedup();
        let about: Vec<String> = kinds
            .iter()
            .map(|kind| format!("{} (`{}`)", kind.title(), kind.code()))
            .collect();
        let mut headers = operation.standard_headers();
        match status {
            401 => headers.push(header::WWW_AUTHENTICATE),
            429 | 503 => headers.push(header::RETRY_AFTER),
            _ => {}
        }
        let written = json!({
            "description": about.join("; "),
            "headers": self.headers(&headers),
            "content": {"application/problem+json": {"schema": {
                // With `allOf`, openapi-generator would make a numbered copy of `Problem` that refuses new fields.
                "oneOf": [self.schemas.problem()],
                "properties": {"code": {"enum": codes}, "status": {"const": status}},
            }}},
        });
        let class = match operation.rule {
            RouteKind::Probe => "probe",
            RouteKind::Read => "read",
            RouteKind::Write(_) => "write",
        };
        let key = format!("{class}-{status}-{}", codes.join("-"));
        add_component(&mut self.responses, "responses", &key, written)
    }

    fn headers(&mut self, names: &[header::HeaderName]) -> Map<String, Value> {
        let shared = names.iter().map(|name| {
            let (written, header) = parameters::response_header(name);
            (
                written.to_owned(),
                add_component(&mut self.headers, "headers", written, header),
            )
        });
        shared.collect()
    }
}

/// Describes a body of bytes. It is also listed as `application/octet-stream`, because openapi-python-client drops a
/// response that has only other binary types.
fn binary(media_type: &str) -> Value {
    let mut content = json!({media_type: {}});
    content[OCTET_STREAM] = json!({"schema": {"type": "string", "format": "binary"}});
    content
}

/// Returns a parameter's key in `components/parameters`. A header with more than one meaning, for example for reads and
/// for writes, gets a key for each.
fn key_of(parameter: &Value) -> String {
    let text = |key| parameter[key].as_str().expect("a parameter has `name` and `in`");
    let only = if parameter["schema"].get("enum").is_some() && text("name") == "If-None-Match" {
        "-of-a-write"
    } else if parameter["schema"]["format"] == "quorate-file-name" {
        "-of-a-file"
    } else {
        ""
    };
    format!("{}-{}{only}", text("in"), text("name"))
}

/// Adds the value to `components` and returns a reference to it.
///
/// # Panics
/// If a different value already has the same key.
fn add_component(components: &mut BTreeMap<String, Value>, kind: &str, key: &str, value: Value) -> Value {
    let shared = components.entry(key.to_owned()).or_insert_with(|| value.clone());
    assert_eq!(*shared, value, "two {kind} are called {key}");
    json!({"$ref": format!("#/components/{kind}/{key}")})
}
