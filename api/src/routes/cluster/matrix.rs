//! Routes to enable the Matrix API, which the crate `quorate-matrix` serves.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::matrix::{EnableMatrix, GetMatrix};
use quorate_state_machine::{Code, Command};
use serde_json::json;

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Matrix")
        .add(
            Operation::new(wire::ENABLE_MATRIX, "Enable the API for Matrix clients")
                .description(
                    "For admins and root. This cannot be undone. The existing rooms are prepared in the background, \
                     and `GET /v1/matrix` shows the progress.",
                )
                .accepted()
                .errors(&[Code::Forbidden, Code::Conflict]),
            post,
        )
        .add(
            Operation::new(wire::GET_MATRIX, "Show whether the API for Matrix clients is enabled"),
            get,
        )
}

async fn post(call: Call) -> Result<Response, Problem> {
    let wire::NewMatrix { server_name, .. } = call.json()?;
    let (intent, command) = (call.write_intent()?, EnableMatrix::new(server_name));
    Command::from(command.clone()).check().map_err(Problem::refused)?;
    let committed = call.write(intent, command).await?;
    Ok(reply::empty(StatusCode::ACCEPTED).with_commit(&committed))
}

async fn get(call: Call) -> Result<Response, Problem> {
    let read = call
        .read(call.read_intent(&call.params()?)?, GetMatrix::default())
        .await?;
    let status = &read.answer;
    let auth = call.app.accounts.enforced;
    let mut body =
        json!({ "ready": auth && status.server_name.is_some() && status.backfill_at.is_none(), "auth": auth });
    if let Some(name) = &status.server_name {
        body["server_name"] = name.as_str().into();
    }
    if let Some(room) = status.backfill_at {
        body["preparing_room"] = room.0.into();
    }
    Ok(reply::json(StatusCode::OK, &body)?.with_position(read.position))
}
