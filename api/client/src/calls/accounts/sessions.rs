//! Signing in and out.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::RetryPolicy;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{SIGN_IN, present, schema};

/// A request to sign in with a password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSession {
    #[schemars(with = "schema::SignInName")]
    pub user: String,
    #[schemars(with = "schema::Password")]
    pub password: String,
    /// A label for the session, such as the name of the device.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    pub device: Option<String>,
}

/// Omits the password.
impl std::fmt::Debug for NewSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewSession")
            .field("user", &self.user)
            .field("device", &self.device)
            .finish_non_exhaustive()
    }
}

/// A new session. Its token is not shown again.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Session {
    pub token: String,
    /// The session's id. Use it to end this session from another one. Absent in the response to extending a session,
    /// and in the responses of older nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<u64>,
    pub expires_at: String,
    pub user: String,
}

/// Omits the token.
impl std::fmt::Debug for Session {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session")
            .field("user", &self.user)
            .field("session", &self.session)
            .field("expires_at", &self.expires_at)
            .finish_non_exhaustive()
    }
}

/// The details of a session, without its secret token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SessionInfo {
    pub session: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    pub device: Option<String>,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    pub expires_in_ms: u64,
    /// Whether this is the session that made the request.
    pub current: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SessionList {
    pub sessions: Vec<SessionInfo>,
}

crate::endpoints! {
    pub SIGN_OUT: DELETE "/v1/sessions/current";
    pub LIST_SESSIONS: GET "/v1/sessions" -> SessionList;
    pub END_SESSION: DELETE "/v1/sessions/{session}";
}

impl Client {
    /// Signs in with a password. Pass the returned token to [`Client::with_token`]. If this client already has a token,
    /// that token must be valid.
    pub async fn sign_in(&self, session: &NewSession) -> Result<Session, Error> {
        // A retry may create a second session. That is harmless: nobody has received the first session's token, and
        // that session simply expires.
        self.call(SIGN_IN, [])?.json(session).idempotent().await
    }

    /// Returns the caller's sessions. Root can pass `user` to list another user's.
    pub async fn sessions(&self, user: Option<&str>) -> Result<SessionList, Error> {
        self.call(LIST_SESSIONS, [])?.query("user", user).await
    }

    /// Ends one of the caller's sessions. Root can pass `user` to end another user's.
    pub async fn end_session(&self, user: Option<&str>, session: u64) -> Result<(), Error> {
        self.call(END_SESSION, [&session])?.query("user", user).await
    }

    /// Ends the session that this client's token belongs to.
    pub async fn sign_out(&self) -> Result<(), Error> {
        self.call(SIGN_OUT, [])?.retry(RetryPolicy::SignOut).await
    }
}
