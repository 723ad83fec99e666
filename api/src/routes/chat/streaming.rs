//! Routes that append to a streaming message, stop it, and send signals.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::sync::signals::Signal;
use quorate_service::sync::streaming::Target;
use quorate_state_machine::chat::streaming::{Chunk, RequestStop};
use quorate_state_machine::limits::KIND_BYTES_MAX;
use quorate_state_machine::{Code, names};

use crate::http::checks;
use crate::http::json::bodies;
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply;
use crate::http::request::Call;
use crate::routes::Table;

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Streaming messages and signals")
        .add(
            Operation::ephemeral(wire::APPEND, "Append to a streaming message")
                .errors(&[Code::Conflict])
                .description(
                    "For the sender. Safe to repeat. Use `received` from the response as the next `offset`, and \
                     finish the message with `PATCH /v1/rooms/{room}/messages/{seq}`.",
                ),
            append,
        )
        .add(
            Operation::new(wire::STOP_STREAMING, "Ask the writer of a streaming message to stop")
                .description(
                    "The writer learns of it from `stop: true` in the response to an append. Does nothing if the \
                     message is not streaming.",
                )
                .errors(&[Code::Conflict]),
            stop,
        )
        .add(
            Operation::ephemeral(wire::SEND_SIGNAL, "Send a signal to members of a room")
                .errors(&[Code::Conflict])
                .description(
                    "A signal is short-lived data, such as a cursor position. Members receive it only if they \
                     opened their feed with `with=signals`. A signal is never stored, and may be lost.",
                )
                .errors(&[Code::Invalid]),
            signal,
        )
}

async fn append(call: Call) -> Result<Response, Problem> {
    let wire::Append { offset, text, .. } = call.json()?;
    let chunk = Chunk::new(offset, text);
    chunk.check().map_err(Problem::refused)?;
    let intent = call.ephemeral_intent()?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let target = Target::new(intent.caller()?, room, seq);
    let appended = call.app.service.append(target, chunk, intent.options.deadline).await?;
    reply::json(StatusCode::OK, &appended)
}

async fn stop(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let command = RequestStop::new(call.name("room")?, call.seq("seq")?);
    call.write_no_content(intent, command).await
}

async fn signal(call: Call) -> Result<Response, Problem> {
    let bodies::NewSignal { type_, to, data } = call.json()?;
    let data = data.map(checks::signal_data).transpose()?;
    names::check_length("type", &type_, KIND_BYTES_MAX).map_err(Problem::refused)?;
    checks::optional(to.as_deref(), |to| names::check("to", to))?;
    let intent = call.ephemeral_intent()?;
    let signal = Signal::new(call.name("room")?, type_, to, data);
    call.app
        .signal(&intent.caller()?, signal, intent.options.deadline)
        .await?;
    Ok(reply::empty(StatusCode::NO_CONTENT))
}
