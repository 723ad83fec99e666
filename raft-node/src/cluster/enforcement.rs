//! Keeps a node without accounts from serving a cluster that has them. Such a node would treat everybody as root.
//!
//! The node still replicates and votes, so a wrong setting on two nodes does not stop the third.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use quorate_state_machine::enforcement::{self, EnforcementRow, NoteAccounts};
use quorate_state_machine::engine::version::REQUIRED_ACCOUNTS;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::config::Config;
use crate::node::NodeCore;
use crate::peers::frame::{PROTOCOL_INTEGRITY, Reply, Request};
use crate::raft::internal_command::{INTERNAL_REQUEST_ID, internal_command};
use crate::raft::membership::MembershipRecord;

const INTERVAL: Duration = Duration::from_millis(500);
/// The interval until accounts are required. A new cluster must get there before a wrong node can join it.
const FIRST_INTERVAL: Duration = Duration::from_millis(100);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

const REFUSAL: &str = "it runs without `--auth on`, and its cluster requires accounts. Restart it with that setting. To \
                       turn accounts off, first run `quorate auth off` at a node that has them on";

/// How this node was set up.
#[derive(Debug)]
pub(crate) struct Enforcement {
    pub(crate) has_accounts: bool,
    is_on_loopback: bool,
    has_joined: bool,
    /// Set once the node is up to date and may serve, so that a request needs no read of the state.
    is_cleared: AtomicBool,
}

impl Enforcement {
    pub(crate) fn new(config: &Config) -> Self {
        Self {
            has_accounts: config.accounts.enforced,
            is_on_loopback: config.client_addr.ip().is_loopback(),
            has_joined: !config.join.is_empty(),
            is_cleared: AtomicBool::new(false),
        }
    }

    fn needs_no_check(&self) -> bool {
        self.has_accounts || self.is_cleared.load(Ordering::Relaxed)
    }
}

impl<S: StateStore> NodeCore<S> {
    /// Returns why this node must not serve clients now.
    pub(crate) fn check_may_serve(&self) -> Result<(), String> {
        // A node without its state refuses all requests anyway, and says why.
        if self.enforcement.needs_no_check() || self.integrity.lacks_state {
            return Ok(());
        }
        // The entry that adds a node comes after the one that requires accounts, so this must be checked first.
        if self.enforcement.has_joined && !self.has_applied_own_join() {
            return Err("it is still joining the cluster".to_owned());
        }
        self.check_accounts()
    }

    /// Fails if the cluster requires accounts of this node, as far as it has applied the log.
    pub(crate) fn check_accounts(&self) -> Result<(), String> {
        if self.enforcement.needs_no_check() {
            return Ok(());
        }
        match self
            .state
            .read(enforcement::current)
            .map_err(|error| error.to_string())?
        {
            EnforcementRow::Optional | EnforcementRow::Waived => Ok(()),
            EnforcementRow::Inherited if self.enforcement.is_on_loopback => Ok(()),
            EnforcementRow::Required | EnforcementRow::Inherited => Err(REFUSAL.to_owned()),
        }
    }

    fn has_applied_own_join(&self) -> bool {
        let applied = self.state.applied().ok();
        let record = applied.and_then(|applied| MembershipRecord::decode(&applied.membership).ok());
        record.is_some_and(|record| record.stored.membership().get_node(&self.book.id).is_some())
    }

    /// Returns whether all members have accounts on, or `None` if that depends on a voter that does not answer.
    async fn are_all_accounts_on(&self) -> Option<bool> {
        let ask = |id| async move {
            if id == self.book.id {
                return Some(self.enforcement.has_accounts);
            }
            let within = self.poll_timeout();
            match self
                .pool
                .call_if_supported(id, PROTOCOL_INTEGRITY, Request::HasAccounts, within)
                .await
            {
                Ok(Some(Reply::HasAccounts(is_on))) => Some(is_on),
                // A read replica may be gone for good.
                _ => self.book.is_replica(id).then_some(true),
            }
        };
        let answers = join_all(self.book.members().into_keys().map(ask)).await;
        match answers.contains(&Some(false)) {
            true => Some(false),
            false => answers.iter().all(Option::is_some).then_some(true),
        }
    }

    /// Tells the cluster whether all nodes have accounts on, if that changes what it requires.
    async fn note_accounts(&self, row: EnforcementRow) {
        let can_change =
            row == EnforcementRow::Waived || row != EnforcementRow::Required && self.enforcement.has_accounts;
        if can_change
            && self.applied.borrow().version >= REQUIRED_ACCOUNTS
            && let Some(are_all_on) = self.are_all_accounts_on().await
            && row.after_poll(are_all_on) != row
        {
            let command = internal_command(NoteAccounts { are_all_on }.into(), INTERNAL_REQUEST_ID).encode();
            let noted = self
                .proposer
                .propose(command.into(), Instant::now() + PROPOSE_TIMEOUT)
                .await;
            if are_all_on && noted.is_ok() {
                tracing::info!("all nodes have accounts on, so the cluster requires them from now on");
            }
        }
    }
}

/// Follows what the cluster requires. The leader also keeps that up to date.
pub(crate) async fn follow_enforcement<S: StateStore>(core: Arc<NodeCore<S>>) {
    let (mut row, mut read_at) = (EnforcementRow::Optional, None);
    let (is_cleared, mut was_refused) = (&core.enforcement.is_cleared, false);
    while !core.stopping.is_cancelled() {
        let applied = core.applied.borrow().log_id;
        // Without new entries the state is not read, because each read slows compactions down for a moment.
        if std::mem::replace(&mut read_at, applied) != applied {
            // An unreadable state is reported by whoever needs it next.
            row = core
                .state
                .read(enforcement::current)
                .unwrap_or(EnforcementRow::Required);
            is_cleared.store(false, Ordering::Relaxed);
        }
        if !core.enforcement.needs_no_check() {
            is_cleared.store(core.readiness().is_ok(), Ordering::Relaxed);
        }
        let refusal = core.check_accounts().err();
        if let Some(why) = refusal.as_ref().filter(|_| !was_refused) {
            tracing::error!("this node serves no clients: {why}");
        }
        was_refused = refusal.is_some();
        if core.leads() {
            core.note_accounts(row).await;
        }
        let is_first = core.enforcement.has_accounts && row == EnforcementRow::Optional;
        tokio::time::sleep(if is_first { FIRST_INTERVAL } else { INTERVAL }).await;
    }
}
