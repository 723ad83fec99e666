//! Sign-in with tokens from external issuers, such as an app's back end or a company's login service.
//!
//! An issuer signs a JSON Web Token (RFC 7519) that identifies a person. `keys` provides the keys that verify the
//! signature. The state machine maps the identity to a user ([`quorate_state_machine::accounts::identities`]).

mod keys;

use std::fmt;
use std::path::PathBuf;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Validation, decode, decode_header};
use quorate_state_machine::limits::{DISPLAY_NAME_BYTES_MAX, NAME_BYTES_MAX, SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN};
use quorate_state_machine::{Identity, NewUser, fields, names};
use serde_json::{Map, Value};
use unicode_normalization::UnicodeNormalization;

use self::keys::Keys;
use crate::error::{Error, Kind};
use crate::names::refusal;

pub use jsonwebtoken::Algorithm as JwtAlgorithm;

pub use self::keys::check_url as check_keys_url;

/// The tolerated clock skew between an issuer and this node.
const LEEWAY_S: u64 = 30;
/// The maximum size of a token. Even tokens with many claims take only a few KiB.
pub const JWT_BYTES_MAX: usize = 16 << 10;
/// The OpenID Connect claim that holds the name a user has chosen.
const USERNAME_CLAIM: &str = "preferred_username";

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

/// The result of verifying a token.
#[derive(Debug)]
pub struct VerifiedToken {
    pub identity: Identity,
    /// The user to create if no user has this identity.
    pub new_user: Option<NewUser>,
    pub ttl_ms: u64,
}

/// All issuers of a node, with their keys.
pub struct Issuers(Vec<(Issuer, Keys)>);

impl Issuers {
    pub(crate) fn new(issuers: Vec<Issuer>) -> Self {
        let with_keys = issuers.into_iter().map(|issuer| {
            let keys = Keys::new(&issuer.keys);
            (issuer, keys)
        });
        Self(with_keys.collect())
    }

    /// Verifies the token and returns the identity in it. Fails with 401 if the token is invalid.
    pub async fn verify(&self, jwt: &str, deadline: Instant) -> Result<VerifiedToken, Error> {
        let header = decode_header(jwt).map_err(|error| invalid_token(&error))?;
        // These claims are not verified yet. They only select the issuer whose keys are tried.
        let claimed: Map<String, Value> =
            jsonwebtoken::dangerous::insecure_decode_claims(jwt).map_err(|error| invalid_token(&error))?;
        let issuer = claimed.get("iss").and_then(Value::as_str).unwrap_or_default();
        let found = self.0.iter().find(|(known, _)| known.issuer == issuer);
        let (issuer, keys) = found.ok_or_else(|| unauthenticated("no such issuer (`iss`) is configured"))?;
        if !issuer.algorithms.contains(&header.alg) {
            return Err(unauthenticated(
                "the issuer's settings do not allow this algorithm (`alg`)",
            ));
        }
        let mut validation = Validation::new(header.alg);
        validation.leeway = LEEWAY_S;
        validation.validate_nbf = true;
        validation.set_issuer(&[&issuer.issuer]);
        validation.set_audience(&issuer.audience);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);

        let fitting = keys.matching(&header, deadline).await.map_err(|why| {
            let detail = format!("the keys of {} are not available: {why}", issuer.issuer);
            Error::new(Kind::NotReady, detail)
        })?;
        let mut error = unauthenticated("the issuer has no key with this `kid`");
        for key in &fitting {
            match decode::<Map<String, Value>>(jwt, key, &validation) {
                Ok(token) => return issuer.read_claims(&token.claims, SystemTime::now()),
                Err(why) if matches!(why.kind(), ErrorKind::InvalidSignature) => error = invalid_token(&why),
                // The signature matched this secret, so trying the next one would only hide the real error.
                Err(why) if matches!(issuer.keys, KeySource::Secret(_)) => return Err(invalid_token(&why)),
                Err(why) => error = invalid_token(&why),
            }
        }
        Err(error)
    }
}

impl Issuer {
    fn read_claims(&self, claims: &Map<String, Value>, now: SystemTime) -> Result<VerifiedToken, Error> {
        let text = |claim: &str| claims.get(claim).and_then(Value::as_str);
        let subject = text("sub").unwrap_or_default();
        let identity = Identity {
            issuer: self.issuer.clone(),
            subject: subject.to_owned(),
        };
        identity.check().map_err(|refused| unauthenticated(&refused.detail))?;
        let wanted = match &self.user_claim {
            Some(claim) => text(claim),
            None => text(USERNAME_CLAIM),
        };
        let new = self.create_users.then(|| NewUser {
            user: derive_user_name(wanted.unwrap_or(subject)),
            display_name: text(&self.display_name_claim).and_then(display_name_of),
            avatar: text(&self.picture_claim)
                .filter(|url| fields::avatar(url).is_ok())
                .map(str::to_owned),
        });
        let ttl_ms = self.session_ttl_ms.unwrap_or_else(|| {
            // Validation has ensured that `exp` is a number.
            let ends_s = claims.get("exp").and_then(Value::as_f64).unwrap_or_default();
            let now_ms = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
            ((ends_s * 1000.0) as u64).saturating_sub(now_ms)
        });
        Ok(VerifiedToken {
            identity,
            new_user: new,
            ttl_ms: ttl_ms.clamp(SESSION_TTL_MS_MIN, SESSION_TTL_MS_MAX),
        })
    }
}

/// Returns a valid user name that is as close to `wanted` as possible. If the name is taken, the state machine picks
/// another.
fn derive_user_name(wanted: &str) -> String {
    let is_separator = |c: char| c.is_whitespace() || c.is_control() || c == '/';
    let parts: Vec<&str> = wanted.split(is_separator).filter(|part| !part.is_empty()).collect();
    let name: String = parts.join("-").nfc().collect();
    let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
    match names::check("user", name).is_ok() && refusal(name).is_none() {
        true => name.to_owned(),
        false => "user".to_owned(),
    }
}

fn display_name_of(wanted: &str) -> Option<String> {
    let name = &wanted[..wanted.floor_char_boundary(DISPLAY_NAME_BYTES_MAX)];
    fields::display_name(name).is_ok().then(|| name.to_owned())
}

fn unauthenticated(why: &str) -> Error {
    Error::unauthenticated(format!("jwt: {why}"))
}

fn invalid_token(error: &jsonwebtoken::errors::Error) -> Error {
    unauthenticated(&match error.kind() {
        ErrorKind::ExpiredSignature => "the token has expired (`exp`)".to_owned(),
        ErrorKind::ImmatureSignature => "the token is not valid yet (`nbf`)".to_owned(),
        ErrorKind::InvalidAudience => "the token is for a different audience (`aud`)".to_owned(),
        ErrorKind::InvalidSignature => "the token's signature is invalid".to_owned(),
        ErrorKind::MissingRequiredClaim(claim) => format!("the token has no `{claim}` claim"),
        ErrorKind::InvalidToken | ErrorKind::Base64(_) | ErrorKind::Json(_) | ErrorKind::Utf8(_) => {
            "not a valid JSON Web Token".to_owned()
        }
        other => format!("{other:?}"),
    })
}
