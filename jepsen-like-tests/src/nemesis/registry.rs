//! A shared registry of the active faults. Each fault registers here first, and does not start if too much would be
//! broken at once.
//!
//! A *claim* reserves a node's process and disk for one fault, so that no other fault starts, kills or damages the node
//! meanwhile. It ends when it is dropped. *Damage* means that a node's disk may have lost confirmed data. It ends only
//! when the node has been removed from the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::Result;
use tokio::task::JoinSet;

use crate::cluster::Process;

/// The fault registry of one cluster, shared by all its faults.
#[derive(Debug, Clone, Default)]
pub struct FaultRegistry {
    /// Locked only for a lookup or an update, never across an await.
    state: Arc<Mutex<State>>,
    /// Held during a membership change, because the cluster accepts only one at a time.
    changing: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Debug, Default)]
struct State {
    /// The nodes that a fault has reserved, and whether each one is expected to exit.
    claims: BTreeMap<u64, ExitPolicy>,
    /// The active kinds of faults that must not overlap with themselves.
    kinds: BTreeSet<&'static str>,
    damaged: BTreeSet<u64>,
    repairs: JoinSet<Result<()>>,
    /// A description of each node that exited although no fault explains it.
    unexpected: BTreeMap<u64, String>,
    /// The panics found in the nodes' logs. `scanned_bytes` holds the number of bytes scanned in each log.
    panics: Vec<String>,
    scanned_bytes: BTreeMap<u64, u64>,
    /// A description of each case in which a node served damaged state.
    served_damage: Vec<String>,
}

/// Whether the process of a node that a fault has reserved is expected to exit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExitPolicy {
    /// The fault stops the process, or accepts that it exits.
    Expected,
    /// The process must survive the fault.
    Forbidden,
}

/// A guard that reserves nodes for one fault.
#[derive(Debug)]
pub(crate) struct Claim {
    faults: FaultRegistry,
    ids: Vec<u64>,
}

/// A guard that marks a kind of fault as active.
#[derive(Debug)]
pub(crate) struct KindGuard {
    faults: FaultRegistry,
    kind: &'static str,
}

pub(crate) type MembershipGuard = tokio::sync::OwnedMutexGuard<()>;

impl FaultRegistry {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder of this lock panics")
    }

    /// Reserves all of these nodes for one fault. Reserves nothing and returns `None` if one of them is already
    /// reserved or `ids` is empty.
    pub(crate) fn claim(&self, ids: &[u64], ends: ExitPolicy) -> Option<Claim> {
        let mut state = self.state();
        if ids.is_empty() || ids.iter().any(|id| state.claims.contains_key(id)) {
            return None;
        }
        state.claims.extend(ids.iter().map(|id| (*id, ends)));
        Some(Claim {
            faults: self.clone(),
            ids: ids.to_vec(),
        })
    }

    /// Returns the nodes in `ids` that no fault has reserved.
    pub(crate) fn unclaimed(&self, ids: Vec<u64>) -> Vec<u64> {
        let state = self.state();
        ids.into_iter().filter(|id| !state.claims.contains_key(id)).collect()
    }

    fn exit_is_expected(&self, id: u64) -> bool {
        self.state().claims.get(&id) == Some(&ExitPolicy::Expected)
    }

    /// Marks this kind of fault as active. Returns `None` if it already is.
    pub(crate) fn claim_kind(&self, kind: &'static str) -> Option<KindGuard> {
        let first = self.state().kinds.insert(kind);
        first.then(|| KindGuard {
            faults: self.clone(),
            kind,
        })
    }

    /// Takes the lock for membership changes. Returns `None` if a change is in progress or a damaged node has yet to be
    /// replaced.
    pub(crate) fn try_lock_membership(&self) -> Option<MembershipGuard> {
        let change = self.changing.clone().try_lock_owned().ok()?;
        self.state().damaged.is_empty().then_some(change)
    }

    /// Waits for the lock for membership changes.
    pub(crate) async fn lock_membership(&self) -> MembershipGuard {
        self.changing.clone().lock_owned().await
    }

    /// Records that the disk of node `id` is about to be damaged. Returns `false` if more than a minority of the
    /// `voters` would then be damaged, or if the set of voters is changing.
    pub(crate) fn try_mark_damaged(&self, id: u64, voters: usize) -> bool {
        let mut state = self.state();
        // If no node is damaged, a membership change in progress is not the replacement of a damaged node, so it may
        // alter the number of voters. Replacements of damaged nodes need no such check, because they wait for each
        // other.
        let others_change = state.damaged.is_empty() && self.changing.try_lock().is_err();
        let minority = (voters.saturating_sub(1)) / 2;
        if others_change || state.damaged.len() >= minority {
            return false;
        }
        state.damaged.insert(id)
    }

    /// Clears the node's damage mark, usually because the node has been replaced.
    pub(crate) fn clear_damage(&self, id: u64) {
        self.state().damaged.remove(&id);
    }

    pub(crate) fn damaged(&self) -> Vec<u64> {
        self.state().damaged.iter().copied().collect()
    }

    /// Runs a repair in the background. `heal_all` waits for it.
    pub(crate) fn spawn_repair(&self, work: impl Future<Output = Result<()>> + Send + 'static) {
        self.state().repairs.spawn(work);
    }

    /// Takes the tasks that [`FaultRegistry::spawn_repair`] has started.
    pub(crate) fn take_repairs(&self) -> JoinSet<Result<()>> {
        std::mem::take(&mut self.state().repairs)
    }

    /// Records that the node's process has exited, unless that was expected. Calls `description` only if needed.
    pub(crate) fn record_exit(&self, id: u64, description: impl FnOnce() -> Option<String>) {
        if self.exit_is_expected(id) || self.state().unexpected.contains_key(&id) {
            return;
        }
        if let Some(description) = description() {
            self.state().unexpected.insert(id, description);
        }
    }

    /// Scans the new part of the node's log for panics.
    pub(crate) fn scan_for_panics(&self, id: u64, process: &Process) {
        let before = self.state().scanned_bytes.get(&id).copied().unwrap_or_default();
        let log = process.log_since(before);
        // Leave an incomplete last line for the next scan.
        let whole = log.rfind('\n').map_or(0, |end| end + 1);
        let mut state = self.state();
        state.scanned_bytes.insert(id, before + whole as u64);
        let panics = log[..whole]
            .lines()
            .filter(|line| line.contains("panicked") && !line.contains("a planted panic"));
        state
            .panics
            .extend(panics.map(|line| format!("node {id} had a panic: {line}")));
    }

    /// Records that a node served damaged data instead of refusing or exiting, or that it failed to repair itself.
    pub(crate) fn record_served_damage(&self, description: String) {
        self.state().served_damage.push(description);
    }

    /// Returns all unexpected exits, panics and cases of serving damaged data. Each one fails the run.
    pub(crate) fn unexpected(&self) -> Vec<String> {
        let state = self.state();
        let found = state.unexpected.values().chain(&state.panics);
        found.chain(&state.served_damage).cloned().collect()
    }
}

impl Claim {
    pub(crate) fn ids(&self) -> &[u64] {
        &self.ids
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut state = self.faults.state();
        for id in &self.ids {
            state.claims.remove(id);
        }
    }
}

impl Drop for KindGuard {
    fn drop(&mut self) {
        self.faults.state().kinds.remove(self.kind);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_one_claim_at_a_time() {
        let registry = FaultRegistry::default();
        let claim = registry
            .claim(&[1, 2], ExitPolicy::Expected)
            .expect("the nodes are unclaimed");
        assert!(registry.claim(&[2, 3], ExitPolicy::Expected).is_none());
        assert_eq!(registry.unclaimed(vec![1, 2, 3]), [3]);
        drop(claim);
        assert!(registry.claim(&[2, 3], ExitPolicy::Expected).is_some());
    }

    #[test]
    fn damage_is_limited_to_a_minority_and_blocks_membership_changes() {
        let registry = FaultRegistry::default();
        assert!(registry.try_mark_damaged(1, 5) && registry.try_mark_damaged(2, 5));
        assert!(!registry.try_mark_damaged(3, 5), "three of five");
        assert!(registry.try_lock_membership().is_none());
        registry.clear_damage(1);
        assert!(registry.try_mark_damaged(3, 5));
        registry.clear_damage(2);
        registry.clear_damage(3);
        let change = registry.try_lock_membership().expect("no disk is damaged");
        assert!(!registry.try_mark_damaged(4, 5), "the voters are changing");
        drop(change);
        assert!(!registry.try_mark_damaged(4, 2), "half of two");
        assert!(registry.try_mark_damaged(4, 3));
    }

    #[test]
    fn an_exit_is_recorded_unless_it_was_expected() {
        let registry = FaultRegistry::default();
        let claim = registry
            .claim(&[1], ExitPolicy::Expected)
            .expect("the node is unclaimed");
        registry.record_exit(1, || Some("one".into()));
        assert!(registry.unexpected().is_empty());
        drop(claim);
        registry.record_exit(1, || Some("one".into()));
        registry.record_exit(2, || None);
        assert_eq!(registry.unexpected(), ["one"]);
        registry.record_served_damage("node 3 serves damaged data".into());
        assert_eq!(registry.unexpected(), ["one", "node 3 serves damaged data"]);
    }
}
