//! Raft's invariants, checked after every step of a simulation. Each file holds one property and names its section in
//! the paper ("In Search of an Understandable Consensus Algorithm", extended version).

mod durable_majority;
mod election_safety;
mod leader_append_only;
mod leader_completeness;
mod log_matching;
mod same_states;
mod state_machine_safety;
mod vote_once;

use std::collections::{BTreeMap, BTreeSet};

use openraft::async_runtime::WatchReceiver;
use quorate_storage::log::{LogId, LogState, LogStore};
use quorate_storage::state::{MemoryState, StateStore};

use crate::disk::Disk;
use crate::node::Node;

/// The observed state of one node, running or not.
pub(crate) struct NodeView {
    pub(crate) id: u64,
    /// The term in which the node claims to be leader. `None` if it makes no such claim.
    pub(crate) leader_term: Option<u64>,
    pub(crate) log: LogState,
    pub(crate) durable: LogState,
    pub(crate) applied: Option<LogId>,
    /// The node's latest and committed configurations. Each is one set of voters, or two during a joint consensus.
    pub(crate) configs: Vec<Vec<BTreeSet<u64>>>,
    pub(crate) disk: Disk,
    /// The ids of the entries in the node's log, by index, without purged entries.
    pub(crate) ids: BTreeMap<u64, LogId>,
    /// The entries that were removed from the end of the log since the last step.
    pub(crate) truncated: Vec<LogId>,
    /// Whether the node has started or restarted since the last step.
    pub(crate) has_restarted: bool,
}

impl NodeView {
    fn new(id: u64, disk: Disk) -> Self {
        Self {
            id,
            leader_term: None,
            log: disk.log.state(),
            durable: disk.log.durable_state(),
            applied: None,
            configs: Vec::new(),
            disk,
            ids: BTreeMap::new(),
            truncated: Vec::new(),
            has_restarted: false,
        }
    }

    /// Returns whether the entry would survive a crash of this node, either in the log or as part of the state.
    pub(crate) fn is_durable(&self, id: LogId) -> bool {
        let covered = |upto: Option<LogId>| upto.is_some_and(|upto| upto.index >= id.index);
        self.disk.log.durable_id(id.index) == Some(id)
            || covered(self.durable.purged)
            || covered(self.disk.state.installed())
    }

    pub(crate) fn state(&self) -> &MemoryState {
        &self.disk.state
    }
}

/// A property that must hold after every step.
pub(crate) trait Invariant {
    /// Returns the name of the property and its section in the paper.
    fn name(&self) -> &'static str;
    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String>;
    /// Called when a fault has given this node a wrong state.
    fn allow_wrong_state(&mut self, _node: u64) {}
}

fn all() -> Vec<Box<dyn Invariant>> {
    vec![
        Box::<election_safety::ElectionSafety>::default(),
        Box::<vote_once::VoteOnce>::default(),
        Box::<leader_append_only::LeaderAppendOnly>::default(),
        Box::<log_matching::LogMatching>::default(),
        Box::<leader_completeness::LeaderCompleteness>::default(),
        Box::<state_machine_safety::StateMachineSafety>::default(),
        Box::<durable_majority::DurableMajority>::default(),
        Box::<same_states::SameStates>::default(),
    ]
}

/// Returns whether `nodes` contains a majority of every voter set of the configuration.
fn has_majority(config: &[BTreeSet<u64>], nodes: &BTreeSet<u64>) -> bool {
    config
        .iter()
        .all(|voters| 2 * voters.intersection(nodes).count() > voters.len())
}

/// Observes all nodes and checks the invariants after every step.
pub(crate) struct InvariantChecker {
    invariants: Vec<Box<dyn Invariant>>,
    /// Sorted by id. Each step updates the views in place.
    seen: Vec<NodeView>,
    runs: BTreeMap<u64, u64>,
}

impl InvariantChecker {
    pub(crate) fn new() -> Self {
        Self {
            invariants: all(),
            seen: Vec::new(),
            runs: BTreeMap::new(),
        }
    }

    pub(crate) fn allow_wrong_state(&mut self, node: u64) {
        for invariant in &mut self.invariants {
            invariant.allow_wrong_state(node);
        }
    }

    /// Returns the observed state of each node, or an error that describes the first violated invariant.
    pub(crate) fn check<'a>(&mut self, nodes: impl Iterator<Item = &'a Node>) -> Result<&[NodeView], String> {
        for node in nodes {
            let at = self.seen.partition_point(|view| view.id < node.id);
            let run_before = self.runs.insert(node.id, node.run_number());
            if run_before.is_none() {
                self.seen.insert(at, NodeView::new(node.id, node.disk()));
            }
            observe(node, &mut self.seen[at], run_before != Some(node.run_number()));
        }
        for invariant in &mut self.invariants {
            invariant
                .check(&self.seen)
                .map_err(|what| format!("{}: {what}", invariant.name()))?;
        }
        Ok(self.seen.as_slice())
    }
}

fn observe(node: &Node, view: &mut NodeView, has_restarted: bool) {
    view.has_restarted = has_restarted;
    // Only a start replaces the disk.
    if has_restarted {
        view.disk = node.disk();
    }
    view.log = view.disk.log.state();
    view.durable = view.disk.log.durable_state();
    view.truncated = update_ids(&mut view.ids, &view.disk, &view.log);
    let Some(core) = node.core() else {
        (view.leader_term, view.applied) = (None, None);
        view.configs.clear();
        return;
    };
    view.applied = core.applied.borrow().log_id;
    let metrics = core.raft.server_metrics();
    let metrics = metrics.borrow_watched();
    view.leader_term = metrics.state.is_leader().then_some(metrics.vote.leader_id.term);
    let configs = [
        metrics.membership_config.membership().get_joint_config(),
        metrics.committed_membership_config.membership().get_joint_config(),
    ];
    if !view.configs.iter().eq(configs) {
        view.configs = configs.into_iter().cloned().collect();
    }
}

/// Updates `ids` to match the log. Returns the entries that were removed from the end of the log.
fn update_ids(ids: &mut BTreeMap<u64, LogId>, disk: &Disk, log: &LogState) -> Vec<LogId> {
    if let Some(purged) = log.purged
        && ids.first_key_value().is_some_and(|(first, _)| *first <= purged.index)
    {
        *ids = ids.split_off(&(purged.index + 1));
    }
    let mut gone = Vec::new();
    while let Some((&index, &id)) = ids.last_key_value() {
        if disk.log.id(index) == Some(id) {
            break;
        }
        ids.pop_last();
        gone.push(id);
    }
    let next = match (ids.last_key_value(), log.purged) {
        (Some((index, _)), _) => index + 1,
        (None, Some(purged)) => purged.index + 1,
        (None, None) => 0,
    };
    let end = log.last.map_or(0, |last| last.index + 1);
    ids.extend((next..end).filter_map(|index| Some((index, disk.log.id(index)?))));
    gone
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::Change;
    use quorate_storage::log::{Record, Vote};
    use quorate_storage::state::Applied;

    use super::*;

    const VOTERS: [u64; 3] = [1, 2, 3];

    fn id(term: u64, index: u64) -> LogId {
        LogId { term, leader: 1, index }
    }

    /// Returns a node of a three-node cluster whose log has these entries, all synced.
    fn seen(node: u64, ids: &[LogId]) -> NodeView {
        let disk = Disk::empty();
        let records = ids.iter().map(|id| Record {
            id: *id,
            payload: bytes::Bytes::new(),
        });
        disk.log.append(records.collect(), Box::new(|_| {}));
        disk.log.flush();
        NodeView {
            configs: vec![vec![VOTERS.into()]],
            ids: ids.iter().map(|id| (id.index, *id)).collect(),
            ..NodeView::new(node, disk)
        }
    }

    fn voted(mut seen: NodeView, term: u64, leader: u64) -> NodeView {
        seen.durable.vote = Some(Vote {
            term,
            leader,
            committed: false,
        });
        seen
    }

    fn leads(mut seen: NodeView, term: u64) -> NodeView {
        seen.leader_term = Some(term);
        seen
    }

    fn applied(mut seen: NodeView, id: LogId) -> NodeView {
        seen.applied = Some(id);
        seen
    }

    fn is_violated(checked: Result<(), String>) -> bool {
        checked.is_err()
    }

    #[test]
    fn a_leader_without_the_votes_of_a_majority_is_found() {
        let alone = [
            leads(voted(seen(1, &[]), 2, 1), 2),
            voted(seen(2, &[]), 1, 2),
            seen(3, &[]),
        ];
        assert!(is_violated(election_safety::ElectionSafety::default().check(&alone)));
        // Node 2 may have voted for the leader before it moved its vote to a later candidate, so it still counts
        // towards the majority.
        let elected = [
            leads(voted(seen(1, &[]), 2, 1), 2),
            voted(seen(2, &[]), 3, 3),
            seen(3, &[]),
        ];
        assert!(!is_violated(election_safety::ElectionSafety::default().check(&elected)));
    }

    #[test]
    fn a_vote_that_goes_back_is_found() {
        let mut invariant = vote_once::VoteOnce::default();
        assert!(!is_violated(invariant.check(&[voted(seen(1, &[]), 2, 1)])));
        assert!(!is_violated(invariant.check(&[voted(seen(1, &[]), 2, 3)])));
        assert!(is_violated(invariant.check(&[voted(seen(1, &[]), 2, 1)])));
    }

    #[test]
    fn a_leader_that_drops_an_entry_is_found() {
        let dropped = || NodeView {
            truncated: vec![id(1, 5)],
            ..leads(seen(1, &[]), 2)
        };
        let mut invariant = leader_append_only::LeaderAppendOnly::default();
        assert!(!is_violated(invariant.check(&[dropped()])), "it was not yet leader");
        assert!(is_violated(invariant.check(&[dropped()])));
        assert!(is_violated(invariant.check(&[voted(dropped(), 2, 1)])));
        let deposed = voted(dropped(), 3, 2);
        assert!(!is_violated(invariant.check(&[deposed])));
    }

    #[test]
    fn logs_that_differ_below_a_common_entry_are_found() {
        let mut invariant = log_matching::LogMatching::default();
        let ends_alike = [seen(1, &[id(1, 0), id(3, 1)]), seen(2, &[id(2, 0), id(3, 1)])];
        assert!(is_violated(invariant.check(&ends_alike)));
        let ends_otherwise = [seen(1, &[id(1, 0), id(3, 1)]), seen(2, &[id(1, 0), id(2, 1)])];
        assert!(!is_violated(
            log_matching::LogMatching::default().check(&ends_otherwise)
        ));
    }

    #[test]
    fn a_leader_without_a_committed_entry_is_found() {
        let mut invariant = leader_completeness::LeaderCompleteness::default();
        assert!(!is_violated(
            invariant.check(&[applied(seen(1, &[id(1, 0)]), id(1, 0))])
        ));
        assert!(!is_violated(invariant.check(&[leads(seen(2, &[id(1, 0)]), 2)])));
        assert!(is_violated(invariant.check(&[leads(seen(3, &[id(2, 0)]), 3)])));
    }

    #[test]
    fn two_entries_applied_at_one_index_are_found() {
        let differ = [
            applied(seen(1, &[id(1, 0), id(1, 1)]), id(1, 1)),
            applied(seen(2, &[id(2, 0), id(1, 1)]), id(1, 1)),
        ];
        assert!(is_violated(
            state_machine_safety::StateMachineSafety::default().check(&differ)
        ));
    }

    #[test]
    fn an_entry_that_is_applied_and_not_on_a_majority_of_disks_is_found() {
        let entry = id(1, 0);
        let one_disk = [applied(seen(1, &[entry]), entry), seen(2, &[]), seen(3, &[])];
        assert!(is_violated(
            durable_majority::DurableMajority::default().check(&one_disk)
        ));
        let two_disks = [applied(seen(1, &[entry]), entry), seen(2, &[entry]), seen(3, &[])];
        assert!(!is_violated(
            durable_majority::DurableMajority::default().check(&two_disks)
        ));
    }

    #[test]
    fn states_that_differ_after_the_same_entries_are_found() {
        let entry = id(1, 0);
        let differ = [1, 2].map(|node| {
            let seen = applied(seen(node, &[entry]), entry);
            let put = Change::Put {
                key: vec![0, 0, 0, 1, 7],
                value: vec![u8::try_from(node).expect("it is small")],
            };
            seen.state()
                .write(vec![put], &Applied::default())
                .expect("memory can be written");
            seen
        });
        let mut invariant = same_states::SameStates::default();
        assert!((0..100).any(|_| is_violated(invariant.check(&differ))));
    }
}
