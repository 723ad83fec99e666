//! The route that presses a button of a message.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::Code;
use quorate_state_machine::chat::messages::buttons::presses::PressButton;

use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;

pub(crate) fn routes(table: Table) -> Table {
    table.section("Messages").add(
        Operation::new(wire::PRESS_BUTTON, "Press a button of a message")
            .description(
                "For those who may write in the room. The message's author gets the event `press`. The answer is 409 \
                 if the message has no such button or option, or if its author no longer has access to the room.",
            )
            .errors(&[Code::Conflict]),
        press,
    )
}

async fn press(call: Call) -> Result<Response, Problem> {
    let wire::NewPress { button, option, .. } = call.json()?;
    let intent = call.write_intent()?;
    let command = PressButton {
        room: call.name("room")?,
        seq: call.seq("seq")?,
        button,
        option,
    };
    let committed = call.write_checked(intent, command).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}
