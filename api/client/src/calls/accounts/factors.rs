//! Second factors, and the confirmation of a session. Passkeys need a browser, so this client can only list and remove
//! them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::attempt::decode;
use crate::client::Client;
use crate::error::Error;
use crate::wire::{schema, secret_debug};

/// Whether a user has a password, and which second factors they have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Factors {
    /// Whether the user has a password.
    pub password: bool,
    /// Whether the user has an authenticator app.
    pub totp: bool,
    pub passkeys: Vec<Passkey>,
    /// The number of unused recovery codes.
    pub recovery_codes: u32,
    /// True if the user is an admin and the policy's `admin_second_factor` is on. A password alone then gives no admin
    /// rights.
    pub required: bool,
    /// Whether the user may add a password, a second factor or a key.
    pub may_add: bool,
}

/// A passkey or a security key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Passkey {
    pub id: u64,
    pub name: String,
    #[schemars(with = "schema::Time")]
    pub created_at: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Time")]
    pub used_at: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PasskeyList {
    pub passkeys: Vec<Passkey>,
}

/// A new secret for an authenticator app.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct TotpSetup {
    /// The secret in base32, for typing.
    pub secret: String,
    /// The secret as an `otpauth:` URL, for a QR code.
    pub url: String,
}

/// An authenticator app's secret, and a code that it shows now.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewTotp {
    /// At least 16 bytes in base32.
    #[schemars(length(min = 1, max = 256), extend("format" = "quorate-totp-secret"))]
    pub secret: String,
    #[schemars(with = "schema::FactorCode")]
    pub code: String,
}

/// New recovery codes, which are not shown again. The list is empty if the user's present codes stay valid.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct RecoveryCodes {
    pub recovery_codes: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct PasswordChange {
    #[schemars(with = "schema::Password")]
    pub old_password: String,
    #[schemars(with = "schema::Password")]
    pub password: String,
}

secret_debug!(TotpSetup, NewTotp, RecoveryCodes, PasswordChange);

crate::endpoints! {
    pub GET_FACTORS: GET "/v1/users/{user}/factors" -> Factors;
    pub REMOVE_FACTORS: DELETE "/v1/users/{user}/factors";
    pub BEGIN_TOTP: POST "/v1/me/totp/begin" -> TotpSetup;
    pub PUT_TOTP: PUT "/v1/me/totp" (NewTotp) -> RecoveryCodes;
    pub REMOVE_TOTP: DELETE "/v1/me/totp";
    pub REPLACE_RECOVERY_CODES: POST "/v1/me/recovery-codes" -> RecoveryCodes;
    pub CONFIRM_SESSION: POST "/v1/me/confirmation" (serde_json::Value);
    pub REMOVE_PASSKEY: DELETE "/v1/me/passkeys/{id}";
    pub CHANGE_PASSWORD: PUT "/v1/me/password" (PasswordChange);
}

impl Client {
    /// Returns a user's second factors. For that user and for admins.
    pub async fn factors(&self, user: &str) -> Result<Factors, Error> {
        self.call(GET_FACTORS, [&user])?.await
    }

    /// Removes all second factors of a user. For that user and for admins.
    pub async fn remove_factors(&self, user: &str) -> Result<(), Error> {
        self.call(REMOVE_FACTORS, [&user])?.await
    }

    /// Returns a new secret for [`Client::add_totp`].
    pub async fn begin_totp(&self) -> Result<TotpSetup, Error> {
        let request = self.call(BEGIN_TOTP, [])?.idempotent().request;
        decode(&self.execute(&request).await?, false)
    }

    /// Makes the authenticator app that has this secret, and shows this code, the caller's second factor.
    pub async fn add_totp(&self, secret: &str, code: &str) -> Result<RecoveryCodes, Error> {
        let (secret, code) = (secret.to_owned(), code.to_owned());
        let body = NewTotp { secret, code };
        // A repeated request would not return the recovery codes that the first one has stored.
        self.call(PUT_TOTP, [])?.json(&body).unrepeatable().await
    }

    pub async fn remove_totp(&self) -> Result<(), Error> {
        self.call(REMOVE_TOTP, [])?.await
    }

    pub async fn remove_passkey(&self, id: u64) -> Result<(), Error> {
        self.call(REMOVE_PASSKEY, [&id])?.await
    }

    /// Replaces the caller's recovery codes.
    pub async fn new_recovery_codes(&self) -> Result<RecoveryCodes, Error> {
        self.call(REPLACE_RECOVERY_CODES, [])?.unrepeatable().await
    }

    /// Confirms this session for five minutes, with a code from the authenticator app or a recovery code.
    pub async fn confirm_with_code(&self, code: &str) -> Result<(), Error> {
        let body = serde_json::json!({ "code": code });
        self.call(CONFIRM_SESSION, [])?.json(&body).unrepeatable().await
    }

    /// Like [`Client::confirm_with_code`], for a user who has no second factor.
    pub async fn confirm_with_password(&self, password: &str) -> Result<(), Error> {
        let body = serde_json::json!({ "password": password });
        self.call(CONFIRM_SESSION, [])?.json(&body).idempotent().await
    }

    /// Changes the caller's password, and ends their other sessions and their keys.
    pub async fn change_password(&self, old: &str, new: &str) -> Result<(), Error> {
        let (old_password, password) = (old.to_owned(), new.to_owned());
        let body = PasswordChange { old_password, password };
        self.call(CHANGE_PASSWORD, [])?.json(&body).idempotent().await
    }
}
