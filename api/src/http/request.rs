//! Parses a request into typed values. The middleware has already read the body. Handlers call these methods
//! in the order in which the API specifies its checks, and each method returns 400 if its part of the request is
//! invalid.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::response::Response;
use bytes::Bytes;
use futures::future::BoxFuture;
use http::header;
use http::request::Parts;
use quorate_service::admission::body;
use quorate_service::admission::budget::LARGE_BYTES;
use quorate_service::admission::concurrency::{Class, Permit, ReservedConnection};
use quorate_service::admission::offload::Offload;
use quorate_service::auth::assistants::Admitted;
use quorate_service::auth::token;
use quorate_service::context::Context;
use quorate_service::dispatch::{Consistency, WriteTerms};
use quorate_service::replica::{Level, ReadOptions, WriteOptions};
use quorate_state_machine::{Caller, Conditions, Idempotency, Position, Seq};
use serde::de::DeserializeOwned;

use crate::app::App;
use crate::http::operation::Operation;
use crate::http::params::{Params, number};
use crate::http::problem::Problem;
use crate::http::txn_step::Step;
use crate::http::{checks, credentials, fingerprint, headers, json, percent};

/// The maximum time reserved for sending the response. A tenth of the request's time-out is reserved, up to this limit.
const RESPONSE_MARGIN: Duration = Duration::from_millis(50);

/// The handler of a route. Its type is erased, so that the middleware is compiled once and not once for each route.
pub(crate) type Handler = Arc<dyn Fn(Call) -> HandlerFuture + Send + Sync>;
pub(crate) type HandlerFuture = BoxFuture<'static, Result<Response, Problem>>;

/// A request that has been routed and whose body has been read.
pub(crate) struct Call {
    pub(crate) app: Arc<App>,
    /// The declaration of the matched route.
    pub(crate) operation: Arc<Operation>,
    pub(crate) parts: Parts,
    /// The request body. It is empty for read requests.
    pub(crate) body: Bytes,
    pub(crate) request_id: String,
    /// The request's concurrency permit, or `None` for probes. The lock is held only to replace it, never across an
    /// await.
    pub(crate) permit: Mutex<Option<Permit>>,
    /// Whether the handler runs on a blocking thread.
    pub(crate) offload: Arc<Offload>,
    /// Set if the request is one operation of a transaction. The handler then passes its command to the transaction
    /// instead of proposing it.
    pub(crate) step: Option<Step>,
}

/// The caller, conditions and options of a write.
pub(crate) struct WriteIntent {
    caller: Result<Caller, Problem>,
    conditions: Conditions,
    idempotency_key: Option<String>,
    /// A replacement for the body in the idempotency fingerprint, used if the body contains a password.
    fingerprint_body: Option<Bytes>,
    /// Whether the node acts as root on behalf of a client that has not signed in yet.
    is_anonymous: bool,
    options: WriteOptions,
}

/// The caller and options of a read.
#[derive(Clone)]
pub(crate) struct ReadIntent {
    caller: Result<Caller, Problem>,
    pub(crate) options: ReadOptions,
}

impl Call {
    /// Marks the request as a long poll, which waits for a lock or for new events. Exchanges its permit for one of the
    /// `Wait` class, which it holds until it ends.
    pub(crate) async fn begin_long_poll(&self) -> Result<(), Problem> {
        self.check_connection_may_stay()?;
        let mut waiting = credentials::acquire_permit(&self.app, Class::Wait, &self.parts.headers).await?;
        if (body::WAITING_BYTES_MIN..=LARGE_BYTES).contains(&self.body.len()) {
            let claimed = || credentials::claimed(&self.app, &self.parts.headers);
            body::count_waiting(&self.app, &self.parts, &claimed, self.body.len(), &mut waiting.memory).await?;
        }
        *self.permit.lock().expect("nothing panics while it holds the lock") = Some(waiting);
        Ok(())
    }

    /// Exchanges the request's permit for that of an event stream, and waits for the stream's turn to start. So the
    /// clients of a dead node neither use up the permits for reads nor keep other tasks from running.
    pub(crate) async fn begin_stream(&self) -> Result<Permit, Problem> {
        self.check_connection_may_stay()?;
        let permit = credentials::acquire_permit(&self.app, Class::Stream, &self.parts.headers).await?;
        *self.permit.lock().expect("nothing panics while it holds the lock") = None;
        self.app.long_work.pace().await;
        Ok(permit)
    }

    /// Refuses a stream, a WebSocket or a long poll that would occupy one of the node's last connections.
    pub(crate) fn check_connection_may_stay(&self) -> Result<(), Problem> {
        Ok(ReservedConnection::refuse(&self.parts)?)
    }

    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        json::parse(&self.body)
    }

    /// Parses the JSON body. An empty body is treated as an object without fields.
    pub(crate) fn json_or_default<T: DeserializeOwned + Default>(&self) -> Result<T, Problem> {
        if self.body.is_empty() {
            return Ok(T::default());
        }
        self.json()
    }

    /// Returns a path parameter without decoding it.
    fn segment(&self, wanted: &str) -> &str {
        let segments = self.operation.path.split('/').zip(self.parts.uri.path().split('/'));
        segments
            .filter_map(|(pattern, segment)| {
                let name = pattern.strip_prefix('{')?.strip_suffix('}')?;
                (name == wanted).then_some(segment)
            })
            .next()
            .expect("the route has this path parameter")
    }

    /// Returns a path parameter that must be a valid name.
    pub(crate) fn name(&self, wanted: &str) -> Result<String, Problem> {
        name_in_path(wanted, self.segment(wanted))
    }

    /// Returns a path parameter as decoded text.
    pub(crate) fn text(&self, wanted: &str) -> Result<String, Problem> {
        text_in_path(wanted, self.segment(wanted))
    }

    /// Returns a path parameter as a seq. Fails with 400 if it is not a number. A number without a message gets 404
    /// later.
    pub(crate) fn seq(&self, wanted: &str) -> Result<Seq, Problem> {
        seq_in_path(wanted, self.segment(wanted))
    }

    /// Returns a path parameter as a node id. Fails with 400 if it is not a number.
    pub(crate) fn node(&self, wanted: &str) -> Result<u64, Problem> {
        number(self.segment(wanted))
            .ok_or_else(|| Problem::bad_request(format!("the node's {wanted} in the path must be a number")))
    }

    /// Parses the query string. Fails with 400 on a parameter that the operation does not declare.
    pub(crate) fn params(&self) -> Result<Params, Problem> {
        Params::parse(self.parts.uri.query(), &self.operation.query)
    }

    /// Returns the caller whom `/mcp` has admitted if one of its tools makes this request, or else the one that the headers
    /// name. A client cannot set an extension.
    fn caller(&self) -> Result<Result<Caller, Problem>, Problem> {
        match self.parts.extensions.get::<Admitted>() {
            Some(admitted) => Ok(Ok(admitted.caller.clone())),
            None => credentials::caller(&self.app.accounts, &self.parts.headers),
        }
    }

    /// Parses the headers and query string of a write.
    pub(crate) fn write_intent(&self) -> Result<WriteIntent, Problem> {
        self.write_intent_of(&self.params()?)
    }

    /// Like `write_intent`, for a handler that has already parsed the query string to read other parameters.
    pub(crate) fn write_intent_of(&self, params: &Params) -> Result<WriteIntent, Problem> {
        headers::check_read_headers(&self.parts.headers)?;
        Ok(WriteIntent {
            caller: self.caller()?,
            conditions: headers::conditions(&self.parts.headers)?,
            idempotency_key: headers::idempotency_key(&self.parts.headers)?.filter(|_| self.operation.stores_key()),
            fingerprint_body: None,
            is_anonymous: false,
            options: WriteOptions {
                deadline: self.deadline()?,
                redirect: params.flag("redirect")?,
            },
        })
    }

    /// Parses the headers of a read and its `level` parameter.
    pub(crate) fn read_intent(&self, params: &Params) -> Result<ReadIntent, Problem> {
        let level = match params.get("level") {
            None | Some("linearizable") => Level::Linearizable,
            Some("local") => Level::Local,
            Some(_) => return Err(Problem::bad_request("`level` must be `linearizable` or `local`")),
        };
        headers::check_write_headers(&self.parts.headers)?;
        let min_position = headers::position(&self.parts.headers, &crate::http::header_names::X_MIN_POSITION)?;
        Ok(ReadIntent {
            caller: self.caller()?,
            options: ReadOptions {
                deadline: self.deadline()?,
                level,
                min_position,
            },
        })
    }

    /// Parses the headers and query string of an ephemeral update, which is not stored. The caller is looked up in this
    /// node's state.
    pub(crate) fn ephemeral_intent(&self) -> Result<ReadIntent, Problem> {
        let headers = &self.parts.headers;
        self.params()?;
        headers::no_conditions(headers)?;
        headers::idempotency_key(headers)?;
        headers::check_read_headers(headers)?;
        Ok(ReadIntent {
            caller: credentials::caller(&self.app.accounts, headers)?,
            options: ReadOptions {
                deadline: self.deadline()?,
                level: Level::Local,
                min_position: None,
            },
        })
    }

    /// Returns the request's bearer token as plain text.
    pub(crate) fn token(&self) -> Option<String> {
        let value = self.parts.headers.get(header::AUTHORIZATION)?.to_str().ok()?;
        credentials::bearer(value).map(str::to_owned)
    }

    /// Admits a sign-in. It needs no token, but a token that is sent must be valid, as on every route. The node then
    /// acts as root to look up the password hash and to propose the session.
    pub(crate) async fn admit_sign_in(&self, mut intent: WriteIntent) -> Result<WriteIntent, Problem> {
        if self.parts.headers.contains_key(header::AUTHORIZATION) {
            self.authenticate(&intent.caller?, intent.options.deadline).await?;
        }
        intent.caller = Ok(Caller::Root);
        intent.is_anonymous = true;
        Ok(intent)
    }

    /// Returns the context for a step of a sign-in that has no caller and proposes no command of the client's.
    pub(crate) fn anonymous(&self) -> Result<Context<'_>, Problem> {
        Ok(Context {
            caller: Caller::Root,
            is_anonymous: true,
            deadline: self.deadline()?,
            request: self,
        })
    }

    /// Fails with 401 if the caller is unknown. Commands and queries authenticate their caller themselves, so this is
    /// for requests that run neither.
    pub(crate) async fn authenticate(&self, caller: &Caller, deadline: Instant) -> Result<(), Problem> {
        Ok(self.app.authenticate(self, caller, deadline).await?)
    }

    pub(crate) fn timeout(&self) -> Result<Duration, Problem> {
        headers::timeout(&self.parts.headers, self.app.limits.request_timeout)
    }

    pub(crate) fn deadline(&self) -> Result<Instant, Problem> {
        Ok(deadline_within(self.timeout()?))
    }

    /// Returns the URL of an entity in this route's collection.
    pub(crate) fn location_of(&self, last: &str) -> String {
        let last = percent::encode(last);
        [self.parts.uri.path().trim_end_matches('/'), "/", last.as_str()].concat()
    }

    pub(crate) fn path_and_query(&self) -> &str {
        self.parts.uri.path_and_query().map_or("/", |both| both.as_str())
    }
}

pub(crate) fn text_in_path(what: &str, segment: &str) -> Result<String, Problem> {
    percent::decode(segment.as_bytes())
        .ok_or_else(|| Problem::bad_request(format!("the {what} in the path is not percent-encoded UTF-8")))
}

pub(crate) fn name_in_path(what: &str, segment: &str) -> Result<String, Problem> {
    let name = text_in_path(what, segment)?;
    checks::name(what, &name)?;
    Ok(name)
}

pub(crate) fn seq_in_path(what: &str, segment: &str) -> Result<Seq, Problem> {
    number(segment)
        .map(Seq)
        .ok_or_else(|| Problem::bad_request(format!("the {what} in the path must be a number")))
}

/// Returns the deadline for a time-out that starts now, so the time spent receiving a slow body does not count. A small
/// margin is subtracted so that the response arrives within the time-out.
pub(crate) fn deadline_within(timeout: Duration) -> Instant {
    Instant::now() + timeout - (timeout / 10).min(RESPONSE_MARGIN)
}

impl WriteIntent {
    pub(crate) fn caller(&self) -> Result<Caller, Problem> {
        self.caller.clone()
    }

    pub(crate) fn deadline(&self) -> Instant {
        self.options.deadline
    }

    pub(crate) fn has_key(&self) -> bool {
        self.idempotency_key.is_some()
    }

    pub(crate) fn set_fingerprint_body(&mut self, body: Bytes) {
        self.fingerprint_body = Some(body);
    }

    /// Adopts the idempotency key of `stranger`, an unauthenticated sign-up request. The command is proposed as root,
    /// so the key is hashed with the user name and prefixed to avoid colliding with root's own keys.
    pub(crate) fn with_sign_up_key(self, stranger: &Self, name: &str) -> Self {
        let key = stranger.idempotency_key.as_ref();
        let idempotency_key = key.map(|key| format!("sign-up-{}", token::hex_digest(&[name, key])));
        Self {
            idempotency_key,
            ..self
        }
    }

    /// Authenticates the caller early, for a write that does expensive work before it is proposed. Call this after all
    /// validation, because 400 takes precedence over 401.
    pub(crate) async fn authenticated(self, call: &Call) -> Result<Self, Problem> {
        let caller = self.caller?;
        call.authenticate(&caller, self.options.deadline).await?;
        Ok(Self {
            caller: Ok(caller),
            ..self
        })
    }

    /// Returns the service's view of the write. Fails with 401 if the headers name no caller.
    pub(crate) fn into_context(self, call: &Call) -> Result<(Context<'_>, WriteTerms), Problem> {
        let context = Context {
            caller: self.caller?,
            is_anonymous: self.is_anonymous,
            deadline: self.options.deadline,
            request: call,
        };
        let idempotency = self.idempotency_key.map(|key| {
            let request = fingerprint::Request {
                method: &call.parts.method,
                path: call.parts.uri.path(),
                query: call.parts.uri.query(),
                conditions: &self.conditions,
                body: self.fingerprint_body.as_ref().unwrap_or(&call.body),
            };
            Idempotency {
                key,
                fingerprint: fingerprint::of(&request),
            }
        });
        let terms = WriteTerms {
            conditions: self.conditions,
            idempotency,
            redirect: self.options.redirect,
        };
        Ok((context, terms))
    }
}

impl ReadIntent {
    /// Returns the service's view of the read. Fails with 401 if the headers name no caller.
    pub(crate) fn into_context(self, call: &Call) -> Result<(Context<'_>, Consistency), Problem> {
        let ReadOptions {
            deadline,
            level,
            min_position,
        } = self.options;
        let context = Context {
            caller: self.caller?,
            is_anonymous: false,
            deadline,
            request: call,
        };
        Ok((context, Consistency { level, min_position }))
    }

    /// Authenticates the caller, for a read that runs no query that would do so. Call this after all validation,
    /// because 400 takes precedence over 401.
    pub(crate) async fn authenticated(self, call: &Call) -> Result<Self, Problem> {
        let caller = self.caller?;
        call.authenticate(&caller, self.options.deadline).await?;
        Ok(Self {
            caller: Ok(caller),
            ..self
        })
    }

    pub(crate) fn caller(&self) -> Result<Caller, Problem> {
        self.caller.clone()
    }

    /// Makes the read run as root, for a request that is authorized by something other than its headers.
    pub(crate) fn into_root(self) -> Self {
        Self {
            caller: Ok(Caller::Root),
            ..self
        }
    }

    /// Makes the read wait until this node has applied `position`, at which a client wants to resume. If a minimum
    /// position is already set, the later one applies.
    pub(crate) fn wait_for(&mut self, position: Position) {
        let later = match self.options.min_position {
            Some(other) if (other.epoch, other.revision) > (position.epoch, position.revision) => other,
            _ => position,
        };
        self.options.min_position = Some(later);
    }
}
