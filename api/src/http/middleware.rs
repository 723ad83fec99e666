//! The middleware around every request: request id, rate limit, concurrency permit, reading the body, calling the
//! handler, and a 500 if the handler panics.

mod access_log;
mod media_type;
mod request_meta;
mod shorter_page;
mod user_rate;

use std::panic::AssertUnwindSafe;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use axum::body::Body;
use axum::response::Response;
use futures::FutureExt;
use http::header::{self, HeaderValue};
use http::request::Parts;
use http::{Request, StatusCode, Version};
use hyper::body::Body as _;
use quorate_service::admission::body::{Received, drain, drain_in_background};
use quorate_service::admission::budget::LARGE_BYTES;
use quorate_service::admission::offload::{self, HUGE_BYTES, Offload};
use quorate_service::admission::response_budget;
use quorate_service::error::Kind;

use crate::app::App;
use crate::http::body::{self, Streamed};
use crate::http::credentials;
use crate::http::operation::{BodyKind, Operation, RatePolicy, RouteKind};
use crate::http::problem::Problem;
use crate::http::request::{Call, Handler};
use crate::streams::socket;
use request_meta::RequestMeta;

pub(crate) use access_log::AccessLog;
pub(crate) use user_rate::check_more as check_rate_of_more;

/// Handles one request, from its headers to its response.
pub(crate) async fn handle(
    app: Arc<App>,
    operation: Arc<Operation>,
    handler: Handler,
    request: Request<Body>,
) -> Response {
    let started = Instant::now();
    let rule = operation.rule;
    let (mut parts, mut body) = request.into_parts();
    if operation.takes_subprotocol_token {
        socket::copy_subprotocol_token(&mut parts.headers);
    }
    let withdrawn = match rule {
        RouteKind::Read => credentials::root_token_revoked(&app.accounts, &parts.headers),
        _ => None,
    };
    let noted = credentials::noted(&app, &parts.headers).filter(|_| operation.rate == RatePolicy::User);
    let rate = user_rate::verdict(&app, &parts, &operation).await;
    let mut meta = RequestMeta::of(&parts, &operation, rate);
    let answered = AssertUnwindSafe(admit(&app, operation, &meta, parts, &mut body, handler))
        .catch_unwind()
        .await;
    let response = match answered {
        Ok(Ok(response)) => {
            if let Some(noted) = noted {
                app.note_token_use(noted);
            }
            response
        }
        Ok(Err(problem)) => {
            match rule {
                RouteKind::Write(BodyKind::Streamed) => drain_in_background(body, meta.expects_continue),
                _ => drain(body, meta.declared_bytes, meta.expects_continue).await,
            }
            problem.into_response(&meta.request_id())
        }
        Err(_panic) => {
            // The panic hook has already reported the panic and its location.
            let is_write = matches!(rule, RouteKind::Write(_));
            Problem::internal("the request failed because of a bug in this node", is_write)
                .into_response(&meta.request_id())
        }
    };
    let counted = count_response(&app, &meta, response).await;
    let mut response = counted.unwrap_or_else(|problem| problem.into_response(&meta.request_id()));
    let is_bare = |challenge: &HeaderValue| challenge == "Bearer";
    if response.status() == StatusCode::UNAUTHORIZED
        && meta.has_token
        && response.headers().get(header::WWW_AUTHENTICATE).is_none_or(is_bare)
    {
        // RFC 6750, section 3.1.
        let challenge = HeaderValue::from_static("Bearer error=\"invalid_token\"");
        response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
    }
    // A transaction takes several rate-limit tokens, so its handler returns a newer rate-limit result, which replaces
    // the first one.
    meta.rate = response.extensions_mut().remove().or(meta.rate);
    meta.add_common_headers(&app, response.headers_mut());
    meta.record(&app, response.status().as_u16(), started.elapsed());
    credentials::close_stream_on(withdrawn, response)
}

/// Reads the request's body, acquires a permit and calls the handler.
async fn admit(
    app: &Arc<App>,
    operation: Arc<Operation>,
    meta: &RequestMeta,
    mut parts: Parts,
    body: &mut Body,
    handler: Handler,
) -> Result<Response, Problem> {
    // The list of nodes tells an operator why this one does not serve.
    if !matches!(meta.rule, RouteKind::Probe) && operation.path != "/v1/cluster" {
        let refusal = |why| Problem::new(Kind::NotReady, format!("this node serves no clients: {why}"));
        app.replica.may_serve().map_err(refusal)?;
    }
    // Check the limits before doing any work.
    meta.rate.map_or(Ok(()), |verdict| app.user_rate.enforce(verdict))?;
    let class = operation.class;
    class.map_or(Ok(()), |class| app.concurrency.check_capacity(class))?;
    let mut lent = None;
    let Received { bytes, share: _share } = match meta.rule {
        RouteKind::Probe => Received::default(),
        RouteKind::Read => {
            if parts.version == Version::HTTP_2 {
                // Drop the body of a read request. It is ignored, and its bytes would otherwise stay in memory until
                // the response.
                *body = Body::empty();
            }
            Received::default()
        }
        RouteKind::Write(BodyKind::Streamed) => {
            let body = Arc::new(tokio::sync::Mutex::new(std::mem::take(body)));
            lent = Some(Arc::clone(&body));
            parts.extensions.insert(Streamed {
                body,
                declared_bytes: meta.declared_bytes,
            });
            Received::default()
        }
        RouteKind::Write(rule) => {
            media_type::check(&parts.headers, rule, body.is_end_stream())?;
            body::read(body, meta.declared_bytes, operation.body_bytes_max, app, &parts).await?
        }
    };
    // Take the permit only after reading, so that slow bodies cannot lock out complete requests.
    let permit = match class {
        Some(class) => Some(credentials::acquire_permit(app, class, &parts.headers).await?),
        None => None,
    };
    let long = Arc::new(Offload::new(bytes.len() > LARGE_BYTES));
    let call = Call {
        app: Arc::clone(app),
        operation,
        parts,
        body: bytes,
        request_id: meta.request_id(),
        permit: Mutex::new(permit),
        offload: Arc::clone(&long),
        step: None,
    };
    let mut caller_permit = None;
    if call.body.len() > LARGE_BYTES {
        authenticate_before_parsing(&call).await?;
        let timeout = call.timeout().unwrap_or(app.limits.request_timeout);
        caller_permit = app.long_work.acquire_for_body(call.body.len(), timeout).await?;
    }
    let answered = offload::run(pin!(shorter_page::handle(handler, call)), &long, caller_permit).await;
    if let Some(rest) = lent.and_then(Arc::into_inner) {
        *body = rest.into_inner();
    }
    answered
}

/// Authenticates the caller before a huge body is parsed. Smaller bodies are parsed first, because the API reports a
/// 400 before a 401.
async fn authenticate_before_parsing(call: &Call) -> Result<(), Problem> {
    let headers = &call.parts.headers;
    let needs_no_caller = match call.operation.rate {
        RatePolicy::SignIn | RatePolicy::SecretUrl => true,
        RatePolicy::SignUp => credentials::is_sign_up(&call.app, headers),
        RatePolicy::User | RatePolicy::KnownUser | RatePolicy::UserOrLink | RatePolicy::Unlimited => false,
    };
    if call.body.len() <= HUGE_BYTES || needs_no_caller {
        return Ok(());
    }
    let caller = credentials::caller(&call.app.accounts, headers)??;
    call.authenticate(&caller, call.deadline()?).await
}

/// Counts the response against the node's memory budget until it has been sent. Error responses and responses to writes
/// count only if they are large, because refusing a small one would save little memory.
async fn count_response(app: &App, meta: &RequestMeta, response: Response) -> Result<Response, Problem> {
    let (bytes, is_success) = (
        response_budget::uncounted_bytes(&response),
        response.status().is_success(),
    );
    let is_large = bytes > LARGE_BYTES;
    let counts = match meta.rule {
        RouteKind::Probe => false,
        RouteKind::Read if is_success => bytes > 0,
        _ => is_large,
    };
    if !counts {
        return Ok(response);
    }
    let claimed = || credentials::claimed(app, &meta.credentials());
    let held = response_budget::count_response(app, claimed, response).await;
    held.map_err(|error| match meta.rule {
        // The write succeeded, so do not respond with 429, which would tell the client that nothing was written.
        RouteKind::Write(_) if is_success => Problem::new(
            Kind::CommitUnknown,
            "the write was applied, but its response was dropped: this node holds too many unread responses \
             for clients",
        ),
        _ => error.into(),
    })
}
