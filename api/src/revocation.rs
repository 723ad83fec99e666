//! The end of a session, or of a root token, while something of it is still open: a stream.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use futures::StreamExt;
use futures::future::BoxFuture;
use http::{HeaderMap, header};
use quorate_state_machine::{Caller, Code, GetPosition, Topic};

use crate::app::App;
use crate::replica::{Level, ReadOptions};
use crate::{accounts, token};

/// Ends when the caller's session has ended, as far as this node knows: at once when the node applies that.
/// Never for a caller without a session.
pub(crate) fn revoked(app: &Arc<App>, caller: &Caller) -> BoxFuture<'static, ()> {
    let Caller::Session(token) = *caller else {
        return Box::pin(std::future::pending());
    };
    let app = Arc::clone(app);
    Box::pin(async move {
        let mut hints = app.replica.watch(Topic::Session(token));
        loop {
            // Before the question: what happens after it wakes us, what happened before is found by it.
            hints.mark_unchanged();
            if is_over(&app, Caller::Session(token)).await || hints.changed().await.is_err() {
                return;
            }
        }
    })
}

/// Ends when the request's root token does not count any more. None for a request with a session or without a token.
pub(crate) fn withdrawn(app: &App, headers: &HeaderMap) -> Option<BoxFuture<'static, ()>> {
    let token = accounts::bearer(headers.get(header::AUTHORIZATION)?.to_str().ok()?)?;
    let root = app.accounts.root_token.as_ref()?;
    if token::has_form(token) && !root.accepts(token) {
        return None;
    }
    Some(Box::pin(root.withdrawn(token)))
}

/// Ends a stream of events when its root token is withdrawn. Other answers end by themselves.
pub(crate) fn until(withdrawn: Option<BoxFuture<'static, ()>>, response: Response) -> Response {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let is_stream = media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream"));
    match withdrawn.filter(|_| is_stream) {
        Some(withdrawn) => response.map(|body| Body::from_stream(body.into_data_stream().take_until(withdrawn))),
        None => response,
    }
}

/// Where the node cannot tell, its own state cannot be read at all: streams find that out for themselves.
async fn is_over(app: &App, caller: Caller) -> bool {
    let options = ReadOptions {
        deadline: std::time::Instant::now() + app.limits.request_timeout,
        level: Level::Local,
        min_position: None,
    };
    let answered = app.replica.ask(caller, GetPosition, options).await;
    answered.is_ok_and(|answered| {
        answered
            .answer
            .is_err_and(|rejection| rejection.code == Code::Unauthenticated)
    })
}
