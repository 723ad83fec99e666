//! Parses the keys of an `[[issuer]]` table that say how its tokens are read, and those of OpenID Connect.

use std::path::Path;

use quorate_client::secret;
use quorate_service::auth::issuers::{Condition, Guests, IssuerOptions, OpenIdClient};
use quorate_state_machine::accounts::issuers::EARLIER_IDENTITIES_MAX;
use quorate_state_machine::accounts::issuers::login::ROOMS_MAX;
use quorate_state_machine::{fields, names};
use serde::Deserialize;

use super::{IssuerSettings, OneOrMore, ttl};

/// A sign-in looks up two subjects under the issuer and under each alias.
const ALIASES_MAX: usize = EARLIER_IDENTITIES_MAX / 2 - 1;

#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
#[serde(
    expecting = "the value must be the name of a claim that is true, or { claim = \"groups\", value = \"admins\" }"
)]
pub(super) enum ClaimTest {
    IsTrue(String),
    Has { claim: String, value: OneOrMore },
}

#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(untagged)]
#[serde(
    expecting = "guest must be true, the name of a claim that is true, or { claim = \"groups\", value = \"visitors\" }"
)]
pub(super) enum GuestSetting {
    All(bool),
    If(ClaimTest),
}

pub(super) fn parse(settings: &IssuerSettings) -> Result<IssuerOptions, String> {
    let mut options = IssuerOptions::default();
    options.aliases = settings.aliases.as_ref().map(OneOrMore::to_vec).unwrap_or_default();
    if options.aliases.len() > ALIASES_MAX {
        return Err(format!("aliases: an issuer may have at most {ALIASES_MAX}"));
    }
    for alias in &options.aliases {
        fields::issuer(alias).map_err(|refused| format!("aliases: {}", refused.detail))?;
    }
    options.audience_claim.clone_from(&settings.audience_claim);
    options.subject_claim.clone_from(&settings.subject_claim);
    if let Some(test) = &settings.require {
        options.require = Some(condition("require", test)?);
    }
    if let Some(test) = &settings.admin {
        options.admin = Some(condition("admin", test)?);
    }
    options.guests = match &settings.guest {
        None | Some(GuestSetting::All(false)) => Guests::None,
        Some(GuestSetting::All(true)) => Guests::AllNew,
        Some(GuestSetting::If(test)) => Guests::If(condition("guest", test)?),
    };
    options.sync_profile = settings.sync_profile.unwrap_or(options.sync_profile);
    options.passwords = settings.passwords.unwrap_or(options.passwords);
    options.push_ttl_ms = settings.push_ttl.as_ref().map_or(Ok(0), |text| ttl("push_ttl", text))?;
    options.client = client(settings)?;
    (options.renew, options.one_refresh_token) = (settings.renew, settings.one_refresh_token.unwrap_or_default());
    if options.client.is_none() && (options.renew == Some(true) || options.one_refresh_token) {
        return Err("renew and one_refresh_token need client_id".to_owned());
    }
    options.trust_email = settings.trust_email;
    options.drop_domain = settings.drop_domain.unwrap_or_default();
    let domains = settings.link_imported.as_ref();
    options.link_imported = domains.map(OneOrMore::to_vec).unwrap_or_default();
    let is_label = |label: &str| !label.is_empty() && label.chars().all(|c| c.is_alphanumeric() || c == '-');
    let is_domain = |text: &str| text.split('.').all(is_label);
    if let Some(other) = options.link_imported.iter().find(|text| !is_domain(text)) {
        return Err(format!("link_imported: {other:?} is not a domain, such as example.org"));
    }
    if settings.rooms.len() > ROOMS_MAX {
        return Err(format!("rooms: an issuer may have at most {ROOMS_MAX}"));
    }
    for (room, test) in &settings.rooms {
        names::check("room", room).map_err(|refused| format!("rooms: {room:?}: {}", refused.detail))?;
        options.rooms.push((room.clone(), condition("rooms", test)?));
    }
    Ok(options)
}

fn condition(setting: &str, test: &ClaimTest) -> Result<Condition, String> {
    match test {
        // In quotes, these would name a claim that no token has.
        ClaimTest::IsTrue(claim) if ["", "true", "false"].contains(&claim.as_str()) => {
            Err(format!("{setting}: {claim:?} is not the name of a claim"))
        }
        ClaimTest::IsTrue(claim) => Ok(Condition::new(claim.clone(), Vec::new())),
        ClaimTest::Has { claim, value } => match value.to_vec() {
            values if values.is_empty() => Err(format!("{setting}: the list of values must not be empty")),
            values => Ok(Condition::new(claim.clone(), values)),
        },
    }
}

fn client(settings: &IssuerSettings) -> Result<Option<OpenIdClient>, String> {
    let Some(id) = &settings.client_id else {
        let has_texts = settings.name.is_some() || settings.label.is_some();
        let has_secret = settings.client_secret_file.is_some() || settings.client_secret.is_some();
        return match has_texts || has_secret || settings.scopes.is_some() {
            true => Err("client_secret_file, scopes, name and label need client_id".to_owned()),
            false => Ok(None),
        };
    };
    let mut client = OpenIdClient::default();
    client.id.clone_from(id);
    let host = settings.issuer.split(['/', ':']).nth(3).unwrap_or_default();
    client.name = settings.name.clone().unwrap_or_else(|| host.to_owned());
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if !client.name.starts_with(|first: char| first.is_ascii_alphanumeric()) || !client.name.bytes().all(is_plain) {
        return Err(format!(
            "name: {:?} is part of a URL, so use only letters, digits, `.`, `_` and `-`; `label` takes any text",
            client.name
        ));
    }
    client.label = settings.label.clone().unwrap_or_else(|| client.name.clone());
    let scopes = settings.scopes.as_ref().map(OneOrMore::to_vec);
    let scopes = scopes.unwrap_or_else(|| vec!["profile".to_owned()]);
    let scopes = scopes.iter().flat_map(|text| text.split_whitespace());
    client.scopes = scopes.filter(|scope| *scope != "openid").map(str::to_owned).collect();
    if settings.link_imported.is_some() && !client.scopes.iter().any(|scope| scope == "email") {
        client.scopes.push("email".to_owned());
    }
    let missing = "client_id needs client_secret_file: register the cluster as a confidential web application";
    let stored = settings
        .client_secret
        .as_ref()
        .map(|text| one_line("it", text.as_bytes()));
    let secret = settings.client_secret_file.as_deref().map(read_secret).or(stored);
    client.secret = secret
        .ok_or(missing)?
        .map_err(|why| format!("client_secret_file: {why}"))?;
    Ok(Some(client))
}

fn read_secret(path: &Path) -> Result<String, String> {
    one_line(path.display(), &secret::read_confidential(path)?)
}

fn one_line(what: impl std::fmt::Display, bytes: &[u8]) -> Result<String, String> {
    let lines = secret::lines(bytes).map_err(|why| format!("{what}: {why}"))?;
    match lines.try_into() {
        Ok::<[_; 1], _>([(_, line)]) => Ok(line),
        Err(_) => Err(format!("{what} must hold the secret, and no other line")),
    }
}
