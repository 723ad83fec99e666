//! Assembles a node from its parts and starts it: on RocksDB in a real process, and in memory in tests and in the
//! simulation.

use std::sync::Arc;

use quorate_storage::log::LogStore;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::StateStore;
use tokio_util::sync::CancellationToken;

use super::bootstrap::{bootstrap, wiped_message};
use super::join::{JoinMode, join_as};
use super::self_replacement::mark_if_id_must_change;
use super::trial;
use crate::config::Config;
use crate::consensus::events::IdRefused;
use crate::node::subjects::Subjects;
use crate::node::{NodeCore, OnDisk};
use crate::peers::server;
use crate::peers::transport::BoxListener;

pub use crate::consensus::open::{OnClusterId, Parts};

/// Starts the Raft core, the proposer, the read index task and the peer server, then bootstraps or joins a cluster if
/// necessary. Cancelling `stop_peers` stops the peer server.
pub async fn start<L: LogStore, S: StateStore>(
    config: &Config,
    peer_listener: BoxListener,
    parts: Parts<L, S>,
    stop_peers: CancellationToken,
) -> anyhow::Result<Arc<NodeCore<S>>> {
    start_in(None, JoinMode::Added, config, peer_listener, parts, stop_peers).await
}

/// Like [`start`], also for a node with a data directory.
pub(crate) async fn start_in<L: LogStore, S: StateStore>(
    on_disk: Option<&OnDisk>,
    joining: JoinMode,
    config: &Config,
    peer_listener: BoxListener,
    parts: Parts<L, S>,
    stop_peers: CancellationToken,
) -> anyhow::Result<Arc<NodeCore<S>>> {
    if let Some(on_disk) = on_disk.filter(|it| NodeDir::is_trial_in(it.dir.path())) {
        trial::enter(config, on_disk.options.metrics_addr)?;
    }
    let subjects = Subjects::build(config, &parts, on_disk).await?;
    if matches!(joining, JoinMode::AtOwnAddress | JoinMode::Enrolled { .. }) && !config.join.is_empty() {
        subjects.consensus.expect_rejoin();
    }
    subjects.start(config, &parts);
    let (consensus, node) = (subjects.consensus.clone(), Arc::new(NodeCore::new(subjects)));

    let (id, store_id, notified) = (config.id, parts.store_id, consensus.clone());
    let peers = server::accept(peer_listener, node.clone(), stop_peers, move |wiped| {
        notified.exit_for_refused_id(wiped_message(id, store_id, wiped.told_by, wiped.known));
    });
    consensus.spawn("the peer server", peers);

    let (starting, config, on_cluster_id) = (node.clone(), config.clone(), parts.on_cluster_id);
    tokio::spawn(async move {
        let (own, token, tls) = (config.own_member(), config.root_token(), &config.tls);
        let started = match config.join.is_empty() {
            true => bootstrap(starting, &config.initial_cluster).await,
            false => join_as(joining, &consensus, own, &config.join, token, tls, on_cluster_id).await,
        };
        // Ignore a startup error if this node is barred from the cluster. In that case the Raft core was stopped on
        // purpose, and the real reason is reported elsewhere.
        if let (Err(error), Ok(())) = (started, consensus.book.confirmations.check()) {
            match error.downcast() {
                Ok(IdRefused(reason)) => consensus.exit_for_refused_id(reason),
                Err(error) => (consensus.on_fatal)(format!("{:#}", mark_if_id_must_change(&config.data_dir, error))),
            }
        }
    });
    Ok(node)
}
