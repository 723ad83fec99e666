//! Closes open streams when their session ends or their root token is revoked.

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use futures::StreamExt;
use futures::future::BoxFuture;
use http::{HeaderMap, header};
use quorate_state_machine::{Caller, Code, GetPosition, Topic};

use crate::app::App;
use crate::auth::{accounts, token};
use crate::replica::{Level, ReadOptions};

/// Returns a future that completes as soon as this node applies the end of the caller's session. It never completes for
/// a caller without a session.
pub(crate) fn session_ended(app: &Arc<App>, caller: &Caller) -> BoxFuture<'static, ()> {
    let Caller::Session(token) = *caller else {
        return Box::pin(std::future::pending());
    };
    let app = Arc::clone(app);
    Box::pin(async move {
        let mut hints = app.replica.watch(Topic::Session(token));
        loop {
            // Reset the hint before the query. The query sees earlier changes, and later ones wake this loop.
            hints.mark_unchanged();
            if has_session_ended(&app, Caller::Session(token)).await || hints.changed().await.is_err() {
                return;
            }
        }
    })
}

/// Returns a future that completes when the request's root token is revoked. `None` if the request has a session token
/// or no token.
pub(crate) fn root_token_revoked(app: &App, headers: &HeaderMap) -> Option<BoxFuture<'static, ()>> {
    let token = accounts::bearer(headers.get(header::AUTHORIZATION)?.to_str().ok()?)?;
    let root = app.accounts.root_token.as_ref()?;
    if token::is_session_token(token) && !root.accepts(token) {
        return None;
    }
    Some(Box::pin(root.revoked(token)))
}

/// Ends an event stream when its root token is revoked. Other responses end by themselves and are not changed.
pub(crate) fn close_stream_on(withdrawn: Option<BoxFuture<'static, ()>>, response: Response) -> Response {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let is_stream = media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream"));
    match withdrawn.filter(|_| is_stream) {
        Some(withdrawn) => response.map(|body| Body::from_stream(body.into_data_stream().take_until(withdrawn))),
        None => response,
    }
}

/// Returns whether the session has ended. Returns false if the node cannot read its own state, because streams detect
/// that failure themselves.
async fn has_session_ended(app: &App, caller: Caller) -> bool {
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
