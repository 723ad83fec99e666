//! Frees the quota of deleted files once they have left the disks, and removes unused files early if a disk is low.

use std::time::Duration;

use futures::future::join_all;
use quorate_state_machine::SpaceId;
use quorate_state_machine::chat::files::deleted::FreeFileSpace;
use quorate_state_machine::engine::version::PROMPT_FILE_REMOVAL;
use quorate_storage::state::StateStore;

use crate::node::NodeCore;
use crate::peers::integrity::{IntegrityReply, IntegrityRequest};

/// It is long, because a node that serves a backup is busy.
const REPLY_TIMEOUT: Duration = Duration::from_secs(3);

impl<S: StateStore> NodeCore<S> {
    pub(super) async fn free_file_space(&self) {
        let mut command = FreeFileSpace {
            is_disk_low: self.disk.is_any_voter_low(),
            backup_age_ms: 0,
        };
        if !self.has_work_for(command) {
            return;
        }
        command.backup_age_ms = self.oldest_backup_age_ms().await;
        if self.has_work_for(command) {
            self.sweep(command.into()).await;
        }
    }

    fn has_work_for(&self, command: FreeFileSpace) -> bool {
        let now = *self.applied.borrow();
        let is_due = self.scan_or_stop(|view| command.is_due(view, SpaceId::MAIN, now.estimated_ms()));
        now.version >= PROMPT_FILE_REMOVAL && is_due.unwrap_or(false)
    }

    /// A member that does not answer is left out. It stores no new uploads, so they cannot fill its disk.
    async fn oldest_backup_age_ms(&self) -> u64 {
        let ask = |id| async move {
            match self.ask_integrity(id, IntegrityRequest::BackupAge, REPLY_TIMEOUT).await {
                Ok(Some(IntegrityReply::BackupAge { ms })) => ms,
                _ => 0,
            }
        };
        let ages = join_all(self.book.members().into_keys().map(ask)).await;
        ages.into_iter().max().unwrap_or(0)
    }
}
