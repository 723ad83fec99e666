//! Refresh tokens, login tokens and OpenID tokens.

use http::StatusCode;
use quorate_service::auth::refresh::{Tokens, exchange, find_replay};
use quorate_service::auth::token;
use quorate_service::auth::vouchers::{LoginToken, OpenIdToken};
use quorate_service::replica::Level;
use quorate_state_machine::accounts::sessions::login_token::RedeemLoginToken;
use quorate_state_machine::accounts::sessions::refresh::{REFRESH_TOKENS, RefreshSession};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::{EndReplayedSession, ReadMatrix, Snapshot};
use quorate_state_machine::{Caller, CreateSession, TokenHash};
use serde_json::{Value, json};

use crate::call::{Call, Reply, reply, terms};
use crate::error::{Error, UNKNOWN_TOKEN};
use crate::interactive_auth::{self, Authentication};

/// Returns whether the cluster has the version that brings refresh tokens and login tokens.
pub(crate) async fn has_upgraded(call: &Call<'_>) -> Result<bool, Error> {
    let version = call.query(call.anonymous(), Level::Present, GetVersion::default);
    Ok(version.await? >= REFRESH_TOKENS)
}

/// Gives a new session its first pair of tokens, and adds them to the answer of the sign-in.
pub(super) async fn reply_with_first_pair(call: &Call<'_>, session: TokenHash, body: Value) -> Reply {
    let tokens = Tokens::new(call.service, session);
    let command = RefreshSession {
        session,
        shown: None,
        client: None,
        pair: tokens.hashed(),
        family: Since::default(),
        app: Since::default(),
    };
    let ends_at_ms = call.write_in(call.anonymous(), command).await?.expires_at_ms;
    reply_with(tokens.ending_by(ends_at_ms), body)
}

fn reply_with(tokens: Tokens, mut body: Value) -> Reply {
    body["access_token"] = tokens.access.into();
    body["refresh_token"] = tokens.refresh.into();
    body["expires_in_ms"] = tokens.expires_in_ms.into();
    reply(body)
}

pub(crate) async fn refresh(call: &Call<'_>) -> Reply {
    let body = call.content()?;
    let missing = || Error::bad_request("M_MISSING_PARAM", "`refresh_token` is required");
    let shown = body["refresh_token"].as_str().ok_or_else(missing)?;
    end_if_replayed(call, shown).await?;
    let attempt = |context| async move { exchange(call.service, &context, terms(), shown, None).await };
    let exchanged = call.retry(call.anonymous(), attempt).await;
    match (exchanged, token::claimed_session(shown)) {
        (Err(error), Some(session)) if error.code == UNKNOWN_TOKEN => {
            Err(error.with("soft_logout", has_device(call, session).await?))
        }
        (tokens, _) => reply_with(tokens?, json!({})),
    }
}

/// Ends the session if this is an old refresh token of it.
pub(crate) async fn end_if_replayed(call: &Call<'_>, shown: &str) -> Result<(), Error> {
    if let Some(shown) = find_replay(call.service, &call.anonymous(), shown).await {
        call.write_in(call.anonymous(), EndReplayedSession(shown)).await?;
    }
    Ok(())
}

async fn has_device(call: &Call<'_>, session: TokenHash) -> Result<bool, Error> {
    call.read_as_root(|state| Ok(state.has_device_with(session)?)).await
}

/// A sign-in at an issuer is not enough for a login token, because the new session would outlast the issuer's.
pub(crate) async fn login_token(call: &Call<'_>) -> Reply {
    if !has_upgraded(call).await? {
        return Err(Error::forbidden("login tokens need a later cluster version"));
    }
    let password_hash = match interactive_auth::check(call).await? {
        Authentication::Challenge(response) => return Ok(response),
        Authentication::Passed(hash) => hash,
    };
    let read = call.read_local(false, |state| Ok((state.my_name().to_owned(), state.session_key())));
    let (name, session) = read.await?;
    let (Some(password_hash), Some(TokenHash(asker))) = (password_hash, session) else {
        return Err(Error::forbidden("a login token needs your password"));
    };
    let voucher = LoginToken {
        name,
        password_hash,
        asker,
    };
    let sealed = call.retry(call.anonymous(), |context| voucher.seal(call.service, context));
    let (token, lifetime) = sealed.await?;
    reply(json!({ "login_token": token, "expires_in_ms": 1000 * lifetime.as_secs() }))
}

/// Signs in with a login token. Returns the session's token and the user's native name.
pub(super) async fn sign_in(call: &Call<'_>, shown: &str, label: String) -> Result<(String, String), Error> {
    let opened = call.retry(call.anonymous(), |context| {
        LoginToken::open(call.service, context, shown)
    });
    let (voucher, token) = (opened.await?, token::new());
    let command = RedeemLoginToken {
        login_token: token::hash(shown),
        asker: TokenHash(voucher.asker),
        session: Box::new(CreateSession {
            user: voucher.name.clone(),
            password_hash: voucher.password_hash,
            token: token::hash(&token),
            device: Some(label),
            ttl_ms: call.service.settings().session_ttl_ms,
        }),
    };
    // A repeated attempt finds the login token used.
    if let Err(error) = call.write_in(call.anonymous(), command).await
        && !has_device(call, token::hash(&token)).await?
    {
        return Err(error);
    }
    Ok((token, voucher.name))
}

pub(crate) async fn openid_token(call: &Call<'_>) -> Reply {
    call.check_own_path().await?;
    let read = call.read_local(false, |state| {
        Ok(OpenIdToken {
            user_id: state.user_id(state.me())?,
            name: state.my_name().to_owned(),
            asker: state.session_key().map(|key| key.0),
        })
    });
    let voucher = read.await?;
    let sealed = call.retry(call.anonymous(), |context| voucher.seal(call.service, context));
    let (token, lifetime) = sealed.await?;
    reply(json!({
        "access_token": token,
        "token_type": "Bearer",
        "matrix_server_name": call.server_name,
        "expires_in": lifetime.as_secs(),
    }))
}

/// Tells another service whose OpenID token it has.
pub(crate) async fn openid_user(call: &Call<'_>) -> Reply {
    let (_, user_id) = openid_caller(call, call.param("access_token")).await?;
    reply(json!({ "sub": user_id }))
}

/// Returns the caller who has asked for an OpenID token, and their id. The token works only while that caller may act.
pub(crate) async fn openid_caller(call: &Call<'_>, shown: Option<&str>) -> Result<(Caller, String), Error> {
    let refused = |code, text| Error::new(StatusCode::UNAUTHORIZED, code, text);
    let shown = shown.ok_or_else(|| refused("M_MISSING_TOKEN", "`access_token` is required"))?;
    let opened = call.retry(call.anonymous(), |context| {
        OpenIdToken::open(call.service, context, shown)
    });
    let OpenIdToken { user_id, name, asker } = opened.await?;
    let asker = asker.map_or(Caller::User(name), |key| Caller::Session(TokenHash(key)));
    let read = |state: &Snapshot<'_>| Ok(state.user_id(state.me())?);
    let found = call.query(call.context_of(asker.clone()), Level::Linearizable, || {
        ReadMatrix::new(false, &read)
    });
    match found.await {
        Ok(found) if found == user_id => Ok((asker, user_id)),
        Err(error) if error.refusal.is_none() => Err(error),
        _ => Err(refused(UNKNOWN_TOKEN, "the token is invalid or has expired")),
    }
}
