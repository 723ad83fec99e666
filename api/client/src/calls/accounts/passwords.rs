//! Password resets, and sessions that an admin opens for a user.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::sessions::Session;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// The settings of a session that an admin opens for a user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenSession {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Device")]
    pub device: Option<String>,
    /// The session's lifetime. If absent, the usual session lifetime applies.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::SessionTtl")]
    pub ttl_ms: Option<u64>,
}

/// A one-time token with which a user can set a new password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PasswordToken {
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub token: String,
    #[schemars(with = "schema::Time")]
    pub expires_at: String,
}

/// Omits the token.
impl std::fmt::Debug for PasswordToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PasswordToken")
            .field("user", &self.user)
            .field("expires_at", &self.expires_at)
            .finish_non_exhaustive()
    }
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    pub token: String,
    #[schemars(with = "schema::Password")]
    pub password: String,
}

/// Omits the token and the password.
impl std::fmt::Debug for NewPassword {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NewPassword").finish_non_exhaustive()
    }
}

crate::endpoints! {
    pub OPEN_SESSION: POST "/v1/users/{user}/sessions" (OpenSession) -> Session;
    pub ALLOW_PASSWORD: POST "/v1/users/{user}/password-reset" -> PasswordToken;
    pub SET_PASSWORD: PUT "/v1/users/{user}/password" (NewPassword);
}

impl Client {
    /// Opens a session for a user without a password. Requires an admin.
    pub async fn open_session(&self, user: &str, session: &OpenSession) -> Result<Session, Error> {
        self.call(OPEN_SESSION, [&user])?.json(session).idempotent().await
    }

    /// Creates a one-time token with which the user can set a new password. Requires an admin.
    pub async fn allow_password(&self, user: &str) -> Result<PasswordToken, Error> {
        self.call(ALLOW_PASSWORD, [&user])?.idempotent().await
    }

    /// Sets a user's password with a token from `allow_password`. The caller need not be signed in.
    pub async fn set_password(&self, user: &str, new: &NewPassword) -> Result<(), Error> {
        self.call(SET_PASSWORD, [&user])?.json(new).idempotent().await
    }
}
