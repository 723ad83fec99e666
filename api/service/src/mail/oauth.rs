//! Reads the OAuth part of the setting, and gets the access tokens for `AUTH XOAUTH2`.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue, Method, header};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use quorate_client::wire::NewMailOauth;
use quorate_state_machine::accounts::mail::server::{Oauth, OauthGrant, Secret};
use serde_json::{Value, json};

use super::refusals::{Verdict, without_secrets};
use super::smtp::Failure;
use crate::outgoing::Outgoing;
use crate::push::phones::credentials::private_key;
use crate::push::phones::sign_in::google_assertion;

const MICROSOFT_SCOPE: &str = "https://outlook.office365.com/.default";
const GOOGLE_SCOPE: &str = "https://mail.google.com/";
/// The life of an assertion, and of a token for which the answer names none.
const LIFE_S: u64 = 60 * 60;
/// A request that takes longer, or has a larger response, fails.
const TIMEOUT: Duration = Duration::from_secs(15);
const RESPONSE_BYTES_MAX: usize = 32 << 10;

/// Checks what an admin has given. An error never quotes a secret.
pub fn read(outgoing: &Outgoing, user: String, new: NewMailOauth) -> Result<Oauth, String> {
    let (client_id, named_url, grant) = match (new.service_account, new.client_id, new.client_secret, new.refresh_token)
    {
        (Some(file), None, None, None) => service_account(&file)?,
        (None, Some(id), Some(secret), token) => {
            let secret = Secret(secret);
            let grant = match token.map(Secret) {
                Some(token) => OauthGrant::RefreshToken { secret, token },
                None => OauthGrant::ClientCredentials { secret },
            };
            (id, None, grant)
        }
        _ => return Err("oauth needs either client_id and client_secret, or service_account".to_owned()),
    };
    let token_url = new.token_url.or(named_url).ok_or("oauth needs token_url")?;
    let checked = outgoing.check_confidential(&token_url);
    checked.map_err(|why| format!("token_url: {why}"))?;
    Ok(Oauth {
        user,
        token_url,
        client_id,
        scope: new.scope,
        grant,
    })
}

/// Returns the account's name, its token URL and its key.
fn service_account(file: &str) -> Result<(String, Option<String>, OauthGrant), String> {
    let bad = "service_account must be the JSON file with the account's key, as Google Cloud makes it";
    let json: Value = serde_json::from_str(file.trim_start_matches('\u{feff}')).map_err(|_| bad)?;
    let field = |name: &str| json[name].as_str().map(str::to_owned).ok_or(bad);
    let (key_id, key) = (field("private_key_id")?, private_key(&field("private_key")?).0);
    google_assertion(&key, &key_id, &Value::Null).ok_or(bad)?;
    let key = Secret(STANDARD.encode(key));
    let grant = OauthGrant::ServiceAccount { key_id, key };
    Ok((field("client_email")?, field("token_uri").ok(), grant))
}

/// The last access token of one setting.
#[derive(Default)]
pub(super) struct TokenCache {
    token: Option<String>,
    /// The wall times, in seconds, at which the token is used.
    usable: std::ops::Range<u64>,
}

impl TokenCache {
    /// Returns a token, and whether it has been returned before.
    pub(super) async fn get(
        &mut self,
        outgoing: &Outgoing,
        oauth: &Oauth,
        now_s: u64,
    ) -> Result<(String, bool), Failure> {
        if let Some(token) = self.token.clone().filter(|_| self.usable.contains(&now_s)) {
            return Ok((token, true));
        }
        let (token, life_s) = Box::pin(request(outgoing, oauth, now_s)).await?;
        (self.token, self.usable) = (Some(token.clone()), now_s..now_s + life_s.min(LIFE_S) * 3 / 4);
        Ok((token, false))
    }
}

/// Returns a new token and its life.
async fn request(outgoing: &Outgoing, oauth: &Oauth, now_s: u64) -> Result<(String, u64), Failure> {
    let failed = |verdict, why: &str| Failure::new(verdict, &format!("failed to get an OAuth token: {why}"));
    let form = form(oauth, now_s).ok_or_else(|| failed(Verdict::Account, "the stored key is not usable"))?;
    let encode = |(name, value): &(&str, String)| format!("{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC));
    let body = Vec::from_iter(form.iter().map(encode)).join("&").into_bytes();
    let kind = HeaderValue::from_static("application/x-www-form-urlencoded");
    let headers = HeaderMap::from_iter([(header::CONTENT_TYPE, kind)]);
    let request = outgoing.request(Method::POST, &oauth.token_url, headers, body, RESPONSE_BYTES_MAX);
    let response = tokio::time::timeout(TIMEOUT, request).await;
    let (head, body) = response
        .map_err(|_| failed(Verdict::Connection, "no answer in time"))?
        .map_err(|error| failed(Verdict::Connection, &error.to_string()))?;
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    if let Some(token) = body["access_token"]
        .as_str()
        .filter(|it| head.status.is_success() && !it.is_empty())
    {
        // Microsoft's older endpoint writes the number as text.
        let life = &body["expires_in"];
        let life_s = life.as_u64().or_else(|| life.as_str()?.parse().ok());
        return Ok((token.to_owned(), life_s.unwrap_or(LIFE_S)));
    }
    let [error, description] = ["error", "error_description"].map(|field| body[field].as_str().unwrap_or_default());
    let description = match error {
        "" => "without a token or an OAuth error: check the token URL",
        _ => description,
    };
    let secrets = form
        .iter()
        .filter(|(name, _)| ["client_secret", "refresh_token", "assertion"].contains(name));
    let secrets = Vec::from_iter(secrets.map(|(_, value)| value.as_str()));
    let why = without_secrets(&format!("{} {error} {description}", head.status.as_u16()), &secrets);
    match head.status.is_server_error() {
        true => Err(failed(Verdict::Connection, &why)),
        false => Err(failed(Verdict::Account, &why)),
    }
}

/// Returns the fields of the request, by RFC 6749 or RFC 7523.
fn form(oauth: &Oauth, now_s: u64) -> Option<Vec<(&'static str, String)>> {
    let (id, scope) = (oauth.client_id.as_str(), oauth.scope.as_deref());
    let assertion;
    let mut fields = match &oauth.grant {
        OauthGrant::ClientCredentials { secret } => vec![
            ("grant_type", "client_credentials"),
            ("client_id", id),
            ("client_secret", &secret.0),
            ("scope", scope.unwrap_or(MICROSOFT_SCOPE)),
        ],
        OauthGrant::RefreshToken { secret, token } => vec![
            ("grant_type", "refresh_token"),
            ("client_id", id),
            ("client_secret", &secret.0),
            ("refresh_token", &token.0),
            ("scope", scope.unwrap_or_default()),
        ],
        OauthGrant::ServiceAccount { key_id, key } => {
            let claims = json!({
                "iss": id, "sub": oauth.user, "scope": scope.unwrap_or(GOOGLE_SCOPE), "aud": oauth.token_url,
                "iat": now_s, "exp": now_s + LIFE_S
            });
            assertion = google_assertion(&STANDARD.decode(&key.0).ok()?, key_id, &claims)?;
            vec![
                ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"),
                ("assertion", &assertion),
            ]
        }
    };
    fields.retain(|(_, value)| !value.is_empty());
    Some(
        fields
            .into_iter()
            .map(|(name, value)| (name, value.to_owned()))
            .collect(),
    )
}
