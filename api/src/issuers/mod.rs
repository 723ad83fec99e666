//! Other systems whose tokens sign users in: the back end of an app, or a company's login.
//!
//! Such a system, the issuer, signs a JSON Web Token (RFC 7519) that says who somebody is. `keys` has what it signs with. Whose
//! identity that is here, the state knows ([`quorate_state_machine::identities`]).

mod keys;

use std::fmt;
use std::path::PathBuf;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

pub use jsonwebtoken::Algorithm as JwtAlgorithm;
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Validation, decode, decode_header};
use quorate_state_machine::limits::{DISPLAY_NAME_BYTES_MAX, NAME_BYTES_MAX, SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN};
use quorate_state_machine::{Identity, NewUser, fields, names};
use serde_json::{Map, Value};
use unicode_normalization::UnicodeNormalization;

use self::keys::Keys;
pub use self::keys::check_url as check_keys_url;
use crate::new_name;
use crate::problem::{Kind, Problem};

/// Clocks of other systems may differ by so much.
const LEEWAY_S: u64 = 30;
/// Tokens with many claims have a few KiB.
pub(crate) const JWT_BYTES_MAX: usize = 16 << 10;
/// What OpenID Connect calls the name that people choose.
const USERNAME: &str = "preferred_username";

/// Another system whose tokens sign users in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Issuer {
    /// As its tokens say it, in `iss`.
    pub issuer: String,
    /// Whom its tokens are for, in `aud`: one of these.
    pub audience: Vec<String>,
    pub keys: KeySource,
    pub algorithms: Vec<JwtAlgorithm>,
    /// The claim that a new user's name is made of. None: `preferred_username`, or else the subject.
    pub user_claim: Option<String>,
    pub display_name_claim: String,
    pub picture_claim: String,
    /// Whoever is not here yet gets an account.
    pub create_users: bool,
    /// None: the session ends with the token.
    pub session_ttl_ms: Option<u64>,
}

/// Where the keys of an issuer are.
#[derive(Clone, PartialEq, Eq)]
pub enum KeySource {
    /// A JSON Web Key Set at an address.
    Url(String),
    /// The same in a file.
    File(PathBuf),
    /// Issuer and nodes share it.
    Secret(Vec<u8>),
}

/// Without the secret.
impl fmt::Debug for KeySource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            KeySource::Url(url) => write!(f, "Url({url:?})"),
            KeySource::File(path) => write!(f, "File({path:?})"),
            KeySource::Secret(_) => write!(f, "Secret(…)"),
        }
    }
}

/// What a token proves.
#[derive(Debug)]
pub(crate) struct Proven {
    pub(crate) identity: Identity,
    /// Whom to make if nobody here has the identity.
    pub(crate) new: Option<NewUser>,
    pub(crate) ttl_ms: u64,
}

/// All issuers of a node, with their keys.
pub(crate) struct Issuers(Vec<(Issuer, Keys)>);

impl Issuers {
    pub(crate) fn new(issuers: Vec<Issuer>) -> Self {
        let with_keys = issuers.into_iter().map(|issuer| {
            let keys = Keys::new(&issuer.keys);
            (issuer, keys)
        });
        Self(with_keys.collect())
    }

    /// Who the token says that somebody is. 401 if it is not good.
    pub(crate) async fn verify(&self, jwt: &str, deadline: Instant) -> Result<Proven, Problem> {
        let header = decode_header(jwt).map_err(|error| refused(&error))?;
        // Not proven yet: it only says whose keys to try.
        let claimed: Map<String, Value> =
            jsonwebtoken::dangerous::insecure_decode_claims(jwt).map_err(|error| refused(&error))?;
        let issuer = claimed.get("iss").and_then(Value::as_str).unwrap_or_default();
        let found = self.0.iter().find(|(known, _)| known.issuer == issuer);
        let (issuer, keys) = found.ok_or_else(|| unauthenticated("this node knows no such issuer (`iss`)"))?;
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

        let fitting = keys.fitting(&header, deadline).await.map_err(|why| {
            let detail = format!("the keys of {} are not known: {why}", issuer.issuer);
            Problem::new(Kind::NotReady, detail)
        })?;
        let mut error = unauthenticated("the issuer has no key with this `kid`");
        for key in &fitting {
            match decode::<Map<String, Value>>(jwt, key, &validation) {
                Ok(token) => return issuer.proven(&token.claims, SystemTime::now()),
                Err(why) if matches!(why.kind(), ErrorKind::InvalidSignature) => error = refused(&why),
                // This key fits, so the next one would only hide the cause.
                Err(why) if matches!(issuer.keys, KeySource::Secret(_)) => return Err(refused(&why)),
                Err(why) => error = refused(&why),
            }
        }
        Err(error)
    }
}

impl Issuer {
    fn proven(&self, claims: &Map<String, Value>, now: SystemTime) -> Result<Proven, Problem> {
        let text = |claim: &str| claims.get(claim).and_then(Value::as_str);
        let subject = text("sub").unwrap_or_default();
        let identity = Identity {
            issuer: self.issuer.clone(),
            subject: subject.to_owned(),
        };
        identity.check().map_err(|refused| unauthenticated(&refused.detail))?;
        let wanted = match &self.user_claim {
            Some(claim) => text(claim),
            None => text(USERNAME),
        };
        let new = self.create_users.then(|| NewUser {
            user: name_of(wanted.unwrap_or(subject)),
            display_name: text(&self.display_name_claim).and_then(display_name_of),
            avatar: text(&self.picture_claim)
                .filter(|url| fields::avatar(url).is_ok())
                .map(str::to_owned),
        });
        let ttl_ms = self.session_ttl_ms.unwrap_or_else(|| {
            // What was checked is at least a number.
            let ends_s = claims.get("exp").and_then(Value::as_f64).unwrap_or_default();
            let now_ms = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
            ((ends_s * 1000.0) as u64).saturating_sub(now_ms)
        });
        Ok(Proven {
            identity,
            new,
            ttl_ms: ttl_ms.clamp(SESSION_TTL_MS_MIN, SESSION_TTL_MS_MAX),
        })
    }
}

/// A name that a user can have here, as like as may be. The state makes it another one if it is taken.
fn name_of(wanted: &str) -> String {
    let is_separator = |c: char| c.is_whitespace() || c.is_control() || c == '/';
    let parts: Vec<&str> = wanted.split(is_separator).filter(|part| !part.is_empty()).collect();
    let name: String = parts.join("-").nfc().collect();
    let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
    match names::check("user", name).is_ok() && new_name::refusal(name).is_none() {
        true => name.to_owned(),
        false => "user".to_owned(),
    }
}

fn display_name_of(wanted: &str) -> Option<String> {
    let name = &wanted[..wanted.floor_char_boundary(DISPLAY_NAME_BYTES_MAX)];
    fields::display_name(name).is_ok().then(|| name.to_owned())
}

fn unauthenticated(why: &str) -> Problem {
    Problem::unauthenticated(format!("jwt: {why}"))
}

fn refused(error: &jsonwebtoken::errors::Error) -> Problem {
    unauthenticated(&match error.kind() {
        ErrorKind::ExpiredSignature => "it has expired (`exp`)".to_owned(),
        ErrorKind::ImmatureSignature => "it is not valid yet (`nbf`)".to_owned(),
        ErrorKind::InvalidAudience => "it is for somebody else (`aud`)".to_owned(),
        ErrorKind::InvalidSignature => "its signature is wrong".to_owned(),
        ErrorKind::MissingRequiredClaim(claim) => format!("it has no `{claim}`"),
        ErrorKind::InvalidToken | ErrorKind::Base64(_) | ErrorKind::Json(_) | ErrorKind::Utf8(_) => {
            "this is no JSON Web Token".to_owned()
        }
        other => format!("{other:?}"),
    })
}
