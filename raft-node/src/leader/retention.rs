//! The leader's background deletion. It removes messages that exceed a room's retention, redacts a user's messages
//! after a bulk request, finishes the deletion and erasure of users, ends suspensions, and removes unreferenced files.
//! Every step is a command, so all nodes do the same and a new leader can continue the work.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use quorate_state_machine::accounts::cleanup::{self, ContinueCleanup};
use quorate_state_machine::accounts::erasure;
use quorate_state_machine::chat::files;
use quorate_state_machine::chat::removed_reactions::Scan;
use quorate_state_machine::disk_erasure::{PrepareDiskErasure, is_deleting};
use quorate_state_machine::engine::apply::{Response, Swept};
use quorate_state_machine::engine::owner_index::PruneOwners;
use quorate_state_machine::moderation::bulk_redactions::{RedactionStep, next_task};
use quorate_state_machine::moderation::{retention, suspensions};
use quorate_state_machine::{
    AdvanceRedactions, Command, RedactMessage, Revision, RoomId, SpaceId, SweepFiles, TrimRoom,
};
use quorate_storage::hold_points::HoldPoint;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::node::NodeCore;
use crate::raft::internal_command::{INTERNAL_REQUEST_ID, internal_command, is_skipped};

/// How often the leader checks for pending redactions. A check is usually one read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How often the rooms with a retention limit are checked.
const TRIM_EVERY: Duration = Duration::from_secs(20);
/// The number of rooms with a retention limit that are checked per read of the state.
const ROOMS_AT_ONCE: usize = 1000;
/// The number of messages that are scanned before the progress is saved.
const MESSAGES_AT_ONCE: usize = 1000;
/// The number of redactions in one step. Each takes about 0.4 ms.
const REDACTIONS_AT_ONCE: usize = 64;
/// While users write, both numbers are divided by this.
const BUSY_DIVISOR: usize = 8;
/// How long a scan for removed reactions or unused entries runs before the other work gets its turn.
const SCAN_TURN: Duration = Duration::from_secs(5);
/// A command that is not committed within this time is retried at the next check.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Runs redactions and retention whenever this node leads.
pub(crate) async fn enforce_retention<S: StateStore>(core: Arc<NodeCore<S>>) {
    let mut trimmed = Instant::now();
    let (mut reaction_scan, mut pruned_to) = (None, Vec::new());
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if !core.leads() {
            continue;
        }
        // Read the request first, so that the work below includes all that was due when it was made.
        let erasure = core.disk_erasure().and_then(|erasure| erasure.unprepared());
        let erasure = erasure.filter(|_| !core.erasure_awaits_uploads());
        // Take one step of each kind of work in turn, so that neither waits until the other is finished.
        while core.redact_next().await | core.clean_up_next().await | core.erase_next().await {
            if trimmed.elapsed() >= TRIM_EVERY {
                break;
            }
        }
        if trimmed.elapsed() >= TRIM_EVERY || erasure.is_some() {
            HoldPoint::SweepDue.reach().await;
            core.trim_rooms().await;
            core.sweep_files().await;
            core.free_file_space().await;
            core.prune_owners(&mut pruned_to).await;
            trimmed = Instant::now();
        }
        if let Some(request) = erasure
            && core.erase_reaction_keys(request, &mut reaction_scan).await
        {
            core.sweep(PrepareDiskErasure::new(request).into()).await;
        }
    }
}

impl<S: StateStore> NodeCore<S> {
    /// Redacts the next batch of messages. Returns whether more work may be ready.
    async fn redact_next(&self) -> bool {
        let count = self.step_size(MESSAGES_AT_ONCE);
        let Some(Some(task)) = self.scan_or_stop(|view| next_task(view, SpaceId::MAIN, count)) else {
            return false;
        };
        let RedactionStep {
            room,
            began,
            room_name,
            messages,
            reactions,
            next,
        } = task;
        let redact: Vec<Command> = messages
            .into_iter()
            .map(|seq| {
                let room = room_name.clone();
                Command::RedactMessage(RedactMessage { room, seq })
            })
            .collect();
        let remove: Vec<Command> = reactions.into_iter().map(Into::into).collect();
        let Some(redacted) = self.redact_in_steps(redact).await else {
            return false;
        };
        if self.redact_in_steps(remove).await.is_none() {
            return false;
        }
        let advance = AdvanceRedactions {
            room,
            began,
            next,
            redacted,
        };
        self.propose_own(Command::AdvanceRedactions(advance)).await.is_some()
    }

    fn step_size(&self, alone: usize) -> usize {
        if self.proposer.is_busy() {
            alone / BUSY_DIVISOR
        } else {
            alone
        }
    }

    /// Returns the number of successes, or `None` if an outcome is unknown. A redaction is refused if the message was
    /// redacted in the meantime.
    async fn redact_in_steps(&self, mut commands: Vec<Command>) -> Option<u64> {
        let mut successes = 0;
        while !commands.is_empty() {
            let count = self.step_size(REDACTIONS_AT_ONCE).min(commands.len());
            let step = join_all(commands.drain(..count).map(|command| self.propose_own(command)));
            let (answers, rest) = self.proposer.time_step(step).await;
            for answer in answers {
                successes += u64::from(answer?.is_ok());
            }
            tokio::time::sleep(rest).await;
        }
        Some(successes)
    }

    /// Does the next step of the scan for erased users. Returns whether more work is ready.
    async fn erase_next(&self) -> bool {
        let now_ms = self.applied.borrow().estimated_ms();
        let Some(Some(step)) = self.scan_or_stop(|view| erasure::next_step(view, SpaceId::MAIN, now_ms)) else {
            return false;
        };
        let has_more = self.take_step(step.into()).await;
        if has_more {
            HoldPoint::ErasureStep.reach().await;
        }
        has_more
    }

    /// Proposes one step of long work, and returns whether more is ready. If so, it first rests.
    async fn take_step(&self, step: Command) -> bool {
        let (answer, rest) = self.proposer.time_step(self.propose_own(step)).await;
        let has_more = matches!(answer, Some(Ok(Response::Swept(Swept { more: true }))));
        if has_more {
            tokio::time::sleep(rest).await;
        }
        has_more
    }

    /// Does the next step of the work that earlier commands have left. Returns whether more work is ready.
    async fn clean_up_next(&self) -> bool {
        let now_ms = self.applied.borrow().estimated_ms();
        let is_due = self.read_or_stop(|view| {
            Ok(cleanup::is_due(view, SpaceId::MAIN)? || suspensions::is_expiry_due(view, SpaceId::MAIN, now_ms)?)
        });
        is_due == Some(true) && self.take_step(ContinueCleanup::default().into()).await
    }

    /// Continues to erase the keys of removed reactions for a request to erase the disks. Returns whether that is done.
    /// The scan begins when the deletions under way are finished, because they can remove reactions.
    async fn erase_reaction_keys(&self, request: Revision, progress: &mut Option<(Revision, Scan)>) -> bool {
        let scan = match progress {
            Some((of, scan)) if *of == request => scan,
            _ => match self.read_or_stop(|view| is_deleting(&view, SpaceId::MAIN)) {
                Some(false) => &mut progress.insert((request, Scan::default())).1,
                Some(true) | None => return false,
            },
        };
        let until = Instant::now() + SCAN_TURN;
        while !scan.is_finished() && Instant::now() < until {
            let (began, mut next) = (Instant::now(), scan.clone());
            let Some(step) = self.scan_or_stop(|view| next.step(view, SpaceId::MAIN)) else {
                return false;
            };
            if let Some(step) = step
                && self.propose_own(step.into()).await.is_none()
            {
                return false;
            }
            *scan = next;
            tokio::time::sleep(began.elapsed().min(POLL_INTERVAL)).await;
        }
        scan.is_finished()
    }

    async fn trim_rooms(&self) {
        let mut after: Option<RoomId> = None;
        loop {
            let now_ms = self.applied.borrow().estimated_ms();
            let found =
                self.scan_or_stop(|view| retention::rooms_to_trim(view, SpaceId::MAIN, now_ms, after, ROOMS_AT_ONCE));
            let Some((rooms, last)) = found else { return };
            for room in rooms {
                self.sweep(Command::TrimRoom(TrimRoom { room })).await;
            }
            match last {
                Some(last) => after = Some(last),
                None => return,
            }
        }
    }

    /// Checks the next entries of the index of owners, and goes on for a while if most of them are unused.
    async fn prune_owners(&self, from: &mut Vec<u8>) {
        let until = Instant::now() + SCAN_TURN;
        while let Some(Some(step)) = self.scan_or_stop(|view| PruneOwners::next(view, SpaceId::MAIN, from))
            && self.take_step(step.into()).await
            && Instant::now() < until
        {}
    }

    async fn sweep_files(&self) {
        let now_ms = self.applied.borrow().estimated_ms();
        if self.scan_or_stop(|view| files::is_sweep_due(view, SpaceId::MAIN, now_ms)) == Some(true) {
            self.sweep(SweepFiles.into()).await;
        }
    }

    /// Repeats a command for as long as it reports more work.
    pub(super) async fn sweep(&self, command: Command) {
        while self.take_step(command.clone()).await {}
    }

    /// Proposes a command as this node. Returns `None` if it is not known to have been carried out or refused.
    pub(crate) async fn propose_own(
        &self,
        command: Command,
    ) -> Option<Result<Response, quorate_state_machine::Rejection>> {
        let command = internal_command(command, INTERNAL_REQUEST_ID).encode();
        let deadline = Instant::now() + TIMEOUT;
        match self.proposer.propose(command.into(), deadline).await {
            Ok(outcome) => (!is_skipped(&outcome)).then_some(outcome.response),
            Err(error) => {
                tracing::debug!(?error, "failed to commit a retention command; it is retried later");
                None
            }
        }
    }
}
