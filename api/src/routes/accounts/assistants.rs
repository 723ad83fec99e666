//! Routes to list and disconnect the caller's assistants.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::auth::assistants;
use quorate_state_machine::accounts::sessions::assistants::{Connected, DisconnectAssistant, ListAssistants};
use quorate_state_machine::{Code, Revision};

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::time::format_ms;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .add(
            Operation::new(wire::LIST_ASSISTANTS, "List the caller's assistants")
                .description("These have been connected to `/mcp`. They are also listed while that is turned off."),
            list,
        )
        .add(
            Operation::new(wire::DISCONNECT_ASSISTANT, "Disconnect an assistant")
                .description("Its tokens are refused from then on. Its messages stay.")
                .segment::<u64>("assistant", "The number of the connection.")
                .errors(&[Code::Conflict]),
            disconnect,
        )
}

async fn list(call: Call) -> Result<Response, Problem> {
    let read = call.read(call.read_intent(&call.params()?)?, ListAssistants).await?;
    let mut list = wire::AssistantList::default();
    list.assistants = read.answer.into_iter().map(render).collect();
    list.url = assistants::origin(&call.app).ok().map(|it| it + assistants::PATH);
    Ok(reply::json(StatusCode::OK, &list)?.with_position(read.position))
}

async fn disconnect(call: Call) -> Result<Response, Problem> {
    let (intent, session) = (call.write_intent()?, Revision(call.seq("assistant")?.0));
    call.write_no_content(intent, DisconnectAssistant(session)).await
}

pub(super) fn render(it: Connected) -> wire::Assistant {
    let mut shown = wire::Assistant::default();
    (shown.assistant, shown.name, shown.address) = (it.session.0, it.name, it.address);
    (shown.write, shown.all_rooms) = (it.may_write, it.rooms.is_none());
    shown.rooms = it.rooms.unwrap_or_default();
    (shown.created_at, shown.last_used_at) = (format_ms(it.created_at_ms), it.used_at_ms.map(format_ms));
    shown
}
