//! Reacts to events of the Raft core: membership changes, removed nodes, and the core stopping.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use openraft::async_runtime::WatchReceiver;
use quorate_storage::state::StateStore;

use crate::lifecycle::bootstrap::cluster_id_of;
use crate::lifecycle::start::OnClusterId;
use crate::node::NodeCore;
use crate::raft::types::StoredMembership;

/// Keeps the member list equal to the effective membership, and stores the cluster id once it is known.
pub(crate) async fn follow_membership<S: StateStore>(core: Arc<NodeCore<S>>, on_cluster_id: OnClusterId) {
    let mut metrics = core.server_changes.clone();
    let mut stored = core.book.cluster_id();
    loop {
        let (effective, committed) = {
            let metrics = metrics.borrow_and_update();
            (
                metrics.membership_config.clone(),
                metrics.committed_membership_config.clone(),
            )
        };
        core.book.set_members(effective.membership());
        if stored.is_none() {
            match learn_cluster_id(&core, &committed, &on_cluster_id) {
                Ok(learned) => stored = learned,
                Err(error) => (core.on_fatal)(format!("failed to store the cluster's id: {error:#}")),
            }
        }
        if metrics.changed().await.is_err() {
            return;
        }
    }
}

/// Stores the cluster id, but only once a membership is committed. An uncommitted membership may be lost in a crash,
/// and a store with a cluster id but no data would never be initialised.
///
/// The id is derived from the cluster's first membership entry. A node that never received that entry uses the id that
/// it learned from a peer.
fn learn_cluster_id<S: StateStore>(
    core: &NodeCore<S>,
    committed: &StoredMembership,
    on_cluster_id: &OnClusterId,
) -> anyhow::Result<Option<String>> {
    if committed.log_id().is_none() {
        return Ok(None);
    }
    let Some(cluster_id) = cluster_id_of(committed).or_else(|| core.book.cluster_id()) else {
        return Ok(None);
    };
    on_cluster_id(&cluster_id)?;
    tracing::info!(%cluster_id, "this node belongs to a cluster now");
    core.book.set_cluster_id(cluster_id.clone());
    Ok(Some(cluster_id))
}

/// Records removed nodes in the member list. Stops this node if it is one of them.
pub(crate) async fn follow_removals<S: StateStore>(core: Arc<NodeCore<S>>) {
    let mut removed = core.removed.clone();
    loop {
        let now = removed.borrow_and_update().clone();
        if now.contains_key(&core.book.id) {
            core.exit_for_refused_id(removed_message(core.book.id, core.book.id));
        }
        core.book.set_removed(now);
        if removed.changed().await.is_err() {
            return;
        }
    }
}

/// The cluster permanently refuses this node's id, because the id was removed or belongs to another data directory.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct IdRefused(pub(crate) String);

impl<S: StateStore> NodeCore<S> {
    /// Stops the node with an [`IdRefused`] error.
    pub(crate) fn exit_for_refused_id(&self, reason: String) {
        self.is_id_refused.store(true, Ordering::Release);
        (self.on_fatal)(reason);
    }

    /// Returns the error that the node exits with after its fatal hook was called with `reason`.
    pub(crate) fn fatal_error(&self, reason: String) -> anyhow::Error {
        match self.is_id_refused.load(Ordering::Acquire) {
            true => IdRefused(reason).into(),
            false => anyhow::Error::msg(reason),
        }
    }
}

/// Returns the error message for a node that was removed from its cluster.
pub(crate) fn removed_message(id: u64, told_by: u64) -> String {
    let source = if told_by == id {
        "its log says so".to_owned()
    } else {
        format!("node {told_by} says so")
    };
    format!(
        "node {id} was removed from the cluster ({source}). Its id is never used again: delete its data directory, and \
         start a node with a new id and --join to add one"
    )
}

/// Ends the process when the Raft core fails, because the node can then answer nothing correctly. The scripts or the
/// service manager restart it.
pub(crate) async fn watch_core<S: StateStore>(core: Arc<NodeCore<S>>) {
    // Detect the end of the Raft core by waiting for a metrics channel to close. Use `server_changes`, because the
    // channel that has `running_state` would wake this task at every step of the core.
    let mut server = core.server_changes.clone();
    while server.changed().await.is_ok() {}
    let reason = match &core.raft.metrics().borrow_watched().running_state {
        Err(error) => format!("the Raft core has stopped: {error}"),
        Ok(()) => "the Raft core has stopped unexpectedly".to_owned(),
    };
    if !core.stopping.is_cancelled() {
        (core.on_fatal)(reason);
    }
}
