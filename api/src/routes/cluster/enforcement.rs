//! Routes for whether the cluster requires all nodes to run with accounts on.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::admission::concurrency::Class;
use quorate_state_machine::Code;
use quorate_state_machine::enforcement::{EnforcementRow, GetEnforcement, WaiveAccounts};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .add(
            Operation::new(
                wire::GET_AUTH_RULE,
                "Show whether all nodes must require authentication",
            )
            .description("For admins and root.")
            .class(Class::Admin)
            .errors(&[Code::Forbidden]),
            get,
        )
        .add(
            Operation::new(
                wire::SET_AUTH_RULE,
                "Allow or forbid nodes that run without `--auth on`",
            )
            .description("For admins and root. A node without `--auth on` lets anybody act as root, the administrator.")
            .unconditional()
            .class(Class::Admin)
            .errors(&[Code::Forbidden, Code::Conflict]),
            put,
        )
}

async fn get(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, GetEnforcement).await?;
    let mut shown = wire::AuthRule::default();
    shown.required = matches!(read.answer, EnforcementRow::Required | EnforcementRow::Inherited);
    shown.waived = read.answer == EnforcementRow::Waived;
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let wire::NewAuthRule { waived: is_waived, .. } = call.json()?;
    let intent = call.write_intent()?;
    call.write_no_content(intent, WaiveAccounts { is_waived }).await
}
