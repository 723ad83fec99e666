//! The caller's devices, and messages to the devices of others.

use std::collections::BTreeMap;

use axum::response::IntoResponse;
use http::StatusCode;
use quorate_state_machine::matrix::{Device, EditDevices, SendToDevices};
use quorate_state_machine::{Fatal, fields};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::app_services::devices::{create, manages_user};
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::{Error, UNKNOWN_TOKEN};
use crate::interactive_auth::{self, Authentication};

pub(super) async fn get(call: &Call<'_>) -> Reply {
    let describe = |device: Device| {
        // matrix-nio needs every field, if only as null.
        json!({
            "device_id": device.id,
            "display_name": device.display_name,
            "last_seen_ip": null,
            "last_seen_ts": device.seen_at_ms,
        })
    };
    let mut devices = call.read(false, |state| Ok(state.devices()?)).await?.into_iter();
    match call.segment("device") {
        "" => reply(json!({ "devices": devices.map(describe).collect::<Value>() })),
        id => {
            let found = devices.find(|device| device.id == id);
            reply(
                found
                    .map(describe)
                    .ok_or_else(|| Error::not_found("you have no such device"))?,
            )
        }
    }
}

/// Renames a device. An application service also creates it.
pub(super) async fn put(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        display_name: Option<String>,
    }
    let (device, Body { display_name }) = (call.segment("device").to_owned(), call.json()?);
    let known = call.read(false, |state| Ok(state.devices()?)).await?;
    let is_new = known.iter().all(|it| it.id != device);
    if is_new {
        if !manages_user(call).await? {
            return Err(Error::not_found("you have no such device"));
        }
        let name = display_name.as_deref().filter(|name| !name.is_empty());
        name.map_or(Ok(()), fields::display_name)?;
        create(call, &device).await?;
    }
    if let Some(name) = display_name {
        call.write(EditDevices::Rename { device, name }).await?;
    }
    let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
    Ok((status, reply_empty()?).into_response())
}

pub(super) async fn delete_one(call: &Call<'_>) -> Reply {
    delete(call, vec![call.segment("device").to_owned()]).await
}

pub(super) async fn delete_many(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        devices: Vec<String>,
    }
    delete(call, call.json::<Body>()?.devices).await
}

async fn delete(call: &Call<'_>, mut ids: Vec<String>) -> Reply {
    if !manages_user(call).await?
        && let Authentication::Challenge(response) = interactive_auth::check(call).await?
    {
        return Ok(response);
    }
    let (known, own) = call
        .read(false, |state| Ok((state.devices()?, state.device_id.clone())))
        .await?;
    ids.retain(|id| known.iter().any(|device| device.id == *id));
    let ends_own = ids.contains(&own);
    match call.write(EditDevices::Delete(ids)).await {
        // A repeated attempt finds the caller's session ended.
        Err(error) if !(ends_own && error.code == UNKNOWN_TOKEN) => Err(error),
        _ => reply_empty(),
    }
}

/// Messages for unknown users and devices are left out.
pub(super) async fn send(call: &Call<'_>) -> Reply {
    #[derive(Deserialize)]
    struct Body {
        messages: BTreeMap<String, BTreeMap<String, Map<String, Value>>>,
    }
    let Body { messages } = call.json()?;
    let (kind, transaction) = (call.segment("type"), call.segment("transaction"));
    let find = call.read(messages.len() > 1, |state| {
        Ok(messages
            .iter()
            .map(|(id, contents)| state.find_recipient(id, kind, contents.contains_key("*")))
            .collect::<Result<Vec<_>, Fatal>>()?)
    });
    let users = find.await?;
    let mut command = SendToDevices::new(kind.to_owned(), transaction.to_owned());
    for (user, contents) in users.into_iter().zip(messages.into_values()) {
        let contents = contents.into_iter().map(|(id, it)| (id, Value::Object(it).to_string()));
        command.messages.extend(user.map(|user| (user, contents.collect())));
    }
    if let dropped @ 1.. = call.write(command).await?.dropped {
        call.service.metrics.count_matrix_loss("to_device", dropped);
    }
    reply_empty()
}
