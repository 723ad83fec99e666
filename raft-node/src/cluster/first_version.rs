//! Keeps the nodes of a new cluster from being ready until its version has risen.
//!
//! A new cluster begins at version 1, or at the version of its backup. The leader raises that within some tenths of a
//! second. A request that came earlier could be refused, or be answered by the rules of the old version.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use quorate_storage::log::LogId;
use quorate_storage::state::StateStore;

use crate::node::NodeCore;

/// How long a node waits for the version once it knows a leader. A silent member holds the version back, and a majority
/// must be able to serve without it.
const WAIT_MAX: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Whether the node still waits for the version of its new cluster.
#[derive(Debug)]
pub(crate) struct FirstVersion(AtomicBool);

impl FirstVersion {
    /// `tail` is the last entry that the log had at the start. Entry 0 only names the first members, so a node with a
    /// later entry has been restarted, and does not wait.
    pub(crate) fn new(tail: Option<LogId>) -> Self {
        Self(tail.is_none_or(|last| last.index == 0).into())
    }
}

impl<S: StateStore> NodeCore<S> {
    pub(crate) fn check_first_version(&self) -> Result<(), String> {
        match self.awaits_first_version() {
            true => Err("the new cluster has not raised its version yet".to_owned()),
            false => Ok(()),
        }
    }

    fn awaits_first_version(&self) -> bool {
        self.first_version.0.load(Ordering::Relaxed) && self.applied.borrow().version < self.versions.max
    }

    /// Returns false if an operator holds the version, or if a member's build supports no higher one.
    async fn may_version_rise(&self) -> bool {
        let poll = self.poll_members().await;
        let version = self.applied.borrow().version;
        poll.values().flatten().all(|member| member.versions.max > version) && !self.is_upgrade_held()
    }
}

/// Ends the wait if the version will not rise, or after [`WAIT_MAX`].
pub(crate) async fn limit_wait_for_version<S: StateStore>(core: Arc<NodeCore<S>>) {
    while core.awaits_first_version() && core.live_leader().is_none() {
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    let settled = async {
        while core.awaits_first_version() && core.may_version_rise().await {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    if tokio::time::timeout(WAIT_MAX, settled).await.is_err() {
        let version = core.applied.borrow().version;
        tracing::warn!(version, "the node stops waiting for the cluster version to rise");
    }
    core.first_version.0.store(false, Ordering::Relaxed);
}
