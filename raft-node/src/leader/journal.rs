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

use super::LeaderTask;
use crate::audit::delete_stale_cursors;
use crate::config::Config;
use crate::consensus::Consensus;
use crate::consensus::internal_command::{INTERNAL_REQUEST_ID, internal_command};
use crate::settings::Current;

pub use super::with_core::keep_journal_bounded;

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

impl JournalBounds {
    pub(crate) fn of(config: &Config) -> Self {
        Self {
            age_max: Duration::from_secs(config.journal_age_max_s),
            changes_max: config.journal_changes_max,
        }
    }

    fn check_interval(self) -> Duration {
        CHECK_INTERVAL.min(self.age_max / 8)
    }
}

/// Keeps the journal within the bounds that are in force.
pub(crate) struct KeepJournal(pub(crate) Current);

impl<S: StateStore> LeaderTask<S> for KeepJournal {
    async fn pause(&mut self, _: &Consensus<S>) {
        let interval = JournalBounds::of(&self.0.get().config).check_interval();
        self.0.sleep(interval).await;
    }

    async fn turn(&mut self, consensus: &Arc<Consensus<S>>) -> bool {
        let mut bounds = JournalBounds::of(&self.0.get().config);
        bounds.turn(consensus).await
    }
}

impl<S: StateStore> LeaderTask<S> for JournalBounds {
    async fn pause(&mut self, _: &Consensus<S>) {
        tokio::time::sleep(self.check_interval()).await;
    }

    async fn turn(&mut self, consensus: &Arc<Consensus<S>>) -> bool {
        trim_journal(consensus, *self).await;
        if let Err(error) = delete_stale_cursors(consensus).await {
            (consensus.on_fatal)(error.to_string());
        }
        false
    }
}

async fn trim_journal<S: StateStore>(consensus: &Consensus<S>, bounds: JournalBounds) {
    let age_max_ms = u64::try_from(bounds.age_max.as_millis()).unwrap_or(u64::MAX);
    let before_ms = consensus.estimated_ms().saturating_sub(age_max_ms);
    let target =
        consensus.scan_or_stop(|view| journal::trim_target(view, SpaceId::MAIN, before_ms, bounds.changes_max));
    let Some(Some(through)) = target else { return };
    let command = internal_command(Command::TrimJournal(TrimJournal { through }), INTERNAL_REQUEST_ID).encode();
    let deadline = Instant::now() + TRIM_TIMEOUT;
    match consensus.proposer.propose(command.into(), deadline).await {
        Ok(_) => tracing::debug!(%through, "the journal was trimmed"),
        Err(error) => tracing::debug!(?error, "failed to trim the journal of recent changes"),
    }
}
