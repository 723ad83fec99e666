//! Reads the tokens of OpenID Connect Back-Channel Logout 1.0, and decides which sessions they end.

use std::time::{Instant, SystemTime};

use quorate_state_machine::TokenHash;
use quorate_state_machine::accounts::issuers::logout::EndLogins;
use quorate_state_machine::accounts::one_time::USED_KEPT_MS;
use serde_json::Value;

use super::claims::subject_of;
use super::{Claims, KnownIssuer, OpenIdClient, check_audience, unauthenticated};
use crate::auth::sealed::seconds;
use crate::auth::token;
use crate::error::Error;

const EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";
/// How far a token's `iat` may be from now. The cluster remembers a used token for longer than it is accepted.
const AGE_S_MAX: u64 = USED_KEPT_MS / 1000 / 4;

pub(super) fn is_logout(claims: &Claims) -> bool {
    claims.get("events").is_some_and(|events| events[EVENT].is_object())
}

impl KnownIssuer {
    /// Returns the logins of a session that begins with these claims.
    pub(super) fn logins(&self, sub: Option<&str>, sid: Option<&str>) -> Vec<TokenHash> {
        let session = self.login("sid", sid).or_else(|| self.login("no sid", sub));
        self.login("sub", sub).into_iter().chain(session).collect()
    }

    /// Validates a logout token as section 2.6 asks, and returns its command.
    pub(crate) async fn read_logout(
        &self,
        client: &OpenIdClient,
        jwt: &str,
        deadline: Instant,
    ) -> Result<EndLogins, Error> {
        let claims = self.decode(jwt, deadline).await?;
        check_audience(&claims, "aud", std::slice::from_ref(&client.id))?;
        if !is_logout(&claims) || claims.contains_key("nonce") {
            return Err(unauthenticated(
                "a logout token has the logout in `events`, and no `nonce`",
            ));
        }
        let issued_s = claims.get("iat").and_then(Value::as_f64).unwrap_or_default() as u64;
        if issued_s.abs_diff(seconds(SystemTime::now())) > AGE_S_MAX {
            return Err(unauthenticated("the token was not issued just now (`iat`)"));
        }
        let token = self.login("jti", claims.get("jti").and_then(Value::as_str));
        let token = token.ok_or_else(|| unauthenticated("the token has no `jti` claim"))?;
        let [sub, sid] = ["sub", "sid"].map(|claim| subject_of(&claims, claim).ok());
        // A session whose ID token had no `sid` may be the one that is meant.
        let person = self.login(if sid.is_some() { "no sid" } else { "sub" }, sub.as_deref());
        let logins: Vec<_> = person.into_iter().chain(self.login("sid", sid.as_deref())).collect();
        if logins.is_empty() {
            return Err(unauthenticated("the token has neither `sub` nor `sid`"));
        }
        Ok(EndLogins { token, logins })
    }

    fn login(&self, kind: &str, value: Option<&str>) -> Option<TokenHash> {
        Some(token::hash(&token::hex_digest(&[&self.settings.issuer, kind, value?])))
    }
}
