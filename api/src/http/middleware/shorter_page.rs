//! Reads a page again with a lower `limit` if its response is too large. So no list has to count its bytes.

use std::sync::{Arc, Mutex};

use axum::response::Response;
use quorate_service::admission::response_budget::{RESPONSE_BYTES_MAX, uncounted_bytes};
use quorate_state_machine::limits::LIMIT_DEFAULT;

use crate::http::operation::RouteKind;
use crate::http::problem::Problem;
use crate::http::request::{Call, Handler, HandlerFuture};
use crate::http::{credentials, percent};

/// Calls the handler. A page of the default length always fits, because no item has more than 1 MiB.
#[inline]
pub(super) fn handle(handler: Handler, call: Call) -> HandlerFuture {
    let is_long = || call.params().ok().and_then(|params| params.limit().ok()) > Some(LIMIT_DEFAULT);
    match matches!(call.operation.rule, RouteKind::Read) && is_long() {
        true => Box::pin(handle_long(handler, call)),
        false => handler(call),
    }
}

async fn handle_long(handler: Handler, call: Call) -> Result<Response, Problem> {
    let mut again = Call {
        app: Arc::clone(&call.app),
        operation: Arc::clone(&call.operation),
        parts: call.parts.clone(),
        body: call.body.clone(),
        request_id: call.request_id.clone(),
        permit: Mutex::default(),
        offload: Arc::clone(&call.offload),
        step: None,
    };
    let response = handler(call).await?;
    if uncounted_bytes(&response) <= RESPONSE_BYTES_MAX {
        return Ok(response);
    }
    drop(response);
    let mut target = format!("{}?limit={LIMIT_DEFAULT}", again.parts.uri.path());
    for (name, value) in again.params()?.pairs().filter(|(name, _)| *name != "limit") {
        target += &format!("&{name}={}", percent::encode(value));
    }
    again.parts.uri = target
        .parse()
        .map_err(|_| Problem::bad_request("the query is too long"))?;
    if let Some(class) = again.operation.class {
        let permit = credentials::acquire_permit(&again.app, class, &again.parts.headers).await?;
        again.permit = Mutex::new(Some(permit));
    }
    handler(again).await
}
