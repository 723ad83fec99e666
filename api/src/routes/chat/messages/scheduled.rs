//! Routes for messages that are sent later.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::chat::messages::scheduled::{
    CancelScheduled, Draft, Failure, ListScheduled, PutScheduled, Scheduled,
};
use quorate_state_machine::{Code, Command, Mentions};
use serde::Deserialize;

use crate::http::header_names::IF_UNENCRYPTED;
use crate::http::json::bodies::BatchPost;
use crate::http::json::{Object, OnlyObject, non_null};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::sending::MessagesToSend;
use crate::render::time::{format_ms, parse_ms};
use crate::routes::Table;

pub(crate) fn routes(table: Table) -> Table {
    const NAME: &str = "A name that the caller chooses, such as a UUID. It becomes the message's `client_id`.";
    table
        .section("Scheduled messages")
        .add(
            Operation::new(wire::LIST_SCHEDULED, "List the caller's scheduled messages"),
            list,
        )
        .add(
            Operation::new(wire::PUT_SCHEDULED, "Schedule a message, or change a scheduled one")
                .description("Returns 409 if the message with this name was already sent to the room.")
                .segment::<wire::schema::Name>("name", NAME)
                .header(IF_UNENCRYPTED)
                .errors(&[Code::NotAMember, Code::Banned, Code::Conflict, Code::Invalid]),
            put,
        )
        .add(
            Operation::new(wire::CANCEL_SCHEDULED, "Cancel a scheduled message")
                .segment::<wire::schema::Name>("name", NAME)
                .errors(&[Code::Conflict]),
            cancel,
        )
}

/// The bounded form of [`wire::NewScheduled`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewScheduled {
    room: String,
    #[serde(default, deserialize_with = "non_null")]
    send_at: Option<String>,
    message: OnlyObject<BatchPost>,
}

async fn put(call: Call) -> Result<Response, Problem> {
    let NewScheduled { room, send_at, message } = call.json()?;
    let has_client_id = message.0.client_id.is_some();
    let (Command::SendMessages(mut send), false) = (MessagesToSend::one(message.0)?.into_command(room)?, has_client_id)
    else {
        return Err(Problem::bad_request(
            "message: a scheduled one takes no `client_id`, `streaming` or `buttons`",
        ));
    };
    let command = PutScheduled {
        name: call.name("name")?,
        room: send.room,
        send_at_ms: send_at.as_deref().map(|text| time_ms("send_at", text)).transpose()?,
        draft: Box::new(Draft::of(send.messages.remove(0))),
    };
    let committed = call.write_checked(call.write_intent()?, command).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

pub(super) fn time_ms(field: &str, text: &str) -> Result<u64, Problem> {
    let ms = parse_ms(text).and_then(|ms| u64::try_from(ms).ok());
    ms.ok_or_else(|| {
        Problem::bad_request(format!(
            "`{field}` must be an RFC 3339 time, such as 2026-01-31T12:00:00Z"
        ))
    })
}

pub(super) async fn cancel(call: Call) -> Result<Response, Problem> {
    let (intent, name) = (call.write_intent()?, call.name("name")?);
    call.write_no_content(intent, CancelScheduled { name }).await
}

async fn list(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let read = call.read(intent, ListScheduled).await?;
    let list = Object::default().list("scheduled", read.answer.into_iter().map(render));
    Ok(reply::object(StatusCode::OK, list).with_position(read.position))
}

/// Renders the JSON of a [`wire::Scheduled`].
pub(crate) fn render(scheduled: Scheduled) -> Object {
    let draft = scheduled.draft;
    let mentions = match draft.mentions {
        Mentions::Nobody => None,
        Mentions::Room => Some(wire::Mentions::Room),
        Mentions::Users(users) => Some(wire::Mentions::Users(users)),
    };
    let files: Vec<String> = draft.files.iter().map(ToString::to_string).collect();
    let message = Object::default()
        .field("text", &draft.text)
        .optional("kind", draft.kind)
        .optional("reply_to", draft.reply_to.map(|seq| seq.0))
        .stored("attributes", draft.attributes.as_deref())
        .optional("thread", draft.thread.map(|seq| seq.0))
        .optional("mentions", mentions)
        .optional("files", (!files.is_empty()).then_some(files));
    Object::default()
        .field("name", &scheduled.name)
        .optional("room", scheduled.room)
        .field("send_at", &format_ms(scheduled.send_at_ms))
        .object("message", message)
        .optional("failure", scheduled.failure.map(Failure::name))
        .field("rev", &scheduled.rev.0)
}
