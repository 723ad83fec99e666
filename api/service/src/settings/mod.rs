//! The settings that can change while the node runs (docs/adr/0052-settings-of-the-cluster.md).
//!
//! The node parses them, and calls [`Service::change_settings`]. A request reads them with [`Service::settings`], which
//! takes no lock. [`changing`] checks and stores new values.

pub mod changing;

use std::sync::Arc;
use std::time::Instant;

use futures::future::BoxFuture;
use quorate_client::wire::ClusterSettings;
use quorate_state_machine::Revision;
use quorate_state_machine::settings::{Changes, Values};

use crate::auth::accounts::Accounts;
use crate::auth::issuers::{Issuer, IssuerOptions, Issuers};
use crate::config::{Limits, ServiceOptions};
use crate::service::Service;
use crate::turn::TurnServers;

/// The values that are in force. The fields of [`Service`] with these names keep the values of its start.
pub struct Settings {
    pub sign_up_open: bool,
    pub session_ttl_ms: u64,
    pub cors_origins: Vec<String>,
    pub public_url: Option<String>,
    pub support_page: Option<String>,
    pub turn: TurnServers,
    /// Only the limits on files and on the rate of users change.
    pub limits: Limits,
    pub issuers: Issuers,
}

impl Settings {
    pub(crate) fn new(limits: &Limits, accounts: &Accounts, options: &ServiceOptions, issuers: Issuers) -> Self {
        Self {
            sign_up_open: accounts.sign_up_open,
            session_ttl_ms: accounts.session_ttl_ms,
            cors_origins: accounts.cors_origins.clone(),
            public_url: options.public_url.clone(),
            support_page: options.support_page.clone(),
            turn: options.turn.clone(),
            limits: limits.clone(),
            issuers,
        }
    }
}

impl Service {
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.load_full()
    }

    /// Puts new values in force. Unchanged issuers keep their cached keys, and unchanged rates keep their counts.
    pub fn change_settings(&self, limits: &Limits, accounts: &Accounts, options: &ServiceOptions) {
        let before = self.settings();
        let issuers = before.issuers.changed(&accounts.issuers, options, &self.outgoing);
        let rate = |limits: &Limits| (limits.user_requests_per_s, limits.user_requests_burst);
        if rate(limits) != rate(&before.limits) {
            self.user_rate.change(limits);
        }
        self.sign_ins.change(options.sign_in_rate);
        self.push.change_contact(accounts.push_contact.clone());
        let settings = Settings::new(limits, accounts, options, issuers);
        self.settings.store(Arc::new(settings));
    }
}

/// What only the node knows: the parsers of its flags, and the other nodes.
pub trait NodeSettings: Send + Sync {
    /// Checks the requested changes against the stored values. The error is for the operator.
    fn prepare(&self, stored: &Values, asked: &Changes) -> Result<Prepared, String>;

    /// Lists the settings, after each node that answers has put those of revision `rev` in force.
    fn list<'a>(&'a self, stored: &'a Values, rev: Revision, deadline: Instant) -> BoxFuture<'a, ClusterSettings>;

    /// Compares the settings that the nodes have in their own flags and files. Fails unless all nodes answer.
    fn compare(&self, deadline: Instant) -> BoxFuture<'_, Result<Comparison, String>>;
}

#[derive(Debug, Default)]
pub struct Prepared {
    /// The changes in the form in which they are stored.
    pub changes: Changes,
    /// The issuers that have a new source of keys.
    pub new_issuers: Vec<(Issuer, IssuerOptions)>,
}

#[derive(Debug, Default)]
pub struct Comparison {
    /// The settings that all nodes agree on, in groups that must be stored together. A group may need earlier ones.
    pub agreed: Vec<Changes>,
    /// The names of the other settings.
    pub differing: Vec<String>,
}
