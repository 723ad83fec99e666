//! What a client asks when it starts: versions, capabilities, TURN servers and filters.

use quorate_service::replica::Level;
use quorate_service::turn::CREDENTIALS_TTL_S;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::kinds::ROOM_VERSION;
use quorate_state_machine::matrix::{DELAYED_EVENTS, PROFILE_FIELDS};
use quorate_state_machine::moderation::reports::subjects::SUBJECT_REPORTS;
use reqwest::Url;
use serde_json::{Value, json};

use super::profiles::{AVATAR, DISPLAY_NAME};
use super::send::delayed;
use super::sessions::tokens;
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::filter;

/// The newest minor version of the specification that is served.
const MINOR_VERSION: u32 = 17;
/// The same while the cluster's version is too low for profile fields, and for reports about rooms and users.
const MINOR_VERSION_BEFORE_UPGRADE: u32 = 12;

pub(super) async fn well_known(call: &Call<'_>) -> Reply {
    let mut body = json!({ "m.homeserver": { "base_url": public_url(call)? } });
    let transports = crate::rtc::unstable_transports(call.service);
    if !transports.is_empty() {
        body["org.matrix.msc4143.rtc_foci"] = transports.into();
    }
    reply(body)
}

/// Tells a service where to check an OpenID token. The port is always named, because the service would otherwise try 8448.
pub(super) async fn well_known_server(call: &Call<'_>) -> Reply {
    let url = Url::parse(&public_url(call)?).ok();
    let address = url.and_then(|url| Some(format!("{}:{}", url.host_str()?, url.port_or_known_default()?)));
    let address = address.ok_or_else(|| Error::not_found("the nodes' `--public-url` names no host"))?;
    reply(json!({ "m.server": address }))
}

fn public_url(call: &Call<'_>) -> Result<String, Error> {
    let url = call.service.settings().public_url.clone();
    url.ok_or_else(|| Error::not_found("the nodes do not know their address: start them with `--public-url`"))
}

/// Returns whether this node has seen the cluster reach the version. It needs no leader.
async fn has_seen_version(call: &Call<'_>, version: u32) -> Result<bool, Error> {
    Ok(call
        .query(call.anonymous(), Level::Present, GetVersion::default)
        .await?
        >= version)
}

pub(super) async fn support(call: &Call<'_>) -> Reply {
    match &call.service.settings().support_page {
        Some(page) => reply(json!({ "support_page": page })),
        None => Err(Error::not_found("the nodes have no `--support-page`")),
    }
}

pub(super) async fn versions(call: &Call<'_>) -> Reply {
    let newest = match has_seen_version(call, PROFILE_FIELDS.max(SUBJECT_REPORTS)).await? {
        true => MINOR_VERSION,
        false => MINOR_VERSION_BEFORE_UPGRADE,
    };
    let current = (1..=newest).map(|minor| format!("v1.{minor}"));
    let versions: Vec<String> = ["r0.6.1".to_owned()].into_iter().chain(current).collect();
    reply(json!({ "versions": versions, "unstable_features": {
        "org.matrix.e2e_cross_signing": true,
        "org.matrix.msc4143": true,
        "org.matrix.msc4140": has_seen_version(call, DELAYED_EVENTS).await?,
        "org.matrix.simplified_msc3575": true,
    }}))
}

pub(super) async fn capabilities(call: &Call<'_>) -> Reply {
    let methods = call.read_local(false, |state| Ok(state.sign_in_methods()?)).await?;
    let takes_password = methods.has_password && !methods.is_oauth;
    let has_login_tokens = takes_password && tokens::has_upgraded(call).await?;
    let versions = call.read_local(false, |state| Ok(state.room_versions()?)).await?;
    let available: Value = versions.iter().map(|version| (*version, "stable")).collect();
    let may_change_profile = call.read_local(false, |state| Ok(state.may_change_profile())).await?;
    let mut profile_fields = json!({ "enabled": may_change_profile });
    if !has_seen_version(call, PROFILE_FIELDS).await? {
        profile_fields["allowed"] = json!([DISPLAY_NAME, AVATAR]);
    }
    reply(json!({ "capabilities": {
        "m.room_versions": { "default": ROOM_VERSION, "available": available },
        "m.change_password": { "enabled": takes_password },
        "m.get_login_token": { "enabled": has_login_tokens },
        "org.matrix.msc4140.delayed_events": delayed::capability(has_seen_version(call, DELAYED_EVENTS).await?),
        "m.3pid_changes": { "enabled": false },
        "m.profile_fields": profile_fields,
        "m.set_displayname": { "enabled": may_change_profile },
        "m.set_avatar_url": { "enabled": may_change_profile },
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
