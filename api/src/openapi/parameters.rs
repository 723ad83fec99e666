//! OpenAPI descriptions of parameters and headers. Operations list headers by name only, so their schemas are defined
//! here.

use http::header::{self, HeaderName};
use quorate_client::wire::schema::{Name, NodeId, Seq};
use quorate_service::admission::rate_limit::{RATE_LIMIT, RATE_LIMIT_POLICY};
use quorate_service::config::REQUEST_TIMEOUT_MAX_MS;
use quorate_state_machine::limits::KEY_BYTES_MAX;
use serde_json::{Value, json};

use super::schemas::Schemas;
use crate::http::header_names::{
    IDEMPOTENCY_KEY, IDEMPOTENCY_REPLAYED, IF_LOCK, IF_UNENCRYPTED, LAST_EVENT_ID, REQUEST_TIMEOUT_MS,
    X_ACCEL_BUFFERING, X_FILES_LOST, X_LATE, X_LEADER, X_LEVEL, X_MIN_POSITION, X_NODE, X_NODE_LIST, X_POSITION,
    X_REQUEST_ID, X_SHA256, X_TERM, X_USER,
};
use crate::http::operation::{Occurrence, Operation, Parameter};

/// Describes a path parameter. Common names such as `{room}` have a default description.
///
/// # Panics
/// If neither the operation nor this function describes the parameter.
pub(super) fn in_path(name: &str, operation: &Operation, schemas: &mut Schemas) -> Value {
    let own = operation.segments.iter().find(|segment| segment.name == name);
    let (schema, about) = match name {
        _ if let Some(segment) = own => (schemas.for_request(segment.schema), segment.about),
        "user" => (schemas.for_type::<Name>(), "The user's name, percent-encoded."),
        "room" => (schemas.for_type::<Name>(), "The room's name, percent-encoded."),
        "seq" => (schemas.for_type::<Seq>(), "The message's number in its room."),
        "lock" => (schemas.for_type::<Name>(), "The lock's name, percent-encoded."),
        "id" => (schemas.for_type::<NodeId>(), "The node's id."),
        other => panic!("the path parameter {{{other}}} has no description"),
    };
    json!({"name": name, "in": "path", "required": true, "description": about, "schema": schema})
}

/// Describes a query parameter.
pub(super) fn in_query(parameter: &Parameter) -> Value {
    let Parameter {
        name,
        about,
        schema,
        occurrence: need,
    } = parameter;
    let mut written = json!({"name": name, "in": "query", "description": about, "schema": schema()});
    match need {
        Occurrence::Optional | Occurrence::Repeated => {}
        Occurrence::Required => written["required"] = true.into(),
        Occurrence::MayBeEmpty => written["allowEmptyValue"] = true.into(),
    }
    written
}

/// Describes a request header.
///
/// # Panics
/// If the header is not listed here.
pub(super) fn in_header(name: &HeaderName, operation: &Operation) -> Value {
    let position = || json!({"type": "string", "pattern": "^[0-9]+(\\.[0-9]+){2,3}$", "format": "quorate-position"});
    let visible = json!({"type": "string", "minLength": 1, "maxLength": KEY_BYTES_MAX, "pattern": "^[!-~]+$"});
    let (written, schema, about) = match name {
        name if *name == X_REQUEST_ID => (
            "X-Request-Id",
            json!({"type": "string"}),
            "An id of 1 to 128 visible ASCII characters, echoed in the response and written to the node's log. If \
             it is absent or invalid, the node generates one.",
        ),
        name if *name == X_USER => (
            "X-Quorate-User",
            json!({"type": "string", "pattern": "^[!-~]+$", "format": "quorate-encoded-name"}),
            "The user to act as, percent-encoded. Only with `--auth open` and no token. The default is root.",
        ),
        name if *name == REQUEST_TIMEOUT_MS => (
            "Request-Timeout-Ms",
            json!({"type": "integer", "minimum": 1, "maximum": REQUEST_TIMEOUT_MAX_MS, "default": 5000}),
            "How long the node may work on the request, in milliseconds.",
        ),
        name if *name == X_MIN_POSITION => (
            "X-Quorate-Min-Position",
            position(),
            "The `X-Quorate-Position` of an earlier response. The read waits until the node's state is at least that \
             recent.",
        ),
        name if *name == LAST_EVENT_ID => (
            "Last-Event-ID",
            position(),
            "Resume after the event with this id. Takes precedence over a starting point in the query.",
        ),
        name if *name == IDEMPOTENCY_KEY => (
            "Idempotency-Key",
            visible,
            "Makes retries safe. For 24 hours, a caller who repeats a request with the same key gets the outcome of \
             the first request. docs/api/requests.md lists the exceptions.",
        ),
        name if *name == IF_LOCK => (
            "If-Lock",
            json!({"type": "string", "pattern": "^[!-:<-~]+; *token=[0-9]{1,19}$", "format": "quorate-if-lock"}),
            "`NAME;token=N`: apply the write only if this lock is held with this token. The name is percent-encoded.",
        ),
        name if *name == IF_UNENCRYPTED => (
            "If-Unencrypted",
            json!({"type": "string", "enum": ["true"]}),
            "Apply the write only if the room is not end-to-end encrypted. Otherwise it gets 409 with the cause \
             `encrypted`. It has no effect below cluster version 7.",
        ),
        name if *name == header::RANGE => (
            "Range",
            json!({"type": "string"}),
            "One range, such as `bytes=0-1023`. Any other value returns the whole file.",
        ),
        name if *name == header::IF_RANGE => (
            "If-Range",
            json!({"type": "string"}),
            "Return the range only if the file has this ETag. Otherwise return the whole file.",
        ),
        name if *name == header::IF_MATCH => (
            "If-Match",
            json!({"type": "string", "pattern": r#"^(\*|(W/)?"[!#-~]*"( *, *(W/)?"[!#-~]*")*)$"#}),
            "Write only if the entity has one of these ETags or, with `*`, if it exists. Weak ETags never match.",
        ),
        name if *name == header::IF_NONE_MATCH && operation.method == http::Method::GET => (
            "If-None-Match",
            json!({"type": "string"}),
            "Return 304 if the entity still has one of these ETags.",
        ),
        name if *name == header::IF_NONE_MATCH => (
            "If-None-Match",
            json!({"type": "string", "enum": ["*"]}),
            "Write only if the entity does not exist.",
        ),
        other => panic!("openapi::parameters::in_header does not know {other}"),
    };
    json!({"name": written, "in": "header", "description": about, "schema": schema})
}

/// Describes a response header. Returns its name with the usual capitalization, and its description.
///
/// # Panics
/// If the header is not listed here.
pub(super) fn response_header(name: &HeaderName) -> (&'static str, Value) {
    let (written, schema, about) = match name {
        name if *name == X_REQUEST_ID => ("X-Request-Id", json!({"type": "string"}), "The id of the request."),
        name if *name == X_NODE => (
            "X-Quorate-Node",
            json!({"type": "integer"}),
            "The responding node's id.",
        ),
        name if *name == X_LEADER => (
            "X-Quorate-Leader",
            json!({"type": "string", "pattern": "^[0-9]*$"}),
            "The leader's id according to this node. Empty if no leader is known.",
        ),
        name if *name == X_TERM => ("X-Quorate-Term", json!({"type": "integer"}), "The Raft term."),
        name if *name == X_NODE_LIST => (
            "X-Quorate-Node-List",
            json!({"type": "string"}),
            "An opaque tag that changes with the nodes that `GET /v1/nodes` lists.",
        ),
        name if *name == X_POSITION => (
            "X-Quorate-Position",
            json!({"type": "string"}),
            "An opaque position that identifies the state that the response reflects.",
        ),
        name if *name == X_LEVEL => (
            "X-Quorate-Level",
            json!({"type": "string", "enum": ["linearizable", "local"]}),
            "The consistency level at which the read was served.",
        ),
        name if *name == X_LATE => (
            "X-Quorate-Late",
            json!({"type": "integer", "minimum": 1}),
            "The number of deliveries in the request that were no longer waiting for an acknowledgement. Absent if \
             there are none.",
        ),
        name if *name == X_FILES_LOST => (
            "X-Quorate-Files-Lost",
            json!({"type": "integer", "minimum": 0}),
            "The number of uploaded files that the node has found to be lost so far, while serving this backup.",
        ),
        name if *name == X_SHA256 => (
            "X-Quorate-Sha256",
            json!({"type": "string", "pattern": "^[0-9a-f]{64}$"}),
            "SHA-256 of the body.",
        ),
        name if *name == X_ACCEL_BUFFERING => (
            "X-Accel-Buffering",
            json!({"type": "string", "enum": ["no"]}),
            "Tells nginx to forward each event without buffering.",
        ),
        name if *name == header::ETAG => (
            "ETag",
            json!({"type": "string", "pattern": "^(W/)?\"[0-9a-f]+\"$"}),
            "The entity's revision or a file's digest, in quotes. Only the chat page's own files and `/client.mjs` \
             have weak ETags.",
        ),
        name if *name == header::CONTENT_RANGE => {
            ("Content-Range", json!({"type": "string"}), "`bytes FIRST-LAST/TOTAL`.")
        }
        name if *name == header::LOCATION => (
            "Location",
            json!({"type": "string"}),
            "The URL of the created entity, or the target of a redirect.",
        ),
        name if *name == header::LINK => (
            "Link",
            json!({"type": "string"}),
            "`<…>; rel=\"next\"`: the next page, if there is one.",
        ),
        name if *name == header::RETRY_AFTER => ("Retry-After", json!({"type": "integer"}), "Seconds to wait."),
        name if *name == header::WWW_AUTHENTICATE => (
            "WWW-Authenticate",
            json!({"type": "string"}),
            "`Bearer`, with `error=\"invalid_token\"` if the request had a token.",
        ),
        name if *name == IDEMPOTENCY_REPLAYED => (
            "Idempotency-Replayed",
            json!({"type": "string", "enum": ["true"]}),
            "Present if the result is replayed from an earlier request with the same key.",
        ),
        name if *name == RATE_LIMIT_POLICY => (
            "RateLimit-Policy",
            json!({"type": "string"}),
            "Present if the node has a per-user rate limit. Gives the number of requests allowed in one burst, and \
             the seconds that it takes to regain all of them (draft-ietf-httpapi-ratelimit-headers).",
        ),
        name if *name == RATE_LIMIT => (
            "RateLimit",
            json!({"type": "string"}),
            "Present if the node has a per-user rate limit. Gives the number of requests that the user has left, and \
             the seconds until the user's full allowance is restored.",
        ),
        other => panic!("openapi::parameters::of_answer does not know {other}"),
    };
    (written, json!({"description": about, "schema": schema}))
}
