//! What only an application service does: registering its users, signing in as them, and testing its connection.

pub(crate) mod devices;
pub(super) mod networks;

use std::time::Instant;

use http::{Method, StatusCode};
use quorate_service::replica::Level;
use quorate_state_machine::accounts::grants::ENDING_GRANTS;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::{AddServiceUser, OpenServiceSession, ids};
use quorate_state_machine::{Code, Command, OpenSession};
use serde_json::json;

use super::sessions;
use crate::app_services::{AppService, QUERY_TIMEOUT};
use crate::call::{Call, Reply, reply};
use crate::error::Error;

fn caller<'a>(call: &'a Call<'_>) -> Result<&'a AppService, Error> {
    let other = || {
        call.caller
            .clone()
            .err()
            .unwrap_or(Error::forbidden("only an application service may do this"))
    };
    call.app_service.as_deref().ok_or_else(other)
}

/// Returns the id of one of the service's users, given that id or its local part.
fn own_user_id(call: &Call<'_>, typed: &str) -> Result<String, Error> {
    let localpart = ids::local_part('@', typed, call.server_name).unwrap_or(typed);
    let id = Some(format!("@{localpart}:{}", call.server_name));
    let service = caller(call)?;
    id.filter(|id| service.owns(id)).ok_or_else(|| {
        Error::bad_request(
            "M_EXCLUSIVE",
            "the user is not in the namespaces of this application service",
        )
    })
}

/// Returns the native name of a user whom the service has registered.
async fn registered_name(call: &Call<'_>, id: &str) -> Result<String, Error> {
    let profile = call.read_as_root(|state| Ok(state.profile(id)?)).await?;
    Ok(profile
        .ok_or_else(|| Error::forbidden("the application service has not registered this user"))?
        .name)
}

/// Creates a user, and returns their native name.
pub(super) async fn register(call: &Call<'_>, localpart: &str) -> Result<String, Error> {
    let id = own_user_id(call, localpart)?;
    let in_use = || Error::bad_request("M_USER_IN_USE", "the user id is taken");
    // Bridges register their users again at every start, which needs no write.
    if call.read_as_root(|state| Ok(state.is_user_id_taken(&id)?)).await? {
        return Err(in_use());
    }
    call.check_not_reserved(&id).await?;
    match call
        .write_in(call.anonymous(), AddServiceUser::new(localpart.to_owned()))
        .await
    {
        Ok(_) => registered_name(call, &id).await,
        Err(error) if error.refusal == Some(Code::AlreadyExists) => Err(in_use()),
        Err(error) => Err(error.on(Code::BadRequest, StatusCode::BAD_REQUEST, "M_INVALID_USERNAME")),
    }
}

/// Begins a session, and returns its token and the user's native name. The token works in `/v1` too, so the user must not
/// be a person.
pub(super) async fn sign_in(call: &Call<'_>, typed: &str, label: String) -> Result<(String, String), Error> {
    let id = own_user_id(call, typed)?;
    let user = registered_name(call, &id).await?;
    if call.read_as_root(|state| Ok(state.is_person(&id)?)).await? {
        return Err(refuse_person());
    }
    let session = |token| OpenSession {
        user: user.clone(),
        token,
        device: Some(label.clone()),
        ttl_ms: call.service.settings().session_ttl_ms,
    };
    let command = open_session(call).await?;
    Ok((sessions::open(call, |token| command(session(token))).await?, user))
}

/// Returns a function that makes the command with which this service opens a session.
async fn open_session(call: &Call<'_>) -> Result<impl Fn(OpenSession) -> Command + use<>, Error> {
    let version = call.query(call.anonymous(), Level::Local, GetVersion::default).await?;
    let service = caller(call)?.stored.registration.as_token;
    Ok(move |session| match version >= ENDING_GRANTS {
        true => Command::from(OpenServiceSession { service, session }),
        false => Command::from(session),
    })
}

fn refuse_person() -> Error {
    Error::forbidden(
        "an application service cannot sign in as a user with a role, a password or another way to sign in, \
         nor use their devices",
    )
}

/// Calls the service back, so that it learns whether this node reaches it.
pub(super) async fn ping(call: &Call<'_>) -> Reply {
    let service = caller(call)?;
    if service.stored.id != call.segment("service") {
        return Err(Error::forbidden("the token belongs to another application service"));
    }
    if service.stored.registration.url.is_none() {
        return Err(Error::bad_request(
            "M_URL_NOT_SET",
            "the application service has no URL",
        ));
    }
    let (body, began) = (call.content()?.to_string().into_bytes(), Instant::now());
    match tokio::time::timeout(QUERY_TIMEOUT, service.call(call.service, Method::POST, "ping", body)).await {
        Ok(Ok((status, _))) if status.is_success() => reply(json!({ "duration_ms": began.elapsed().as_millis() })),
        Ok(Ok((status, body))) => {
            Err(
                Error::new(StatusCode::BAD_GATEWAY, "M_BAD_STATUS", "the service refused the ping")
                    .with("status", status.as_u16())
                    .with("body", String::from_utf8_lossy(&body)),
            )
        }
        Ok(Err(error)) => Err(Error::new(StatusCode::BAD_GATEWAY, "M_CONNECTION_FAILED", error)),
        Err(_) => Err(Error::new(
            StatusCode::GATEWAY_TIMEOUT,
            "M_CONNECTION_TIMEOUT",
            "the service did not answer",
        )),
    }
}
