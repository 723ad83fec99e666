//! What a client asks when it starts: versions, capabilities, push rules and filters.

use quorate_state_machine::matrix::kinds::ROOM_VERSION;
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::{filter, push_rules};

/// The newest minor version of the specification that is served.
const MINOR_VERSION: u32 = 11;

pub(super) async fn well_known(call: &Call<'_>) -> Reply {
    let url = call.service.public_url.as_ref();
    let url =
        url.ok_or_else(|| Error::not_found("the nodes do not know their address: start them with `--public-url`"))?;
    reply(json!({ "m.homeserver": { "base_url": url } }))
}

pub(super) async fn versions(_: &Call<'_>) -> Reply {
    let current = (1..=MINOR_VERSION).map(|minor| format!("v1.{minor}"));
    let versions: Vec<String> = ["r0.6.1".to_owned()].into_iter().chain(current).collect();
    reply(json!({ "versions": versions, "unstable_features": {} }))
}

pub(super) async fn capabilities(call: &Call<'_>) -> Reply {
    call.read_local(false, |_| Ok(())).await?;
    reply(json!({ "capabilities": {
        "m.room_versions": { "default": ROOM_VERSION, "available": { ROOM_VERSION: "stable" } },
        "m.change_password": { "enabled": false },
        "m.3pid_changes": { "enabled": false },
    }}))
}

pub(super) async fn push_rules(call: &Call<'_>) -> Reply {
    reply(push_rules::defaults(
        &call.read_local(false, |state| Ok(state.user_id(state.me())?)).await?,
    ))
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
