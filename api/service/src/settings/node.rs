//! The interface through which the service checks and lists the cluster's settings.

use std::time::Instant;

use futures::future::BoxFuture;
use quorate_client::wire::ClusterSettings;
use quorate_state_machine::Revision;
use quorate_state_machine::settings::{Changes, Values};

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
    pub new_keys: Vec<NewKeys>,
}

/// A URL from which the cluster has not fetched an issuer's keys before.
#[derive(Debug)]
pub struct NewKeys {
    pub issuer: String,
    pub url: String,
    /// Whether the URL is that of a discovery document.
    pub is_discovery: bool,
}

#[derive(Debug, Default)]
pub struct Comparison {
    /// The settings that all nodes agree on, in groups that must be stored together. A group may need earlier ones.
    pub agreed: Vec<Changes>,
    /// The names of the other settings.
    pub differing: Vec<String>,
}
