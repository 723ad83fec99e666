//! Asks all nodes which settings they have of their own, for `quorate setting list` and `adopt`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::future::{BoxFuture, join_all};
use quorate_client::wire::{ClusterSetting, ClusterSettings, SettingOverride};
use quorate_service::settings::node::{Comparison, NodeSettings, Prepared};
use quorate_state_machine::Revision;
use quorate_state_machine::engine::version::too_low;
use quorate_state_machine::settings::{Changes, SETTINGS, Values};
use quorate_storage::state::StateStore;
use sha2::{Digest, Sha256};

use super::{Settings, names};
use crate::peers::frame::{Purpose, Reply, Request};

/// How long a node waits to apply the change that it is asked about.
const APPLY_TIMEOUT: Duration = Duration::from_secs(1);
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// The fields of [`Reply::Settings`].
struct Report {
    own: BTreeMap<String, (String, [u8; 32])>,
    unused: BTreeMap<String, String>,
}

impl<S: StateStore> Settings<S> {
    /// Answers [`Request::Settings`], after it has put the settings of that revision in force.
    pub(crate) async fn reply(&self, revision: u64) -> Reply {
        let mut applied = self.consensus.applied.clone();
        let has_applied = async { applied.wait_for(|it| it.revision.0 >= revision).await.is_ok() };
        if tokio::time::timeout(APPLY_TIMEOUT, has_applied).await != Ok(true) {
            return Reply::Stopped("this node has not applied the settings yet".to_owned());
        }
        self.refresh();
        let own = self.parser.iter().flat_map(|parser| &parser.0.own().0);
        let own = own.map(|(name, value)| {
            (
                name.clone(),
                (names::redacted(name, value), Sha256::digest(value).into()),
            )
        });
        Reply::Settings {
            own: own.collect(),
            unused: self.seen().unused.0.clone(),
        }
    }

    /// Returns the reports by node, and the nodes that sent none.
    async fn poll(&self, Revision(revision): Revision, deadline: Instant) -> (BTreeMap<u64, Report>, Vec<u64>) {
        let within = REPLY_TIMEOUT.min(deadline.saturating_duration_since(Instant::now()));
        let (book, pool) = (&self.consensus.book, &self.consensus.pool);
        let asked = book.members().into_keys().map(|id| async move {
            let request = Request::Settings { revision };
            let reply = match id == book.id {
                true => Some(self.reply(revision).await),
                // An older build could not decode the request.
                false if self.consensus.version() < SETTINGS => None,
                false => pool.call(id, Purpose::Forward, request, within).await.ok(),
            };
            (id, reply)
        });
        let (mut reports, mut silent) = (BTreeMap::new(), Vec::new());
        for (id, reply) in join_all(asked).await {
            match reply {
                Some(Reply::Settings { own, unused }) => drop(reports.insert(id, Report { own, unused })),
                _ => silent.push(id),
            }
        }
        (reports, silent)
    }

    fn describe(&self, name: &str, stored: &Values, reports: &BTreeMap<u64, Report>) -> ClusterSetting {
        let mut setting = ClusterSetting::default();
        setting.name = name.to_owned();
        setting.value = stored.0.get(name).map(|value| names::redacted(name, value));
        setting.default = self.parser.as_ref().and_then(|parser| parser.0.default_of(name));
        for (node, report) in reports {
            let mut it = SettingOverride::default();
            it.node = *node;
            it.value = report.own.get(name).map(|(shown, _)| shown.clone());
            it.reason = report.unused.get(name).cloned();
            if it.value.is_some() || it.reason.is_some() {
                setting.overrides.push(it);
            }
        }
        setting
    }
}

impl<S: StateStore> NodeSettings for Settings<S> {
    fn prepare(&self, stored: &Values, asked: &Changes) -> Result<Prepared, String> {
        let parser = self.parser.as_ref().ok_or("this program cannot parse settings")?;
        parser.0.prepare(stored, asked, &self.start)
    }

    fn list<'a>(&'a self, stored: &'a Values, rev: Revision, deadline: Instant) -> BoxFuture<'a, ClusterSettings> {
        Box::pin(async move {
            let (reports, silent) = self.poll(rev, deadline).await;
            let own = reports.values().flat_map(|report| report.own.keys());
            let mut others: BTreeSet<&str> = stored.0.keys().chain(own).map(String::as_str).collect();
            let known: Vec<&str> = names::all().collect();
            others.retain(|name| !known.contains(name));
            let all = known.into_iter().chain(others);
            let mut listed = ClusterSettings::default();
            listed.settings = all.map(|name| self.describe(name, stored, &reports)).collect();
            listed.silent_nodes = silent;
            listed
        })
    }

    fn compare(&self, deadline: Instant) -> BoxFuture<'_, Result<Comparison, String>> {
        Box::pin(async move {
            if self.consensus.version() < SETTINGS {
                return Err(too_low("this", SETTINGS, self.consensus.version()));
            }
            let (reports, silent) = self.poll(Revision(0), deadline).await;
            if let Some(id) = silent.first() {
                return Err(format!("node {id} did not answer: all nodes must run"));
            }
            let is_agreed = |name: &str| {
                names::group_of(name).into_iter().all(|name| {
                    let values: BTreeSet<_> = reports.values().map(|report| report.own.get(name)).collect();
                    values.len() == 1
                })
            };
            let mut own = self.parser.as_ref().map(|it| it.0.own().clone()).unwrap_or_default();
            own.0.retain(|name, _| is_agreed(name));
            // A stored setting of the group that the nodes lack must not come into force when they lose their own.
            let whole = |group: Values| {
                let names = group.0.keys().flat_map(|name| names::group_of(name));
                let values = names.map(|name| (name.to_owned(), group.0.get(name).cloned()));
                Values(values.collect())
            };
            let all: BTreeSet<&String> = reports.values().flat_map(|report| report.own.keys()).collect();
            Ok(Comparison {
                agreed: names::in_groups(&own).into_iter().map(whole).collect(),
                differing: all.into_iter().filter(|name| !is_agreed(name)).cloned().collect(),
            })
        })
    }
}
