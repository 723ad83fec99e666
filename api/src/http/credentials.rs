//! Determines a request's caller from its headers, whether or not authentication is enforced, and applies the limits
//! for that caller.

use axum::body::Body;
use axum::response::Response;
use futures::StreamExt;
use futures::future::BoxFuture;
use http::{HeaderMap, header};
use quorate_service::Service;
use quorate_service::admission::budget::Share;
use quorate_service::admission::concurrency::{Class, Permit};
use quorate_service::admission::rate_key::RateKey;
use quorate_service::auth::accounts::Accounts;
use quorate_service::auth::token;
use quorate_state_machine::{Caller, names};

use crate::http::header_names::X_USER;
use crate::http::headers::{malformed, single};
use crate::http::problem::Problem;
use crate::http::{checks, percent};

/// Returns the caller that the headers name. The outer error is a 400. The inner error is a 401, which is kept
/// separate because every 400 takes precedence over it.
pub(crate) fn caller(accounts: &Accounts, headers: &HeaderMap) -> Result<Result<Caller, Problem>, Problem> {
    let user = single(headers, &X_USER)?
        .map(|value| {
            let user = percent::decode(value.as_bytes())
                .ok_or_else(|| malformed(&X_USER, "a user's name, percent-encoded"))?;
            checks::name("X-Quorate-User", &user)?;
            Ok::<_, Problem>(user)
        })
        .transpose()?;
    if let Some(value) = single(headers, &header::AUTHORIZATION)? {
        let caller = value
            .to_str()
            .ok()
            .and_then(bearer)
            .and_then(|token| accounts.caller_of_token(token));
        return match caller {
            // Both headers name a caller. Refuse rather than guess which one was meant.
            Some(_) if user.is_some() => Err(Problem::bad_request(
                "the token already identifies the caller: omit the X-Quorate-User header",
            )),
            Some(caller) => Ok(Ok(caller)),
            None if value
                .as_bytes()
                .get(..6)
                .is_some_and(|scheme| scheme.eq_ignore_ascii_case(b"bearer")) =>
            {
                Ok(Err(Problem::unauthenticated(
                    "the token is neither a session's token nor this node's root token: it may be empty, cut off or mistyped",
                )))
            }
            None => Ok(Err(Problem::unauthenticated(
                "the Authorization header must have the form Bearer TOKEN",
            ))),
        };
    }
    if accounts.enforced {
        return Ok(Err(Problem::unauthenticated(
            "accounts are enforced: sign in with POST /v1/sessions and send the token as Authorization: Bearer, or run \
             `quorate login` and set QUORATE_TOKEN",
        )));
    }
    Ok(match user {
        None => Ok(Caller::Root),
        // `root` is a reserved name that no user can have, so the client must mean the built-in administrator.
        Some(user) if user == names::ROOT => Err(Problem::unauthenticated(
            "root is not a user: omit the X-Quorate-User header to act as root",
        )),
        Some(user) => Ok(Caller::User(user)),
    })
}

/// Returns whether a request to create a user is an open sign-up by an unauthenticated caller.
pub(crate) fn is_sign_up(service: &Service, headers: &HeaderMap) -> bool {
    service.accounts.enforced && service.settings().sign_up_open && !headers.contains_key(header::AUTHORIZATION)
}

/// Extracts the token from a `Bearer` header value (RFC 6750). The scheme is case-insensitive.
pub(crate) fn bearer(value: &str) -> Option<&str> {
    let (scheme, token) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim_matches(' '))
}

/// Returns the request's token if its use is recorded.
pub(crate) fn noted(service: &Service, headers: &HeaderMap) -> Option<token::Noted> {
    let token = bearer(headers.get(header::AUTHORIZATION)?.to_str().ok()?)?;
    service.noted(token)
}

/// Returns the caller that the headers name, before it is verified. It only says whose limits apply, so it can also be
/// an assistant.
pub(crate) fn claimed(service: &Service, headers: &HeaderMap) -> Option<Caller> {
    let caller = caller(&service.accounts, headers).ok().and_then(Result::ok);
    caller.or_else(|| quorate_service::auth::assistants::claimed(service, headers))
}

/// [`Service::rate_key`] for the caller that the headers name.
pub(crate) async fn rate_key(service: &Service, headers: &HeaderMap) -> Option<RateKey> {
    service.rate_key(claimed(service, headers)).await
}

/// [`Service::limited_caller`] for the caller that the headers name.
pub(crate) async fn limited_caller(service: &Service, headers: &HeaderMap) -> Option<RateKey> {
    service.limited_caller(|| claimed(service, headers)).await
}

/// [`Service::ordinary_caller`] for the caller that the headers name.
pub(crate) async fn ordinary_caller(service: &Service, headers: &HeaderMap) -> Option<RateKey> {
    service.ordinary_caller(claimed(service, headers)).await
}

/// [`Service::acquire_permit`] for the caller that the headers name.
pub(crate) async fn acquire_permit(service: &Service, class: Class, headers: &HeaderMap) -> Result<Permit, Problem> {
    Ok(service.acquire_permit(class, || claimed(service, headers)).await?)
}

/// [`Service::share_for`] for the caller that the headers name.
pub(crate) async fn share_for(service: &Service, headers: &HeaderMap, bytes: usize) -> Share {
    service.share_for(|| claimed(service, headers), bytes).await
}

/// Returns a future that completes when the request's root token is revoked. `None` if the request has a session token
/// or no token.
pub(crate) fn root_token_revoked(accounts: &Accounts, headers: &HeaderMap) -> Option<BoxFuture<'static, ()>> {
    let token = bearer(headers.get(header::AUTHORIZATION)?.to_str().ok()?)?;
    let root = accounts.root_token.as_ref()?;
    if token::is_session_token(token) && !root.accepts(token) {
        return None;
    }
    Some(Box::pin(root.revoked(token)))
}

/// Ends an event stream when its root token is revoked. Other responses end by themselves and are not changed.
pub(crate) fn close_stream_on(withdrawn: Option<BoxFuture<'static, ()>>, response: Response) -> Response {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let is_stream = media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/event-stream"));
    match withdrawn.filter(|_| is_stream) {
        Some(withdrawn) => response.map(|body| Body::from_stream(body.into_data_stream().take_until(withdrawn))),
        None => response,
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use http::header::HeaderName;
    use quorate_service::auth::token::RootToken;

    use super::*;

    const ROOT: &str = "root-0123456789-0123456789-0123456789";

    fn headers(pairs: &[(&HeaderName, &str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.append((*name).clone(), HeaderValue::from_bytes(value.as_bytes()).unwrap());
        }
        headers
    }

    /// Returns `400`, `401`, or the caller's name.
    fn caller(enforced: bool, pairs: &[(&HeaderName, &str)]) -> String {
        let accounts = Accounts {
            enforced,
            root_token: Some(RootToken::new(ROOT).unwrap()),
            ..Accounts::default()
        };
        match super::caller(&accounts, &headers(pairs)) {
            Err(_) => "400".to_owned(),
            Ok(Err(_)) => "401".to_owned(),
            Ok(Ok(Caller::Root)) => "root".to_owned(),
            Ok(Ok(Caller::User(user))) => user,
            Ok(Ok(Caller::Session(hash))) => {
                assert_eq!(hash, token::hash(&format!("qst_{}", "ab".repeat(32))));
                "session".to_owned()
            }
        }
    }

    #[test]
    fn in_open_mode_the_header_names_the_caller() {
        assert_eq!(caller(false, &[]), "root");
        assert_eq!(caller(false, &[(&X_USER, "%E5%BC%A0%E4%B8%89")]), "张三");
        assert_eq!(caller(false, &[(&X_USER, "root")]), "401");
        for value in ["", "a%20b", "%ff", "%2", "a%2Fb"] {
            assert_eq!(caller(false, &[(&X_USER, value)]), "400", "{value}");
            assert_eq!(caller(true, &[(&X_USER, value)]), "400", "{value}");
        }
        assert_eq!(caller(false, &[(&X_USER, "a"), (&X_USER, "a")]), "400");
    }

    #[test]
    fn in_enforced_mode_only_a_token_names_the_caller() {
        assert_eq!(caller(true, &[]), "401");
        assert_eq!(caller(true, &[(&X_USER, "ann")]), "401");
        assert_eq!(caller(true, &[(&X_USER, "root")]), "401");
    }

    #[test]
    fn a_token_is_read_alike_in_both_modes() {
        let token = format!("qst_{}", "ab".repeat(32));
        let auth = &header::AUTHORIZATION;
        for enforced in [false, true] {
            for value in [
                format!("Bearer {token}"),
                format!("bearer {token}"),
                format!("BEARER  {token} "),
            ] {
                assert_eq!(caller(enforced, &[(auth, &value)]), "session", "{value}");
                assert_eq!(caller(enforced, &[(auth, &value), (&X_USER, "ann")]), "400", "{value}");
            }
            assert_eq!(caller(enforced, &[(auth, &format!("Bearer {ROOT}"))]), "root");
            assert_eq!(
                caller(enforced, &[(auth, &format!("Bearer {ROOT}")), (&X_USER, "ann")]),
                "400"
            );
            for value in [
                "",
                "Bearer",
                "Bearer ",
                "Bearer x",
                "Basic cm9vdDp4",
                token.as_str(),
                &format!("Token {token}"),
                &format!("Bearer {token}x"),
                &format!("Bearer {token} {token}"),
                &format!("Bearer {ROOT}x"),
                "Bearer é",
            ] {
                assert_eq!(caller(enforced, &[(auth, value)]), "401", "{value}");
                assert_eq!(caller(enforced, &[(auth, value), (&X_USER, "ann")]), "401", "{value}");
            }
            let twice = format!("Bearer {token}");
            assert_eq!(caller(enforced, &[(auth, &twice), (auth, &twice)]), "400");
        }
    }

    /// An empty token must not authenticate root on a node that has no root token.
    #[test]
    fn without_a_root_token_nobody_is_root_by_token() {
        let accounts = Accounts {
            enforced: true,
            ..Accounts::default()
        };
        for value in ["Bearer ", "Bearer", &format!("Bearer {ROOT}")] {
            assert!(
                super::caller(&accounts, &headers(&[(&header::AUTHORIZATION, value)]))
                    .unwrap()
                    .is_err()
            );
        }
    }
}
