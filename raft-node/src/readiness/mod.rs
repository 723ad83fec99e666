//! Decides whether this node may serve clients, and says why not.

pub(crate) mod enforcement;
mod first_version;
mod own_auth;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use quorate_storage::state::StateStore;

use self::own_auth::OwnAuth;
use crate::config::Config;
use crate::consensus::{Consensus, StateHealth};
use crate::integrity::status::Integrity;

pub(crate) struct Readiness<S: StateStore> {
    consensus: Arc<Consensus<S>>,
    integrity: Arc<Integrity>,
    pub(crate) own_auth: OwnAuth,
    /// Set while a node of a new cluster may wait for the version to rise. See `first_version`.
    may_await_version: AtomicBool,
}

impl<S: StateStore> Readiness<S> {
    pub(crate) fn new(consensus: Arc<Consensus<S>>, integrity: Arc<Integrity>, config: &Config) -> Self {
        let tail = consensus.machine.tail;
        Self {
            // Entry 0 only names the first members, so a node with a later entry has been restarted, and does not wait.
            may_await_version: tail.is_none_or(|last| last.index == 0).into(),
            consensus,
            integrity,
            own_auth: OwnAuth::new(config),
        }
    }

    pub(crate) fn check(&self) -> Result<(), String> {
        if self.consensus.stopping.is_cancelled() {
            return Err("this node is shutting down".to_owned());
        }
        self.integrity.check_usable()?;
        self.consensus.machine.stall.check()?;
        self.check_accounts()?;
        self.consensus.check_current()?;
        if self.awaits_version() {
            return Err("the new cluster has not raised its version yet".to_owned());
        }
        self.check_may_serve()
    }

    /// Returns why this node does not count as working.
    pub(crate) fn own_problem(&self) -> Option<String> {
        let applied = self.consensus.applied.borrow().log_id;
        let progress = self.consensus.pool.transfers.progress();
        let progress = progress.or_else(|| self.integrity.known().obstacle.clone());
        let stall = self.consensus.machine.stall.check();
        match (stall.and(self.integrity.check_trusted()).err(), progress) {
            (Some(data), Some(progress)) => Some(format!("{data}; {progress}")),
            (data, progress) => data
                .or(progress)
                .or_else(|| self.check_accounts().err())
                .or_else(|| self.consensus.reports.behind(applied)),
        }
    }
}
