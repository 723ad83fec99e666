//! Routes to forward a message, and to read what a forward shows.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_service::replica::Level;
use quorate_state_machine::chat::messages::forwards::ForwardMessage;
use quorate_state_machine::chat::messages::forwards::reading::{GetForwarded, Original};
use quorate_state_machine::chat::messages::forwards::restoring::{FINGERPRINTS_MAX, RestoreForward, RoomsReadAsAdmin};
use quorate_state_machine::engine::apply::SendResponse;
use quorate_state_machine::{Code, Command, Revision, Seq};
use serde::Deserialize;

use crate::http::json::bodies::BatchPost;
use crate::http::json::lists::List;
use crate::http::json::{OnlyObject, non_null};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, WriteIntent};
use crate::http::sending::{self, MessagesToSend};
use crate::render::files;
use crate::render::time::format_ms;
use crate::routes::Table;

pub(crate) fn routes(table: Table) -> Table {
    table
        .section("Forwards")
        .add(
            Operation::new(wire::FORWARD_MESSAGE, "Forward a message to the room")
                .description(
                    "The new message has the comment and a last line `[Forwarded message]` as its text, and \
                     `forward: true`. It holds nothing of the original. An encrypted room is refused.",
                )
                .responds(201)
                .errors(&[Code::Conflict, Code::Invalid]),
            forward,
        )
        .add(
            Operation::new(wire::GET_FORWARDED, "Read what a forward shows").description(
                "For the readers of the forward. Do not store the answer, because it ends with the original. It is \
                 empty for a message that is no forward.",
            ),
            get,
        )
        .add(
            Operation::new(wire::RESTORE_FORWARD, "Make an imported message a forward again")
                .description(
                    "For admins. `quorate backup restore --room` calls it. Returns 409 if the forward would show \
                     anything that the fingerprints do not name. Does nothing if the message has an original already. \
                     The audit counts each call as a read of both rooms.",
                )
                .no_content()
                .errors(&[Code::Forbidden, Code::Conflict]),
            restore,
        )
}

/// The bounded form of [`wire::NewForward`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewForward {
    original: OnlyObject<wire::MessagePlace>,
    #[serde(default, deserialize_with = "non_null")]
    comment: Option<OnlyObject<BatchPost>>,
}

async fn forward(call: Call) -> Result<Response, Problem> {
    let NewForward { original, comment } = call.json()?;
    let comment = MessagesToSend::one(comment.map(|it| it.0).unwrap_or_default())?;
    let intent = call.write_intent()?;
    let Command::SendMessages(send) = comment.into_command(call.name("room")?)? else {
        return Err(Problem::bad_request(
            "comment: a forward takes neither `streaming` nor `buttons`",
        ));
    };
    let command = ForwardMessage {
        send,
        original: room_and_seq(original.0)?,
        checked_rev: None,
    };
    let committed = call.write_checked(intent, command).await?;
    let SendResponse::One(sent) = &committed.result else {
        unreachable!("a forward is no batch");
    };
    Ok(reply::json(StatusCode::CREATED, &sending::render_sent(sent))?.with_commit(&committed))
}

/// The bounded form of [`wire::RestoredForward`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RestoredForward {
    #[serde(default, deserialize_with = "non_null")]
    original: Option<OnlyObject<wire::MessagePlace>>,
    #[serde(default)]
    text_rev: u64,
    known: List<String, FINGERPRINTS_MAX>,
}

async fn restore(call: Call) -> Result<Response, Problem> {
    let body: RestoredForward = call.json()?;
    let original = body.original.map(|it| room_and_seq(it.0)).transpose()?;
    let command = RestoreForward {
        room: call.name("room")?,
        seq: call.seq("seq")?,
        original: original.map(|(room, seq)| (room, seq, Revision(body.text_rev))),
        known: body.known.0,
    };
    let intent = call.write_intent()?;
    audit_reads(&call, &intent, &command).await?;
    let committed = call.write_checked(intent, command).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

/// Notes the rooms about whose messages the answer tells something. A refusal is left to the command.
async fn audit_reads(call: &Call, intent: &WriteIntent, command: &RestoreForward) -> Result<(), Problem> {
    if let (true, Ok(caller)) = (call.app.replica.is_audited(), intent.caller()) {
        let (path, question) = (call.path_and_query(), RoomsReadAsAdmin(command.clone()));
        let asked = call
            .app
            .query(path, &caller, question, Level::Linearizable, intent.deadline());
        for room in asked.await?.unwrap_or_default() {
            call.app.audit.note_read(call, caller.clone(), Some(room));
        }
    }
    Ok(())
}

pub(super) fn room_and_seq(message: wire::MessagePlace) -> Result<(String, Seq), Problem> {
    match message.seq {
        1..=wire::schema::NUMBER_MAX => Ok((message.room, Seq(message.seq))),
        _ => Err(Problem::bad_request("seq: must be from 1 to 2^53 - 1")),
    }
}

async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let read = call.read(intent, GetForwarded { room, seq }).await?;
    let mut shown = wire::Forwarded::default();
    shown.gone = read.answer.is_gone;
    shown.messages.extend(read.answer.messages.into_iter().map(show));
    Ok(reply::json(StatusCode::OK, &shown)?.with_position(read.position))
}

fn show(original: Original) -> wire::ForwardedMessage {
    let mut shown = wire::ForwardedMessage::default();
    shown.attributes = Some(original.attributes).filter(|all| !all.is_empty());
    (shown.sender, shown.text) = (original.sender, original.text);
    (shown.sender_id, shown.sent_at) = (original.sender_id.0, format_ms(original.sent_at_ms));
    shown.assistant = original.assistant;
    shown.files = original.files.into_iter().map(files::view).collect();
    if let Some((room, seq, thread)) = original.place {
        (shown.room, shown.seq, shown.thread) = (Some(room), Some(seq.0), thread.map(|seq| seq.0));
    }
    shown
}
