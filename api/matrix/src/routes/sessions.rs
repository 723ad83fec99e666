//! Signing up, in and out. A sign-in begins a native session, whose label makes it the session of a device.

use axum::Json;
use axum::response::IntoResponse;
use http::StatusCode;
use quorate_service::auth::issuers::OpenIdClient;
use quorate_service::auth::{oidc, password, sign_in, token};
use quorate_service::context::Request;
use quorate_service::error::Cause;
use quorate_service::replica::Level;
use quorate_state_machine::matrix::{EditDevices, ReadMatrix, Snapshot, ids, session_label};
use quorate_state_machine::policy::look_alikes::CheckSignUpNames;
use quorate_state_machine::{
    Caller, Code, Command, CreateSession, CreateUser, EndOneSession, EndSession, ListSessions, Session, TokenHash,
    fields, names,
};
use rand::distr::{Alphabetic, SampleString};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{app_services, passwords};
use crate::call::{Call, Reply, reply, reply_empty, terms};
use crate::error::{Error, UNKNOWN_TOKEN};
use crate::interactive_auth::{CODE_HINT, PASSWORD_STAGE, SSO_STAGE};

const TOKEN_LOGIN: &str = "m.login.token";
const SERVICE_LOGIN: &str = "m.login.application_service";
const DUMMY_STAGE: &str = "m.login.dummy";
/// No id or name of a user is longer than this.
const TYPED_BYTES_MAX: usize = 512;

#[derive(Deserialize)]
struct Login {
    #[serde(rename = "type")]
    kind: String,
    identifier: Option<Identifier>,
    user: Option<String>,
    password: Option<String>,
    token: Option<String>,
    #[serde(flatten)]
    device: NewDevice,
}

#[derive(Deserialize)]
struct NewDevice {
    device_id: Option<String>,
    initial_device_display_name: Option<String>,
}

#[derive(Deserialize)]
struct Identifier {
    user: Option<String>,
    /// The e-mail address of `m.id.thirdparty`.
    address: Option<String>,
}

#[derive(Deserialize)]
struct Registration {
    #[serde(rename = "type")]
    kind: Option<String>,
    username: Option<String>,
    password: Option<String>,
    #[serde(flatten)]
    device: NewDevice,
    inhibit_login: Option<bool>,
    #[serde(default)]
    auth: Value,
}

pub(super) async fn login_flows(call: &Call<'_>) -> Reply {
    let provider = |client: &OpenIdClient| json!({ "id": client.name, "name": client.label });
    let providers: Vec<Value> = call.service.issuers.clients().map(provider).collect();
    let mut flows = vec![json!({ "type": PASSWORD_STAGE }), json!({ "type": SERVICE_LOGIN })];
    if !providers.is_empty() {
        flows.push(json!({ "type": SSO_STAGE, "identity_providers": providers }));
        flows.push(json!({ "type": TOKEN_LOGIN }));
    }
    reply(json!({ "flows": flows }))
}

pub(super) async fn login(call: &Call<'_>) -> Reply {
    let body: Login = call.json()?;
    let typed = body
        .identifier
        .and_then(|identifier| identifier.user.or(identifier.address))
        .or(body.user);
    let device_id = body.device.id()?;
    let label = session_label(&device_id);
    let signed_in = match (body.kind.as_str(), typed, body.password, body.token) {
        (PASSWORD_STAGE, Some(typed), Some(password), _) => with_password(call, typed.trim(), password, label).await,
        (SERVICE_LOGIN, Some(typed), ..) => Ok(app_services::sign_in(call, &typed, label).await?),
        (TOKEN_LOGIN, _, _, Some(ticket)) => {
            let attempt = |context| {
                let (ticket, label) = (&ticket, Some(label.clone()));
                async move { oidc::with_ticket(call.service, &context, terms(), (ticket, None), label).await }
            };
            let signed_in = call.retry(call.anonymous(), attempt).await;
            signed_in.map(|(token, session)| (token, session.result.user))
        }
        _ => {
            return Err(Error::bad_request(
                "M_UNKNOWN",
                "the type of the sign-in is unknown, or a field is missing",
            ));
        }
    };
    let (token, user) =
        signed_in.map_err(|error| error.on(Code::Unauthenticated, StatusCode::FORBIDDEN, "M_FORBIDDEN"))?;
    body.device.reply(call, &user, Some((token, device_id))).await
}

/// Returns the token and the user's native name.
async fn with_password(
    call: &Call<'_>,
    typed: &str,
    password: String,
    label: String,
) -> Result<(String, String), Error> {
    let wrong = || Error::forbidden("the user or the password is wrong");
    if password::check(&password).is_err() || typed.len() > TYPED_BYTES_MAX {
        return Err(wrong());
    }
    let user = native_name(call, typed).await?;
    names::valid_name(&user)
        .or_else(|_| fields::email(&user))
        .map_err(|_| wrong())?;
    let attempt = |context| {
        let (user, password, label) = (user.clone(), password.clone(), Some(label.clone()));
        async move {
            let typed = sign_in::split_code(call.service, &context, user, password).await?;
            sign_in::with_password(call.service, &context, terms(), typed, label).await
        }
    };
    match call.retry(call.anonymous(), attempt).await {
        Ok((token, session)) => Ok((token, session.result.user)),
        Err(error) if error.cause == Some(Cause::SecondFactor) => Err(error.with_hint(CODE_HINT)),
        Err(error) => Err(error),
    }
}

/// Returns the native name of the user who typed a Matrix id, its local part, or their native name. It needs no leader,
/// because no limit has counted the request yet.
pub(crate) async fn native_name(call: &Call<'_>, typed: &str) -> Result<String, Error> {
    let local = ids::local_part('@', typed, call.server_name).unwrap_or(typed);
    let id_of = |local: &str| format!("@{local}:{}", call.server_name);
    let read = |state: &Snapshot<'_>| {
        let is_name = local == typed && state.user_id_of_name(typed)?.is_some();
        let profile = match state.profile(&id_of(local))? {
            None if !is_name => state.profile(&id_of(&local.to_ascii_lowercase()))?,
            found => found,
        };
        Ok(profile.map_or_else(|| local.to_owned(), |profile| profile.name))
    };
    call.query(call.anonymous(), Level::Local, || ReadMatrix::new(false, &read))
        .await
}

impl NewDevice {
    fn id(&self) -> Result<String, Error> {
        let id = self.device_id.clone().filter(|id| !id.is_empty());
        let id = id.unwrap_or_else(|| Alphabetic.sample_string(&mut rand::rng(), 10).to_ascii_uppercase());
        match fields::device(&session_label(&id)).is_ok() && id != "*" {
            true => Ok(id),
            false => Err(Error::invalid("`device_id` is malformed or too long")),
        }
    }

    /// Names the device, and answers with the user's id and the session's token and device.
    async fn reply(self, call: &Call<'_>, name: &str, session: Option<(String, String)>) -> Reply {
        let user_id = call.read_as_root(|state| Ok(state.user_id_of_name(name)?)).await?;
        let mut body = json!({ "user_id": user_id, "home_server": call.server_name });
        if let Some((token, device_id)) = session {
            if let Some(name) = self
                .initial_device_display_name
                .filter(|name| fields::display_name(name).is_ok())
            {
                // The client has signed in, even if its device gets no name.
                let context = call.context_of(Caller::Session(token::hash(&token)));
                let _ = call.write_in(context, EditDevices::NameOwn(name)).await;
            }
            (body["access_token"], body["device_id"]) = (token.into(), device_id.into());
        }
        reply(body)
    }
}

pub(super) async fn register(call: &Call<'_>) -> Reply {
    let body: Registration = call.json()?;
    if call.param("kind").is_some_and(|kind| kind != "user") {
        return Err(Error::forbidden("this server has no guests of Matrix's kind"));
    }
    let (device_id, wants_session) = (body.device.id()?, body.inhibit_login != Some(true));
    if body.kind.as_deref() == Some(SERVICE_LOGIN) || call.app_service.is_some() {
        let localpart = body.username.unwrap_or_default();
        let (name, mut session) = (app_services::register(call, &localpart).await?, None);
        if wants_session {
            session = Some((
                app_services::sign_in(call, &localpart, session_label(&device_id))
                    .await?
                    .0,
                device_id,
            ));
        }
        return body.device.reply(call, &name, session).await;
    }
    let user = body
        .username
        .unwrap_or_else(|| Alphabetic.sample_string(&mut rand::rng(), 12))
        .to_ascii_lowercase();
    check_name(call, &user)?;
    let service = call.service;
    let from = service.sign_ins.check(call.address(), &user)?;
    check_available(call, &user).await?;
    if body.auth["type"] != DUMMY_STAGE {
        let flows = json!({ "flows": [{ "stages": [DUMMY_STAGE] }], "params": {}, "session": call.id });
        return Ok((StatusCode::UNAUTHORIZED, Json(flows)).into_response());
    }
    let password = body
        .password
        .ok_or_else(|| Error::bad_request("M_MISSING_PARAM", "a password is required"))?;
    passwords::check_new(call, &password).await?;
    let password_hash = service.hasher.hash(password, Some(from)).await?;
    let account = CreateUser {
        user: user.clone(),
        display_name: None,
        email: None,
        password_hash: Some(password_hash.clone()),
        attributes: None,
    };
    let created = call.write_in(call.anonymous(), account).await;
    created.map_err(|error| error.on(Code::AlreadyExists, StatusCode::BAD_REQUEST, "M_USER_IN_USE"))?;
    if !wants_session {
        return body.device.reply(call, &user, None).await;
    }
    let session = |token| CreateSession {
        user: user.clone(),
        password_hash: password_hash.clone(),
        token,
        device: Some(session_label(&device_id)),
        ttl_ms: service.accounts.session_ttl_ms,
    };
    let token = open(call, session).await?;
    body.device.reply(call, &user, Some((token, device_id))).await
}

/// Opens a session with the command that `command_for` makes, and returns its token.
pub(super) async fn open<C: Into<Command>>(
    call: &Call<'_>,
    command_for: impl Fn(TokenHash) -> C,
) -> Result<String, Error> {
    // Each attempt needs a new token, because a repeated one is refused.
    let attempt = |context| {
        let token = token::new();
        let command = command_for(token::hash(&token)).into();
        async move { call.service.write(&context, terms(), command).await.map(|_| token) }
    };
    call.retry(call.anonymous(), attempt).await
}

pub(super) async fn is_available(call: &Call<'_>) -> Reply {
    let user = call.param("username").unwrap_or_default();
    check_name(call, user)?;
    call.service.sign_ins.check(call.address(), user)?;
    check_available(call, user).await?;
    reply(json!({ "available": true }))
}

/// Refuses a sign-up if it is closed, or if the name does not fit both APIs.
fn check_name(call: &Call<'_>, user: &str) -> Result<(), Error> {
    if !call.service.accounts.sign_up_open {
        return Err(Error::forbidden(
            "sign-up is closed on this server: ask an admin for an account",
        ));
    }
    let is_native = names::valid_name(user).is_ok() && quorate_service::names::refusal(user).is_none();
    match is_native && user.bytes().all(ids::is_user_id_byte) {
        true => Ok(()),
        false => Err(Error::bad_request(
            "M_INVALID_USERNAME",
            "a name has 1 to 128 of the characters a-z, 0-9 and ._=-+",
        )),
    }
}

async fn check_available(call: &Call<'_>, user: &str) -> Result<(), Error> {
    let id = format!("@{user}:{}", call.server_name);
    if call
        .read_as_root(|state| Ok(state.is_user_id_taken(&id)? || state.user_id_of_name(user)?.is_some()))
        .await?
    {
        return Err(Error::bad_request("M_USER_IN_USE", "the name is taken"));
    }
    call.check_not_reserved(&id).await?;
    let allowed = call
        .query(call.anonymous(), Level::Local, || {
            CheckSignUpNames::new(user.to_owned(), None)
        })
        .await;
    allowed.map_err(|error| match error.refusal {
        Some(code) => error.on(code, StatusCode::BAD_REQUEST, "M_INVALID_USERNAME"),
        None => error,
    })
}

pub(super) async fn whoami(call: &Call<'_>) -> Reply {
    let read = call.read(false, |state| Ok((state.user_id(state.me())?, state.device_id.clone())));
    let (user_id, device_id) = read.await?;
    let mut body = json!({ "user_id": user_id, "is_guest": false });
    if !device_id.is_empty() {
        body["device_id"] = device_id.into();
    }
    reply(body)
}

pub(super) async fn logout(call: &Call<'_>) -> Reply {
    // A repeated sign-out finds its session ended, so an unknown token must be noticed before.
    if let Err(error) = call.read(false, |_| Ok(())).await
        && error.code != "M_USER_SUSPENDED"
    {
        return Err(error);
    }
    match call.write(EndSession).await {
        Err(error) if error.code != UNKNOWN_TOKEN => Err(error),
        _ => reply_empty(),
    }
}

/// Deletes all of the caller's devices, and ends the sessions of `/v1` too.
pub(super) async fn logout_all(call: &Call<'_>) -> Reply {
    if call.app_service.is_some() {
        return Err(Error::forbidden(
            "an application service must sign in as the user for this",
        ));
    }
    let others = call.read(false, |state| {
        let ids = state.devices()?.into_iter().map(|device| device.id);
        Ok(ids.filter(|id| *id != state.device_id).collect())
    });
    call.write(EditDevices::Delete(others.await?)).await?;
    let sessions = call.query(call.context()?, Level::Linearizable, || ListSessions { user: None });
    for Session { session, .. } in sessions.await?.into_iter().filter(|session| !session.current) {
        match call.write(EndOneSession { user: None, session }).await {
            Err(error) if error.refusal != Some(Code::NotFound) => return Err(error),
            _ => {}
        }
    }
    logout(call).await
}
