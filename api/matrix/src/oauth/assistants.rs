//! The OAuth of the assistants at `/mcp` (ADR 64). This file has the discovery.
//!
//! Assistants have their own rules for clients and their own consent. Codes and tokens pass the code of Matrix apps.

pub(crate) mod clients;
pub(crate) mod consent;

use quorate_service::auth::assistants::PATH;
use reqwest::Url;
use serde_json::json;

use super::{GRANT_TYPES, public_url};
use crate::call::{Call, Reply, reply};

const SCOPES: [&str; 2] = ["read", "write"];
pub(super) const WRONG_RESOURCE: &str =
    "`resource` must be this server's present public URL, followed by /mcp: see /.well-known/oauth-protected-resource";

/// Returns whether a path of this crate belongs to the OAuth of assistants.
pub(crate) fn has_path(path: &str) -> bool {
    path.starts_with("/oauth/") || path.starts_with("/.well-known/oauth-")
}

/// Describes the protected resource (RFC 9728).
pub(crate) async fn resource(call: &Call<'_>) -> Reply {
    let origin = public_url(call)?;
    reply(json!({
        "resource": format!("{origin}{PATH}"),
        "resource_name": "Quorate",
        "authorization_servers": [origin],
        "scopes_supported": SCOPES,
        "bearer_methods_supported": ["header"],
    }))
}

/// Describes the authorization server (RFC 8414).
pub(crate) async fn metadata(call: &Call<'_>) -> Reply {
    let origin = public_url(call)?;
    reply(json!({
        "issuer": origin,
        "authorization_endpoint": format!("{origin}/oauth/authorize"),
        "token_endpoint": format!("{origin}/oauth/token"),
        "revocation_endpoint": format!("{origin}/oauth/revoke"),
        "registration_endpoint": format!("{origin}/oauth/register"),
        "client_id_metadata_document_supported": true,
        "authorization_response_iss_parameter_supported": true,
        "scopes_supported": SCOPES,
        "response_types_supported": ["code"],
        "response_modes_supported": ["query", "fragment"],
        "grant_types_supported": GRANT_TYPES,
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": ["none"],
        "revocation_endpoint_auth_methods_supported": ["none"],
    }))
}

/// Checks the parameter `resource` (RFC 8707). Older clients send none, and some send only the origin.
pub(super) fn is_resource(call: &Call<'_>, named: Option<&str>) -> bool {
    let own = public_url(call).ok().and_then(|it| Url::parse(&it).ok());
    let is_own = |url: Url| {
        own.as_ref().is_some_and(|own| own.origin() == url.origin())
            && ["", PATH].contains(&url.path().trim_end_matches('/'))
            && url.fragment().is_none()
    };
    named.is_none_or(|named| Url::parse(named).is_ok_and(is_own))
}
