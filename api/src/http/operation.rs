//! Declares the contract of a route.
//!
//! Every route has an `Operation` (see `routes`), which takes its method, path, request and answer from an `Endpoint`.
//! The middleware reads its `RouteKind`, the handler reads its query parameters, and `openapi` documents it for callers.
//! The parts that all reads, all writes or all probes share are added here, so a route lists only what is its own.

use http::Method;
use http::header::{self, HeaderName};
use quorate_client::endpoint::{Endpoint, Json};
use quorate_service::admission::concurrency::Class;
use quorate_service::admission::rate_limit::{RATE_LIMIT, RATE_LIMIT_POLICY};
use quorate_service::error::Kind;
use quorate_state_machine::Code;
use quorate_state_machine::limits::{LIMIT_DEFAULT, LIMIT_MAX};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

use crate::http::header_names::{
    IDEMPOTENCY_KEY, IDEMPOTENCY_REPLAYED, IF_LOCK, REQUEST_TIMEOUT_MS, X_ACCEL_BUFFERING, X_FILES_LOST, X_LEADER,
    X_LEVEL, X_MIN_POSITION, X_NODE, X_NODE_LIST, X_POSITION, X_REQUEST_ID, X_SHA256, X_TERM, X_USER,
};

/// How the middleware treats a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RouteKind {
    /// Health checks, metrics and unmatched paths. These are served even when the node is overloaded.
    Probe,
    Read,
    Write(BodyKind),
}

/// Which body a write takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyKind {
    /// No body is expected. If one is sent, it is read for the idempotency fingerprint and otherwise ignored.
    Unused,
    Json,
    /// Like `Json`, but an empty body counts as an empty object.
    OptionalJson,
    /// A merge patch (RFC 7396), sent with its own media type or as plain JSON.
    MergePatch,
    /// A body of any type and size, which the handler reads as it arrives.
    Streamed,
}

/// Which rate limit applies to an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RatePolicy {
    /// The caller's limit.
    User,
    /// The caller's limit, if the node knows the caller. Anybody can use up the limit of unknown callers, and a client of
    /// OAuth needs its 401 to get a new token.
    KnownUser,
    Unlimited,
    /// The request has no session and proves its identity with a secret in the body. The sign-in limits apply.
    SignIn,
    /// The sign-in limits for an open sign-up, and otherwise the caller's limit.
    SignUp,
    /// The caller's limit. With a signed link, the handler counts the request once it knows the user.
    UserOrLink,
    /// A token in the path identifies the caller. The handler counts the request once it knows the user.
    SecretUrl,
}

#[derive(Clone)]
pub(crate) struct Operation {
    pub(crate) method: Method,
    /// The path pattern, for example `/v1/rooms/{room}`.
    pub(crate) path: &'static str,
    pub(crate) rule: RouteKind,
    /// The concurrency class, or `None` if the operation is served even when the node is overloaded.
    pub(crate) class: Option<Class>,
    pub(crate) rate: RatePolicy,
    /// The longest body, if that is less than the node's limit.
    pub(crate) body_bytes_max: usize,
    /// Whether the token may be offered as a WebSocket subprotocol, because a browser cannot set headers there.
    pub(crate) takes_subprotocol_token: bool,
    /// The `operationId`, which generated clients use as the method name.
    pub(crate) id: String,
    /// The section of the OpenAPI document. The route table sets it.
    pub(crate) tag: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) description: &'static str,
    /// Descriptions of the path parameters that have no default description.
    pub(crate) segments: Vec<PathParameter>,
    /// The accepted query parameters. Any other one is refused with 400.
    pub(crate) query: Vec<Parameter>,
    pub(crate) headers: Vec<HeaderName>,
    pub(crate) body: Option<SchemaOf>,
    answer: Option<SchemaOf>,
    pub(crate) responses: Vec<ResponseSpec>,
    pub(crate) errors: Vec<Kind>,
    /// Whether the operation may be used inside a transaction.
    pub(crate) allowed_in_transactions: bool,
}

/// A query parameter.
#[derive(Clone, Copy)]
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    /// A function that returns the parameter's JSON Schema.
    pub(crate) schema: fn() -> Value,
    pub(crate) occurrence: Occurrence,
}

#[derive(Clone, Copy)]
pub(crate) enum Occurrence {
    Optional,
    Required,
    /// The parameter may be given without a value.
    MayBeEmpty,
    /// The parameter may appear several times.
    Repeated,
}

impl Parameter {
    pub(crate) const fn optional(name: &'static str, schema: fn() -> Value, about: &'static str) -> Self {
        Self {
            name,
            about,
            schema,
            occurrence: Occurrence::Optional,
        }
    }

    pub(crate) const fn required(name: &'static str, schema: fn() -> Value, about: &'static str) -> Self {
        Self {
            name,
            about,
            schema,
            occurrence: Occurrence::Required,
        }
    }

    pub(crate) const fn repeated(name: &'static str, schema: fn() -> Value, about: &'static str) -> Self {
        Self {
            name,
            about,
            schema,
            occurrence: Occurrence::Repeated,
        }
    }
}

/// A path parameter.
#[derive(Clone, Copy)]
pub(crate) struct PathParameter {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) schema: SchemaOf,
}

pub(crate) const LEVEL: Parameter = Parameter::optional(
    "level",
    || json!({"type": "string", "enum": ["linearizable", "local"], "default": "linearizable"}),
    "`linearizable` reflects every write that was acknowledged before the request began. `local` reads the node's \
     own state, which may be out of date. `local` works without a leader, unless the policy has `require_leader`.",
);

pub(crate) const REDIRECT: Parameter = Parameter::optional(
    "redirect",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "If true, a follower responds with 307 and the leader's URL instead of forwarding the request.",
);

pub(crate) const LIMIT: Parameter = Parameter::optional(
    "limit",
    || json!({"type": "integer", "minimum": 1, "maximum": LIMIT_MAX, "default": LIMIT_DEFAULT}),
    "The maximum number of items to return.",
);

pub(crate) const CURSOR: Parameter = Parameter::optional(
    "cursor",
    || json!({"type": "string", "minLength": 3, "pattern": "^[A-Za-z]([0-9A-Fa-f]{2})+$", "format": "quorate-cursor"}),
    "The `next_cursor` of the previous page. It is opaque, and valid only for the same list.",
);

/// The maximum wait of a long poll. Proxies often close connections that are idle for longer.
pub(crate) const WAIT_MS_MAX: u64 = 60_000;

pub(crate) const WAIT_MS: Parameter = Parameter::optional(
    "wait_ms",
    || json!({"type": "integer", "minimum": 0, "maximum": WAIT_MS_MAX, "default": 0}),
    "How many milliseconds to wait if there is nothing to return yet.",
);

/// Returns the schema of a seq (a message's number in its room). It has no maximum, because all numbers past the room's
/// last message are treated alike.
pub(crate) fn seq() -> Value {
    json!({"type": "integer", "minimum": 0, "examples": [17]})
}

/// A function that returns a type's schema and registers the types that it refers to with the generator.
pub(crate) type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// A successful response.
#[derive(Clone)]
pub(crate) struct ResponseSpec {
    pub(crate) status: u16,
    pub(crate) content: Content,
    pub(crate) headers: Vec<HeaderName>,
}

#[derive(Clone, Copy)]
pub(crate) enum Content {
    Nothing,
    Json(SchemaOf),
    /// Text of this media type.
    Text(&'static str),
    /// Opaque bytes.
    Bytes,
    Zip,
    /// A file, with the media type that it was uploaded with.
    File,
    /// Server-Sent Events. The schema has one field for each kind of event.
    Events(SchemaOf),
    /// A WebSocket with JSON frames in both directions.
    Socket {
        requests: SchemaOf,
        answers: SchemaOf,
    },
}

fn schema_of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// The request or the answer of an endpoint.
trait Payload {
    const SCHEMA: Option<SchemaOf> = None;
}

impl Payload for () {}

impl<T: JsonSchema> Payload for Json<T> {
    const SCHEMA: Option<SchemaOf> = Some(schema_of::<T>);
}

/// An [`Endpoint`] with schemas in place of its types.
#[derive(Default)]
pub(crate) struct AnyEndpoint {
    name: &'static str,
    method: Method,
    path: &'static str,
    body: Option<SchemaOf>,
    answer: Option<SchemaOf>,
}

impl<Body: Payload, Answer: Payload, const N: usize> From<Endpoint<Body, Answer, N>> for AnyEndpoint {
    fn from(endpoint: Endpoint<Body, Answer, N>) -> Self {
        Self {
            name: endpoint.name,
            method: endpoint.method,
            path: endpoint.path,
            body: Body::SCHEMA,
            answer: Answer::SCHEMA,
        }
    }
}

/// Turns `LIST_PINS` into `listPins`.
fn camel_case(name: &str) -> String {
    let mut words = name.split('_');
    let first = words.next().unwrap_or_default().to_lowercase();
    words.fold(first, |id, word| id + &word[..1] + &word[1..].to_lowercase())
}

/// Errors that any route can return.
const COMMON_ERRORS: [Kind; 2] = [Kind::BadRequest, Kind::Internal];

/// The errors that any route can return if it needs a concurrency permit and access to the replicated state.
const ADMISSION_ERRORS: [Kind; 7] = [
    Kind::Refused(Code::Unauthenticated),
    // A suspended user gets this on every route.
    Kind::Refused(Code::Forbidden),
    Kind::Refused(Code::RateLimited),
    Kind::Overloaded,
    Kind::NoLeader,
    Kind::NotReady,
    Kind::ShuttingDown,
];

const UNAVAILABLE: [Kind; 4] = [Kind::Overloaded, Kind::NoLeader, Kind::NotReady, Kind::ShuttingDown];

/// Errors of any route that writes to the Raft log.
const WRITE_ERRORS: [Kind; 7] = [
    Kind::BodyTimeout,
    Kind::TooLarge,
    Kind::Refused(Code::IdempotencyMismatch),
    Kind::Refused(Code::PreconditionFailed),
    Kind::Refused(Code::LockLost),
    Kind::CommitUnknown,
    Kind::DiskFull,
];

impl Operation {
    /// Declares a read at the consistency level that the caller requests if the method is `GET`, and otherwise a write.
    pub(crate) fn new(endpoint: impl Into<AnyEndpoint>, summary: &'static str) -> Self {
        let endpoint = endpoint.into();
        match endpoint.method {
            Method::GET => Self::read(endpoint, summary),
            _ => Self::write(endpoint, summary),
        }
    }

    fn read(endpoint: AnyEndpoint, summary: &'static str) -> Self {
        let mut this = Self::of_kind(endpoint, RouteKind::Read, summary);
        this.query.push(LEVEL);
        this.headers.extend([X_USER, REQUEST_TIMEOUT_MS, X_MIN_POSITION]);
        this.errors(&ADMISSION_ERRORS)
            .errors(&[Code::PositionExpired])
            .with_path_errors()
    }

    fn write(endpoint: AnyEndpoint, summary: &'static str) -> Self {
        let mut this = Self::of_kind(endpoint, RouteKind::Write(BodyKind::Unused), summary);
        this.query.push(REDIRECT);
        this.headers.extend([
            X_USER,
            REQUEST_TIMEOUT_MS,
            IDEMPOTENCY_KEY,
            header::IF_MATCH,
            header::IF_NONE_MATCH,
            IF_LOCK,
        ]);
        this.errors(&ADMISSION_ERRORS).errors(&WRITE_ERRORS).with_path_errors()
    }

    /// Declares a request that writes nothing to the log before it answers, such as typing or asking for a challenge.
    pub(crate) fn ephemeral(endpoint: impl Into<AnyEndpoint>, summary: &'static str) -> Self {
        let mut this = Self::of_kind(endpoint.into(), RouteKind::Write(BodyKind::Unused), summary);
        this.headers.extend([X_USER, REQUEST_TIMEOUT_MS]);
        this.errors(&ADMISSION_ERRORS)
            .errors(&[Kind::BodyTimeout, Kind::TooLarge])
            .with_path_errors()
    }

    /// Declares a `GET` that is served even when the node is overloaded.
    pub(crate) fn probe(endpoint: impl Into<AnyEndpoint>, summary: &'static str) -> Self {
        Self::of_kind(endpoint.into(), RouteKind::Probe, summary)
    }

    /// Declares a `GET` that a browser opens without a token, and that sends it on to another site.
    pub(crate) fn navigation(endpoint: impl Into<AnyEndpoint>, summary: &'static str) -> Self {
        let this = Self::probe(endpoint, summary).class(Class::Read).with_path_errors();
        let this = this.errors(&UNAVAILABLE).errors(&[Code::RateLimited, Code::Conflict]);
        this.add_response(303, Content::Nothing, &[header::LOCATION])
    }

    /// Declares a `GET` that reads what everybody may see, and ignores tokens.
    pub(crate) fn public(endpoint: impl Into<AnyEndpoint>, summary: &'static str) -> Self {
        let this = Self::probe(endpoint, summary).class(Class::Read).with_path_errors();
        this.errors(&UNAVAILABLE).errors(&[Kind::Overloaded])
    }

    /// Creates a placeholder for requests that match no route. It is not documented, but uses the same middleware.
    pub(crate) fn unmatched(label: &'static str) -> Self {
        Self {
            path: label,
            ..Self::probe(AnyEndpoint::default(), "")
        }
    }

    fn of_kind(endpoint: AnyEndpoint, rule: RouteKind, summary: &'static str) -> Self {
        let (class, rate) = match rule {
            RouteKind::Probe => (None, RatePolicy::Unlimited),
            RouteKind::Read => (Some(Class::Read), RatePolicy::User),
            RouteKind::Write(_) => (Some(Class::Write), RatePolicy::User),
        };
        let this = Self {
            method: endpoint.method,
            path: endpoint.path,
            rule,
            class,
            rate,
            body_bytes_max: usize::MAX,
            takes_subprotocol_token: false,
            id: camel_case(endpoint.name),
            tag: "",
            summary,
            description: "",
            segments: Vec::new(),
            query: Vec::new(),
            headers: vec![X_REQUEST_ID],
            body: endpoint.body,
            answer: endpoint.answer,
            responses: Vec::new(),
            errors: COMMON_ERRORS.to_vec(),
            allowed_in_transactions: false,
        };
        match this.body {
            Some(_) => this.with_body(BodyKind::Json),
            None => this,
        }
    }

    /// Sets the section. If no response is declared, adds 200 with the endpoint's answer, or 204 if it has none.
    pub(crate) fn finish(mut self, tag: &'static str) -> Self {
        self.tag = tag;
        match self.answer {
            _ if !self.responses.is_empty() => self,
            Some(_) => self.responds(200),
            None => self.no_content(),
        }
    }

    /// Adds the errors that the path implies: the entity that it names may not exist, or the caller may lack access.
    fn with_path_errors(self) -> Self {
        let this = if self.path.contains('{') {
            self.errors(&[Code::NotFound])
        } else {
            self
        };
        if this.path.contains("{room}") {
            this.errors(&[Code::Forbidden, Code::NotAMember, Code::Banned])
        } else {
            this
        }
    }

    /// Sets the description that follows the summary. Write it in full sentences.
    pub(crate) fn description(mut self, about: &'static str) -> Self {
        self.description = about;
        self
    }

    /// Overrides the default concurrency class, which follows from the route's `RouteKind`.
    pub(crate) fn class(mut self, class: Class) -> Self {
        self.class = Some(class);
        self
    }

    /// Overrides the default rate policy, which follows from the route's `RouteKind`.
    pub(crate) fn rate(mut self, rate: RatePolicy) -> Self {
        self.rate = rate;
        self
    }

    /// Allows this write inside a transaction. Its handler must call `write` once and have no other side effects.
    pub(crate) fn also_in_transactions(mut self) -> Self {
        self.allowed_in_transactions = true;
        self
    }

    /// Adds query parameters to those that every route of this kind accepts.
    pub(crate) fn query(mut self, parameters: &[Parameter]) -> Self {
        self.query.extend(parameters);
        self
    }

    /// Describes the path parameter `{name}`.
    pub(crate) fn segment<T: JsonSchema>(mut self, name: &'static str, about: &'static str) -> Self {
        self.segments.push(PathParameter {
            name,
            about,
            schema: schema_of::<T>,
        });
        self
    }

    pub(crate) fn takes(&self, parameter: Parameter) -> bool {
        self.query.iter().any(|own| own.name == parameter.name)
    }

    /// Adds a request header to those that every route of this kind accepts.
    pub(crate) fn header(mut self, name: HeaderName) -> Self {
        self.headers.push(name);
        self
    }

    /// Adds errors to those that follow from the route's kind and path.
    pub(crate) fn errors<K: Into<Kind> + Copy>(mut self, kinds: &[K]) -> Self {
        for kind in kinds {
            let kind = (*kind).into();
            if !self.errors.contains(&kind) {
                self.errors.push(kind);
            }
        }
        self
    }

    /// Makes the JSON body optional. An empty body counts as an empty object.
    pub(crate) fn optional_body(self) -> Self {
        self.with_body(BodyKind::OptionalJson)
    }

    pub(crate) fn merge_patch(self) -> Self {
        self.with_body(BodyKind::MergePatch)
    }

    /// Describes a body that the client passes on as a `Value`.
    pub(crate) fn body_schema<T: JsonSchema>(mut self) -> Self {
        self.body = Some(schema_of::<T>);
        self
    }

    /// Declares an upload. Uploads support neither conditions nor redirects, because the client would learn of a failed
    /// condition or a redirect only after sending the last byte.
    pub(crate) fn streamed(mut self) -> Self {
        self.rule = RouteKind::Write(BodyKind::Streamed);
        self.headers
            .retain(|name| ![header::IF_MATCH, header::IF_NONE_MATCH, IF_LOCK].contains(name));
        self.errors
            .retain(|kind| !matches!(kind, Kind::Refused(Code::PreconditionFailed | Code::LockLost)));
        self.class(Class::Upload).without_redirect()
    }

    fn with_body(mut self, rule: BodyKind) -> Self {
        self.rule = RouteKind::Write(rule);
        self.errors(&[Kind::UnsupportedMediaType])
    }

    /// Declares an administrative operation, which has its own concurrency class. It is not a state machine command, so
    /// conditions cannot be checked and idempotency keys cannot conflict.
    pub(crate) fn admin(self) -> Self {
        // The replica can refuse with these codes (`replica::AdminError`).
        let refusals = [Code::NotFound, Code::AlreadyExists, Code::Conflict, Code::Invalid];
        let this = self.unconditional().errors(&[Code::Forbidden]).errors(&refusals);
        this.errors(&[Kind::DiskFull]).class(Class::Admin)
    }

    /// Declares that the operation checks no conditions, and ignores an idempotency key because a repeat is harmless.
    /// The header stays listed, because generated clients have an argument for it.
    pub(crate) fn unconditional(mut self) -> Self {
        let conditions = [header::IF_MATCH, header::IF_NONE_MATCH, IF_LOCK];
        self.headers.retain(|name| !conditions.contains(name));
        let of_the_log = [Code::IdempotencyMismatch, Code::PreconditionFailed, Code::LockLost];
        self.errors
            .retain(|kind| !of_the_log.iter().any(|code| *kind == Kind::Refused(*code)));
        self
    }

    /// Declares that the command takes no idempotency key, so its result is never replayed.
    pub(crate) fn without_idempotency_key(mut self) -> Self {
        self.headers.retain(|name| *name != IDEMPOTENCY_KEY);
        self.errors
            .retain(|kind| *kind != Kind::Refused(Code::IdempotencyMismatch));
        self
    }

    /// Returns whether the command gets the request's idempotency key. Handlers cannot drop the key themselves, so the
    /// reference says what they do.
    pub(crate) fn stores_key(&self) -> bool {
        self.errors.contains(&Kind::Refused(Code::IdempotencyMismatch))
    }

    /// Declares that the read does not accept `X-Quorate-Min-Position`, because it does not query a single node's
    /// state.
    pub(crate) fn without_min_position(mut self) -> Self {
        self.headers.retain(|name| *name != X_MIN_POSITION);
        self.errors.retain(|kind| *kind != Kind::Refused(Code::PositionExpired));
        self
    }

    /// Declares that the receiving node performs the write itself and never redirects it.
    pub(crate) fn without_redirect(mut self) -> Self {
        self.query.retain(|parameter| parameter.name != REDIRECT.name);
        self
    }

    /// Adds a JSON response without an ETag.
    pub(crate) fn responds(self, status: u16) -> Self {
        self.add_answer(status, &[])
    }

    /// Adds a 200 response with an entity and its ETag. A read also gets `If-None-Match` and a 304 response.
    pub(crate) fn entity(self) -> Self {
        let this = self.add_answer(200, &[header::ETAG]);
        if this.rule == RouteKind::Read {
            this.header(header::IF_NONE_MATCH)
                .add_response(304, Content::Nothing, &[header::ETAG])
        } else {
            this
        }
    }

    /// Adds a 200 response with an entity whose JSON changes over time while its ETag stays the same. Such a route
    /// never responds with 304.
    pub(crate) fn volatile_entity(self) -> Self {
        self.add_answer(200, &[header::ETAG])
    }

    /// Adds a 201 response with a new entity, its ETag and its location.
    pub(crate) fn created(self) -> Self {
        self.add_answer(201, &[header::ETAG, header::LOCATION])
    }

    pub(crate) fn no_content(self) -> Self {
        self.add_response(204, Content::Nothing, &[])
    }

    /// Like [`Self::no_content`], with a further header.
    pub(crate) fn no_content_with(self, name: HeaderName) -> Self {
        self.add_response(204, Content::Nothing, &[name])
    }

    /// Adds a 202 response: the request is recorded, and the work continues in the background.
    pub(crate) fn accepted(self) -> Self {
        self.add_response(202, Content::Nothing, &[])
    }

    /// Adds a response with one page of a list, and the `limit` and `cursor` parameters.
    pub(crate) fn list(self) -> Self {
        self.query(&[LIMIT, CURSOR]).add_answer(200, &[header::LINK])
    }

    pub(crate) fn text(self, media_type: &'static str) -> Self {
        self.add_response(200, Content::Text(media_type), &[])
    }

    /// Adds the responses for a file of the web page: the file (200), or not modified (304).
    pub(crate) fn asset(mut self, media_type: &'static str) -> Self {
        self.headers.push(header::IF_NONE_MATCH);
        self.with_path_errors()
            .add_response(200, Content::Text(media_type), &[header::ETAG])
            .add_response(304, Content::Nothing, &[header::ETAG])
    }

    /// Adds the response with a piece of a backup.
    pub(crate) fn bytes(self) -> Self {
        self.add_response(200, Content::Bytes, &[X_SHA256, X_FILES_LOST])
    }

    pub(crate) fn zip(self) -> Self {
        self.add_response(200, Content::Zip, &[])
    }

    /// Adds the responses of a download: the whole file (200), a range (206), or not modified (304).
    pub(crate) fn file(mut self) -> Self {
        self.headers
            .extend([header::RANGE, header::IF_RANGE, header::IF_NONE_MATCH]);
        self.errors(&[Kind::RangeNotSatisfiable])
            .add_response(200, Content::File, &[header::ETAG])
            .add_response(206, Content::File, &[header::ETAG, header::CONTENT_RANGE])
            .add_response(304, Content::Nothing, &[header::ETAG])
    }

    /// Adds a JSON response whose schema is specified elsewhere.
    pub(crate) fn any_json(self) -> Self {
        self.add_response(200, Content::Json(|_| json_schema!({"type": "object"})), &[])
    }

    /// Adds an event stream as the response. The endpoint's answer lists its events.
    pub(crate) fn events(self) -> Self {
        let events = self.answer.expect("the endpoint declares its events");
        self.add_response(200, Content::Events(events), &[X_ACCEL_BUFFERING])
    }

    /// Adds an upgrade to a WebSocket. `Requests` and `Answers` describe the frames of the client and of the server.
    pub(crate) fn socket<Requests: JsonSchema, Answers: JsonSchema>(mut self) -> Self {
        self.takes_subprotocol_token = true;
        let frames = Content::Socket {
            requests: schema_of::<Requests>,
            answers: schema_of::<Answers>,
        };
        self.add_response(101, frames, &[])
    }

    fn add_answer(self, status: u16, headers: &[HeaderName]) -> Self {
        let answer = self.answer.expect("the endpoint declares an answer");
        self.add_response(status, Content::Json(answer), headers)
    }

    /// Adds a response with the given headers, plus the standard headers for this kind of route.
    fn add_response(mut self, status: u16, content: Content, headers: &[HeaderName]) -> Self {
        let of_the_log = [header::IF_MATCH, IDEMPOTENCY_KEY];
        let replayed =
            matches!(self.rule, RouteKind::Write(_)) && of_the_log.iter().all(|name| self.headers.contains(name));
        let mut headers = headers.to_vec();
        headers.extend(self.standard_headers());
        headers.extend(replayed.then_some(IDEMPOTENCY_REPLAYED));
        self.responses.push(ResponseSpec {
            status,
            content,
            headers,
        });
        self
    }

    /// Returns the headers that the middleware adds to every response, including errors.
    pub(crate) fn standard_headers(&self) -> Vec<HeaderName> {
        let mut headers = vec![X_REQUEST_ID, X_NODE, X_LEADER, X_TERM, X_NODE_LIST, X_POSITION];
        if self.rule == RouteKind::Read {
            headers.push(X_LEVEL);
        }
        if self.rule != RouteKind::Probe {
            headers.extend([RATE_LIMIT_POLICY, RATE_LIMIT]);
        }
        headers
    }
}
