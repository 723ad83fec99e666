//! Short-lived tokens with which a session vouches for its user: towards another service, or for a new device.
//! The nodes store none of them.

use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use super::sealed::{Sealed, Sealer};
use crate::context::Context;
use crate::error::Error;
use crate::service::Service;

/// Tells a login token from the ticket of a single sign-on, which has no dot.
pub const LOGIN_PREFIX: &str = "login.";

/// Tells another service who a user is, and opens nothing.
#[derive(Serialize, Deserialize)]
pub struct OpenIdToken {
    pub user_id: String,
    pub name: String,
    /// The key of the session that asked. An application service has none.
    pub asker: Option<[u8; 32]>,
}

impl Sealed for OpenIdToken {
    const PURPOSE: &str = "matrix openid token";
    const LIFETIME: Duration = Duration::from_mins(30);
}

impl OpenIdToken {
    /// Returns the token and its lifetime.
    pub async fn seal(&self, service: &Service, context: Context<'_>) -> Result<(String, Duration), Error> {
        let sealer = Sealer::of(service, &context).await?;
        Ok((sealer.seal(self, SystemTime::now()), Self::LIFETIME))
    }

    pub async fn open(service: &Service, context: Context<'_>, text: &str) -> Result<Self, Error> {
        open(&Sealer::of(service, &context).await?, text)
    }
}

/// Signs a user in who has shown their password to another session.
#[derive(Serialize, Deserialize)]
pub struct LoginToken {
    pub name: String,
    pub password_hash: String,
    /// The key of the session that asked.
    pub asker: [u8; 32],
}

impl Sealed for LoginToken {
    const PURPOSE: &str = "matrix login token";
    const LIFETIME: Duration = Duration::from_mins(2);
}

impl LoginToken {
    /// Returns the token and its lifetime.
    pub async fn seal(&self, service: &Service, context: Context<'_>) -> Result<(String, Duration), Error> {
        let sealed = Sealer::of(service, &context).await?.seal(self, SystemTime::now());
        Ok((format!("{LOGIN_PREFIX}{sealed}"), Self::LIFETIME))
    }

    pub async fn open(service: &Service, context: Context<'_>, text: &str) -> Result<Self, Error> {
        service.sign_ins.check_address(context.request.address())?;
        let sealed = text.strip_prefix(LOGIN_PREFIX).unwrap_or_default();
        open(&Sealer::of(service, &context).await?, sealed)
    }
}

fn open<T: Sealed>(sealer: &Sealer, text: &str) -> Result<T, Error> {
    match sealer.open::<T>(text, SystemTime::now()) {
        Some(opened) if !opened.is_late => Ok(opened.value),
        _ => Err(Error::unauthenticated("the token is invalid or has expired")),
    }
}
