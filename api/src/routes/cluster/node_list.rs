//! The routes with which clients and the chat page follow nodes that join and leave (ADR 63).

use std::time::Instant;

use axum::response::Response;
use http::{StatusCode, header};
use quorate_client::wire;
use quorate_service::address::authority;
use quorate_service::auth::hand_over::HandOver;
use quorate_state_machine::accounts::users::WhoAmI;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

const PROXY_HEADERS: [&str; 5] = ["forwarded", "via", "x-forwarded-for", "x-forwarded-proto", "x-real-ip"];

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewHandOver {
    /// What the page takes along. The node does not read it.
    content: String,
}

#[derive(Serialize, JsonSchema)]
struct HandOverTicket {
    ticket: String,
}

/// All fields are absent if the ticket is unknown, used or expired.
#[derive(Default, Serialize, JsonSchema)]
struct TakenHandOver {
    #[serde(skip_serializing_if = "Option::is_none")]
    content: Option<String>,
    /// The user who left the content.
    #[serde(skip_serializing_if = "Option::is_none")]
    user: Option<String>,
    /// The origin of the page that left the content. Absent unless that origin is or was a node's.
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
}

quorate_client::endpoints! {
    LEAVE_HAND_OVER: POST "/v1/me/hand-over" (NewHandOver) -> HandOverTicket;
    TAKE_HAND_OVER: GET "/v1/hand-overs/{ticket}" -> TakenHandOver;
}

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Cluster")
        .add(
            Operation::probe(wire::LIST_NODES, "List the URLs of the nodes")
                .description("Needs no token. Ask again when the header `X-Quorate-Node-List` of a response changes."),
            list,
        )
        .add(
            Operation::ephemeral(LEAVE_HAND_OVER, "Leave data for a page that moves to this node").description(
                "The chat page uses this when its own node has left the cluster. Only the node that receives the \
                 request keeps the data, in memory, for a minute.",
            ),
            leave,
        )
        .add(
            Operation::probe(TAKE_HAND_OVER, "Take the data that a page has left")
                .description("Needs no token. A ticket works once.")
                .segment::<String>("ticket", "The ticket from `POST /v1/me/hand-over`."),
            take,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let headers = &call.parts.headers;
    let mut list = call.app.replica.node_list();
    list.current = call.app.replica.readiness().is_ok();
    list.proxied = PROXY_HEADERS.iter().any(|name| headers.contains_key(*name));
    let host = call.parts.uri.authority().map(http::uri::Authority::as_str);
    let host = host.or_else(|| headers.get(header::HOST)?.to_str().ok());
    // Clients leave out the port 443.
    let is_asked = |own: &str| host.is_some_and(|host| own == host || own.strip_suffix(":443") == Some(host));
    let is_direct = !list.proxied && list.nodes.iter().any(|node| authority(&node.url).is_some_and(is_asked));
    if call.app.hides_node_urls && !is_direct {
        list.nodes.clear();
    }
    Ok(reply::json(StatusCode::OK, &list)?.uncached())
}

async fn leave(call: Call) -> Result<Response, Problem> {
    let NewHandOver { content } = call.json()?;
    let (context, consistency) = call.ephemeral_intent()?.into_context(&call)?;
    let me = call.app.read(&context, consistency, WhoAmI).await?.answer;
    let origin = call.parts.headers.get(header::ORIGIN);
    let origin = origin.and_then(|origin| origin.to_str().ok());
    let hand_over = HandOver {
        user: me.user,
        origin: origin
            .filter(|origin| call.app.is_or_was_node(origin))
            .map(str::to_owned),
        data: content,
    };
    let ticket = call.app.hand_overs.put(hand_over, Instant::now());
    Ok(reply::json(StatusCode::OK, &HandOverTicket { ticket })?.uncached())
}

async fn take(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let taken = call.app.hand_overs.take(&call.text("ticket")?, Instant::now());
    let taken = taken.map_or_else(TakenHandOver::default, |taken| TakenHandOver {
        content: Some(taken.data),
        user: Some(taken.user),
        origin: taken.origin,
    });
    Ok(reply::json(StatusCode::OK, &taken)?.uncached())
}
