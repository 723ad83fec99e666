//! How parameters and headers are described, and what headers hold: an operation names them.

use http::header::{self, HeaderName};
use quorate_client::wire::schema::{Name, NodeId, Seq};
use quorate_state_machine::limits::KEY_BYTES_MAX;
use serde_json::{Value, json};

use super::schemas::Schemas;
use crate::header_names::{
    IDEMPOTENCY_KEY, IDEMPOTENCY_REPLAYED, IF_LOCK, LAST_EVENT_ID, REQUEST_TIMEOUT_MS, X_ACCEL_BUFFERING, X_LEADER,
    X_LEVEL, X_MIN_POSITION, X_NODE, X_POSITION, X_REQUEST_ID, X_SHA256, X_TERM, X_USER,
};
use crate::headers::REQUEST_TIMEOUT_MAX_MS;
use crate::operation::{Need, Operation, Parameter};
use crate::rate_limit::{RATE_LIMIT, RATE_LIMIT_POLICY};

/// A segment of the path: `{room}` is always a room.
///
/// # Panics
/// When neither the operation nor this list says what the segment is.
pub(super) fn in_path(name: &str, operation: &Operation, schemas: &mut Schemas) -> Value {
    let own = operation.segments.iter().find(|segment| segment.name == name);
    let (schema, about) = match name {
        _ if let Some(segment) = own => (schemas.of_request(segment.schema), segment.about),
        "user" => (schemas.one::<Name>(), "The user's name, percent-encoded."),
        "room" => (schemas.one::<Name>(), "The room's name, percent-encoded."),
        "seq" => (schemas.one::<Seq>(), "The message's number in its room."),
        "lock" => (schemas.one::<Name>(), "The lock's name, percent-encoded."),
        "id" => (schemas.one::<NodeId>(), "The node's id."),
        other => panic!("nobody says what {{{other}}} is"),
    };
    json!({"name": name, "in": "path", "required": true, "description": about, "schema": schema})
}

/// A query parameter.
pub(super) fn in_query(parameter: &Parameter) -> Value {
    let Parameter {
        name,
        about,
        schema,
        need,
    } = parameter;
    let mut written = json!({"name": name, "in": "query", "description": about, "schema": schema()});
    match need {
        Need::Optional | Need::Repeated => {}
        Need::Required => written["required"] = true.into(),
        Need::MayBeEmpty => written["allowEmptyValue"] = true.into(),
    }
    written
}

/// A request header.
///
/// # Panics
/// When the header has no meaning here yet.
pub(super) fn in_header(name: &HeaderName, operation: &Operation) -> Value {
    let position = || json!({"type": "string", "pattern": "^[0-9]+(\\.[0-9]+){2,3}$", "format": "quorate-position"});
    let visible = json!({"type": "string", "minLength": 1, "maxLength": KEY_BYTES_MAX, "pattern": "^[!-~]+$"});
    let (written, schema, about) = match name {
        name if *name == X_REQUEST_ID => (
            "X-Request-Id",
            json!({"type": "string"}),
            "1 to 128 visible ASCII characters; comes back in the answer and stands in the node's log. Absent or \
             invalid: the node makes one.",
        ),
        name if *name == X_USER => (
            "X-Quorate-User",
            json!({"type": "string", "pattern": "^[!-~]+$", "format": "quorate-encoded-name"}),
            "Act as this user, whose name is percent-encoded. Without it, and without a session, root asks.",
        ),
        name if *name == REQUEST_TIMEOUT_MS => (
            "Request-Timeout-Ms",
            json!({"type": "integer", "minimum": 1, "maximum": REQUEST_TIMEOUT_MAX_MS, "default": 5000}),
            "How long the node may work on it.",
        ),
        name if *name == X_MIN_POSITION => (
            "X-Quorate-Min-Position",
            position(),
            "Wait until the node reflects this position, which a node gave.",
        ),
        name if *name == LAST_EVENT_ID => (
            "Last-Event-ID",
            position(),
            "Go on behind the event with this id. Wins over `after`.",
        ),
        name if *name == IDEMPOTENCY_KEY => (
            "Idempotency-Key",
            visible,
            "Unique per caller. What was decided the first time is answered again for 24 hours.",
        ),
        name if *name == IF_LOCK => (
            "If-Lock",
            json!({"type": "string", "pattern": "^[!-:<-~]+; *token=[0-9]{1,19}$", "format": "quorate-if-lock"}),
            "`NAME;token=N`: only if this lock is held with exactly this token. The name is percent-encoded.",
        ),
        name if *name == header::RANGE => (
            "Range",
            json!({"type": "string"}),
            "One range, such as `bytes=0-1023`. Anything else is answered with the whole file.",
        ),
        name if *name == header::IF_RANGE => (
            "If-Range",
            json!({"type": "string"}),
            "The range only if the file has this tag, else the whole file.",
        ),
        name if *name == header::IF_MATCH => (
            "If-Match",
            json!({"type": "string", "pattern": "^(\\*|(W/)?\"[^\" ]*\"( *, *(W/)?\"[^\" ]*\")*)$"}),
            "Only if the entity has one of these tags; with `*`, if it exists. Weak tags match nothing.",
        ),
        name if *name == header::IF_NONE_MATCH && operation.method == http::Method::GET => (
            "If-None-Match",
            json!({"type": "string"}),
            "Tags that the caller has: 304 if the entity still has one of them.",
        ),
        name if *name == header::IF_NONE_MATCH => (
            "If-None-Match",
            json!({"type": "string", "enum": ["*"]}),
            "Only if the entity does not exist.",
        ),
        other => panic!("openapi::parameters::in_header does not know {other}"),
    };
    json!({"name": written, "in": "header", "description": about, "schema": schema})
}

/// A response header, and how it is written.
///
/// # Panics
/// When the header has no meaning here yet.
pub(super) fn of_answer(name: &HeaderName) -> (&'static str, Value) {
    let (written, schema, about) = match name {
        name if *name == X_REQUEST_ID => ("X-Request-Id", json!({"type": "string"}), "The caller's, or a new one."),
        name if *name == X_NODE => ("X-Quorate-Node", json!({"type": "integer"}), "The node that answers."),
        name if *name == X_LEADER => (
            "X-Quorate-Leader",
            json!({"type": "string", "pattern": "^[0-9]*$"}),
            "The leader's id as this node knows it; empty if it knows none.",
        ),
        name if *name == X_TERM => ("X-Quorate-Term", json!({"type": "integer"}), "The Raft term."),
        name if *name == X_POSITION => (
            "X-Quorate-Position",
            json!({"type": "string"}),
            "The state that the answer reflects. Opaque.",
        ),
        name if *name == X_LEVEL => (
            "X-Quorate-Level",
            json!({"type": "string", "enum": ["linearizable", "local"]}),
            "The level served.",
        ),
        name if *name == X_SHA256 => (
            "X-Quorate-Sha256",
            json!({"type": "string", "pattern": "^[0-9a-f]{64}$"}),
            "SHA-256 of the body.",
        ),
        name if *name == X_ACCEL_BUFFERING => (
            "X-Accel-Buffering",
            json!({"type": "string", "enum": ["no"]}),
            "Tells nginx to hand each event on at once.",
        ),
        name if *name == header::ETAG => (
            "ETag",
            json!({"type": "string", "pattern": "^\"[0-9a-f]+\"$"}),
            "The entity's revision, or a file's digest, quoted.",
        ),
        name if *name == header::CONTENT_RANGE => {
            ("Content-Range", json!({"type": "string"}), "`bytes FIRST-LAST/ALL`.")
        }
        name if *name == header::LOCATION => (
            "Location",
            json!({"type": "string"}),
            "Of what was created, or where to go.",
        ),
        name if *name == header::LINK => (
            "Link",
            json!({"type": "string"}),
            "`<…>; rel=\"next\"`: the next page, if there is one.",
        ),
        name if *name == header::RETRY_AFTER => ("Retry-After", json!({"type": "integer"}), "Seconds."),
        name if *name == header::WWW_AUTHENTICATE => (
            "WWW-Authenticate",
            json!({"type": "string"}),
            "`Bearer`, with `error=\"invalid_token\"` if the request had a token.",
        ),
        name if *name == IDEMPOTENCY_REPLAYED => (
            "Idempotency-Replayed",
            json!({"type": "string", "enum": ["true"]}),
            "There if this was decided before.",
        ),
        name if *name == RATE_LIMIT_POLICY => (
            "RateLimit-Policy",
            json!({"type": "string"}),
            "Where the node limits how often its users ask: the burst, and the seconds in which it is full again \
             (draft-ietf-httpapi-ratelimit-headers).",
        ),
        name if *name == RATE_LIMIT => (
            "RateLimit",
            json!({"type": "string"}),
            "The same: how many more may come at once, and the seconds until all may.",
        ),
        other => panic!("openapi::parameters::of_answer does not know {other}"),
    };
    (written, json!({"description": about, "schema": schema}))
}
