//! Parses the `[[issuer]]` tables of the configuration file. An issuer is an external system whose JWTs sign users in.

mod options;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use quorate_api::{Issuer, JwtAlgorithm, KeySource, check_keys_url};
use quorate_client::secret;
use quorate_service::auth::issuers::{IssuerOptions, OpenIdClient, discovery_url};
use quorate_service::config::ServiceOptions;
use quorate_state_machine::fields;
use raft_node::config::InvalidConfig;
use serde::Deserialize;

use self::options::{ClaimTest, GuestSetting};
use super::validation::parse_ttl;

/// The minimum secret length. RFC 7518, section 3.2, requires a key at least as long as the output of HS256.
const SECRET_BYTES_MIN: usize = 32;

/// One `[[issuer]]` table, before validation.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct IssuerSettings {
    issuer: String,
    audience: Option<OneOrMore>,
    jwks_url: Option<String>,
    jwks_file: Option<PathBuf>,
    secret_file: Option<PathBuf>,
    algorithms: Option<Vec<String>>,
    user_claim: Option<String>,
    display_name_claim: Option<String>,
    picture_claim: Option<String>,
    create_users: Option<bool>,
    session_ttl: Option<String>,
    aliases: Option<OneOrMore>,
    audience_claim: Option<String>,
    subject_claim: Option<String>,
    require: Option<ClaimTest>,
    admin: Option<ClaimTest>,
    guest: Option<GuestSetting>,
    sync_profile: Option<bool>,
    passwords: Option<bool>,
    push_ttl: Option<String>,
    client_id: Option<String>,
    client_secret_file: Option<PathBuf>,
    scopes: Option<OneOrMore>,
    name: Option<String>,
    label: Option<String>,
    link_imported: Option<OneOrMore>,
    trust_email: Option<bool>,
    drop_domain: Option<bool>,
    renew: Option<bool>,
    one_refresh_token: Option<bool>,
    #[serde(default)]
    rooms: BTreeMap<String, ClaimTest>,
    /// An issuer that the cluster stores has these in place of `secret_file` and `client_secret_file`.
    #[serde(skip)]
    pub(super) secret: Option<String>,
    #[serde(skip)]
    pub(super) client_secret: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(untagged, expecting = "the value must be a string or a list of strings")]
enum OneOrMore {
    One(String),
    More(Vec<String>),
}

impl OneOrMore {
    fn to_vec(&self) -> Vec<String> {
        match self {
            Self::One(one) => vec![one.clone()],
            Self::More(more) => more.clone(),
        }
    }
}

pub(super) fn parse(all: &[IssuerSettings]) -> Result<Vec<(Issuer, IssuerOptions)>, InvalidConfig> {
    let (mut issuers, mut known, mut names) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for settings in all {
        let invalid = |why: String| InvalidConfig(format!("issuer {:?}: {why}", settings.issuer));
        let issuer = issuer(settings.clone()).map_err(invalid)?;
        let options = options::parse(settings).map_err(invalid)?;
        for value in options.aliases.iter().chain([&issuer.issuer]) {
            if !known.insert(value.clone()) {
                return Err(invalid(format!("{value:?} is listed twice")));
            }
        }
        if let Some(OpenIdClient { name, .. }) = &options.client
            && !names.insert(name.clone())
        {
            return Err(invalid(format!("another issuer has the name {name:?}: set `name`")));
        }
        issuers.push((issuer, options));
    }
    Ok(issuers)
}

fn issuer(settings: IssuerSettings) -> Result<Issuer, String> {
    fields::issuer(&settings.issuer).map_err(|refused| refused.detail)?;
    let audience = settings.audience.as_ref().map(OneOrMore::to_vec);
    if audience.is_none() && settings.client_id.is_none() {
        return Err("give `audience`, or `client_id` for OpenID Connect".to_owned());
    }
    if (audience.as_ref()).is_some_and(|all| all.is_empty() || all.iter().any(String::is_empty)) {
        return Err("audience: must not be empty".to_owned());
    }
    let stored = settings.secret.map(|text| check_length("it", text.into_bytes()));
    let secret = settings.secret_file.as_deref().map(shared_secret).or(stored);
    let keys = match (settings.jwks_url, settings.jwks_file, secret) {
        (None, None, None) if settings.client_id.is_some() => KeySource::Url(discovery_url(&settings.issuer)?),
        _ if settings.client_id.is_some() => {
            let why = "with client_id the keys are found by discovery: remove jwks_url, jwks_file and secret_file";
            return Err(why.to_owned());
        }
        (Some(url), None, None) => KeySource::Url(check_keys_url(&url).map(|()| url)?),
        (None, Some(path), None) => KeySource::File(path),
        (None, None, Some(secret)) => KeySource::Secret(secret?),
        _ => return Err("give exactly one of jwks_url, jwks_file and secret_file".to_owned()),
    };
    let is_shared = matches!(keys, KeySource::Secret(_));
    let algorithms = match settings.algorithms {
        None if is_shared => vec![JwtAlgorithm::HS256],
        None => vec![JwtAlgorithm::RS256, JwtAlgorithm::ES256, JwtAlgorithm::EdDSA],
        Some(names) => {
            let known = names.iter().map(|name| algorithm(name, is_shared));
            known.collect::<Result<Vec<_>, _>>()?
        }
    };
    if algorithms.is_empty() {
        return Err("algorithms: the list must not be empty".to_owned());
    }
    Ok(Issuer {
        issuer: settings.issuer,
        audience: audience.unwrap_or_default(),
        keys,
        algorithms,
        user_claim: settings.user_claim,
        display_name_claim: settings.display_name_claim.unwrap_or_else(|| "name".to_owned()),
        picture_claim: settings.picture_claim.unwrap_or_else(|| "picture".to_owned()),
        create_users: settings.create_users.unwrap_or(true),
        session_ttl_ms: settings.session_ttl.map(|text| ttl("session-ttl", &text)).transpose()?,
    })
}

fn ttl(setting: &str, text: &str) -> Result<u64, String> {
    parse_ttl(setting, text).map_err(|error| error.to_string())
}

/// Parses an algorithm name, and checks that it fits the kind of key. HMAC is allowed only with a shared secret:
/// otherwise anyone who knows the public key could use it to sign tokens.
fn algorithm(name: &str, is_shared: bool) -> Result<JwtAlgorithm, String> {
    let algorithm: JwtAlgorithm = name
        .parse()
        .map_err(|_| format!("algorithms: {name:?} is unknown; use one such as RS256, ES256, EdDSA or HS256"))?;
    let is_hmac = name.starts_with("HS");
    match (is_hmac, is_shared) {
        (true, false) => Err(format!("algorithms: {name} needs a secret_file")),
        (false, true) => Err(format!("algorithms: {name} needs jwks_url or jwks_file")),
        _ => Ok(algorithm),
    }
}

/// Returns a warning for each secret to which a text editor may have added bytes.
pub(super) fn warnings(issuers: &[Issuer]) -> impl Iterator<Item = String> {
    let has_additions =
        |keys: &KeySource| matches!(keys, KeySource::Secret(bytes) if secret::without_additions(bytes).is_some());
    issuers.iter().filter(move |issuer| has_additions(&issuer.keys)).map(|issuer| {
        format!(
            "issuer {:?}: its secret_file has a byte order mark, blanks or empty lines around the secret, or is saved as \
             UTF-16: save only the secret, as UTF-8, unless the issuer signs with those bytes too",
            issuer.issuer
        )
    })
}

/// Returns a message for each login that cannot work without `public-url`.
pub(super) fn without_public_url(issuers: &[Issuer], service: &ServiceOptions) -> impl Iterator<Item = String> {
    let has_client = |issuer: &str| service.issuers.get(issuer).is_some_and(|it| it.client.is_some());
    let names = issuers.iter().map(|issuer| &issuer.issuer);
    let lacking = names.filter(move |name| service.public_url.is_none() && has_client(name));
    lacking.map(|name| format!("issuer {name:?}: client_id needs --public-url, to which the issuer sends people back"))
}

/// Reads a shared secret, and removes only the final line ending. Nothing else is trimmed, because a secret may contain
/// any bytes and the issuer may sign with all of them.
fn shared_secret(path: &Path) -> Result<Vec<u8>, String> {
    let mut secret = secret::read_confidential(path).map_err(|why| format!("secret_file: {why}"))?;
    for end in [b'\n', b'\r'] {
        if secret.last() == Some(&end) {
            secret.pop();
        }
    }
    check_length(path.display(), secret)
}

fn check_length(what: impl std::fmt::Display, secret: Vec<u8>) -> Result<Vec<u8>, String> {
    match secret.len() {
        bytes if bytes < SECRET_BYTES_MIN => Err(format!(
            "secret_file: {what} has {bytes} bytes, but a secret needs at least {SECRET_BYTES_MIN}"
        )),
        _ => Ok(secret),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Deserialize)]
    struct File {
        issuer: Vec<IssuerSettings>,
    }

    /// Parses an `[[issuer]]` table with these extra lines. Errors are returned as text.
    fn parsed(lines: &str) -> Result<Vec<Issuer>, String> {
        let text = format!("[[issuer]]\nissuer = \"idp\"\naudience = \"chat\"\n{lines}\n");
        let file: File = toml::from_str(&text).map_err(|error| error.to_string())?;
        let all = parse(&file.issuer).map_err(|error| error.to_string())?;
        Ok(all.into_iter().map(|(issuer, _)| issuer).collect())
    }

    #[test]
    fn a_minimal_issuer_gets_defaults() {
        let issuers = parsed("jwks_url = \"https://idp.example/keys\"").expect("a good one");
        let [issuer] = &issuers[..] else { panic!("{issuers:?}") };
        assert_eq!(issuer.audience, ["chat"]);
        assert_eq!(issuer.display_name_claim, "name");
        assert!(issuer.create_users && issuer.algorithms.contains(&JwtAlgorithm::RS256));
        assert!(!issuer.algorithms.contains(&JwtAlgorithm::HS256));
    }

    #[test]
    fn a_secret_is_long_and_comes_without_the_end_of_its_line() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("secret");
        let lines = format!("secret_file = {path:?}");
        let secret = "0123456789abcdef0123456789abcdef";
        for end in ["", "\n", "\r\n"] {
            std::fs::write(&path, format!("{secret}{end}")).expect("a file");
            let issuers = parsed(&lines).expect("a good one");
            assert_eq!(issuers[0].keys, KeySource::Secret(secret.into()));
            assert_eq!(issuers[0].algorithms, [JwtAlgorithm::HS256]);
            assert_eq!(warnings(&issuers).count(), 0);
        }
        for saved in [format!("\u{feff}{secret}"), format!("{secret} ")] {
            std::fs::write(&path, &saved).expect("a file");
            let issuers = parsed(&lines).expect("a good one");
            assert_eq!(issuers[0].keys, KeySource::Secret(saved.into()));
            assert_eq!(warnings(&issuers).count(), 1);
        }
        std::fs::write(&path, "short\n").expect("a file");
        let why = parsed(&lines).expect_err("too short");
        assert!(why.contains("5 bytes") && !why.contains("short"), "{why}");
    }

    #[test]
    fn unsafe_or_invalid_settings_are_refused() {
        const URL: &str = "jwks_url = \"https://idp.example/keys\"\n";
        for (lines, why) in [
            (String::new(), "give exactly one of"),
            (format!("{URL}jwks_file = \"k\""), "give exactly one of"),
            ("jwks_url = \"http://idp.example/keys\"".to_owned(), "https://"),
            (format!("{URL}algorithms = [\"HS256\"]"), "needs a secret_file"),
            (format!("{URL}algorithms = [\"none\"]"), "is unknown"),
            (format!("{URL}algorithms = []"), "must not be empty"),
            (format!("{URL}session_ttl = \"400d\""), "from 1s to 366d"),
            (format!("{URL}client_id = \"c\""), "found by discovery"),
            ("client_id = \"c\"".to_owned(), "relative URL"),
            (format!("{URL}scopes = \"groups\""), "need client_id"),
            (format!("{URL}renew = true"), "need client_id"),
            (format!("{URL}admin = true"), "name of a claim"),
            (
                format!("{URL}admin = {{ claim = \"groups\", value = [] }}"),
                "must not be empty",
            ),
            (format!("{URL}aliases = \"idp\""), "twice"),
            (format!("{URL}link_imported = \"*.example.org\""), "not a domain"),
            (format!("{URL}rooms.\"a b\" = \"is_staff\""), "rooms"),
            (format!("{URL}push_ttl = \"0s\""), "push_ttl"),
            (format!("{URL}audiences = \"x\""), "unknown field"),
            (
                format!("{URL}[[issuer]]\nissuer = \"idp\"\naudience = \"b\"\n{URL}"),
                "twice",
            ),
        ] {
            let refused = parsed(&lines).expect_err(&lines);
            assert!(refused.contains(why), "{why}: {refused}");
        }
    }
}
