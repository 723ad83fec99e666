//! Routes to send one message or a batch, and to read one message or a page of history.

pub(crate) mod concerns;
pub(crate) mod forwards;
pub(crate) mod presses;
pub(crate) mod reminders;
pub(crate) mod scheduled;

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_state_machine::engine::apply::SendResponse;
use quorate_state_machine::{Code, GetMessage, GetPage, Page, SendMessages, Seq};
use serde_json::json;

use super::{reactions, threads};
use crate::http::header_names::IF_UNENCRYPTED;
use crate::http::headers;
use crate::http::json::bodies::BatchPost;
use crate::http::operation::{LIMIT, Operation, Parameter, seq};
use crate::http::params::Params;
use crate::http::problem::{Problem, quotable};
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::http::sending::{self, MessagesToSend};
use crate::render::message::{ExtraField, PageBody};
use crate::render::time::parse_ms;
use crate::routes::Table;

pub(super) const AFTER: Parameter = Parameter::optional("after", seq, "Return the messages after this seq.");
const BEFORE: Parameter = Parameter::optional("before", seq, "Return the messages before this seq.");
const AROUND: Parameter = Parameter::optional("around", seq, "Return a page with this seq in the middle.");
const WITH: Parameter = Parameter::optional(
    "with",
    || json!({"type": "string", "enum": ["reactions", "replies", "reactions,replies"]}),
    "Extra fields. `reactions` adds each message's `reactions`, as `GET /v1/rooms/{room}/messages/{seq}/reactions` \
     returns them. `replies` adds `replies` (a count) and `last_reply` (a seq) to each message that has a thread.",
);
const AT: Parameter = Parameter::optional(
    "at",
    || json!({"type": "string", "format": "quorate-time", "examples": ["2026-01-31T12:00:00Z"]}),
    "Start at the first message that was sent at or after this time.",
);

pub(super) fn routes(table: Table) -> Table {
    table
        .section("Messages")
        .add(
            Operation::new(wire::SEND_MESSAGE, "Send a message")
                .description("With a `client_id`, the request is safe to repeat for as long as the message exists.")
                .created()
                .header(IF_UNENCRYPTED)
                .errors(&[Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            send,
        )
        .add(
            Operation::new(wire::LIST_MESSAGES, "Read a page of the history")
                .description(
                    "Oldest first. Give at most one of `after`, `before`, `around` and `at`. Without any of them, \
                     the newest page is returned.",
                )
                .query(&[LIMIT, AFTER, BEFORE, AROUND, AT, WITH]),
            page,
        )
        .add(
            Operation::new(wire::SEND_BATCH, "Send up to 1000 messages, all or none")
                .description("Only root and admins may set `sender` and `sent_at`, for imports. The sender must exist.")
                .responds(201)
                .header(IF_UNENCRYPTED)
                .errors(&[Code::Conflict, Code::Invalid])
                .also_in_transactions(),
            send_batch,
        )
        .add(Operation::new(wire::GET_MESSAGE, "Show a message").entity(), get)
}

pub(super) async fn send(call: Call) -> Result<Response, Problem> {
    let outgoing = MessagesToSend::one(call.json::<BatchPost>()?)?;
    send_all(&call, outgoing).await
}

pub(super) async fn send_batch(call: Call) -> Result<Response, Problem> {
    let outgoing = MessagesToSend::batch(call.json()?)?;
    send_all(&call, outgoing).await
}

async fn send_all(call: &Call, outgoing: MessagesToSend) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let room = call.name("room")?;
    let committed = call.write_any(intent, outgoing.into_command(room)?).await?;
    let committed = committed.into_typed::<SendMessages>()?;
    let response = match &committed.result {
        SendResponse::One(sent) => reply::json(StatusCode::CREATED, &sending::render_sent(sent))?
            .with_etag(sent.rev.0)
            .with_location(&call.location_of(&sent.seq.to_string())),
        SendResponse::Batch(sent) => reply::json(StatusCode::CREATED, &sending::render_sent_batch(sent))?,
    };
    Ok(response.with_commit(&committed))
}

pub(super) async fn page(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let limit = params.limit()?;
    let from = page_start(&params)?;
    let intent = call.read_intent(&params)?;
    let room = call.name("room")?;
    let mut page = PageBody::new(&call.app.message_cache, extras(&params)?);
    let asked = GetPage {
        room,
        from,
        limit,
        sink: &mut page,
    };
    let read = call.read(intent, asked).await?;
    Ok(reply::json_bytes(StatusCode::OK, page.into_bytes()).with_position(read.position))
}

/// The allowed values of the `with` parameter.
const EXTRAS: [(&str, ExtraField); 2] = [
    ("reactions", reactions::append_field),
    ("replies", threads::append_fields),
];

fn extras(params: &Params) -> Result<Vec<ExtraField>, Problem> {
    let mut extras = Vec::new();
    for name in params.get("with").into_iter().flat_map(|names| names.split(',')) {
        // Allow each value only once, to bound the cost of a page.
        match EXTRAS.iter().position(|(known, _)| *known == name) {
            Some(index) if !extras.contains(&index) => extras.push(index),
            Some(_) => {
                return Err(Problem::bad_request(format!(
                    "with: {name:?} is given twice in this query parameter; list each value once"
                )));
            }
            None => {
                return Err(Problem::bad_request(format!(
                    "with: unknown value {:?}; this query parameter accepts `reactions` and `replies`",
                    quotable(name)
                )));
            }
        }
    }
    Ok(extras.into_iter().map(|index| EXTRAS[index].1).collect())
}

fn page_start(params: &Params) -> Result<Page, Problem> {
    let seq = |name| Ok::<_, Problem>(params.seq(name)?.map(Seq));
    let at = params
        .get("at")
        .map(|text| {
            parse_ms(text)
                .ok_or_else(|| Problem::bad_request("`at` must be an RFC 3339 time, such as 2026-01-31T12:00:00Z"))
        })
        .transpose()?;
    match (seq("after")?, seq("before")?, seq("around")?, at) {
        (None, None, None, None) => Ok(Page::Newest),
        (Some(seq), None, None, None) => Ok(Page::After(seq)),
        (None, Some(seq), None, None) => Ok(Page::Before(seq)),
        (None, None, Some(seq), None) => Ok(Page::Around(seq)),
        // No message is older than 1970.
        (None, None, None, Some(ms)) => Ok(Page::At(u64::try_from(ms).unwrap_or(0))),
        _ => Err(Problem::bad_request(
            "give at most one of the query parameters `after`, `before`, `around` and `at`",
        )),
    }
}

pub(super) async fn get(call: Call) -> Result<Response, Problem> {
    let params = call.params()?;
    let intent = call.read_intent(&params)?;
    let (room, seq) = (call.name("room")?, call.seq("seq")?);
    let read = call.read(intent, GetMessage { room, seq }).await?;
    let message = read.answer;
    let rev = message.rev.0;
    let response = if headers::has_revision(&call.parts.headers, rev) {
        reply::not_modified()
    } else {
        reply::message(&message.borrowed())
    };
    Ok(response.with_etag(rev).with_position(read.position))
}
