//! The way of a request: its id, its caller's rate, its place among the requests at work, its body, its handler, and
//! a 500 if that panics.

mod attended;
mod media_type;
mod noted;
mod user_rate;

use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use axum::body::Body;
use axum::response::Response;
use futures::FutureExt;
use http::header::{self, HeaderValue};
use http::request::Parts;
use http::{Request, StatusCode, Version};
use hyper::body::Body as _;

use attended::Attended;
pub(crate) use noted::Noted;
pub(crate) use user_rate::{check as check_rate, check_more as check_rate_of_more};

use crate::app::App;
use crate::body::{self, Received, Streamed};
use crate::operation::{BodyRule, Operation, Rule};
use crate::places::Class;
use crate::problem::Problem;
use crate::request::Call;
use crate::{answer, socket};

/// Runs one request from its first header to its answer.
pub(crate) async fn enter<F, Fut>(
    app: Arc<App>,
    operation: Arc<Operation>,
    handler: F,
    request: Request<Body>,
) -> Response
where
    F: FnOnce(Call) -> Fut,
    Fut: Future<Output = Result<Response, Problem>>,
{
    let started = Instant::now();
    let (route, rule) = (operation.path, operation.rule);
    let (mut parts, mut body) = request.into_parts();
    if route == socket::ROUTE {
        socket::reveal_token(&mut parts.headers);
    }
    let rate = user_rate::of(&app, &parts, route, rule).await;
    let mut attended = Attended::of(&parts, route, rule, rate);
    let request_id = attended.request_id();
    let answered = AssertUnwindSafe(admit(&app, operation, &attended, parts, &mut body, handler))
        .catch_unwind()
        .await;
    let mut response = match answered {
        Ok(Ok(response)) if rule == Rule::Read => {
            answer::held(&app.answers, response).unwrap_or_else(|problem| problem.into_response(&request_id))
        }
        Ok(Ok(response)) => response,
        Ok(Err(problem)) => {
            match rule {
                Rule::Write(BodyRule::Streamed) => body::drain_aside(body, attended.expects_continue),
                _ => body::drain(body, attended.declared_bytes, attended.expects_continue).await,
            }
            problem.into_response(&request_id)
        }
        Err(_panic) => {
            // The panic itself was reported by the hook, with its place.
            let is_write = matches!(rule, Rule::Write(_));
            Problem::internal("the request met a defect of this node", is_write).into_response(&request_id)
        }
    };
    if response.status() == StatusCode::UNAUTHORIZED && attended.has_token {
        // RFC 6750, section 3.1.
        let challenge = HeaderValue::from_static("Bearer error=\"invalid_token\"");
        response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
    }
    // A transaction has taken more than the one token.
    attended.rate = response.extensions_mut().remove().or(attended.rate);
    attended.finish(&app, response.headers_mut());
    attended.record(&app, response.status().as_u16(), started.elapsed());
    response
}

/// Finds the request a place, reads its body and hands both on.
async fn admit<F, Fut>(
    app: &Arc<App>,
    operation: Arc<Operation>,
    attended: &Attended,
    mut parts: Parts,
    body: &mut Body,
    handler: F,
) -> Result<Response, Problem>
where
    F: FnOnce(Call) -> Fut,
    Fut: Future<Output = Result<Response, Problem>>,
{
    // Before anything costs work.
    attended
        .rate
        .map_or(Ok(()), |verdict| user_rate::keep_to(app, verdict))?;
    let class = Class::of(attended.route, attended.rule);
    class.map_or(Ok(()), |class| app.places.look(class))?;
    let mut lent = None;
    let Received { bytes, share: _share } = match attended.rule {
        Rule::Probe => Received::default(),
        Rule::Read => {
            if parts.version == Version::HTTP_2 {
                // Nobody reads it, and what has come of it would stay in memory until the answer.
                *body = Body::empty();
            }
            Received::default()
        }
        Rule::Write(BodyRule::Streamed) => {
            let body = Arc::new(tokio::sync::Mutex::new(std::mem::take(body)));
            lent = Some(Arc::clone(&body));
            parts.extensions.insert(Streamed {
                body,
                declared_bytes: attended.declared_bytes,
            });
            Received::default()
        }
        Rule::Write(rule) => {
            media_type::check(&parts.headers, rule, body.is_end_stream())?;
            body::read(body, attended.declared_bytes, &app.limits, &app.bodies, &app.places).await?
        }
    };
    // Only now: a body on its way must not keep out those that are there.
    let place = class.map(|class| app.places.take(class)).transpose()?;
    let call = Call {
        app: Arc::clone(app),
        operation,
        parts,
        body: bytes,
        request_id: attended.request_id(),
        place: Mutex::new(place),
        step: None,
    };
    let answered = handler(call).await;
    if let Some(rest) = lent.and_then(Arc::into_inner) {
        *body = rest.into_inner();
    }
    answered
}
