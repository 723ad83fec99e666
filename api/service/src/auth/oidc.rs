//! Signs users in with OpenID Connect, in three steps that may each run on another node.
//!
//! 1. [`begin`] sends the browser to the issuer. All that must be remembered travels in `state`, encrypted.
//! 2. [`finish`] redeems the issuer's code, and sends the browser back to the app with a ticket.
//! 3. [`with_ticket`] exchanges the ticket for a session. Only this step writes, so a session's token is never in a URL.
//!
//! A cookie ties the second step to the browser of the first. The app's verifier ties the third step to the app.

mod exchange;
mod offline;
#[doc(hidden)]
pub mod renewal;

use std::collections::HashMap;
use std::time::{Duration, Instant, SystemTime};

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use oauth2::basic::BasicClient;
use oauth2::url::form_urlencoded;
use oauth2::{AuthUrl, ClientId, CsrfToken, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope};
use quorate_client::wire::TestedSignIn;
use quorate_state_machine::accounts::issuers::{ConfirmWithIssuer, SignInWithIssuer};
use quorate_state_machine::accounts::sessions::apps::{APPS, App};
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::feeds::audit::AuditAction;
use quorate_state_machine::{Code, Revision};
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::exchange::{Fault, Refused};
use super::issuers::{
    Claims, Issuers, JWT_BYTES_MAX, KnownIssuer, OpenIdClient, VerifiedToken, check_audience, quote, unauthenticated,
};
use super::issuers::{fetch, refusals};
use super::sealed::{Opened, Sealed, Sealer};
use super::sign_in::{self, SignedIn};
use super::{apps, token};
use crate::context::Context;
use crate::dispatch::WriteTerms;
use crate::error::Error;
use crate::replica::Level;
use crate::service::Service;

/// The time that a person has to sign in at the issuer.
pub const FLOW_LIFETIME: Duration = Duration::from_mins(25);
/// It travels in `state`, and issuers limit the length of URLs.
pub const RETURN_TO_BYTES_MAX: usize = 512;
/// For how long a sign-in or a renewal counts if the issuer has no `session_ttl`. Many issuers report no sign-outs, so a
/// person whom they dismiss keeps access for this long.
const SESSION_TTL_MS: u64 = 24 * 60 * 60 * 1000;

/// A sign-in that has begun.
#[derive(Serialize, Deserialize)]
struct Flow {
    name: String,
    return_to: String,
    browser: String,
    challenge: Option<String>,
    nonce: String,
    verifier: String,
    /// Whether the node has added the scope `email` to those of the settings.
    #[serde(default)]
    adds_email: bool,
    /// Whether the node has added the scope that asks for a refresh token.
    #[serde(default)]
    adds_offline: bool,
    /// Whether a refresh token is kept if the issuer gives one.
    #[serde(default)]
    wants_token: bool,
    #[serde(default)]
    left_out: LeftOut,
}

/// The scopes that the node does not add, because the issuer has refused an earlier attempt.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct LeftOut {
    email: bool,
    offline: bool,
}

impl Flow {
    /// Returns what to leave out if this error of the issuer may be about an added scope. It does not say which, so up
    /// to three further attempts try all combinations.
    fn fewer_scopes(&self, error: &str) -> Option<LeftOut> {
        let (email, offline) = match error {
            // Okta denies access if no rule allows the scope. Others refuse the `prompt` that comes with it.
            "invalid_scope" | "access_denied" | "consent_required" | "invalid_request" if self.adds_offline => {
                (self.left_out.email, true)
            }
            "invalid_scope" if self.adds_email => (true, false),
            _ => return None,
        };
        Some(LeftOut { email, offline })
    }
}

impl Sealed for Flow {
    const PURPOSE: &str = "flow";
    const LIFETIME: Duration = FLOW_LIFETIME;
}

/// The result of a flow. It also carries a failure, so that an app never shows a text that anybody can put into a URL.
#[derive(Serialize, Deserialize)]
struct Ticket {
    nonce: String,
    challenge: Option<String>,
    person: Result<SignedPerson, String>,
    /// The address of the Matrix client that gets the ticket. The ticket can then only begin a session of that app.
    app: Option<String>,
    /// The issuer's refresh token.
    refresh: Option<String>,
}

/// A [`VerifiedToken`] as JSON, signed with the client's secret. Before cluster version 7, the key that seals the ticket
/// is in every backup, and must not be enough to sign in as somebody.
#[derive(Serialize, Deserialize)]
struct SignedPerson {
    name: String,
    json: String,
    signature: String,
}

impl SignedPerson {
    fn new(person: &VerifiedToken, client: &OpenIdClient, nonce: &str) -> Self {
        let json = serde_json::to_string(person).expect("the person is plain data");
        let signature = hmac::sign(&Self::key(client), format!("{nonce} {json}").as_bytes());
        Self {
            name: client.name.clone(),
            signature: URL_SAFE_NO_PAD.encode(signature),
            json,
        }
    }

    fn verify(&self, issuers: &Issuers, nonce: &str) -> Option<VerifiedToken> {
        let (issuer, client) = issuers.with_clients().find(|(_, client)| client.name == self.name)?;
        let (signed, signature) = (
            format!("{nonce} {}", self.json),
            URL_SAFE_NO_PAD.decode(&self.signature).ok()?,
        );
        hmac::verify(&Self::key(client), signed.as_bytes(), &signature).ok()?;
        let person: VerifiedToken = serde_json::from_str(&self.json).ok()?;
        (person.issuer == issuer.settings.issuer && issuer.has_rooms_of(&person)).then_some(person)
    }

    fn key(client: &OpenIdClient) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, client.secret.as_bytes())
    }
}

impl Sealed for Ticket {
    const PURPOSE: &str = "ticket";
    const LIFETIME: Duration = Duration::from_mins(2);
}

/// The request that begins a sign-in.
pub struct Start<'a> {
    /// The issuer's name in URLs.
    pub name: &'a str,
    /// The URL at which the issuer sends the browser back to the cluster.
    pub callback: String,
    pub return_to: &'a str,
    /// The base64url SHA-256 of the app's verifier.
    pub challenge: Option<&'a str>,
    /// The value of the browser's cookie.
    pub browser: &'a str,
}

/// Returns the issuer's URL that the browser must open. If the issuer cannot be reached, returns the app's URL with a ticket
/// that says so.
pub async fn begin(service: &Service, context: &Context<'_>, start: Start<'_>) -> Result<Url, Error> {
    begin_with(service, context, start, LeftOut::default()).await
}

async fn begin_with(
    service: &Service,
    context: &Context<'_>,
    start: Start<'_>,
    left_out: LeftOut,
) -> Result<Url, Error> {
    let settings = service.settings();
    let (issuer, client) = find(&settings.issuers, start.name)?;
    let return_to = check_return_to(service, start.return_to)?;
    let adds_email = !left_out.email
        && (issuer.options.trust_email).unwrap_or_else(|| service.replica.has_mail())
        && !client.scopes.iter().any(|scope| scope == "email");
    let mut flow = Flow {
        adds_email,
        adds_offline: false,
        wants_token: offline::is_wanted(service, context, issuer, &return_to).await?,
        left_out,
        name: start.name.to_owned(),
        return_to: start.return_to.to_owned(),
        browser: start.browser.to_owned(),
        challenge: start.challenge.map(str::to_owned),
        nonce: random_text(),
        verifier: random_text(),
    };
    let sealer = Sealer::of(service, context).await?;
    let provider = match issuer.provider(context.deadline).await {
        Ok(provider) => provider,
        Err(error) => {
            service.metrics.note_login(&client.name, false);
            return Ok(with_result(return_to, &sealer, flow, Err(error)));
        }
    };
    flow.adds_offline = flow.wants_token
        && !left_out.offline
        && provider.has_offline_scope
        && !client.scopes.iter().any(|scope| scope == offline::SCOPE);
    let state = sealer.seal(&flow, SystemTime::now());
    let challenge = PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(flow.verifier));
    let scopes = ["openid".to_owned()].into_iter().chain(client.scopes.clone());
    let scopes = scopes.chain(adds_email.then(|| "email".to_owned()));
    let scopes = scopes.chain(flow.adds_offline.then(|| offline::SCOPE.to_owned()));
    let callback = RedirectUrl::new(start.callback).map_err(|error| Error::internal(error.to_string(), false))?;
    let (mut url, _) = BasicClient::new(ClientId::new(client.id.clone()))
        .set_auth_uri(AuthUrl::from_url(provider.authorization_endpoint))
        .set_redirect_uri(callback)
        .authorize_url(|| CsrfToken::new(state))
        .add_scopes(scopes.map(Scope::new))
        .add_extra_param("nonce", flow.nonce)
        .set_pkce_challenge(challenge)
        .url();
    if flow.wants_token {
        let added = offline::parameters(&url);
        url.query_pairs_mut().extend_pairs(added);
    }
    Ok(url)
}

/// The request with which the issuer sends the browser back.
pub struct Callback<'a> {
    pub name: &'a str,
    /// The same URL as in [`Start::callback`].
    pub callback: String,
    pub query: HashMap<String, String>,
    /// The value of the browser's cookie.
    pub browser: Option<&'a str>,
}

/// Returns the app's URL that the browser must open, with a ticket in its fragment. If the issuer has refused a scope
/// that the node has added, returns the issuer's URL for another attempt.
pub async fn finish(service: &Service, context: &Context<'_>, callback: Callback<'_>) -> Result<Url, Error> {
    let settings = service.settings();
    let (issuer, client) = find(&settings.issuers, callback.name)?;
    let sealer = Sealer::of(service, context).await?;
    let state = callback.query.get("state");
    let opened = state.and_then(|state| sealer.open::<Flow>(state, SystemTime::now()));
    let opened = opened.filter(|opened| opened.value.name == callback.name);
    let opened = opened.ok_or_else(|| Error::bad_request("state: this sign-in did not begin here; begin it again"))?;
    let url = check_return_to(service, &opened.value.return_to)?;
    // The issuer may not allow this client a scope that the node has added. That must not keep anybody out.
    let (flow, error) = (&opened.value, callback.query.get("error"));
    let again = |left_out| {
        let start = Start {
            name: callback.name,
            callback: callback.callback.clone(),
            return_to: &flow.return_to,
            challenge: flow.challenge.as_deref(),
            browser: &flow.browser,
        };
        Box::pin(begin_with(service, context, start, left_out))
    };
    if let Some(left_out) = error.and_then(|error| flow.fewer_scopes(error))
        && callback.browser == Some(&flow.browser)
    {
        return again(left_out).await;
    }
    let person = match code_of(&opened, &callback, issuer) {
        Ok(code) => {
            // Each callback makes the node call the issuer, and anybody can send one.
            service.sign_ins.check(context.request.address(), &flow.nonce)?;
            let redeemed = redeem(service, context, (issuer, client), flow, &code, &callback.callback).await;
            let Some(redeemed) = redeemed.transpose() else {
                let (email, offline) = (flow.left_out.email, true);
                return again(LeftOut { email, offline }).await;
            };
            let name = callback.name;
            redeemed.inspect_err(|error| tracing::warn!(issuer = name, error.detail, "a sign-in at an issuer failed"))
        }
        Err(why) => Err(Error::unauthenticated(why)),
    };
    let person = person.inspect_err(|error| sign_in::note_refused(service, context, AuditAction::SignIn, None, error));
    let person = person.map(|(person, refresh)| (SignedPerson::new(&person, client, &flow.nonce), refresh));
    Ok(with_result(url, &sealer, opened.value, person))
}

/// Adds a ticket with the flow's result to the app's URL.
fn with_result(
    mut url: Url,
    sealer: &Sealer,
    flow: Flow,
    result: Result<(SignedPerson, Option<String>), Error>,
) -> Url {
    let (person, refresh) = match result {
        Ok((person, refresh)) => (Ok(person), refresh),
        Err(error) => (Err(error.detail), None),
    };
    let ticket = Ticket {
        nonce: flow.nonce,
        challenge: flow.challenge,
        person,
        refresh,
        app: apps::behind(&url).map(|app| app.address),
    };
    let ticket = sealer.seal(&ticket, SystemTime::now());
    url.set_fragment(Some(&format!("quorate_ticket={ticket}")));
    url
}

/// Starts a session. A flow signs in once, however many tickets it has led to.
pub async fn with_ticket(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    ticket: (&str, Option<&str>),
    device: Option<String>,
) -> Result<SignedIn, Error> {
    with_invited_ticket(service, context, terms, ticket, device, None).await
}

/// Like [`with_ticket`], with the token of the invitation at which the sign-in began.
#[doc(hidden)]
pub async fn with_invited_ticket(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    (ticket, verifier): (&str, Option<&str>),
    device: Option<String>,
    invitation: Option<&str>,
) -> Result<SignedIn, Error> {
    let mut opened = Sealer::of(service, context)
        .await?
        .open::<Ticket>(ticket, SystemTime::now());
    let app = opened.as_mut().and_then(|opened| opened.value.app.take());
    let refresh = opened.as_mut().and_then(|opened| opened.value.refresh.take());
    let (nonce, person) = accept(&service.settings().issuers, opened, verifier).map_err(Error::unauthenticated)?;
    let renewal = refresh.and_then(|it| offline::renewal(service, &person, it, (app.is_some(), device.as_deref())));
    let (token, lack) = (token::new(), person.lack.clone());
    let mut command = sign_in::command_for(service, context, person, token::hash(&token))?;
    (command.sign_in.device, command.sign_in.flow) = (device, Some(token::hash(&nonce)));
    (command.invitation.0, command.renewal.0) = (invitation.map(token::hash), renewal.map(Box::new));
    if let Some(address) = app {
        let version = service.query_as_root(context, GetVersion::default(), Level::Linearizable);
        command.app.0 = (version.await? >= APPS).then_some(App { address, name: None });
    }
    let command = sign_in::fit_to_cluster(service, context, command).await?;
    let written = service.write(context, terms, command).await;
    let committed = written.map_err(|error| sign_in::explain(error, lack))?;
    Ok((token, committed.into_typed::<SignInWithIssuer>()?))
}

/// Returns who a ticket would sign in, and writes nothing. A failed sign-in is a 409, because clients take a 401 for the
/// end of their own session.
#[doc(hidden)]
pub async fn test(
    service: &Service,
    context: &Context<'_>,
    ticket: &str,
    verifier: Option<&str>,
) -> Result<TestedSignIn, Error> {
    let failed = |why: String| Error::new(Code::Conflict.into(), why);
    let opened = Sealer::of(service, context).await?.open(ticket, SystemTime::now());
    let (_, mut person) = accept(&service.settings().issuers, opened, verifier).map_err(failed)?;
    let lack = person.lack.take();
    lack.map_or_else(|| Ok(person.into_test_result()), |why| Err(failed(why)))
}

/// Ends the sessions that an issuer's logout token names. `form` is the body of the issuer's request.
#[doc(hidden)]
pub async fn log_out(service: &Service, context: &Context<'_>, name: &str, form: &[u8]) -> Result<(), Error> {
    let settings = service.settings();
    let (issuer, client) = find(&settings.issuers, name)?;
    if form.len() > JWT_BYTES_MAX {
        return Err(Error::too_large(format!(
            "the form may have at most {JWT_BYTES_MAX} bytes"
        )));
    }
    let jwt = form_urlencoded::parse(form).find(|(name, _)| name == "logout_token");
    let (_, jwt) = jwt.ok_or_else(|| Error::bad_request("the form has no logout_token"))?;
    let ended = async {
        let command = issuer.read_logout(client, &jwt, context.deadline).await?;
        service.write_as_root(context, command.into()).await
    };
    ended.await.map_err(|error| {
        sign_in::note_refused(service, context, AuditAction::SignOut, None, &error);
        match error.refusal_code() {
            // Back-Channel Logout, section 2.8.
            Some(Code::Unauthenticated) => Error::bad_request(error.detail),
            _ => error,
        }
    })
}

/// Confirms the session with this number, if it belongs to the ticket's person.
pub async fn confirm(
    service: &Service,
    context: &Context<'_>,
    terms: WriteTerms,
    ticket: &str,
    session: Revision,
) -> Result<(), Error> {
    let opened = Sealer::of(service, context).await?.open(ticket, SystemTime::now());
    let (nonce, person) = accept(&service.settings().issuers, opened, None).map_err(Error::unauthenticated)?;
    let command = ConfirmWithIssuer::new(person.identity(), session, token::hash(&nonce));
    service.write(context, terms, command.into()).await.map(drop)
}

/// Returns a ticket's nonce and person.
fn accept(
    issuers: &Issuers,
    opened: Option<Opened<Ticket>>,
    verifier: Option<&str>,
) -> Result<(String, VerifiedToken), String> {
    let opened = opened.filter(|opened| !opened.is_late);
    let ticket = opened
        .ok_or("the ticket is invalid or has expired: sign in again")?
        .value;
    if ticket.app.is_some() {
        return Err("this ticket was given to a Matrix client, and can only sign that client in".to_owned());
    }
    let challenge = verifier.map(|verifier| URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes())));
    if challenge != ticket.challenge {
        return Err("the verifier does not fit the challenge with which this sign-in began".to_owned());
    }
    let person = ticket.person?.verify(issuers, &ticket.nonce);
    let person = person.ok_or("the nodes have different settings for this issuer: sign in again")?;
    Ok((ticket.nonce, person))
}

/// Returns the issuer's code, unless the callback must be refused without asking the issuer.
fn code_of(flow: &Opened<Flow>, callback: &Callback<'_>, issuer: &KnownIssuer) -> Result<String, String> {
    let query = &callback.query;
    let quoted = |name: &str| {
        query
            .get(name)
            .map_or(String::new(), |text| quote(&text.as_str().into()))
    };
    if flow.is_late {
        return Err("the sign-in took too long: begin it again".to_owned());
    }
    if callback.browser != Some(&flow.value.browser) {
        let why = "the sign-in began in another browser or at another address than the cluster's public URL, or the \
                   browser blocks cookies";
        return Err(why.to_owned());
    }
    // RFC 9207.
    if (query.get("iss")).is_some_and(|iss| issuer.names().all(|name| name != iss)) {
        return Err(format!("the answer came from another issuer: {}", quoted("iss")));
    }
    let refused = || {
        format!(
            "the issuer refused: {} {}",
            quoted("error"),
            quoted("error_description")
        )
    };
    query.get("code").cloned().ok_or_else(refused)
}

/// Exchanges the code for an ID token, and verifies that token. Returns the person and their refresh token, or `None` if
/// the sign-in must begin again without asking for one.
async fn redeem(
    service: &Service,
    context: &Context<'_>,
    (issuer, client): (&KnownIssuer, &OpenIdClient),
    flow: &Flow,
    code: &str,
    callback: &str,
) -> Result<Option<(VerifiedToken, Option<String>)>, Error> {
    let failed = |_: &Error| service.metrics.note_login(&client.name, false);
    let provider = issuer.provider(context.deadline).await.inspect_err(failed)?;
    let fields = [
        ("grant_type", "authorization_code"),
        ("code", code),
        ("code_verifier", flow.verifier.as_str()),
        ("redirect_uri", callback),
    ];
    let tokens = match exchange::tokens(&issuer.fetcher, &provider, client, &fields, fetch::TIMEOUT).await {
        Ok(tokens) => tokens,
        Err(Refused { fault, .. }) if fault == Fault::OfflineScope && flow.adds_offline => return Ok(None),
        Err(Refused { why, fault }) => {
            // Anybody can send a wrong code, so that says nothing about the issuer.
            if !matches!(fault, Fault::Grant | Fault::Request) {
                service.metrics.note_login(&client.name, false);
            }
            return Err(Error::unauthenticated(format!(
                "the issuer did not accept the code: {why}"
            )));
        }
    };
    let missing = || Error::unauthenticated("the issuer did not accept the code: its answer has no ID token");
    let id_token = tokens.id.as_ref().ok_or_else(missing).inspect_err(failed)?;
    let decoded = issuer.decode(id_token, context.deadline).await;
    let mut claims = decoded.inspect_err(failed)?;
    check_id_token(&claims, &client.id, &flow.nonce).inspect_err(failed)?;
    let mut is_complete = true;
    // Some issuers put the profile and the groups only into this answer.
    if let Some(url) = &provider.userinfo_endpoint {
        let info = user_info(context.deadline, issuer, url, &tokens.access).await;
        if let Err(why) = info.and_then(|info| merge(&mut claims, info)) {
            if issuer.lacks_decisive_claim(&claims) {
                return Err(Error::unauthenticated(why)).inspect_err(failed);
            }
            tracing::warn!(why, "failed to get a user's profile from an issuer");
            is_complete = false;
        }
    }
    service.metrics.note_login(&client.name, true);
    refusals::record(service, context, issuer.refused_identities(&claims)).await;
    let mut person = issuer.read_part(&claims, is_complete, SystemTime::now())?;
    person.ttl_ms = ttl_ms_of(issuer);
    let refresh = (flow.wants_token).then(|| offline::token_of(service, client, tokens, person.ttl_ms));
    Ok(Some((person, refresh.flatten())))
}

fn ttl_ms_of(issuer: &KnownIssuer) -> u64 {
    issuer.settings.session_ttl_ms.unwrap_or(SESSION_TTL_MS)
}

/// Checks what OpenID Connect Core, section 3.1.3.7, asks beyond the signature, the issuer and the time.
fn check_id_token(claims: &Claims, client_id: &String, nonce: &str) -> Result<(), Error> {
    check_client(claims, client_id)?;
    match claims.get("nonce").and_then(Value::as_str) == Some(nonce) {
        true => Ok(()),
        false => Err(unauthenticated("the token belongs to another sign-in (`nonce`)")),
    }
}

fn check_client(claims: &Claims, client_id: &String) -> Result<(), Error> {
    check_audience(claims, "aud", std::slice::from_ref(client_id))?;
    match claims.contains_key("azp") {
        true => check_audience(claims, "azp", std::slice::from_ref(client_id)),
        false => Ok(()),
    }
}

/// Returns the issuer's answer, which is a JSON object or a signed token (OpenID Connect Core, section 5.3.2).
async fn user_info(deadline: Instant, issuer: &KnownIssuer, url: &Url, access_token: &str) -> Result<Claims, String> {
    let bytes = issuer.fetcher.get(url.as_str(), Some(access_token)).await?;
    if let Ok(info) = serde_json::from_slice::<Claims>(&bytes) {
        return Ok(info);
    }
    let jwt = String::from_utf8_lossy(bytes.trim_ascii());
    let info = issuer.decode_with(&jwt, &[], deadline).await;
    info.map_err(|error| format!("{url}: the answer is not a JSON object; {}", error.detail))
}

/// Adds the claims of the user info that the ID token lacks.
fn merge(claims: &mut Claims, mut info: Claims) -> Result<(), String> {
    if info.get("sub") != claims.get("sub") {
        return Err("the issuer's user info is about another person".to_owned());
    }
    // That one address is verified says nothing about another.
    let address = |claims: &Claims| claims.get("email").and_then(Value::as_str).map(str::to_ascii_lowercase);
    if address(&info) != address(claims) {
        let other = if claims.contains_key("email") {
            &mut info
        } else {
            &mut *claims
        };
        other.retain(|name, _| name != "email_verified" && name != "xms_edov");
    }
    for (name, value) in info {
        claims.entry(name).or_insert(value);
    }
    Ok(())
}

fn find<'a>(issuers: &'a Issuers, name: &str) -> Result<(&'a KnownIssuer, &'a OpenIdClient), Error> {
    let found = issuers.with_clients().find(|(_, client)| client.name == name);
    let detail = "no issuer with a client_id has this name";
    found.ok_or_else(|| Error::new(Code::NotFound.into(), detail))
}

/// Refuses a URL to which a ticket must not be sent.
fn check_return_to(service: &Service, address: &str) -> Result<Url, Error> {
    let is_trusted = |url: &Url| {
        let is_plain =
            matches!(url.scheme(), "http" | "https") && url.username().is_empty() && url.password().is_none();
        is_plain && service.trusts_origin(&url.origin().ascii_serialization())
    };
    let url = Url::parse(address).ok();
    url.filter(|url| address.len() <= RETURN_TO_BYTES_MAX && is_trusted(url))
        .ok_or_else(|| {
            Error::bad_request(format!(
                "return_to must be a URL of at most {RETURN_TO_BYTES_MAX} bytes at a node, at --public-url or at a \
             --cors-origin, but is {}",
                quote(&address.into())
            ))
        })
}

/// Returns 256 random bits in base64url.
pub fn random_text() -> String {
    URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::auth::issuers::{Condition, Guests, Issuer, IssuerOptions, KeySource};

    #[test]
    fn an_id_token_is_for_this_client_and_this_flow() {
        let check = |claims: Value| {
            let checked = check_id_token(claims.as_object().unwrap(), &"chat".to_owned(), "n");
            checked.map_err(|error| error.detail)
        };
        assert_eq!(
            check(json!({"aud": ["x", "chat"], "azp": "chat", "nonce": "n"})),
            Ok(())
        );
        for (claims, why) in [
            (json!({"aud": "other", "nonce": "n"}), "`aud`"),
            (json!({"aud": ["chat", "other"], "azp": "other", "nonce": "n"}), "`azp`"),
            (json!({"aud": "chat", "nonce": "m"}), "`nonce`"),
            (json!({"aud": "chat"}), "`nonce`"),
        ] {
            assert!(check(claims).unwrap_err().contains(why), "{why}");
        }
    }

    fn settings() -> Issuer {
        Issuer {
            issuer: "idp".into(),
            audience: Vec::new(),
            keys: KeySource::Secret(Vec::new()),
            algorithms: Vec::new(),
            user_claim: None,
            display_name_claim: String::new(),
            picture_claim: String::new(),
            create_users: true,
            session_ttl_ms: None,
        }
    }

    #[test]
    fn too_many_groups_make_no_guest_a_full_user() {
        let options = IssuerOptions {
            guests: Guests::If(Condition::new("groups".into(), vec!["visitors".into()])),
            ..IssuerOptions::default()
        };
        let issuers = Issuers::new(&[settings()], &[("idp".to_owned(), options)].into());
        let issuer = issuers.named(&"idp".into()).unwrap();
        for (claims, is_guest) in [
            (json!({"sub": "ada"}), Some(false)),
            (
                json!({"sub": "ada", "hasgroups": true, "groups": ["visitors"]}),
                Some(true),
            ),
            (json!({"sub": "ada", "hasgroups": true}), None),
            (json!({"sub": "ada", "_claim_names": {"groups": "src1"}}), None),
        ] {
            let person = issuer.read(claims.as_object().unwrap(), SystemTime::now()).unwrap();
            let said = issuer.command(person, token::hash("t")).sign_in.statement;
            assert_eq!((said.is_guest, said.creates_user), (is_guest, is_guest.is_some()));
        }
    }

    #[test]
    fn a_late_flow_and_a_late_or_forged_ticket_are_refused() {
        let client = |secret: &str| OpenIdClient {
            secret: secret.to_owned(),
            ..OpenIdClient::default()
        };
        let options = IssuerOptions {
            client: Some(client("right")),
            ..IssuerOptions::default()
        };
        let issuers = Issuers::new(&[settings()], &[("idp".to_owned(), options)].into());
        let issuer = issuers.named(&"idp".into()).unwrap();
        let callback = Callback {
            name: "idp",
            callback: String::new(),
            query: [("code".into(), "c".into())].into(),
            browser: Some("b"),
        };
        for is_late in [false, true] {
            let flow = json!({"name": "idp", "return_to": "", "browser": "b", "nonce": "n", "verifier": "v"});
            let value = serde_json::from_value(flow).unwrap();
            assert_eq!(code_of(&Opened { value, is_late }, &callback, issuer).is_err(), is_late);
        }
        let claims = json!({"sub": "ada"});
        let person = issuer.read(claims.as_object().unwrap(), SystemTime::now()).unwrap();
        for (is_late, secret, is_accepted) in [(false, "right", true), (true, "right", false), (false, "wrong", false)]
        {
            let value = Ticket {
                nonce: "n".into(),
                challenge: None,
                person: Ok(SignedPerson::new(&person, &client(secret), "n")),
                app: None,
                refresh: None,
            };
            assert_eq!(
                accept(&issuers, Some(Opened { value, is_late }), None).is_ok(),
                is_accepted
            );
        }
    }
}
