//! Changes of membership. Each is a member event.

use http::StatusCode;
use quorate_state_machine::matrix::kinds::MEMBER;
use quorate_state_machine::matrix::{ForgetRoom, Membership, SendEvent};
use quorate_state_machine::{Code, RoomId};
use serde::Deserialize;
use serde_json::{Value, json};

use super::directory;
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;

/// The change needs a ban to be there, or not to be there.
pub(super) const BAD_STATE: &str = "M_BAD_STATE";

#[derive(Deserialize)]
struct Body {
    user_id: Option<String>,
    reason: Option<String>,
}

pub(super) async fn join(call: &Call<'_>) -> Reply {
    let room = directory::room_or_alias_in_path(call).await?;
    let mut content = call.content()?;
    content["membership"] = Membership::Join.word().into();
    put_own(call, room, content).await?;
    reply(json!({ "room_id": call.room_id(room) }))
}

pub(super) async fn knock(call: &Call<'_>) -> Reply {
    let room = directory::room_or_alias_in_path(call).await?;
    let content = content_of(Membership::Knock, call.json::<Body>()?.reason);
    put_own(call, room, content).await?;
    reply(json!({ "room_id": call.room_id(room) }))
}

pub(super) async fn leave(call: &Call<'_>) -> Reply {
    put_own(
        call,
        call.room_in_path()?,
        content_of(Membership::Leave, call.json::<Body>()?.reason),
    )
    .await?;
    reply_empty()
}

pub(super) async fn forget(call: &Call<'_>) -> Reply {
    let forgotten = call.write(ForgetRoom::new(call.room_in_path()?)).await;
    forgotten.map_err(|error| error.on(Code::Invalid, StatusCode::BAD_REQUEST, "M_UNKNOWN"))?;
    reply_empty()
}

pub(super) async fn invite(call: &Call<'_>) -> Reply {
    put_other(call, Membership::Invite, None).await
}

pub(super) async fn kick(call: &Call<'_>) -> Reply {
    put_other(call, Membership::Leave, Some(false)).await
}

pub(super) async fn ban(call: &Call<'_>) -> Reply {
    put_other(call, Membership::Ban, None).await
}

pub(super) async fn unban(call: &Call<'_>) -> Reply {
    put_other(call, Membership::Leave, Some(true)).await
}

fn content_of(membership: Membership, reason: Option<String>) -> Value {
    let mut content = json!({ "membership": membership.word() });
    if let Some(reason) = reason {
        content["reason"] = reason.into();
    }
    content
}

async fn put_own(call: &Call<'_>, room: RoomId, content: Value) -> Result<(), Error> {
    let user_id = call.own_id().await?;
    call.write(SendEvent::state(room, MEMBER, &user_id, &content))
        .await
        .map(drop)
        .map_err(|error| error.on(Code::Banned, StatusCode::FORBIDDEN, BAD_STATE))
}

async fn put_other(call: &Call<'_>, membership: Membership, expects_ban: Option<bool>) -> Reply {
    let Body { user_id, reason } = call.json()?;
    let user_id = user_id.ok_or_else(|| Error::bad_request("M_MISSING_PARAM", "`user_id` is required"))?;
    if membership == Membership::Invite {
        call.ask_services_for(&user_id).await?;
    }
    let mut event = SendEvent::state(call.room_in_path()?, MEMBER, &user_id, &content_of(membership, reason));
    event.expects_ban = expects_ban;
    let sent = call.write(event).await;
    sent.map_err(|error| error.on(Code::Conflict, StatusCode::FORBIDDEN, BAD_STATE))?;
    reply_empty()
}
