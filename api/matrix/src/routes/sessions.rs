//! Signing up, in and out. A Matrix device is a native session, whose label holds the device's id.

use axum::Json;
use axum::response::IntoResponse;
use http::StatusCode;
use quorate_service::auth::sign_in::{self, Typed};
use quorate_service::auth::{password, token};
use quorate_service::context::{Context, Request};
use quorate_service::replica::Level;
use quorate_state_machine::matrix::{SendEvent, ids};
use quorate_state_machine::policy::look_alikes::CheckSignUpNames;
use quorate_state_machine::{
    Caller, Code, CreateSession, CreateUser, EndOneSession, EndSession, ListSessions, fields, names,
};
use rand::distr::{Alphabetic, SampleString};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply, reply_empty, terms};
use crate::error::{Error, UNKNOWN_TOKEN};

const PASSWORD_LOGIN: &str = "m.login.password";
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
    device_id: Option<String>,
}

#[derive(Deserialize)]
struct Identifier {
    user: Option<String>,
}

#[derive(Deserialize)]
struct Registration {
    username: Option<String>,
    password: Option<String>,
    device_id: Option<String>,
    inhibit_login: Option<bool>,
    #[serde(default)]
    auth: Value,
}

pub(super) async fn login_flows(_: &Call<'_>) -> Reply {
    reply(json!({ "flows": [{ "type": PASSWORD_LOGIN }] }))
}

/// Signs in with a password. A user who has a second factor is refused, because Matrix clients cannot ask for it.
pub(super) async fn login(call: &Call<'_>) -> Reply {
    let body: Login = call.json()?;
    let typed = body.identifier.and_then(|identifier| identifier.user).or(body.user);
    let (PASSWORD_LOGIN, Some(typed), Some(password)) = (body.kind.as_str(), typed, body.password) else {
        return Err(Error::bad_request(
            "M_UNKNOWN",
            "sign in with `m.login.password`, a user and a password",
        ));
    };
    let wrong = || Error::forbidden("the user or the password is wrong");
    if password::check(&password).is_err() || typed.len() > TYPED_BYTES_MAX {
        return Err(wrong());
    }
    let is_known_device = body.device_id.is_some();
    let (device_id, user) = (device_id(body.device_id)?, native_name(call, typed.trim()).await?);
    names::valid_name(&user).map_err(|_| wrong())?;
    let attempt = |context| {
        let typed = Typed {
            user: user.clone(),
            password: password.clone(),
            code: None,
        };
        let label = Some(SendEvent::device_label(&device_id));
        async move { sign_in::with_password(call.service, &context, terms(), typed, label).await }
    };
    let signed_in = call.retry(call.anonymous(), attempt).await;
    let (token, session) =
        signed_in.map_err(|error| error.on(Code::Unauthenticated, StatusCode::FORBIDDEN, "M_FORBIDDEN"))?;
    if is_known_device {
        let label = Some(SendEvent::device_label(&device_id));
        end_other_sessions(call, Caller::Session(token::hash(&token)), |device| *device == label).await?;
    }
    reply_session(call, &session.result.user, Some((token, device_id))).await
}

/// Returns the native name of the user who typed a Matrix id, its local part, or their native name.
async fn native_name(call: &Call<'_>, typed: &str) -> Result<String, Error> {
    let local = ids::local_part('@', typed, call.server_name).unwrap_or(typed);
    let id_of = |local: &str| format!("@{local}:{}", call.server_name);
    let read = call.read_as_root(|state| {
        let is_name = local == typed && state.user_id_of_name(typed)?.is_some();
        let profile = match state.profile(&id_of(local))? {
            None if !is_name => state.profile(&id_of(&local.to_ascii_lowercase()))?,
            found => found,
        };
        Ok(profile.map_or_else(|| typed.to_owned(), |profile| profile.name))
    });
    read.await
}

fn device_id(given: Option<String>) -> Result<String, Error> {
    let id = given.filter(|id| !id.is_empty());
    let id = id.unwrap_or_else(|| Alphabetic.sample_string(&mut rand::rng(), 10).to_ascii_uppercase());
    fields::device(&SendEvent::device_label(&id))
        .map_err(|_| Error::invalid("`device_id` is malformed or too long"))?;
    Ok(id)
}

async fn reply_session(call: &Call<'_>, name: &str, session: Option<(String, String)>) -> Reply {
    let user_id = call.read_as_root(|state| Ok(state.user_id_of_name(name)?)).await?;
    let mut body = json!({ "user_id": user_id, "home_server": call.server_name });
    if let Some((token, device_id)) = session {
        (body["access_token"], body["device_id"]) = (token.into(), device_id.into());
    }
    reply(body)
}

pub(super) async fn register(call: &Call<'_>) -> Reply {
    let body: Registration = call.json()?;
    if call.param("kind").is_some_and(|kind| kind != "user") {
        return Err(Error::forbidden("this server has no guests of Matrix's kind"));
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
    password::check(&password)?;
    let device_id = device_id(body.device_id)?;
    let is_strong = call.retry(call.anonymous(), |context| {
        service.check_new_password(call, &password, context.deadline)
    });
    is_strong
        .await
        .map_err(|error| error.on(Code::Invalid, StatusCode::BAD_REQUEST, "M_WEAK_PASSWORD"))?;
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
    if body.inhibit_login == Some(true) {
        return reply_session(call, &user, None).await;
    }
    // Each attempt needs a new token, because a repeated one is refused.
    let attempt = |context| {
        let token = token::new();
        let session = CreateSession {
            user: user.clone(),
            password_hash: password_hash.clone(),
            token: token::hash(&token),
            device: Some(SendEvent::device_label(&device_id)),
            ttl_ms: service.accounts.session_ttl_ms,
        };
        async move { service.write(&context, terms(), session.into()).await.map(|_| token) }
    };
    let token = call.retry(call.anonymous(), attempt).await?;
    reply_session(call, &user, Some((token, device_id))).await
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
    reply(json!({ "user_id": user_id, "device_id": device_id, "is_guest": false }))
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

pub(super) async fn logout_all(call: &Call<'_>) -> Reply {
    end_other_sessions(call, call.context()?.caller, |_| true).await?;
    logout(call).await
}

/// Ends the caller's other sessions whose device label `is_ended` accepts.
async fn end_other_sessions(
    call: &Call<'_>,
    caller: Caller,
    is_ended: impl Fn(&Option<String>) -> bool,
) -> Result<(), Error> {
    let context = || Context {
        caller: caller.clone(),
        is_anonymous: false,
        ..call.anonymous()
    };
    let mut sessions = call
        .query(context(), Level::Linearizable, || ListSessions { user: None })
        .await?;
    sessions.retain(|session| !session.current && is_ended(&session.device));
    for session in sessions {
        let end = EndOneSession {
            user: None,
            session: session.session,
        };
        match call.write_in(context(), end).await {
            Err(error) if error.refusal != Some(Code::NotFound) => return Err(error),
            _ => {}
        }
    }
    Ok(())
}
