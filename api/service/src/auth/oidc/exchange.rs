//! Exchanges an issuer's code or refresh token for its tokens. It reads only the fields that the nodes need, because
//! issuers differ in the types of the others.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{StatusCode, header};
use oauth2::url::form_urlencoded::{Serializer, byte_serialize};
use quorate_state_machine::accounts::issuers::renewal::RefreshToken;
use serde_json::Value;

use crate::auth::issuers::discovery::Provider;
use crate::auth::issuers::fetch::Fetcher;
use crate::auth::issuers::{OpenIdClient, quote};

/// The errors with which issuers refuse a grant, or want to see the person again.
const GRANT_ERRORS: [&str; 5] = [
    "invalid_grant",
    "consent_required",
    "interaction_required",
    "login_required",
    "mfa_required",
];

pub(super) struct Tokens {
    pub(super) access: String,
    pub(super) id: Option<String>,
    pub(super) refresh: Option<RefreshToken>,
    /// The lifetime of the refresh token, if the issuer names one.
    pub(super) refresh_life_s: Option<u64>,
}

impl Tokens {
    fn of(body: &Value) -> Option<Self> {
        let text = |name: &str| body[name].as_str().filter(|it| !it.is_empty()).map(str::to_owned);
        Some(Self {
            access: text("access_token")?,
            id: text("id_token"),
            refresh: text("refresh_token").map(RefreshToken),
            refresh_life_s: body["refresh_expires_in"].as_u64().filter(|life_s| *life_s > 0),
        })
    }
}

pub(super) struct Refused {
    pub(super) why: String,
    pub(super) fault: Fault,
}

/// What the issuer has found fault with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// The code or the refresh token.
    Grant,
    /// Some field of the request, which may be the grant.
    Request,
    /// Keycloak lets the person sign in, but not with the scope `offline_access`.
    OfflineScope,
    /// The client, or the issuer itself.
    Other,
}

impl Fault {
    fn of(status: StatusCode, body: &Value) -> Self {
        let description = body["error_description"].as_str().unwrap_or_default();
        let description = description.to_ascii_lowercase().replace([' ', '.'], "");
        match body["error"].as_str().unwrap_or_default() {
            _ if is_temporary(status) => Self::Other,
            error if GRANT_ERRORS.contains(&error) => Self::Grant,
            // Auth0 answers a wrong secret with this error and 401.
            "access_denied" if status != StatusCode::UNAUTHORIZED => Self::Grant,
            // This is how Dex and ZITADEL refuse a refresh token.
            "invalid_request" if description.contains("refreshtoken") => Self::Grant,
            "invalid_request" => Self::Request,
            "not_allowed" if description.starts_with("offlinetokens") => Self::OfflineScope,
            _ => Self::Other,
        }
    }
}

fn is_temporary(status: StatusCode) -> bool {
    status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS
}

impl From<String> for Refused {
    fn from(why: String) -> Self {
        let fault = Fault::Other;
        Self { why, fault }
    }
}

/// A way to send the client's secret.
#[derive(PartialEq)]
enum Secret {
    Basic(String),
    InBody,
}

/// Tries each way to send the secret, because issuers announce ways that they do not accept of every client.
pub(super) async fn tokens(
    fetcher: &Fetcher,
    provider: &Provider,
    client: &OpenIdClient,
    fields: &[(&str, &str)],
    timeout: Duration,
) -> Result<Tokens, Refused> {
    let mut refusal: Option<Refused> = None;
    for way in ways(provider, client) {
        let answer = fetcher.send(request(provider, client, fields, way)?, timeout).await?;
        let status = answer.status();
        let body: Value = serde_json::from_slice(answer.body()).unwrap_or_default();
        if status.is_success() && body["error"].is_null() {
            return Tokens::of(&body).ok_or_else(|| "its answer has no access token".to_owned().into());
        }
        let (why, fault) = (
            describe_refusal(status, &body, client, fields),
            Fault::of(status, &body),
        );
        // An issuer looks at the grant only after it has accepted the secret.
        if matches!(fault, Fault::Grant | Fault::OfflineScope) || is_temporary(status) {
            return Err(Refused { why, fault });
        }
        let first = refusal.get_or_insert(Refused { why, fault });
        if fault == Fault::Other {
            first.fault = fault;
        }
    }
    Err(refusal.unwrap_or_else(|| String::new().into()))
}

/// Anybody can begin a sign-in and read this text, and an issuer may quote the request. So the secret and the
/// refresh token are removed in each form in which they are sent, before the text is cut.
fn describe_refusal(status: StatusCode, body: &Value, client: &OpenIdClient, fields: &[(&str, &str)]) -> String {
    let mut secrets = Vec::from(credentials(client).map(|pair| STANDARD.encode(pair).replace('=', "")));
    let in_json = Value::from(client.secret.as_str()).to_string();
    secrets.push(in_json[1..in_json.len() - 1].to_owned());
    secrets.extend([encode(&client.secret), client.secret.clone()]);
    let tokens = fields.iter().filter(|(name, _)| *name == "refresh_token");
    secrets.extend(tokens.flat_map(|(_, token)| [encode(token), (*token).to_owned()]));
    let said = [&body["error"], &body["error_description"]].into_iter();
    let said = said.filter(|value| !value.is_null()).map(|value| {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let text = (secrets.iter()).fold(text, |text, secret| text.replace(secret, "[redacted]"));
        quote(&text.into())
    });
    match said.collect::<Vec<_>>().join(" ") {
        said if said.is_empty() => status.to_string(),
        said => format!("{status}: {said}"),
    }
}

fn encode(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect()
}

/// RFC 6749, section 2.3.1, asks for the encoding of the first form, but some issuers do not decode it.
fn credentials(OpenIdClient { id, secret, .. }: &OpenIdClient) -> [String; 2] {
    [format!("{}:{}", encode(id), encode(secret)), format!("{id}:{secret}")]
}

fn ways(provider: &Provider, client: &OpenIdClient) -> Vec<Secret> {
    let mut ways = Vec::from(credentials(client).map(Secret::Basic));
    ways.dedup();
    ways.insert(usize::from(!provider.wants_secret_in_body), Secret::InBody);
    ways
}

fn request(
    provider: &Provider,
    client: &OpenIdClient,
    fields: &[(&str, &str)],
    way: Secret,
) -> Result<reqwest::Request, String> {
    let mut request = http::Request::post(provider.token_endpoint.as_str())
        .header(header::ACCEPT, "application/json")
        .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded");
    let mut form = Serializer::new(String::new());
    form.extend_pairs(fields);
    match way {
        Secret::Basic(pair) => {
            request = request.header(header::AUTHORIZATION, format!("Basic {}", STANDARD.encode(pair)))
        }
        Secret::InBody => {
            form.append_pair("client_id", &client.id)
                .append_pair("client_secret", &client.secret);
        }
    }
    let request = request.body(form.finish()).map_err(|error| error.to_string())?;
    reqwest::Request::try_from(request).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_refusal_of_the_grant_is_blamed_on_it() {
        for (status, error, description, fault) in [
            (400, "invalid_grant", "", Fault::Grant),
            (503, "invalid_grant", "", Fault::Other),
            (401, "invalid_client", "", Fault::Other),
            (400, "access_denied", "", Fault::Grant),
            (401, "access_denied", "Unauthorized", Fault::Other),
            (400, "invalid_request", "Refresh token expired.", Fault::Grant),
            (400, "invalid_request", "Errors.RefreshToken.Invalid", Fault::Grant),
            (400, "invalid_request", "refresh_token is missing", Fault::Request),
            (400, "not_allowed", "Offline tokens not allowed", Fault::OfflineScope),
        ] {
            let body = json!({"error": error, "error_description": description});
            assert_eq!(Fault::of(StatusCode::from_u16(status).unwrap(), &body), fault, "{body}");
        }
    }
}
