//! Runs one operation of a transaction, called a step. A step uses the operation's normal handler, so its checks and
//! response are the same as for a separate request. Only `write` differs: it passes the command to the transaction and
//! waits for the outcome.

use std::sync::{Arc, Mutex};

use axum::response::Response;
use bytes::Bytes;
use http::uri::PathAndQuery;
use http::{Request, header};
use quorate_service::dispatch::Committed;
use quorate_state_machine::Command;
use quorate_state_machine::engine::apply::Response as Done;
use serde_json::value::RawValue;
use tokio::sync::oneshot;

use crate::http::header_names::{REQUEST_TIMEOUT_MS, X_USER};
use crate::http::json::bodies::TxnOperation;
use crate::http::operation::{BodyKind, Operation, RouteKind};
use crate::http::problem::Problem;
use crate::http::request::{Call, Handler, HandlerFuture};

type Outcome = Result<Committed<Done>, Problem>;

/// A route that may be used in a transaction.
pub(crate) struct Route {
    operation: Arc<Operation>,
    handler: Handler,
}

/// The handler's end of the channel to its transaction.
pub(crate) struct Step {
    /// Locked only to take the sender out, never across an await.
    sender: Mutex<Option<oneshot::Sender<Submitted>>>,
}

struct Submitted {
    command: Command,
    outcome: oneshot::Sender<Outcome>,
}

/// A handler that has passed its command to the transaction and waits for the outcome. Dropping it cancels the handler.
pub(crate) struct PausedHandler {
    handler: HandlerFuture,
    outcome: oneshot::Sender<Outcome>,
}

impl Route {
    pub(crate) fn new(operation: Arc<Operation>, handler: Handler) -> Self {
        Self { operation, handler }
    }

    fn matches(&self, method: &str, path: &str) -> bool {
        let (pattern, path) = (self.operation.path.split('/'), path.split('/'));
        self.operation.method == method
            && pattern.clone().count() == path.clone().count()
            && pattern
                .zip(path)
                .all(|(own, given)| own == given || own.starts_with('{'))
    }

    /// Builds the step's request as if the transaction's caller had sent it separately, without an idempotency key or
    /// conditions.
    fn call(
        &self,
        whole: &Call,
        target: PathAndQuery,
        body: Option<Box<RawValue>>,
        step: Step,
    ) -> Result<Call, Problem> {
        let body = match (self.operation.rule, body) {
            (RouteKind::Write(BodyKind::Unused), Some(_)) => {
                return Err(Problem::bad_request("this operation takes no body: omit `body`"));
            }
            (RouteKind::Write(BodyKind::Json | BodyKind::MergePatch), None) => {
                return Err(Problem::bad_request("this operation needs a body"));
            }
            (_, body) => body.map_or(Bytes::new(), |body| String::from(Box::<str>::from(body)).into()),
        };
        let (mut parts, ()) = Request::new(()).into_parts();
        (parts.method, parts.uri) = (self.operation.method.clone(), target.into());
        for name in [header::AUTHORIZATION, X_USER, REQUEST_TIMEOUT_MS] {
            if let Some(value) = whole.parts.headers.get(&name) {
                parts.headers.insert(name, value.clone());
            }
        }
        Ok(Call {
            app: Arc::clone(&whole.app),
            operation: Arc::clone(&self.operation),
            parts,
            body,
            request_id: whole.request_id.clone(),
            permit: Mutex::default(),
            offload: Arc::clone(&whole.offload),
            step: Some(step),
        })
    }
}

/// Runs the handler of one operation until it produces its command. Nothing is proposed yet.
pub(crate) async fn begin(
    routes: &[Route],
    whole: &Call,
    operation: TxnOperation,
) -> Result<(Command, PausedHandler), Problem> {
    let (method, path, body) = (operation.method.as_str(), &operation.path, operation.body);
    // Require the parsed path to equal the input, because the parser would silently drop a `#fragment`.
    let target = path
        .parse::<PathAndQuery>()
        .ok()
        .filter(|target| target.as_str() == path);
    let target = target.ok_or_else(|| Problem::bad_request("path must be percent-encoded, as in a URL"))?;
    let route = routes.iter().find(|route| route.matches(method, target.path()));
    let route =
        route.ok_or_else(|| Problem::bad_request(format!("{method} on this path is not allowed in a transaction")))?;
    let (way, handed) = oneshot::channel();
    let step = Step {
        sender: Mutex::new(Some(way)),
    };
    let mut handling = (route.handler)(route.call(whole, target, body, step)?);
    tokio::select! {
        biased;
        ended = &mut handling => Err(ended.err().unwrap_or_else(internal_error)),
        handed = handed => {
            let Submitted { command, outcome } = handed.map_err(|_| internal_error())?;
            Ok((command, PausedHandler { handler: handling, outcome }))
        }
    }
}

impl PausedHandler {
    /// Resumes the handler with `outcome` and returns the operation's response.
    pub(crate) async fn finish(self, outcome: Outcome) -> Result<Response, Problem> {
        self.outcome.send(outcome).map_err(|_| internal_error())?;
        self.handler.await
    }
}

impl Step {
    pub(crate) async fn submit(&self, command: Command) -> Outcome {
        let way = self
            .sender
            .lock()
            .expect("nothing panics while it holds the lock")
            .take();
        let (outcome, decided) = oneshot::channel();
        let handed = Submitted { command, outcome };
        way.ok_or_else(internal_error)?
            .send(handed)
            .map_err(|_| internal_error())?;
        decided.await.map_err(|_| internal_error())?
    }
}

impl Call {
    /// Fails with 400 if this call is part of a transaction. `what` names the feature that is not allowed there.
    pub(crate) fn refuse_in_transaction(&self, what: &str) -> Result<(), Problem> {
        match self.step {
            Some(_) => Err(Problem::bad_request(format!("{what} is not allowed in a transaction"))),
            None => Ok(()),
        }
    }
}

fn internal_error() -> Problem {
    Problem::internal(
        "an operation of the transaction did not produce exactly one write: this is a bug",
        false,
    )
}
