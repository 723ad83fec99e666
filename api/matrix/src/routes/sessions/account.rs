//! What a client can look up about an account: its address and its devices. Addresses are changed only through `/v1`.

use std::collections::BTreeMap;

use http::StatusCode;
use quorate_service::replica::Level;
use quorate_state_machine::accounts::mail::addresses::GetAddress;
use quorate_state_machine::{UserRole, WhoAmI};
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply};
use crate::error::Error;

pub(crate) async fn addresses(call: &Call<'_>) -> Reply {
    let own = call.query(call.context()?, Level::Linearizable, || GetAddress).await?;
    // The specification requires two times that the nodes do not store.
    let describe = |address: String| json!({ "medium": "email", "address": address, "added_at": 0, "validated_at": 0 });
    let confirmed: Vec<Value> = own
        .address
        .filter(|_| own.is_confirmed)
        .into_iter()
        .map(describe)
        .collect();
    reply(json!({ "threepids": confirmed }))
}

pub(crate) async fn refuse_change(call: &Call<'_>) -> Reply {
    call.own_id().await?;
    Err(Error::forbidden(
        "change your e-mail address on this server's chat page",
    ))
}

/// The nodes bind no address at an identity server.
pub(crate) async fn unbind(call: &Call<'_>) -> Reply {
    call.own_id().await?;
    reply(json!({ "id_server_unbind_result": "no-support" }))
}

pub(crate) async fn refuse_mail(_: &Call<'_>) -> Reply {
    let text = "confirm an address or reset a password on this server's chat page";
    Err(Error::new(StatusCode::FORBIDDEN, "M_THREEPID_DENIED", text))
}

pub(crate) async fn refuse_phone(_: &Call<'_>) -> Reply {
    Err(Error::bad_request(
        "M_THREEPID_MEDIUM_NOT_SUPPORTED",
        "accounts have no phone numbers on this server",
    ))
}

/// Shows a user's devices to that user and to admins. The nodes store no addresses of devices.
pub(crate) async fn whois(call: &Call<'_>) -> Reply {
    let me = call.query(call.context()?, Level::Linearizable, || WhoAmI).await?;
    if me.role != UserRole::Admin {
        call.check_own_path().await?;
    }
    let user_id = call.segment("user");
    let read = call.read_as_root(|state| {
        Ok(state
            .find_user(user_id)?
            .map(|user| state.devices_of(user))
            .transpose()?)
    });
    let found = read.await?.ok_or_else(|| Error::not_found("there is no such user"))?;
    let seen = |at_ms: u64| json!({ "sessions": [{ "connections": [{ "last_seen": at_ms }] }] });
    let devices: BTreeMap<_, _> = found.into_iter().map(|it| (it.id, seen(it.seen_at_ms))).collect();
    reply(json!({ "user_id": user_id, "devices": devices }))
}
