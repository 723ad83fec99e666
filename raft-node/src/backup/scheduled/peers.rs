//! What other nodes, and the other parts of this node, ask about the schedule.

use std::time::Duration;

use futures::future::join_all;
use quorate_cli::cluster::backups::TRIAL;
use quorate_cli::terminal::exit::Failure;
use quorate_client::wire::BackupProblem;
use quorate_service::replica::BackupProgress;
use quorate_service::trial;
use quorate_state_machine::Revision;
use quorate_state_machine::backups::{self, BackupsRow};
use quorate_storage::state::StateStore;

use super::progress::Scheduled;
use crate::consensus::compaction::LogHold;
use crate::peers::backups::{BackupReply, BackupRequest, Problem, Progress, Status, Step};
use crate::peers::frame::{Purpose, Reply, Request};

impl<S: StateStore> Scheduled<S> {
    pub(super) fn backups_row(&self) -> Result<BackupsRow, Failure> {
        self.consensus.state.read(backups::current).map_err(Failure::local)
    }

    /// Returns what this node knows of the worker's progress, or `None` without a schedule.
    pub(super) fn backup_progress(&self) -> Option<Progress> {
        self.settings.as_ref()?;
        let since = self.backups_row().ok()?.active()?.since;
        let status = self.status();
        let progress = (status.since == since).then_some(status.progress);
        Some(progress.unwrap_or_default())
    }

    pub(crate) async fn answer_backups(&self, request: BackupRequest) -> BackupReply {
        match request {
            _ if self.settings.is_none() => BackupReply::Absent,
            BackupRequest::Status => BackupReply::Status(self.status().clone()),
            BackupRequest::CheckPlace { place, key_id, probe } => {
                let checked = Box::pin(self.check_probe(&place, &key_id, &probe)).await;
                BackupReply::Checked(checked.map_err(|failure| failure.text()))
            }
        }
    }

    /// Asks any node, also this one. Returns `None` if it does not answer.
    pub(super) async fn ask_backups(&self, id: u64, request: BackupRequest, within: Duration) -> Option<BackupReply> {
        if id == self.consensus.book.id {
            return tokio::time::timeout(within, self.answer_backups(request)).await.ok();
        }
        let request = Request::Backups(request);
        match self.consensus.pool.call(id, Purpose::Forward, request, within).await {
            Ok(Reply::Backups(reply)) => Some(reply),
            _ => None,
        }
    }

    /// Returns a node's status, if it answers and knows the schedule that was set in the revision `since`.
    pub(super) async fn backup_status_of(&self, id: u64, since: Revision) -> Option<Status> {
        let within = 2 * self.consensus.poll_timeout();
        match self.ask_backups(id, BackupRequest::Status, within).await? {
            BackupReply::Status(status) if status.since == since => Some(status),
            _ => None,
        }
    }

    pub(crate) async fn gather_backup_progress(&self, since: Revision) -> BackupProgress {
        let asked = |id| async move { Some((id, self.backup_status_of(id, since).await?)) };
        let answers = join_all(self.consensus.voters().into_iter().map(asked)).await;
        let mut all = BackupProgress::default();
        for (node, mut status) in answers.into_iter().flatten() {
            // This is no failure of a step, so the metrics and `doctor` do not have it.
            if let Err(why) = trial::check() {
                status.problems.insert(Step::Place, Problem::new(Some(TRIAL), &why));
            }
            all.restorable_ms = all.restorable_ms.max(status.progress.restorable_ms);
            all.base_ms = all.base_ms.max(status.progress.base_ms);
            all.proven_ms = all.proven_ms.max(status.progress.proven_ms);
            for (step, why) in status.problems {
                let mut problem = BackupProblem::default();
                (problem.node, problem.step) = (node, step.name());
                (problem.cause, problem.detail) = (why.code().map(str::to_owned), why.detail().to_owned());
                all.problems.push(problem);
            }
        }
        all
    }
}

impl<S: StateStore> LogHold for Scheduled<S> {
    fn first_needed_entry(&self) -> Option<u64> {
        Some(self.backup_progress()?.next_index.unwrap_or(0))
    }
}
