//! Routes for private data, which are JSON values that only their owner can read.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::accounts::user_data::{Data, DataKey, check_value};
use quorate_state_machine::backups::{BASE_KEY, TAKE_OVER_KEY};
use quorate_state_machine::feeds::audit::AuditAction;
use quorate_state_machine::{Caller, Code, GetData, ListData, PutData};

use crate::http::json::{Object, bodies};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::{checks, headers};
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    const KEY: &str = "The key of the value, percent-encoded.";
    table
        .section("Private data")
        .add(
            Operation::new(wire::LIST_DATA, "List the names of the caller's private values"),
            list,
        )
        .add(
            Operation::new(wire::GET_DATA, "Read a private value")
                .segment::<wire::schema::Name>("name", KEY)
                .entity(),
            get,
        )
        .add(
            Operation::new(wire::PUT_DATA, "Store a private value")
                .description(
                    "The value can be any JSON except null, up to 64 KiB. Each user can store 100 values and 1 MiB \
                     in total. Admins see the values only in an export of the user.",
                )
                .segment::<wire::schema::Name>("name", KEY)
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            put,
        )
        .add(
            Operation::new(wire::DELETE_DATA, "Delete a private value")
                .segment::<wire::schema::Name>("name", KEY)
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            delete,
        )
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListData).await?;
    let shown = |DataKey { key, bytes, rev }| wire::DataKey { key, bytes, rev: rev.0 };
    let list = wire::DataList {
        keys: read.answer.into_iter().map(shown).collect(),
    };
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let key = call.name("name")?;
    let read = call.read(intent, GetData { key: key.clone() }).await?;
    let Data { value, rev } = read.answer;
    let response = if headers::has_revision(&call.parts.headers, rev.0) {
        reply::not_modified()
    } else {
        let data = Object::default().field("key", &key).encoded("value", value.as_bytes());
        reply::object(StatusCode::OK, data.field("rev", &rev.0))
    };
    Ok(response.with_etag(rev.0).with_position(read.position))
}

pub(super) async fn put(call: Call) -> Result<Response, Problem> {
    let bodies::NewData { value } = call.json()?;
    let value = checks::user_value(value)?;
    check_value(&value).map_err(Problem::refused)?;
    set(call, Some(value)).await
}

pub(super) async fn delete(call: Call) -> Result<Response, Problem> {
    set(call, None).await
}

async fn set(call: Call, value: Option<String>) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let key = call.name("name")?;
    let action = audit_action(&key).filter(|_| value.is_some() && matches!(intent.caller(), Ok(Caller::Root)));
    let response = call.write_no_content(intent, PutData { key, value }).await?;
    if let Some(action) = action {
        call.app.audit.note_done(&call, Caller::Root, (action, Vec::new()));
    }
    Ok(response)
}

/// Returns the action that root takes by storing a value under this key.
fn audit_action(key: &str) -> Option<AuditAction> {
    match key {
        BASE_KEY => Some(AuditAction::RequestBase),
        TAKE_OVER_KEY => Some(AuditAction::TakeOverPlace),
        _ => None,
    }
}
