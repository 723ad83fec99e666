//! The authorization request. The chat page shows it, signs the user in, and asks them.
//!
//! Anybody can register a redirect URI. So the browser goes there only after a click, even with an error.

use quorate_service::auth::{assistants, oidc, token};
use quorate_service::replica::Level;
use quorate_state_machine::accounts::sessions::apps::{APPS, IsAppBlocked};
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::{Approve, session_label};
use quorate_state_machine::{TokenHash, fields};
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::clients::Metadata;
use super::{approve, open_view, pack, public_url, refusal};
use crate::call::{Call, Reply, reply};
use crate::error::Error;

const SCOPE_PREFIXES: [&str; 2] = ["urn:matrix:client:", "urn:matrix:org.matrix.msc2967.client:"];
/// The maximum length of `scope` and of `nonce`, which the code carries.
pub(super) const CARRIED_BYTES_MAX: usize = 512;
pub(super) const WRONG_SCOPE: &str = "the scope must name the client API and one device";
/// The length of a SHA-256 hash in base64url.
const CHALLENGE_BYTES: usize = 43;

/// An error code of RFC 6749, and its description.
pub(super) type Problem = (&'static str, &'static str);

/// What a code says. Changing it changes the code's hash, which the cluster then does not know.
#[derive(Serialize, Deserialize)]
pub(super) struct Grant {
    pub(super) user: u64,
    pub(super) device: String,
    pub(super) scope: String,
    pub(super) nonce: Option<String>,
    pub(super) secret: String,
}

/// The hash of an assistant's code also covers its resource, so the code is unknown at the other token endpoint.
pub(super) fn hash_of(call: &Call<'_>, code: &str, client_id: &str, redirect_uri: &str, challenge: &str) -> TokenHash {
    let mut words = vec![code, client_id, redirect_uri, challenge];
    words.extend(call.is_for_assistants().then_some(assistants::PATH));
    token::hash(&token::hex_digest(&words))
}

pub(crate) async fn open(call: &Call<'_>) -> Reply {
    open_view(call, "authorize")
}

/// Tells the page who asks, and where a refusal goes.
pub(crate) async fn describe(call: &Call<'_>) -> Reply {
    let (client, url) = client_of(call)?;
    let problem = check_with_block(call, &client).await?.err();
    let (error, text) = problem.unwrap_or(("access_denied", "the user did not agree"));
    let version = call
        .query(call.anonymous(), Level::Present, GetVersion::default)
        .await?;
    reply(json!({
        "name": client.client_name,
        "terms": client.tos_uri,
        "policy": client.policy_uri,
        "scheme": url.scheme(),
        "host": url.host_str(),
        "problem": problem.map(|_| text),
        "only_chat": version >= APPS,
        "cancel": callback(call, &url, &[("error", error), ("error_description", text)]),
    }))
}

/// Records the caller's consent, and answers with the URL that gives the client its code.
pub(crate) async fn give(call: &Call<'_>) -> Reply {
    let (client, url) = client_of(call)?;
    let (device, scope) = check_with_block(call, &client)
        .await?
        .map_err(|(code, text)| refusal(code, text))?;
    let user = call.read_local(false, |state| Ok(state.me())).await?;
    let nonce = call.param("nonce").map(str::to_owned);
    let code = pack(&Grant {
        user: user.0,
        device,
        scope,
        nonce,
        secret: oidc::random_text(),
    });
    let [id, uri, challenge] = ["client_id", "redirect_uri", "code_challenge"].map(|name| param(call, name));
    approve(call, Approve::Code(hash_of(call, &code, id, uri, challenge))).await?;
    reply(json!({ "redirect": callback(call, &url, &[("code", code.as_str())]) }))
}

pub(super) fn param<'a>(call: &'a Call<'_>, name: &str) -> &'a str {
    call.param(name).unwrap_or_default()
}

/// Returns the client and its redirect URI.
fn client_of(call: &Call<'_>) -> Result<(Metadata, Url), Error> {
    public_url(call)?;
    let client = Metadata::of(param(call, "client_id"))?;
    let url = client.redirect(param(call, "redirect_uri"));
    let url = url.ok_or_else(|| refusal("invalid_request", "the client has not registered this `redirect_uri`"))?;
    Ok((client, url))
}

/// Returns the device's id and the scope that is granted. It tells the person of a block before they sign in. The rules
/// refuse the code in any case.
async fn check_with_block(call: &Call<'_>, client: &Metadata) -> Result<Result<(String, String), Problem>, Error> {
    let address = client.app(call.param("redirect_uri")).map(|app| app.address);
    let checked = check(call, address.unwrap_or_default()).await?;
    let problem = ("invalid_scope", WRONG_SCOPE);
    Ok(checked.and_then(|()| parse_scope(param(call, "scope")).ok_or(problem)))
}

/// Checks what all authorization requests have in common, for the app at this address.
pub(super) async fn check(call: &Call<'_>, address: String) -> Result<Result<(), Problem>, Error> {
    let asked = || IsAppBlocked(address.clone());
    Ok(match call.query(call.anonymous(), Level::Local, asked).await? {
        true => Err(("access_denied", "an admin has blocked this app")),
        false => check_parameters(call),
    })
}

fn check_parameters(call: &Call<'_>) -> Result<(), Problem> {
    if param(call, "response_type") != "code" {
        return Err(("unsupported_response_type", "`response_type` must be `code`"));
    }
    if !matches!(param(call, "response_mode"), "" | "query" | "fragment") {
        return Err(("invalid_request", "`response_mode` must be `query` or `fragment`"));
    }
    if param(call, "code_challenge_method") != "S256" || param(call, "code_challenge").len() != CHALLENGE_BYTES {
        return Err(("invalid_request", "PKCE with S256 is required"));
    }
    if param(call, "scope").len().max(param(call, "nonce").len()) > CARRIED_BYTES_MAX {
        return Err(("invalid_request", "`scope` or `nonce` is too long"));
    }
    if param(call, "prompt") == "none" {
        return Err(("consent_required", "this server always asks the user"));
    }
    Ok(())
}

/// Returns the device's id, and the scope without its unknown words.
pub(super) fn parse_scope(scope: &str) -> Option<(String, String)> {
    let (mut device, mut has_api, mut granted) = (None, false, Vec::new());
    for word in scope.split(' ') {
        let rest = SCOPE_PREFIXES.into_iter().find_map(|prefix| word.strip_prefix(prefix));
        match rest.and_then(|rest| rest.split_once(':')) {
            Some(("api", "*")) => has_api = true,
            Some(("device", id)) if device.is_none() || device == Some(id) => device = Some(id),
            Some(("device", _)) => return None,
            _ if word == "openid" => {}
            _ => continue,
        }
        granted.push(word);
    }
    let id: &str = device?;
    let is_plain = !matches!(id, "" | "*") && id.bytes().all(|byte| byte.is_ascii_graphic());
    (has_api && is_plain && fields::device(&session_label(id)).is_ok()).then(|| (id.to_owned(), granted.join(" ")))
}

/// Returns the redirect URI with this result and the client's `state`.
pub(super) fn callback(call: &Call<'_>, redirect: &Url, result: &[(&str, &str)]) -> String {
    let (mut url, is_fragment) = (redirect.clone(), param(call, "response_mode") == "fragment");
    if is_fragment {
        url.set_query(None);
    }
    let state = call.param("state").map(|state| ("state", state));
    url.query_pairs_mut().extend_pairs(result).extend_pairs(state);
    match is_fragment {
        true => format!("{redirect}#{}", url.query().unwrap_or_default()),
        false => url.into(),
    }
}
