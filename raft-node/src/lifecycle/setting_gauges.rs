//! Metrics that show how a node is set up, so that `quorate doctor` and alerts can compare the nodes.

use prometheus::{IntGaugeVec, Registry};
use quorate_api::{KeySource, Limits};
use quorate_client::secret;
use xxhash_rust::xxh3::xxh3_64;

use crate::keys::dir::KeyOptions;
use crate::lifecycle::descriptors;
use crate::lifecycle::serve::RunOptions;
use crate::metrics::{Register, gauge, root_token};
use crate::settings::InForce;

pub(crate) struct SettingGauges {
    settings: IntGaugeVec,
    unusable: IntGaugeVec,
    keys: Option<KeyOptions>,
}

impl SettingGauges {
    pub(crate) fn show(&self, in_force: &InForce) {
        let all = shared_settings(in_force, self.keys.as_ref());
        self.settings.reset();
        for (name, value) in all {
            self.settings.with_label_values(&[name, &value]).set(1);
        }
        self.unusable.reset();
        for name in &in_force.unusable {
            self.unusable.with_label_values(&[name]).set(1);
        }
    }
}

pub(crate) fn register(options: &RunOptions, registry: &Registry) -> prometheus::Result<SettingGauges> {
    let settings = registry.gauges(
        "quorate_setting_info",
        "Always 1. The labels are a setting that must be the same on all nodes, and its value. A list is shown as a digest.",
        &["name", "value"],
    )?;
    let unusable = registry.gauges(
        "quorate_setting_unusable",
        "Always 1. The label is a setting of the cluster that this node cannot use.",
        &["name"],
    )?;
    root_token::register(registry)?;
    super::watched_files::register(registry)?;

    let limit = registry.gauge("process_max_fds", "The limit of open files.")?;
    limit.set(gauge(descriptors::limit().unwrap_or(u64::MAX)));
    let help = "The open file limit that the node needs. With a lower limit it admits fewer connections.";
    let wanted = descriptors::required_limit(&Limits::for_connections(options.connections_max));
    registry.gauge("quorate_fds_wanted", help)?.set(gauge(wanted));
    let keys = options.keys.clone();
    Ok(SettingGauges {
        settings,
        unusable,
        keys,
    })
}

/// Returns the settings that must be equal on all nodes. Otherwise clients would see different behaviour depending on
/// which node they ask, or which node leads.
fn shared_settings(in_force: &InForce, keys: Option<&KeyOptions>) -> Vec<(&'static str, String)> {
    let InForce { config, service, .. } = in_force;
    let (accounts, turn) = (&config.accounts, &service.turn);
    let either = |is: bool, yes: &str, no: &str| if is { yes } else { no }.to_owned();
    let issuers = accounts.issuers.iter();
    let issuers = issuers.map(|issuer| format!("{} {:?} {:?}", issuer.issuer, issuer.audience, issuer.user_claim));
    // The digest is too short to reveal a secret.
    let details = accounts.issuers.iter().map(|issuer| {
        let more = service.issuers.get(&issuer.issuer);
        let client_secret = more.and_then(|more| Some(&more.client.as_ref()?.secret));
        let secret = match &issuer.keys {
            KeySource::Secret(saved) => Some(secret::without_additions(saved).unwrap_or_else(|| saved.clone())),
            KeySource::Url(_) | KeySource::File(_) => None,
        };
        format!("{more:?} {client_secret:?} {secret:?}")
    });
    let public_url = service.public_url.as_deref().unwrap_or("unset");
    let acme = keys.and_then(|keys| keys.acme.as_ref());
    vec![
        ("auth", either(accounts.enforced, "on", "open")),
        ("sign-up", either(accounts.sign_up_open, "open", "closed")),
        ("session-ttl", format!("{}s", accounts.session_ttl_ms / 1000)),
        ("issuers", digest(issuers)),
        ("issuers (claims, roles or secrets)", digest(details)),
        ("public-url", public_url.to_owned()),
        ("support-page", digest(&service.support_page)),
        ("push-contact", digest(&accounts.push_contact)),
        ("mail-hide-text", either(service.mail_hides_text, "on", "off")),
        ("mcp", either(service.mcp, "on", "off")),
        ("sign-in-rate", service.sign_in_rate.per_s().to_string()),
        ("erase-within", format!("{}s", in_force.erase_within.as_secs())),
        ("keys-dir", either(keys.is_some(), "set", "unset")),
        ("acme-directory", digest(acme.map(|acme| &acme.directory))),
        ("turn-url", digest(&turn.urls)),
        ("turn-secret-file (its content)", digest(&turn.secret)),
        ("turn-only", either(turn.is_relay_only, "on", "off")),
        (
            "livekit",
            digest(service.livekit.as_ref().map(|server| server.to_setting())),
        ),
        ("cors-origin", digest(&accounts.cors_origins)),
        ("trusted-proxy", digest(&accounts.trusted_proxies)),
        ("outgoing-allow", digest(&accounts.outgoing_allowed)),
        ("preview-allow", digest(&service.preview_allowed)),
        ("metrics-addr", either(service.guards_metrics, "set", "unset")),
        ("tls-cert", either(config.tls.client.is_some(), "set", "unset")),
        ("peer-tls-cert", either(config.tls.peer.is_some(), "set", "unset")),
        ("tls-optional", either(config.tls.optional, "on", "off")),
        ("search", either(config.search, "on", "off")),
        ("file-bytes-max", config.file_bytes_max.to_string()),
        ("file-quota", config.file_quota.to_string()),
        ("user-rate-limit", config.user_rate_limit.to_string()),
        ("user-rate-burst", config.user_rate_burst.to_string()),
        ("journal-age-max-s", config.journal_age_max_s.to_string()),
        ("journal-changes-max", config.journal_changes_max.to_string()),
        ("cluster-version-max", config.cluster_version_max.to_string()),
        ("heartbeat-interval-ms", config.heartbeat_interval_ms.to_string()),
        ("election-timeout-min-ms", config.election_timeout_min_ms.to_string()),
        ("election-timeout-max-ms", config.election_timeout_max_ms.to_string()),
    ]
}

/// Summarises a list, regardless of its order. The items are not shown, because they may name an operator's internal
/// hosts.
fn digest(items: impl IntoIterator<Item = impl ToString>) -> String {
    let mut items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    items.sort();
    match items.len() {
        0 => "none".to_owned(),
        count => format!(
            "list of {count}, digest {:04x}",
            xxh3_64(items.join("\n").as_bytes()) >> 48
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_depends_on_the_items_and_not_on_their_order() {
        assert_eq!(digest(["a", "b"]), digest(["b", "a"]));
        assert_ne!(digest(["a", "b"]), digest(["a", "c"]));
        assert_eq!(digest([""; 0]), "none");
    }
}
