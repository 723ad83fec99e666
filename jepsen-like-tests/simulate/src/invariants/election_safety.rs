use std::collections::BTreeSet;

use quorate_storage::log::Vote;

use super::{Invariant, NodeView, has_majority};

/// At most one leader can be elected in a term. A leader needs durable votes from a majority, any two majorities share
/// a server, and that server votes only once.
///
/// In openraft, the pair of term and leader id plays the role of Raft's term, and a server may move its vote to a
/// greater pair. So this checks that a majority has the leader's vote, or a greater one, on disk.
#[derive(Default)]
pub(super) struct ElectionSafety {
    /// The leaders that have been checked, as (term, node id).
    elected: BTreeSet<(u64, u64)>,
}

impl Invariant for ElectionSafety {
    fn name(&self) -> &'static str {
        "election safety (§5.2)"
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        for leader in nodes {
            let Some(term) = leader.leader_term else { continue };
            if !self.elected.insert((term, leader.id)) {
                continue;
            }
            let voted = |vote: Option<Vote>| vote.is_some_and(|vote| (vote.term, vote.leader) >= (term, leader.id));
            let voters = nodes.iter().filter(|node| voted(node.durable.vote));
            let voters: BTreeSet<u64> = voters.map(|node| node.id).collect();
            if !leader.configs.iter().any(|config| has_majority(config, &voters)) {
                return Err(format!(
                    "node {} leads term {term}, but only {voters:?} of {:?} have that vote on disk",
                    leader.id, leader.configs
                ));
            }
        }
        Ok(())
    }
}
