//! OpenID Connect Discovery: the document in which an issuer names its endpoints.

use reqwest::Url;
use serde_json::Value;

use super::claims::quote;
use super::fetch::safe_url;

#[derive(Debug, Clone)]
pub(crate) struct Provider {
    pub(crate) authorization_endpoint: Url,
    pub(crate) token_endpoint: Url,
    pub(crate) userinfo_endpoint: Option<Url>,
    pub(super) jwks_uri: Url,
    /// Whether it takes the client's secret only in the request's body.
    pub(crate) wants_secret_in_body: bool,
    /// Whether it lists the scope that asks for a refresh token.
    pub(crate) has_offline_scope: bool,
}

/// Returns the URL of an issuer's discovery document.
///
/// # Errors
/// Returns a message if the issuer is not a URL that may be fetched.
pub fn discovery_url(issuer: &str) -> Result<String, String> {
    const PATH: &str = "/.well-known/openid-configuration";
    if issuer.ends_with(PATH) {
        return Err(format!("leave out {PATH}"));
    }
    safe_url(issuer)
        .map_err(|why| format!("with client_id the issuer must be a URL, such as https://login.example.org: {why}"))?;
    Ok(format!("{}{PATH}", issuer.trim_end_matches('/')))
}

/// Returns an addition to an error, if the document says that the issuer signs only with the client's secret.
pub(super) fn signing_hint(bytes: &[u8]) -> Option<String> {
    let document: Value = serde_json::from_slice(bytes).ok()?;
    let algorithms = &document["id_token_signing_alg_values_supported"];
    let is_hmac = |name: &Value| name.as_str().is_some_and(|name| name.starts_with("HS"));
    let has_no_key = algorithms.as_array()?.iter().all(is_hmac);
    has_no_key.then(|| {
        format!(
            "; the issuer signs only with {}: give it a signing key",
            quote(algorithms)
        )
    })
}

impl Provider {
    pub(super) fn parse(bytes: &[u8], issuer: &str) -> Result<Self, String> {
        let document: Value = serde_json::from_slice(bytes).map_err(|_| "the discovery document is not JSON")?;
        if document["issuer"] != issuer {
            let named = quote(&document["issuer"]);
            return Err(format!(
                "the discovery document names the issuer {named}: the setting must be the same"
            ));
        }
        let url = |name: &str| {
            let address = document[name].as_str().unwrap_or_default();
            safe_url(address).map_err(|why| format!("{name} of the discovery document: {why}"))
        };
        let methods = document["token_endpoint_auth_methods_supported"].as_array();
        let has = |method: &str| methods.is_some_and(|all| all.iter().any(|one| one == method));
        Ok(Self {
            authorization_endpoint: url("authorization_endpoint")?,
            token_endpoint: url("token_endpoint")?,
            userinfo_endpoint: url("userinfo_endpoint").ok(),
            jwks_uri: url("jwks_uri")?,
            wants_secret_in_body: has("client_secret_post") && !has("client_secret_basic"),
            has_offline_scope: (document["scopes_supported"].as_array())
                .is_some_and(|all| all.iter().any(|scope| scope == "offline_access")),
        })
    }
}
