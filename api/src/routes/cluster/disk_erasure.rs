//! Routes to erase deleted data from the nodes' disks, and to follow the progress.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::admission::concurrency::Class;
use quorate_service::replica::DiskProgress;
use quorate_state_machine::Code;
use quorate_state_machine::disk_erasure::{EraseDisks, GetDiskErasure};
use serde_json::{Value, json};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .add(
            Operation::new(wire::ERASE_DISKS, "Erase deleted data from the disks of all nodes")
                .description("For admins and root. Runs in the background. `GET /v1/cluster/erase` shows the progress.")
                .optional_body()
                .class(Class::Admin)
                .accepted()
                .errors(&[Code::Forbidden, Code::Conflict]),
            post,
        )
        .add(
            Operation::new(
                wire::GET_DISK_ERASURE,
                "Show each node's progress in erasing deleted data",
            )
            .description("For admins and root.")
            .class(Class::Admin)
            .errors(&[Code::Forbidden]),
            get,
        )
}

async fn post(call: Call) -> Result<Response, Problem> {
    let wire::Nothing {} = call.json_or_default()?;
    let committed = call.write(call.write_intent()?, EraseDisks::default()).await?;
    Ok(reply::empty(StatusCode::ACCEPTED).with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let deadline = intent.options.deadline;
    let read = call.read(intent, GetDiskErasure::default()).await?;
    let requested = read.answer.requested.0;
    let nodes = call.app.replica.erasure_progress(deadline).await;
    let nodes: Vec<Value> = nodes.into_iter().map(|node| render_node(requested, node)).collect();
    let body = json!({"requested": requested, "nodes": nodes});
    Ok(reply::json(StatusCode::OK, &body)?.with_position(read.position))
}

fn render_node(requested: u64, (id, progress): (u64, DiskProgress)) -> Value {
    let detail = progress.detail;
    match progress.finished {
        None => json!({"id": id, "state": "unreachable", "detail": detail}),
        Some(finished) if finished >= requested => json!({"id": id, "state": "done", "finished": finished}),
        Some(finished) => {
            let state = if progress.is_blocked { "blocked" } else { "working" };
            json!({"id": id, "state": state, "finished": finished, "detail": detail})
        }
    }
}
