//! Reporting messages, rooms and users. Each becomes a native report.

use quorate_state_machine::ReportMessage;
use quorate_state_machine::limits::TITLE_BYTES_MAX;
use quorate_state_machine::moderation::reports::subjects::{ReportSubject, SubjectName};

use crate::call::{Call, Reply, reply_empty};
use crate::error::Error;

pub(super) async fn message(call: &Call<'_>) -> Reply {
    let ((room, point), reason) = (call.event_in_path()?, reason(call)?);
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
    call.write(ReportMessage { room, seq, reason }).await?;
    reply_empty()
}

pub(super) async fn room(call: &Call<'_>) -> Reply {
    let (room, reason) = (call.room_in_path()?, reason(call)?);
    let name = call.read(false, |state| Ok(state.reportable_room(room)?)).await?;
    let name = name.ok_or_else(|| Error::not_found("there is no such room, or you may not see it"))?;
    let subject = SubjectName::Room(name);
    call.write(ReportSubject { subject, reason }).await?;
    reply_empty()
}

pub(super) async fn user(call: &Call<'_>) -> Reply {
    let reason = reason(call)?;
    let found = call.read(false, |state| Ok(state.profile(call.segment("user"))?));
    let name = found
        .await?
        .ok_or_else(|| Error::not_found("there is no such user"))?
        .name;
    let subject = SubjectName::User(name);
    call.write(ReportSubject { subject, reason }).await?;
    reply_empty()
}

/// Makes one line of the reason, and shortens it. Clients do not know the limit, and a refusal would lose the report.
fn reason(call: &Call<'_>) -> Result<String, Error> {
    let body = call.content()?;
    let reason = body["reason"].as_str().unwrap_or_default();
    let reason = reason.replace(char::is_control, " ");
    Ok(reason[..reason.floor_char_boundary(TITLE_BYTES_MAX)].to_owned())
}
