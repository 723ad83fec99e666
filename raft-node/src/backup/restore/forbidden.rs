//! Finds the addresses that a restored cluster needs, and that this node's `--outgoing-allow` lacks. That setting is
//! each machine's own, so it is in no backup. `quorate init --restore` and `quorate doctor` read the metric.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use prometheus::Registry;
use quorate_api::KeySource;
use quorate_cli::cluster::doctor::restore::FORMER_MAIL_KEY;
use quorate_service::outgoing::is_allowed;
use quorate_service::trial;
use quorate_state_machine::accounts::mail::server::GetMailServer;
use quorate_state_machine::matrix::ListAppServices;
use quorate_state_machine::moderation::checks::ListChecks;
use quorate_state_machine::{Epoch, Fatal, GetData, UserId, View};
use quorate_storage::block_in_place;
use quorate_storage::state::{RocksState, StateStore};
use reqwest::Url;
use tokio::time::{sleep, timeout};

use super::former_mail::host_in;
use super::pending::paused_hooks;
use crate::consensus::Consensus;
use crate::consensus::internal_command::query_as_root;
use crate::metrics::Register;
use crate::settings::{Current, InForce};

/// How often a node looks whether it belongs to a restored cluster.
const WAIT_EVERY: Duration = Duration::from_secs(2);
/// The pause between two checks while something is reported, and otherwise. A changed setting ends it.
const CHECK_EVERY: [Duration; 2] = [Duration::from_secs(10), Duration::from_mins(10)];
/// A name that is not resolved in this time is not reported.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);
/// Further hosts are not checked.
const HOSTS_MAX: usize = 32;

/// The kind of what needs a host, and that host.
type Needed = (&'static str, String);

pub(crate) fn spawn(
    consensus: &Arc<Consensus<RocksState>>,
    mut in_force: Current,
    registry: &Registry,
) -> prometheus::Result<()> {
    let forbidden = registry.gauges(
        "quorate_restore_forbidden",
        "1 for each address of an issuer, check, hook, bridge or SMTP server that --outgoing-allow lacks after a restore.",
        &["what", "place"],
    )?;
    let checked = registry.gauge(
        "quorate_restore_checked",
        "1 once the node has checked those addresses.",
    )?;
    let node = consensus.clone();
    let keep_checking = async move {
        while node.applied.borrow().epoch == Epoch::FIRST || trial::is_active() {
            sleep(WAIT_EVERY).await;
        }
        loop {
            let settings = in_force.get();
            let mut needed = issuers(&settings);
            // A state that cannot be read is reported by those who need it.
            needed.extend(block_in_place(|| node.state.read(receivers)).unwrap_or_default());
            needed.truncate(HOSTS_MAX);
            let found = join_all(needed.iter().map(|it| forbidden_addresses(&it.1, &settings))).await;
            forbidden.reset();
            for ((what, _), addresses) in needed.iter().zip(&found) {
                for address in addresses {
                    forbidden.with_label_values(&[*what, &address.to_string()]).set(1);
                }
            }
            checked.set(1);
            in_force
                .sleep(CHECK_EVERY[usize::from(found.iter().all(Vec::is_empty))])
                .await;
        }
    };
    consensus.spawn_until_stopping("checking the addresses after a restore", keep_checking);
    Ok(())
}

fn host_of(url: &str) -> Option<String> {
    Some(Url::parse(url).ok()?.host_str()?.trim_matches(['[', ']']).to_owned())
}

/// Only stored issuers obey `--outgoing-allow`.
fn issuers(InForce { config, service, .. }: &InForce) -> Vec<Needed> {
    let mut hosts = BTreeSet::new();
    let all = config.accounts.issuers.iter();
    for issuer in all.filter(|it| service.stored_issuers.contains(&it.issuer)) {
        if let KeySource::Url(url) = &issuer.keys {
            hosts.extend(host_of(url));
        }
        if service
            .issuers
            .get(&issuer.issuer)
            .is_some_and(|it| it.client.is_some())
        {
            hosts.extend(host_of(&issuer.issuer));
        }
    }
    hosts.into_iter().map(|host| ("issuer", host)).collect()
}

/// Returns the hosts of checks, of the present or former SMTP server, of bridges, and of root's paused hooks.
fn receivers(view: &dyn View) -> Result<Vec<Needed>, Fatal> {
    let checks = query_as_root(view, ListChecks::default())?.unwrap_or_default();
    let bridges = query_as_root(view, ListAppServices::default())?.unwrap_or_default();
    // A user's URL must not decide what the operator is advised to allow.
    let mut hooks = paused_hooks(view)?;
    hooks.retain(|(maker, _)| *maker == UserId::ROOT);
    let urls = (checks.iter().map(|it| ("check", &it.settings.endpoint.url)))
        .chain(
            bridges
                .iter()
                .filter_map(|(it, _)| Some(("bridge", it.registration.url.as_ref()?))),
        )
        .chain(hooks.iter().map(|(_, url)| ("hook", url)));
    let hosts: BTreeSet<_> = urls.filter_map(|(what, url)| Some((what, host_of(url)?))).collect();

    let key = FORMER_MAIL_KEY.to_owned();
    let command =
        query_as_root(view, GetData { key })?.and_then(|data| serde_json::from_str::<String>(&data.value).ok());
    let former = command.as_deref().and_then(host_in).map(str::to_owned);
    let present = query_as_root(view, GetMailServer)?
        .flatten()
        .map(|it| it.setting.server.host);
    Ok(present
        .or(former)
        .map(|host| ("mail", host))
        .into_iter()
        .chain(hosts)
        .collect())
}

/// Returns the addresses of a host if the node may reach none of them.
async fn forbidden_addresses(host: &str, InForce { config, service, .. }: &InForce) -> Vec<IpAddr> {
    let is_left_to_proxy = service.outgoing_proxy.as_ref().is_some_and(|it| it.resolves_names);
    if is_left_to_proxy && host.parse::<IpAddr>().is_err() {
        return Vec::new();
    }
    let Ok(Ok(found)) = timeout(RESOLVE_TIMEOUT, tokio::net::lookup_host((host, 0))).await else {
        return Vec::new();
    };
    let addresses: Vec<_> = found.map(|it| it.ip()).collect();
    match addresses
        .iter()
        .any(|it| is_allowed(*it, &config.accounts.outgoing_allowed))
    {
        true => Vec::new(),
        false => addresses,
    }
}
