//! Exchanges an issuer's code for its tokens. It reads only the fields that the nodes need, because issuers differ in
//! the types of the others.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{StatusCode, header};
use oauth2::url::form_urlencoded::{Serializer, byte_serialize};
use serde::Deserialize;
use serde_json::Value;

use crate::auth::issuers::discovery::Provider;
use crate::auth::issuers::fetch::Fetcher;
use crate::auth::issuers::{OpenIdClient, quote};

#[derive(Deserialize)]
pub(super) struct Tokens {
    pub(super) access_token: String,
    pub(super) id_token: String,
}

pub(super) struct Refused {
    pub(super) why: String,
    /// Whether the issuer has found fault only with the code, and not with the client or with itself.
    pub(super) blames_code: bool,
}

impl From<String> for Refused {
    fn from(why: String) -> Self {
        let blames_code = false;
        Self { why, blames_code }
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
) -> Result<Tokens, Refused> {
    let (mut refusal, mut blames_code) = (None, true);
    for way in ways(provider, client) {
        let answer = fetcher.send(request(provider, client, fields, way)?).await?;
        let status = answer.status();
        let body: Value = serde_json::from_slice(answer.body()).unwrap_or_default();
        if status.is_success() && body["error"].is_null() {
            // The parser's message may quote a token.
            return serde_json::from_value(body)
                .map_err(|_| "its answer has no ID token or no access token".to_owned().into());
        }
        let why = describe_refusal(status, &body, client);
        refusal = refusal.or(Some(why));
        // An issuer looks at the grant only after it has accepted the secret.
        let is_wrong_grant = body["error"] == "invalid_grant";
        blames_code = is_wrong_grant || blames_code && body["error"] == "invalid_request";
        if is_wrong_grant || status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            break;
        }
    }
    let why = refusal.unwrap_or_default();
    Err(Refused { why, blames_code })
}

/// Anybody can begin a sign-in and read this text, and an issuer may quote the request. So the secret is removed in
/// each form in which it is sent, before the text is cut.
fn describe_refusal(status: StatusCode, body: &Value, client: &OpenIdClient) -> String {
    let mut secrets = Vec::from(credentials(client).map(|pair| STANDARD.encode(pair).replace('=', "")));
    let in_json = Value::from(client.secret.as_str()).to_string();
    secrets.push(in_json[1..in_json.len() - 1].to_owned());
    secrets.extend([encode(&client.secret), client.secret.clone()]);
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
