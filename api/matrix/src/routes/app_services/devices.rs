//! The devices that an application service makes and uses without signing in.
//!
//! Such a device has a session like any other, so it ends with the service. That session has only a key and no token.

use quorate_service::auth::token;
use quorate_state_machine::limits::SESSION_TTL_MS_MAX;
use quorate_state_machine::matrix::{Snapshot, session_label};
use quorate_state_machine::{Caller, Fatal, OpenSession, TokenHash, fields};

use super::{open_session, refuse_person};
use crate::call::Call;
use crate::error::Error;

/// Bridges from before version 1.17 of the specification send the second name.
const PARAMETERS: [&str; 2] = ["device_id", "org.matrix.msc3202.device_id"];

/// Returns the session of the device as which a service wants to act, if it names one.
pub(crate) async fn session_named(call: &Call<'_>) -> Result<Option<Caller>, Error> {
    let named = PARAMETERS.into_iter().find_map(|name| call.param(name));
    let Some(device) = named.filter(|id| !id.is_empty() && call.app_service.is_some() && call.caller.is_ok()) else {
        return Ok(None);
    };
    let key = match find(call, device).await? {
        Some((key, true)) => key,
        Some((ended, false)) => attach(call, device, Some(ended)).await?,
        None => return Err(Error::bad_request("M_UNKNOWN_DEVICE", "the user has no such device")),
    };
    Ok(Some(Caller::Session(key)))
}

/// Returns whether a service acts for a user whose devices and keys it may change without authentication.
pub(crate) async fn manages_user(call: &Call<'_>) -> Result<bool, Error> {
    if call.app_service.is_none() {
        return Ok(false);
    }
    call.read(false, |state| Ok(!is_person(state)?)).await
}

/// Makes a device for the user for whom a service acts.
pub(crate) async fn create(call: &Call<'_>, device: &str) -> Result<(), Error> {
    if device == "*" || fields::device(&session_label(device)).is_err() {
        return Err(Error::invalid("the id of the device is malformed or too long"));
    }
    attach(call, device, None).await.map(drop)
}

/// Returns the key of the device's last session, and whether that session lasts.
async fn find(call: &Call<'_>, device: &str) -> Result<Option<(TokenHash, bool)>, Error> {
    let now_ms = call.service.replica.status().elapsed_ms;
    let read = call.read(false, |state| {
        Ok((is_person(state)?, state.session_of_device(device, now_ms)?))
    });
    match read.await? {
        (true, _) => Err(refuse_person()),
        (false, found) => Ok(found),
    }
}

fn is_person(state: &Snapshot<'_>) -> Result<bool, Fatal> {
    state.is_person(&state.user_id(state.me())?)
}

/// Gives the device a session, and returns its key. Requests that find the same session ended choose the same key, so
/// none ends the session of another.
async fn attach(call: &Call<'_>, device: &str, ended: Option<TokenHash>) -> Result<TokenHash, Error> {
    let read = call.read(false, |state| Ok((state.my_name().to_owned(), state.me())));
    let ((user, id), service) = (read.await?, super::caller(call)?.stored.rev);
    // The nodes take no text of this form as a token.
    let key = token::hash(&format!("device of service {service} {id} {ended:?} {device}"));
    let session = OpenSession {
        user,
        token: key,
        device: Some(session_label(device)),
        ttl_ms: SESSION_TTL_MS_MAX,
    };
    let command = open_session(call).await?(session);
    match call.write_any(call.anonymous(), command).await {
        Ok(_) => Ok(key),
        Err(error) => match find(call, device).await? {
            Some((key, true)) => Ok(key),
            _ => Err(error),
        },
    }
}
