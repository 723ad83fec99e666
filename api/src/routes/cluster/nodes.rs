//! Routes to add nodes to the cluster and remove them.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::replica::NewNode;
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
            Operation::post("/v1/cluster/nodes", "addNode", "Start adding or replacing a node")
                .description("`GET /v1/cluster` shows the progress.")
                .json::<wire::NewNode>()
                .admin()
                .responds::<wire::Change>(202),
            add,
        )
        .add(
            Operation::delete("/v1/cluster/nodes/{id}", "removeNode", "Remove a node")
                .admin()
                .no_content(),
            remove,
        )
}

/// Starts adding a node and returns 202, because the new node still has to catch up. `GET /v1/cluster` shows the
/// progress.
pub(super) async fn add(call: Call) -> Result<Response, Problem> {
    let node: wire::NewNode = call.json()?;
    checks::new_node(&node)?;
    let intent = call.admin_intent(&call.params()?)?;
    let mut about = vec![AuditDetail::Node(node.id)];
    about.extend(node.replaces.map(AuditDetail::Replaces));
    let asked = call.app.replica.add_node(new_node(node), intent.deadline);
    let change = call
        .change_cluster(&intent, None, (AuditAction::AddNode, about), asked)
        .await?;
    reply::json(StatusCode::ACCEPTED, &super::status::render_change(change))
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
