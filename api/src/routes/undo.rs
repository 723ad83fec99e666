//! The routes that list deleted rooms and users, and bring them back.

use std::time::{Duration, Instant};

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::replica::Level;
use quorate_state_machine::undo::{Deletion, GetUndo, IsUndoRunning, ListDeletions, SetUndo, Subject, Undelete};
use quorate_state_machine::{Caller, Code, Revision};

use crate::http::cursor::{self, List};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::{Table, page_params, with_next_link};

const LIST: List = List('D');
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Undo")
        .add(
            Operation::new(
                wire::LIST_DELETIONS,
                "List the deleted rooms and users that can still be restored",
            )
            .description("For admins and root.")
            .errors(&[Code::Forbidden])
            .list(),
            list,
        )
        .add(
            Operation::new(wire::UNDELETE, "Bring a deleted room or user back")
                .description("For admins and root.")
                .segment::<wire::schema::Rev>("deletion", "The deletion's number, as `GET /v1/deletions` lists it.")
                .optional_body()
                .errors(&[Code::Forbidden, Code::AlreadyExists, Code::Conflict]),
            undelete,
        )
        .add(
            Operation::new(wire::GET_UNDO, "Show how long a deletion can be undone")
                .description("For admins and root.")
                .errors(&[Code::Forbidden]),
            get,
        )
        .add(
            Operation::new(wire::SET_UNDO, "Set how long a deletion can be undone")
                .description("For admins and root.")
                .errors(&[Code::Forbidden, Code::Conflict, Code::Invalid]),
            put,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let (after, limit) = page_params(&params, LIST)?;
    let after = after.map(|rev| cursor::number(&rev).map(Revision)).transpose()?;
    let read = call
        .read(call.read_intent(&params)?, ListDeletions { after, limit })
        .await?;
    let mut list = wire::DeletionList::default();
    list.deletions = read.answer.items.into_iter().map(render).collect();
    list.next_cursor = read
        .answer
        .next
        .map(|Revision(last)| cursor::encode(LIST, &last.to_string()));
    let response = reply::json(StatusCode::OK, &list)?.with_position(read.position);
    Ok(with_next_link(response, &call, &params, list.next_cursor.as_deref()))
}

fn render(deletion: Deletion) -> wire::Deletion {
    let mut shown = wire::Deletion::default();
    (shown.kind, shown.id) = match deletion.subject {
        Subject::Room(room) => ("room".to_owned(), room.0),
        Subject::User(user) => ("user".to_owned(), user.0),
    };
    (shown.deletion, shown.by) = (deletion.deletion.0, deletion.by);
    (shown.name, shown.new_name, shown.title) = (deletion.name, deletion.new_name, deletion.title);
    (shown.deleted_at, shown.until) = (format_ms(deletion.at_ms), format_ms(deletion.until_ms));
    shown
}

async fn undelete(call: Call) -> Result<Response, Problem> {
    let wire::Undeletion { name, .. } = call.json_or_default()?;
    let (intent, deletion) = (call.write_intent()?, Revision(call.seq("deletion")?.0));
    if let Some(why) = name.as_deref().and_then(quorate_service::names::refusal) {
        return Err(Problem::bad_request(format!("name: {why}")));
    }
    let deadline = call.deadline()?;
    // Otherwise the command would do the remaining steps of the deletion at once.
    wait_for_steps(&call, deadline).await;
    let committed = call.write(intent, Undelete { deletion, name }).await?;
    wait_for_steps(&call, deadline).await;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

/// Waits until large rooms and users have no steps left, but for at most half of the time that the request has left.
async fn wait_for_steps(call: &Call, deadline: Instant) {
    let left = deadline.saturating_duration_since(Instant::now());
    let ask = || {
        call.app
            .query("", &Caller::Root, IsUndoRunning, Level::Linearizable, deadline)
    };
    let finished = async {
        while let Ok(Ok(true)) = ask().await {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    // The command decides the answer in any case.
    let _ = tokio::time::timeout(left / 2, finished).await;
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let running = call.read(intent.clone(), IsUndoRunning).await?.answer;
    let read = call.read(intent, GetUndo).await?;
    let mut shown = wire::Undo::default();
    shown.running = running;
    (shown.within_ms, shown.within_ms_max) = (read.answer.within_ms(), read.answer.within_ms_max);
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

async fn put(call: Call) -> Result<Response, Problem> {
    let wire::NewUndo { within_ms, .. } = call.json()?;
    call.write_no_content(call.write_intent()?, SetUndo { within_ms }).await
}
