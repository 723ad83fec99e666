//! The device authorization grant (RFC 8628), for a device on which the user does not open the chat page.
//!
//! The device gets two codes, shows one and polls with the other. The page calls `entered` and `advance`.

use std::time::Instant;

use quorate_service::auth::apps::device_codes::{DeviceCode, UserCode};
use quorate_service::auth::token;
use quorate_service::replica::Level;
use quorate_state_machine::Code;
use quorate_state_machine::accounts::sessions::apps::{App, IsAppBlocked};
use quorate_state_machine::matrix::{AdvanceUserCode, DEVICE_GRANT, DeviceRequest, UserAnswer, UserCodeStep};
use serde_json::{Value, json};

use super::clients::Metadata;
use super::consent::{CARRIED_BYTES_MAX, Grant, WRONG_SCOPE, parse_scope};
use super::device_polls::INTERVAL;
use super::tokens::{self, Form};
use super::{approve, issuer, not_offered, public_url, refusal};
use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;

/// Gives a device its codes.
pub(crate) async fn begin(call: &Call<'_>) -> Reply {
    let (link, form) = (format!("{}link", issuer(call)?), Form::of(call));
    if !call.has_version(DEVICE_GRANT).await? {
        return Err(not_offered(&format!("this needs cluster version {DEVICE_GRANT}")));
    }
    let (client_id, scope) = (form.get("client_id")?, form.get("scope").unwrap_or_default());
    check_not_blocked(call, &Metadata::of(client_id)?.app_on_other_device()).await?;
    let parsed = parse_scope(scope).filter(|_| scope.len() <= CARRIED_BYTES_MAX);
    let (device, scope) = parsed.ok_or_else(|| refusal("invalid_scope", WRONG_SCOPE))?;
    let code = DeviceCode::new(client_id, device, scope);
    let sealed = call.retry(call.anonymous(), |context| code.seal(call.service, context));
    let (device_code, user_code) = (sealed.await?, code.user_code.grouped());
    reply(json!({
        "device_code": device_code,
        "user_code": user_code,
        "verification_uri": link,
        "verification_uri_complete": format!("{link}?code={user_code}"),
        "expires_in": code.left_s(),
        "interval": INTERVAL.as_secs(),
    }))
}

/// Answers a device at the token endpoint. An outage only makes it wait, because clients give up after other errors.
pub(super) async fn poll(call: &Call<'_>, form: &Form) -> Result<Value, Error> {
    let polled = try_poll(call, form.get("device_code")?, form.get("client_id")?).await;
    polled.map_err(|error| if error.is_temporary() { pending() } else { error })
}

async fn try_poll(call: &Call<'_>, shown: &str, client_id: &str) -> Result<Value, Error> {
    public_url(call)?;
    let client = Metadata::of(client_id)?;
    let open = |context| DeviceCode::open(call.service, context, shown, client_id);
    let opened = call.retry(call.anonymous(), open).await?;
    let (opened, code) = (opened.ok_or_else(tokens::invalid_grant)?, token::hash(shown));
    let expired = || refusal("expired_token", "the code has expired or was used: begin again");
    if opened.left_s() == 0 {
        return Err(expired());
    }
    let (hash, now_ms) = (opened.user_code.hash(), call.service.replica.status().elapsed_ms);
    let app = client.app_on_other_device();
    check_not_blocked(call, &app).await?;
    let row = call.read_as_root(|state| Ok(state.user_code(hash, now_ms)?)).await?;
    match row.map(|row| (row.request.map(|request| request.code), row.answer)) {
        // Another device has drawn the same user code.
        Some((Some(other), _)) if other != code => return Err(expired()),
        Some((_, Some(UserAnswer::Denied))) => return Err(refusal("access_denied", "the user did not agree")),
        Some((_, Some(UserAnswer::Allowed(user)))) => {
            let grant = Grant {
                user: user.0,
                device: opened.device,
                scope: opened.scope,
                nonce: None,
                secret: String::new(),
            };
            // Clients stop polling only after these two errors. They begin again after the second.
            let exchanged = tokens::exchange(call, (grant, code), client_id, Some(app)).await;
            return exchanged.map_err(|error| match error.refusal {
                Some(Code::Forbidden | Code::Conflict) => refusal("access_denied", "this device may not sign in"),
                Some(Code::Unauthenticated) => expired(),
                None if error.code == tokens::invalid_grant().code => expired(),
                _ => error,
            });
        }
        Some((None, None)) => {
            let (left_ms, device) = (1000 * opened.left_s(), opened.device);
            let step = UserCodeStep::Ask(DeviceRequest { code, device, app }, left_ms);
            match call.write_in(call.anonymous(), AdvanceUserCode(hash, step)).await {
                Err(error) if error.refusal != Some(Code::NotFound) => return Err(error),
                _ => {}
            }
        }
        Some((Some(_), None)) | None => {}
    }
    Err(match call.app.device_polls.is_too_early(code, Instant::now()) {
        true => refusal("slow_down", "wait longer between two requests"),
        false => pending(),
    })
}

fn pending() -> Error {
    refusal("authorization_pending", "the user has not answered yet")
}

async fn check_not_blocked(call: &Call<'_>, app: &App) -> Result<(), Error> {
    let asked = || IsAppBlocked(app.address.clone());
    match call.query(call.anonymous(), Level::Local, asked).await? {
        true => Err(refusal("access_denied", "an admin has blocked this app")),
        false => Ok(()),
    }
}

/// Sends the browser to the view in which the user enters a code.
pub(crate) async fn open(call: &Call<'_>) -> Reply {
    super::open_view(call, "link-device")
}

/// Tells the page which device asks with a code that its user has entered.
pub(crate) async fn entered(call: &Call<'_>) -> Reply {
    let (code, now_ms) = (user_code(call)?, call.service.replica.status().elapsed_ms);
    let row = call.read(false, |state| Ok(state.user_code(code.hash(), now_ms)?));
    let row = row.await?.filter(|row| row.answer.is_none());
    let row = row.ok_or_else(|| Error::not_found("the code has expired or was used"))?;
    let describe = |DeviceRequest { device, app, .. }| {
        let host = app.claimed_host();
        json!({ "code": code.grouped(), "device": device, "name": app.name, "host": host })
    };
    reply(json!({ "request": row.request.map(describe) }))
}

/// Records that the user of the page has entered a code, or what they answer.
pub(crate) async fn advance(call: &Call<'_>) -> Reply {
    let code = user_code(call)?;
    let step = match call.param("step") {
        Some("enter") => UserCodeStep::Enter,
        Some("allow") => UserCodeStep::Allow,
        Some("deny") => UserCodeStep::Deny,
        _ => return Err(Error::invalid("`step` must be `enter`, `allow` or `deny`")),
    };
    approve(call, AdvanceUserCode(code.hash(), step)).await?;
    reply_empty()
}

fn user_code(call: &Call<'_>) -> Result<UserCode, Error> {
    public_url(call)?;
    UserCode::parse(call.param("code").unwrap_or_default()).ok_or_else(|| Error::invalid("`code` is mistyped"))
}
