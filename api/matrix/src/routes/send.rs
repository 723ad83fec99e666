//! Sending messages, state events and redactions, and reporting messages.

use http::StatusCode;
use quorate_state_machine::limits::TITLE_BYTES_MAX;
use quorate_state_machine::matrix::kinds::{CANONICAL_ALIAS, MEMBER, REDACTION, TOMBSTONE};
use quorate_state_machine::matrix::{EventId, SendEvent};
use quorate_state_machine::{Code, ReportMessage, RoomId};
use serde_json::{Value, json};

use super::members::BAD_STATE;
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;

pub(super) async fn send(call: &Call<'_>) -> Reply {
    let (room, kind, content) = (call.room_in_path()?, call.segment("type"), call.content()?);
    let event = match kind {
        REDACTION => redaction(room, content["redacts"].as_str().unwrap_or_default(), &content)?,
        _ => SendEvent::new(room, kind, &content),
    };
    let mut sent = write(call, event).await;
    if content["m.relates_to"]["rel_type"] == "m.thread" {
        sent = sent.map_err(|error| error.on(Code::Invalid, StatusCode::BAD_REQUEST, "M_UNKNOWN"));
    }
    sent.map_err(|error| error.on(Code::AlreadyExists, StatusCode::BAD_REQUEST, "M_DUPLICATE_ANNOTATION"))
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

async fn write(call: &Call<'_>, mut event: SendEvent) -> Reply {
    if event.kind == TOMBSTONE && call.content()?["replacement_room"] == call.segment("room") {
        return Err(Error::bad_request("M_UNKNOWN", "a room cannot replace itself"));
    }
    event.transaction_id = Some(call.segment("transaction"))
        .filter(|id| !id.is_empty())
        .map(str::to_owned);
    if call.app_service.is_some() {
        event.sent_at_ms = call.parsed("ts")?;
    }
    reply(json!({ "event_id": call.write(event).await?.to_string() }))
}

/// Makes a native report, which the admins and the room's moderators see.
pub(super) async fn report(call: &Call<'_>) -> Reply {
    let ((room, point), body) = (call.event_in_path()?, call.content()?);
    let read = call.read(false, |state| match state.find_room(room)? {
        Some(room) if room.event(point)?.is_some() => Ok(Some(room.native_name()?)),
        _ => Ok(None),
    });
    let room = read
        .await?
        .ok_or_else(|| Error::not_found("there is no such event, or you may not read it"))?;
    let seq = point
        .seq()
        .ok_or_else(|| Error::invalid("only messages can be reported"))?;
    let reason = body["reason"]
        .as_str()
        .unwrap_or_default()
        .replace(char::is_control, " ");
    let reason = reason[..reason.floor_char_boundary(TITLE_BYTES_MAX)].to_owned();
    call.write(ReportMessage { room, seq, reason }).await?;
    reply_empty()
}
