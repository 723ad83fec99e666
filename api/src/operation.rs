//! What a route promises. A route exists only together with one of these (see `routes`): the front
//! reads its rule from it, the handler its query parameters, and `openapi` writes the rest down for
//! callers. What is the same for all reads, all writes or all probes is added here by rule, so that a
//! declaration says only what is its own.

use http::Method;
use http::header::{self, HeaderName};
use quorate_state_machine::Code;
use quorate_state_machine::limits::{LIMIT_DEFAULT, LIMIT_MAX};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

use crate::header_names::{
    IDEMPOTENCY_KEY, IDEMPOTENCY_REPLAYED, IF_LOCK, REQUEST_TIMEOUT_MS, X_ACCEL_BUFFERING, X_LEADER, X_LEVEL,
    X_MIN_POSITION, X_NODE, X_POSITION, X_REQUEST_ID, X_SHA256, X_TERM, X_USER,
};
use crate::problem::Kind;
use crate::rate_limit::{RATE_LIMIT, RATE_LIMIT_POLICY};

/// How a route is treated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    /// Health, metrics, and what is no route: answered even when the node is overloaded.
    Probe,
    Read,
    Write(BodyRule),
}

/// Which body a write takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyRule {
    /// None; one that comes is read (it counts for the idempotency key) and otherwise ignored.
    Unused,
    Json,
    /// As JSON, but no body is an empty object.
    OptionalJson,
    /// RFC 7396, under its own media type or as plain JSON.
    MergePatch,
    /// Of any type and size; the handler reads it as it comes.
    Streamed,
}

#[derive(Clone)]
pub(crate) struct Operation {
    pub(crate) method: Method,
    /// The pattern, for example `/v1/rooms/{room}`.
    pub(crate) path: &'static str,
    pub(crate) rule: Rule,
    /// What programs that are made from the document call it.
    pub(crate) id: String,
    /// The section of the document; the table sets it.
    pub(crate) tag: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) about: &'static str,
    /// What segments of the path are, where they are no usual ones.
    pub(crate) segments: Vec<Segment>,
    /// Any other query parameter is a 400.
    pub(crate) query: Vec<Parameter>,
    pub(crate) headers: Vec<HeaderName>,
    pub(crate) body: Option<SchemaOf>,
    pub(crate) answers: Vec<Answer>,
    pub(crate) errors: Vec<Kind>,
    /// It may be an operation of a transaction.
    pub(crate) is_step: bool,
}

/// A query parameter.
#[derive(Clone, Copy)]
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    /// As JSON Schema has it.
    pub(crate) schema: fn() -> Value,
    pub(crate) need: Need,
}

#[derive(Clone, Copy)]
pub(crate) enum Need {
    Optional,
    Required,
    /// Its name alone says something.
    MayBeEmpty,
    /// May be there several times.
    Repeated,
}

impl Parameter {
    pub(crate) const fn optional(name: &'static str, schema: fn() -> Value, about: &'static str) -> Self {
        Self {
            name,
            about,
            schema,
            need: Need::Optional,
        }
    }

    pub(crate) const fn required(name: &'static str, schema: fn() -> Value, about: &'static str) -> Self {
        Self {
            name,
            about,
            schema,
            need: Need::Required,
        }
    }

    pub(crate) const fn repeated(name: &'static str, schema: fn() -> Value, about: &'static str) -> Self {
        Self {
            name,
            about,
            schema,
            need: Need::Repeated,
        }
    }
}

/// A segment of the path that stands for something.
#[derive(Clone, Copy)]
pub(crate) struct Segment {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) schema: SchemaOf,
}

pub(crate) const LEVEL: Parameter = Parameter::optional(
    "level",
    || json!({"type": "string", "enum": ["linearizable", "local"], "default": "linearizable"}),
    "`linearizable` reflects everything that was acknowledged before the request began; `local` answers from \
     what the node has, also without a leader.",
);

pub(crate) const REDIRECT: Parameter = Parameter::optional(
    "redirect",
    || json!({"type": "string", "enum": ["true", "false"], "default": "false"}),
    "Where a follower would forward the request to the leader: answer 307 with the leader's URL instead.",
);

pub(crate) const LIMIT: Parameter = Parameter::optional(
    "limit",
    || json!({"type": "integer", "minimum": 1, "maximum": LIMIT_MAX, "default": LIMIT_DEFAULT}),
    "At most so many.",
);

pub(crate) const CURSOR: Parameter = Parameter::optional(
    "cursor",
    || json!({"type": "string", "minLength": 3, "pattern": "^[a-z]([0-9A-Fa-f]{2})+$", "format": "quorate-cursor"}),
    "`next_cursor` of the page before. Opaque; belongs to its list.",
);

/// The longest wait of a long poll. Proxies commonly cut what is silent for longer.
pub(crate) const WAIT_MS_MAX: u64 = 60_000;

pub(crate) const WAIT_MS: Parameter = Parameter::optional(
    "wait_ms",
    || json!({"type": "integer", "minimum": 0, "maximum": WAIT_MS_MAX, "default": 0}),
    "Where there is nothing yet, wait so long for it.",
);

/// A seq. Whatever lies beyond the end is as far beyond as any other number.
pub(crate) fn seq() -> Value {
    json!({"type": "integer", "minimum": 0, "examples": [17]})
}

/// Gives a type's schema, and leaves the types that it refers to with the generator.
pub(crate) type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// An answer that is no error.
#[derive(Clone)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) content: Content,
    pub(crate) headers: Vec<HeaderName>,
}

#[derive(Clone, Copy)]
pub(crate) enum Content {
    Nothing,
    Json(SchemaOf),
    /// Of this media type.
    Text(&'static str),
    /// Of no type that a node knows.
    Bytes,
    /// Of whatever type was uploaded.
    File,
    /// Server-Sent Events. The type has a field for each.
    Events(SchemaOf),
    /// Frames of JSON in both directions.
    Socket {
        requests: SchemaOf,
        answers: SchemaOf,
    },
}

fn schema_of<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// Errors that every route may give.
const ALWAYS: [Kind; 2] = [Kind::BadRequest, Kind::Internal];

/// Errors of everything that needs a place among the requests at work, and a state to look at.
const WORK: [Kind; 6] = [
    Kind::Refused(Code::Unauthenticated),
    Kind::Refused(Code::RateLimited),
    Kind::Overloaded,
    Kind::NoLeader,
    Kind::NotReady,
    Kind::ShuttingDown,
];

/// Errors of whatever goes into the log.
const LOG: [Kind; 7] = [
    Kind::BodyTimeout,
    Kind::TooLarge,
    Kind::Refused(Code::IdempotencyMismatch),
    Kind::Refused(Code::PreconditionFailed),
    Kind::Refused(Code::LockLost),
    Kind::CommitUnknown,
    Kind::DiskFull,
];

impl Operation {
    /// `GET`, at the level that the caller asks for.
    pub(crate) fn read(path: &'static str, id: &str, summary: &'static str) -> Self {
        let mut this = Self::new(Method::GET, path, Rule::Read, id, summary);
        this.query.push(LEVEL);
        this.headers.extend([X_USER, REQUEST_TIMEOUT_MS, X_MIN_POSITION]);
        this.errors(&WORK).errors(&[Code::PositionExpired]).of_path()
    }

    /// A write without a body, until [`Self::json`] or one of its kin gives it one.
    pub(crate) fn write(method: Method, path: &'static str, id: &str, summary: &'static str) -> Self {
        let mut this = Self::new(method, path, Rule::Write(BodyRule::Unused), id, summary);
        this.query.push(REDIRECT);
        this.headers.extend([
            X_USER,
            REQUEST_TIMEOUT_MS,
            IDEMPOTENCY_KEY,
            header::IF_MATCH,
            header::IF_NONE_MATCH,
            IF_LOCK,
        ]);
        this.errors(&WORK).errors(&LOG).of_path()
    }

    /// `PUT` of what is told to others and not stored.
    pub(crate) fn passing(path: &'static str, id: &str, summary: &'static str) -> Self {
        let mut this = Self::new(Method::PUT, path, Rule::Write(BodyRule::Unused), id, summary);
        this.headers.extend([X_USER, REQUEST_TIMEOUT_MS]);
        this.errors(&WORK)
            .errors(&[Kind::BodyTimeout, Kind::TooLarge])
            .of_path()
    }

    /// `GET`, answered even when the node is overloaded.
    pub(crate) fn probe(path: &'static str, id: &str, summary: &'static str) -> Self {
        Self::new(Method::GET, path, Rule::Probe, id, summary)
    }

    pub(crate) fn post(path: &'static str, id: &str, summary: &'static str) -> Self {
        Self::write(Method::POST, path, id, summary)
    }

    pub(crate) fn put(path: &'static str, id: &str, summary: &'static str) -> Self {
        Self::write(Method::PUT, path, id, summary)
    }

    pub(crate) fn patch(path: &'static str, id: &str, summary: &'static str) -> Self {
        Self::write(Method::PATCH, path, id, summary)
    }

    pub(crate) fn delete(path: &'static str, id: &str, summary: &'static str) -> Self {
        Self::write(Method::DELETE, path, id, summary)
    }

    /// What is no route: no path of the document, but treated by the same front.
    pub(crate) fn none(label: &'static str) -> Self {
        Self::new(Method::GET, label, Rule::Probe, "", "")
    }

    fn new(method: Method, path: &'static str, rule: Rule, id: &str, summary: &'static str) -> Self {
        // The routes that are there under a second prefix need a name of their own.
        let suffix = if path.starts_with("/api/") { "UnderApi" } else { "" };
        Self {
            method,
            path,
            rule,
            id: format!("{id}{suffix}"),
            tag: "",
            summary,
            about: "",
            segments: Vec::new(),
            query: Vec::new(),
            headers: vec![X_REQUEST_ID],
            body: None,
            answers: Vec::new(),
            errors: ALWAYS.to_vec(),
            is_step: false,
        }
    }

    /// What the path names may not be there, or not be for the caller.
    fn of_path(self) -> Self {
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

    /// More than the summary, in whole sentences.
    pub(crate) fn about(mut self, about: &'static str) -> Self {
        self.about = about;
        self
    }

    /// For a write that may be an operation of a transaction. Its handler calls `write` once, and changes nothing else.
    pub(crate) fn also_in_transactions(mut self) -> Self {
        self.is_step = true;
        self
    }

    /// Query parameters beside those of its rule.
    pub(crate) fn query(mut self, parameters: &[Parameter]) -> Self {
        self.query.extend(parameters);
        self
    }

    /// What `{name}` in the path is.
    pub(crate) fn segment<T: JsonSchema>(mut self, name: &'static str, about: &'static str) -> Self {
        self.segments.push(Segment {
            name,
            about,
            schema: schema_of::<T>,
        });
        self
    }

    pub(crate) fn takes(&self, parameter: Parameter) -> bool {
        self.query.iter().any(|own| own.name == parameter.name)
    }

    /// Request headers beside those of its rule.
    pub(crate) fn header(mut self, name: HeaderName) -> Self {
        self.headers.push(name);
        self
    }

    /// Errors beside those of its rule and path.
    pub(crate) fn errors<K: Into<Kind> + Copy>(mut self, kinds: &[K]) -> Self {
        for kind in kinds {
            let kind = (*kind).into();
            if !self.errors.contains(&kind) {
                self.errors.push(kind);
            }
        }
        self
    }

    pub(crate) fn json<T: JsonSchema>(self) -> Self {
        self.with_body(BodyRule::Json, schema_of::<T>)
    }

    /// No body stands for an empty object.
    pub(crate) fn optional_json<T: JsonSchema>(self) -> Self {
        self.with_body(BodyRule::OptionalJson, schema_of::<T>)
    }

    pub(crate) fn merge_patch<T: JsonSchema>(self) -> Self {
        self.with_body(BodyRule::MergePatch, schema_of::<T>)
    }

    /// An upload. It takes no conditions and is not redirected: either would be told only after the last byte.
    pub(crate) fn streamed(mut self) -> Self {
        self.rule = Rule::Write(BodyRule::Streamed);
        self.headers
            .retain(|name| ![header::IF_MATCH, header::IF_NONE_MATCH, IF_LOCK].contains(name));
        self.errors
            .retain(|kind| !matches!(kind, Kind::Refused(Code::PreconditionFailed | Code::LockLost)));
        self.without_redirect()
    }

    fn with_body(mut self, rule: BodyRule, schema: SchemaOf) -> Self {
        self.rule = Rule::Write(rule);
        self.body = Some(schema);
        self.errors(&[Kind::UnsupportedMediaType])
    }

    /// For what is no command of the log, so that nothing could hold a condition or a key against it;
    /// and which is the administrator's.
    pub(crate) fn admin(mut self) -> Self {
        let conditions = [header::IF_MATCH, header::IF_NONE_MATCH, IF_LOCK];
        self.headers.retain(|name| !conditions.contains(name));
        let of_the_log = [Code::IdempotencyMismatch, Code::PreconditionFailed, Code::LockLost];
        self.errors
            .retain(|kind| !of_the_log.iter().any(|code| *kind == Kind::Refused(*code)));
        // The replica refuses with these (`replica::AdminError`).
        self.errors(&[
            Code::Forbidden,
            Code::NotFound,
            Code::AlreadyExists,
            Code::Conflict,
            Code::Invalid,
        ])
        .errors(&[Kind::DiskFull])
    }

    /// For a command that takes no key: what was decided is not answered again.
    pub(crate) fn without_key(mut self) -> Self {
        self.headers.retain(|name| *name != IDEMPOTENCY_KEY);
        self.errors
            .retain(|kind| *kind != Kind::Refused(Code::IdempotencyMismatch));
        self
    }

    /// For a read of something else than one node's state: there is no position that it could wait for.
    pub(crate) fn without_min_position(mut self) -> Self {
        self.headers.retain(|name| *name != X_MIN_POSITION);
        self.errors.retain(|kind| *kind != Kind::Refused(Code::PositionExpired));
        self
    }

    /// For a write that the asked node does itself.
    pub(crate) fn without_redirect(mut self) -> Self {
        self.query.retain(|parameter| parameter.name != REDIRECT.name);
        self
    }

    /// JSON that is no entity.
    pub(crate) fn answers<T: JsonSchema>(self, status: u16) -> Self {
        self.answer(status, Content::Json(schema_of::<T>), &[])
    }

    /// An entity, with its tag; of a read also that it is unchanged.
    pub(crate) fn entity<T: JsonSchema>(self) -> Self {
        let this = self.answer(200, Content::Json(schema_of::<T>), &[header::ETAG]);
        if this.rule == Rule::Read {
            this.header(header::IF_NONE_MATCH)
                .answer(304, Content::Nothing, &[header::ETAG])
        } else {
            this
        }
    }

    /// An entity whose form changes with time, so that its tag says nothing of what is shown.
    pub(crate) fn moving_entity<T: JsonSchema>(self) -> Self {
        self.answer(200, Content::Json(schema_of::<T>), &[header::ETAG])
    }

    /// A new entity, with its tag and its place.
    pub(crate) fn created<T: JsonSchema>(self) -> Self {
        self.answer(201, Content::Json(schema_of::<T>), &[header::ETAG, header::LOCATION])
    }

    pub(crate) fn no_content(self) -> Self {
        self.answer(204, Content::Nothing, &[])
    }

    /// It is written down, and goes on by itself.
    pub(crate) fn accepted(self) -> Self {
        self.answer(202, Content::Nothing, &[])
    }

    /// One page of a list.
    pub(crate) fn list<T: JsonSchema>(self) -> Self {
        self.query(&[LIMIT, CURSOR])
            .answer(200, Content::Json(schema_of::<T>), &[header::LINK])
    }

    pub(crate) fn text(self, media_type: &'static str) -> Self {
        self.answer(200, Content::Text(media_type), &[])
    }

    /// Bytes, with their digest.
    pub(crate) fn bytes(self) -> Self {
        self.answer(200, Content::Bytes, &[X_SHA256])
    }

    /// A file, a range of it, or that it is unchanged.
    pub(crate) fn file(mut self) -> Self {
        self.headers
            .extend([header::RANGE, header::IF_RANGE, header::IF_NONE_MATCH]);
        self.errors(&[Kind::RangeNotSatisfiable])
            .answer(200, Content::File, &[header::ETAG])
            .answer(206, Content::File, &[header::ETAG, header::CONTENT_RANGE])
            .answer(304, Content::Nothing, &[header::ETAG])
    }

    /// JSON whose form is another document's to say.
    pub(crate) fn any_json(self) -> Self {
        self.answer(200, Content::Json(|_| json_schema!({"type": "object"})), &[])
    }

    /// A stream; which events it carries, the type says.
    pub(crate) fn events<Events: JsonSchema>(self) -> Self {
        self.answer(200, Content::Events(schema_of::<Events>), &[X_ACCEL_BUFFERING])
    }

    /// A connection that goes on as a WebSocket; which frames it then carries, these types say.
    pub(crate) fn socket<Requests: JsonSchema, Answers: JsonSchema>(self) -> Self {
        let frames = Content::Socket {
            requests: schema_of::<Requests>,
            answers: schema_of::<Answers>,
        };
        self.answer(101, frames, &[])
    }

    /// Adds to the headers those that every answer of its rule has.
    fn answer(mut self, status: u16, content: Content, headers: &[HeaderName]) -> Self {
        let of_the_log = [header::IF_MATCH, IDEMPOTENCY_KEY];
        let replayed = matches!(self.rule, Rule::Write(_)) && of_the_log.iter().all(|name| self.headers.contains(name));
        let mut headers = headers.to_vec();
        headers.extend(self.standard_headers());
        headers.extend(replayed.then_some(IDEMPOTENCY_REPLAYED));
        self.answers.push(Answer {
            status,
            content,
            headers,
        });
        self
    }

    /// What the front puts on every answer, errors included.
    pub(crate) fn standard_headers(&self) -> Vec<HeaderName> {
        let mut headers = vec![X_REQUEST_ID, X_NODE, X_LEADER, X_TERM, X_POSITION];
        if self.rule == Rule::Read {
            headers.push(X_LEVEL);
        }
        if self.rule != Rule::Probe {
            headers.extend([RATE_LIMIT_POLICY, RATE_LIMIT]);
        }
        headers
    }
}
