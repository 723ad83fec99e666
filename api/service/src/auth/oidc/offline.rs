//! Gets a refresh token at a sign-in, so that the leader can [ask the issuer again](super::renewal).
//!
//! Only a sign-in for a Matrix app asks for one. Asking has side effects: issuers show a page for consent, and Keycloak
//! ends its own session of the browser.

use quorate_state_machine::accounts::issuers::renewal::{NewRenewal, RENEWALS, RefreshToken};
use quorate_state_machine::engine::version::GetVersion;
use quorate_state_machine::matrix::session_label;
use reqwest::Url;

use super::exchange::Tokens;
use crate::auth::apps;
use crate::auth::issuers::{KnownIssuer, OpenIdClient, VerifiedToken};
use crate::context::Context;
use crate::error::Error;
use crate::replica::Level;
use crate::service::Service;

pub(super) const SCOPE: &str = "offline_access";
/// The fragment of `return_to` with which a page says that its user is about to approve an app.
const FOR_APP: &str = "matrix_app";
/// Entra needs no `prompt=consent`. With it, Entra stops each person whom their company does not allow to consent.
const ENTRA_HOSTS: [&str; 2] = [".microsoftonline.", ".ciamlogin.com"];

/// Returns whether a sign-in that ends at this URL asks for a refresh token.
pub(super) async fn is_wanted(
    service: &Service,
    context: &Context<'_>,
    issuer: &KnownIssuer,
    return_to: &Url,
) -> Result<bool, Error> {
    if !issuer.renews() || (return_to.fragment() != Some(FOR_APP) && apps::behind(return_to).is_none()) {
        return Ok(false);
    }
    let version = service.query_as_root(context, GetVersion::default(), Level::Present);
    Ok(version.await? >= RENEWALS)
}

/// Returns what the issuer needs beside the scopes. `url` is the request with them.
pub(super) fn parameters(url: &Url) -> &'static [(&'static str, &'static str)] {
    let host = url.host_str().unwrap_or_default();
    let has_scope = (url.query_pairs()).any(|(name, all)| name == "scope" && all.split(' ').any(|it| it == SCOPE));
    if host == "accounts.google.com" {
        &[("access_type", "offline"), ("prompt", "consent")]
    } else if has_scope && !ENTRA_HOSTS.iter().any(|part| host.contains(part)) {
        // OpenID Connect Core, section 11.
        &[("prompt", "consent")]
    } else {
        &[]
    }
}

/// Returns the refresh token of a sign-in that has asked for one, if it can be used.
pub(super) fn token_of(service: &Service, client: &OpenIdClient, tokens: Tokens, ttl_ms: u64) -> Option<String> {
    // Keycloak also gives tokens that end with its session of the browser. Their refusal would end a session early.
    let lasts = tokens
        .refresh_life_s
        .is_none_or(|life_s| life_s.saturating_mul(1000) >= ttl_ms);
    let token = tokens.refresh.filter(|token| lasts && token.check().is_ok());
    let result = if token.is_some() {
        "token_given"
    } else {
        tracing::warn!(
            issuer = %client.name,
            "the issuer gave no lasting refresh token, so a Matrix app will be signed out after session_ttl"
        );
        "token_missing"
    };
    service.metrics.note_renewal(&client.name, result);
    token.map(|token| token.0)
}

/// Returns the renewal of a session that begins with this label.
pub(super) fn renewal(
    service: &Service,
    person: &VerifiedToken,
    token: String,
    (is_app, device): (bool, Option<&str>),
) -> Option<NewRenewal> {
    let settings = service.settings();
    let issuer = settings.issuers.named(&person.issuer.as_str().into()).ok()?;
    let id = device.and_then(|label| label.strip_prefix(&session_label("")));
    // Only a Matrix device prolongs its session by using it.
    if !issuer.renews() || is_app != id.is_some_and(|id| !id.is_empty()) {
        return None;
    }
    Some(NewRenewal {
        token: RefreshToken(token),
        sub: person.sub.clone()?,
        idle_ms: is_app.then(|| settings.session_ttl_ms.max(person.ttl_ms)),
        is_only_token: issuer.options.one_refresh_token,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_issuer_is_asked_in_its_own_way() {
        for (url, names) in [
            ("https://accounts.google.com/a?scope=openid", "access_type prompt"),
            ("https://login.microsoftonline.com/a?scope=openid+offline_access", ""),
            ("https://login.example/a?scope=openid+offline_access", "prompt"),
            ("https://login.example/a?scope=openid", ""),
        ] {
            let added: Vec<_> = parameters(&url.parse().unwrap()).iter().map(|it| it.0).collect();
            assert_eq!(added.join(" "), names, "{url}");
        }
    }
}
