//! The registration of clients. A client's id is its metadata, so registering stores nothing and fetches nothing.
//!
//! Anybody may register, so an id needs no signature. It is checked again at each use.

use axum::Json;
use axum::response::IntoResponse;
use http::StatusCode;
use quorate_service::auth::apps::{self, is_loopback};
use quorate_state_machine::accounts::sessions::apps::App;
use quorate_state_machine::fields;
use quorate_state_machine::matrix::DEVICE_GRANT;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{DEVICE_GRANT_TYPE, grant_types, pack, public_url, refusal, unpack};
use crate::call::{Call, Reply};
use crate::error::Error;

/// The maximum length of an id, which must fit into URLs. Larger metadata is refused.
pub(super) const ID_BYTES_MAX: usize = 2048;

#[derive(Serialize, Deserialize)]
pub(super) struct Metadata {
    client_uri: String,
    /// It is empty if the client uses only the device authorization grant.
    #[serde(default)]
    redirect_uris: Vec<String>,
    #[serde(default)]
    application_type: Kind,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) client_name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) tos_uri: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) policy_uri: Option<String>,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    #[default]
    Web,
    Native,
}

pub(crate) async fn register(call: &Call<'_>) -> Reply {
    public_url(call)?;
    let client = call.json::<Metadata>();
    let client = client.map_err(|_| invalid("`client_uri` is missing, or a field is malformed"))?;
    let id = pack(&client);
    Metadata::of(&id)?;
    let asked = call.content()?["grant_types"].take();
    let wants_codes = (asked.as_array()).is_some_and(|all| all.contains(&Value::from(DEVICE_GRANT_TYPE)));
    let has_device_grant = wants_codes && call.has_version(DEVICE_GRANT).await?;
    if client.redirect_uris.is_empty() && !has_device_grant {
        return Err(refusal(
            "invalid_redirect_uri",
            "a client needs a redirect URI, unless it uses the device authorization grant",
        ));
    }
    registered(&client, id, has_device_grant)
}

/// Answers a registration. RFC 7591 lets a server replace what it does not support.
pub(super) fn registered(client: &impl Serialize, id: String, has_device_grant: bool) -> Reply {
    let mut body = json!(client);
    body["client_id"] = id.into();
    body["token_endpoint_auth_method"] = "none".into();
    body["response_types"] = json!(["code"]);
    body["grant_types"] = json!(grant_types(has_device_grant));
    Ok((StatusCode::CREATED, Json(body)).into_response())
}

impl Metadata {
    pub(super) fn of(id: &str) -> Result<Self, Error> {
        if id.len() > ID_BYTES_MAX {
            return Err(invalid("the name and the URIs of the client are too long"));
        }
        let client: Self = unpack(id).ok_or_else(|| refusal("invalid_client", "the client is not registered"))?;
        let home = parse(&client.client_uri).filter(|url| url.scheme() == "https");
        let host = home.as_ref().and_then(Url::host_str);
        let host = host.ok_or_else(|| invalid("`client_uri` must be an https URL without a user"))?;
        let mut links = client.tos_uri.iter().chain(&client.policy_uri);
        if !links.all(|link| parse(link).is_some_and(|url| is_at(&url, host))) {
            return Err(invalid(
                "`tos_uri` and `policy_uri` must be https URLs at the host of `client_uri`",
            ));
        }
        if client
            .client_name
            .as_deref()
            .is_some_and(|name| fields::display_name(name).is_err())
        {
            return Err(invalid("`client_name` is malformed or too long"));
        }
        let is_allowed = |url: Url| {
            let is_native = client.application_type == Kind::Native && opens_app(&url, host);
            url.fragment().is_none() && (is_native || is_at(&url, host))
        };
        let uris = &client.redirect_uris;
        if !uris.iter().all(|uri| parse(uri).is_some_and(is_allowed)) {
            return Err(refusal(
                "invalid_redirect_uri",
                "each redirect URI must belong to the host of `client_uri`",
            ));
        }
        Ok(client)
    }

    /// Returns the app that gets its codes at this URI, by default at the first that it has registered.
    pub(super) fn app(&self, redirect_uri: Option<&str>) -> Option<App> {
        let Some(uri) = redirect_uri.or(self.redirect_uris.first().map(String::as_str)) else {
            return Some(self.app_on_other_device());
        };
        let home = parse(&self.client_uri)?;
        Some(apps::at(&parse(uri)?, home.host_str(), self.client_name.clone()))
    }

    /// Returns the app for the device authorization grant, in which no URL gets anything.
    pub(super) fn app_on_other_device(&self) -> App {
        let home = parse(&self.client_uri);
        let host = home.as_ref().and_then(Url::host_str).unwrap_or_default();
        apps::by_code(host, self.client_name.clone())
    }

    /// Returns the URL if the client has registered it. On loopback, any port will do.
    pub(super) fn redirect(&self, uri: &str) -> Option<Url> {
        let url = parse(uri)?;
        let mut wanted = url.clone();
        if is_loopback(&url) {
            wanted.set_port(None).ok()?;
        }
        let mut registered = self.redirect_uris.iter().filter_map(|uri| parse(uri));
        registered.any(|own| own == wanted).then_some(url)
    }
}

pub(super) fn invalid(text: &str) -> Error {
    refusal("invalid_client_metadata", text)
}

pub(super) fn parse(uri: &str) -> Option<Url> {
    Url::parse(uri)
        .ok()
        .filter(|url| url.username().is_empty() && url.password().is_none())
}

/// Returns whether this is an https URL at the host or below it.
fn is_at(url: &Url, host: &str) -> bool {
    url.scheme() == "https" && format!(".{}", url.host_str().unwrap_or_default()).ends_with(&format!(".{host}"))
}

/// Returns whether the URL is on loopback, or has a scheme that begins with the reversed host.
fn opens_app(url: &Url, host: &str) -> bool {
    if is_loopback(url) {
        return url.port().is_none();
    }
    let reversed = host.rsplit('.').collect::<Vec<_>>().join(".");
    // The dot keeps out the schemes of browsers, such as `javascript`.
    host.contains('.') && !url.has_authority() && format!("{}.", url.scheme()).starts_with(&format!("{reversed}."))
}
