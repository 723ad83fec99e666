//! Health checks for load balancers and scripts. The node answers them even when it is overloaded.

use std::fmt::Write;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::error::Kind;
use serde_json::json;

use super::status::raft_state;
use crate::http::operation::{Occurrence, Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply;
use crate::http::request::Call;
use crate::routes::Table;

/// The media type of the responses.
const PLAIN: &str = "text/plain; charset=utf-8";

const VERBOSE: Parameter = Parameter {
    occurrence: Occurrence::MayBeEmpty,
    ..Parameter::optional(
        "verbose",
        || json!({"type": "string", "enum": ["", "true", "false"]}),
        "Also show the node's id, its Raft state, the leader and the term.",
    )
};

quorate_client::endpoints! {
    LEADER: GET "/leader";
}

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Health")
        .add(
            Operation::probe(wire::LIVEZ, "Check that the process responds").text(PLAIN),
            live,
        )
        .add(
            Operation::probe(wire::READYZ, "Check that this node knows the leader and has caught up")
                .query(&[VERBOSE])
                .text(PLAIN)
                .errors(&[Kind::NotReady, Kind::ShuttingDown]),
            ready,
        )
        .add(
            Operation::probe(LEADER, "Check whether this node is the leader")
                .description(
                    "Returns 200 on the leader, and 503 on other nodes. Use it with a load balancer that sends all \
                     writes to one node.",
                )
                .text(PLAIN)
                .errors(&[Kind::NotReady, Kind::NoLeader]),
            leader,
        )
}

/// Returns 200 as long as the process is running.
pub(super) async fn live(call: Call) -> Result<Response, Problem> {
    call.params()?;
    Ok(reply::plain(StatusCode::OK, "alive\n"))
}

/// Returns 200 if this node knows the leader and has caught up. `?verbose` adds the node's Raft state.
pub(super) async fn ready(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let verbose = match params.get("verbose") {
        Some("") => true,
        _ => params.flag("verbose")?,
    };
    if call.app.closing.is_cancelled() {
        return Err(Problem::new(Kind::ShuttingDown, "this node is shutting down"));
    }
    if let Err(reason) = call.app.replica.readiness() {
        return Err(Problem::new(Kind::NotReady, reason));
    }
    let status = call.app.replica.status();
    let mut text = "ready\n".to_owned();
    if verbose {
        let leader = status
            .leader
            .map_or_else(|| "none".to_owned(), |leader| leader.to_string());
        write!(
            text,
            "node {}\nstate {}\nleader {leader}\nterm {}\n",
            status.node,
            raft_state(status.state),
            status.term
        )
        .expect("writing to a string cannot fail");
    }
    Ok(reply::plain(StatusCode::OK, text))
}

/// Returns 200 on the leader and 503 elsewhere, for load balancers that send all writes to one node.
pub(super) async fn leader(call: Call) -> Result<Response, Problem> {
    call.params()?;
    let status = call.app.replica.status();
    match status.leader {
        Some(leader) if leader == status.node => Ok(reply::plain(StatusCode::OK, "leader\n")),
        Some(leader) => Err(Problem::new(
            Kind::NotReady,
            format!("this node is not the leader: the leader is node {leader}"),
        )),
        // A leader that has lost its majority also takes this branch, because it cannot commit writes.
        None => Err(Problem::new(Kind::NoLeader, "no leader is known")),
    }
}
