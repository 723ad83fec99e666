//! The authentication settings, and the mapping from a bearer token to the caller that it identifies.

use ipnet::IpNet;
use quorate_state_machine::Caller;

use crate::auth::issuers::Issuer;
use crate::auth::token::{self, RootToken};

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
    /// The lifetime of a session, measured on the cluster's replicated clock, which stops while there is no leader.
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
    /// Returns the caller that the token claims to be. A session token is only checked for its format here.
    pub fn caller_of_token(&self, token: &str) -> Option<Caller> {
        if self.root_token.as_ref().is_some_and(|root| root.accepts(token)) {
            return Some(Caller::Root);
        }
        token::is_session_token(token).then(|| Caller::Session(token::hash(token)))
    }
}
