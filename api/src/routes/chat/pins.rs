//! Routes for pinned messages.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::{Code, ListPins, PinMessage, Pinned};

use crate::http::json::Object;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::render::message;
use crate::render::time::format_ms;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Pins")
        .add(
            Operation::new(wire::LIST_PINS, "Read the pinned messages of a room")
                .description("Returns at most 100 messages, oldest first."),
            list,
        )
        .add(
            Operation::new(wire::PIN_MESSAGE, "Pin a message")
                .description(
                    "For admins and the room's owners and moderators. In a room that a Matrix client created, \
                     Matrix's power levels decide who may pin. Redacting a message also unpins it.",
                )
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            pin,
        )
        .add(
            Operation::new(wire::UNPIN_MESSAGE, "Unpin a message")
                .errors(&[Code::Conflict])
                .also_in_transactions(),
            unpin,
        )
}

pub(super) async fn pin(call: Call) -> Result<Response, Problem> {
    set(call, true).await
}

pub(super) async fn unpin(call: Call) -> Result<Response, Problem> {
    set(call, false).await
}

async fn set(call: Call, pinned: bool) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    call.write_no_content(intent, PinMessage { room, seq, pinned }).await
}

pub(super) async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let room = call.name("room")?;
    let read = call.read(intent, ListPins { room }).await?;
    let shown = |Pinned { message, by, at_ms }| {
        Object::default()
            .object("message", message::message(message))
            .field("pinned_by", &by)
            .field("pinned_at", &format_ms(at_ms))
    };
    let list = Object::default().list("pins", read.answer.into_iter().map(shown));
    Ok(reply::object(StatusCode::OK, list).with_position(read.position))
}
