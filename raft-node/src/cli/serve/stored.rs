//! Reads the settings that the cluster stores. Each value goes through the parser and the checks of its flag.

mod issuers;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use clap::Arg;
use quorate_api::KeySource;
use quorate_client::secret;
use quorate_service::config::ServiceOptions;
use quorate_service::settings::node::{NewKeys, Prepared};
use quorate_state_machine::settings::{Changes, ISSUER_PREFIX, Values};
use raft_node::config::{Config, InvalidConfig};
use raft_node::settings::names::{self, LIVEKIT, PUBLIC_URL, TURN_SECRET};
use raft_node::settings::{InForce, Parser};
use reqwest::Url;
use toml::{Table, Value};

use super::issuers::without_public_url;
use super::settings::table::value_of;
use super::settings::{Settings, definition, nearest, parse_file};
use super::validation::SharedTopics;

/// What the messages of the flags' checks say, and what they must say about a stored setting.
const REWORDINGS: [(&str, &str); 7] = [
    ("--turn-secret-file", TURN_SECRET),
    ("turn-secret-file", TURN_SECRET),
    ("a --turn-url", "a turn-url"),
    ("--public-url", "the setting public-url"),
    ("jwks_url, jwks_file and secret_file", "jwks_url and secret"),
    (" or jwks_file", ""),
    ("secret_file", "secret"),
];

/// The settings whose values are URLs of web pages.
const URLS: [&str; 3] = [PUBLIC_URL, "cors-origin", "support-page"];
const RATE_LIMIT: &str = "user-rate-limit";
const RATE_BURST: &str = "user-rate-burst";

/// The settings of a node's own flags, variables and file that the cluster could hold.
#[derive(Debug)]
pub(crate) struct OwnSettings(pub(crate) Values);

impl OwnSettings {
    /// `given` has the settings from which `config` and `service` were made. Those have the secrets of its files.
    pub(crate) fn new(given: &Table, config: &Config, service: &ServiceOptions) -> Self {
        let mut own = Values::default();
        for name in names::all() {
            let value = given.get(&name.replace('-', "_"));
            own.0.extend(value.map(|value| (name.to_owned(), as_text(value))));
        }
        // An empty list is the same as none.
        own.0.retain(|_, value: &mut String| !value.is_empty());
        let secret = service.turn.secret.clone();
        own.0.extend(secret.map(|secret| (TURN_SECRET.to_owned(), secret)));
        let livekit = service.livekit.as_ref();
        (own.0).extend(livekit.map(|server| (LIVEKIT.to_owned(), server.to_setting())));
        issuers::add_own(&mut own, given, config, service);
        Self(own)
    }
}

impl Parser for OwnSettings {
    fn own(&self) -> &Values {
        &self.0
    }

    fn default_of(&self, name: &str) -> Option<String> {
        let help = flag(name)?.get_help()?.to_string();
        let default = help.split_once(" [default: ")?.1.split([']', ',']).next()?;
        (!default.contains(' ')).then(|| default.to_owned())
    }

    fn apply(&self, stored: &Values, to: &mut InForce) -> Values {
        let mut unused = Values::default();
        for group in names::in_groups(stored) {
            let mut members = group.0.keys().flat_map(|name| names::group_of(name));
            let result = match members.find(|name| self.0.0.contains_key(*name)) {
                Some(own) => Err(format!("it has its own {own}")),
                None => add(&group, to),
            };
            if let Err(why) = result {
                let left_out = group.0.into_keys().filter(|name| !self.0.0.contains_key(name));
                unused.0.extend(left_out.map(|name| (name, why.clone())));
            }
        }
        unused
    }

    fn prepare(&self, stored: &Values, asked: &Changes, start: &InForce) -> Result<Prepared, String> {
        let changes = normalize(stored, asked)?;
        let resolve = |values: &Values| {
            let mut result = start.clone();
            result.config.accounts.issuers.clear();
            let problems = Self(Values::default()).apply(values, &mut result);
            (result, problems)
        };
        let (before, old_problems) = resolve(stored);
        let (after, problems) = resolve(&stored.clone().changed(&changes));
        // A setting that this node could not use before must not block changes of the others.
        let is_new = |name: &String| changes.0.contains_key(name) || !old_problems.0.contains_key(name);
        let new_problems = problems.0.into_iter().filter(|(name, _)| is_new(name));
        // Other settings need the public URL, so its own problem is the cause of theirs.
        if let Some((_, why)) = new_problems.min_by_key(|(name, _)| name != PUBLIC_URL) {
            return Err(why);
        }
        let mut new_keys = Vec::new();
        for issuer in &after.config.accounts.issuers {
            let mut old = before.config.accounts.issuers.iter();
            if let KeySource::Url(url) = &issuer.keys
                && !old.any(|old| old.issuer == issuer.issuer && old.keys == issuer.keys)
            {
                let options = after.service.issuers.get(&issuer.issuer);
                new_keys.push(NewKeys {
                    issuer: issuer.issuer.clone(),
                    url: url.clone(),
                    is_discovery: options.is_some_and(|options| options.client.is_some()),
                });
            }
        }
        Ok(Prepared { changes, new_keys })
    }
}

/// Adds one group of stored values, or changes nothing.
fn add(group: &Values, to: &mut InForce) -> Result<(), String> {
    let mut new = to.clone();
    let mut fill = || {
        let settings = parse(group).map_err(InvalidConfig)?;
        let (topics, has_accounts) = (SharedTopics::of(&settings), new.config.accounts.enforced);
        topics.fill_options(has_accounts, &mut new.service, &mut new.erase_within)?;
        let known = new.config.accounts.issuers.len();
        topics.fill_config(&mut new.config)?;
        let added = new.config.accounts.issuers[known..].iter();
        if let Some(why) = without_public_url(added.as_slice(), &new.service).next() {
            return Err(InvalidConfig(why));
        }
        (new.service.stored_issuers).extend(added.map(|issuer| issuer.issuer.clone()));
        issuers::check_distinct(&new).map_err(InvalidConfig)?;
        new.config.check_shared()
    };
    fill().map_err(|InvalidConfig(why)| {
        let reworded = REWORDINGS.iter().fold(why, |why, (old, new)| why.replace(old, new));
        secret::redact_quoted(&reworded)
    })?;
    *to = new;
    Ok(())
}

fn parse(group: &Values) -> Result<Settings, String> {
    let (mut table, mut issuer) = (Table::new(), None);
    for (name, value) in group
        .0
        .iter()
        .filter(|(name, _)| *name != TURN_SECRET && *name != LIVEKIT)
    {
        if let Some(short) = name.strip_prefix(ISSUER_PREFIX) {
            issuer = Some(issuers::parse(short, value).map_err(|why| format!("{name}: {why}"))?);
            continue;
        }
        let flag = flag(name).filter(|_| names::all().any(|known| known == name));
        let flag = flag.ok_or_else(|| format!("{name}: this release has no such setting"))?;
        table.insert(flag.get_id().to_string(), value_of(&flag, value));
    }
    let for_flags = |why: String| {
        let without_line = why.split_once(": ").map_or(why.as_str(), |(_, rest)| rest);
        let (key, rest) = without_line.split_once(' ').unwrap_or((without_line, ""));
        let rest = rest.replace(", without quotes", "").replace("quotes or ", "");
        format!("{} {rest}", key.replace('_', "-"))
    };
    let mut settings = parse_file(&table.to_string()).map_err(for_flags)?;
    settings.calls.turn_secret = group.0.get(TURN_SECRET).cloned();
    settings.calls.livekit = group.0.get(LIVEKIT).cloned();
    settings.accounts.issuer = issuer.map(|issuer| vec![issuer]);
    Ok(settings)
}

/// Returns the changes with the names and in the form in which they are stored.
fn normalize(stored: &Values, asked: &Changes) -> Result<Changes, String> {
    let (mut changes, mut of_issuers) = (Changes::default(), BTreeSet::new());
    for (typed, value) in &asked.0 {
        if let Some(rest) = typed.strip_prefix(ISSUER_PREFIX) {
            of_issuers.extend(rest.split('.').next());
            continue;
        }
        let name = typed.trim().trim_start_matches('-').replace('_', "-");
        // A setting of a later release can be removed.
        if value.is_some() || !stored.0.contains_key(&name) {
            check_name(&name)?;
        }
        let value = value.as_deref().map(|value| normalize_value(&name, value));
        changes.0.insert(name, value.transpose()?);
    }
    // `init` stores a burst, which is invalid without a limit.
    let is_off = |limit: &Option<String>| limit.as_ref().is_none_or(|text| text.parse() == Ok(0_u32));
    if changes.0.get(RATE_LIMIT).is_some_and(is_off) && stored.0.contains_key(RATE_BURST) {
        changes.0.entry(RATE_BURST.to_owned()).or_insert(None);
    }
    for short in of_issuers {
        let name = format!("{ISSUER_PREFIX}{short}");
        let value = issuers::edited(short, stored.0.get(&name), asked).map_err(|why| format!("{name}: {why}"))?;
        changes.0.insert(name, value);
    }
    for (name, value) in &changes.0 {
        value.iter().try_for_each(|value| check_storable(name, value))?;
    }
    Ok(changes)
}

/// Refuses values that cannot work, but that the released flags and files accept.
pub(crate) fn check_storable(name: &str, value: &str) -> Result<(), String> {
    let checked = match name {
        _ if name.starts_with(ISSUER_PREFIX) => issuers::check_texts(value),
        _ if URLS.contains(&name) => value.split(',').try_for_each(check_host),
        _ => Ok(()),
    };
    checked.map_err(|why| format!("{name}: {why}"))
}

/// Leaves a text that is not a URL to the parser of its flag.
fn check_host(text: &str) -> Result<(), String> {
    let Ok(url) = Url::parse(text) else { return Ok(()) };
    let is_label = |label: &str| {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        (1..=63).contains(&label.len()) && label.bytes().all(is_plain) && label.trim_matches('-') == label
    };
    let is_name = |name: &str| name.len() <= 253 && name.strip_suffix('.').unwrap_or(name).split('.').all(is_label);
    let why = match url.domain() {
        _ if url.port() == Some(0) => "the port must not be 0",
        Some(name) if name.contains('*') => "wildcards do not work: name each host",
        Some(name) if !is_name(name) => "the host is not a valid name, such as chat.example.org",
        _ => return Ok(()),
    };
    Err(why.to_owned())
}

fn check_name(name: &str) -> Result<(), String> {
    let known: Vec<&str> = names::all().collect();
    Err(match name {
        _ if known.contains(&name) => return Ok(()),
        "turn-secret-file" => format!("the cluster stores values, never paths: set {TURN_SECRET}=@FILE"),
        "livekit-file" => format!("the cluster stores values, never paths: set {LIVEKIT}=@FILE"),
        "issuer" | "issuers" => "give the issuer a name, as in issuer.company".to_owned(),
        _ if flag(name).is_some() => format!("{name} belongs to one machine: set it in each node's flags or file"),
        _ => match nearest(name, &known) {
            Some(nearest) => format!("there is no setting {name:?}: did you mean {nearest}?"),
            None => "there is no such setting: `quorate setting list` names them".to_owned(),
        },
    })
}

fn normalize_value(name: &str, value: &str) -> Result<String, String> {
    let value = value.trim();
    if value.is_empty() {
        return Err(format!("{name}: the value is empty; to remove the setting, unset it"));
    }
    if flag(name).is_some_and(|flag| flag.get_value_delimiter().is_some()) {
        return Ok(value.split([',', '\n']).map(str::trim).collect::<Vec<_>>().join(","));
    }
    // The parser of URLs would drop these silently.
    if value.contains(char::is_control) {
        return Err(format!(
            "{name}: the value must be one line, without control characters"
        ));
    }
    // Clients that read the setting need the origin without a final slash.
    Ok(if name == PUBLIC_URL {
        value.trim_end_matches('/')
    } else {
        value
    }
    .to_owned())
}

fn flag(name: &str) -> Option<Arg> {
    let definition = definition();
    let mut all = definition.get_arguments();
    all.find(|flag| flag.get_long() == Some(name)).cloned()
}

/// Returns a value of the configuration file as its flag takes it.
fn as_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.trim().to_owned(),
        Value::Array(items) => items.iter().map(as_text).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}
