//! Which settings the cluster can hold, and how they are shown. All others belong to one machine.

use quorate_client::secret;
use quorate_service::livekit::LiveKit;
use quorate_state_machine::settings::{ISSUER_PREFIX, Values, has_secret};

/// The settings besides issuers, by the names of their flags. The settings of one group depend on each other, so they
/// are checked and overridden together. A group may need an earlier one.
pub const GROUPS: &[&[&str]] = &[
    &[PUBLIC_URL],
    &["sign-up"],
    &["session-ttl"],
    &["sign-in-rate"],
    &["support-page"],
    &["cors-origin"],
    &["push-contact"],
    &["mail-hide-text"],
    &["mcp"],
    &["user-rate-limit", "user-rate-burst"],
    &["file-bytes-max"],
    &["file-quota"],
    &["turn-url", TURN_SECRET, "turn-only"],
    &[LIVEKIT],
    &["erase-within"],
    &["journal-age-max-s"],
    &["journal-changes-max"],
];
pub const PUBLIC_URL: &str = "public-url";
/// The content of `--turn-secret-file`.
pub const TURN_SECRET: &str = "turn-secret";
/// The content of `--livekit-file`.
pub const LIVEKIT: &str = "livekit";
/// The keys of a stored issuer that hold the contents of `client_secret_file` and `secret_file`.
pub const ISSUER_SECRETS: [&str; 2] = ["client_secret", "secret"];

pub fn all() -> impl Iterator<Item = &'static str> {
    GROUPS.iter().copied().flatten().copied()
}

/// Returns the names of the setting's group. An issuer, or a setting of a later release, is alone in its group.
pub fn group_of(name: &str) -> Vec<&str> {
    let found = GROUPS.iter().find(|group| group.contains(&name));
    found.map_or_else(|| vec![name], |group| group.to_vec())
}

/// Splits the values into their groups, in the order of [`GROUPS`]. Issuers come last.
pub fn in_groups(values: &Values) -> Vec<Values> {
    let (mut rest, mut groups) = (values.0.clone(), Vec::new());
    for group in GROUPS {
        let members = group.iter().filter_map(|name| rest.remove_entry(*name));
        groups.push(Values(members.collect()));
    }
    groups.extend(rest.into_iter().map(|entry| Values([entry].into())));
    groups.retain(|group| !group.0.is_empty());
    groups
}

/// Returns the value without its secrets.
pub(super) fn redacted(name: &str, value: &str) -> String {
    if name.starts_with(ISSUER_PREFIX) {
        let mut keys: serde_json::Map<_, _> = serde_json::from_str(value).unwrap_or_default();
        keys.retain(|key, _| !ISSUER_SECRETS.contains(&key.as_str()));
        return secret::redact(&serde_json::Value::from(keys).to_string()).into_owned();
    }
    if let (LIVEKIT, Ok(server)) = (name, LiveKit::parse(value)) {
        return server.redacted();
    }
    if has_secret(name) { "(secret)" } else { value }.to_owned()
}

/// Removes from the table of a configuration file each group of its `own` settings that the cluster has too.
///
/// `public_url` stays, because a node needs its domain for its certificates before it has any state.
pub fn remove_stored(file: &mut toml::Table, own: &Values, stored: &Values) {
    let is_stored = |name: &str| own.0.get(name) == stored.0.get(name);
    for name in all().filter(|name| *name != PUBLIC_URL && group_of(name).into_iter().all(is_stored)) {
        let key = name.replace('-', "_");
        file.remove(&if has_secret(name) { key + "_file" } else { key });
    }
    let mut issuers = own.0.keys().filter(|name| name.starts_with(ISSUER_PREFIX));
    if issuers.all(|name| is_stored(name)) {
        file.remove("issuer");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(line: &str) -> Values {
        let pairs = line.split(' ').filter_map(|pair| pair.split_once('='));
        Values(pairs.map(|(name, value)| (name.into(), value.into())).collect())
    }

    #[test]
    fn a_file_loses_only_whole_groups_that_the_cluster_has() {
        let mut file = toml::toml! {
            public_url = "u"
            user_rate_limit = 1
            user_rate_burst = 2
            turn_url = ["t"]
            turn_secret_file = "f"
            issuer = []
        };
        let both = "public-url=u user-rate-limit=1 turn-url=t turn-secret=s issuer.a={}";
        remove_stored(&mut file, &values(&format!("{both} user-rate-burst=2")), &values(both));
        let mut left: Vec<_> = file.keys().collect();
        left.sort();
        assert_eq!(left, ["public_url", "user_rate_burst", "user_rate_limit"]);
    }
}
