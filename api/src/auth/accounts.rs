//! Determines a request's caller from its headers, in open or enforced mode, without reading the state.

use http::{HeaderMap, header};
use ipnet::IpNet;
use quorate_state_machine::{Caller, names};

use crate::auth::issuers::Issuer;
use crate::auth::token::{self, RootToken};
use crate::http::header_names::X_USER;
use crate::http::headers::{malformed, single};
use crate::http::problem::Problem;
use crate::http::{checks, percent};

/// Settings for authentication and outgoing requests. They must be the same on all nodes of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Accounts {
    /// Whether requests without a token are refused. Otherwise they act as the user in `X-Quorate-User`, or as root
    /// without that header.
    pub enforced: bool,
    /// The token that authenticates root. If accounts are enforced, it is the only way to act as root.
    pub root_token: Option<RootToken>,
    /// Whether a caller without a token may create an account when accounts are enforced.
    pub sign_up_open: bool,
    /// The lifetime of a session, measured on the replicated clock.
    pub session_ttl_ms: u64,
    /// External token issuers that are trusted to sign users in.
    pub issuers: Vec<Issuer>,
    /// The origins, besides the nodes' own, whose web pages may call the API. Applies only if accounts are enforced.
    pub cors_origins: Vec<String>,
    /// The proxies that are trusted to report a client's address, which the sign-in rate limit uses.
    pub trusted_proxies: Vec<IpNet>,
    /// The networks, besides public addresses, that user-supplied URLs may point to.
    pub outgoing_allowed: Vec<IpNet>,
    /// The operator's contact for push services: a `mailto:` or `https:` URL.
    pub push_contact: Option<String>,
}

/// The default session lifetime: 30 days, so that a rarely used phone stays signed in.
pub const SESSION_TTL_MS: u64 = 30 * 24 * 60 * 60 * 1000;

impl Default for Accounts {
    fn default() -> Self {
        Self {
            enforced: false,
            root_token: None,
            sign_up_open: false,
            session_ttl_ms: SESSION_TTL_MS,
            issuers: Vec::new(),
            cors_origins: Vec::new(),
            trusted_proxies: Vec::new(),
            outgoing_allowed: Vec::new(),
            push_contact: None,
        }
    }
}

impl Accounts {
    /// Returns the caller that the headers name. The outer error is a 400. The inner error is a 401, which is kept
    /// separate because every 400 takes precedence over it.
    pub(crate) fn caller(&self, headers: &HeaderMap) -> Result<Result<Caller, Problem>, Problem> {
        let user = single(headers, &X_USER)?
            .map(|value| {
                let user = percent::decode(value.as_bytes())
                    .ok_or_else(|| malformed(&X_USER, "a user's name, percent-encoded"))?;
                checks::name("X-Quorate-User", &user)?;
                Ok(user)
            })
            .transpose()?;
        if let Some(value) = single(headers, &header::AUTHORIZATION)? {
            let caller = value
                .to_str()
                .ok()
                .and_then(bearer)
                .and_then(|token| self.caller_of_token(token));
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
        if self.enforced {
            return Ok(Err(Problem::unauthenticated(
                "accounts are enforced: sign in with POST /v1/sessions, and send the token as Authorization: Bearer",
            )));
        }
        Ok(match user {
            None => Ok(Caller::Root),
            // No user can have this name, so the client must mean the administrator.
            Some(user) if user == names::ROOT => Err(Problem::unauthenticated(
                "root is not a user: omit the X-Quorate-User header to act as root",
            )),
            Some(user) => Ok(Caller::User(user)),
        })
    }

    /// Returns whether a request to create a user is an open sign-up by an unauthenticated caller.
    pub(crate) fn is_sign_up(&self, headers: &HeaderMap) -> bool {
        self.enforced && self.sign_up_open && !headers.contains_key(header::AUTHORIZATION)
    }

    /// Returns the caller that the token claims to be. A session token is only checked for its format here.
    fn caller_of_token(&self, token: &str) -> Option<Caller> {
        if self.root_token.as_ref().is_some_and(|root| root.accepts(token)) {
            return Some(Caller::Root);
        }
        token::is_session_token(token).then(|| Caller::Session(token::hash(token)))
    }
}

/// Extracts the token from a `Bearer` header value (RFC 6750). The scheme is case-insensitive.
pub(crate) fn bearer(value: &str) -> Option<&str> {
    let (scheme, token) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim_matches(' '))
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use http::header::HeaderName;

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
        match accounts.caller(&headers(pairs)) {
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
                accounts
                    .caller(&headers(&[(&header::AUTHORIZATION, value)]))
                    .unwrap()
                    .is_err()
            );
        }
    }
}
