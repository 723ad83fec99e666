//! Sign-in with tokens from external issuers, such as an app's back end or a company's login service.
//!
//! An issuer signs a JSON Web Token (RFC 7519) that identifies a person. `keys` provides the keys that verify the
//! signature, and `claims` reads who the person is. The state machine maps the identity to a user
//! ([`quorate_state_machine::accounts::issuers`]).

mod address;
mod claims;
pub(super) mod discovery;
pub(super) mod fetch;
mod keys;
pub(super) mod logout;
mod options;
pub(super) mod refusals;
pub(crate) mod rooms;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Instant, SystemTime};

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Validation, decode, decode_header};
use serde_json::Value;

pub use jsonwebtoken::Algorithm as JwtAlgorithm;

pub use self::claims::VerifiedToken;
pub(super) use self::claims::{Claims, check_audience, quote, subject_of, unauthenticated};
use self::discovery::Provider;
pub use self::discovery::discovery_url;
use self::fetch::Fetcher;
use self::keys::Keys;
pub use self::options::{Condition, Guests, IssuerOptions, OpenIdClient};
use crate::config::ServiceOptions;
use crate::error::{Error, Kind};
use crate::outgoing::Outgoing;
use crate::settings::node::NewKeys;

/// The tolerated clock skew between an issuer and this node.
const LEEWAY_S: u64 = 30;
/// The maximum size of a token. Even tokens with many claims take only a few KiB.
pub const JWT_BYTES_MAX: usize = 16 << 10;

/// An external system whose tokens can be used to sign in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issuer {
    /// The value of the `iss` claim in its tokens.
    pub issuer: String,
    /// The accepted values of the `aud` claim. A token must match one of them.
    pub audience: Vec<String>,
    pub keys: KeySource,
    pub algorithms: Vec<JwtAlgorithm>,
    /// The claim from which a new user's name is derived. If `None`, `preferred_username` is used, or else the subject.
    pub user_claim: Option<String>,
    pub display_name_claim: String,
    pub picture_claim: String,
    /// Whether to create an account for an identity that has none yet.
    pub create_users: bool,
    /// The lifetime of a session. If `None`, the session expires with the token.
    pub session_ttl_ms: Option<u64>,
}

/// The source of an issuer's keys.
#[derive(Clone, PartialEq, Eq)]
pub enum KeySource {
    /// The URL of a JSON Web Key Set.
    Url(String),
    /// A file that contains a JSON Web Key Set.
    File(PathBuf),
    /// A secret shared by the issuer and the nodes.
    Secret(Vec<u8>),
}

/// Omits the secret.
impl fmt::Debug for KeySource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            KeySource::Url(url) => write!(f, "Url({url:?})"),
            KeySource::File(path) => write!(f, "File({path:?})"),
            KeySource::Secret(_) => write!(f, "Secret(…)"),
        }
    }
}

/// Checks that keys from this URL cannot be replaced in transit: it must use HTTPS or a loopback address.
///
/// # Errors
/// Returns a message that says what is wrong with the URL.
pub fn check_keys_url(address: &str) -> Result<(), String> {
    let checked = fetch::safe_url(address);
    checked.map(drop).map_err(|why| format!("jwks_url: {why}"))
}

/// Fetches the keys of an issuer that is about to become a setting of the cluster.
pub(crate) async fn try_keys(new: NewKeys, outgoing: &Arc<Outgoing>, deadline: Instant) -> Result<(), String> {
    let (issuer, fetcher) = (new.issuer, Fetcher::Restricted(Arc::clone(outgoing)));
    let discovers = new.is_discovery.then(|| issuer.clone());
    let keys = Keys::new(&KeySource::Url(new.url), discovers, fetcher);
    let checked = keys.check(deadline).await;
    checked.map_err(|why| format!("the keys of {issuer} are not available: {why}"))
}

/// All issuers of a node. Clones share the cached keys.
#[derive(Clone)]
pub struct Issuers(Vec<Arc<KnownIssuer>>);

/// An issuer with all its settings and its keys.
pub(super) struct KnownIssuer {
    pub(super) settings: Issuer,
    pub(super) options: IssuerOptions,
    pub(super) fetcher: Fetcher,
    keys: Keys,
}

impl Issuers {
    pub(crate) fn new(issuers: &[Issuer], options: &BTreeMap<String, IssuerOptions>) -> Self {
        let known = issuers.iter().map(|settings| {
            let options = options.get(&settings.issuer).cloned().unwrap_or_default();
            Arc::new(KnownIssuer::new(settings.clone(), options, Fetcher::Direct))
        });
        Self(known.collect())
    }

    /// Returns a new list. An issuer whose settings are unchanged keeps its cached keys.
    pub(crate) fn changed(&self, issuers: &[Issuer], all: &ServiceOptions, outgoing: &Arc<Outgoing>) -> Self {
        let known = issuers.iter().map(|settings| {
            let options = all.issuers.get(&settings.issuer).cloned().unwrap_or_default();
            let same = (self.0.iter()).find(|old| old.settings == *settings && old.options == options);
            let fetcher = match all.stored_issuers.contains(&settings.issuer) {
                true => Fetcher::Restricted(Arc::clone(outgoing)),
                false => Fetcher::Direct,
            };
            same.cloned()
                .unwrap_or_else(|| Arc::new(KnownIssuer::new(settings.clone(), options, fetcher)))
        });
        Self(known.collect())
    }

    /// Returns the clients of the issuers that `new` lacks, or has with other settings.
    pub(crate) fn clients_changed_in(&self, new: &Self) -> impl Iterator<Item = &OpenIdClient> {
        let changed = (self.0.iter()).filter(|old| !new.0.iter().any(|it| Arc::ptr_eq(it, old)));
        changed.filter_map(|issuer| issuer.options.client.as_ref())
    }

    /// Verifies the token and returns what it says. Fails with 401 if the token is invalid.
    pub async fn verify(&self, jwt: &str, deadline: Instant) -> Result<VerifiedToken, Error> {
        let (issuer, claims) = self.verified_claims(jwt, deadline).await?;
        issuer.read(&claims, SystemTime::now())
    }

    pub(super) async fn verified_claims(&self, jwt: &str, deadline: Instant) -> Result<(&KnownIssuer, Claims), Error> {
        // These claims are not verified yet. They only select the issuer whose keys are tried.
        let claimed: Claims =
            jsonwebtoken::dangerous::insecure_decode_claims(jwt).map_err(|error| invalid_token(&error))?;
        let issuer = self.named(claimed.get("iss").unwrap_or(&Value::Null))?;
        if issuer.settings.audience.is_empty() {
            return Err(unauthenticated(
                "this issuer has no `audience`, so it signs in only through OpenID Connect",
            ));
        }
        let claims = issuer.decode(jwt, deadline).await?;
        if logout::is_logout(&claims) {
            return Err(unauthenticated("a logout token signs nobody in"));
        }
        let audience_claim = issuer.options.audience_claim.as_deref().unwrap_or("aud");
        check_audience(&claims, audience_claim, &issuer.settings.audience)?;
        Ok((issuer, claims))
    }

    /// Returns the issuer that has this value of `iss`.
    pub(super) fn named(&self, iss: &Value) -> Result<&KnownIssuer, Error> {
        let found = self.0.iter().find(|known| known.names().any(|name| iss == name));
        found
            .map(Arc::as_ref)
            .ok_or_else(|| unauthenticated(&format!("no such issuer (`iss`) is configured: {}", quote(iss))))
    }

    /// Returns the issuers that have a client for OpenID Connect.
    pub(super) fn with_clients(&self) -> impl Iterator<Item = (&KnownIssuer, &OpenIdClient)> {
        (self.0.iter()).filter_map(|issuer| Some((issuer.as_ref(), issuer.options.client.as_ref()?)))
    }

    pub fn clients(&self) -> impl Iterator<Item = &OpenIdClient> {
        self.with_clients().map(|(_, client)| client)
    }
}

impl KnownIssuer {
    fn new(settings: Issuer, options: IssuerOptions, fetcher: Fetcher) -> Self {
        let discovers = options.client.as_ref().map(|_| settings.issuer.clone());
        Self {
            keys: Keys::new(&settings.keys, discovers, fetcher.clone()),
            settings,
            options,
            fetcher,
        }
    }

    /// Returns whether the sessions of Matrix apps are renewed at this issuer.
    pub(super) fn renews(&self) -> bool {
        self.options.client.is_some() && self.options.renew.unwrap_or(self.settings.session_ttl_ms.is_none())
    }

    /// Returns all values of `iss` that its tokens may have.
    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        [&self.settings.issuer].into_iter().chain(&self.options.aliases)
    }

    /// Returns the claims of a token, if this issuer has signed it and it is valid now. It does not check the audience.
    pub(super) async fn decode(&self, jwt: &str, deadline: Instant) -> Result<Claims, Error> {
        self.decode_with(jwt, &["exp", "iss"], deadline).await
    }

    /// Like [`Self::decode`], with other claims that the token must have.
    pub(super) async fn decode_with(&self, jwt: &str, required: &[&str], deadline: Instant) -> Result<Claims, Error> {
        let header = decode_header(jwt).map_err(|error| invalid_token(&error))?;
        if !self.settings.algorithms.contains(&header.alg) {
            let why = format!(
                "the issuer's settings do not allow this algorithm (`alg`): {:?}",
                header.alg
            );
            return Err(unauthenticated(&why));
        }
        let mut validation = Validation::new(header.alg);
        validation.leeway = LEEWAY_S;
        validation.validate_nbf = true;
        validation.validate_aud = false;
        validation.set_issuer(&self.names().collect::<Vec<_>>());
        validation.set_required_spec_claims(required);

        let fitting = self.keys.matching(&header, deadline).await;
        let kid = quote(&header.kid.into());
        let mut error = unauthenticated(&format!("the issuer has no key with this `kid`: {kid}"));
        for key in &fitting.map_err(|why| self.unavailable(&why))? {
            match decode::<Claims>(jwt, key, &validation) {
                Ok(token) => return Ok(token.claims),
                Err(why) if matches!(why.kind(), ErrorKind::InvalidSignature) => error = invalid_token(&why),
                // The signature matched this secret, so trying the next one would only hide the real error.
                Err(why) if matches!(self.settings.keys, KeySource::Secret(_)) => return Err(invalid_token(&why)),
                Err(why) => error = invalid_token(&why),
            }
        }
        Err(error)
    }

    pub(super) async fn provider(&self, deadline: Instant) -> Result<Provider, Error> {
        self.keys.provider(deadline).await.map_err(|why| self.unavailable(&why))
    }

    fn unavailable(&self, why: &str) -> Error {
        let detail = format!("the keys of {} are not available: {why}", self.settings.issuer);
        Error::new(Kind::NotReady, detail)
    }
}

fn invalid_token(error: &jsonwebtoken::errors::Error) -> Error {
    unauthenticated(&match error.kind() {
        ErrorKind::ExpiredSignature => "the token has expired (`exp`)".to_owned(),
        ErrorKind::ImmatureSignature => "the token is not valid yet (`nbf`)".to_owned(),
        ErrorKind::InvalidIssuer => "the token is of a different issuer (`iss`)".to_owned(),
        ErrorKind::InvalidSignature => "the token's signature is invalid".to_owned(),
        ErrorKind::MissingRequiredClaim(claim) => format!("the token has no `{claim}` claim"),
        ErrorKind::InvalidToken | ErrorKind::Base64(_) | ErrorKind::Json(_) | ErrorKind::Utf8(_) => {
            "not a valid JSON Web Token".to_owned()
        }
        other => format!("{other:?}"),
    })
}
