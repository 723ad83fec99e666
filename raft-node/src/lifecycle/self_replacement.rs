//! `--replace-if-empty`: a node whose directory is empty replaces the member at its own address, under a new id. This
//! is for pods and containers that restart with the same name and settings after losing their disk.
//!
//! The node only requests the change. The leader makes it as for `quorate node replace`: with a majority, and one
//! change at a time.

use std::path::Path;

use anyhow::{Context, bail};
use quorate_client::wire::{Cluster, ClusterNode};
use quorate_storage::node_dir::{NodeDir, OfflineDir};

use crate::config::{Config, ID_STEP};
use crate::consensus::events::IdRefused;
use crate::peers::client_urls::{fetch_cluster_views, other_urls};

/// A marker file in the data directory: the cluster refused the node's id at its last start.
const ID_REFUSED: &str = "ID_REFUSED";
/// A marker file in the data directory: the node took a new id, and then found no cluster to join.
const NO_CLUSTER: &str = "NO_CLUSTER";

/// The error for a node that took a new id, although the other nodes are waiting for it under its configured id to
/// bootstrap a new cluster. This happens if the cluster that refused the configured id is gone, or was a different
/// cluster.
#[derive(Debug, thiserror::Error)]
#[error(
    "this node has taken a new id to rejoin its cluster, but all other nodes are waiting to begin a \
 new cluster"
)]
pub(crate) struct NoCluster;

/// Chooses the node's id and returns the updated configuration. With a new id, the node joins instead of bootstrapping.
///
/// A node that cannot reach the cluster now starts under its configured id. Its peers then refuse it,
/// [`mark_if_id_must_change`] marks its directory, and the next start takes a new id. A directory without that marker
/// keeps its id, because it may belong to a member that its leader has not contacted yet.
pub(crate) async fn choose_id(config: Config) -> anyhow::Result<Config> {
    let others = other_urls(&config);
    let marks = [ID_REFUSED, NO_CLUSTER].map(|name| config.data_dir.join(name));
    let [is_refused, has_no_cluster] = marks.each_ref().map(|mark| mark.exists());
    let (mut refused, mut is_empty) = (None, true);
    if let Some(held) = OfflineDir::hold(&config.data_dir)? {
        let id = held.identity.node_id;
        is_empty = (is_refused || has_no_cluster) && held.clear_if_empty()?;
        refused = (is_empty && is_refused).then_some(id);
    }
    for mark in marks.iter().filter(|mark| mark.exists()) {
        std::fs::remove_file(mark).with_context(|| format!("failed to remove {}", mark.display()))?;
    }
    if !is_empty {
        return Ok(keep_id(config));
    }
    let Some(spent) = member_at_own_address(&config, &others).await?.max(refused) else {
        return Ok(config);
    };
    let id = config.id + (spent.saturating_sub(config.id) / ID_STEP + 1) * ID_STEP;
    tracing::warn!(
        configured = config.id,
        id,
        "this node has a new id, because its earlier data is gone"
    );
    Ok(with_id(config, id))
}

/// Returns the configuration with the id that an earlier start has taken. That needs no flag, because the operator may
/// have gone back to the settings from before the replacement.
pub(crate) fn keep_id(config: Config) -> Config {
    match successor_in_directory(&config) {
        Some(id) => with_id(config, id),
        None => config,
    }
}

fn with_id(mut config: Config, id: u64) -> Config {
    config.join = other_urls(&config);
    config.id = id;
    config.initial_cluster.clear();
    config
}

/// If the node stopped because it needs another id, writes a marker file and adds advice to the error.
pub(crate) fn mark_if_id_must_change(data_dir: &Path, error: anyhow::Error) -> anyhow::Error {
    let (mark, next_id) = match (error.is::<IdRefused>(), error.is::<NoCluster>()) {
        (true, _) => (ID_REFUSED, "a new id"),
        (_, true) => (NO_CLUSTER, "its configured id"),
        _ => return error,
    };
    match std::fs::write(data_dir.join(mark), error.to_string()) {
        Ok(()) => error.context(format!(
            "disable this node if it is no longer needed. Otherwise start it again: if its directory holds no data, it \
             then takes {next_id}"
        )),
        Err(cause) => error.context(format!("failed to record that this node needs {next_id}: {cause}")),
    }
}

/// Checks that `--replace-if-empty` is compatible with the other settings.
pub fn check(config: &Config) -> anyhow::Result<()> {
    if config.initial_cluster.len() < 3 && config.join.is_empty() {
        bail!("replace-if-empty: this setting needs an --initial-cluster of at least three nodes, or --join");
    }
    if config.tls.peer.is_some() {
        bail!(
            "replace-if-empty: this setting cannot be used with --peer-tls-cert, because a new node id needs \
             a new certificate: use --keys-dir"
        );
    }
    Ok(())
}

/// Returns the id that an earlier start took in place of the configured one, if the data directory has such an id.
pub fn successor_in_directory(config: &Config) -> Option<u64> {
    NodeDir::node_id_in(&config.data_dir).filter(|id| is_successor(config, *id))
}

/// Returns whether a node can get this id by replacing itself. An operator may also have chosen it.
#[doc(hidden)]
pub fn may_have_replaced_itself(id: u64) -> bool {
    id > ID_STEP
}

fn is_successor(config: &Config, id: u64) -> bool {
    id > config.id && (id - config.id).is_multiple_of(ID_STEP)
}

/// Returns the greatest member id at this node's peer address, or `None` if there is none or no cluster answers.
async fn member_at_own_address(config: &Config, urls: &[String]) -> anyhow::Result<Option<u64>> {
    let answers = fetch_cluster_views(urls, config.root_token(), &config.tls).await?;
    let members = answers.into_iter().flat_map(|cluster| cluster.nodes);
    let at_own_address = members.filter(|member| member.peer_addr == config.advertise_peer_addr);
    // Before the first start with --join, an operator may have added this node, or may want it to replace another one.
    let has_run_here = |member: &ClusterNode| {
        config.join.is_empty() || is_successor(config, member.id) || member.id == config.id && member.role == "voter"
    };
    Ok(at_own_address.filter(has_run_here).map(|member| member.id).max())
}

/// Returns the ids of the other members that have this peer address: the voter, and an unreachable learner left by an
/// earlier attempt to replace that voter.
pub(crate) fn predecessors(cluster: &Cluster, id: u64, peer_addr: &str) -> (Option<u64>, Option<u64>) {
    let is_other = |node: &&ClusterNode| node.id != id && node.peer_addr == peer_addr;
    let others = || cluster.nodes.iter().filter(is_other);
    let voter = others().find(|node| node.role == "voter");
    let learner = others().find(|node| node.role == "learner" && node.state == "unreachable");
    (voter.map(|node| node.id), learner.map(|node| node.id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refused_id_marks_the_directory() {
        let dir = tempfile::tempdir().unwrap();
        let marks = |error: anyhow::Error| {
            drop(mark_if_id_must_change(dir.path(), error));
            dir.path().join(ID_REFUSED).exists()
        };
        assert!(!marks(anyhow::anyhow!("a file was removed from the directory")));
        assert!(marks(IdRefused("any words".to_owned()).into()));
    }
}
