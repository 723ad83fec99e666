//! The endpoint of the Model Context Protocol (docs/api/mcp.md).
//!
//! It keeps no session, so any node answers any request. `rmcp` speaks the protocol. The `tools` contain no chat rules:
//! they call the handlers of `/v1` through [`v1`], and shorten the answers for a language model.

mod failure;
mod server;
mod time;
mod tools;
mod v1;
mod view;

use std::sync::Arc;

use axum::body::Body;
use axum::response::Response;
use http::{HeaderValue, Request, header};
use http_body_util::{BodyExt, Full};
use prometheus::{IntCounterVec, Opts};
use quorate_service::Service;
use quorate_service::admission::concurrency::Class;
use quorate_service::admission::offload::HUGE_BYTES;
use quorate_service::auth::assistants::{self, Denied};
use quorate_service::error::Kind;
use rmcp::transport::streamable_http_server::session::never::NeverSessionManager;
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};

use self::server::Server;
use self::v1::V1;
use crate::app::App;
use crate::http::operation::{Operation, RatePolicy};
use crate::http::problem::Problem;
use crate::http::request::{Call, Handler};

/// People also paste the URL with a slash at its end.
pub(crate) const PATHS: [&str; 2] = [assistants::PATH, "/mcp/"];
/// The longest request. A longer one gets 413. It holds the longest message, also if its letters are escaped.
const BODY_BYTES_MAX: usize = HUGE_BYTES;
/// The most JSON values in a request. More get 413, because parsed values take far more memory than their text.
const BODY_VALUES_MAX: usize = 2000;

quorate_client::endpoints! {
    MCP: POST "/mcp";
}

/// What all requests to the endpoint share.
struct Shared {
    routes: Vec<(Arc<Operation>, Handler)>,
    tool_calls: IntCounterVec,
}

/// Returns the endpoint. Its tools call the handlers among `routes`.
pub(crate) fn endpoint(app: &App, routes: Vec<(Arc<Operation>, Handler)>) -> (Operation, Handler) {
    let about = Opts::new("quorate_mcp_tool_calls_total", "Calls of tools at /mcp.");
    let tool_calls = IntCounterVec::new(about, &["tool", "outcome"]).expect("the names are valid");
    let registered = app.metrics.registry.register(Box::new(tool_calls.clone()));
    registered.expect("each router has its own registry");
    let shared = Arc::new(Shared { routes, tool_calls });

    // A tool that writes also takes a permit for writing.
    let mut operation = Operation::ephemeral(MCP, "")
        .class(Class::Read)
        .rate(RatePolicy::KnownUser);
    operation.body_bytes_max = BODY_BYTES_MAX;
    (
        operation,
        Arc::new(move |call| Box::pin(answer(Arc::clone(&shared), call))),
    )
}

async fn answer(shared: Arc<Shared>, call: Call) -> Result<Response, Problem> {
    let origins = call.parts.headers.get_all(header::ORIGIN);
    if !origins.iter().all(|origin| accepts_origin(&call.app, origin)) {
        return Err(Problem::forbidden(
            "a web page that calls /mcp must be served with https",
        ));
    }
    let admitted = assistants::admit(&call.app, &call.parts.headers, call.deadline()?).await;
    let admitted = admitted.map_err(|denied| match denied {
        Denied::Off(detail) => Problem::new(Kind::NoRoute, detail),
        Denied::Unauthenticated { challenge, detail } => Problem::unauthenticated(detail).with_challenge(challenge),
        Denied::Failed(error) => error.into(),
    })?;

    let mut request = Request::from_parts(call.parts.clone(), Full::new(call.body.clone()));
    request.headers_mut().remove(header::AUTHORIZATION);
    // `rmcp` refuses a client that accepts `*/*` or only JSON, although every answer is JSON.
    let both = HeaderValue::from_static("application/json, text/event-stream");
    request.headers_mut().insert(header::ACCEPT, both);
    let server = Server(Arc::new(V1::new(shared, call, admitted)));
    // A request may name any host, because it needs a token, which no browser adds by itself.
    let config = StreamableHttpServerConfig::default()
        .disable_allowed_hosts()
        .with_legacy_session_mode(false)
        .with_json_response(true)
        .with_max_request_body_values(BODY_VALUES_MAX);
    let service = StreamableHttpService::new(
        move || Ok(server.clone()),
        Arc::new(NeverSessionManager::default()),
        config,
    );

    // No tool streams. The middleware needs the whole body to count its memory.
    let (parts, body) = Box::pin(service.handle(request)).await.into_parts();
    let Ok(body) = body.collect().await;
    Ok(Response::from_parts(parts, Body::from(body.to_bytes())))
}

/// Returns whether web pages of this origin may call the endpoint. The protocol demands the check against DNS
/// rebinding, which https prevents. A page gets nothing without a token.
pub(crate) fn accepts_origin(service: &Service, origin: &HeaderValue) -> bool {
    origin
        .to_str()
        .is_ok_and(|origin| origin.starts_with("https://") || service.trusts_origin(origin))
}
