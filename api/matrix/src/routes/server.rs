//! What a client asks when it starts: versions, capabilities, TURN servers and filters.

use quorate_service::turn::CREDENTIALS_TTL_S;
use quorate_state_machine::matrix::kinds::ROOM_VERSION;
use serde_json::{Value, json};

use super::sessions::tokens;
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::filter;

/// The newest minor version of the specification that is served.
const MINOR_VERSION: u32 = 11;

pub(super) async fn well_known(call: &Call<'_>) -> Reply {
    let url = call.service.settings().public_url.clone();
    let url =
        url.ok_or_else(|| Error::not_found("the nodes do not know their address: start them with `--public-url`"))?;
    reply(json!({ "m.homeserver": { "base_url": url } }))
}

pub(super) async fn support(call: &Call<'_>) -> Reply {
    match &call.service.settings().support_page {
        Some(page) => reply(json!({ "support_page": page })),
        None => Err(Error::not_found("the nodes have no `--support-page`")),
    }
}

pub(super) async fn versions(_: &Call<'_>) -> Reply {
    let current = (1..=MINOR_VERSION).map(|minor| format!("v1.{minor}"));
    let versions: Vec<String> = ["r0.6.1".to_owned()].into_iter().chain(current).collect();
    reply(json!({ "versions": versions, "unstable_features": {
        "org.matrix.e2e_cross_signing": true,
        "org.matrix.simplified_msc3575": true,
    }}))
}

pub(super) async fn capabilities(call: &Call<'_>) -> Reply {
    let methods = call.read_local(false, |state| Ok(state.sign_in_methods()?)).await?;
    let takes_password = methods.has_password && !methods.is_oauth;
    let has_login_tokens = takes_password && tokens::has_upgraded(call).await?;
    let versions = call.read_local(false, |state| Ok(state.room_versions()?)).await?;
    let available: Value = versions.iter().map(|version| (*version, "stable")).collect();
    reply(json!({ "capabilities": {
        "m.room_versions": { "default": ROOM_VERSION, "available": available },
        "m.change_password": { "enabled": takes_password },
        "m.get_login_token": { "enabled": has_login_tokens },
        "m.3pid_changes": { "enabled": false },
    }}))
}

/// Gives the nodes' STUN and TURN servers, with credentials for the caller.
pub(super) async fn turn_server(call: &Call<'_>) -> Reply {
    let (user, service) = (call.read_local(false, |state| Ok(state.me())).await?, call.service);
    let servers = service.settings().turn.ice(user, service.replica.now()).ice_servers;
    let Some(last) = servers.last() else {
        return reply_empty();
    };
    reply(json!({
        "uris": servers.iter().flat_map(|server| &server.urls).collect::<Vec<_>>(),
        "username": last.username.as_deref().unwrap_or_default(),
        "password": last.credential.as_deref().unwrap_or_default(),
        // Clients ask again after this time, so their credentials are never about to expire.
        "ttl": CREDENTIALS_TTL_S / 2,
    }))
}

pub(super) async fn create_filter(call: &Call<'_>) -> Reply {
    call.check_own_path().await?;
    reply(json!({ "filter_id": filter::id_of(&call.content()?)? }))
}

pub(super) async fn get_filter(call: &Call<'_>) -> Reply {
    call.check_own_path().await?;
    reply(
        filter::parse::<Value>(Some(call.segment("filter")))
            .map_err(|_| Error::not_found("there is no such filter"))?,
    )
}
