//! Signing in with a JSON Web Token from another system.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::sessions::{NewSession, Session};
use crate::client::Client;
use crate::error::Error;
use crate::wire::{SIGN_IN, present, schema};

/// A request to sign in with a JSON Web Token. In Rust, create it with `JwtSession::new`, because later versions may
/// add fields.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct JwtSession {
    #[schemars(with = "schema::Jwt")]
    pub jwt: String,
    /// A label for the session, such as the name of the device.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    pub device: Option<String>,
}

impl JwtSession {
    pub fn new(jwt: impl Into<String>) -> Self {
        Self {
            jwt: jwt.into(),
            device: None,
        }
    }
}

/// Omits the token.
impl std::fmt::Debug for JwtSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JwtSession")
            .field("device", &self.device)
            .finish_non_exhaustive()
    }
}

/// A request to sign in, with either a password or a JSON Web Token. [`super::Credentials`] has all ways.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "super::Credentials")]
#[schemars(!try_from, untagged)]
pub enum SignIn {
    Password(NewSession),
    Jwt(JwtSession),
}

/// A user's identity in another sign-in system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    /// The `iss` claim of the system's tokens.
    #[schemars(with = "schema::Issuer")]
    pub issuer: String,
    /// The `sub` claim, which identifies the user in that system.
    #[schemars(with = "schema::Subject")]
    pub subject: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IdentityList {
    pub identities: Vec<Identity>,
}

/// An identity to link to a user. Users prove it with a JSON Web Token; admins may give the issuer and subject
/// directly.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "AnyIdentity", untagged)]
#[schemars(!try_from)]
pub enum NewIdentity {
    Said(Identity),
    Proven(IdentityProof),
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdentityProof {
    #[schemars(with = "schema::Jwt")]
    pub jwt: String,
}

/// Omits the token.
impl std::fmt::Debug for IdentityProof {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("IdentityProof(…)")
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AnyIdentity {
    #[serde(default, deserialize_with = "present")]
    issuer: Option<String>,
    #[serde(default, deserialize_with = "present")]
    subject: Option<String>,
    #[serde(default, deserialize_with = "present")]
    jwt: Option<String>,
}

impl TryFrom<AnyIdentity> for NewIdentity {
    type Error = &'static str;

    fn try_from(any: AnyIdentity) -> Result<Self, Self::Error> {
        match (any.issuer, any.subject, any.jwt) {
            (Some(issuer), Some(subject), None) => Ok(Self::Said(Identity { issuer, subject })),
            (None, None, Some(jwt)) => Ok(Self::Proven(IdentityProof { jwt })),
            _ => Err("give `jwt`, or `issuer` and `subject`"),
        }
    }
}

/// Identifies the person for whom an import created an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct ImportMark {
    /// The person's address in the other system.
    #[schemars(with = "schema::Email")]
    pub email: String,
}

crate::endpoints! {
    pub MARK_IMPORTED: PUT "/v1/users/{user}/imported" (ImportMark);
    pub LIST_IDENTITIES: GET "/v1/users/{user}/identities" -> IdentityList;
    pub ADD_IDENTITY: POST "/v1/users/{user}/identities" (NewIdentity);
    pub REMOVE_IDENTITY: DELETE "/v1/users/{user}/identities";
}

impl Client {
    /// Signs in with a JSON Web Token from an issuer that the nodes are configured to trust. If this client already has
    /// a session token, that session is extended. Pass the returned token to [`Client::with_token`].
    pub async fn sign_in_by_jwt(&self, session: &JwtSession) -> Result<Session, Error> {
        // A retry may create a second session. That is harmless: nobody has received the first session's token, and
        // that session simply expires.
        self.call(SIGN_IN, [])?.json(session).idempotent().await
    }

    /// Returns the external identities with which the user can sign in.
    pub async fn identities(&self, user: &str) -> Result<IdentityList, Error> {
        self.call(LIST_IDENTITIES, [&user])?.await
    }

    /// Links an external identity to the user, so that the user can sign in with it.
    pub async fn add_identity(&self, user: &str, identity: &NewIdentity) -> Result<(), Error> {
        self.call(ADD_IDENTITY, [&user])?.json(identity).await
    }

    /// Records that an import has made the user for the person with this address, so that an issuer can link the two.
    pub async fn mark_imported(&self, user: &str, email: &str) -> Result<(), Error> {
        let email = email.to_owned();
        self.call(MARK_IMPORTED, [&user])?.json(&ImportMark { email }).await
    }

    /// Unlinks an external identity from the user. Existing sessions stay valid.
    pub async fn remove_identity(&self, user: &str, identity: &Identity) -> Result<(), Error> {
        self.call(REMOVE_IDENTITY, [&user])?
            .query("issuer", [&identity.issuer])
            .query("subject", [&identity.subject])
            .await
    }
}
