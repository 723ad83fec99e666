//! Sending messages, state events and redactions.

pub(super) mod delayed;

use http::StatusCode;
use quorate_state_machine::matrix::kinds::{CANONICAL_ALIAS, MEMBER, REDACTION, TOMBSTONE};
use quorate_state_machine::matrix::{EventId, SendEvent};
use quorate_state_machine::{Code, RoomId};
use serde_json::{Value, json};

use super::members::BAD_STATE;
use crate::call::{Call, Reply, parse_json, reply};
use crate::error::Error;

pub(super) async fn send(call: &Call<'_>) -> Reply {
    let content = call.content()?;
    let mut sent = write(call, message(call, &content)?).await;
    if content["m.relates_to"]["rel_type"] == "m.thread" {
        sent = sent.map_err(|error| error.on(Code::Invalid, StatusCode::BAD_REQUEST, "M_UNKNOWN"));
    }
    sent.map_err(|error| error.on(Code::AlreadyExists, StatusCode::BAD_REQUEST, "M_DUPLICATE_ANNOTATION"))
}

/// Returns an event that is not state.
fn message(call: &Call<'_>, content: &Value) -> Result<SendEvent, Error> {
    match (call.room_in_path()?, call.segment("type")) {
        (room, REDACTION) => redaction(room, content["redacts"].as_str().unwrap_or_default(), content),
        (room, kind) => Ok(SendEvent::new(room, kind, content)),
    }
}

pub(super) async fn redact(call: &Call<'_>) -> Reply {
    write(
        call,
        redaction(call.room_in_path()?, call.segment("event"), &call.content()?)?,
    )
    .await
}

fn redaction(room: RoomId, target: &str, content: &Value) -> Result<SendEvent, Error> {
    match EventId::parse(target) {
        Some(target) if target.room == room => Ok(SendEvent::redaction(target, content)),
        Some(_) => Err(Error::invalid("the event is in another room")),
        None => Err(Error::not_found("there is no such event")),
    }
}

pub(super) async fn state(call: &Call<'_>) -> Reply {
    let kind = call.segment("type");
    let sent = write(
        call,
        SendEvent::state(call.room_in_path()?, kind, call.segment("key"), &call.content()?),
    )
    .await;
    match kind {
        CANONICAL_ALIAS => sent.map_err(|error| error.on(Code::NotFound, StatusCode::BAD_REQUEST, "M_BAD_ALIAS")),
        MEMBER => sent.map_err(|error| error.on(Code::Banned, StatusCode::FORBIDDEN, BAD_STATE)),
        _ => sent,
    }
}

async fn write(call: &Call<'_>, event: SendEvent) -> Reply {
    let event = completed(call, event)?;
    match delayed::in_query(call)? {
        Some(delay_ms) => Box::pin(delayed::schedule(call, event, delay_ms)).await,
        None => reply(json!({ "event_id": call.write(event).await?.to_string() })),
    }
}

/// Adds what the path and the query say about the event.
fn completed(call: &Call<'_>, mut event: SendEvent) -> Result<SendEvent, Error> {
    if event.kind == TOMBSTONE && parse_json::<Value>(&event.content)?["replacement_room"] == call.segment("room") {
        return Err(Error::bad_request("M_UNKNOWN", "a room cannot replace itself"));
    }
    event.transaction_id = Some(call.segment("transaction"))
        .filter(|id| !id.is_empty())
        .map(str::to_owned);
    if call.app_service.is_some() {
        event.sent_at_ms = call.parsed("ts")?;
    }
    Ok(event)
}
