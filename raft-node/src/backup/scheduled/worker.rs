//! The state that the worker's tasks share, and where they begin.

use std::collections::HashSet;
use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures::FutureExt;
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::backups::Schedule;
use quorate_state_machine::engine::skipped;
use quorate_storage::log::{DiskLog, LogStore};
use quorate_storage::state::{RocksState, StateStore};
use tokio::sync::{Mutex, watch};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::damage::Findings;
use super::progress::Scheduled;
use crate::backup::repository::contents::Name;
use crate::backup::repository::segment::Entry;
use crate::backup::repository::timeline::Chain;
use crate::backup::repository::{Repository, blocking, is_damage};
use crate::consensus::Consensus;
use crate::files::Files;
use crate::integrity::Verifier;
use crate::peers::backups::Step;
use crate::readiness::Readiness;
use crate::settings::Current;

/// How often long work looks at the free space of the disk.
const DISK_CHECK_EVERY: Duration = Duration::from_secs(1);

/// The parts of a node that backups use.
pub(crate) struct Node {
    pub(crate) consensus: Arc<Consensus<RocksState>>,
    pub(crate) scheduled: Arc<Scheduled<RocksState>>,
    pub(crate) verifier: Arc<Verifier<RocksState>>,
    pub(crate) readiness: Arc<Readiness<RocksState>>,
    pub(crate) files: Arc<Files<RocksState>>,
    pub(crate) log: DiskLog,
    pub(crate) in_force: Current,
    /// When the last rewrite of the state for a base began.
    pub(crate) rewritten_ms: AtomicU64,
    /// Cancelled when the process is about to exit.
    pub(crate) exiting: CancellationToken,
}

impl Node {
    pub(super) fn check_healthy(&self) -> Result<(), Failure> {
        self.verifier.integrity.check_trusted().map_err(Failure::unavailable)
    }

    /// Returns whether the node still has the entries from `index` on, and knows which of their commands were skipped.
    pub(super) fn has_entries_from(&self, index: u64) -> bool {
        let skipped = self.consensus.state.read(skipped::list).unwrap_or_default();
        let has_forgotten = skipped.len() >= skipped::KEPT_MAX && skipped[0].command.entry >= index;
        !has_forgotten && self.log.state().purged.is_none_or(|purged| purged.index < index)
    }

    /// Reads applied entries from `from` on, up to `last` or about `bytes_max`.
    pub(super) async fn read_entries(&self, from: u64, last: u64, bytes_max: usize) -> Result<Vec<Entry>, Failure> {
        let (log, state) = (self.log.clone(), self.consensus.state.clone());
        blocking(move || {
            let skipped = state.read(skipped::list).map_err(Failure::local)?;
            let records = log.read(from, last + 1, bytes_max).map_err(Failure::local)?;
            if records.first().is_none_or(|record| record.id.index != from) {
                return Err(Failure::unavailable(format!("the node's log lacks entry {from}")));
            }
            let entries = records.into_iter().map(|record| Entry::of(record, &skipped));
            entries.collect::<Result<_, _>>().map_err(Failure::local)
        })
        .await
    }

    /// Runs work that holds disk space, and gives it up if the disk becomes nearly full.
    pub(super) async fn unless_disk_is_low<T>(
        &self,
        work: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let is_low = async {
            while !self.consensus.disk.is_low() {
                sleep(DISK_CHECK_EVERY).await;
            }
        };
        tokio::select! {
            biased;
            () = is_low => Err(Failure::unavailable("the node's disk is nearly full".to_owned())),
            done = work => done,
        }
    }
}

/// How far the log is copied.
#[derive(Debug, Clone, Copy)]
pub(super) struct Copied {
    /// The first entry that the place lacks.
    pub(super) next: u64,
    /// Every write that was acknowledged before this time is in an earlier entry.
    pub(super) complete_ms: u64,
    /// Whether the log follows a base without a gap.
    pub(super) has_base: bool,
    /// The latest time in the log after the newest base, and the entry that has it. The clock may have gone back since.
    pub(super) highest: (u64, u64),
}

pub(super) struct Worker<'a> {
    pub(super) node: &'a Node,
    pub(super) consensus: &'a Arc<Consensus<RocksState>>,
    pub(super) schedule: &'a Schedule,
    pub(super) repository: Repository,
    pub(super) copied: watch::Sender<Copied>,
    /// The files that were uploaded up to this revision are stored.
    pub(super) uploads_revision: AtomicU64,
    /// The files that were uploaded before this time are stored.
    pub(super) uploads_ms: AtomicU64,
    /// The newest time that a segment, a base or the head names. A restore refuses later ones, even if nobody wrote.
    pub(super) recorded_ms: AtomicU64,
    /// While a removal runs: the contents that were uploaded since it began, which it must spare.
    pub(super) spared: Mutex<Option<HashSet<Name>>>,
    /// The contents that a proof has found damaged. The lock is never held across an await.
    damaged: std::sync::Mutex<HashSet<Name>>,
    /// The lock is never held across an await.
    findings: std::sync::Mutex<Findings>,
    /// Set when damage is found, which may be a lost mark of an erased user.
    pub(super) may_lack_erased: AtomicBool,
}

impl<'a> Worker<'a> {
    /// Finds the end of the log at the place. If this node lacks the next entry, `may_skip` says whether to leave a gap.
    pub(super) async fn begin(
        node: &'a Node,
        schedule: &'a Schedule,
        repository: Repository,
        may_skip: impl FnOnce() -> bool,
    ) -> Result<Self, Failure> {
        let (consensus, timeline) = (&node.consensus, repository.recent_timeline().await?);
        consensus.catch_up().await.map_err(Failure::local)?;
        let (applied, mut chain) = (*consensus.applied.borrow(), timeline.newest());
        let lagging_ms = timeline.head.and_then(|head| head.lagging_uploads_ms);
        if let Some(found) = &chain {
            let next = found.last_index + 1;
            node.scheduled.status().progress.next_index = Some(next);
            node.scheduled.status().progress.restorable_ms = Some(found.end_ms.min(lagging_ms.unwrap_or(u64::MAX)));
            let is_whole = is_continued(node, &repository, found, applied.index()).await?;
            let has_entries = node.has_entries_from(next);
            if !has_entries && !may_skip() {
                return Err(lacks_next_entries());
            }
            if !is_whole || !has_entries {
                repository.put_idle_time(found.last_index, found.end_ms).await?;
                let after = found.last_index;
                tracing::warn!(after, "the log of the backups has a gap, so a new base is made");
                chain = None;
            }
        }
        let stored = chain.as_ref().map(|chain| {
            // A head from beyond a gap says nothing about the files in the gap.
            let head = timeline.head.filter(|head| head.index <= chain.last_index);
            head.map_or(chain.base.revision, |head| head.uploads_revision)
        });
        let copied = Copied {
            next: chain.as_ref().map_or(applied.index(), |chain| chain.last_index) + 1,
            complete_ms: chain.as_ref().map_or(0, |chain| chain.end_ms),
            has_base: chain.is_some(),
            highest: chain
                .as_ref()
                .map_or((0, 0), |chain| (chain.complete_ms, chain.last_index)),
        };
        node.scheduled.end_idle_time();
        let worker = Self {
            node,
            consensus,
            schedule,
            repository,
            copied: watch::Sender::new(copied),
            uploads_revision: AtomicU64::new(stored.unwrap_or(applied.revision.0)),
            uploads_ms: AtomicU64::new(lagging_ms.unwrap_or(copied.complete_ms)),
            recorded_ms: AtomicU64::new(copied.complete_ms),
            spared: Mutex::default(),
            damaged: Default::default(),
            findings: Default::default(),
            may_lack_erased: AtomicBool::default(),
        };
        worker.read_findings().await?;
        Ok(worker)
    }

    /// Works until this node cannot go on.
    pub(super) async fn run(&self) -> Result<Infallible, Failure> {
        tokio::select! {
            ended = self.keep_copying_log().boxed() => ended,
            ended = self.keep_checking_log().boxed() => ended,
            never = self.keep_copying_uploads().boxed() => Ok(never),
            ended = self.keep_writing_head().boxed() => ended,
            never = self.keep_making_bases().boxed() => Ok(never),
        }
    }

    /// Publishes the time until which the place has both the log and the files.
    pub(super) fn publish_restorable(&self) {
        let (copied, uploads_ms) = (*self.copied.borrow(), self.uploads_ms.load(Ordering::Relaxed));
        if copied.has_base && uploads_ms > 0 {
            let log_ms = copied.complete_ms.min(self.recorded_ms.load(Ordering::Relaxed));
            self.node.scheduled.status().progress.restorable_ms = Some(log_ms.min(uploads_ms));
        }
    }

    pub(super) fn report(&self, step: Step, result: Result<(), Failure>) -> bool {
        self.node.scheduled.report(step, result)
    }

    /// Returns the contents that the next base must store again.
    pub(super) fn damaged(&self) -> std::sync::MutexGuard<'_, HashSet<Name>> {
        self.damaged.lock().expect("no panic while the lock is held")
    }

    pub(super) fn findings(&self) -> std::sync::MutexGuard<'_, Findings> {
        self.findings.lock().expect("no panic while the lock is held")
    }

    /// Returns a new path for temporary data. A start of the node removes it, and an erasure waits until it is gone.
    pub(super) fn work_dir(&self, purpose: &str) -> PathBuf {
        let id = uuid::Uuid::now_v7().simple();
        self.consensus.incoming_dir().join(format!("{purpose}-{id}"))
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.consensus.time.now_ms()
    }

    /// Waits until the log at the place satisfies a condition.
    pub(super) async fn await_copied(&self, is_enough: impl FnMut(&Copied) -> bool) {
        drop(self.copied.subscribe().wait_for(is_enough).await);
    }
}

pub(super) fn lacks_next_entries() -> Failure {
    Failure::unavailable("the node's log lacks the entries that come next".to_owned())
}

/// Checks that this node's log goes on from the chain. Returns `false` if the chain's last segment is damaged.
async fn is_continued(node: &Node, repository: &Repository, chain: &Chain, applied: u64) -> Result<bool, Failure> {
    let index = chain.last_index;
    let mut is_same = index <= applied;
    let last = chain.segments.last();
    if let Some(segment) = last.filter(|_| is_same && node.has_entries_from(index)) {
        let stored = match repository.entries(*segment).await {
            Err(failure) if is_damage(&failure) => return Ok(false),
            entries => entries?.pop(),
        };
        let own = node.read_entries(index, index, 0).await?.pop();
        is_same = stored.map(|it| (it.id, it.commands)) == own.map(|it| (it.id, it.commands));
    }
    is_same.then_some(true).ok_or_else(|| {
        Failure::conflict(format!(
            "the backups have an entry {index} that this cluster does not have. Its disks may have been set back to an \
             earlier time. Restore from these backups, or schedule another place"
        ))
    })
}
