//! One request as its handler sees it: the parameters, and reads and writes that wait out an election.
//!
//! Matrix clients show an error, or pause for seconds, after one failed request. So this API repeats a read or a write
//! itself while the cluster has no leader. Each write is safe to repeat: it has a transaction id, gets an idempotency
//! key, or only sets a value.

use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::RawPathParams;
use axum::response::Response;
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};
use quorate_service::Service;
use quorate_service::admission::client_address;
use quorate_service::admission::offload::Offload;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::context::{Context, Request};
use quorate_service::dispatch::{Committed, Consistency, WriteTerms};
use quorate_service::error::{Error as ServiceError, Kind};
use quorate_service::replica::Level;
use quorate_state_machine::engine::apply::Response as Done;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::engine::version::{GetVersion, HOW_TO_RAISE};
use quorate_state_machine::matrix::{EventId, Point, ReadMatrix, Snapshot, ids};
use quorate_state_machine::policy::Rights;
use quorate_state_machine::{Caller, Command, Conditions, Idempotency, RoomId, TypedCommand, TypedQuery};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::app::App;
use crate::app_services::AppService;
use crate::error::Error;

/// The first cluster version with the Matrix API.
const FIRST_VERSION: u32 = 5;
/// How long a request waits for a leader. It then fails with 503, or with 504 if a write may have been applied.
const OUTAGE_WAIT_MAX: Duration = Duration::from_secs(20);
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// The first size of a response's buffer. It holds a sync with one short message.
const REPLY_BYTES: usize = 1 << 10;

pub(crate) type Reply = Result<Response, Error>;
type Reading<'a, T> = dyn Fn(&Snapshot<'_>) -> Result<T, Stop> + Sync + 'a;

pub(crate) fn reply(body: impl Serialize) -> Reply {
    let mut json = Vec::with_capacity(REPLY_BYTES);
    serde_json::to_writer(&mut json, &body)
        .map_err(|error| Error::new(StatusCode::INTERNAL_SERVER_ERROR, "M_UNKNOWN", error))?;
    let mut response = Response::new(Body::from(json));
    let kind = HeaderValue::from_static("application/json");
    response.headers_mut().insert(header::CONTENT_TYPE, kind);
    Ok(response)
}

pub(crate) fn reply_empty() -> Reply {
    reply(serde_json::Map::new())
}

pub(crate) struct Call<'a> {
    pub(crate) app: &'a App,
    pub(crate) service: &'a Service,
    /// It is empty in the OAuth of assistants.
    pub(crate) server_name: &'a str,
    pub(crate) id: String,
    /// The caller whom the token claims to be, or the error for an endpoint that needs one.
    pub(crate) caller: Result<Caller, Error>,
    pub(crate) app_service: Option<Arc<AppService>>,
    pub(crate) parts: Parts,
    pub(crate) path: RawPathParams,
    pub(crate) query: Vec<(String, String)>,
    pub(crate) body: Bytes,
    /// The unread body of an upload. The lock is held only to take it or to put it back.
    pub(crate) upload: Mutex<Option<Body>>,
    pub(crate) offload: Offload,
    /// The most events that a page or a timeline may have. It is lowered if the response was too large.
    pub(crate) events_max: usize,
}

impl Request for Call<'_> {
    fn id(&self) -> &str {
        &self.id
    }

    fn address(&self) -> Option<IpAddr> {
        client_address::of(&self.parts, &self.service.accounts.trusted_proxies)
    }

    /// Leaves out the query, which may hold the access token.
    fn path_and_query(&self) -> &str {
        self.parts.uri.path()
    }

    fn room(&self) -> Option<String> {
        None
    }

    fn offload(&self) -> &Offload {
        &self.offload
    }
}

impl Call<'_> {
    pub(crate) fn is_for_assistants(&self) -> bool {
        crate::oauth::assistants::has_path(self.parts.uri.path())
    }

    /// Returns a part of the path, or an empty text if the route has no such part.
    pub(crate) fn segment(&self, name: &str) -> &str {
        self.path
            .iter()
            .find(|(own, _)| *own == name)
            .map_or("", |(_, value)| value)
    }

    pub(crate) fn param(&self, name: &str) -> Option<&str> {
        self.query
            .iter()
            .find(|(own, _)| own == name)
            .map(|(_, value)| value.as_str())
    }

    pub(crate) fn parsed<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>, Error> {
        let parse = |text: &str| {
            text.parse()
                .map_err(|_| Error::invalid(format!("the parameter `{name}` is malformed")))
        };
        self.param(name).map(parse).transpose()
    }

    /// Parses the body. An empty body counts as an empty object.
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let text = str::from_utf8(&self.body).map_err(|_| Error::bad_request("M_NOT_JSON", "the body is not UTF-8"))?;
        parse_json(if text.trim().is_empty() { "{}" } else { text })
    }

    /// Parses the body as the content of an event or of account data.
    pub(crate) fn content(&self) -> Result<serde_json::Value, Error> {
        self.json().map(serde_json::Value::Object)
    }

    pub(crate) fn take_upload(&self) -> Option<Body> {
        self.upload
            .lock()
            .expect("nothing panics while it holds the lock")
            .take()
    }

    /// Parses a room id. One of another form or server stands for a room that does not exist.
    pub(crate) fn parse_room(&self, id: &str) -> Result<RoomId, Error> {
        match id.starts_with('!') {
            true => Ok(ids::parse_room_id(id, self.server_name)
                .filter(|room| room.0 > 0)
                .unwrap_or(RoomId(u64::MAX))),
            false => Err(Error::invalid("a room id must begin with `!`")),
        }
    }

    pub(crate) fn room_in_path(&self) -> Result<RoomId, Error> {
        self.parse_room(self.segment("room"))
    }

    pub(crate) fn room_id(&self, room: RoomId) -> String {
        ids::room_id(room, self.server_name)
    }

    /// Returns the room in the path, and the point of the event. An unknown id gives a point that no event has.
    pub(crate) fn event_in_path(&self) -> Result<(RoomId, Point), Error> {
        let room = self.room_in_path()?;
        Ok((
            room,
            EventId::parse_in(room, self.segment("event")).unwrap_or(Point::END),
        ))
    }

    pub(crate) async fn own_id(&self) -> Result<String, Error> {
        self.read_local(false, |state| Ok(state.user_id(state.me())?)).await
    }

    /// Refuses a path that names another user than the caller.
    pub(crate) async fn check_own_path(&self) -> Result<(), Error> {
        match self.own_id().await? == self.segment("user") {
            true => Ok(()),
            false => Err(Error::forbidden("you may do this only for yourself")),
        }
    }

    /// Returns a context for one attempt as the signed-in caller.
    pub(crate) fn context(&self) -> Result<Context<'_>, Error> {
        Ok(self.context_of(self.caller.clone()?))
    }

    pub(crate) fn context_of(&self, caller: Caller) -> Context<'_> {
        Context {
            caller,
            is_anonymous: false,
            ..self.anonymous()
        }
    }

    /// Returns a context for one attempt in which the node acts for a client that has not signed in.
    pub(crate) fn anonymous(&self) -> Context<'_> {
        Context {
            caller: Caller::Root,
            is_anonymous: true,
            deadline: Instant::now() + self.service.limits.request_timeout,
            request: self,
        }
    }

    /// Repeats an attempt while the cluster has no leader. Each attempt gets the context with a new deadline.
    pub(crate) async fn retry<'c, T, F: Future<Output = Result<T, ServiceError>>>(
        &'c self,
        context: Context<'c>,
        attempt: impl Fn(Context<'c>) -> F,
    ) -> Result<T, Error> {
        let (give_up_at, mut unknown) = (Instant::now() + OUTAGE_WAIT_MAX, None);
        loop {
            let (caller, is_anonymous) = (context.caller.clone(), context.is_anonymous);
            let error = match attempt(Context {
                caller,
                is_anonymous,
                ..self.anonymous()
            })
            .await
            {
                Ok(done) => return Ok(done),
                Err(error) if error.refusal_code().is_some() => return Err(error.into()),
                Err(error) => error,
            };
            let is_outage =
                matches!(error.kind, Kind::NoLeader | Kind::NotReady | Kind::CommitUnknown) && error.cause.is_none();
            if !is_outage || Instant::now() >= give_up_at || self.service.closing.is_cancelled() {
                // A later error must not claim that nothing was written.
                return Err(unknown.unwrap_or(error).into());
            }
            unknown = unknown.or(error.outcome_unknown.then_some(error));
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Runs a query. Only the leader's state may refuse it, because this node may lack the caller's latest write.
    pub(crate) async fn query<Q: TypedQuery>(
        &self,
        context: Context<'_>,
        level: Level,
        question: impl Fn() -> Q + Sync,
    ) -> Result<Q::Answer, Error> {
        let (service, question) = (self.service, &question);
        let read = async move |context: Context<'_>| {
            let read = |level| {
                service.read(
                    &context,
                    Consistency {
                        level,
                        min_position: None,
                    },
                    question(),
                )
            };
            match read(level).await {
                Err(error) if error.position.is_some() && level != Level::Linearizable => {}
                answered => return answered.map(|read| read.answer),
            }
            read(Level::Linearizable).await.map(|read| read.answer)
        };
        self.retry(context, |context| read(context)).await
    }

    /// Reads the latest state as the caller. `is_long` says whether the function may read hundreds of rows.
    pub(crate) async fn read<T: Send>(
        &self,
        is_long: bool,
        read: impl Fn(&Snapshot<'_>) -> Result<T, Stop> + Send + Sync,
    ) -> Result<T, Error> {
        self.read_in(self.context()?, Level::Linearizable, is_long, &read).await
    }

    /// Like [`Self::read`], but from this node's state, which needs no leader.
    pub(crate) async fn read_local<T: Send>(
        &self,
        is_long: bool,
        read: impl Fn(&Snapshot<'_>) -> Result<T, Stop> + Send + Sync,
    ) -> Result<T, Error> {
        self.read_in(self.context()?, Level::Local, is_long, &read).await
    }

    /// Like [`Self::read`], for a client that has not signed in.
    pub(crate) async fn read_as_root<T: Send>(
        &self,
        read: impl Fn(&Snapshot<'_>) -> Result<T, Stop> + Send + Sync,
    ) -> Result<T, Error> {
        self.read_in(self.anonymous(), Level::Linearizable, false, &read).await
    }

    pub(crate) fn lacks_token(&self) -> bool {
        self.caller.as_ref().is_err_and(|error| error.code == "M_MISSING_TOKEN")
    }

    /// Like [`Self::read`], but the node reads as root for a client without a token.
    pub(crate) async fn read_public<T: Send>(
        &self,
        is_long: bool,
        read: impl Fn(&Snapshot<'_>) -> Result<T, Stop> + Send + Sync,
    ) -> Result<T, Error> {
        let context = if self.lacks_token() {
            let key = self.address().map_or(RateKey::Anonymous, RateKey::Address);
            self.service.user_rate.check(Some(&key))?;
            self.anonymous()
        } else {
            self.context()?
        };
        self.read_in(context, Level::Linearizable, is_long, &read).await
    }

    /// Asks for a token, unless anybody could sign up and would then have the right.
    pub(crate) async fn require_token_unless(&self, has_right: fn(Rights) -> bool) -> Result<(), Error> {
        let could_sign_up = self.lacks_token() && self.service.settings().sign_up_open;
        if could_sign_up
            && self
                .read_public(false, |state| Ok(has_right(state.user_rights()?)))
                .await?
        {
            return Ok(());
        }
        self.context().map(drop)
    }

    /// Keeps the result outside the query, so that [`Self::query`] is compiled once for all of these reads.
    async fn read_in<T: Send>(
        &self,
        context: Context<'_>,
        level: Level,
        is_long: bool,
        read: &Reading<'_, T>,
    ) -> Result<T, Error> {
        let latest = Mutex::new(None);
        let replace = |result| {
            let mut latest = latest.lock().expect("nothing panics while it holds the lock");
            std::mem::replace(&mut *latest, result)
        };
        let keep = |snapshot: &Snapshot<'_>| read(snapshot).map(|result| drop(replace(Some(result))));
        self.run_reading(context, level, is_long, &keep).await?;
        Ok(replace(None).expect("a query that succeeded has run its function"))
    }

    async fn run_reading(
        &self,
        context: Context<'_>,
        level: Level,
        is_long: bool,
        read: &Reading<'_, ()>,
    ) -> Result<(), Error> {
        let question = || ReadMatrix::new(is_long, read).with_index(self.app.room_index.clone());
        self.query(context, level, question).await
    }

    pub(crate) async fn write<C: TypedCommand>(&self, command: C) -> Result<C::Answer, Error> {
        self.write_in(self.context()?, command).await
    }

    /// Returns the key that a proxy gives to `/createRoom`, so that it can repeat the request at another node.
    fn proxy_key(&self) -> Option<String> {
        let key = self.parts.headers.get("idempotency-key")?.to_str().ok()?;
        let is_valid = (1..=100).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic());
        is_valid.then(|| format!("matrix:{key}"))
    }

    pub(crate) async fn write_in<C: TypedCommand>(&self, context: Context<'_>, command: C) -> Result<C::Answer, Error> {
        Ok(self.write_any(context, command.into()).await?.into_typed::<C>()?.result)
    }

    /// Returns whether the cluster has reached this version. The leader is asked only if this node has not seen that.
    pub(crate) async fn has_version(&self, version: u32) -> Result<bool, Error> {
        for level in [Level::Present, Level::Linearizable] {
            if Box::pin(self.query(self.anonymous(), level, GetVersion::default)).await? >= version {
                return Ok(true);
            }
        }
        Ok(false)
    }

    pub(crate) async fn write_any(&self, context: Context<'_>, mut command: Command) -> Result<Committed<Done>, Error> {
        command.check()?;
        // An upgrade can be held for days, so it must not look like an outage.
        let needed = command.traits().since;
        if needed > FIRST_VERSION && !self.has_version(needed).await? {
            let why = format!("this needs cluster version {needed}: {HOW_TO_RAISE}");
            return Err(ServiceError::new(Kind::NoRoute, why).into());
        }
        let has_transaction = matches!(&command, Command::SendEvent(event) if event.transaction_id.is_some());
        let proxy_key = self
            .proxy_key()
            .filter(|_| matches!(command, Command::CreateMatrixRoom(_)));
        let idempotency = (command.takes_key() && !has_transaction).then(|| Idempotency {
            key: proxy_key.unwrap_or_else(|| format!("{:032x}", rand::random::<u128>())),
            fingerprint: 0,
        });
        let write = |context| {
            let (command, idempotency) = (command.clone(), idempotency.clone());
            async move {
                self.service
                    .write(&context, WriteTerms { idempotency, ..terms() }, command)
                    .await
            }
        };
        self.retry(context, write).await
    }
}

/// Returns the terms of a write without a key or conditions.
pub(crate) fn terms() -> WriteTerms {
    WriteTerms {
        conditions: Conditions::default(),
        idempotency: None,
        redirect: false,
    }
}

/// Parses a JSON object. The text is made canonical first, because `serde_json` alone can be made to recurse without a
/// limit.
pub(crate) fn parse_json<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    let text = Command::canonical_json(text, usize::MAX).map_err(|why| Error::bad_request("M_NOT_JSON", why))?;
    let object = text.filter(|text| text.starts_with('{'));
    let object = object.ok_or_else(|| Error::bad_request("M_BAD_JSON", "expected a JSON object"))?;
    serde_json::from_str(&object).map_err(|error| Error::bad_request("M_BAD_JSON", error))
}
