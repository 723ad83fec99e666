//! The route that shows the progress of erasures. `deleteUser` starts them.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::accounts::erased_names::FindErased;
use quorate_state_machine::accounts::erasure::{Erasure, ListErasures};
use quorate_state_machine::{Code, UserId};
use serde_json::json;

use super::users::user_id;
use crate::http::cursor::{self, List};
use crate::http::operation::{Operation, Parameter};
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('y');
const ID: Parameter = Parameter::optional(
    "id",
    || json!({"type": "integer", "minimum": 0}),
    "List only the erasure of the user with this id.",
);
const USER: Parameter = Parameter::optional(
    "user",
    || json!({"type": "string", "minLength": 1, "maxLength": 128, "format": "quorate-name"}),
    "List only the last erasure of a user who had this name. Use it instead of `id`.",
);

pub(super) fn routes(table: Table) -> Table {
    table.add(
        Operation::new(
            wire::LIST_ERASURES,
            "List the users whose data is being erased or has been erased",
        )
        .description("For admins and root.")
        .errors(&[Code::Forbidden])
        .list()
        .query(&[ID, USER]),
        list,
    )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let after = after.map(|id| cursor::number(&id).map(UserId)).transpose()?;
    let mut only = params.get(ID.name).map(user_id).transpose()?;
    if let Some(user) = params.get(USER.name).map(str::to_owned) {
        let found = call.read(call.read_intent(&params)?, FindErased { user }).await?;
        if found.answer.is_none() {
            return Ok(reply::json(StatusCode::OK, &wire::ErasureList::default())?.with_position(found.position));
        }
        only = found.answer;
    }
    let question = match only {
        Some(UserId(id)) => ListErasures::new(id.checked_sub(1).map(UserId), 1),
        None => ListErasures::new(after, limit),
    };
    let read = call.read(call.read_intent(&params)?, question).await?;
    let wanted = read
        .answer
        .items
        .into_iter()
        .filter(|erasure| only.is_none_or(|id| id == erasure.id));
    let next = read.answer.next.filter(|_| only.is_none());
    let mut list = wire::ErasureList::default();
    list.erasures = wanted.map(render).collect();
    list.next_cursor = next.map(|UserId(last)| cursor::encode(LIST, &last.to_string()));
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

fn render(erasure: Erasure) -> wire::Erasure {
    let (mut shown, counts) = (wire::Erasure::default(), erasure.counts);
    (shown.id, shown.user, shown.by) = (erasure.id.0, erasure.user, erasure.by);
    (shown.at, shown.done_at) = (format_ms(erasure.at_ms), erasure.done_at_ms.map(format_ms));
    (shown.messages, shown.reactions) = (counts.messages, counts.reactions);
    (shown.files, shown.rooms) = (counts.files, counts.rooms);
    shown.unmatched = erasure.is_unmatched;
    shown
}
