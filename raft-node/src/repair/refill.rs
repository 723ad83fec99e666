//! A refill: a node in quarantine gets a snapshot from a healthy voter, and keeps its log and its vote.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use futures::FutureExt;
use quorate_service::replica::AdminError;
use quorate_state_machine::engine::version::REPAIRS;
use quorate_storage::block_in_place;
use quorate_storage::log::LogId;
use quorate_storage::node_dir::QuarantineCause;
use quorate_storage::state::StateStore;
use quorate_storage::transfer::SnapshotDir;
use tokio::time::{Instant, sleep, timeout};

use super::Repair;
use crate::consensus::StateHealth;
use crate::consensus::snapshots::sender::{SendError, send_as};
use crate::consensus::snapshots::session::SnapshotChecks;
use crate::integrity::status::brief_reason;
use crate::integrity::{ask_integrity, marker};
use crate::peers::integrity::{Health, IntegrityReply, IntegrityRequest, Verdict};
use crate::peers::transfers::IDLE_MAX;
use crate::tasks::run_blocking_io;

const REPLY_TIMEOUT: Duration = Duration::from_secs(3);
/// How long either node waits for entries that the other has applied.
const APPLY_TIMEOUT: Duration = Duration::from_secs(30);
/// The giver turns to other nodes if the receiver is unreachable for this long. It waits longer if more work would be
/// lost, up to [`IDLE_MAX`].
const ABSENCE_MAX: Duration = Duration::from_secs(60);
const RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// Each attempt costs the giver a checkpoint.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(3);

impl<S: StateStore> Repair<S> {
    /// Carries out `quorate node refill`.
    pub(crate) async fn request_refill(&self, id: u64, from: Option<u64>, deadline: Instant) -> Result<(), AdminError> {
        let allowed = self.consensus.await_version_for(REPAIRS, "a refill", deadline);
        allowed.await.map_err(AdminError::Conflict)?;
        if !self.consensus.book.members().contains_key(&id) {
            return Err(AdminError::NotFound(format!("there is no node {id}")));
        }
        if let Some(from) = from.filter(|from| *from == id || !self.consensus.voters().contains(from)) {
            return Err(AdminError::Invalid(format!(
                "node {from} is not another voter of this cluster"
            )));
        }
        let own = self.accept_refill_request(from);
        let begun = self.ask_to_begin(id, IntegrityRequest::Quarantine { from }, own);
        begun.await.map_err(AdminError::Conflict)
    }

    async fn ask_to_begin(
        &self,
        id: u64,
        request: IntegrityRequest,
        own: impl Future<Output = Result<(), String>>,
    ) -> Result<(), String> {
        let own = own.map(IntegrityReply::Begun);
        match ask_integrity(&self.consensus, id, request, REPLY_TIMEOUT, own).await {
            Ok(Some(IntegrityReply::Begun(begun))) => begun.map_err(|why| format!("node {id} answers: {why}")),
            Ok(_) => Err(format!("node {id} runs an older build")),
            Err(why) => Err(format!("node {id} is unreachable: {why}")),
        }
    }

    // ---- the receiver ----

    /// Goes into quarantine at an operator's request.
    pub(crate) async fn accept_refill_request(&self, from: Option<u64>) -> Result<(), String> {
        // Count as quarantined before asking the others. So of nodes that are asked at once, one stays healthy.
        let _entering = self.integrity.entering.write().await;
        self.check_that_a_giver_exists(from).await?;
        let earlier = self.integrity.quarantine.borrow().clone();
        if let (Some(dir), None) = (&self.integrity.dir, &earlier) {
            let version = self.consensus.version();
            block_in_place(|| marker::copy_applied(dir, &self.consensus.state, version));
            self.make_room(block_in_place(|| dir.state_bytes()))?;
        }
        let reason = earlier
            .as_ref()
            .map_or("an operator has asked for a refill", brief_reason);
        self.integrity
            .enter_quarantine(QuarantineCause::Requested { from }, reason)
    }

    async fn check_that_a_giver_exists(&self, from: Option<u64>) -> Result<(), String> {
        let voters = self.consensus.voters().into_iter();
        let others = voters.filter(|voter| *voter != self.consensus.book.id);
        let givers: Vec<u64> = others.filter(|voter| from.is_none_or(|from| from == *voter)).collect();
        // A voter that needs a snapshot itself could get none from nodes in quarantine.
        let purged = self.consensus.log_indexes().purged;
        let answers = self.consensus.poll_members_within(REPLY_TIMEOUT / 3).await;
        let is_current = |id: &u64| matches!(answers.get(id), Some(Some(status)) if status.applied >= purged);
        let current = givers.iter().copied().filter(is_current).collect();
        let healths = self.verifier.poll_health(current, REPLY_TIMEOUT / 3).await;
        let can_give = |health: &Health| !health.is_quarantined && (from.is_some() || !health.verdict.differs());
        match from {
            _ if healths.iter().any(can_give) => Ok(()),
            Some(from) => Err(format!(
                "node {from} is unreachable, behind or in quarantine: run `quorate doctor`"
            )),
            None if givers.is_empty() => Err("it is the only voter, so only a backup can replace its data".to_owned()),
            None => Err("no other voter is known to have healthy and current data: run `quorate doctor`".to_owned()),
        }
    }

    /// Asks for a refill, or learns that it is still running. The error says what prevents it.
    pub(super) async fn ask_for_refill(self: &Arc<Self>) -> Result<(), String> {
        let (to, lacking_bytes) = (self.consensus.book.id, self.integrity.known().refused_snapshot_bytes);
        self.make_room(lacking_bytes)?;
        // A node that needs purged entries gets a snapshot from Raft, which serves as its refill.
        let caught_up = self.consensus.catch_up_by(Instant::now() + REPLY_TIMEOUT).await;
        caught_up.map_err(|_| "it has not caught up with a leader")?;
        let from = match self.integrity.cause() {
            Some(QuarantineCause::Requested { from }) => from,
            _ => None,
        };
        let is_healthy = |id: &u64| !self.integrity.is_in_quarantine(*id);
        let leader = self.consensus.leader_hint().filter(is_healthy);
        let giver = from.or(leader).ok_or("no node with healthy data leads")?;
        self.check_giver(giver).await?;
        let (index, is_chosen) = (self.consensus.applied_index(), from.is_some());
        let own = async { self.begin_refill(to, index, is_chosen) };
        self.ask_to_begin(giver, IntegrityRequest::Refill { to, index, is_chosen }, own)
            .await
    }

    /// Fails if this node is in quarantine, and must not take the state of `giver`.
    async fn check_giver(&self, giver: u64) -> Result<(), String> {
        match self.integrity.cause() {
            Some(QuarantineCause::Requested { from: Some(from) }) if from != giver => Err(format!(
                "it takes only the state of node {from}: run `quorate node transfer --to {from}`"
            )),
            Some(QuarantineCause::Differs | QuarantineCause::FailedCommand) => {
                self.doubt_about_others().await.map_or(Ok(()), |doubt| {
                    let id = self.consensus.book.id;
                    Err(format!(
                        "{doubt}, so node {giver} may be wrong. If it is right, run `quorate node refill {id}`"
                    ))
                })
            }
            _ => Ok(()),
        }
    }

    /// Returns why a readable state must not be replaced without an operator.
    async fn doubt_about_others(&self) -> Option<&'static str> {
        let (voters, commit) = (self.consensus.voters(), self.integrity.health().commit);
        let asked = voters.iter().copied().collect();
        let healths = self.verifier.poll_health(asked, REPLY_TIMEOUT).await;
        if healths.iter().any(|health| health.commit != commit) {
            return Some("the nodes run different builds");
        }
        let quarantined = healths.iter().filter(|health| health.is_quarantined).count();
        (quarantined > voters.len() / 2).then_some("most voters are in quarantine")
    }

    /// Fails unless this node needs a refill, and its log has the entries after `last`.
    fn check_refill(&self, last: Option<LogId>) -> Result<(), String> {
        if !self.integrity.lacks_state || self.consensus.state.installed().is_some() {
            return Err("no refill is needed".to_owned());
        }
        let dir = self.integrity.dir.as_ref();
        match dir.and_then(|dir| block_in_place(|| dir.applied())) {
            Some(stored) if stored.last <= last => Ok(()),
            _ => Err("the snapshot for the refill is too old".to_owned()),
        }
    }

    async fn await_entry(&self, index: u64) -> Result<(), String> {
        let mut applied = self.consensus.applied.clone();
        match timeout(APPLY_TIMEOUT, applied.wait_for(|now| now.index() >= index)).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(format!("node {} is behind", self.consensus.book.id)),
        }
    }

    // ---- the giver ----

    /// Begins to send this node's state to node `to`, unless that is running. One node is refilled at a time.
    pub(crate) fn begin_refill(self: &Arc<Self>, to: u64, index: u64, is_chosen: bool) -> Result<(), String> {
        self.integrity.check_copyable(is_chosen)?;
        let repair = self.clone();
        let mut known = self.integrity.known();
        match &known.refilling {
            Some((other, _)) if *other != to => return Err(format!("it refills node {other} first")),
            Some((_, error)) => return error.clone().map_or(Ok(()), Err),
            None => known.refilling = Some((to, None)),
        }
        known.chosen_for = is_chosen.then_some(to);
        if is_chosen && known.verdict == Verdict::Disputed {
            known.verdict = Verdict::NotChecked;
        }
        tokio::spawn(async move {
            if let Err(error) = Box::pin(repair.give_state(to, index)).await {
                tracing::warn!(node = to, error, "failed to refill a node");
                repair.integrity.known().refilling = Some((to, Some(error)));
                sleep(PAUSE_AFTER_FAILURE).await;
            }
            let mut known = repair.integrity.known();
            (known.refilling, known.chosen_for) = (None, None);
        });
        Ok(())
    }

    async fn give_state(&self, to: u64, index: u64) -> Result<(), String> {
        self.await_entry(index).await?;
        let taken = self.consensus.machine.snapshots.take().await;
        let snapshot = taken.map_err(|error| error.to_string())?;
        let sent_bytes = || self.consensus.pool.transfers.sent_bytes.load(Ordering::Relaxed);
        let began = Instant::now();
        let mut retry_until = began + ABSENCE_MAX;
        loop {
            let (bytes_before, attempt) = (sent_bytes(), Instant::now());
            let sent = send_as(true, &self.consensus.pool, to, self.consensus.vote(), &snapshot).await;
            // A long attempt without chunks was waiting for a check.
            if sent_bytes() != bytes_before || attempt.elapsed() >= ABSENCE_MAX {
                retry_until = Instant::now() + began.elapsed().clamp(ABSENCE_MAX, IDLE_MAX);
            }
            match sent {
                Ok(_) => return Ok(()),
                Err(SendError::Unreachable(_)) if Instant::now() < retry_until => sleep(RECONNECT_DELAY).await,
                Err(SendError::Unreachable(reason) | SendError::Failed(reason)) => return Err(reason),
            }
        }
    }
}

#[async_trait]
impl<S: StateStore> SnapshotChecks for Repair<S> {
    async fn check_offer(&self, sender: u64, is_refill: bool, last: Option<LogId>) -> Result<(), String> {
        self.check_giver(sender).await?;
        if is_refill { self.check_refill(last) } else { Ok(()) }
    }

    async fn accept(&self, sender: u64, dir: &Path, last: Option<LogId>, origin: Option<u64>) -> Result<(), String> {
        self.verifier.check_received(dir, last).await?;
        self.check_giver(sender).await?;
        origin.map_or(Ok(()), |_| self.integrity.set_copied_from(origin))
    }

    /// Fails unless `bytes` of a snapshot fit on the disk. A damaged state is then deleted to make room for the next
    /// attempt, if a majority of the voters is healthy.
    fn make_room(&self, bytes: u64) -> Result<(), String> {
        let (integrity, has_room) = (&self.integrity, self.consensus.disk.has_room_for(bytes));
        integrity.known().refused_snapshot_bytes = if has_room { 0 } else { bytes };
        if has_room {
            return Ok(());
        }
        let voters = self.consensus.voters();
        let healths = voters.iter().filter_map(|id| integrity.health_of(*id));
        let healthy = healths.filter(|health| !health.is_quarantined && !health.verdict.differs());
        if let (Some(dir), Some(QuarantineCause::Damaged)) = (&integrity.dir, integrity.cause())
            && healthy.count() > voters.len() / 2
            && block_in_place(|| std::fs::remove_dir_all(dir.state_dir())).is_ok()
        {
            tracing::warn!("deleted the damaged state, to make room for the new one");
        }
        Err(format!(
            "not enough disk space for a snapshot: it needs {bytes} bytes beyond --disk-free-min"
        ))
    }

    async fn install_refill(&self, files: Arc<SnapshotDir>, last: Option<LogId>) -> Result<(), String> {
        // The state must never be ahead of this node's own synced log.
        self.await_entry(last.map_or(0, |id| id.index)).await?;
        self.check_refill(last)?;
        let state = self.consensus.state.clone();
        let installed = run_blocking_io(move || state.install(files.path())).await;
        installed.map(drop).map_err(|error| error.to_string())
    }

    fn state_was_replaced(&self, is_confirmed: bool) {
        self.integrity.state_was_replaced(is_confirmed);
    }
}
