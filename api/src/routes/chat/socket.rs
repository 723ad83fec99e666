//! The route that opens a WebSocket. It authenticates the caller with a read and then upgrades the connection.

use std::sync::Arc;

use axum::response::Response;
use http::{Method, header};
use hyper::upgrade::OnUpgrade;
use quorate_client::wire;
use quorate_client::wire::socket::{ClientFrame, NodeFrame};
use quorate_service::admission::concurrency::Class;

use crate::http::credentials;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::request::Call;
use crate::routes::Table;
use crate::server::Upgrade;
use crate::streams::socket::{Handshake, SocketSession, check_origin};

pub(super) fn routes(table: Table) -> Table {
    table.section("Sockets").add(
        Operation::new(
            wire::OPEN_SOCKET,
            "Send many messages, and follow the feed, over one WebSocket",
        )
        .description(
            "The socket uses RFC 6455 over HTTP/1.1. Each request and response is a JSON object in a text frame. \
             Many requests may be in flight. Responses arrive in any order and carry the `id` that the client chose. \
             The rules and errors are the same as over HTTP. A browser page authenticates by offering the \
             subprotocols `quorate.v1` and `bearer.TOKEN`.",
        )
        .without_min_position()
        .socket::<ClientFrame<'_>, NodeFrame>(),
        open,
    )
}

pub(super) async fn open(mut call: Call) -> Result<Response, Problem> {
    // `level` is accepted, as for every read, but has no effect. Any authenticated caller may open a socket.
    let params = call.params()?;
    let intent = call.read_intent(&params)?;
    let handshake = Handshake::of(&call.parts.headers)?;
    check_origin(&call.parts.headers)?;
    let caller = intent.authenticated(&call).await?.caller()?;
    // After the authentication above, this node's state contains the caller's session, if there is one.
    let rate_key = credentials::rate_key(&call.app, &call.parts.headers).await;
    let limited_caller = credentials::limited_caller(&call.app, &call.parts.headers).await;
    call.check_connection_may_stay()?;
    let permit = call
        .app
        .concurrency
        .try_acquire(Class::Socket, limited_caller.as_ref())?;
    if call.parts.method != Method::GET {
        // axum routes HEAD to the GET handler, but a HEAD request must not upgrade the connection.
        return Err(Problem::bad_request("a WebSocket is opened with GET"));
    }
    let session = SocketSession {
        app: Arc::clone(&call.app),
        caller,
        rate_key,
        limited_caller,
        request_id: call.request_id.clone(),
    };
    let withdrawn = crate::http::credentials::root_token_revoked(&call.app.accounts, &call.parts.headers);
    // Every HTTP/1.1 connection provides both extensions. A router that is called without a connection has neither.
    let extensions = &mut call.parts.extensions;
    if let (Some(connection), Some(upgrade)) = (extensions.get::<Upgrade>().cloned(), extensions.remove::<OnUpgrade>())
    {
        connection.continue_with(session.serve(upgrade, permit, withdrawn));
    }
    let mut response = handshake.response();
    // Stop proxies from caching this response and reusing it for another connection.
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, http::HeaderValue::from_static("no-store"));
    Ok(response)
}
