use std::collections::BTreeMap;

use quorate_storage::log::Vote;

use super::{Invariant, NodeView};

/// A server votes for at most one candidate in a term, and its term never decreases. This holds across crashes, because
/// the server stores both before it responds. A term here is openraft's pair of term and leader (see
/// `election_safety`).
///
/// Only durable votes are checked, because a server must not reveal a vote before syncing it. `election_safety` detects
/// a vote that was revealed too early.
#[derive(Default)]
pub(super) struct VoteOnce {
    votes: BTreeMap<u64, Vote>,
}

impl Invariant for VoteOnce {
    fn name(&self) -> &'static str {
        "one vote a term (§5.2)"
    }

    fn check(&mut self, nodes: &[NodeView]) -> Result<(), String> {
        for node in nodes {
            let Some(vote) = node.durable.vote else { continue };
            let before = self.votes.insert(node.id, vote);
            if let Some(before) = before
                && (vote.term, vote.leader) < (before.term, before.leader)
            {
                return Err(format!("node {} had voted {before:?} and now has {vote:?}", node.id));
            }
        }
        Ok(())
    }
}
