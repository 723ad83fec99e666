//! Account data and the tags of rooms.

use http::StatusCode;
use quorate_state_machine::RoomId;
use quorate_state_machine::matrix::PutAccountData;
use quorate_state_machine::matrix::kinds::{FULLY_READ, PUSH_RULES, TAG};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::events::{Raw, raw};
use crate::sync::account_data;

/// Returns the room of the path, after checking that the path names the caller.
async fn own_room(call: &Call<'_>) -> Result<RoomId, Error> {
    call.check_own_path().await?;
    match call.segment("room") {
        "" => Ok(PutAccountData::GLOBAL),
        _ => call.room_in_path(),
    }
}

async fn read(call: &Call<'_>, kind: &str) -> Result<Option<Raw>, Error> {
    let room = own_room(call).await?;
    call.read(true, |state| {
        Ok(account_data::item(state, call.server_name, room, kind)?
            .map(raw)
            .transpose()?)
    })
    .await
}

pub(super) async fn get(call: &Call<'_>) -> Reply {
    reply(
        read(call, call.segment("type"))
            .await?
            .ok_or_else(|| Error::not_found("there is no such account data"))?,
    )
}

pub(super) async fn put(call: &Call<'_>) -> Reply {
    let (room, kind) = (own_room(call).await?, call.segment("type"));
    if kind == FULLY_READ || kind == PUSH_RULES {
        return Err(Error::new(
            StatusCode::METHOD_NOT_ALLOWED,
            "M_BAD_JSON",
            "the server keeps this type of account data",
        ));
    }
    call.write(PutAccountData::item(room, kind.to_owned(), call.content()?.to_string()))
        .await?;
    reply_empty()
}

pub(super) async fn tags(call: &Call<'_>) -> Reply {
    read(call, TAG)
        .await?
        .map_or_else(|| reply(serde_json::json!({ "tags": {} })), reply)
}

pub(super) async fn put_tag(call: &Call<'_>) -> Reply {
    write_tag(call, Some(call.content()?.to_string())).await
}

pub(super) async fn delete_tag(call: &Call<'_>) -> Reply {
    write_tag(call, None).await
}

async fn write_tag(call: &Call<'_>, content: Option<String>) -> Reply {
    call.write(PutAccountData::tag(
        own_room(call).await?,
        call.segment("tag").to_owned(),
        content,
    ))
    .await?;
    reply_empty()
}
