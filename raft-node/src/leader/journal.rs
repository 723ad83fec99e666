//! Limits the size and age of the journal, the stored list of recent changes that clients follow (see
//! `quorate_state_machine::feeds::journal`).
//!
//! The leader proposes how far to trim the journal. All nodes remove the same changes when they apply that command,
//! regardless of their own settings.

use std::sync::Arc;
use std::time::Duration;

use quorate_state_machine::feeds::journal;
use quorate_state_machine::{Command, SpaceId, TrimJournal};
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::node::NodeCore;
use crate::raft::internal_command::{INTERNAL_REQUEST_ID, internal_command};

/// How often the leader checks whether the journal of recent changes exceeds its limits. A check costs about thirty
/// reads.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// A proposal that is not committed within this time is repeated at the next check.
const TRIM_TIMEOUT: Duration = Duration::from_secs(5);

/// How much of the journal of recent changes is kept. A client that falls further behind cannot resume, and must start
/// over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JournalBounds {
    /// The maximum age of a change, measured on the replicated clock.
    pub age_max: Duration,
    pub changes_max: u64,
}

/// Regularly removes the oldest entries from the journal of recent changes, whenever this node is the leader.
pub async fn keep_journal_bounded<S: StateStore>(core: Arc<NodeCore<S>>, bounds: JournalBounds) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL.min(bounds.age_max / 8)).await;
        if core.leads() {
            core.trim_journal(bounds).await;
            if let Err(error) = core.delete_stale_audit_cursors().await {
                (core.on_fatal)(error.to_string());
            }
        }
    }
}

impl<S: StateStore> NodeCore<S> {
    async fn trim_journal(&self, bounds: JournalBounds) {
        let age_max_ms = u64::try_from(bounds.age_max.as_millis()).unwrap_or(u64::MAX);
        let before_ms = self.applied.borrow().estimated_ms().saturating_sub(age_max_ms);
        let target = self.scan_or_stop(|view| journal::trim_target(view, SpaceId::MAIN, before_ms, bounds.changes_max));
        let Some(Some(through)) = target else { return };
        let command = internal_command(Command::TrimJournal(TrimJournal { through }), INTERNAL_REQUEST_ID).encode();
        match self
            .proposer
            .propose(command.into(), Instant::now() + TRIM_TIMEOUT)
            .await
        {
            Ok(_) => tracing::debug!(%through, "the journal was trimmed"),
            Err(error) => tracing::debug!(?error, "failed to trim the journal of recent changes"),
        }
    }
}
