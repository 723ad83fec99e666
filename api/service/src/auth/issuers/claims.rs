//! Reads who a person is from the claims of a verified token.

use std::time::{SystemTime, UNIX_EPOCH};

use quorate_client::wire::TestedSignIn;
use quorate_state_machine::accounts::issuers::login::SignInWithLogin;
use quorate_state_machine::accounts::issuers::{SignInWithIssuer, Statement};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::limits::{DISPLAY_NAME_BYTES_MAX, NAME_BYTES_MAX, SESSION_TTL_MS_MAX, SESSION_TTL_MS_MIN};
use quorate_state_machine::{Identity, NewUser, TokenHash, fields, names};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use unicode_normalization::UnicodeNormalization;

use super::{Condition, Guests, KnownIssuer, address};
use crate::auth::token::hex_digest;
use crate::error::Error;
use crate::names::refusal;

/// The OpenID Connect claim that holds the name a user has chosen.
const USERNAME_CLAIM: &str = "preferred_username";
/// The number of characters that an error quotes of a claim.
const QUOTED_CHARS_MAX: usize = 150;

pub(crate) type Claims = Map<String, Value>;

/// What a valid token says about a person.
#[derive(Debug, Serialize, Deserialize)]
pub struct VerifiedToken {
    /// The issuer as the settings name it.
    pub(crate) issuer: String,
    subject: String,
    /// The token's own `sub`, which differs from `subject` if the settings name another claim.
    pub(crate) sub: Option<String>,
    /// The token's own `iss`, which may be an alias.
    iss: String,
    user: String,
    display_name: Option<String>,
    avatar: Option<String>,
    is_admin: Option<bool>,
    is_guest: Option<bool>,
    pub(crate) ttl_ms: u64,
    /// The issuer's own session.
    sid: Option<String>,
    /// The address that may link to an imported account.
    address: Option<String>,
    /// The address that counts as confirmed.
    trusted_address: Option<String>,
    /// Why the person gets no new account: it might be their second one, or have too many rights.
    pub(crate) lack: Option<String>,
    rooms: Option<Rooms>,
}

/// The results of the conditions of an issuer's rooms. The rooms' names would make the URL with a ticket too long.
#[derive(Debug, Serialize, Deserialize)]
struct Rooms {
    /// The digest of the names.
    digest: String,
    /// For each room `y`, `n`, or `?` if the issuer has not told.
    results: String,
}

impl VerifiedToken {
    pub fn identity(&self) -> Identity {
        Identity {
            issuer: self.issuer.clone(),
            subject: self.subject.clone(),
        }
    }

    pub(crate) fn into_test_result(self) -> TestedSignIn {
        let mut shown = TestedSignIn::default();
        (shown.issuer, shown.user) = (self.issuer, self.user);
        (shown.display_name, shown.admin) = (self.display_name, self.is_admin);
        shown
    }
}

impl KnownIssuer {
    pub(crate) fn read(&self, claims: &Claims, now: SystemTime) -> Result<VerifiedToken, Error> {
        self.read_part(claims, true, now)
    }

    /// Like [`Self::read`]. Unless `is_complete`, the issuer may have further claims that it failed to send.
    pub(crate) fn read_part(
        &self,
        claims: &Claims,
        is_complete: bool,
        now: SystemTime,
    ) -> Result<VerifiedToken, Error> {
        let (settings, options) = (&self.settings, &self.options);
        if let Some(required) = options.require.as_ref().filter(|required| !required.holds(claims)) {
            let came = quote(find(claims, &required.claim).unwrap_or(&Value::Null));
            let detail = format!(
                "this person may not sign in here: the claim `{}` is {came}",
                required.claim
            );
            return Err(Error::forbidden(detail));
        }
        let text = |claim: &str| find(claims, claim).and_then(Value::as_str);
        let subject_claim = options.subject_claim.as_deref().unwrap_or("sub");
        let id = subject_of(claims, subject_claim)?;
        // One person's value of another claim may equal another person's `sub`.
        let subject = match subject_claim {
            "sub" => id.clone(),
            claim => format!("{claim}:{id}"),
        };
        fields::subject(&subject).map_err(|refused| unauthenticated(&refused.detail))?;
        let wanted = text(settings.user_claim.as_deref().unwrap_or(USERNAME_CLAIM)).unwrap_or(&id);
        let parts = wanted
            .split_once('@')
            .filter(|(local, _)| options.drop_domain && !local.is_empty());
        let ttl_ms = settings.session_ttl_ms.unwrap_or_else(|| {
            // Validation has ensured that `exp` is a number.
            let ends_s = claims.get("exp").and_then(Value::as_f64).unwrap_or_default();
            let now_ms = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
            ((ends_s * 1000.0) as u64).saturating_sub(now_ms)
        });
        let guest = options.guests.condition();
        let lacks_groups = guest.is_some_and(|guest| guest.is_elsewhere(claims));
        let lack = match lacks_groups {
            true => Some("you have too many groups for the issuer's token, so it does not say whether you are a guest"),
            false => address::lack(claims, &options.link_imported, is_complete),
        };
        Ok(VerifiedToken {
            issuer: settings.issuer.clone(),
            sub: subject_of(claims, "sub").ok(),
            iss: text("iss").unwrap_or(&settings.issuer).to_owned(),
            user: derive_user_name(parts.map_or(wanted, |(local, _)| local)),
            subject,
            display_name: text(&settings.display_name_claim).and_then(display_name_of),
            avatar: text(&settings.picture_claim)
                .filter(|url| fields::avatar(url).is_ok())
                .map(str::to_owned),
            is_admin: options.admin.as_ref().map(|admin| admin.holds(claims)),
            is_guest: guest.filter(|_| !lacks_groups).map(|guest| guest.holds(claims)),
            ttl_ms: ttl_ms.clamp(SESSION_TTL_MS_MIN, SESSION_TTL_MS_MAX),
            sid: subject_of(claims, "sid").ok(),
            address: address::linkable(claims, &options.link_imported),
            trusted_address: address::trusted(claims, options),
            lack: lack.map(str::to_owned),
            rooms: (!options.rooms.is_empty()).then(|| self.read_rooms(claims, is_complete)),
        })
    }

    /// Returns the identities of a person whom `require` refuses. It is empty if the person is let in, or if the issuer
    /// has only left the claim out.
    pub(crate) fn refused_identities(&self, claims: &Claims) -> Vec<Identity> {
        let refuses = |required: &Condition| !required.holds(claims) && !required.is_elsewhere(claims);
        if !self.options.require.as_ref().is_some_and(refuses) {
            return Vec::new();
        }
        let other = self.options.subject_claim.as_deref().filter(|claim| *claim != "sub");
        let other = other.and_then(|claim| Some(format!("{claim}:{}", subject_of(claims, claim).ok()?)));
        let mut identities = Vec::new();
        for subject in subject_of(claims, "sub").into_iter().chain(other) {
            identities.extend(self.names().map(|issuer| Identity {
                issuer: issuer.clone(),
                subject: subject.clone(),
            }));
        }
        identities.retain(|identity| identity.check().is_ok());
        identities
    }

    fn read_rooms(&self, claims: &Claims, is_complete: bool) -> Rooms {
        let results = self
            .options
            .rooms
            .iter()
            .map(|(_, condition)| match find(claims, &condition.claim) {
                None if !is_complete || condition.is_elsewhere(claims) => '?',
                _ if condition.holds(claims) => 'y',
                _ => 'n',
            });
        let (digest, results) = (self.digest_of_rooms(), results.collect::<String>());
        if results.contains('?') {
            tracing::warn!(
                issuer = self.settings.issuer,
                "an issuer did not send a person's groups, so their rooms stay"
            );
        }
        Rooms { digest, results }
    }

    fn digest_of_rooms(&self) -> String {
        let names: Vec<&str> = self.options.rooms.iter().map(|(room, _)| room.as_str()).collect();
        hex_digest(&names)
    }

    /// Returns whether the node that read the token has the same rooms in its settings.
    pub(crate) fn has_rooms_of(&self, person: &VerifiedToken) -> bool {
        person
            .rooms
            .as_ref()
            .is_none_or(|rooms| rooms.digest == self.digest_of_rooms())
    }

    /// Returns whether a claim is absent that decides who the person is, or that may restrict them.
    pub(crate) fn lacks_decisive_claim(&self, claims: &Claims) -> bool {
        let options = &self.options;
        let conditions = options.require.iter().chain(options.guests.condition());
        let mut wanted = conditions.map(|one| &one.claim).chain(&options.subject_claim);
        wanted.any(|claim| find(claims, claim).is_none())
    }

    pub(crate) fn lacks_admin_claim(&self, claims: &Claims) -> bool {
        (self.options.admin.as_ref()).is_some_and(|admin| find(claims, &admin.claim).is_none())
    }

    /// Returns the command that signs the person in.
    pub(crate) fn command(&self, person: VerifiedToken, token: TokenHash) -> SignInWithLogin {
        let identity = person.identity();
        // The token's own identity comes first, because that is the account which the person had without these settings.
        let mut earlier = Vec::new();
        for subject in person.sub.iter().chain([&person.subject]) {
            for issuer in [&person.iss].into_iter().chain(self.names()) {
                let (issuer, subject) = (issuer.clone(), subject.clone());
                let one = Identity { issuer, subject };
                if !earlier.contains(&one) {
                    earlier.push(one);
                }
            }
        }
        earlier.pop_if(|last| *last == identity);
        let mut statement = Statement::default();
        statement.profile = NewUser {
            user: person.user,
            display_name: person.display_name,
            avatar: person.avatar,
        };
        statement.creates_user = self.settings.create_users && person.lack.is_none();
        statement.creates_guest = self.options.guests == Guests::AllNew;
        statement.syncs_profile = self.options.sync_profile;
        statement.passwords = self.options.passwords;
        (statement.is_admin, statement.is_guest) = (person.is_admin, person.is_guest);
        let mut command = SignInWithIssuer::new(identity, statement, token, person.ttl_ms);
        command.earlier = earlier;
        command.push_ttl_ms = self.options.push_ttl_ms;
        let results = person.rooms.map(|rooms| rooms.results).unwrap_or_default();
        let known = self
            .options
            .rooms
            .iter()
            .zip(results.chars())
            .filter(|(_, result)| *result != '?');
        SignInWithLogin {
            sign_in: Box::new(command),
            address: person.address,
            rooms: known.map(|((room, _), result)| (room.clone(), result == 'y')).collect(),
            logins: match self.options.client {
                Some(_) => self.logins(person.sub.as_deref(), person.sid.as_deref()),
                None => Vec::new(),
            },
            app: Since::default(),
            trusted_address: Since(person.trusted_address),
            invitation: Since::default(),
            renewal: Since::default(),
        }
    }
}

impl Condition {
    /// Entra only refers to the groups of a person who has too many for a token.
    fn is_elsewhere(&self, claims: &Claims) -> bool {
        let (claim, names) = (self.claim.as_str(), claims.get("_claim_names"));
        let is_named = names.is_some_and(|names| names.get(claim).is_some());
        find(claims, claim).is_none() && (is_named || (claim == "groups" && claims.contains_key("hasgroups")))
    }

    fn holds(&self, claims: &Claims) -> bool {
        match find(claims, &self.claim) {
            None => false,
            // Cognito sends all of a user's attributes as strings.
            Some(value) if self.values.is_empty() => value == true || value == "true",
            Some(value) => has_any(value, &self.values),
        }
    }
}

/// Refuses a token whose claim names none of the accepted audiences.
pub(crate) fn check_audience(claims: &Claims, claim: &str, accepted: &[String]) -> Result<(), Error> {
    let value = find(claims, claim).ok_or_else(|| missing(claim))?;
    match has_any(value, accepted) {
        true => Ok(()),
        false => Err(unauthenticated(&format!(
            "the token is for a different audience (`{claim}`): {}",
            quote(value)
        ))),
    }
}

/// Returns the claim with this name, or else the value at this path, such as `user_metadata.name`. The name is tried
/// first, because names of claims are often URLs, which contain dots.
fn find<'a>(claims: &'a Claims, path: &str) -> Option<&'a Value> {
    let inside = |(dot, _)| find(claims.get(&path[..dot])?.as_object()?, &path[dot + 1..]);
    claims.get(path).or_else(|| path.match_indices('.').find_map(inside))
}

/// Returns whether a string, or one string of a list, is among the wanted ones.
fn has_any(value: &Value, wanted: &[String]) -> bool {
    let all = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    all.iter().any(|one| wanted.iter().any(|wanted| one == wanted))
}

/// Returns a person's id. Some back ends send it as a number, which counts as its digits.
pub(crate) fn subject_of(claims: &Claims, claim: &str) -> Result<String, Error> {
    let subject = match find(claims, claim).ok_or_else(|| missing(claim))? {
        Value::String(text) => text.clone(),
        Value::Number(number) if !number.is_f64() => number.to_string(),
        other => {
            let why = format!("the `{claim}` claim must be a string, but is {}", quote(other));
            return Err(unauthenticated(&why));
        }
    };
    fields::subject(&subject).map_err(|refused| unauthenticated(&refused.detail))?;
    Ok(subject)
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

/// Returns the beginning of a value's JSON, for an error.
pub(crate) fn quote(value: &Value) -> String {
    value.to_string().chars().take(QUOTED_CHARS_MAX).collect()
}

fn missing(claim: &str) -> Error {
    unauthenticated(&format!("the token has no `{claim}` claim"))
}

pub(crate) fn unauthenticated(why: &str) -> Error {
    Error::unauthenticated(format!("jwt: {why}"))
}
