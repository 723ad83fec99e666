//! The account view of the chat page. Users do there what an app that signed in by OAuth may not do by itself.

use axum::Json;
use axum::response::IntoResponse;
use http::StatusCode;
use percent_encoding::utf8_percent_encode;
use quorate_service::files::served::RESERVED;
use quorate_state_machine::matrix::Approve;
use serde_json::json;

use super::{approve, issuer, open_view, public_url};
use crate::call::{Call, Reply, reply_empty};
use crate::error::Error;
use crate::interactive_auth::{self, Authentication};

const DELETE: &str = "org.matrix.device_delete";
/// This is also the unstable name of the stage `m.oauth`.
const RESET: &str = "org.matrix.cross_signing_reset";
pub(super) const ACTIONS: [&str; 9] = [
    "org.matrix.profile",
    "org.matrix.devices_list",
    "org.matrix.device_view",
    DELETE,
    "org.matrix.account_deactivate",
    RESET,
    // Older clients use these names.
    "org.matrix.sessions_list",
    "org.matrix.session_view",
    "org.matrix.session_end",
];

pub(crate) async fn open(call: &Call<'_>) -> Reply {
    open_view(call, "account")
}

/// Takes the actions that `/v1` lacks.
pub(crate) async fn act(call: &Call<'_>) -> Reply {
    public_url(call)?;
    let approval = match (call.param("action"), call.param("device_id").map(str::to_owned)) {
        (Some(DELETE), Some(id)) => Approve::DeleteDevice(id),
        (Some(RESET), id) => Approve::ResetKeys(id),
        _ => return Err(Error::invalid("`action` is unknown, or `device_id` is missing")),
    };
    approve(call, approval).await?;
    reply_empty()
}

/// Checks that the caller may replace their cross-signing keys.
pub(crate) async fn check_reset(call: &Call<'_>) -> Result<Authentication, Error> {
    let read = call.read(false, |state| Ok((state.sign_in_methods()?, state.device_id.clone())));
    let (methods, device) = read.await?;
    let Some((session, allowed_until_ms)) = methods.session.filter(|_| methods.is_oauth) else {
        return interactive_auth::check(call).await;
    };
    if allowed_until_ms > call.service.replica.status().elapsed_ms {
        return Ok(Authentication::Passed(None));
    }
    let device = utf8_percent_encode(&device, RESERVED);
    let url = format!("{}account?action={RESET}&device_id={device}", issuer(call)?);
    let body = json!({
        "session": session.to_string(),
        "flows": [{ "stages": ["m.oauth"] }, { "stages": [RESET] }],
        "params": { "m.oauth": { "url": url }, RESET: { "url": url } },
    });
    Ok(Authentication::Challenge(
        (StatusCode::UNAUTHORIZED, Json(body)).into_response(),
    ))
}
