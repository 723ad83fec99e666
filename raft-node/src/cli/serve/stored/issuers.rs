//! An issuer as a setting of the cluster: the keys of its `[[issuer]]` table as a JSON object, with secrets in place of
//! their files.

use std::collections::{BTreeMap, BTreeSet};

use quorate_api::KeySource;
use quorate_client::secret;
use quorate_service::config::ServiceOptions;
use quorate_state_machine::settings::{Changes, ISSUER_PREFIX, Values};
use raft_node::config::Config;
use raft_node::settings::InForce;
use raft_node::settings::names::ISSUER_SECRETS;
use serde_json::Value;

use crate::cli::serve::issuers::IssuerSettings;

const NAME_BYTES_MAX: usize = 40;
/// The limit for `label` and `name`, which everybody gets with the ways to sign in.
const LABEL_BYTES_MAX: usize = 200;
/// The limit for each other text, except the secrets.
const TEXT_BYTES_MAX: usize = 2048;
/// The keys that say where a secret is sent, or whose tokens it signs.
const URLS: [&str; 2] = ["issuer", "jwks_url"];

type Keys = BTreeMap<String, Value>;

/// Parses the stored value of `issuer.NAME`.
pub(super) fn parse(name: &str, value: &str) -> Result<IssuerSettings, String> {
    let mut keys = read(value)?;
    if let Some(key) = keys.keys().find(|key| key.ends_with("_file")) {
        return Err(match key.as_str() {
            "jwks_file" => "the cluster stores values, never paths: give jwks_url".to_owned(),
            _ => "the cluster stores values, never paths: give the text as client_secret or secret".to_owned(),
        });
    }
    let [client_secret, secret] = ISSUER_SECRETS.map(|key| match keys.remove(key) {
        None => Ok(None),
        Some(Value::String(text)) if !text.is_empty() => Ok(Some(text)),
        Some(_) => Err(format!("{key} must be a string that is not empty")),
    });
    if keys.contains_key("client_id") {
        keys.entry("name".to_owned()).or_insert_with(|| name.into());
    }
    let parsed = serde_json::from_value(Value::Object(keys.into_iter().collect()));
    let mut settings: IssuerSettings = parsed.map_err(|error| error.to_string())?;
    (settings.client_secret, settings.secret) = (client_secret?, secret?);
    Ok(settings)
}

/// Returns the value of `issuer.NAME` after the changes of it and of its keys, or `None` if it is removed.
///
/// Secrets are never shown, so they are kept unless they are given. A new URL needs them again, because otherwise an
/// admin could have them sent to any server.
pub(super) fn edited(name: &str, stored: Option<&String>, asked: &Changes) -> Result<Option<String>, String> {
    if name.is_empty() || name != sanitized(name) {
        return Err(format!(
            "an issuer's name has up to {NAME_BYTES_MAX} letters, digits, `-` and `_`"
        ));
    }
    let (whole, old) = (format!("{ISSUER_PREFIX}{name}"), stored.map(|text| read(text)));
    let old = old.and_then(Result::ok).unwrap_or_default();
    let mut new = match asked.0.get(&whole) {
        Some(None) if stored.is_none() => return Err("the cluster has no such issuer".to_owned()),
        Some(None) => return Ok(None),
        Some(Some(text)) => read(text)?,
        None => old.clone().into_iter().filter(|(key, _)| !is_secret(key)).collect(),
    };
    let mut kept = old.clone();
    for (typed, value) in &asked.0 {
        let Some(key) = typed.strip_prefix(&whole).and_then(|rest| rest.strip_prefix('.')) else {
            continue;
        };
        let key = key.replace('-', "_");
        match value {
            Some(text) => drop(new.insert(key.clone(), read_key(&key, text.trim()))),
            None if new.remove(&key).or(kept.remove(&key)).is_some() => {}
            None => return Err(format!("it has no key {key:?}")),
        }
    }
    restore_redacted(&mut new, &old)?;
    let needed = match (new.contains_key("client_id"), new.contains_key("jwks_url")) {
        (true, _) => Some(ISSUER_SECRETS[0]),
        (false, false) => Some(ISSUER_SECRETS[1]),
        (false, true) => None,
    };
    if let Some((key, secret)) = needed.and_then(|key| kept.get_key_value(key))
        && !new.contains_key(key)
    {
        if URLS.iter().any(|url| old.get(*url) != new.get(*url)) {
            return Err(format!("its URL has changed, so give {key} again"));
        }
        new.insert(key.clone(), secret.clone());
    }
    check_move(&old, &new)?;
    Ok(Some(write(&new)))
}

/// Accounts are linked to the value of `issuer`, so a new value would give everybody a second account. The former one
/// does not become an alias by itself, because another provider may use the same subjects for other people.
fn check_move(old: &Keys, new: &Keys) -> Result<(), String> {
    let (Some(former), Some(issuer)) = (old.get("issuer"), new.get("issuer")) else {
        return Ok(());
    };
    let aliases = |keys: &Keys| match keys.get("aliases") {
        Some(Value::Array(all)) => all.clone(),
        one => Vec::from_iter(one.cloned()),
    };
    let (mut needed, given) = (aliases(old), aliases(new));
    needed.push(former.clone());
    needed.retain(|name| name != issuer);
    if issuer == former || needed.iter().all(|name| given.contains(name)) {
        return Ok(());
    }
    Err(format!(
        "accounts are linked to the issuer {former}. If the same provider has moved, set the key `aliases` to '{}' in \
         the same command. For another provider, remove this issuer first: its people get new accounts",
        Value::from(needed)
    ))
}

/// The list of settings hides the password in a URL. A value that is written back as it was listed keeps that password.
fn restore_redacted(new: &mut Keys, old: &Keys) -> Result<(), String> {
    for (key, value) in new {
        let text = value.to_string();
        if text.contains("[redacted]") {
            let listed = old.get(key).filter(|old| secret::redact(&old.to_string()) == text);
            value.clone_from(
                listed.ok_or_else(|| format!("{key} has \"[redacted]\" in place of a secret: give it in full"))?,
            );
        }
    }
    Ok(())
}

/// Refuses texts that are too long or have control characters.
pub(super) fn check_texts(value: &str) -> Result<(), String> {
    fn check(key: &str, value: &Value) -> Result<(), String> {
        let bytes_max = match key {
            "label" | "name" => LABEL_BYTES_MAX,
            _ => TEXT_BYTES_MAX,
        };
        match value {
            Value::String(text) if text.len() > bytes_max || text.contains(char::is_control) => Err(format!(
                "{key:?} must have at most {bytes_max} bytes, and no control characters"
            )),
            Value::Array(items) => items.iter().try_for_each(|item| check(key, item)),
            Value::Object(items) => items.values().try_for_each(|item| check(key, item)),
            _ => Ok(()),
        }
    }
    let keys = read(value)?;
    let mut shown = keys.iter().filter(|(key, _)| !is_secret(key));
    shown.try_for_each(|(key, value)| check(key, value))
}

/// Adds the `[[issuer]]` tables of a node's file. A key that names a file stays if its content cannot be stored.
pub(super) fn add_own(own: &mut Values, given: &toml::Table, config: &Config, service: &ServiceOptions) {
    let tables = given.get("issuer").and_then(toml::Value::as_array);
    for (table, issuer) in tables.into_iter().flatten().zip(&config.accounts.issuers) {
        let mut keys = of_toml(table);
        let client = (service.issuers.get(&issuer.issuer)).and_then(|options| options.client.as_ref());
        if let Some(client) = client {
            keys.remove("client_secret_file");
            keys.insert("client_secret".to_owned(), client.secret.clone().into());
            keys.insert("name".to_owned(), client.name.clone().into());
        }
        if let KeySource::Secret(bytes) = &issuer.keys
            && let Ok(text) = str::from_utf8(bytes)
        {
            keys.remove("secret_file");
            keys.insert("secret".to_owned(), text.into());
        }
        let label = client.map_or(issuer.issuer.rsplit("://").next().unwrap_or_default(), |it| &it.name);
        let first = format!("{ISSUER_PREFIX}{}", sanitized(label));
        let mut name = first.clone();
        for number in 2.. {
            if !own.0.contains_key(&name) {
                break;
            }
            name = format!("{first}-{number}");
        }
        own.0.insert(name, write(&keys));
    }
}

/// Fails if two issuers have the same `iss`, or the same name in URLs.
pub(super) fn check_distinct(all: &InForce) -> Result<(), String> {
    let (mut known, mut names) = (BTreeSet::new(), BTreeSet::new());
    for issuer in &all.config.accounts.issuers {
        let options = all.service.issuers.get(&issuer.issuer);
        let aliases = options.into_iter().flat_map(|options| &options.aliases);
        let name = options.and_then(|options| Some(&options.client.as_ref()?.name));
        let repeated = [&issuer.issuer]
            .into_iter()
            .chain(aliases)
            .find(|it| !known.insert(*it));
        if let Some(text) = repeated.or(name.filter(|name| !names.insert(*name))) {
            return Err(format!("there is another issuer with the URL or name {text:?}"));
        }
    }
    Ok(())
}

/// Reads JSON or TOML. The TOML may begin with `[[issuer]]`.
fn read(text: &str) -> Result<Keys, String> {
    // The parsers' messages may quote a secret.
    if text.trim_start().starts_with('{') {
        let parsed = serde_json::from_str(text);
        return parsed.map_err(|error| format!("the JSON is invalid at line {}", error.line()));
    }
    let table = text.parse::<toml::Table>().map_err(|error| match error.span() {
        // Any other text is more likely the name of a file.
        Some(span) if text.trim().contains(['=', '[', '"', '\n']) => {
            let line = text.bytes().take(span.start).filter(|byte| *byte == b'\n').count() + 1;
            format!("the TOML is invalid at line {line}")
        }
        _ => "expected the keys of an [[issuer]] table as TOML or JSON; to read them from a file, write @FILE".into(),
    })?;
    match table.get("issuer").and_then(toml::Value::as_array).map(Vec::as_slice) {
        None => Ok(of_toml(&table.into())),
        Some([one]) if table.len() == 1 => Ok(of_toml(one)),
        Some(_) => Err("give one [[issuer]] table, and nothing else".to_owned()),
    }
}

/// Reads the value of one key. A text needs no quotes, and digits stay a text, because no key takes a number.
fn read_key(key: &str, text: &str) -> Value {
    let is_structured = !is_secret(key) && (text.starts_with(['[', '{']) || ["true", "false"].contains(&text));
    let as_toml = || serde_json::to_value(format!("v = {text}").parse::<toml::Table>().ok()?.get("v")?).ok();
    let parsed = is_structured.then(|| serde_json::from_str(text).ok().or_else(as_toml));
    parsed.flatten().unwrap_or_else(|| text.into())
}

fn of_toml(table: &toml::Value) -> Keys {
    let json = serde_json::to_value(table).and_then(serde_json::from_value);
    json.unwrap_or_default()
}

fn write(keys: &Keys) -> String {
    serde_json::to_string(keys).expect("the keys are strings")
}

fn is_secret(key: &str) -> bool {
    ISSUER_SECRETS.contains(&key)
}

/// Returns the text with `-` for each character that the name of an issuer's setting cannot have.
fn sanitized(text: &str) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
    text.trim_end_matches('/')
        .chars()
        .take(NAME_BYTES_MAX)
        .map(plain)
        .collect()
}
