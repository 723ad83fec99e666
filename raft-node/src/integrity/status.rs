//! What a node knows about its own data and about that of its peers.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use quorate_storage::block_in_place;
use quorate_storage::node_dir::{NodeDir, Quarantine, QuarantineCause};
use tokio::sync::{RwLock, watch};
use tokio::time::Instant;

use super::verdict::Comparison;
use crate::consensus::StateHealth;
use crate::integrity::marker;
use crate::peers::integrity::{Health, Verdict};

/// The result of a comparison still counts during the next one, if that begins within this time.
const COMPARISON_PAUSE_MAX: Duration = Duration::from_secs(10);
const OUTVOTED: &str = "its state differs from that of most nodes";

pub(crate) struct Integrity {
    id: u64,
    /// `None` if the stores are in memory. Such a node never goes into quarantine.
    pub(crate) dir: Option<Arc<NodeDir>>,
    /// Whether this process has started in quarantine, with an empty state in place of its own.
    pub(crate) lacks_state: bool,
    /// Also set in the moment before the process restarts into quarantine.
    pub(crate) quarantine: watch::Sender<Option<Quarantine>>,
    /// A copy for the path of each request.
    is_quarantined: AtomicBool,
    /// Whether the node is outvoted, and has failed to go into quarantine. It then serves nothing either.
    awaits_quarantine: AtomicBool,
    /// Write-locked while the node examines an operator's request to go into quarantine.
    pub(crate) entering: RwLock<()>,
    /// The newest comparison of whole states.
    pub(crate) comparison: watch::Sender<Comparison>,

    /// Never locked across an await.
    known: Mutex<Known>,
}

pub(crate) struct Known {
    pub(crate) verdict: Verdict,
    /// When a majority last confirmed the state, or else when the process started.
    pub(crate) confirmed_at: Instant,
    copied_from: Option<u64>,
    /// Why the node in quarantine is not being refilled.
    pub(crate) obstacle: Option<String>,
    /// The size of the last snapshot, if it did not fit on the disk, or else 0.
    pub(crate) refused_snapshot_bytes: u64,
    /// The members that answered when they were last asked.
    pub(crate) peers: BTreeMap<u64, Health>,
    /// The node that this one refills, and the error if that has just failed.
    pub(crate) refilling: Option<(u64, Option<String>)>,
    /// The node that this one refills although its state may be disputed, because an operator has said so.
    pub(crate) chosen_for: Option<u64>,
    /// When this node last began a comparison for a learner.
    pub(crate) compared_learner_at: Option<Instant>,
    /// The comparison before the newest one, unless there was a long pause between the two.
    pub(crate) previous_comparison: Option<Comparison>,
    /// When the newest comparison began, and when it got its latest answer.
    pub(crate) compared: Range<Instant>,
    /// When the newest comparison ends if it takes as long as the one before.
    pub(crate) comparison_due: Instant,
}

impl Known {
    pub(crate) fn begin_comparison(&mut self, previous: Comparison) {
        let now = Instant::now();
        let Range { start, end } = std::mem::replace(&mut self.compared, now..now);
        self.previous_comparison = (now - end < COMPARISON_PAUSE_MAX).then_some(previous);
        self.comparison_due = now + (end - start);
    }
}

impl Integrity {
    pub(crate) fn new(id: u64, dir: Option<Arc<NodeDir>>, quarantine: Option<Quarantine>) -> Self {
        let known = Known {
            verdict: Verdict::NotChecked,
            confirmed_at: Instant::now(),
            copied_from: dir.as_ref().and_then(|dir| dir.copied_from()),
            obstacle: None,
            refused_snapshot_bytes: 0,
            peers: BTreeMap::new(),
            refilling: None,
            chosen_for: None,
            compared_learner_at: None,
            previous_comparison: None,
            compared: Instant::now()..Instant::now(),
            comparison_due: Instant::now(),
        };
        Self {
            id,
            dir,
            lacks_state: quarantine.is_some(),
            is_quarantined: quarantine.is_some().into(),
            awaits_quarantine: false.into(),
            quarantine: watch::Sender::new(quarantine),
            entering: RwLock::default(),
            comparison: watch::Sender::default(),

            known: Mutex::new(known),
        }
    }

    pub(crate) fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().expect("nothing panics while it holds the lock")
    }

    pub(crate) fn is_quarantined(&self) -> bool {
        self.is_quarantined.load(Ordering::Relaxed)
    }

    pub(crate) fn cause(&self) -> Option<QuarantineCause> {
        self.quarantine.borrow().as_ref().map(|quarantine| quarantine.cause)
    }

    /// Fails if the state must not be copied to another node or into a backup.
    pub(crate) fn check_trusted(&self) -> Result<(), String> {
        self.check_usable()?;
        match self.known().verdict.differs() {
            true => Err("its data differs from that of other nodes: run `quorate doctor`".to_owned()),
            false => Ok(()),
        }
    }

    /// Like [`Self::check_trusted`], but an operator can allow a state that differs.
    pub(crate) fn check_copyable(&self, may_differ: bool) -> Result<(), String> {
        match may_differ {
            true => self.check_usable(),
            false => self.check_trusted(),
        }
    }

    pub(crate) fn health(&self) -> Health {
        let known = self.known();
        Health {
            verdict: known.verdict,
            is_quarantined: self.entering.try_read().is_err() || self.is_quarantined(),
            origin: known.copied_from.unwrap_or(self.id),
            commit: crate::this_build::get().commit,
        }
    }

    pub(crate) fn health_of(&self, id: u64) -> Option<Health> {
        match id == self.id {
            true => Some(self.health()),
            false => self.known().peers.get(&id).cloned(),
        }
    }

    /// Returns the member's `data` in the cluster's status.
    pub(crate) fn summary_of(&self, id: u64) -> Option<&'static str> {
        let health = self.health_of(id)?;
        Some(match health.verdict {
            _ if health.is_quarantined => "quarantined",
            Verdict::Same => "same",
            Verdict::NotChecked => "not_checked",
            Verdict::Disputed | Verdict::Outvoted => "differs",
        })
    }

    /// Acts on the verdict about this node's state after the entry at `index`.
    pub(crate) fn record(&self, verdict: Verdict, index: u64) {
        let mut known = self.known();
        // A difference stays known when the nodes that showed it go away.
        if verdict == Verdict::NotChecked && known.verdict.differs() {
            return;
        }
        let is_new = std::mem::replace(&mut known.verdict, verdict) != verdict;
        drop(known);
        match verdict {
            Verdict::Same => self.confirm(),
            Verdict::Disputed if is_new => {
                tracing::error!(
                    index,
                    "the states of the nodes differ, and no majority agrees: run `quorate doctor`"
                );
            }
            Verdict::Outvoted => {
                let reason = format!("{OUTVOTED} after log entry {index}");
                if let Err(why) = self.enter_quarantine(QuarantineCause::Differs, &reason) {
                    self.awaits_quarantine.store(self.dir.is_some(), Ordering::Relaxed);
                    if is_new {
                        tracing::error!(why, "this node must be replaced, because {reason}");
                    }
                }
            }
            Verdict::Disputed | Verdict::NotChecked => {}
        }
    }

    /// Tries again to go into quarantine, if that has failed. The disk may have been full.
    pub(crate) fn retry_quarantine(&self) {
        if self.awaits_quarantine.load(Ordering::Relaxed) && !self.is_quarantined() {
            drop(self.enter_quarantine(QuarantineCause::Differs, OUTVOTED));
        }
    }

    fn confirm(&self) {
        self.awaits_quarantine.store(false, Ordering::Relaxed);
        self.known().confirmed_at = Instant::now();
        if let Err(error) = self.set_copied_from(None) {
            tracing::warn!("{error}");
        }
    }

    /// Forgets the verdict on the state that a snapshot has replaced.
    pub(crate) fn state_was_replaced(&self, is_confirmed: bool) {
        self.known().verdict = Verdict::NotChecked;
        self.awaits_quarantine.store(false, Ordering::Relaxed);
        if is_confirmed {
            self.confirm();
        }
    }

    pub(crate) fn set_copied_from(&self, node: Option<u64>) -> Result<(), String> {
        let has_changed = self.known().copied_from != node;
        if let Some(dir) = self.dir.as_ref().filter(|_| has_changed) {
            let stored = block_in_place(|| dir.store_copied_from(node));
            stored.map_err(|error| format!("failed to record where the state came from: {error}"))?;
        }
        self.known().copied_from = node;
        Ok(())
    }

    /// Stops using the state. The error says why this node cannot go into quarantine.
    pub(crate) fn enter_quarantine(&self, cause: QuarantineCause, reason: &str) -> Result<(), String> {
        let dir = self.dir.as_ref().ok_or("it has no data directory")?;
        let quarantine = block_in_place(|| marker::store(dir, cause, reason))?;
        self.quarantine.send_replace(Some(quarantine));
        self.is_quarantined.store(true, Ordering::Relaxed);
        Ok(())
    }
}

/// Returns the reason that anybody may see. The details of damage name paths, so only the log has them.
pub(crate) fn brief_reason(quarantine: &Quarantine) -> &str {
    match quarantine.cause {
        QuarantineCause::Damaged => "its state is damaged",
        _ => &quarantine.reason,
    }
}

impl StateHealth for Integrity {
    fn check_usable(&self) -> Result<(), String> {
        let quarantine = self.is_quarantined().then(|| self.quarantine.borrow().clone());
        match quarantine.flatten() {
            Some(quarantine) => Err(format!("it is in quarantine, because {}", brief_reason(&quarantine))),
            None if self.awaits_quarantine.load(Ordering::Relaxed) => Err(OUTVOTED.to_owned()),
            None => Ok(()),
        }
    }

    fn is_in_quarantine(&self, id: u64) -> bool {
        self.health_of(id).is_some_and(|health| health.is_quarantined)
    }
}

#[cfg(test)]
mod tests {
    use quorate_storage::state::Applied;

    use super::*;
    use crate::raft::membership::MembershipRecord;
    use crate::raft::types::{Member, Membership, StoredMembership};

    #[test]
    fn an_outvoted_node_that_cannot_write_its_marker_serves_nothing_and_tries_again() {
        let tmp = tempfile::tempdir().expect("a directory");
        let dir = NodeDir::open(tmp.path(), 1).expect("it opens");
        let members = BTreeMap::from([1, 2, 3].map(|id| (id, Member::default())));
        let membership = Membership::new(vec![members.keys().copied().collect()], members).expect("it is valid");
        let mut record = MembershipRecord::default();
        record.advance(StoredMembership::new(None, membership));
        let (last, membership) = (None, record.encode());
        dir.store_applied(&Applied { last, membership }).expect("it is stored");
        let marker = tmp.path().join("QUARANTINE");
        std::fs::create_dir(&marker).expect("a directory in the way");
        let integrity = Integrity::new(1, Some(Arc::new(dir)), None);
        integrity.record(Verdict::Outvoted, 7);
        assert!(!integrity.is_quarantined());
        assert_eq!(integrity.check_usable(), Err(OUTVOTED.to_owned()));

        std::fs::remove_dir(&marker).expect("it is removed");
        integrity.retry_quarantine();
        assert!(integrity.is_quarantined() && marker.is_file());
    }
}
