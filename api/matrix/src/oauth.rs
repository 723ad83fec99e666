//! Sign-in by OAuth 2.0 (ADR 42). This file has the discovery. A sign-in then passes `clients`, `consent` and `tokens`.
//! `device_grant` replaces `consent` for a device that shows a code.
//!
//! `assistants` offers the same steps for `/mcp`, at paths that work without the Matrix API.

pub(crate) mod account;
pub(crate) mod assistants;
pub(crate) mod clients;
pub(crate) mod consent;
pub(crate) mod device_grant;
pub(crate) mod device_polls;
pub(crate) mod tokens;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use http::{HeaderValue, StatusCode, header};
use quorate_service::auth::apps::is_secure;
use quorate_service::error::Cause;
use quorate_service::replica::Level;
use quorate_state_machine::TypedCommand;
use quorate_state_machine::engine::version::{GetVersion, HOW_TO_RAISE};
use quorate_state_machine::matrix::{DEVICE_GRANT, OAUTH};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::call::{Call, Reply, reply};
use crate::error::Error;

const GRANT_TYPES: [&str; 2] = ["authorization_code", "refresh_token"];
const DEVICE_GRANT_TYPE: &str = "urn:ietf:params:oauth:grant-type:device_code";

pub(crate) async fn metadata(call: &Call<'_>) -> Reply {
    let issuer = issuer(call)?;
    let version = call.query(call.anonymous(), Level::Local, GetVersion::default).await?;
    if version < OAUTH {
        return Err(not_offered(&format!(
            "OAuth needs cluster version {OAUTH}: {HOW_TO_RAISE}"
        )));
    }
    let mut body = json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}authorize"),
        "token_endpoint": format!("{issuer}token"),
        "revocation_endpoint": format!("{issuer}revoke"),
        "registration_endpoint": format!("{issuer}register"),
        "jwks_uri": format!("{issuer}keys"),
        "account_management_uri": format!("{issuer}account"),
        "account_management_actions_supported": account::ACTIONS,
        "response_types_supported": ["code"],
        "response_modes_supported": ["query", "fragment"],
        "grant_types_supported": grant_types(version >= DEVICE_GRANT),
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": ["none"],
        "revocation_endpoint_auth_methods_supported": ["none"],
        "id_token_signing_alg_values_supported": ["none"],
        "prompt_values_supported": ["create"],
    });
    if version >= DEVICE_GRANT {
        body["device_authorization_endpoint"] = format!("{issuer}device").into();
    }
    reply(body)
}

fn grant_types(has_device_grant: bool) -> Vec<&'static str> {
    let device = has_device_grant.then_some(DEVICE_GRANT_TYPE);
    GRANT_TYPES.into_iter().chain(device).collect()
}

/// Nothing is signed, but older versions of Element Web load this list.
pub(crate) async fn keys(call: &Call<'_>) -> Reply {
    public_url(call)?;
    reply(json!({ "keys": [] }))
}

/// Turns a temporary error of the routes that renew a token into a 503 in plain text. Clients may sign out after a 4xx
/// there, and matrix-js-sdk does so after any error in Matrix's form.
pub(crate) fn keep_signed_in(route: &str, mut error: Response) -> Response {
    let is_temporary = matches!(error.status().as_u16(), 408 | 429 | 500..);
    if is_temporary && (route.ends_with("/oauth/token") || route.ends_with("/auth_metadata")) {
        *error.status_mut() = StatusCode::SERVICE_UNAVAILABLE;
        *error.body_mut() = Body::from("this server is busy or unavailable: try again later");
        let plain = HeaderValue::from_static("text/plain");
        error.headers_mut().insert(header::CONTENT_TYPE, plain);
    }
    error
}

/// Returns the address of the chat page.
fn public_url(call: &Call<'_>) -> Result<String, Error> {
    if call.is_for_assistants() {
        return quorate_service::auth::assistants::origin(call.service).map_err(not_offered);
    }
    match call.service.settings().public_url.as_deref() {
        Some(url) if is_secure(url) => Ok(url.to_owned()),
        _ => Err(not_offered("OAuth needs a `--public-url` with https")),
    }
}

/// Returns the error that makes clients use `/login`.
pub(crate) fn not_offered(why: &str) -> Error {
    Error::new(StatusCode::NOT_FOUND, "M_UNRECOGNIZED", why)
}

/// Returns the URL that all endpoints begin with. It lies below `/_matrix`, which proxies pass on.
fn issuer(call: &Call<'_>) -> Result<String, Error> {
    Ok(format!("{}/_matrix/oauth/", public_url(call)?))
}

/// Sends the browser to a view of the chat page, which gets the request's query.
fn open_view(call: &Call<'_>, view: &str) -> Reply {
    let url = format!(
        "{}/#{view}={}{}",
        public_url(call)?,
        if call.is_for_assistants() { "mcp&" } else { "" },
        call.parts.uri.query().unwrap_or_default()
    );
    Ok((StatusCode::SEE_OTHER, [(header::LOCATION, url)]).into_response())
}

/// Records what the user of the chat page agrees to. The page learns from `cause` that it must confirm its session.
async fn approve(call: &Call<'_>, approval: impl TypedCommand) -> Result<(), Error> {
    match call.write(approval).await {
        Err(error) if error.cause == Some(Cause::Confirmation) => Err(error.with("cause", "confirmation")),
        written => written.map(drop),
    }
}

/// Returns an error in the form of RFC 6749.
fn refusal(code: &'static str, text: &str) -> Error {
    Error::invalid(text).with("error", code).with("error_description", text)
}

/// Returns the value as JSON in base64url.
fn pack(value: &impl Serialize) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(serde_json::to_vec(value).expect("the value is plain data"))
}

fn unpack<T: DeserializeOwned>(text: &str) -> Option<T> {
    serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(text).ok()?).ok()
}
