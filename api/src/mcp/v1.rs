//! Calls the handlers of `/v1` inside the node, for the caller of `/mcp`. So a tool passes the same checks as a route.

use std::fmt::{Display, Write as _};
use std::pin::pin;
use std::sync::{Arc, Mutex};

use axum::response::Response;
use bytes::Bytes;
use http::{HeaderName, HeaderValue, Request, header};
use http_body_util::BodyExt;
use quorate_client::endpoint::Endpoint;
use quorate_client::wire;
use quorate_service::admission::budget::LARGE_BYTES;
use quorate_service::admission::concurrency::Class;
use quorate_service::admission::offload::{self, Offload};
use quorate_service::auth::assistants::Admitted;
use quorate_state_machine::{GetSummaries, RoomId};
use serde::de::DeserializeOwned;

use super::Shared;
use super::failure::Failure;
use crate::http::credentials;
use crate::http::header_names::{IDEMPOTENCY_KEY, REQUEST_TIMEOUT_MS};
use crate::http::percent;
use crate::http::problem::Problem;
use crate::http::request::{Call, Handler};
use crate::render::views;

/// The headers that a handler gets from the request to `/mcp`. The token only says whose limits apply.
const PASSED_ON: [HeaderName; 3] = [
    header::AUTHORIZATION,
    REQUEST_TIMEOUT_MS,
    HeaderName::from_static("x-forwarded-for"),
];

/// A request to `/v1`.
pub(super) struct Target {
    method: http::Method,
    pattern: &'static str,
    uri: String,
}

impl Target {
    pub(super) fn new<Body, Answer, const N: usize>(endpoint: Endpoint<Body, Answer, N>, values: [&str; N]) -> Self {
        let mut values = values.into_iter();
        let fill = |segment: &str| match segment.starts_with('{') {
            true => percent::encode(values.next().expect("an endpoint counts its parameters")).to_string(),
            false => segment.to_owned(),
        };
        Self {
            uri: Vec::from_iter(endpoint.path.split('/').map(fill)).join("/"),
            method: endpoint.method,
            pattern: endpoint.path,
        }
    }

    /// Adds a query parameter.
    pub(super) fn with(mut self, name: &str, value: impl Display) -> Self {
        let separator = if self.uri.contains('?') { '&' } else { '?' };
        write!(self.uri, "{separator}{name}={}", percent::encode(&value.to_string())).expect("a string can grow");
        self
    }

    /// Adds a query parameter once for each value, so not at all for `None`.
    pub(super) fn with_each(self, name: &str, values: impl IntoIterator<Item = impl Display>) -> Self {
        values.into_iter().fold(self, |target, value| target.with(name, value))
    }
}

pub(super) struct V1 {
    pub(super) shared: Arc<Shared>,
    pub(super) admitted: Admitted,
    /// The request to `/mcp`. It holds its permit until the tool has ended.
    whole: Call,
}

impl V1 {
    pub(super) fn new(shared: Arc<Shared>, whole: Call, admitted: Admitted) -> Self {
        Self {
            shared,
            admitted,
            whole,
        }
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, target: Target) -> Result<T, Failure> {
        let (call, handler) = self.read_call(target)?;
        parse(run(call, handler).await?).await
    }

    /// Like `get`, but returns `None` for what does not exist or is hidden from the caller.
    pub(super) async fn find<T: DeserializeOwned>(&self, target: Target) -> Result<Option<T>, Failure> {
        match self.get(target).await {
            Err(failure) if failure.is_hidden() => Ok(None),
            other => other.map(Some),
        }
    }

    /// Returns the entries of the overview for these rooms. The route itself would page through all rooms of the user,
    /// also those that an assistant must not know of.
    pub(super) async fn summaries<T: DeserializeOwned>(&self, ids: Vec<u64>) -> Result<Vec<T>, Failure> {
        let (call, _) = self.read_call(Target::new(wire::GET_OVERVIEW, []))?;
        let rooms = ids.into_iter().map(RoomId).collect();
        let reading = async {
            let read = call
                .read(call.read_intent(&call.params()?)?, GetSummaries { rooms })
                .await?;
            let parse = |summary| Ok(serde_json::from_slice(&views::summary(summary).finish())?);
            read.answer.into_iter().map(parse).collect::<Result<Vec<T>, Failure>>()
        };
        offload::run(pin!(reading), &call.offload, None).await
    }

    /// Writes under an idempotency key, with which the node itself repeats the command after a failover.
    pub(super) async fn write(&self, target: Target, key: Option<String>, body: Bytes) -> Result<Response, Failure> {
        let (mut call, handler) = self.call(target, body)?;
        let key = key.unwrap_or_else(|| uuid::Uuid::new_v4().to_string());
        let key = HeaderValue::try_from(key).expect("a tool's key is ASCII");
        call.parts.headers.insert(IDEMPOTENCY_KEY, key);
        let permit = credentials::acquire_permit(&call.app, Class::Write, &call.parts.headers).await?;
        call.permit = Mutex::new(Some(permit));
        run(call, handler).await
    }

    /// Returns the address of a room in the chat page.
    pub(super) fn link(&self, room: &str) -> String {
        let settings = self.whole.app.settings();
        let base = settings.public_url.as_deref().unwrap_or_default();
        format!("{}/#/room/{}", base.trim_end_matches('/'), percent::encode(room))
    }

    /// A local read is as new as a linearizable one here, because admitting the caller took a linearizable read.
    fn read_call(&self, target: Target) -> Result<(Call, &Handler), Failure> {
        self.call(target.with("level", "local"), Bytes::new())
    }

    fn call(&self, target: Target, body: Bytes) -> Result<(Call, &Handler), Failure> {
        let mut routes = self.shared.routes.iter();
        let route = routes.find(|(operation, _)| operation.path == target.pattern && operation.method == target.method);
        let (operation, handler) = route.expect("every endpoint has a route");
        let (mut parts, ()) = Request::new(()).into_parts();
        parts.method = target.method;
        parts.uri = (target.uri.parse()).map_err(|_| Failure::arguments("an argument is too long"))?;
        for name in PASSED_ON {
            for value in self.whole.parts.headers.get_all(&name) {
                parts.headers.append(name.clone(), value.clone());
            }
        }
        parts.extensions = self.whole.parts.extensions.clone();
        parts.extensions.insert(self.admitted.clone());
        let call = Call {
            app: Arc::clone(&self.whole.app),
            operation: Arc::clone(operation),
            parts,
            request_id: self.whole.request_id.clone(),
            permit: Mutex::default(),
            offload: Arc::new(Offload::new(body.len() > LARGE_BYTES)),
            body,
            step: None,
        };
        Ok((call, handler))
    }
}

async fn run(call: Call, handler: &Handler) -> Result<Response, Failure> {
    let long = Arc::clone(&call.offload);
    Ok(offload::run(pin!(handler(call)), &long, None).await?)
}

pub(super) async fn parse<T: DeserializeOwned>(response: Response) -> Result<T, Failure> {
    let body = response.into_body().collect().await;
    let body = (body.map_err(|_| Problem::internal("a route's answer broke off: this is a bug", false))?).to_bytes();
    let is_long = body.len() > offload::HUGE_BYTES;
    Ok(offload::block_in_place_if(is_long, || serde_json::from_slice(&body))?)
}
