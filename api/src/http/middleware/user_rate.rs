//! Applies an operation's rate policy to a request.

use http::request::Parts;
use quorate_service::Service;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::admission::rate_limit::Verdict;

use crate::http::credentials;
use crate::http::operation::{Operation, RatePolicy};
use crate::http::problem::Problem;

/// The name of this limit in the `RateLimit` header.
pub(super) const USER_POLICY: &str = "user";

/// Counts the request against its caller's token bucket and returns the verdict, or `None` if it is not counted here.
pub(super) async fn verdict(service: &Service, parts: &Parts, operation: &Operation) -> Option<Verdict> {
    let is_counted = match operation.rate {
        RatePolicy::User | RatePolicy::KnownUser => true,
        RatePolicy::Unlimited | RatePolicy::SignIn | RatePolicy::SecretUrl => false,
        RatePolicy::SignUp => !credentials::is_sign_up(service, &parts.headers),
        RatePolicy::UserOrLink => {
            let mut pairs = parts.uri.query().unwrap_or_default().split('&');
            !pairs.any(|pair| pair.starts_with("link="))
        }
    };
    if !is_counted || !service.user_rate.is_limited() {
        return None;
    }
    let key = credentials::rate_key(service, &parts.headers).await?;
    if operation.rate == RatePolicy::KnownUser && key == RateKey::Anonymous {
        return None;
    }
    service.user_rate.with_limiter(|limiter| limiter.check(&key))
}

/// Counts `more` additional operations of one request, and fails with 429 beyond the limit. The handler must put the
/// verdict into the response's extensions.
pub(crate) async fn check_more(service: &Service, parts: &Parts, more: u32) -> Result<Option<Verdict>, Problem> {
    if !service.user_rate.is_limited() {
        return Ok(None);
    }
    let key = credentials::rate_key(service, &parts.headers).await;
    let verdict = key.and_then(|key| {
        service
            .user_rate
            .with_limiter(|limiter| limiter.check_more(&key, more))?
    });
    verdict.map_or(Ok(()), |verdict| service.user_rate.enforce(verdict))?;
    Ok(verdict)
}
