//! The ways to sign in, and the requests of those that need more than a password or a JSON Web Token.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::identities::{JwtSession, SignIn};
use super::sessions::{NewSession, Session};
use crate::attempt::decode;
use crate::client::Client;
use crate::endpoint::BodyFor;
use crate::error::Error;
use crate::wire::{present, schema, secret_debug};

/// The ways to sign in that a cluster offers besides passwords and tokens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SignInMethods {
    /// Whether anybody may create an account.
    pub sign_up: bool,
    /// The origin at which people reach the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_url: Option<String>,
    /// Pages on this domain and its subdomains can use passkeys. It is absent if the cluster has no passkeys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passkey_domain: Option<String>,
    pub issuers: Vec<SignInIssuer>,
}

/// An OpenID Connect provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct SignInIssuer {
    pub name: String,
    /// The text for a button.
    pub label: String,
    /// The URL at which a browser begins the sign-in.
    pub url: String,
}

/// A request to sign in with a password and a second factor.
#[derive(Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CodeSession {
    #[schemars(with = "schema::SignInName")]
    pub user: String,
    #[schemars(with = "schema::Password")]
    pub password: String,
    #[schemars(with = "schema::FactorCode")]
    pub code: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    pub device: Option<String>,
}

/// A request to finish a sign-in with OpenID Connect.
#[derive(Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct TicketSession {
    /// The value of `quorate_ticket` in the fragment of the URL to which the browser returned.
    pub ticket: String,
    /// The random text whose SHA-256 the client sent as `challenge` when it began this sign-in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub verifier: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    pub device: Option<String>,
    /// The token of the invitation at which the sign-in began. If an admin has mailed it to somebody whose account
    /// waits for them, the person gets that account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub invite: Option<String>,
}

secret_debug!(CodeSession, TicketSession);

/// A request to sign in: with a password, with a password and a code, with a JSON Web Token, or with a ticket.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "AnySession")]
#[schemars(!try_from, untagged, rename = "SignIn")]
#[non_exhaustive]
pub enum Credentials {
    Password(NewSession),
    Jwt(JwtSession),
    Code(CodeSession),
    Ticket(TicketSession),
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct AnySession {
    #[serde(deserialize_with = "present")]
    user: Option<String>,
    #[serde(deserialize_with = "present")]
    password: Option<String>,
    #[serde(deserialize_with = "present")]
    code: Option<String>,
    #[serde(deserialize_with = "present")]
    jwt: Option<String>,
    #[serde(deserialize_with = "present")]
    ticket: Option<String>,
    #[serde(deserialize_with = "present")]
    verifier: Option<String>,
    #[serde(deserialize_with = "present")]
    invite: Option<String>,
    #[serde(deserialize_with = "present")]
    device: Option<String>,
}

impl TryFrom<AnySession> for Credentials {
    type Error = &'static str;

    fn try_from(any: AnySession) -> Result<Self, Self::Error> {
        let (device, verifier, invite) = (any.device, any.verifier, any.invite);
        let is_typed = any.user.is_some() || any.password.is_some() || any.code.is_some();
        match (any.jwt, any.ticket) {
            (None, Some(ticket)) if !is_typed => Ok(Self::Ticket(TicketSession {
                ticket,
                verifier,
                device,
                invite,
            })),
            (_, Some(_)) => Err("`ticket` cannot be combined with `user`, `password`, `code` or `jwt`"),
            _ if verifier.is_some() => Err("`verifier` needs `ticket`"),
            _ if invite.is_some() => Err("`invite` needs `ticket`"),
            (Some(jwt), _) if !is_typed => Ok(Self::Jwt(JwtSession { jwt, device })),
            (Some(_), _) => Err("`jwt` cannot be combined with `user` or `password`, or with `code`"),
            (None, None) => match (any.user, any.password, any.code) {
                (Some(user), Some(password), None) => Ok(Self::Password(NewSession { user, password, device })),
                (Some(user), Some(password), Some(code)) => Ok(Self::Code(CodeSession {
                    user,
                    password,
                    code,
                    device,
                })),
                (None, None, _) => Err("missing fields `user` and `password`, or `jwt`"),
                (None, _, _) => Err("missing field `user`"),
                (_, None, _) => Err("missing field `password`"),
            },
        }
    }
}

impl TryFrom<Credentials> for SignIn {
    type Error = &'static str;

    fn try_from(credentials: Credentials) -> Result<Self, Self::Error> {
        match credentials {
            Credentials::Password(session) => Ok(Self::Password(session)),
            Credentials::Jwt(session) => Ok(Self::Jwt(session)),
            Credentials::Code(_) | Credentials::Ticket(_) => Err("unknown field `code` or `ticket`"),
        }
    }
}

crate::endpoints! {
    pub LIST_SIGN_IN_METHODS: GET "/v1/sign-in" -> SignInMethods;
    pub SIGN_IN: POST "/v1/sessions" (Credentials) -> Session;
}

impl BodyFor<Credentials> for NewSession {}
impl BodyFor<Credentials> for JwtSession {}
impl BodyFor<Credentials> for CodeSession {}

impl Client {
    /// Returns the ways to sign in. It needs no token.
    pub async fn sign_in_methods(&self) -> Result<SignInMethods, Error> {
        let request = self.call(LIST_SIGN_IN_METHODS, [])?.idempotent().request;
        decode(&self.execute(&request).await?, false)
    }

    /// Like [`Client::sign_in`], for a user with a second factor. `code` comes from the user's authenticator app, or is a
    /// recovery code. It works once, so the call is not repeated if its outcome is unknown.
    pub async fn sign_in_with_code(&self, session: &NewSession, code: &str) -> Result<Session, Error> {
        let NewSession { user, password, device } = session.clone();
        let code = code.to_owned();
        let body = CodeSession {
            user,
            password,
            code,
            device,
        };
        self.call(SIGN_IN, [])?.json(&body).unrepeatable().await
    }
}
