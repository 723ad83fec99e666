//! Routes to add, repair and remove nodes.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::replica::NewNode;
use quorate_state_machine::Caller;
use quorate_state_machine::feeds::audit::{AuditAction, AuditDetail};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::request::Call;
use crate::http::{checks, reply};
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Cluster")
        .add(
            Operation::new(wire::ADD_NODE, "Start adding or replacing a node")
                .description("For admins and root. `GET /v1/cluster` shows the progress.")
                .admin()
                .responds(202),
            add,
        )
        .add(
            Operation::new(wire::ADD_REPLICA, "Start adding or replacing a read replica")
                .description(
                    "For admins and root. A read replica serves clients like any other node, but never votes. To \
                     replace an existing replica, give its id in `replaces`.",
                )
                .admin()
                .responds(202),
            add_replica,
        )
        .add(
            Operation::new(
                wire::PROMOTE_REPLICA,
                "Start promoting a read replica to a voting member",
            )
            .description(
                "For admins and root. Refused unless the replica is up to date, has all uploaded files and has a \
                 short round-trip time to the leader.",
            )
            .optional_body()
            .admin()
            .responds(202),
            promote,
        )
        .add(
            Operation::new(wire::REFILL_NODE, "Start replacing a node's data with a healthy copy")
                .description(
                    "For admins and root. The node stops serving its own data, and gets a copy from the leader or \
                     from the node in `from`.",
                )
                .optional_body()
                .admin()
                .without_redirect()
                .responds(202),
            refill,
        )
        .add(
            Operation::new(
                wire::SKIP_COMMAND,
                "Skip a write in the Raft log that the nodes cannot apply",
            )
            .description(
                "For root. The cluster usually skips a failing write by itself. In some cases the cluster waits for \
                 this request instead, for example if a client may have been told that the write succeeded.",
            )
            .admin()
            .without_redirect(),
            skip,
        )
        .add(
            Operation::new(wire::REMOVE_NODE, "Remove a node")
                .description("For admins and root.")
                .admin(),
            remove,
        )
}

/// Starts adding a node and returns 202, because the new node still has to catch up. `GET /v1/cluster` shows the
/// progress.
pub(super) async fn add(call: Call) -> Result<Response, Problem> {
    add_as(call, AuditAction::AddNode).await
}

async fn add_replica(call: Call) -> Result<Response, Problem> {
    add_as(call, AuditAction::AddReplica).await
}

async fn add_as(call: Call, action: AuditAction) -> Result<Response, Problem> {
    let node: wire::NewNode = call.json()?;
    checks::new_node(&node)?;
    let intent = call.admin_intent(&call.params()?)?;
    let event = (action, audit_details(node.id, node.replaces));
    let asked = match action {
        AuditAction::AddReplica => call.app.replica.add_read_replica(new_node(node), intent.deadline),
        _ => call.app.replica.add_node(new_node(node), intent.deadline),
    };
    let change = call.change_cluster(&intent, None, event, asked).await?;
    reply::json(StatusCode::ACCEPTED, &super::status::render_change(change))
}

async fn promote(call: Call) -> Result<Response, Problem> {
    let wire::Promotion { replaces, .. } = call.json_or_default()?;
    replaces.map_or(Ok(()), |old| checks::node_id("replaces", old))?;
    let intent = call.admin_intent(&call.params()?)?;
    let id = call.node("id")?;
    let event = (AuditAction::PromoteReplica, audit_details(id, replaces));
    let asked = call.app.replica.promote(id, replaces, intent.deadline);
    let change = call.change_cluster(&intent, Some(id), event, asked).await?;
    reply::json(StatusCode::ACCEPTED, &super::status::render_change(change))
}

async fn refill(call: Call) -> Result<Response, Problem> {
    let wire::Refill { from, .. } = call.json_or_default()?;
    from.map_or(Ok(()), |from| checks::node_id("from", from))?;
    let intent = call.admin_intent(&call.params()?)?;
    let id = call.node("id")?;
    let event = (AuditAction::RefillNode, vec![AuditDetail::Node(id)]);
    let asked = call.app.replica.refill(id, from, intent.deadline);
    call.change_cluster(&intent, Some(id), event, asked).await?;
    reply::json(StatusCode::ACCEPTED, &wire::Nothing {})
}

/// While the cluster applies nothing, it can neither confirm an admin's role nor write to the audit.
async fn skip(call: Call) -> Result<Response, Problem> {
    let wire::Skip { entry, .. } = call.json()?;
    let intent = call.admin_intent(&call.params()?)?;
    let event = (AuditAction::SkipCommand, vec![AuditDetail::Name(entry.to_string())]);
    call.check_root_for(&intent, &event).await?;
    let asked = call.app.replica.skip(entry, intent.deadline);
    call.administer(intent.deadline, asked).await?;
    call.app.audit.note_once(&call, Caller::Root, event);
    Ok(reply::empty(StatusCode::NO_CONTENT))
}

fn audit_details(id: u64, replaces: Option<u64>) -> Vec<AuditDetail> {
    let replaces = replaces.map(AuditDetail::Replaces);
    [AuditDetail::Node(id)].into_iter().chain(replaces).collect()
}

pub(super) async fn remove(call: Call) -> Result<Response, Problem> {
    let intent = call.admin_intent(&call.params()?)?;
    let id = call.node("id")?;
    let event = (AuditAction::RemoveNode, vec![AuditDetail::Node(id)]);
    let asked = call.app.replica.remove_node(id, intent.deadline);
    call.change_cluster(&intent, Some(id), event, asked).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT))
}

fn new_node(node: wire::NewNode) -> NewNode {
    NewNode {
        id: node.id,
        client_url: node.client_url,
        peer_addr: node.peer_addr,
        replaces: node.replaces,
    }
}
