//! Redeems codes, and refreshes and revokes tokens.

use std::collections::BTreeMap;
use std::time::SystemTime;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use quorate_service::auth::refresh::{self, Tokens};
use quorate_service::auth::token;
use quorate_service::replica::Level;
use quorate_state_machine::accounts::sessions::apps::{APPS, App};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::matrix::{AppCode, EditDevices, FindCode, RedeemCode};
use quorate_state_machine::{Caller, Code, EndSession, TokenHash, UserId};
use reqwest::Url;
use serde_json::{Value, json};

use super::clients::Metadata;
use super::consent::{Grant, hash_of};
use super::{DEVICE_GRANT_TYPE, assistants, device_grant, issuer, pack, refusal, unpack};
use crate::call::{Call, Reply, reply, reply_empty, terms};
use crate::error::{Error, UNKNOWN_TOKEN};
use crate::routes::sessions::tokens::end_if_replayed;

/// The lifetime of an ID token. It is long, because the client compares it with its own clock.
const ID_TOKEN_TTL_S: u64 = 24 * 3600;

pub(super) struct Form(BTreeMap<String, String>);

impl Form {
    pub(super) fn of(call: &Call<'_>) -> Self {
        let mut url = Url::parse("form:/").expect("this is a URL");
        url.set_query(str::from_utf8(&call.body).ok());
        Self(url.query_pairs().into_owned().collect())
    }

    pub(super) fn get(&self, name: &str) -> Result<&str, Error> {
        let value = self.0.get(name).map(String::as_str);
        value.ok_or_else(|| refusal("invalid_request", &format!("the form has no `{name}`")))
    }
}

pub(crate) async fn grant(call: &Call<'_>) -> Reply {
    let form = Form::of(call);
    if call.is_for_assistants() && !assistants::is_resource(call, form.get("resource").ok()) {
        return Err(refusal("invalid_target", assistants::WRONG_RESOURCE));
    }
    let granted = match form.get("grant_type")? {
        "authorization_code" => redeem(call, &form).await,
        "refresh_token" => renew(call, &form).await,
        DEVICE_GRANT_TYPE if !call.is_for_assistants() => Box::pin(device_grant::poll(call, &form)).await,
        _ => Err(refusal(
            "unsupported_grant_type",
            "this server takes only codes and refresh tokens",
        )),
    };
    // An outage must keep its status, because clients sign out after `invalid_grant`.
    reply(granted.map_err(|error| match error.refusal {
        Some(Code::Unauthenticated | Code::Forbidden | Code::Conflict) => invalid_grant(),
        _ => error,
    })?)
}

async fn redeem(call: &Call<'_>, form: &Form) -> Result<Value, Error> {
    issuer(call)?;
    let (code, client_id) = (form.get("code")?, form.get("client_id")?);
    // The code of an assistant has stored all that is needed of its client.
    let client = (!call.is_for_assistants()).then(|| Metadata::of(client_id));
    let (client, verifier) = (client.transpose()?, form.get("code_verifier")?);
    let challenge = BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes()));
    let grant: Grant = unpack(code).ok_or_else(invalid_grant)?;
    let redirect_uri = form.get("redirect_uri")?;
    let code = hash_of(call, code, client_id, redirect_uri, &challenge);
    let app = client.map(|client| client.app(Some(redirect_uri)).ok_or_else(invalid_grant));
    exchange(call, (grant, code), client_id, app.transpose()?).await
}

/// Gives tokens for the code with this hash. `app` is `None` for an assistant.
pub(super) async fn exchange(
    call: &Call<'_>,
    (grant, code): (Grant, TokenHash),
    client_id: &str,
    app: Option<App>,
) -> Result<Value, Error> {
    let (issuer, user) = (issuer(call)?, UserId(grant.user));
    // This read keeps made-up codes out of the log.
    check_unused(call, user, code).await?;
    let (session, name) = (
        token::hash(&token::new()),
        app.as_ref().and_then(|app| app.name.clone()),
    );
    let (mut tokens, subject) = match &app {
        Some(_) => {
            let subject = call.read_as_root(|state| Ok(state.user_id(user)?)).await?;
            (Tokens::new(call.service, session), Some(subject))
        }
        None => (Tokens::for_assistant(call.service, session), None),
    };
    let command = RedeemCode {
        user,
        code,
        client: token::hash(client_id),
        device: grant.device,
        session,
        pair: tokens.hashed(),
        ttl_ms: call.service.settings().session_ttl_ms,
        app: Since(call.has_version(APPS).await?.then_some(app).flatten()),
    };
    let redeemed = call.write_in(call.anonymous(), command).await;
    if redeemed.as_ref().is_err_and(|error| error.refusal.is_some()) {
        // Another request may have used the code since the read.
        check_unused(call, user, code).await?;
    }
    let now_s = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    tokens.expires_in_ms = tokens
        .expires_in_ms
        .min(redeemed?.expires_at_ms.saturating_sub(1000 * now_s));
    if let Some(name) = name {
        // The client has signed in, even if its device gets no name.
        let _ = call
            .write_in(call.context_of(Caller::Session(session)), EditDevices::NameOwn(name))
            .await;
    }

    let mut body = describe(&tokens);
    // Older versions of Element Web fail without an ID token. They get it straight from here, and check no signature.
    if grant.scope.split(' ').any(|word| word == "openid") {
        let ends_s = now_s + ID_TOKEN_TTL_S;
        let mut claims = json!({ "iss": issuer, "sub": subject, "aud": client_id, "iat": now_s, "exp": ends_s });
        if let Some(nonce) = grant.nonce {
            claims["nonce"] = nonce.into();
        }
        body["id_token"] = format!("{}.{}.", pack(&json!({ "alg": "none" })), pack(&claims)).into();
    }
    body["scope"] = grant.scope.into();
    Ok(body)
}

/// Refuses an unknown or used code. A used one may have been stolen, so the session that it gave ends.
async fn check_unused(call: &Call<'_>, user: UserId, code: TokenHash) -> Result<(), Error> {
    let asked = || FindCode(user, code);
    let found = call.query(call.anonymous(), Level::Linearizable, asked).await?;
    let AppCode { given, .. } = found.ok_or_else(invalid_grant)?;
    let Some(session) = given else {
        return Ok(());
    };
    end(call, session).await?;
    Err(invalid_grant())
}

async fn renew(call: &Call<'_>, form: &Form) -> Result<Value, Error> {
    let (shown, client_id) = (form.get("refresh_token")?, form.get("client_id")?);
    if token::refreshes_assistant(shown) != call.is_for_assistants() {
        return Err(invalid_grant());
    }
    end_if_replayed(call, shown).await?;
    let of_matrix = || Metadata::of(client_id).ok()?.app(None);
    let app = (!call.is_for_assistants()).then(|| of_matrix().ok_or_else(invalid_grant));
    let app = app.transpose()?;
    let client = Some((client_id, app.as_ref()));
    let attempt = |context| async move { refresh::exchange(call.service, &context, terms(), shown, client).await };
    Ok(describe(&call.retry(call.anonymous(), attempt).await?))
}

/// Ends the session of an access or refresh token, whichever client asks. An unknown token is no error.
pub(crate) async fn revoke(call: &Call<'_>) -> Reply {
    let form = Form::of(call);
    let shown = form.get("token")?;
    let attempt = |context| async move { refresh::session_to_revoke(call.service, &context, shown).await };
    if let Some(session) = call.retry(call.anonymous(), attempt).await? {
        end(call, session).await?;
    }
    reply_empty()
}

async fn end(call: &Call<'_>, session: TokenHash) -> Result<(), Error> {
    match call
        .write_in(call.context_of(Caller::Session(session)), EndSession)
        .await
    {
        Err(error) if error.code != UNKNOWN_TOKEN => Err(error),
        _ => Ok(()),
    }
}

fn describe(tokens: &Tokens) -> Value {
    json!({
        "token_type": "Bearer",
        "access_token": tokens.access,
        "refresh_token": tokens.refresh,
        "expires_in": tokens.expires_in_ms / 1000,
    })
}

pub(super) fn invalid_grant() -> Error {
    refusal("invalid_grant", "the code or the token is wrong, used or expired")
}
